// Runs a Go test binary for `go test -json -exec`, and stops the binary if its tests make no progress. Go's own timeout
// applies to a whole package, so a short value would fail healthy tests on a busy machine.
import { spawn } from 'node:child_process';

/** Maximum time without output. With -json, the binary prints a line whenever a test starts or ends. */
const MAX_SILENCE_MS = 50_000;

const [binary, ...args] = process.argv.slice(2);
const child = spawn(binary, args, { stdio: ['inherit', 'pipe', 'inherit'] });
const timer = setTimeout(() => {
  console.error(`no test has started or ended for ${MAX_SILENCE_MS} ms`);
  child.kill('SIGQUIT'); // Go prints the stack of each goroutine and exits.
}, MAX_SILENCE_MS).unref();
child.stdout.on('data', () => timer.refresh()).pipe(process.stdout);
child.on('exit', (status) => {
  process.exitCode = status ?? 1;
});
