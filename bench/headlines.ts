// The text and charts of docs/studies/benchmarks.md. Results appear only in charts and tables, so the text stays valid.

export interface Chart {
  /** The chart is written to docs/media/bench-NAME.svg. */
  readonly name: string;
  readonly title: string;
  /** Row IDs by bar label. A label has room for about 22 characters. */
  readonly bars: Readonly<Record<string, string>>;
}

interface Headline {
  readonly heading: string;
  readonly text: string;
  readonly charts: readonly Chart[];
}

export const JETSTREAM_METHOD = `Five server processes and one Go client process share the machine. The first workload has one publisher of 100-byte
messages, one watcher on each server, and storage in memory. The other workloads change only what their names state.
The 100 watchers are spread evenly over the servers, each with its own connection. A run fails unless every watcher
receives every message once, unchanged and in the order of its sender. The comparison runs one round by default.

- **Messages per second** counts a burst from its first publish call until the last watcher has the last message. Each
  publisher keeps 1,000 messages in flight. A warm-up burst of a quarter of the size comes first.
- **Server CPU per delivery** is the CPU time of all servers during the burst. A delivery is one message reaching one
  watcher.
- **Median latency** is the time until a single message has reached all watchers, measured after the burst.
- **Memory per message** is the growth of a server's resident memory during the burst, divided by the number of
  messages. It includes garbage that has not been collected, so it varies between runs.

| | Peerster | JetStream |
| --- | --- | --- |
| Traffic between servers | Encrypted with a cluster key | Not encrypted |
| Publishing | BatchSendMessages with 250 messages | 250 asynchronous publish calls. A single publisher connects to the stream's leader. |
| Watching | WatchRumors | A pull consumer without acknowledgments, placed on the watcher's own server |
| In memory | Acknowledged by the publisher's node | Five replicas, acknowledged by three |
| On disk | \`--data\` with \`--sync=interval\` and \`min_replicas\` 3 | Five replicas, acknowledged by three, with the default sync interval |

The workloads with an MTU of 1,500 run on the loopback interface of a network namespace. That path limits the packet
size as Ethernet does, but adds no delay or loss.

The following shares of CPU profile samples cover the main threads of all five Peerster nodes during one burst. They
were recorded once on a busy machine, so they are approximate, and \`make bench\` does not update them.

| Stage | 100 bytes | 4 kB |
| --- | --- | --- |
| Protocol logic and bundling | 20% | 17% |
| gRPC: requests, watch responses and HTTP/2 | 18% | 15% |
| Encryption and decryption | 12% | 15% |
| Sending datagrams | 8% | 14% |
| Encoding and decoding packets | 9% | 6% |
| Packing and reading log entries | 9% | 3% |
| Garbage collection | 4% | 5% |
| Native code outside JavaScript calls, including socket reads | 9% | 12% |
| Other | 12% | 13% |

No single stage dominates, and the kernel dropped no datagrams. Peerster pays for a system call and a new cipher object
for each datagram, which holds at most two 4 kB messages, whereas JetStream writes many messages at once to an
unencrypted TCP connection. Each Peerster message is also copied between gRPC, the log, a bundle and the cipher.`;

export const HEADLINES: readonly Headline[] = [
  {
    heading: 'Latency',
    text: `Ten nodes in one process form a random 4-regular graph over loopback and publish 100-byte messages one at a time.
The baseline forwards UDP datagrams along a precomputed tree. The js-libp2p implementation of gossipsub does more work
than Peerster, because it encrypts its traffic and runs over TCP. The tree results apply after the trees have formed.`,
    charts: [
      {
        name: 'latency',
        title: 'Median time until a message reaches all ten nodes, in milliseconds',
        bars: {
          'bare UDP (baseline)': 'latency.bare.median',
          'Peerster, tree': 'latency.tree.median',
          'Peerster, mongering': 'latency.mongering.median',
          'js-libp2p gossipsub': 'latency.gossipsub.median',
        },
      },
    ],
  },
  {
    heading: 'Throughput',
    text: `All nodes of the same network publish a burst of messages. A delivery is one message reaching one node. Peerster
sends several rumors per datagram unless its protocol extensions are off, so a delivery can cost less than a datagram.`,
    charts: [
      {
        name: 'gossip',
        title: 'CPU time per delivery, in microseconds',
        bars: {
          'one bare datagram': 'gossip.baseline.cpu',
          tree: 'gossip.tree.cpu',
          'tree, on-disk log': 'gossip.disk.cpu',
          mongering: 'gossip.mongering.cpu',
          'without extensions': 'gossip.plain.cpu',
        },
      },
    ],
  },
  {
    heading: 'API',
    text: 'A client in another process publishes 100-byte messages. The baseline is a gRPC server that does no work.',
    charts: [
      {
        name: 'send',
        title: 'Messages published per second',
        bars: {
          'gRPC echo (baseline)': 'send.echo.rate',
          SendMessage: 'send.memory.rate',
          'with an on-disk log': 'send.disk.rate',
          'with mutual TLS': 'send.tls.rate',
          'batches of 100': 'batch.memory.rate',
          'batches, on-disk log': 'batch.disk.rate',
        },
      },
    ],
  },
  {
    heading: 'Emulator',
    text: `The networks are random 8-regular graphs with link delays of 10 to 100 ms. The measurements include the setup and
the report. The baseline, \`bench/workers/flat-model.ts\`, models the mongering of one rumor in typed arrays. It has no
payloads, version vectors, timeouts or faults, so it is a floor for an emulator that runs the real protocol.`,
    charts: [
      {
        name: 'emulator-cpu',
        title: 'CPU time per delivery, in microseconds (one rumor: 20,000 nodes; 60 rumors: 400 nodes)',
        bars: {
          'flat model (baseline)': 'emulated.baseline.cpu',
          'one rumor, mongering': 'emulated.mongering.cpu',
          'one rumor, tree': 'emulated.tree.cpu',
          '60 rumors, tree': 'emulated.many-rumors.cpu',
        },
      },
      {
        name: 'emulator-heap',
        title: 'Live heap per node and rumor at the end of the run, in bytes',
        bars: {
          'one rumor, mongering': 'emulated.mongering.heap',
          'one rumor, tree': 'emulated.tree.heap',
          '60 rumors, tree': 'emulated.many-rumors.heap',
        },
      },
    ],
  },
  {
    heading: 'Startup',
    text: '`peerster node` is timed until it is ready, and the other commands until they exit.',
    charts: [
      {
        name: 'start',
        title: 'Startup time, in milliseconds',
        bars: {
          'node -e 0 (baseline)': 'start.nothing',
          'peerster --help': 'start.help',
          'peerster client': 'start.client',
          'peerster node': 'start.ready',
        },
      },
    ],
  },
];
