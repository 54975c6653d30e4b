// Runs the jobs of a measurement in rounds, and repeats jobs during which the kernel dropped datagrams.

import { receiveBufferErrorCount } from '../../src/node/udp/udp-socket.js';
import type { Figures, Job, Measurement, Round } from './measurement.js';

/** Maximum number of times that a job runs in one round before its metrics are reported as invalid. */
const MAX_TRIES = 5;

export interface Rounds {
  readonly rounds: readonly Round[];
  /** Names of the jobs for which the kernel dropped datagrams in every attempt of some round. */
  readonly voidJobs: ReadonlySet<string>;
}

/** Runs every job once per round, so that a temporary slowdown of the machine affects all jobs similarly. */
export async function runRounds(
  measurement: Measurement,
  repetitions: number,
  log: (line: string) => void,
): Promise<Rounds> {
  const rounds: Round[] = [];
  const voidJobs = new Set<string>();
  for (let number = 1; number <= repetitions; number++) {
    log(`${measurement.name}: round ${number} of ${repetitions}`);
    const round: Record<string, Figures> = {};
    for (const job of measurement.jobs) {
      const { figures, lost } = await runJob(job, log);
      if (lost) voidJobs.add(job.name);
      round[job.name] = figures;
    }
    rounds.push(round);
  }
  return { rounds, voidJobs };
}

/**
 * Runs a job, and repeats it if the kernel's RcvbufErrors counter increased. Such a run measures the size of the socket
 * buffers rather than the program.
 */
async function runJob(job: Job, log: (line: string) => void): Promise<{ figures: Figures; lost: boolean }> {
  for (let tries = 1; ; tries++) {
    const before = receiveBufferErrorCount() ?? 0;
    const figures = await job.run();
    const lost = (receiveBufferErrorCount() ?? 0) - before;
    if (lost === 0 || job.hasNoDatagrams) return { figures, lost: false };
    log(`  ${job.name}: invalid run, RcvbufErrors increased by ${lost}${tries < MAX_TRIES ? '; retrying' : ''}`);
    if (tries === MAX_TRIES) return { figures, lost: true };
  }
}
