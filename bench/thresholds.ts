export interface Threshold {
  readonly atLeast?: number;
  readonly atMost?: number;
}

/** What the figures must reach. `*` stands for one or more words of a row's id. A row that nothing here names is for orientation. */
const THRESHOLDS: Readonly<Record<string, Threshold>> = {
  // 10,000 messages of 100 bytes through ten nodes in one process, against a bare dgram loop.
  'gossip.plain.*.ratio': { atLeast: 0.2 },
  'gossip.extension.*.ratio': { atLeast: 0.7 },
  'gossip.plain.*.packets': { atMost: 3 },
  'gossip.extension.*.packets': { atMost: 0.6 },
  'gossip.signed.*.speed': { atLeast: 0.25 },
  'gossip.tree.*.packets': { atMost: 0.6 },
  'gossip.tree.*.speed': { atLeast: 0.9 },
  'gossip.*.missing': { atMost: 0 },
  // One text at a time, against bare sockets that pass it down a shortest tree, and against gossipsub of js-libp2p.
  'latency.*.tree.bare-median-ratio': { atMost: 3 },
  'latency.*.tree.gossipsub-median-ratio': { atMost: 0.2 },
  'latency.*.tree.gossipsub-p99-ratio': { atMost: 0.3 },
  'latency.10.mongering.p99': { atMost: 100 },
  // What it took when the slowest percent came after 1.3 s.
  'latency.10.mongering.datagrams': { atMost: 5.2 },
  'in-sync.*.busiest': { atMost: 3 },
  // SendMessage against a bare nice-grpc echo.
  'send.alone.*.ratio': { atLeast: 0.85 },
  'send.plain.*.ratio': { atLeast: 0.4 },
  'send.extension.*.ratio': { atLeast: 0.65 },
  'send.*.missing': { atMost: 0 },
  // A log on disk against one in memory.
  'saved.send.ratio': { atLeast: 0.8 },
  'saved.gossip.ratio': { atLeast: 0.7 },
  'saved.gossip.missing': { atMost: 0 },
  // The web page and its calls.
  'web.grpc.cost': { atMost: 1.1 },
  'web.http.extra': { atMost: 1_000 },
  // A client with a certificate, against one in plain text.
  'tls.ratio': { atLeast: 0.8 },
  // WatchRumors against a bare nice-grpc stream of one message per response.
  'watch.live.ratio': { atLeast: 0.55 },
  'watch.ten.ratio': { atLeast: 0.65 },
  'watch.catch-up.ratio': { atLeast: 5 },
  // With more it would not be live.
  'watch.live.per-response': { atMost: 1.1 },
  'watch.ten.per-response': { atMost: 1.1 },
  'watch.*.missing': { atMost: 0 },
  // A download of 64 MiB against read, hash, datagrams and write with nothing around them.
  'files.direct.ratio': { atLeast: 0.5 },
  'files.*.grown': { atMost: 50 },
  'files.*.wrong': { atMost: 0 },
  // The log on disk, with checksums and an answer for each message, against a loop of write and fdatasync.
  'log.append.64.ratio': { atLeast: 0.45 },
  'log.open.seconds': { atMost: 3 },
  'log.ready.seconds': { atMost: 3 },
  'log.open.missing': { atMost: 0 },
  'stalled.megabytes': { atMost: 3 },
  'stalled.missing': { atMost: 0 },
  'memory.idle-core': { atMost: 1024 },
  // Networks in virtual time, beside a binary heap of events without a protocol.
  'emulated.objects.*.ratio': { atLeast: 0.6 },
  'emulated.encoded.*.ratio': { atLeast: 0.4 },
  'emulated.small.ratio': { atLeast: 0.12 },
  'emulated.*.missing': { atMost: 0 },
  'emulated.crowd.1000.seconds': { atMost: 5 },
  'emulated.crowd.10000.seconds': { atMost: 45 },
  'million.0.seconds': { atMost: 100 },
  'million.*.mebibytes': { atMost: 4096 },
  'million.*.missing': { atMost: 0 },
  // Ten emulated nodes and a minute of virtual time: what a harness waits for.
  'minute.seconds': { atMost: 1 },
  'minute.missing': { atMost: 0 },
  // Many runs on two processors, against one after another, which already uses more than one.
  'sweep.ratio': { atLeast: 1.4 },
  // The web page at 1,000 nodes and 10,000 datagrams under way.
  'page.script.median': { atMost: 2 },
  'page.script.most': { atMost: 8 },
  'page.scrub': { atMost: 200 },
  'page.opening': { atMost: 2_000 },
  'page-memory.growth': { atMost: 5 }, // a leak of 10 bytes a datagram would be 6 MB
  // Against `node -e 0`.
  'start.help.ratio': { atMost: 1.2 },
  'start.client.ratio': { atMost: 2.2 },
  'start.ready.ratio': { atMost: 3 },
};

/** The threshold of a row, if it has one. */
export function thresholdOf(id: string): Threshold | undefined {
  const pattern = Object.keys(THRESHOLDS).find((key) => matches(key, id));
  return pattern === undefined ? undefined : THRESHOLDS[pattern];
}

function matches(pattern: string, id: string): boolean {
  return new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.+')}$`).test(id);
}
