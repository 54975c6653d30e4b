// The server's part in shrinking a test. The server inherits the environment of the test, so `peerster network shrink`
// reaches it through two variables and needs no help from the clients. PEERSTER_FAULTS selects the random faults, and
// PEERSTER_SHRINK_LOG names a file to which all servers of a run append `ShrinkRecord`s as JSON Lines.

import { appendFileSync } from 'node:fs';
import { FailureReportFormat } from '../../gen/peerster/v1alpha/network.js';
import { type CapturedReport, captureReport } from './failure-report/report.js';
import { FAULTS_VARIABLE, type FaultSelection, parseFaultSelection } from './fault-selection.js';
import type { HostedNetwork } from './hosted-network.js';

export const SHRINK_LOG_VARIABLE = 'PEERSTER_SHRINK_LOG';

/** An event in one network, which `network` identifies as in a `FaultSelection`. */
export type ShrinkRecord = { readonly network: string } & (
  | { readonly kind: 'start'; readonly isVirtual: boolean; readonly directory: string }
  | { readonly kind: 'fault'; readonly id: string; readonly description: string }
  | { readonly kind: 'digest'; readonly digest: string; readonly expected: string }
  | { readonly kind: 'report'; readonly report: CapturedReport; readonly testError: string }
);

/** Applies the two variables to the networks of one server. */
export class ShrinkSupport {
  private readonly selection: FaultSelection;
  private readonly logPath: string;
  /** Number of networks so far, by seed. It stays empty unless one of the variables is set. */
  private readonly networkCounts = new Map<number, number>();

  /**
   * @param command The start of a shell command that shrinks a test, for failure reports.
   * @throws INVALID_REQUEST if the selection is malformed.
   */
  constructor(
    env: Readonly<Record<string, string | undefined>>,
    private readonly command: string,
  ) {
    this.selection = parseFaultSelection(env[FAULTS_VARIABLE] ?? '');
    this.logPath = env[SHRINK_LOG_VARIABLE] ?? '';
  }

  /** Must be called for each new network, before the network receives a call. */
  add(hosted: HostedNetwork): void {
    hosted.shrinking.command = this.command;
    if (this.selection.size === 0 && this.logPath === '') return;
    const { seed } = hosted.engine;
    const position = (this.networkCounts.get(seed) ?? 0) + 1;
    this.networkCounts.set(seed, position);
    const network = `${seed}/${position}`;
    hosted.shrinking.selectedFaults = this.selection.get(network);
    if (this.logPath !== '') this.record(hosted, network);
  }

  private record(hosted: HostedNetwork, network: string): void {
    const { shrinking, engine, closing } = hosted;
    let isReported = false;
    const report = (testError: string): void => {
      isReported = true;
      this.log({ kind: 'report', network, report: captureReport(hosted, testError), testError });
    };
    this.log({ kind: 'start', network, isVirtual: engine.time.isVirtual, directory: process.cwd() });
    shrinking.onFault = (id, description) => this.log({ kind: 'fault', network, id, description });
    shrinking.onReport = ({ format, testError, expectedDigest: expected }, digest) => {
      if (format === FailureReportFormat.FAILURE_REPORT_FORMAT_DIAGRAM) report(testError);
      if (format === FailureReportFormat.FAILURE_REPORT_FORMAT_DIGEST_ONLY)
        this.log({ kind: 'digest', network, digest, expected });
    };
    // Capture a report when the network closes, unless the test has requested one. A test without fixtures never
    // requests a report, and a test can close its network before it fails.
    closing.addEventListener('abort', () => {
      if (!isReported && hosted.randomFaults.scheduleCount > 0) report('');
    });
  }

  private log(record: ShrinkRecord): void {
    try {
      appendFileSync(this.logPath, `${JSON.stringify(record)}\n`);
    } catch (error) {
      process.stderr.write(`cannot write to ${SHRINK_LOG_VARIABLE}: ${(error as Error).message}\n`);
    }
  }
}
