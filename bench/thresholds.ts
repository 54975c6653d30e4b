// The regression guards that `make bench-check` enforces.
//
// A guard on time is a ratio to a baseline from the same round, so that it holds on other hardware. To recalibrate, run
// `make bench` on an idle machine and allow a factor of about 1.5 for ratios of CPU time, 2 for ratios of elapsed time
// and 1.25 for memory and datagram counts. Then run `make bench ARGS=--saved` to update the page.

export type Threshold = { readonly atLeast: number } | { readonly atMost: number };

/** Thresholds by row ID. A row without a threshold is informational. */
export const THRESHOLDS: Readonly<Record<string, Threshold>> = {
  // A node takes more than a second to detect a failed neighbor. Deliveries and calls must not wait for that.
  // These guards are absolute times, because they separate one protocol timeout from another.
  'failures.leader.pause.peerster': { atMost: 500 },
  'failures.leader.failed.peerster': { atMost: 0 },
  'failures.relay.pause.peerster': { atMost: 500 },
  'failures.relay.failed.peerster': { atMost: 0 },
  'failures.other.pause.peerster': { atMost: 500 },
  'failures.other.failed.peerster': { atMost: 0 },
  'failures.freeze-local.pause.peerster': { atMost: 500 },
  'failures.freeze-local.failed.peerster': { atMost: 0 },
  // A call that asks for three replicas must fail while only two nodes run.
  'failures.freeze.failed.peerster': { atLeast: 400 },
  'failures.relay.catch-up.peerster': { atMost: 3_000 },
  'failures.freeze.catch-up.peerster': { atMost: 4_000 },

  // These guards follow the measurements. The goals are 1.2 for the rate, 0.8 for CPU time and 1.5 for latency.
  'jetstream.base.rate.ratio': { atLeast: 0.25 },
  'jetstream.disk.rate.ratio': { atLeast: 0.2 },
  'jetstream.disk.latency.ratio': { atMost: 10 },
  'jetstream.long.rate.ratio': { atLeast: 0.4 },
  'jetstream.long.cpu.ratio': { atMost: 2 },
  'jetstream.long.latency.ratio': { atMost: 5 },
  'jetstream.long.memory.peerster': { atMost: 600 },
  'jetstream.long-disk.rate.ratio': { atLeast: 0.2 },
  'jetstream.long-disk.cpu.ratio': { atMost: 4.5 },
  'jetstream.long-disk.latency.ratio': { atMost: 7.5 },
  'jetstream.large.rate.ratio': { atLeast: 0.1 },
  'jetstream.large.cpu.ratio': { atMost: 9 },
  'jetstream.publishers.rate.ratio': { atLeast: 0.15 },
  'jetstream.publishers.cpu.ratio': { atMost: 6 },
  'jetstream.watchers.rate.ratio': { atLeast: 0.4 },
  'jetstream.watchers.cpu.ratio': { atMost: 2.2 },
  'jetstream.mtu.rate.ratio': { atLeast: 0.3 },
  'jetstream.mtu.cpu.ratio': { atMost: 3.2 },
  'jetstream.large-mtu.rate.ratio': { atLeast: 0.1 },
  'jetstream.large-mtu.cpu.ratio': { atMost: 8 },
  // The target is 1.4.
  'jetstream.base.latency.floor-ratio': { atMost: 3.5 },

  'latency.tree.bare-ratio': { atMost: 4 },
  'latency.tree.gossipsub-ratio': { atMost: 0.15 },
  'latency.mongering.gossipsub-ratio': { atMost: 2 },
  'latency.tree.datagrams': { atMost: 1.3 },
  'latency.mongering.datagrams': { atMost: 5 },
  // The target is 1.5. Here, one thread does the work of ten nodes, and node:crypto sets up a cipher per datagram.
  'encryption.latency.ratio': { atMost: 3 },

  'gossip.tree.ratio': { atMost: 2.5 },
  'gossip.disk.ratio': { atMost: 4 },
  'gossip.mongering.ratio': { atMost: 3 },
  'gossip.plain.ratio': { atMost: 6 },

  'send.memory.ratio': { atMost: 1.8 },
  'send.disk.ratio': { atMost: 2.2 },
  'send.tls.ratio': { atMost: 2 },
  'batch.memory.ratio': { atLeast: 20 },
  'batch.disk.ratio': { atLeast: 20 },
  'watch.live.ratio': { atLeast: 0.4 },
  'watch.catch-up.ratio': { atLeast: 3 },
  'stalled.megabytes': { atMost: 3 },

  // The baseline has no congestion control, which costs a download about a quarter of its throughput on loopback.
  'files.ratio': { atLeast: 0.25 },
  'files.memory': { atMost: 55 },
  'log.ready.ratio': { atMost: 15 },

  'emulated.mongering.ratio': { atMost: 320 },
  'emulated.tree.ratio': { atMost: 550 },
  'emulated.many-rumors.ratio': { atMost: 300 },
  'emulated.small.ratio': { atMost: 120 },
  'emulated.mongering.heap': { atMost: 4_400 },
  'emulated.tree.heap': { atMost: 9_000 },
  'emulated.many-rumors.heap': { atMost: 1_400 },

  'fixtures.python.ratio': { atMost: 0.25 },
  'fixtures.go.ratio': { atMost: 0.25 },
  'fixtures.typescript.ratio': { atMost: 0.25 },
  'fixtures-memory.growth': { atMost: 2 },

  // The target is 5 for each ratio.
  'loop-events.python.ratio': { atLeast: 3 },
  'loop-events.go.ratio': { atLeast: 3 },
  'loop-events.typescript.ratio': { atLeast: 3 },
  'loop-seeds.python.ratio': { atLeast: 3 },
  'loop-seeds.go.ratio': { atLeast: 3 },
  'loop-seeds.typescript.ratio': { atLeast: 3 },

  'start.help.ratio': { atMost: 2.5 },
  'start.client.ratio': { atMost: 5 },
  'start.ready.ratio': { atMost: 5 },

  // The web UI has no baseline. These limits are what a user would notice.
  'page.script.p95': { atMost: 8 },
  'page.scrub': { atMost: 200 },
  'page.opening': { atMost: 2_000 },
  'page-memory.growth': { atMost: 5 }, // A leak of 10 bytes per datagram would add 6 MB.
};
