// Records the live display of `peerster network up` as docs/media/run.svg. Run it with `make figures FIGURE=demo`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { framesToSvg, TerminalRecording } from './terminal-recording.js';

/** The size that the program assumes if the terminal reports none. */
const SIZE = { columns: 80, rows: 24 };
/** A preloaded module that makes the program draw its live display on a pipe. */
const FAKE_TERMINAL = 'data:text/javascript,process.stdout.isTTY=true';
/** The program runs under its installed name, so that the example commands do not show a local path. */
const PROGRAM = '.cache/peerster';

rmSync(PROGRAM, { force: true });
symlinkSync('../dist/peerster.cjs', PROGRAM);
const program = spawn(process.execPath, ['--import', FAKE_TERMINAL, PROGRAM, 'network', 'up', '--seed', '1'], {
  env: { ...process.env, NO_COLOR: '', TERM: 'xterm' },
  stdio: ['ignore', 'pipe', 'inherit'],
});
const recording = new TerminalRecording();
let startedAt: number | undefined;
program.stdout.setEncoding('utf8').on('data', (output: string) => {
  startedAt ??= performance.now();
  recording.write(output, performance.now() - startedAt);
  // The demo ends with example commands, and the nodes then run until they are stopped.
  if (!program.killed && recording.text.includes('Ctrl-C')) program.kill('SIGINT');
});
const [status] = await once(program, 'close');
if (status !== 0 || !recording.text.includes('every message reached every node'))
  throw new Error(`the demo did not succeed (exit status ${status}); its last screen was:\n${recording.text}`);
writeFileSync(
  'docs/media/run.svg',
  framesToSvg(recording.frames, SIZE, '10 real nodes on this machine, connected in a ring topology'),
);
