// Runs bench/million.yaml with `peerster network run` in a child process and measures its time and memory use.
import { spawnSync } from 'node:child_process';

/** A module, preloaded into the child process, that prints the process's resource usage on exit. */
const USAGE_REPORTER =
  'data:text/javascript,process.on("exit",()=>console.error(JSON.stringify(process.resourceUsage())))';

/**
 * Runs the network and returns its report and its resource usage.
 *
 * @param {...string} changes Values for `--set`.
 */
export function runMillionNodes(...changes) {
  const startedAt = performance.now();
  const args = [
    'network',
    'run',
    'bench/million.yaml',
    '--json',
    '-',
    ...changes.flatMap((change) => ['--set', change]),
  ];
  const run = spawnSync(process.execPath, ['--import', USAGE_REPORTER, 'dist/peerster.cjs', ...args], {
    encoding: 'utf8',
    maxBuffer: 64 << 20,
  });
  if (run.status !== 0) throw new Error(run.stderr);
  // The command and its worker process each print one line.
  /** @type {NodeJS.ResourceUsage[]} */
  const usages = run.stderr.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line)] : []));
  const cost = {
    seconds: (performance.now() - startedAt) / 1_000,
    cpuSeconds: usages.reduce((sum, usage) => sum + usage.userCPUTime + usage.systemCPUTime, 0) / 1e6,
    mebibytes: usages.reduce((sum, usage) => sum + usage.maxRSS, 0) / 1_024,
  };
  /** @type {import('../src/testbed/recording/network-report.js').NetworkReport} */
  const report = JSON.parse(run.stdout).runs[0].report;
  return { report, cost };
}
