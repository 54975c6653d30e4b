// The digests of a test's networks, which reveal whether a replay has repeated the original run. A digest is taken when
// the test closes its network, or else when the test ends, whether it passes or fails.

import { FailureReportFormat } from '../../../../src/gen/peerster/v1alpha/network.js';
import type { Network } from '../network.js';

/** Keeps the replay command short if a test starts networks in a loop. Later networks are not checked. */
const MAX_DIGESTS = 16;
const TIMEOUT_MS = 5_000;

/** Compares one run of a test with the run that it replays, if any. */
export class ReplayCheck {
  /** The digests in the order in which the networks were added. A network that is not emulated has an empty digest. */
  readonly digests: string[] = [];
  /** The start of the command that shrinks the test, or an empty string if no network has had random faults. */
  shrinkPrefix = '';
  private readonly requests = new Map<Network, { readonly position: number; pending?: Promise<void> }>();
  private notice = '';

  /** @param expected - The digests of the original run, or an empty array. */
  constructor(readonly expected: readonly string[]) {}

  add(network: Network): void {
    if (this.digests.length < MAX_DIGESTS) this.requests.set(network, { position: this.digests.push('') - 1 });
  }

  /** Takes the digest of a network, at most once. Never rejects. */
  async take(network: Network): Promise<void> {
    const request = this.requests.get(network);
    if (request !== undefined) await (request.pending ??= this.request(network, request.position));
  }

  /** Takes the remaining digests. Returns a notice if the run differs from the original run, or an empty string. */
  async finish(): Promise<string> {
    await Promise.all([...this.requests.keys()].map((network) => this.take(network)));
    const [count, expectedCount] = [this.digests.length, this.expected.length];
    if (this.notice !== '' || count === 0 || expectedCount === 0 || count === expectedCount) return this.notice;
    return `this run differs from the original run: the number of networks is ${count}, not ${expectedCount}`;
  }

  private async request(network: Network, position: number): Promise<void> {
    const expectedDigest = this.expected[position] ?? '';
    try {
      const { digest, replayNotice, shrinkCommand } = await network.rpc.getFailureReport(
        { network: network.name, format: FailureReportFormat.FAILURE_REPORT_FORMAT_DIGEST_ONLY, expectedDigest },
        { signal: AbortSignal.timeout(TIMEOUT_MS) },
      );
      this.digests[position] = digest;
      this.notice ||= replayNotice;
      this.shrinkPrefix ||= shrinkCommand;
    } catch (error) {
      if (expectedDigest !== '') this.notice ||= `cannot check the replay: ${(error as Error).message}`;
    }
  }
}
