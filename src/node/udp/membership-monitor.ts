// Connects the membership protocol of a real node to its surroundings: passes on changes to the seed nodes in DNS, logs
// member changes, explains why a node is not ready yet, and stops a node whose name is in use.

import type { Node } from '../../core/node.js';
import type { PeersterError } from '../../core/protocol/errors.js';
import { type Address, isLoopback } from '../../system/address.js';
import { escapeName } from '../../text/escape.js';
import type { NodeControl } from '../control/node-control.js';
import { joinRefusedError } from '../control/node-control-base.js';
import { findReadinessProblem } from '../control/readiness.js';
import { LogThrottle } from '../logging/log-throttle.js';
import type { DiagnosticReporter } from '../logging/logger.js';
import { MemberLogger } from '../logging/member-logger.js';
import type { UdpPeer } from './addresses/address-book.js';
import type { SeedNodeList } from './addresses/seed-nodes.js';

/**
 * Interval between checks whether the node is ready. The first check allows for a seed node that starts a little later.
 */
const JOIN_CHECK_INTERVAL_MS = 5_000;
/** Maximum number of seed nodes per minute whose refusals are logged. */
const MAX_WARNED_SEED_NODES = 8;
/** Number of reasons for not being ready that are logged: `seedNode`, `relink`, `vector` and `history`. */
const LOGGED_WAIT_KINDS = 4;

interface MembershipMonitorOptions {
  readonly control: Pick<NodeControl, 'clock' | 'closing' | 'info' | 'onEvent' | 'query'>;
  readonly seedNodes: SeedNodeList;
  /** The address that the gossip socket is bound to. */
  readonly bound: Address;
  readonly resolve: (address: Address) => Promise<readonly UdpPeer[]>;
  /** Runs one step of the node, as soon as the node is running. */
  readonly step: (act: (node: Node) => void) => void;
  /** Stops the node. Called in the middle of a step. */
  readonly fail: (failure: PeersterError) => void;
  readonly report: DiagnosticReporter;
}

/** Monitors a node that runs membership, until the node closes. */
export function monitorMembership(options: MembershipMonitorOptions): void {
  const { control, seedNodes, resolve, step } = options;
  logEvents(options);
  step((node) => node.checkStartup(() => seedNodes.isComplete));
  warnUntilReady(options);
  seedNodes.watch({
    resolve,
    isAlone: () => control.query(({ neighbors }) => neighbors.length === 0),
    onChange: () => step(({ membership }) => membership?.setSeedAddresses(seedNodes.addresses, seedNodes.includesSelf)),
    signal: control.closing,
  });
}

function logEvents({ control, fail, report }: MembershipMonitorOptions): void {
  const members = new MemberLogger(report);
  const refusals = new LogThrottle(MAX_WARNED_SEED_NODES, () => control.clock.now());
  control.closing.addEventListener('abort', () => members.flush(), { once: true });
  control.onEvent(new Set(['member', 'join-refused']), (event) => {
    if (event.kind === 'member') members.log(event.member, event.reason);
    if (event.kind !== 'join-refused') return;
    const error = joinRefusedError(control.info.name, event);
    if (event.reason === 'name-in-use') fail(error);
    else if (refusals.allows(event.address)) report('warn', error.message, { seed: escapeName(event.address) });
  });
}

/** Warns once a minute until the node has joined its cluster and has caught up. */
function warnUntilReady({ control, seedNodes, bound, report }: MembershipMonitorOptions): void {
  const throttle = new LogThrottle(LOGGED_WAIT_KINDS, () => control.clock.now());
  const timer = setInterval(() => {
    const wait = control.query(({ startupWait, isDraining }) => (isDraining ? undefined : startupWait));
    if (wait === undefined) return clearInterval(timer);
    if (wait.kind === 'neighbors' || !throttle.allows(wait.kind)) return;
    if (wait.kind !== 'seedNode') report('warn', `not ready: ${control.query(findReadinessProblem)}`, {});
    else if (seedNodes.names.length > 0)
      report('warn', `not ready: no seed has accepted this node yet; ${adviseOnSeedNodes(seedNodes, bound)}`, {
        seeds: seedNodes.names.join(','),
      });
  }, JOIN_CHECK_INTERVAL_MS).unref();
  control.closing.addEventListener('abort', () => clearInterval(timer), { once: true });
}

function adviseOnSeedNodes({ peers, problem }: SeedNodeList, bound: Address): string {
  if (peers.length === 0) return problem ?? 'the host names in --join do not resolve to another node';
  if (isLoopback(bound.host) && !peers.some(({ host }) => isLoopback(host)))
    return `this node listens on a loopback address, which cannot reach other machines; start it with --gossip-addr=0.0.0.0:${bound.port}`;
  return "check that a seed is running, that firewalls allow UDP in both directions, and that the seed was itself started with --join and has the same --cluster and --cluster-key (the seed's log reports a mismatch)";
}
