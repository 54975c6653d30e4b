// Runs the jobs of a measurement in rounds, and repeats jobs during which the kernel dropped datagrams.

import { receiveBufferErrorCount } from '../../src/node/udp/udp-socket.js';
import type { Job, Measurement, Metrics, Round } from './measurement.js';

/** Maximum number of times that a job runs in one round before its metrics are reported as invalid. */
const MAX_ATTEMPTS = 5;

export interface Rounds {
  readonly rounds: readonly Round[];
  /**
   * Names of the jobs whose results are invalid because, in at least one round, the kernel dropped datagrams on every
   * attempt.
   */
  readonly invalidJobs: ReadonlySet<string>;
}

/** Runs every job once per round, so that a temporary slowdown of the machine affects all jobs similarly. */
export async function runRounds(
  measurement: Measurement,
  repetitions: number,
  log: (line: string) => void,
): Promise<Rounds> {
  const rounds: Round[] = [];
  const invalidJobs = new Set<string>();
  for (let number = 1; number <= repetitions; number++) {
    const round: Record<string, Metrics> = {};
    for (const job of measurement.jobs) {
      log(`${measurement.name}.${job.name}: round ${number} of ${repetitions}`);
      const { metrics, lost } = await withoutExtraCertificates(() => runJob(job, log));
      if (lost) invalidJobs.add(job.name);
      round[job.name] = metrics;
    }
    rounds.push(round);
  }
  return { rounds, invalidJobs };
}

/**
 * Removes NODE_EXTRA_CA_CERTS during `action`, because loading the certificates slows down the start of every Node.js
 * process. The variable is restored afterward, because npm may need it to install a measurement's prerequisites.
 */
async function withoutExtraCertificates<T>(action: () => Promise<T>): Promise<T> {
  const certificates = process.env.NODE_EXTRA_CA_CERTS;
  delete process.env.NODE_EXTRA_CA_CERTS;
  try {
    return await action();
  } finally {
    if (certificates !== undefined) process.env.NODE_EXTRA_CA_CERTS = certificates;
  }
}

/** Combines two series of rounds of the same measurement. */
export function concatRounds(first: Rounds, second: Rounds): Rounds {
  return {
    rounds: [...first.rounds, ...second.rounds],
    invalidJobs: new Set([...first.invalidJobs, ...second.invalidJobs]),
  };
}

/**
 * Runs a job, and repeats it if the kernel dropped datagrams (RcvbufErrors increased). A run with drops is limited by
 * the socket buffer size and says little about the program.
 */
async function runJob(job: Job, log: (line: string) => void): Promise<{ metrics: Metrics; lost: boolean }> {
  for (let attempt = 1; ; attempt++) {
    const before = receiveBufferErrorCount() ?? 0;
    const metrics = await job.run();
    const lost = (receiveBufferErrorCount() ?? 0) - before;
    if (lost === 0 || job.toleratesDrops) return { metrics, lost: false };
    log(`  ${job.name}: invalid run, RcvbufErrors increased by ${lost}${attempt < MAX_ATTEMPTS ? '; retrying' : ''}`);
    if (attempt === MAX_ATTEMPTS) return { metrics, lost: true };
  }
}
