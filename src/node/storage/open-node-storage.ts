// Restores a node's state from its on-disk log at startup. A message is only indexed, and is decoded when a peer or a
// client requests it. This saves startup time and memory.

import type { Peer } from '../../core/protocol/context.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { type DataLossScope, RestoredEntries, type RestoredOrigin } from '../../core/rumors/log.js';
import type { LogDisk } from './log/log-disk.js';
import { type LogStore, openLogStore } from './log/log-store.js';
import { DAMAGE_SKIPPED_REASON, type LogReader } from './log/read-log.js';
import type { MessageRecord } from './log/records.js';
import { StoredEntries } from './log/stored-entries.js';
import { LAST_OWN_ORIGIN_KEY, NodeStorage } from './node-storage.js';
import { DATA_LOSS_SCOPE_KEY, PeerStore } from './peer-store.js';
import type { NodeStorageOptions, StorageClock } from './storage-host.js';

const NAME_KEY = 'name';
const CLUSTER_KEY = 'cluster';

/**
 * Opens a node's storage and restores the state of the previous run. Await `opened` on the result before exposing the
 * incarnation to clients.
 *
 * @throws DISK_FAILED, INVALID_NAME if the log belongs to another node, or INVALID_SETTING if it belongs to another
 *   cluster.
 */
export function openNodeStorage(disk: LogDisk, options: NodeStorageOptions): NodeStorage {
  const { clock, peerOf } = options;
  const restorer = new LogRestorer(peerOf, clock);
  const store = openStore(disk, options, restorer);
  checkOrStoreCluster(store, options);
  const name = loadOrStoreName(store, options);
  const { dataLossReason } = store;
  if (dataLossReason !== undefined) options.onPossibleDataLoss(dataLossReason);
  const { progress } = disk;
  const isMissingOwnRumors = progress !== undefined && progress.nextOwnId > (store.nextIds.get(name) ?? 1);
  const losses =
    dataLossReason === DAMAGE_SKIPPED_REASON
      ? 'all'
      : (store.metadata.get(DATA_LOSS_SCOPE_KEY) ?? (isMissingOwnRumors ? 'own' : undefined));
  // Record that messages were lost, so that the node keeps requesting them after another restart.
  store.setMetadata(DATA_LOSS_SCOPE_KEY, losses);
  const peerStore = new PeerStore(store, options.startupPeers, options.forgetPeers);
  const { entries } = restorer;
  // The first segment that was read may list origins that have been forgotten since.
  const current = store.nextIds;
  const nextIds = new Map(
    [...restorer.nextIds].filter(([origin]) => current.has(origin) || entries.messagesByOrigin.has(origin)),
  );
  const origins: RestoredOrigin[] = peerStore.listOrigins(peerOf);
  for (const [origin, nextId] of restorer.routeIds)
    if (current.has(origin)) origins.push({ name: origin, nextId, nextHop: undefined });
  const storage = new NodeStorage(name, disk, store, peerStore, restorer.stored, options, {
    nextIds,
    entries,
    origins,
    peers: peerStore.peersOf('discovered').map(peerOf),
    horizon: peerStore.horizon,
    members: peerStore.members,
    nextOwnId: progress?.nextOwnId,
    lastOwnOrigin: store.metadata.get(LAST_OWN_ORIGIN_KEY),
    losses: losses as DataLossScope | undefined,
    mayHaveLostData: dataLossReason !== undefined,
  });
  store.flush();
  return storage;
}

/**
 * Opens the log store. Error messages include the data directory, so that the user can tell which node of a network
 * failed.
 */
function openStore(disk: LogDisk, options: NodeStorageOptions, reader: LogReader): LogStore {
  const { clock, directory, messages } = options;
  try {
    return openLogStore(disk, { ...options, now: () => clock.toWall(clock.now()) }, reader, messages);
  } catch (error) {
    throw error instanceof PeersterError
      ? new PeersterError(error.code, `cannot open the log in ${directory}: ${error.message}`, error.metadata)
      : error;
  }
}

/**
 * Records the node's cluster in a new log. Closes the log and throws INVALID_SETTING if the log was created in another
 * cluster or outside one, because the node would otherwise carry its messages and peers over (N7).
 */
function checkOrStoreCluster(store: LogStore, { cluster, directory }: NodeStorageOptions): void {
  const stored = store.metadata.get(CLUSTER_KEY);
  if (stored === cluster) return;
  if (stored === undefined && !store.metadata.has(NAME_KEY)) return store.setMetadata(CLUSTER_KEY, cluster);
  store.close(() => {});
  const problem =
    stored === undefined
      ? `was created without a cluster name and cannot be used in cluster "${cluster}"; start the node without --cluster`
      : `belongs to cluster "${stored}"${cluster === undefined ? '' : `, not "${cluster}"`}; start the node with --cluster=${stored}`;
  throw new PeersterError('INVALID_SETTING', `data directory ${directory} ${problem}, or use a different directory`);
}

/**
 * Returns the node name that is stored in the log, and stores the name first if the log is new. Closes the log and
 * throws INVALID_NAME if the log belongs to another node.
 */
function loadOrStoreName(store: LogStore, { name, defaultName, directory }: NodeStorageOptions): string {
  const stored = store.metadata.get(NAME_KEY);
  if (stored !== undefined && name !== undefined && stored !== name) {
    store.close(() => {});
    throw new PeersterError(
      'INVALID_NAME',
      `data directory ${directory} belongs to node "${stored}", not "${name}"; start the node as "${stored}", or use a different directory`,
    );
  }
  if (stored !== undefined) return stored;
  store.setMetadata(NAME_KEY, name ?? defaultName);
  return name ?? defaultName;
}

/** Indexes the messages of a log while it is read. */
export class LogRestorer implements LogReader {
  readonly stored: StoredEntries;
  entries: RestoredEntries;
  nextIds: ReadonlyMap<string, number> = new Map();
  /**
   * The ID after each origin's last route rumor. Route rumors are tracked separately because they are not log entries.
   */
  readonly routeIds = new Map<string, number>();

  constructor(peerOf: (address: string) => Peer, clock: Pick<StorageClock, 'fromWall'>) {
    this.stored = new StoredEntries(peerOf, clock);
    this.entries = new RestoredEntries(0, this.stored);
  }

  onStart(position: number, nextIds: ReadonlyMap<string, number>): void {
    this.entries = new RestoredEntries(position, this.stored);
    this.nextIds = nextIds;
  }

  onMessage(record: MessageRecord, position: number | undefined): void {
    if (position === undefined) return void this.routeIds.set(record.origin, record.id + 1);
    this.stored.restore(position, record);
    this.entries.add(record);
  }
}
