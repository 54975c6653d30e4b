// Scripted peers that acknowledge every rumor, which most checks need.

import { isRumor, type Rumor, type Status, status, want } from '../../../core/protocol/packet.js';
import { createFailedPrerequisiteError } from '../requirement.js';
import type { Harness, ScriptedPeer } from './harness.js';

/** Period without rumors after which no rumor is assumed to be in flight, in milliseconds. */
const QUIET_PERIOD_MS = 150;

/**
 * Maximum number of rumors that `SyncedPeers` acknowledges. A node that flips a fair coin sends far fewer rumors. The
 * limit prevents an endless exchange with a node that never stops forwarding.
 */
const MAX_ACKNOWLEDGMENTS = 500;

/**
 * Makes all scripted peers share one version vector and acknowledge every rumor, so that the node is always in sync
 * with them.
 */
export class SyncedPeers {
  private readonly nextIds = new Map<string, number>();
  /** Every rumor that the node has sent, with the peer that received it. */
  readonly deliveries: { readonly peer: ScriptedPeer; readonly rumor: Rumor }[] = [];

  /**
   * @param initialVector Initial version vector, to which the node's own rumors so far are added. If omitted, the peers
   *   acknowledge all rumors that they have received so far.
   */
  constructor(
    private readonly harness: Harness,
    initialVector?: Status,
  ) {
    for (const { identifier, nextId } of initialVector?.want ?? []) this.nextIds.set(identifier, nextId);
    for (const peer of this.harness.peers) {
      for (const rumor of peer.rumors())
        if (initialVector === undefined) this.acknowledge(rumor, peer);
        else if (rumor.origin === harness.name) this.recordNextId(rumor);
      peer.onPacket = (packet) => isRumor(packet) && this.acknowledge(packet, peer);
    }
  }

  /** Sends the node a rumor from peer 0, and returns the first peer to which the node forwards the rumor. */
  async spread(rumor: Rumor): Promise<ScriptedPeer> {
    const from = this.deliveries.length;
    this.recordNextId(rumor);
    await this.harness.sendAndAwaitAck(this.harness.peer(0), rumor);
    const arrived = () =>
      this.deliveries.slice(from).find((each) => each.rumor.id === rumor.id && each.rumor.origin === rumor.origin);
    const first = await this.harness.waitFor(arrived);
    if (first === undefined) throw createFailedPrerequisiteError('G3');
    return first.peer;
  }

  /**
   * Sends rumors to the node and waits until the node has stored them and has stopped mongering. Afterward, the peers
   * no longer acknowledge rumors.
   */
  async preloadRumors(...rumors: readonly Rumor[]): Promise<void> {
    for (const rumor of rumors) await this.spread(rumor);
    await this.expectQuiet(QUIET_PERIOD_MS);
    for (const peer of this.harness.peers) peer.onPacket = undefined;
  }

  /**
   * Waits until no rumor has arrived for `quiet` milliseconds. Gives up after `limit` milliseconds, or when `enough`
   * returns true.
   *
   * @returns Whether the node went quiet and every rumor that it sent was acknowledged.
   */
  async waitUntilQuiet(quiet: number, limit: number, enough: () => boolean = () => false): Promise<boolean> {
    const end = this.harness.now + limit;
    let count = -1;
    while (count < this.deliveries.length && this.harness.now < end && !enough()) {
      count = this.deliveries.length;
      await this.harness.waitFor(() => this.deliveries.length > count + 20 || enough(), quiet);
    }
    return count === this.deliveries.length && count <= MAX_ACKNOWLEDGMENTS;
  }

  /**
   * Waits until no rumor has arrived for `quiet` milliseconds.
   *
   * @throws InconclusiveError if the node keeps forwarding rumors. The check could not distinguish those rumors from
   *   replies to its own requests.
   */
  async expectQuiet(quiet: number): Promise<void> {
    if (!(await this.waitUntilQuiet(quiet, this.harness.deadlines.reply))) throw createFailedPrerequisiteError('G12');
  }

  vector(): Status {
    return status([...this.nextIds].map(([origin, nextId]) => want(origin, nextId)));
  }

  private acknowledge(rumor: Rumor, peer: ScriptedPeer): void {
    this.deliveries.push({ peer, rumor });
    this.recordNextId(rumor);
    if (this.deliveries.length <= MAX_ACKNOWLEDGMENTS) peer.send(this.vector());
  }

  private recordNextId({ origin, id }: Rumor): void {
    this.nextIds.set(origin, Math.max(id + 1, this.nextIds.get(origin) ?? 1));
  }
}
