import { invalidSetting, PeersterError } from './errors.js';

/** Every protocol constant as data: what it is, its unit, its default and its bounds. Times are milliseconds. */
export interface SettingDefinition {
  readonly unit: string;
  readonly description: string;
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** The dissemination strategy without which it does nothing. */
  readonly strategy?: string;
}

export const SETTING_DEFINITIONS = {
  ackTimeout: {
    unit: 'ms',
    description: 'a rumor without its Status for this long flips the coin',
    default: 1_000,
    min: 1,
    max: 3_600_000,
  },
  coin: {
    unit: 'probability',
    description: 'that mongering of an acknowledged rumor goes on with another peer',
    default: 0.5,
    min: 0,
    max: 1,
    strategy: 'mongering',
  },
  fanOut: {
    unit: 'peers',
    description: 'that a new rumor is first sent to',
    default: 1,
    min: 1,
    max: 64,
    strategy: 'mongering',
  },
  antiEntropy: {
    unit: 'ms',
    description: 'between Statuses sent to a random peer; 0 turns it off',
    default: 1_000,
    min: 0,
    max: 3_600_000,
  },
  antiEntropyJitter: {
    unit: 'fraction',
    description: 'by which each anti-entropy period is lengthened or shortened at random',
    default: 0.1,
    min: 0,
    max: 0.9,
  },
  earlyStatusDelay: {
    unit: 'ms',
    description:
      'that a neighbor which mongering may have missed waits for a Status at most, or for one to another neighbor; 0 turns it off',
    default: 30,
    min: 0,
    max: 60_000,
    strategy: 'mongering',
  },
  peerIdlePeriods: {
    unit: 'periods',
    description: 'of silence after which a learned peer is chosen last',
    default: 10,
    min: 1,
    max: 1_000_000,
  },
  sendWindow: {
    unit: 'rumors',
    description: 'in flight to one peer on the plain wire',
    default: 8,
    min: 1,
    max: 1_024,
  },
  bundleWindow: {
    unit: 'rumors',
    description: 'in flight to one peer that reads bundles',
    default: 192,
    min: 1,
    max: 65_536,
  },
  maxBundleBytes: {
    unit: 'bytes',
    description: 'of rumors put into one datagram for a peer that reads bundles',
    default: 1_400,
    min: 64,
    max: 65_000,
  },
  ackDelay: {
    unit: 'ms',
    description: 'that a Status may wait under load, to answer more rumors',
    default: 5,
    min: 0,
    max: 1_000,
  },
  maxStatusBytes: {
    unit: 'bytes',
    description: 'of a Status; a larger vector goes in parts',
    default: 60_000,
    min: 64,
    max: 65_000,
  },
  maxStatusPartBytes: {
    unit: 'bytes',
    description: 'of one part of a Status to a peer that reads parts',
    default: 8_000,
    min: 64,
    max: 65_000,
  },
  minRetransmitTimeout: {
    unit: 'ms',
    description: 'least wait before a rumor in flight is sent to the same peer again',
    default: 20,
    min: 1,
    max: 60_000,
  },
  initialRetransmitTimeout: {
    unit: 'ms',
    description: 'the same before a round trip has been measured',
    default: 250,
    min: 1,
    max: 60_000,
  },
  catchUpRate: {
    unit: 'datagrams/s',
    description: 'that a node spends on peers that are catching up',
    default: 400,
    min: 1,
    max: 1_000_000,
  },
  redundantRate: {
    unit: 'rumors/s',
    description: 'sent to peers that are known to hold them already',
    default: 10,
    min: 1,
    max: 1_000_000,
  },
  suppressionDelay: {
    unit: 'ms',
    description: 'under load, that a peer which others feed is left to them',
    default: 5,
    min: 0,
    max: 60_000,
  },
  catchUpThreshold: {
    unit: 'rumors',
    description: 'missed in an absence from which on the rate for catching up applies',
    default: 64,
    min: 0,
    max: 1_000_000,
  },
  minStatusReplyInterval: {
    unit: 'ms',
    description: 'least time between two unsolicited Status answers to one peer',
    default: 100,
    min: 0,
    max: 60_000,
  },
  amplificationLimit: {
    unit: 'times',
    description:
      'the bytes that came from an address, headers included, that it gets until it has acknowledged something; 0: it is trusted',
    default: 3,
    min: 0,
    max: 1_000,
  },
  startupStatusPeers: {
    unit: 'peers',
    description: 'that are told at once when a node starts',
    default: 8,
    min: 0,
    max: 1_024,
  },
  idRecoveryTimeout: {
    unit: 'ms',
    description: 'that the first own id waits for a Status when peers are configured',
    default: 200,
    min: 0,
    max: 60_000,
  },
  hopLimit: {
    unit: 'hops',
    description: 'that a packet for one node may take',
    default: 10,
    min: 1,
    max: 4_294_967_295,
  },
  returnRouteTimeout: {
    unit: 'ms',
    description:
      'without a packet of a node that has published nothing, after which its packets may show another way to it',
    default: 10_000,
    min: 0,
    max: 3_600_000,
  },
  downloadWindow: {
    unit: 'blocks',
    description: 'of a file that one source is asked for at a time',
    default: 32,
    min: 1,
    max: 1_024,
  },
  initialBlockTimeout: {
    unit: 'ms',
    description: 'wait for an asked block before a round trip has been measured',
    default: 500,
    min: 1,
    max: 60_000,
  },
  minBlockTimeout: {
    unit: 'ms',
    description: 'least wait before a block is asked for again',
    default: 30,
    min: 1,
    max: 60_000,
  },
  maxBlockTimeout: {
    unit: 'ms',
    description: 'longest wait before a block is asked for again',
    default: 5_000,
    min: 1,
    max: 3_600_000,
  },
  downloadIdleTimeout: {
    unit: 'ms',
    description: 'without any new block after which a download fails',
    default: 60_000,
    min: 1,
    max: 3_600_000,
  },
  uploadRate: {
    unit: 'blocks/s',
    description: 'that one neighbor is answered with at most',
    default: 50_000,
    min: 10,
    max: 1_000_000,
  },
  routeRumorInterval: {
    unit: 'ms',
    description: 'between the route rumors of a node; 0 for none',
    default: 0,
    min: 0,
    max: 3_600_000,
  },
  initialSearchBudget: {
    unit: 'nodes',
    description: 'budget of the first round of a search without one',
    default: 2,
    min: 1,
    max: 1_000_000,
  },
  maxSearchBudget: {
    unit: 'nodes',
    description: 'budget of its last round; each round has twice that of the one before',
    default: 32,
    min: 1,
    max: 1_000_000,
  },
  searchInterval: { unit: 'ms', description: 'between the rounds of a search', default: 1_000, min: 1, max: 3_600_000 },
  searchTimeout: {
    unit: 'ms',
    description: 'that a search goes on after its last round',
    default: 2_000,
    min: 1,
    max: 3_600_000,
  },
  searchMatchThreshold: { unit: 'full matches', description: 'that are enough', default: 2, min: 1, max: 1_000_000 },
  searchDedupWindow: {
    unit: 'ms',
    description: 'for which the same origin and keywords are the same search request',
    default: 500,
    min: 0,
    max: 3_600_000,
  },
  maxSearchReplyBytes: {
    unit: 'bytes',
    description: 'of a search reply; more results go in several',
    default: 8_000,
    min: 64,
    max: 65_000,
  },
  searchRate: {
    unit: 'requests/s',
    description: 'of searches that are taken from one neighbor',
    default: 200,
    min: 1,
    max: 1_000_000,
  },
  treeUpdateInterval: {
    unit: 'ms',
    description: 'between two packets that only tell a neighbor what a node holds, where rumors spread along trees',
    default: 250,
    min: 1,
    max: 60_000,
    strategy: 'tree',
  },
  treeGraftTimeout: {
    unit: 'ms',
    description: 'that a rumor may be later than by another neighbor, before that one is asked for it',
    default: 50,
    min: 0,
    max: 60_000,
    strategy: 'tree',
  },
  signatures: {
    unit: '0 or 1',
    description: 'sign rumors, and take those of an origin that signs with its signature only',
    default: 0,
    min: 0,
    max: 1,
  },
  extensions: {
    unit: '0 or 1',
    description: 'announce and use what only nodes of this kind read',
    default: 1,
    min: 0,
    max: 1,
  },
} as const satisfies Record<string, SettingDefinition>;

export type SettingName = keyof typeof SETTING_DEFINITIONS;
export type Settings = { readonly [K in SettingName]: number };

export const SETTING_NAMES = Object.keys(SETTING_DEFINITIONS) as readonly SettingName[];
export const DEFAULT_SETTINGS: Settings = settings({});

/** The defaults with `changes` over them. Throws INVALID_SETTING for an unknown name or a value out of bounds. */
export function settings(changes: Partial<Record<string, number>>): Settings {
  // Made at once: V8 turns an object that gets so many keys one by one into a hash table, and nodes read settings for every datagram.
  const all: Record<string, number> = Object.fromEntries(
    SETTING_NAMES.map((name) => [name, SETTING_DEFINITIONS[name].default]),
  );
  for (const [name, value] of Object.entries(changes)) {
    if (value === undefined) continue;
    const constant: SettingDefinition | undefined = Object.hasOwn(SETTING_DEFINITIONS, name)
      ? SETTING_DEFINITIONS[name as SettingName]
      : undefined;
    if (constant === undefined)
      throw new PeersterError(
        'INVALID_SETTING',
        `there is no setting "${name}"; there are: ${SETTING_NAMES.join(', ')}`,
      );
    if (!(value >= constant.min && value <= constant.max)) {
      throw new PeersterError(
        'INVALID_SETTING',
        `${name} is ${value}; it must be ${constant.min} to ${constant.max} (${constant.unit})`,
      );
    }
    all[name] = value;
  }
  return all as Settings;
}

/** Throws INVALID_SETTING for a node with the strategy `simple` that is to sign. */
export function checkSettingsOfSimpleMode({ signatures }: Partial<Settings>): void {
  if (signatures === 1) throw invalidSetting('signatures is 1: simple mode has no rumors that could be signed');
}

/** A setting that was changed, and belongs to another dissemination strategy than the nodes have. */
export interface IdleSetting {
  readonly name: SettingName;
  /** Its strategy. */
  readonly needed: string;
  /** Those of the nodes. */
  readonly strategies: readonly string[];
}

export function findIdleSettings(
  changes: Partial<Record<string, number>>,
  strategies: readonly string[],
): IdleSetting[] {
  return SETTING_NAMES.flatMap((name) => {
    const { strategy: needed }: SettingDefinition = SETTING_DEFINITIONS[name];
    return changes[name] === undefined || needed === undefined || strategies.includes(needed)
      ? []
      : [{ name, needed, strategies }];
  });
}

export function describeIdleSetting({ name, needed, strategies }: IdleSetting): string {
  return `${name} is a setting of ${needed}, and nodes spread by ${strategies.join(' and ')}`;
}

/** Throws INVALID_SETTING for an idle setting, unless it has its default. For users who have chosen no strategy and get `strategy`; `advise` says how to choose the other one. */
export function checkSettingsOfStrategy(
  changes: Partial<Record<string, number>>,
  strategy: string,
  advise = (needed: string) => `unless told otherwise: add strategy: ${needed}`,
): void {
  const idle = findIdleSettings(changes, [strategy]).find(
    ({ name }) => changes[name] !== SETTING_DEFINITIONS[name].default,
  );
  if (idle !== undefined) throw invalidSetting(`${describeIdleSetting(idle)} ${advise(idle.needed)}`);
}
