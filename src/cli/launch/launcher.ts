// Entry point of the built program, dist/peerster.cjs. See docs/design/start-up.md.
import './check-node-version.js';
import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { CLIENT_COMMANDS, tryPrintHelpOrVersion } from '../help.js';
import { ignoreStraySignals, systemIo } from '../io.js';

/** File names of the bundles, defined by scripts/build/program.mjs. */
declare const PEERSTER_MAIN_BUNDLE: string;
declare const PEERSTER_NODE_BUNDLE: string;
declare const PEERSTER_CLIENT_BUNDLE: string;

const argv = process.argv.slice(2);
const bundlePath = join(__dirname, chooseBundle(argv[0]));

// Node's default handler would print a long line of generated code above the stack trace.
process.on('uncaughtException', (error: unknown) => {
  // Unlike `error.stack`, `inspect` includes the cause and the error code, and accepts any thrown value.
  createDirectWriter(2, () => {})(`peerster: ${inspect(error)}\n`);
  process.exit(1);
});

const io = systemIo();
const status = tryPrintHelpOrVersion(argv, {
  out: createDirectWriter(1, (text) => io.out(text)),
  err: createDirectWriter(2, (text) => io.err(text)),
});
if (status === undefined) ignoreStraySignals();
if (status !== undefined) process.exitCode = status;
else if (isSupervisor(argv)) void supervise();
else void runCommand();

/** Returns the file name of the smallest bundle that contains a command. */
function chooseBundle(command: string | undefined): string {
  if (command === 'node') return PEERSTER_NODE_BUNDLE;
  return CLIENT_COMMANDS.some((name) => name === command) ? PEERSTER_CLIENT_BUNDLE : PEERSTER_MAIN_BUNDLE;
}

async function runCommand(): Promise<void> {
  // Imported on demand so that the help and the version do not wait for `node:crypto` to load.
  const { runBundle } = await import('./bundle.js');
  const exitStatus = await runBundle(bundlePath, argv, io);
  io.preserveExitStatus();
  // A daemon must exit even if the reader of its log has stalled.
  if (!/^(node|course|network serve)\b/.test(argv.join(' '))) await io.errorsWritten;
  // Exit explicitly, because open connections would keep the process alive.
  io.onFlushed(() => process.exit(exitStatus));
}

/** Reports whether this process was started over an IPC channel as the supervisor of a network's processes. */
function isSupervisor([command, subcommand]: readonly string[]): boolean {
  return command === 'network' && subcommand === 'supervisor' && process.send !== undefined;
}

/** Runs the supervisor without loading the program bundle, which would dominate the supervisor's startup time. */
async function supervise(): Promise<void> {
  const { closeInheritedFiles, runSupervisor } = await import('../../testbed/supervisor/supervisor.js');
  const { raisePriority } = await import('../../testbed/supervisor/supervised-process.js');
  raisePriority();
  closeInheritedFiles();
  await runSupervisor(process);
  // Exit explicitly, because the parent may keep the IPC channel open, which would keep this process alive.
  process.exit(0);
}

/**
 * Returns a function that writes directly to a file descriptor, and calls `fallback` if the write fails. Setting up a
 * stream would take longer than printing the help or the version.
 */
function createDirectWriter(fd: number, fallback: (text: string) => void): (text: string) => void {
  return (text) => {
    try {
      writeSync(fd, text);
    } catch {
      fallback(text);
    }
  };
}
