// The regression guards that `make bench-check` enforces.
//
// A guard on time is a ratio to a baseline from the same round, so that it holds on other hardware. To recalibrate, run
// `make bench` on an idle machine and allow a factor of about 1.5 for ratios of CPU time, 2 for ratios of elapsed time
// and 1.25 for memory and datagram counts. Then run `make bench ARGS=--saved` to update the page.

export type Threshold = { readonly atLeast: number } | { readonly atMost: number };

/** Thresholds by row ID. A row without a threshold is informational. */
export const THRESHOLDS: Readonly<Record<string, Threshold>> = {
  // Each guard for the whole test is about 50% above the measured median.
  'whole-test.total.peerster.nats-ratio': { atMost: 12 },
  'whole-test.total.peerster.floor-ratio': { atMost: 2.7 },
  'whole-test.total.first-emulated.nats-ratio': { atMost: 7 },
  'whole-test.total.warm-emulated.nats-ratio': { atMost: 1.4 }, // The target is 1.
  'whole-test.total.first-local.nats-ratio': { atMost: 8.4 },
  'whole-test.total.warm-local.nats-ratio': { atMost: 2.1 },

  // The floor runs on the same Node.js version, so its ratios isolate Peerster's own cost. JetStream's first delivery
  // is no baseline, because it depends on an election.
  'new-cluster.latency.floor-ratio': { atMost: 4.5 },
  'new-cluster.rate.floor-ratio': { atLeast: 0.2 },
  'new-cluster.rate.node-20-ratio': { atLeast: 1 },
  // A node that loads the main bundle reaches about 1.5 and 1.45, so these two guards leave little room.
  'new-cluster.first-delivery.floor-ratio': { atMost: 1.45 },
  'new-cluster.memory.floor-ratio': { atMost: 1.38 },
  // Serf's latency is its gossip interval on any hardware, so this guard only detects a delivery that waits for a timer.
  'new-cluster.latency.serf-ratio': { atMost: 0.25 },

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

  // Each guard for the steady state is about 30% worse than the measured median.
  'jetstream.base.rate.ratio': { atLeast: 1.15 },
  'jetstream.base.paused-rate.ratio': { atLeast: 0.7 },
  'jetstream.base.cpu.ratio': { atMost: 0.9 },
  'jetstream.base.latency.ratio': { atMost: 2.8 },
  'jetstream.base.latency.floor-ratio': { atMost: 2.4 },
  'jetstream.disk.rate.ratio': { atLeast: 0.54 },
  'jetstream.disk.cpu.ratio': { atMost: 1.85 },
  'jetstream.disk.latency.ratio': { atMost: 4.7 },
  'jetstream.sequential.rate.ratio': { atLeast: 0.17 },
  'jetstream.large.rate.ratio': { atLeast: 0.33 },
  'jetstream.large.rate.small-bundles-ratio': { atLeast: 1.05 },
  'jetstream.large.cpu.ratio': { atMost: 3.3 },
  'jetstream.publishers.rate.ratio': { atLeast: 0.81 },
  'jetstream.publishers.cpu.ratio': { atMost: 1.2 },
  'jetstream.watchers.rate.ratio': { atLeast: 0.97 },
  'jetstream.watchers.cpu.ratio': { atMost: 0.62 },
  // A new process yields one sample per round, so these guards leave more room.
  'jetstream.base.first-rate.ratio': { atLeast: 0.4 },
  'jetstream.base.memory.peerster': { atMost: 1_100 },

  // If V8 ignores the flag, these ratios are about 1.
  'collections.node-20.ratio': { atMost: 0.7 },
  'collections.node-22.ratio': { atMost: 0.7 },
  'collections.node-24.ratio': { atMost: 0.7 },
  'collections.node-26.ratio': { atMost: 0.7 },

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

  'send.memory.ratio': { atMost: 2.8 },
  'send.disk.ratio': { atMost: 2.8 },
  'send.tls.ratio': { atMost: 2.8 },
  'batch.memory.ratio': { atLeast: 20 },
  'batch.disk.ratio': { atLeast: 20 },
  'watch.live.ratio': { atLeast: 0.4 },
  'watch.catch-up.ratio': { atLeast: 3 },
  'stalled.megabytes': { atMost: 3 },

  // The target is 0.4. The baseline has no congestion control.
  'files.ratio': { atLeast: 0.22 },
  'files.memory': { atMost: 55 },
  'log.ready.ratio': { atMost: 15 },

  'emulated.mongering.ratio': { atMost: 450 },
  'emulated.tree.ratio': { atMost: 680 },
  'emulated.many-rumors.ratio': { atMost: 350 },
  'emulated.small.ratio': { atMost: 200 },
  'emulated.mongering.heap': { atMost: 5_950 },
  'emulated.tree.heap': { atMost: 9_350 },
  'emulated.many-rumors.heap': { atMost: 1_950 },

  // A server per test makes a suite at least ten times as slow. Keep the margins below that factor.
  'fixtures.python.ratio': { atMost: 8 },
  'fixtures.go.ratio': { atMost: 12 },
  'fixtures.typescript.ratio': { atMost: 4.5 },
  'fixtures-memory.growth': { atMost: 2 },

  // One call per event makes the events at least three times as slow. With a server per test as well, the seeds are at
  // least six times as slow. Keep the margins below these factors.
  'loop-events.python.ratio': { atLeast: 0.095 },
  'loop-events.go.ratio': { atLeast: 0.105 },
  'loop-events.typescript.ratio': { atLeast: 0.18 },
  'loop-seeds.python.ratio': { atLeast: 0.09 },
  'loop-seeds.go.ratio': { atLeast: 0.08 },
  'loop-seeds.typescript.ratio': { atLeast: 0.17 },

  'start.help.ratio': { atMost: 2.5 },
  'start.client.ratio': { atMost: 7 },
  'start.ready.ratio': { atMost: 5 },
  // Loading the main bundle through a decoded copy of its source adds 17 MB. Unlike the times, this row has little noise.
  'start.ready.memory': { atMost: 29 },
  // This guard is an absolute time, because it separates a few round trips from the 50 ms after which a node asks again.
  'first-message.default': { atMost: 25 },

  // If the testbed polls each node five times per second, these ratios are about 8, 5 and 10.
  'idle.line.ratio': { atMost: 3.8 },
  'idle.cluster.ratio': { atMost: 2 },
  'idle.attached.ratio': { atMost: 6 },

  // The web UI has no baseline. These limits are what a user would notice.
  'page.script.p95': { atMost: 8 },
  'page.scrub': { atMost: 200 },
  'page.opening': { atMost: 2_000 },
  'page-memory.growth': { atMost: 5 }, // A leak of 10 bytes per datagram would add 6 MB.
};
