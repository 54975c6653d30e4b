import { PeersterError } from '../../core/protocol/errors.js';
import type { ScenarioRun } from '../../testbed/report/results.js';
import type { Network } from '../../testbed/runner/network.js';
import { runAll } from '../../testbed/runner/run-all.js';
import { defaultEngineFor } from '../../testbed/scenario/programs/external-program.js';
import { requirementsNamed } from '../conformance/checks/all.js';
import { harnessOptionsFor, profileOf } from '../conformance/harness/harness.js';
import { type ConformanceReport, conformanceReportOf } from '../conformance/report.js';
import { runConformance } from '../conformance/run-conformance.js';
import type { NetworkResult, NetworkRun } from './grade-class.js';
import {
  type GradingJob,
  isWithoutClient,
  NOTHING_OBSERVED,
  type Observed,
  readWorkerFile,
  writeWorkerFile,
} from './grading-queue.js';

/** Plays the submission whose job is in the directory of a worker, and writes there what it observes. */
export async function runWorker(directory: string, signal: AbortSignal): Promise<void> {
  await playSubmission(readWorkerFile(directory, 'job'), signal, (observed) =>
    writeWorkerFile(directory, 'observed', observed),
  );
}

/** Plays a built submission in each network, then checks its requirements. `onObserved`: called with everything so far after each of these. */
async function playSubmission(
  job: GradingJob,
  signal: AbortSignal,
  onObserved: (observed: Observed) => void,
): Promise<void> {
  let observed = NOTHING_OBSERVED;
  const add = (more: Partial<Observed>): void => onObserved((observed = { ...observed, ...more }));
  add({});
  for (const network of job.networks) {
    const played = isWithoutClient(job.program) ? withoutClient(network) : await playNetwork(network, signal);
    const { reason, isLate = false } = played;
    const networks = [...observed.networks, played.result];
    if (reason !== undefined && networks.every(({ runs }) => runs.length === 0))
      return add({ failure: reason, isLate });
    add({ networks, isLate: observed.isLate || isLate });
  }
  if (job.conform !== undefined) add({ conformance: await checkConformance(job, signal) });
}

/** Its requirements can be checked all the same. */
function withoutClient({ name }: GradingJob['networks'][number]): PlayedNetwork {
  const reason =
    'no client found to send messages to the node: no separate program accepts -UIPort and -msg; specify the client command with --client or under "programs" in a grading file';
  return { result: { name, reasons: [reason], runs: [] } };
}

interface PlayedNetwork {
  readonly result: NetworkResult;
  /** Why the nodes did not start, in the first run or a later one; undefined: they did. */
  readonly reason?: string;
  readonly isLate?: boolean;
}

async function playNetwork(
  { name, scenario, ...options }: GradingJob['networks'][number],
  signal: AbortSignal,
): Promise<PlayedNetwork> {
  const runs: NetworkRun[] = [];
  const onRunEnd = (network: Network, run: ScenarioRun): void => void runs.push(keepForGrades(network, run));
  try {
    await runAll(scenario, { engine: defaultEngineFor(scenario.programs), ...options, signal, onRunEnd });
    return { result: { name, runs }, isLate: runs.some(({ result }) => result.wasKilled) };
  } catch (error) {
    if (!(error instanceof PeersterError) || error.code !== 'PROGRAM_FAILED') throw error;
    const reason = error.message;
    return { result: { name, reasons: [reason], runs }, reason, isLate: error.metadata['timedOut'] !== undefined };
  }
}

/** Of a whole report only what grades are made of: a class has hundreds. */
function keepForGrades(
  { deliveredFraction }: Network,
  { seed, seconds, assertionResults, result, report }: ScenarioRun,
): NetworkRun {
  return { seed, seconds, assertionResults, result, deliveredFraction, deliveries: report.deliveries };
}

/** Violations of a requirement before it counts as broken, and nodes that are checked at the same time. */
const ATTEMPTS = 3;
const NODES = 6;

/** Checks a built submission as `peerster conform` does. */
async function checkConformance(
  { program, conform, year }: GradingJob,
  signal: AbortSignal,
): Promise<ConformanceReport> {
  const only = conform?.only === undefined ? undefined : new Set(conform.only.flatMap(requirementsNamed));
  const harnessOptions = harnessOptionsFor(program, profileOf(year ?? 2018), signal);
  const results = await runConformance(harnessOptions, { only, attempts: ATTEMPTS, jobs: NODES });
  return conformanceReportOf([program.node], results);
}
