// Runs bench/million.yaml with `peerster network run` in a child process and measures its time and memory use.
import { spawnSync } from 'node:child_process';

/** A module, preloaded into the child process, that prints the process's resource usage on exit. */
const USAGE_REPORTER =
  'data:text/javascript,process.on("exit",()=>console.error(JSON.stringify(process.resourceUsage())))';

/**
 * Raises V8's heap limit. A million nodes nearly fill the default of 4 GB, and the process would then spend most of its
 * time on garbage collection.
 */
const HEAP_LIMIT_FLAG = '--max-old-space-size=8192';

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
  const run = spawnSync(process.execPath, [HEAP_LIMIT_FLAG, '--import', USAGE_REPORTER, 'dist/peerster.cjs', ...args], {
    encoding: 'utf8',
    maxBuffer: 64 << 20,
  });
  if (run.status !== 0) throw new Error(run.stderr);
  const { maxRSS, userCPUTime, systemCPUTime } = JSON.parse(run.stderr.trim().split('\n').at(-1) ?? '');
  const cost = {
    seconds: (performance.now() - startedAt) / 1_000,
    cpuSeconds: (userCPUTime + systemCPUTime) / 1e6,
    mebibytes: maxRSS / 1_024,
  };
  /** @type {import('../src/testbed/recording/network-report.js').NetworkReport} */
  const report = JSON.parse(run.stdout).runs[0].report;
  return { report, cost };
}
