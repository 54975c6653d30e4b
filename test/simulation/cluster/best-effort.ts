// Sends the best-effort messages of the swarm simulation. They may be lost, but no node may repeat or misdeliver them,
// their sender must let them wait for a route, and they must not circulate in a routing loop.
// A message may arrive twice only if the network has duplicated its unencrypted datagram.

import { PeersterError } from '../../../src/core/protocol/errors.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { isBestEffort, type Packet } from '../../../src/core/protocol/packet.js';
import { NO_PEER } from '../../../src/core/protocol/peer.js';
import type { Random } from '../../../src/core/protocol/random.js';
import { MAX_ROUTE_WAIT_MS } from '../../../src/core/unicast/unrouted-queue.js';
import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { drawFrom } from './features.js';
import { findLabels, labelOf } from './payloads.js';
import type { Report } from './report.js';

interface Sent {
  readonly to: number;
  /** Time before which the sender must not drop the message for lack of a route. */
  readonly waitsUntil: number;
  hasArrived: boolean;
  /** Whether the network has duplicated a datagram that contains the message. */
  isDuplicated?: boolean;
  /** The hop limit with which the message reached its first hop. */
  firstHopLimit?: number;
}

export class BestEffortWorkload {
  private readonly sent = new Map<string, Sent>();

  constructor(
    private readonly network: EmulatedEngine,
    private readonly random: Random,
    private readonly report: Report,
  ) {}

  /** Sends a few messages to every node, including the sender and the nodes that are down. */
  sendToAll(node: number): void {
    const [count, bytes] = [1 + this.random.below(4), drawFrom(this.random, [20, 200, 2_000])];
    this.report.note('best effort', `n${node} sends ${count} best-effort messages of ${bytes} bytes to every node`);
    for (const to of this.network.names.keys()) for (let left = count; left > 0; left--) this.send(node, to, bytes);
  }

  send(node: number, to: number, bytes = 0): Sent {
    const { network } = this;
    const text = `<best-effort ${this.sent.size}>`.padEnd(bytes, '.');
    const waitMs = network.node(node).routes.hasFailedOrLeft(`n${to}`) ? 0 : MAX_ROUTE_WAIT_MS;
    const sent = { to, waitsUntil: network.now + waitMs, hasArrived: false };
    this.sent.set(labelOf(text), sent);
    try {
      network.act(node, ({ services }) => services.sendBestEffort(text, `n${to}`));
    } catch (error) {
      if (!(error instanceof PeersterError)) throw error;
      this.report.fail('best effort', `n${node} refused ${labelOf(text)}: ${error.message}`);
    }
    return sent;
  }

  /** Records a datagram that the network has duplicated. An encrypted datagram reveals no label, and excuses nothing. */
  onDuplicated(datagram: Uint8Array): void {
    if (this.sent.size === 0) return;
    for (const label of findLabels(datagram, /<best-effort \d+>/g)) {
      const sent = this.sent.get(label);
      if (sent !== undefined) sent.isDuplicated = true;
    }
  }

  /** Checks that an arriving best-effort message has not made more hops than two trips around the longest possible loop. */
  onReceived(node: number, packet: Packet): void {
    if (!isBestEffort(packet)) return;
    const label = labelOf(packet.text);
    const sent = this.sent.get(label);
    if (sent === undefined) return;
    const relayCount = (sent.firstHopLimit ??= packet.hopLimit) - packet.hopLimit;
    if (relayCount > 0) this.report.count('a best-effort message does not circulate');
    if (relayCount > 2 * this.network.names.length)
      this.report.fail('best effort', `n${node} received a message that was relayed ${relayCount} times: ${label}`);
  }

  onEvent(node: number, event: NodeEvent): void {
    if (event.kind !== 'private' && event.kind !== 'dropped') return;
    const text = event.message?.text ?? '';
    const sent = this.sent.get(labelOf(text));
    if (sent === undefined) return;
    const fail = (problem: string): void => this.report.fail('best effort', `n${node} ${problem}: ${labelOf(text)}`);
    if (event.kind === 'dropped') {
      if (event.reason === 'no-route' && event.from === NO_PEER && this.network.now < sent.waitsUntil)
        fail('did not let a message wait for a route');
      return;
    }
    if (node !== sent.to) fail(`received a message for n${sent.to}`);
    if (!sent.isDuplicated) {
      this.report.count('a best-effort message arrives at most once');
      if (sent.hasArrived) fail('received a message twice');
    }
    sent.hasArrived = true;
  }
}
