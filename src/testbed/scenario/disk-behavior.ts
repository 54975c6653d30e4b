import { defaultsOf, type KindFields, type KindValues } from './kinds.js';

export const DISK_FIELDS = {
  syncLatency: { unit: 'durations', about: 'how long a sync takes', default: { min: 1, max: 1 } },
  powerLoss: {
    unit: 'share',
    about: 'the probability that a crash is one of the machine, which loses what was not synced, or a part of it',
    default: 0,
  },
  bitFlips: { unit: 'share', about: 'that such a crash flips a bit of what was written last', default: 0 },
  syncErrors: { unit: 'share', about: 'that a sync fails, and the node stops', default: 0 },
  capacity: {
    unit: 'size',
    about:
      'until a disk is full, and the node publishes nothing; after 10 s, or a restart, there is as much room again',
    default: Number.POSITIVE_INFINITY,
  },
} as const satisfies KindFields;

/** How the disks of emulated nodes are, and what goes wrong with them. */
export type DiskBehavior = KindValues<typeof DISK_FIELDS>;

/** Nothing goes wrong. */
export const RELIABLE_DISK = defaultsOf(DISK_FIELDS) as DiskBehavior;
