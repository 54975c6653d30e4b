// The performance targets that `make bench-check` enforces.

export interface Threshold {
  readonly atLeast?: number;
  readonly atMost?: number;
}

/**
 * Thresholds by row ID. In a key, `*` matches any nonempty text, and the first matching key applies. A row without a
 * threshold is informational.
 */
const THRESHOLDS: Readonly<Record<string, Threshold>> = {
  // Bursts of 10,000 messages among ten nodes in one process. The baseline is a minimal dgram loop.
  'gossip.plain.*.ratio': { atLeast: 0.2 },
  'gossip.extension.*.ratio': { atLeast: 0.7 },
  'gossip.plain.*.packets': { atMost: 3 },
  'gossip.extension.*.packets': { atMost: 0.6 },
  'gossip.signed.*.speed': { atLeast: 0.25 },
  'gossip.tree.*.packets': { atMost: 0.6 },
  'gossip.tree.*.speed': { atLeast: 0.9 },
  'gossip.*.missing': { atMost: 0 },
  // Latency of single messages. The baselines are plain sockets on a shortest-path tree, and js-libp2p gossipsub.
  'latency.*.tree.bare-median-ratio': { atMost: 3 },
  'latency.*.tree.gossipsub-median-ratio': { atMost: 0.2 },
  'latency.*.tree.gossipsub-p99-ratio': { atMost: 0.3 },
  'latency.10.mongering.p99': { atMost: 100 },
  // Lower latency must not come at the cost of more traffic. The limit is the traffic of an earlier version of
  // mongering, whose 99th percentile latency was 1.3 s.
  'latency.10.mongering.datagrams': { atMost: 5.2 },
  'in-sync.*.busiest': { atMost: 3 },
  // SendMessage throughput. The baseline is a nice-grpc echo server.
  'send.alone.*.ratio': { atLeast: 0.85 },
  'send.plain.*.ratio': { atLeast: 0.4 },
  'send.extension.*.ratio': { atLeast: 0.65 },
  'send.*.missing': { atMost: 0 },
  // Throughput with an on-disk log. The baseline is an in-memory log.
  'saved.send.ratio': { atLeast: 0.8 },
  'saved.gossip.ratio': { atLeast: 0.7 },
  'saved.gossip.missing': { atMost: 0 },
  // Overhead of serving the web UI and the HTTP API.
  'web.grpc.cost': { atMost: 1.1 },
  'web.http.extra': { atMost: 1_000 },
  // Throughput with mutual TLS. The baseline is a plaintext connection.
  'tls.ratio': { atLeast: 0.8 },
  // WatchRumors throughput. The baseline is a plain nice-grpc stream with one message per response.
  'watch.live.ratio': { atLeast: 0.55 },
  'watch.ten.ratio': { atLeast: 0.65 },
  'watch.catch-up.ratio': { atLeast: 5 },
  // More messages per response would mean that the watchers are falling behind.
  'watch.live.per-response': { atMost: 1.1 },
  'watch.ten.per-response': { atMost: 1.1 },
  'watch.*.missing': { atMost: 0 },
  // A 64 MiB download. The baseline only reads, sends, hashes and writes the chunks.
  'files.direct.ratio': { atLeast: 0.5 },
  'files.*.grown': { atMost: 50 },
  'files.*.wrong': { atMost: 0 },
  // The on-disk log, which computes checksums and acknowledges each message. The baseline is a write and fdatasync
  // loop.
  'log.append.64.ratio': { atLeast: 0.45 },
  'log.open.seconds': { atMost: 3 },
  'log.ready.seconds': { atMost: 3 },
  'log.open.missing': { atMost: 0 },
  'stalled.megabytes': { atMost: 3 },
  'stalled.missing': { atMost: 0 },
  'memory.idle-core': { atMost: 1024 },
  // Emulated networks. The baseline is a discrete-event loop on a binary heap, without a protocol.
  'emulated.objects.*.ratio': { atLeast: 0.6 },
  'emulated.encoded.*.ratio': { atLeast: 0.4 },
  'emulated.small.ratio': { atLeast: 0.12 },
  'emulated.*.missing': { atMost: 0 },
  'emulated.crowd.1000.seconds': { atMost: 5 },
  'emulated.crowd.10000.seconds': { atMost: 45 },
  'million.0.seconds': { atMost: 100 },
  'million.*.mebibytes': { atMost: 4096 },
  'million.*.missing': { atMost: 0 },
  // A typical harness test: ten emulated nodes and one minute of virtual time.
  'minute.seconds': { atMost: 1 },
  'minute.missing': { atMost: 0 },
  // A sweep on two CPUs. The baseline is sequential runs, which already use more than one CPU for V8's own threads.
  'sweep.ratio': { atLeast: 1.4 },
  // The web UI with 1,000 nodes and 10,000 datagrams in flight.
  'page.script.median': { atMost: 2 },
  'page.script.most': { atMost: 8 },
  'page.scrub': { atMost: 200 },
  'page.opening': { atMost: 2_000 },
  'page-memory.growth': { atMost: 5 }, // A leak of 10 bytes per datagram would add 6 MB.
  // Startup time. The baseline is `node -e 0`.
  'start.help.ratio': { atMost: 1.2 },
  'start.client.ratio': { atMost: 2.2 },
  'start.ready.ratio': { atMost: 3 },
};

/** Returns the threshold for a row ID, or undefined if the row is informational. */
export function thresholdOf(id: string): Threshold | undefined {
  const pattern = Object.keys(THRESHOLDS).find((key) => matches(key, id));
  return pattern === undefined ? undefined : THRESHOLDS[pattern];
}

function matches(pattern: string, id: string): boolean {
  return new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.+')}$`).test(id);
}
