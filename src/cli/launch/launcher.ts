// Entry point of the built program, dist/peerster.cjs. See docs/decisions/start-up.md.
import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { tryFastPath } from '../help.js';
import { systemIo } from '../io.js';
import { loadBundle } from './bundle.js';
import { installStackTraceMapping } from './stack-traces.js';

/** File name of the program bundle, defined by scripts/build/program.mjs. */
declare const PEERSTER_BUNDLE: string;

const bundlePath = join(__dirname, PEERSTER_BUNDLE);
installStackTraceMapping(__filename, bundlePath);

// Node's default handler would print a long line of generated code above the stack trace.
process.on('uncaughtException', (error: unknown) => {
  // Unlike `error.stack`, `inspect` includes the cause and the error code, and accepts any thrown value.
  writeSync(2, `peerster: ${inspect(error)}\n`);
  process.exit(1);
});

const io = systemIo();
const argv = process.argv.slice(2);
const status = tryFastPath(argv, {
  out: writerTo(1, (text) => io.out(text)),
  err: writerTo(2, (text) => io.err(text)),
});
if (status !== undefined) process.exitCode = status;
else if (isSupervisor(argv)) void supervise();
// Ends the process even with connections left open.
else
  void loadBundle(bundlePath)
    .main(argv, io)
    .then((exitStatus) => io.written(() => process.exit(exitStatus)));

/** Whether a network of processes has started this one as its supervisor. */
function isSupervisor([command, subcommand]: readonly string[]): boolean {
  return command === 'network' && subcommand === 'supervisor' && process.send !== undefined;
}

/** Needs nothing of the program, whose loading takes most of the time that a supervisor needs to start. */
async function supervise(): Promise<void> {
  const { runSupervisor } = await import('../../testbed/supervisor/supervisor.js');
  const { raisePriority } = await import('../../testbed/supervisor/supervised-process.js');
  raisePriority();
  await runSupervisor(process);
  process.exit(0); // its parent may hold the channel open
}

/** A short text goes out without a stream, which takes longer to set up than the rest of the answer; `otherwise` if that fails. */
function writerTo(fd: number, fallback: (text: string) => void): (text: string) => void {
  return (text) => {
    try {
      writeSync(fd, text);
    } catch {
      fallback(text);
    }
  };
}
