// Fetches member lists from the nodes, for the entries whose events the server no longer retains.

import { timestampMs } from '@bufbuild/protobuf/wkt';
import { readAll } from '../../../../clients/typescript/src/values.js';
import { toNetworkTime } from '../../../text/network-time.js';
import type { Api } from '../../api/api.js';
import type { NetworkModel } from './network-model.js';

/** Maximum cluster size for fetching all lists. In a larger cluster, a list is fetched when its node is selected. */
const MAX_PREFETCHED_NODES = 100;

/** Loads the member lists of running nodes into a model. */
export class MemberLoader {
  private readonly pending = new Set<number>();

  constructor(
    private readonly api: Api,
    private readonly network: string,
    private readonly model: NetworkModel,
    private readonly stop: AbortSignal,
  ) {}

  /** Loads all missing lists of a small cluster, one at a time. */
  async readAll(): Promise<void> {
    const { size } = this.model.nodes;
    if (size > MAX_PREFETCHED_NODES) return;
    // A node may stop during the request. Its list stays marked as incomplete, and is requested again on selection.
    for (let node = 0; node < size && !this.stop.aborted; node++) await this.read(node).catch(() => {});
  }

  /** Loads the list of one node, unless the list is already loaded or the node is not running. */
  async read(node: number): Promise<void> {
    const { api, network, model, stop, pending } = this;
    const { members, nodes, changes, info } = model;
    if (info.value?.membership !== true || changes.states[node] !== 'up') return;
    if (members.views[node]?.isLoaded === true || pending.has(node)) return;
    pending.add(node);
    try {
      const client = api.node({ network, node: nodes.nameOf(node) });
      const listed = await readAll((page) => client.listMembers(page, { signal: stop }), 'members');
      const listings = listed.flatMap(({ name, reason, changeTime }) => {
        const member = nodes.find(name);
        const at = (changeTime && toNetworkTime(timestampMs(changeTime))) ?? Number.NaN;
        return member === undefined ? [] : { member, reason, at };
      });
      await model.enqueueUpdate(() => members.load(node, listings));
    } finally {
      pending.delete(node);
    }
  }
}
