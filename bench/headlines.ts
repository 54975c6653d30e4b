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

export const HEADLINES: readonly Headline[] = [
  {
    heading: 'Latency',
    text: `Ten nodes in one process form a random 4-regular graph over loopback and publish 100-byte messages one at a time.
The baseline forwards UDP datagrams along a precomputed tree. The tree results apply after the trees have formed, so
a node's first message takes longer. Nodes use trees by default, and mongering in the course mode.`,
    charts: [
      {
        name: 'latency',
        title: 'Median time until a message reaches all ten nodes, in milliseconds',
        bars: {
          'bare UDP (baseline)': 'latency.bare.median',
          'Peerster, tree': 'latency.tree.median',
          'Peerster, mongering': 'latency.mongering.median',
        },
      },
    ],
  },
  {
    heading: 'Emulator',
    text: `The networks are random 8-regular graphs with link delays of 10 to 100 ms. The measurements include the setup and
the report.`,
    charts: [
      {
        name: 'emulator-cpu',
        title: 'CPU time per delivery, in microseconds (one rumor: 20,000 nodes; 60 rumors: 400 nodes)',
        bars: {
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
    heading: 'Test suites',
    text: `Each of 100 tests starts an emulated ring of five nodes, sends a message and waits until every node has it. The
fixtures share one server. The baseline is a floor without a Peerster client: in the same test runner, each test makes four
empty gRPC calls to a server that is already running and does no work.`,
    charts: [
      {
        name: 'fixtures',
        title: 'Time for 100 tests, in seconds',
        bars: suiteBars('fixtures'),
      },
    ],
  },
  {
    heading: 'Applications in an event loop',
    text: `In the first workload, five applications each publish ten messages per virtual second until their handlers have
received 2,000 messages, which count as the events. The CPU time includes the client and the server, but not their start.
The second workload is the partition test of [the tutorial](../getting-started/test-an-application.md), without topics
and including the start of the test runner. It runs 50 seeds. The baselines make one empty gRPC call for each operation of
the test, such as a send, and none for deliveries or timers.`,
    charts: [
      { name: 'loop-events', title: 'Events per CPU second', bars: suiteBars('loop-events') },
      { name: 'loop-seeds', title: 'Seeds per minute', bars: suiteBars('loop-seeds') },
    ],
  },
  {
    heading: 'Idle networks',
    text: `Ten nodes run without any messages, each in its own process. They form either a line or an encrypted, self-organizing
cluster, and the baselines are standalone nodes without the testbed. The figures cover the main threads of the nodes and of the network server. The \`processes\` engine forwards all datagrams and
monitors the machine for overload. Attached nodes report each datagram, and the testbed renews their leases.`,
    charts: [
      {
        name: 'idle',
        title: 'CPU usage of ten idle nodes, in percent of one core',
        bars: {
          'line (baseline)': 'idle.standalone-line.cpu',
          'line, processes': 'idle.line.cpu',
          'line, attached': 'idle.attached.cpu',
          'cluster (baseline)': 'idle.standalone-cluster.cpu',
          'cluster, processes': 'idle.cluster.cpu',
        },
      },
    ],
  },
];

function suiteBars(measurement: string): Chart['bars'] {
  return {
    pytest: `${measurement}.python`,
    'pytest (baseline)': `${measurement}.python.baseline`,
    'go test': `${measurement}.go`,
    'go test (baseline)': `${measurement}.go.baseline`,
    Vitest: `${measurement}.typescript`,
    'Vitest (baseline)': `${measurement}.typescript.baseline`,
  };
}
