// The conditions of convergence other than having the same rumors: accurate member lists, completed shutdowns, saved
// messages, and confirmed private messages. AwaitConverged in network.proto describes them for users.

import type { Member } from '../../../core/protocol/member.js';
import type { UnconfirmedPrivateMessages } from '../../../core/unicast-services.js';
import { timeoutSignal } from '../../../system/system-clock.js';
import { createTrueForAllIndexesCheck, isRunning } from '../../engines/convergence.js';
import { listRemoteNodes, type RemoteNode } from '../../engines/engine.js';
import type { HostedNetwork } from '../hosted-network.js';
import { MemberAgreement, type MemberView } from './member-agreement.js';
import { PrivateTraffic } from './private-traffic.js';

/** Time to wait for a response from a node in another process, in milliseconds. */
const REQUEST_TIMEOUT_MS = 2_000;

/** Finds what has not settled in a network. Repeated checks are cheap, so use one instance for a whole wait. */
export class Settlement {
  private readonly agreement: MemberAgreement | undefined;
  private readonly remoteViews = new Map<number, MemberView>();
  private readonly privateTraffic: PrivateTraffic;
  private readonly remoteUnconfirmed = new Map<number, UnconfirmedPrivateMessages>();
  /** The nodes in other processes that refused the last request, because they are starting or exiting. */
  private readonly unavailable = new Set<number>();
  private readonly areAllSaved: () => boolean;
  private lastCheckedDisk = 0;
  /** Virtual time at which the members last agreed. Comparing all lists is too slow to repeat at the same time. */
  private agreedAt: number | undefined;

  constructor(private readonly hosted: HostedNetwork) {
    const { engine, network } = hosted;
    this.agreement = network.members && new MemberAgreement(hosted, network.members, (node) => this.viewOf(node));
    this.privateTraffic = new PrivateTraffic(
      hosted,
      (node) => engine.instance(node).core?.unconfirmedPrivateMessages ?? this.remoteUnconfirmed.get(node),
    );
    this.areAllSaved = createTrueForAllIndexesCheck(
      () => (network.scenario.storage === undefined ? 0 : engine.names.length),
      (node) => {
        this.lastCheckedDisk = node;
        return engine.state(node) !== 'up' || !engine.instance(node).isSavingLog;
      },
    );
  }

  get isSettled(): boolean {
    return this.hosted.network.members?.isAccurate !== false && this.describePending() === undefined;
  }

  /** Describes one thing that has not settled, or returns undefined if everything has. */
  describe(): string | undefined {
    return this.hosted.network.members?.describeInaccuracy() ?? this.describePending();
  }

  /** Fetches the state of the nodes in other processes. Nodes that hang are left out of later checks. */
  async refresh(signal: AbortSignal): Promise<void> {
    const { engine } = this.hosted;
    const members = this.agreement === undefined ? [] : listRemoteNodes(engine);
    const senders = listRemoteNodes(engine, this.privateTraffic.candidates);
    await Promise.all([
      ...members.map(([node, remote]) => this.fetchView(node, remote, signal)),
      ...senders.map(([node, remote]) => this.fetchUnconfirmed(node, remote, signal)),
    ]);
  }

  private async fetchUnconfirmed(node: number, remote: RemoteNode, signal: AbortSignal): Promise<void> {
    const timeout = AbortSignal.any([signal, timeoutSignal(REQUEST_TIMEOUT_MS)]);
    try {
      this.remoteUnconfirmed.set(node, await remote.fetchUnconfirmedMessages(timeout));
    } catch {
      if (!signal.aborted) this.remoteUnconfirmed.delete(node);
    }
  }

  private async fetchView(node: number, remote: RemoteNode, signal: AbortSignal): Promise<void> {
    const timeout = AbortSignal.any([signal, timeoutSignal(REQUEST_TIMEOUT_MS)]);
    try {
      const members = await remote.fetchMembers(timeout);
      const byName = new Map<string, Member>(members.map((member) => [member.name, member]));
      this.remoteViews.set(node, { find: (name) => byName.get(name), settings: this.hosted.settings });
      this.unavailable.delete(node);
    } catch {
      if (signal.aborted) return;
      this.remoteViews.delete(node);
      if (timeout.aborted) this.unavailable.delete(node);
      else this.unavailable.add(node);
    }
  }

  private describePending(): string | undefined {
    const { engine, stoppingNodes, network } = this.hosted;
    const isUp = (node: number): boolean => engine.state(node) === 'up';
    const [failed] = network.evidence.failedNodes.keys();
    if (failed !== undefined) return `${engine.names[failed]} has failed and is down`;
    if (this.areAllDown()) return 'all nodes are down; restart at least one node';
    const stopping = [...stoppingNodes].find(isUp);
    if (stopping !== undefined) return `${engine.names[stopping]} is shutting down`;
    const unavailable = [...this.unavailable].find(isUp);
    if (unavailable !== undefined)
      return `${engine.names[unavailable]} does not respond to requests for its member list`;
    const sending = network.evidence.findSendingNode();
    if (sending !== undefined) return `${engine.names[sending]} has not sent a message that it accepted`;
    const privateMessage = this.privateTraffic.describePending();
    if (privateMessage !== undefined) return privateMessage;
    if (!this.areAllSaved()) return `${engine.names[this.lastCheckedDisk]} is still saving messages to its disk`;
    if (this.agreedAt === engine.time.now) return undefined;
    const difference = this.agreement?.describeDifference();
    if (difference === undefined && engine.time.isVirtual) this.agreedAt = engine.time.now;
    return difference;
  }

  /** Reports whether the network has nodes, but none is running or paused. All other conditions then hold vacuously. */
  private areAllDown(): boolean {
    const { engine } = this.hosted;
    if (engine.names.some((_, node) => isRunning(engine, node))) return false;
    return engine.names.some((_, node) => engine.state(node) === 'down');
  }

  private viewOf(index: number): MemberView | undefined {
    const node = this.hosted.engine.instance(index).core;
    if (node === undefined) return this.remoteViews.get(index);
    return { find: (name) => node.membership?.find(name), settings: node.settings };
  }
}
