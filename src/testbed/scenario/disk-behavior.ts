import { type DefinedFieldValues, defaultFieldValues, type FieldDefinitions } from './kinds.js';

export const DISK_FIELDS = {
  syncLatency: { unit: 'durations', description: 'Duration of a disk sync.', default: { min: 1, max: 1 } },
  readLatency: {
    unit: 'duration',
    description:
      'Duration of a read that misses the cache of the log. If it is not 0, clients that read old messages can change a run.',
    default: 0,
  },
  powerLoss: {
    unit: 'fraction',
    description: 'Probability that a crash is a power failure, which loses some or all unsynced data.',
    default: 0,
  },
  bitFlips: {
    unit: 'fraction',
    description: 'Probability that a power failure flips a bit in the most recently written data.',
    default: 0,
  },
  syncErrors: {
    unit: 'fraction',
    description: 'Probability that a disk sync fails. A failed sync stops the node.',
    default: 0,
  },
  capacity: {
    unit: 'size',
    description:
      'Disk capacity. A node with a full disk cannot publish. After 10 s or a restart, the free space is reset to this value. Default: unlimited.',
    default: Number.POSITIVE_INFINITY,
  },
  retentionSize: {
    unit: 'size',
    description: 'Size of the log to keep on disk, like the --retention-size flag of a node. Default: unlimited.',
    default: Number.POSITIVE_INFINITY,
  },
} as const satisfies FieldDefinitions;

/** The latency, capacity and failure probabilities of the disks of emulated nodes. */
export type DiskBehavior = DefinedFieldValues<typeof DISK_FIELDS>;

/** A disk with unlimited capacity that never fails. */
export const RELIABLE_DISK = defaultFieldValues(DISK_FIELDS) as DiskBehavior;

/** Returns a field in which a disk differs from a reliable disk. Compares values, because workers receive copies. */
export function findDiskFault(disk: DiskBehavior = RELIABLE_DISK): keyof DiskBehavior | undefined {
  const keys = Object.keys(DISK_FIELDS) as (keyof DiskBehavior)[];
  return keys.find((key) => JSON.stringify(disk[key]) !== JSON.stringify(RELIABLE_DISK[key]));
}
