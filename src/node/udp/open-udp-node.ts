import { randomInt, randomUUID } from 'node:crypto';
import { closeSync } from 'node:fs';
import {
  BUILT_IN_STRATEGIES,
  checkStrategyName,
  DEFAULT_STRATEGY,
  type DisseminationFactory,
  isStrategyName,
} from '../../core/dissemination/built-in-strategies.js';
import { factoryFromFunction } from '../../core/dissemination/custom-strategy.js';
import type { StrategyFactory } from '../../core/dissemination/strategy.js';
import { formatAddress } from '../../core/protocol/address.js';
import type { Connections } from '../../core/protocol/context.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import { memoryLimits } from '../../core/protocol/memory-limits.js';
import { validateName } from '../../core/protocol/node-name.js';
import { type Settings, settings, validateStrategySettings } from '../../core/protocol/settings.js';
import type { SigningOptions } from '../../core/rumors/signatures.js';
import type { DiagnosticReporter } from '../logging/logger.js';
import type { SigningFiles } from '../open-signing.js';
import { processMemory } from '../process-memory.js';
import { type Directories, resolveDirectories } from '../storage/blobs/disk.js';
import { openDataDirectory, type Volume } from '../storage/blobs/volume.js';
import { checkSyncMode, type SyncMode } from '../storage/log/log-disk.js';
import type { Retention } from '../storage/log/log-store.js';
import type { NodeStorage } from '../storage/node-storage.js';
import { type Address, parseAddress, parsePeerList } from './addresses/address.js';
import { AddressBook, type UdpPeer } from './addresses/address-book.js';
import {
  OwnAddresses,
  parseNumericAddress,
  resolveAdvertised,
  resolveBound,
  tryResolveHost,
} from './addresses/hosts.js';
import { SYSTEM_CLOCK } from './system-clock.js';
import { UdpNode } from './udp-node.js';
import { type DatagramPath, UdpSocket } from './udp-socket.js';

export interface UdpNodeOptions {
  /** 1 to 255 bytes; see `checkName`. Unset: that of the log in `directories.data`, or `defaultName` where there is none. */
  readonly name?: string | undefined;
  readonly defaultName?: string | undefined;
  /** Its name is its address for other nodes, in place of `name`. */
  readonly isNamedByAddress?: boolean | undefined;
  /** Where to gossip, `host:port`; port 0 for any free one. */
  readonly gossipAddress: string;
  /** The address for other nodes, if it is not the bound one; port 0 means the bound port. */
  readonly advertise?: string | undefined;
  /** `host:port` each; names that cannot be resolved yet are tried again. */
  readonly peers?: readonly string[] | undefined;
  /** Begins without the peers of earlier runs, which `directories.data` has kept: for a network in which addresses change. */
  readonly forgetPeers?: boolean | undefined;
  /** Protocol constants that are to differ from their defaults. */
  readonly settings?: Partial<Settings> | undefined;
  /** How rumors spread: the name of a strategy, or a function that creates one of your own; `tree` unless told otherwise, by which they arrive soonest. */
  readonly strategy?: keyof typeof BUILT_IN_STRATEGIES | StrategyFactory | DisseminationFactory | undefined;
  /**
   * The directories of shared files and of downloads, by default `_SharedFiles` and `_Downloads` in the working directory, and
   * the directory in which the node's log and the chunks of files are kept for its next run, if there is one.
   */
  readonly directories?: Partial<Directories> | undefined;
  /** The files with keys, where `settings` has `signatures: 1`. */
  readonly signing?: SigningFiles | undefined;
  /**
   * When a message counts as saved in `directories.data`. `always`, the default: once it is synced, so that it survives a crash of the machine.
   * `interval`: once it is written; a crash of the machine may take the last 100 ms.
   */
  readonly sync?: SyncMode | undefined;
  /** What the log in `directories.data` keeps; unset: everything. */
  readonly retention?: Retention | undefined;
  /** How the node names others and reaches them, where that is not by the addresses of their sockets. */
  readonly connections?: Connections | undefined;
  /** The seed of the node's random choices; a random one if unset. */
  readonly seed?: number | undefined;
  /** Bytes of memory that the node may take; by default all that the process has. With less it keeps fewer old messages. */
  readonly memoryLimitBytes?: number | undefined;
  /** Called with diagnostics for people. */
  readonly onDiagnostic?: DiagnosticReporter | undefined;
  /** Makes what stands between the node and each of its sockets. */
  readonly wrapSocket?: ((socket: UdpSocket) => DatagramPath) | undefined;
}

/** The same, read and with all defaults. */
type CheckedOptions = ReturnType<typeof checkOptions>;

/** Throws INVALID_NAME, INVALID_ADDRESS, INVALID_SETTING or INVALID_REQUEST. */
function checkOptions(options: UdpNodeOptions) {
  const {
    name,
    defaultName,
    settings: changes = {},
    peers,
    advertise,
    strategy,
    seed,
    memoryLimitBytes,
    onDiagnostic,
    directories,
    signing,
  } = options;
  if (strategy === undefined)
    validateStrategySettings(changes, DEFAULT_STRATEGY, (needed) => `by default; add strategy: '${needed}'`);
  const factory = typeof strategy === 'object' ? strategy : strategyOf(strategy ?? DEFAULT_STRATEGY);
  return {
    name: name === undefined ? undefined : validateName(name),
    defaultName: defaultName ?? 'node',
    isNamedByAddress: options.isNamedByAddress === true,
    sync: checkSyncMode(options.sync ?? 'always'),
    retention: options.retention ?? {},
    settings: settings(changes),
    strategy: factory,
    seed: seed ?? randomInt(2 ** 48 - 1),
    memory: memoryLimitBytes ?? processMemory(),
    configured: (peers ?? []).flatMap(parsePeerList),
    forgetPeers: options.forgetPeers === true,
    connections: options.connections,
    wrapSocket: options.wrapSocket,
    advertised: advertise === undefined ? undefined : parseAddress(advertise, 'bind'),
    report: onDiagnostic ?? (() => {}),
    directories: resolveDirectories(directories ?? {}),
    signing: signing ?? {},
  };
}

/** Throws INVALID_REQUEST. */
function strategyOf(strategy: string | StrategyFactory): DisseminationFactory {
  if (typeof strategy === 'function') return factoryFromFunction(strategy);
  if (isStrategyName(strategy)) return BUILT_IN_STRATEGIES[strategy];
  throw invalidRequest(
    `cannot load a strategy from the path ${checkStrategyName(strategy)}; pass a custom strategy as a function, for example (node) => ({ onRumor(rumor, from) { … } })`,
  );
}

/** Starts a node. Throws INVALID_NAME, INVALID_ADDRESS (also for a port in use), INVALID_SETTING, INVALID_REQUEST or DISK_FAILED; nothing is left open then. */
export async function openUdpNode(options: UdpNodeOptions): Promise<UdpNode> {
  const checked = checkOptions(options);
  const socket = UdpSocket.open(await resolveBound(options.gossipAddress), checked.report);
  try {
    return await startNode(checked, socket);
  } catch (error) {
    socket.close();
    throw error;
  }
}

async function startNode(options: CheckedOptions, socket: UdpSocket): Promise<UdpNode> {
  const { directories, report } = options;
  const advertised = await resolveAdvertised(socket.address, options.advertised);
  const peersOfLog = new Map<string, UdpPeer>();
  let pinned: () => Iterable<UdpPeer> = () => peersOfLog.values();
  const book = makeAddressBook(socket.address, advertised, () => pinned());
  const { volume, storage, logDisk } =
    directories.data === undefined ? {} : await openData(directories.data, options, book, peersOfLog);
  try {
    const configured = [...options.configured, ...(storage?.configuredPeers ?? []).flatMap(parsePeerList)];
    const hosts = await Promise.all(configured.map((address) => tryResolveHost(address, socket.address, report)));
    const resolved = configured.map(({ port }, index) =>
      hosts[index] === undefined ? undefined : book.intern(hosts[index], port),
    );
    const peers = resolved.filter((peer) => peer !== undefined);
    pinned = () => [...peers, ...peersOfLog.values()];
    const info = {
      name: options.isNamedByAddress
        ? formatAddress(advertised)
        : (storage?.name ?? options.name ?? options.defaultName),
      incarnation: storage?.incarnation ?? randomUUID(),
      gossipAddress: formatAddress(advertised),
      uiAddress: '',
      startTime: Date.now(),
    };
    const signing = await loadSigning(info.name, options, storage);
    const connections = options.connections ?? {
      address: info.gossipAddress,
      addressOf: formatAddress,
      open: (address) => parseNumericAddress(address, socket.address),
    };
    const node = new UdpNode({ ...options, volume, storage, logDisk, info, peers, socket, book, signing, connections });
    pinned = () => node.pinnedPeers();
    configured.forEach((address, index) => address.family === 0 && node.watchHostname(address, resolved[index]));
    return node;
  } catch (error) {
    await storage?.close();
    if (volume !== undefined) closeVolume(volume);
    throw error;
  }
}

/** Only a node that signs loads what is needed for it. */
async function loadSigning(
  name: string,
  { signing, settings, report }: CheckedOptions,
  storage: NodeStorage | undefined,
): Promise<SigningOptions | undefined> {
  if (settings.signatures === 0) {
    if (storage?.signingKey !== undefined)
      report(
        'warn',
        `"${name}" previously signed its messages but signing is now disabled, so nodes that know its key will drop its messages; start the node with -sign`,
      );
    return undefined;
  }
  const { openSigning } = await import('../open-signing.js');
  return openSigning(name, signing, storage);
}

/**
 * The chunks and the log in a data directory, which is this node's alone. `peers` gets the peers that the log speaks of, of which `book` must have the same
 * objects until the node knows its neighbors. Throws DISK_FAILED, INVALID_NAME.
 */
async function openData(directory: string, options: CheckedOptions, book: AddressBook, peers: Map<string, UdpPeer>) {
  const { memory, configured, report } = options;
  const volume = await openDataDirectory(directory);
  try {
    const { openLogDirectory } = await import('../storage/log/directory-disk.js'); // most nodes have no log on disk
    const { openNodeStorage } = await import('../storage/open-node-storage.js');
    const logDisk = openLogDirectory(directory);
    const storage = openNodeStorage(logDisk, {
      ...options,
      directory,
      messages: memoryLimits(memory).logEntries,
      clock: SYSTEM_CLOCK,
      random: () => randomInt(2 ** 32),
      newIncarnation: randomUUID,
      givenPeers: new Set(configured.map(formatAddress)),
      peerOf: (address) => {
        const known = peers.get(address);
        if (known !== undefined) return known;
        const { host, port } = parseAddress(address, 'peer');
        const peer = book.intern(host, port);
        peers.set(address, peer);
        return peer;
      },
      onDoubt: (doubt) =>
        report(
          'warn',
          `possible data loss in ${directory}: ${doubt}; starting a new log incarnation, which invalidates earlier resume tokens`,
          {
            directory,
          },
        ),
      onFull: (error) =>
        report(
          error === undefined ? 'info' : 'warn',
          error?.message ?? 'disk space is available again, and all pending writes are stored',
          { directory },
        ),
    });
    await storage.opened();
    return { volume, storage, logDisk };
  } catch (error) {
    closeVolume(volume);
    throw error;
  }
}

/** Frees a data directory that no node has got. */
function closeVolume({ journal, fd }: Volume): void {
  journal?.close();
  closeSync(fd); // and with it the lock
}

function makeAddressBook(bound: Address, advertised: Address, pinned: () => Iterable<UdpPeer>): AddressBook {
  const own = new OwnAddresses(bound, advertised);
  return new AddressBook({ family: bound.family === 6 ? 6 : 4, isSelf: (host, port) => own.has(host, port), pinned });
}
