// The configurable protocol parameters. Flags, network files and docs/settings.md are all derived from
// `SETTING_DEFINITIONS`. See limits.ts for the limits that users cannot change.

import { invalidSetting, PeersterError } from './errors.js';

/** The unit, default and valid range of a protocol setting. */
export interface SettingDefinition {
  readonly unit: string;
  /** User documentation, which appears in docs/settings.md and in the JSON schema of network files. */
  readonly description: string;
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** The only dissemination strategy that uses this setting. Undefined if the setting applies to every strategy. */
  readonly strategy?: string;
}

/** Every protocol setting, by name. Durations are in milliseconds. */
export const SETTING_DEFINITIONS = {
  ackTimeout: {
    unit: 'ms',
    description:
      'Time to wait for a Status that acknowledges a rumor. After this time the node stops waiting and, with ' +
      'rumor mongering, flips the coin. The value also caps the retransmission timeout. Lower values bypass failed ' +
      'peers sooner, but the value should stay well above the round-trip time.',
    default: 1_000,
    min: 1,
    max: 3_600_000,
  },
  coin: {
    unit: 'probability',
    description:
      'Probability that a node sends a rumor to another peer after an acknowledgment or a timeout. Higher values ' +
      'leave fewer nodes for anti-entropy to repair, at the cost of more duplicate rumors.',
    default: 0.5,
    min: 0,
    max: 1,
    strategy: 'mongering',
  },
  fanOut: {
    unit: 'peers',
    description:
      'Number of random peers to which a node first sends each new rumor. Higher values spread rumors faster, at ' +
      'the cost of more duplicate rumors.',
    default: 1,
    min: 1,
    max: 64,
    strategy: 'mongering',
  },
  antiEntropy: {
    unit: 'ms',
    description:
      'Interval between anti-entropy exchanges, in which a node sends its Status to a random peer. Lower values ' +
      'repair packet loss sooner, but increase the traffic of an idle network. 0 disables anti-entropy.',
    default: 1_000,
    min: 0,
    max: 3_600_000,
  },
  antiEntropyJitter: {
    unit: 'fraction',
    description:
      'Maximum fraction by which each anti-entropy interval is randomly lengthened or shortened. Jitter keeps nodes ' +
      'from sending in synchronized bursts, but makes the repair time less predictable.',
    default: 0.1,
    min: 0,
    max: 0.9,
  },
  earlyStatusDelay: {
    unit: 'ms',
    description:
      'Maximum random delay before each early Status. After a node stops mongering a rumor, the node sends an early ' +
      'Status to a few neighbors that may have missed the rumor. The maximum grows if mongering took longer than ' +
      'this value. Lower values close gaps sooner, but send more unnecessary Status packets. 0 disables early ' +
      'Status packets, as does disabling anti-entropy.',
    default: 30,
    min: 0,
    max: 60_000,
    strategy: 'mongering',
  },
  peerIdlePeriods: {
    unit: 'periods',
    description:
      'Number of anti-entropy intervals without a packet after which a discovered peer counts as idle. The longer a ' +
      'peer is idle, the less often the node selects that peer. Lower values waste fewer packets on departed peers, ' +
      'but can neglect peers that are only quiet.',
    default: 10,
    min: 1,
    max: 1_000_000,
  },
  sendWindow: {
    unit: 'rumors',
    description:
      'Maximum number of unacknowledged rumors in flight to a peer that does not support bundles. Higher values ' +
      'increase throughput on links with high latency, but can overflow the receive buffer of the peer.',
    default: 8,
    min: 1,
    max: 1_024,
  },
  bundleWindow: {
    unit: 'rumors',
    description:
      'Maximum number of unacknowledged rumors in flight to a peer that supports bundles (several rumors in one ' +
      'datagram). The window is smaller if signatures are enabled. Higher values increase throughput on links with ' +
      'high latency, but can overflow the receive buffer of the peer.',
    default: 192,
    min: 1,
    max: 65_536,
  },
  maxBundleBytes: {
    unit: 'bytes',
    description:
      'Maximum size of a bundle (several rumors in one datagram). Larger bundles reduce the overhead per rumor, but ' +
      'IP fragments a datagram that exceeds the path MTU, and one lost fragment loses the whole bundle.',
    default: 1_400,
    min: 64,
    max: 65_000,
  },
  ackDelay: {
    unit: 'ms',
    description:
      'Maximum time for which a node under load delays an acknowledgment, so that one Status acknowledges several ' +
      'rumors. Higher values send fewer Status packets, but keep the send window of the peer full for longer. 0 ' +
      'disables delayed acknowledgments.',
    default: 5,
    min: 0,
    max: 1_000,
  },
  maxStatusBytes: {
    unit: 'bytes',
    description:
      'Maximum size of a Status. A node sends a larger version vector in parts. Higher values keep the version ' +
      'vector in one packet, but large datagrams are fragmented and are lost more often.',
    default: 60_000,
    min: 64,
    max: 65_000,
  },
  maxStatusPartBytes: {
    unit: 'bytes',
    description:
      'Maximum size of each part of a version vector, for peers that support partial Status packets. Larger parts ' +
      'reconcile many origins in fewer packets, but are fragmented and are lost more often.',
    default: 8_000,
    min: 64,
    max: 65_000,
  },
  minRetransmitTimeout: {
    unit: 'ms',
    description:
      'Lower limit of the retransmission timeout for rumors, which adapts to the measured round-trip time. Lower ' +
      'values recover from packet loss sooner on fast links, but cause spurious retransmissions if the delay ' +
      'varies.',
    default: 20,
    min: 1,
    max: 60_000,
  },
  initialRetransmitTimeout: {
    unit: 'ms',
    description:
      'Retransmission timeout for rumors until the round-trip time to a peer has been measured. Lower values ' +
      'recover from early packet loss sooner, but cause spurious retransmissions on slow links.',
    default: 250,
    min: 1,
    max: 60_000,
  },
  catchUpRate: {
    unit: 'datagrams/s',
    description:
      'Maximum total rate at which a node sends missed rumors to peers that are catching up (see catchUpThreshold). ' +
      'Higher values shorten the recovery after a restart or a partition, but leave less bandwidth for new rumors.',
    default: 400,
    min: 1,
    max: 1_000_000,
  },
  redundantRate: {
    unit: 'rumors/s',
    description:
      'Maximum total rate at which a node sends rumors to peers that are known to have those rumors already. Higher ' +
      'values follow classic rumor mongering more closely. Lower values save bandwidth under load.',
    default: 10,
    min: 1,
    max: 1_000_000,
  },
  suppressionDelay: {
    unit: 'ms',
    description:
      'Time for which a node under load holds back missing rumors from a peer that has just received rumors of the ' +
      'same origin from other nodes. Higher values avoid more duplicates, but delay the repair if the other nodes ' +
      'stop sending. 0 disables this suppression.',
    default: 5,
    min: 0,
    max: 60_000,
  },
  catchUpThreshold: {
    unit: 'rumors',
    description:
      'Number of missing rumors above which a peer counts as catching up, so that catchUpRate applies. Higher ' +
      'values repair larger gaps at full speed, at the cost of larger bursts.',
    default: 64,
    min: 0,
    max: 1_000_000,
  },
  minStatusReplyInterval: {
    unit: 'ms',
    description:
      'Minimum interval between the Status replies with which a node requests missing rumors from the same peer. ' +
      'Lower values repeat a lost request sooner, but can request rumors that are already in flight.',
    default: 100,
    min: 0,
    max: 60_000,
  },
  amplificationLimit: {
    unit: 'times',
    description:
      'Maximum ratio of bytes sent to bytes received, including IP and UDP headers, for a discovered peer whose ' +
      'address is not yet validated (RFC 9000, section 8). Higher values bring new peers up to date sooner, but ' +
      'make the node more useful for reflection attacks with spoofed addresses. 0 disables address validation.',
    default: 3,
    min: 0,
    max: 1_000,
  },
  startupStatusPeers: {
    unit: 'peers',
    description:
      'Maximum number of peers to which a node sends its Status at startup. Higher values let a restarted node ' +
      'catch up and recover its rumor IDs sooner, but cause a larger burst if many nodes start together. 0 leaves ' +
      'the first contact to anti-entropy.',
    default: 8,
    min: 0,
    max: 1_024,
  },
  idRecoveryTimeout: {
    unit: 'ms',
    description:
      'Time for which a starting node that has peers waits for a Status before it assigns its first rumor ID. The ' +
      'Status shows which IDs the node used before a restart. The node waits up to 25 times as long while it ' +
      'recovers earlier rumors, or if its log may have lost data. Higher values make ID reuse less likely, but ' +
      'delay the first message if no peer replies. 0 disables the wait.',
    default: 200,
    min: 0,
    max: 60_000,
  },
  hopLimit: {
    unit: 'hops',
    description:
      'Initial hop limit of the packets that a node routes to one destination: private messages, data requests, ' +
      'data replies and search replies. The value must cover the longest route. Higher values let packets circulate ' +
      'for longer in a routing loop.',
    default: 10,
    min: 1,
    max: 4_294_967_295,
  },
  returnRouteTimeout: {
    unit: 'ms',
    description:
      'Idle time after which a return route may move to another neighbor. A return route leads to a node that has ' +
      'published no rumor, and is learned from the packets of that node. Lower values adapt to topology changes ' +
      'sooner, but make it easier to divert a route with forged packets.',
    default: 10_000,
    min: 0,
    max: 3_600_000,
  },
  downloadWindow: {
    unit: 'blocks',
    description:
      'Maximum number of outstanding block requests to each source of a download. The congestion window grows up to ' +
      'this value. Higher values increase throughput on links with high latency, but cause larger bursts. ' +
      'Values below 16, the minimum window, have the same effect as 16.',
    default: 32,
    min: 1,
    max: 1_024,
  },
  initialBlockTimeout: {
    unit: 'ms',
    description:
      'Time after which a node requests a block again, until the round-trip time to the source has been measured. ' +
      'Lower values recover from early packet loss sooner, but cause duplicate requests on slow routes.',
    default: 500,
    min: 1,
    max: 60_000,
  },
  minBlockTimeout: {
    unit: 'ms',
    description:
      'Lower limit of the timeout for a block request, which adapts to the measured round-trip time. Lower values ' +
      'recover from packet loss sooner on fast routes, but cause duplicate requests if the delay varies.',
    default: 30,
    min: 1,
    max: 60_000,
  },
  maxBlockTimeout: {
    unit: 'ms',
    description:
      'Upper limit of the timeout for a block request, which backs off after repeated losses. Lower values resume a ' +
      'download sooner after an outage, but send more requests to unresponsive sources.',
    default: 5_000,
    min: 1,
    max: 3_600_000,
  },
  downloadIdleTimeout: {
    unit: 'ms',
    description:
      'Time without a new block after which a download fails. Higher values let downloads survive longer outages, ' +
      'but report unreachable sources later.',
    default: 60_000,
    min: 1,
    max: 3_600_000,
  },
  uploadRate: {
    unit: 'blocks/s',
    description:
      'Maximum rate at which a node serves file blocks to each neighbor. The node drops requests above this rate. ' +
      'Lower values protect the disk and the uplink, but slow down the downloads of other nodes.',
    default: 50_000,
    min: 10,
    max: 1_000_000,
  },
  routeRumorInterval: {
    unit: 'ms',
    description:
      'Interval between route rumors, from which other nodes learn a route to this node. Lower values update routes ' +
      'sooner after a topology change, but every route rumor travels to every node. 0 disables route rumors.',
    default: 0,
    min: 0,
    max: 3_600_000,
  },
  initialSearchBudget: {
    unit: 'nodes',
    description:
      'Budget (number of nodes to reach) of the first round of a search that specifies no budget. Each further ' +
      'round doubles the budget. Higher values find distant files sooner, but query more nodes for nearby files.',
    default: 2,
    min: 1,
    max: 1_000_000,
  },
  maxSearchBudget: {
    unit: 'nodes',
    description:
      'Budget (number of nodes to reach) of the last round of a search that specifies no budget. Higher values find ' +
      'more distant files, but make unsuccessful searches slower and more expensive.',
    default: 32,
    min: 1,
    max: 1_000_000,
  },
  searchInterval: {
    unit: 'ms',
    description:
      'Interval between the rounds of a search. Lower values widen the search sooner. The value should exceed the ' +
      'searchDedupWindow of other nodes, which otherwise drop the next round as a duplicate.',
    default: 1_000,
    min: 1,
    max: 3_600_000,
  },
  searchTimeout: {
    unit: 'ms',
    description:
      'Time for which a search waits for replies after its last round. Higher values include replies from slow or ' +
      'distant nodes, but delay the end of an unsuccessful search.',
    default: 2_000,
    min: 1,
    max: 3_600_000,
  },
  searchMatchThreshold: {
    unit: 'full matches',
    description:
      'Number of full matches at which a search ends. A full match is a file for which every chunk has been ' +
      'located. Higher values return more results, but searches run for more rounds.',
    default: 2,
    min: 1,
    max: 1_000_000,
  },
  searchDedupWindow: {
    unit: 'ms',
    description:
      'Time during which a node drops search requests that repeat the origin and keywords of an earlier request. ' +
      'Higher values suppress more duplicates, but a value above the searchInterval of other nodes also drops their ' +
      'next round.',
    default: 500,
    min: 0,
    max: 3_600_000,
  },
  maxSearchReplyBytes: {
    unit: 'bytes',
    description:
      'Maximum size of a search reply. A node splits more results across several replies. Higher values need fewer ' +
      'packets, but large datagrams are fragmented and are lost more often.',
    default: 8_000,
    min: 64,
    max: 65_000,
  },
  searchRate: {
    unit: 'requests/s',
    description:
      'Maximum rate at which a node accepts search requests from each neighbor. Lower values limit the load that ' +
      'one neighbor can cause, but drop legitimate searches in a busy network.',
    default: 200,
    min: 1,
    max: 1_000_000,
  },
  treeUpdateInterval: {
    unit: 'ms',
    description:
      'Minimum interval between the packets that only announce to a neighbor which rumors a node has (the IHAVE ' +
      'messages of Plumtree). Lower values detect a broken tree sooner, but send more control packets.',
    default: 250,
    min: 1,
    max: 60_000,
    strategy: 'tree',
  },
  treeGraftTimeout: {
    unit: 'ms',
    description:
      'Extra time for which a node waits for an announced rumor to arrive along the tree, before the node requests ' +
      'the rumor from the announcing neighbor (the GRAFT message of Plumtree). Lower values repair a tree sooner, ' +
      'but cause duplicate rumors if the delay varies.',
    default: 50,
    min: 0,
    max: 60_000,
    strategy: 'tree',
  },
  signatures: {
    unit: '0 or 1',
    description:
      'If 1, the node signs its rumors and requires valid signatures on the rumors of origins that sign. Signatures ' +
      'prevent forgery, at the cost of CPU time and larger packets. Simple mode does not support signatures.',
    default: 0,
    min: 0,
    max: 1,
  },
  extensions: {
    unit: '0 or 1',
    description:
      'If 1, the node announces and uses protocol extensions, for example bundles, with peers that support them. If ' +
      '0, the node uses only the base protocol, which is less efficient under load.',
    default: 1,
    min: 0,
    max: 1,
  },
} as const satisfies Record<string, SettingDefinition>;

export type SettingName = keyof typeof SETTING_DEFINITIONS;
export type Settings = { readonly [K in SettingName]: number };

export const SETTING_NAMES = Object.keys(SETTING_DEFINITIONS) as readonly SettingName[];
export const DEFAULT_SETTINGS: Settings = settings({});

/**
 * Returns the default settings, overridden by `changes`.
 *
 * @throws PeersterError with code INVALID_SETTING if a name is unknown or a value is out of range.
 */
export function settings(changes: Partial<Record<string, number>>): Settings {
  // Create the object in one step. V8 turns an object that receives this many keys one at a time into a hash table,
  // which is slower, and nodes read settings for every datagram.
  const all: Record<string, number> = Object.fromEntries(
    SETTING_NAMES.map((name) => [name, SETTING_DEFINITIONS[name].default]),
  );
  for (const [name, value] of Object.entries(changes)) {
    if (value === undefined) continue;
    const definition: SettingDefinition | undefined = Object.hasOwn(SETTING_DEFINITIONS, name)
      ? SETTING_DEFINITIONS[name as SettingName]
      : undefined;
    if (definition === undefined)
      throw new PeersterError(
        'INVALID_SETTING',
        `unknown setting "${name}"; valid settings: ${SETTING_NAMES.join(', ')}`,
      );
    if (!(value >= definition.min && value <= definition.max)) {
      throw new PeersterError(
        'INVALID_SETTING',
        `invalid ${name} value ${value}: must be between ${definition.min} and ${definition.max} (${definition.unit})`,
      );
    }
    all[name] = value;
  }
  return all as Settings;
}

/** Throws INVALID_SETTING if the settings enable signatures, which simple mode does not support. */
export function validateSimpleModeSettings({ signatures }: Partial<Settings>): void {
  if (signatures === 1)
    throw invalidSetting('signatures=1 is not supported in simple mode, which has no rumors to sign');
}

/** A setting that the user specified but that has no effect, because no node uses the strategy that it applies to. */
export interface UnusedSetting {
  readonly name: SettingName;
  /** The strategy that the setting applies to. */
  readonly requiredStrategy: string;
  /** The strategies that the nodes use. */
  readonly strategies: readonly string[];
}

export function findUnusedSettings(
  changes: Partial<Record<string, number>>,
  strategies: readonly string[],
): UnusedSetting[] {
  return SETTING_NAMES.flatMap((name) => {
    const { strategy: requiredStrategy }: SettingDefinition = SETTING_DEFINITIONS[name];
    return changes[name] === undefined || requiredStrategy === undefined || strategies.includes(requiredStrategy)
      ? []
      : [{ name, requiredStrategy, strategies }];
  });
}

export function describeUnusedSetting({ name, requiredStrategy, strategies }: UnusedSetting): string {
  return `setting ${name} applies only to the ${requiredStrategy} strategy, but nodes use ${strategies.join(' and ')}`;
}

/**
 * Throws INVALID_SETTING if a setting has a non-default value but does not apply to `strategy`.
 *
 * @param strategy The default strategy, which is in effect because the user did not choose a strategy.
 * @param advise Returns the end of the error message, which explains how to select the required strategy.
 */
export function validateStrategySettings(
  changes: Partial<Record<string, number>>,
  strategy: string,
  advise = (requiredStrategy: string) => `by default; add strategy: ${requiredStrategy}`,
): void {
  const unused = findUnusedSettings(changes, [strategy]).find(
    ({ name }) => changes[name] !== SETTING_DEFINITIONS[name].default,
  );
  if (unused !== undefined) throw invalidSetting(`${describeUnusedSetting(unused)} ${advise(unused.requiredStrategy)}`);
}
