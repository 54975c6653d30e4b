// Finds the nodes that have exited unexpectedly or have violated the protocol, so that their test fails.

import { NodeFailureKind } from '../../../../src/gen/peerster/v1alpha/network.js';
import { PeersterError } from '../errors.js';
import { Network } from '../network.js';
import type { Node } from '../node.js';
import { readAll } from '../values.js';
import type { Started } from './start.js';

const TIMEOUT_MS = 5_000;
const ALL_NODES = '*';
const EXIT_ADVICE = 'If the test expects an exit, call expectExit() on that node.';

/** An unexpected exit or a protocol violation. */
interface NodeFailure {
  readonly description: string;
  /** The nodes on which `expectExit` excuses the failure. Empty for a violation. */
  readonly exemptedBy: readonly Node[];
}

/** Reports each failure of a node or network once, so that a shared network fails only one test. */
export class FailureCheck {
  /** Number of collected failures by description. Two crashes at the same virtual time can have the same description. */
  private readonly seen = new Map<string, number>();
  private readonly pending: NodeFailure[] = [];
  private lastCollection: Promise<void> | undefined;

  /** @param client - Becomes undefined when a network is closed, so that a loop over many networks frees them. */
  constructor(private client: Started<Node | Network> | undefined) {}

  /** Collects the failures of a network for the last time. The program of a node keeps its exits after it stops. */
  async beforeClose(): Promise<void> {
    if (this.client instanceof Network) {
      this.lastCollection = this.collect();
      this.client = undefined;
    }
    await this.lastCollection;
  }

  /** Returns the failures since the previous call, except the exits that the test expects. */
  async take(): Promise<readonly NodeFailure[]> {
    await (this.lastCollection ?? this.collect());
    return this.pending.splice(0).filter(({ exemptedBy }) => !exemptedBy.some((node) => node.isExitExpected));
  }

  private async collect(): Promise<void> {
    const { client } = this;
    if (client instanceof Network) {
      const listed = new Map<string, number>();
      for (const failure of await listFailures(client)) {
        const count = (listed.get(failure.description) ?? 0) + 1;
        listed.set(failure.description, count);
        if (count <= (this.seen.get(failure.description) ?? 0)) continue;
        this.pending.push(failure);
        this.seen.set(failure.description, count);
      }
    } else if (client !== undefined) {
      for (const description of client.program.unexpectedExits.splice(0))
        this.pending.push({ description, exemptedBy: [client] });
    }
  }
}

async function listFailures(network: Network): Promise<readonly NodeFailure[]> {
  const options = { signal: AbortSignal.timeout(TIMEOUT_MS) };
  const all = network.node(ALL_NODES);
  try {
    const failures = await readAll(
      (page) => network.rpc.listNodeFailures({ network: network.name, ...page }, options),
      'failures',
    );
    return failures.map(({ node, kind, description }) => ({
      description,
      exemptedBy: kind === NodeFailureKind.NODE_FAILURE_KIND_EXIT ? [network.node(node), all] : [],
    }));
  } catch (error) {
    if (error instanceof PeersterError && error.reason === 'UNKNOWN_NETWORK') return [];
    const description = `cannot get the node failures of ${network.name} from its server (node "${ALL_NODES}"): ${(error as Error).message}`;
    return [{ description, exemptedBy: [all] }];
  }
}

/** Takes the new failures from the checks. Returns the text that fails a test, or an empty string. */
export async function describeNodeFailures(checks: readonly FailureCheck[]): Promise<string> {
  const failures = (await Promise.all(checks.map((check) => check.take()))).flat();
  const advice = failures.some(({ exemptedBy }) => exemptedBy.length > 0) ? [EXIT_ADVICE] : [];
  return [...failures.map(({ description }) => description), ...advice].join('\n');
}
