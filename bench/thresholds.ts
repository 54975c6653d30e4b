// The regression guards that `make bench-check` enforces.
//
// The duet (bench/duet/duet.ts) compares the CPU time with that of a pinned commit. The other guards cover what the duet
// cannot see: memory, datagrams, idleness, pauses and waits. To recalibrate those guards, run `make bench` on an idle
// machine, and allow a factor of about 2 for times and 1.25 for memory and datagram counts. Then run
// `make bench ARGS=--saved` to update the page.

import { WORKLOADS } from './duet/workloads.js';

/** The limit on a row's median. If the first round exceeds `doubtfulAbove`, more rounds run although the limit is met. */
export type Threshold = { readonly atLeast: number } | { readonly atMost: number; readonly doubtfulAbove?: number };

/** Thresholds by row ID. A row without a threshold is informational. */
export const THRESHOLDS: Readonly<Record<string, Threshold>> = {
  // The increase in CPU time of each workload, in percent.
  ...Object.fromEntries(Object.keys(WORKLOADS).map((name) => [`duet.${name}`, { atMost: 3, doubtfulAbove: 1.5 }])),

  // A node takes more than a second to detect a failed neighbor. Deliveries and calls must not wait for that.
  // These guards are absolute times, because they separate one protocol timeout from another.
  'failures.leader.longest-pause.peerster': { atMost: 500 },
  'failures.leader.failed.peerster': { atMost: 0 },
  'failures.relay.longest-pause.peerster': { atMost: 500 },
  'failures.relay.failed.peerster': { atMost: 0 },
  'failures.other.longest-pause.peerster': { atMost: 500 },
  'failures.other.failed.peerster': { atMost: 0 },
  'failures.freeze-local.longest-pause.peerster': { atMost: 500 },
  'failures.freeze-local.failed.peerster': { atMost: 0 },
  // A call that asks for three replicas must fail while only two nodes run.
  'failures.freeze.failed.peerster': { atLeast: 400 },
  'failures.relay.catch-up.peerster': { atMost: 3_000 },
  'failures.freeze.catch-up.peerster': { atMost: 4_000 },

  // These two guards detect a delivery that waits for a timer.
  'latency.tree.bare-ratio': { atMost: 10 },
  'latency.mongering.bare-ratio': { atMost: 40 },
  'latency.tree.datagrams': { atMost: 1.3 },
  'latency.mongering.datagrams': { atMost: 5 },

  'stalled.megabytes': { atMost: 3 },
  'stalled.per-message': { atMost: 1_000 },

  'emulated.mongering.heap': { atMost: 5_950 },
  'emulated.tree.heap': { atMost: 9_350 },
  'emulated.many-rumors.heap': { atMost: 1_950 },

  // A server per test makes a suite at least ten times as slow. Keep the margins below that factor.
  'fixtures.python.ratio': { atMost: 8 },
  'fixtures.go.ratio': { atMost: 12 },
  'fixtures.typescript.ratio': { atMost: 4.5 },
  'fixtures-memory.growth': { atMost: 2 },

  // One call per event makes the events at least three times as slow. With a server per test as well, the seeds are at
  // least six times as slow. Keep the margins below these factors. The duet's seeds cover Python and Go.
  'loop-events.typescript.ratio': { atLeast: 0.18 },
  'loop-seeds.typescript.ratio': { atLeast: 0.17 },

  // Loading the main bundle through a decoded copy of its source adds 9 MB or more.
  'start.ready.memory': { atMost: 36 },
  // This guard is an absolute time, because it separates a few round trips from the 50 ms after which a node asks again.
  'first-message.default': { atMost: 25 },

  // If the testbed polls each node five times per second, these ratios are about 8, 5 and 10.
  'idle.line.ratio': { atMost: 6 },
  'idle.cluster.ratio': { atMost: 2 },
  'idle.attached.ratio': { atMost: 6 },

  // The web UI has no baseline. These limits are what a user would notice.
  'page.script.p95': { atMost: 8 },
  'page.scrub': { atMost: 200 },
  'page.opening': { atMost: 2_000 },
  'page-memory.growth': { atMost: 5 }, // A leak of 10 bytes per datagram would add 6 MB.
};
