// The sections of docs/studies/benchmarks.md that compare Peerster with other systems and with the floor.

import { formatNumber } from '../src/text/format.js';
import {
  FAILURE_CHART_TITLE,
  formatFailureTable,
  formatNewClusterTable,
  formatRow,
  formatThirdSystemTable,
  formatWholeTestTable,
  formatWorkloadTables,
} from './harness/comparison-report.js';
import type { Results } from './harness/results.js';
import { NATS_VERSION } from './measurements/comparison-driver.js';
import { FIRST_BURSTS, MEASURED_TURNS, PAUSE_MS, WARM_UP_SINGLES, WARM_UP_TURNS } from './measurements/jetstream.js';
import { BATCHED_MESSAGES, CALL_COUNT, LATENCY_SAMPLES } from './measurements/new-cluster.js';
import { WARM_TESTS, WARM_UP_TESTS } from './measurements/whole-test.js';

export function formatComparisonSections(results: Results): string {
  return [formatWholeTest, formatNewCluster, formatFailures, formatHealthyCluster, formatFloor]
    .map((format) => format(results))
    .join('\n\n');
}

function formatWholeTest(results: Results): string {
  return `## A whole test

A Go test (\`bench/comparison/whole_test.go\`) starts five fully linked nodes, delivers 100 messages, kills and restarts one
node, and stops. Peerster runs with its default settings, and the other systems have the setup of the
[next section](#new-nodes-and-single-calls). Each cell shows the median and the range of the rounds, so the steps may not add up to the total.
The speed of a shared machine drifts, so the times vary between recordings. Each ratio compares two tests of the same round.

${formatWholeTestTable(results)}

**The first four rows run the same steps.** Each test starts five servers concurrently, kills one with SIGKILL, and stops all
of them concurrently. The [floor](#a-healthy-cluster-beside-a-minimal-nodejs-program) is a gRPC server on Node.js without a
protocol, so it shows how much of Peerster's time comes from the platform. Peerster takes
${formatRow(results, 'whole-test.total.peerster.floor-ratio')} times as long as the floor. A Go test could also embed NATS in its own process, which is not measured here.

**The fixture does less work.** It is \`peerstertest.StartNetwork\`, which runs all nodes in one process and only simulates
the crash. The default engine, \`emulated\`, also simulates the network and the clock, whereas \`local\` uses real UDP sockets.
The first test starts the process, and later tests reuse it. They get faster while Node.js compiles the server's code, so the
*warm* rows show the median of ${WARM_TESTS} tests that follow ${WARM_UP_TESTS} earlier tests. A warm emulated test takes
${formatRow(results, 'whole-test.total.warm-emulated.nats-ratio')} times as long as the test with core NATS. The target is a ratio of at most 0.5.

- **Start five nodes** ends when a watcher on each node has received a first message. Peerster's time includes one run of
  \`peerster --version\` by the Go client.
- **Deliver 100 messages** publishes 100-byte messages at one node with one call each, and ends when all five watchers have
  all of them.
- **Kill and restart a node** ends when one more message has reached all five watchers. The killed JetStream server does not
  store the stream, and the consumer for its new watcher is created in advance, so the step needs no election.
- **Total memory** is the proportional set size (PSS) of all server processes before the restart, which counts shared pages once.`;
}

function formatNewCluster(results: Results): string {
  return `## New nodes and single calls

A test harness starts new nodes with the default settings and publishes one message per call. In this benchmark, a Go
client starts five servers on loopback, watches each of them, and publishes 100-byte messages at one of them. No system
receives warm-up traffic, encrypts its traffic or stores messages on disk, and every call waits for one server. Each cell
shows the median and the range of the rounds. Every round starts each system once, and Peerster keeps its
[code cache](../design/start-up.md#code-cache) between rounds.

${formatNewClusterTable(results)}

Peerster is slower than both kinds of NATS. It needs the most memory, and takes the longest to start. The
[floor](#a-healthy-cluster-beside-a-minimal-nodejs-program), a Node.js program without any protocol, shows how much of
that cost comes from the platform.

- **Time from the start to the first delivery** runs from the start of the first process until all five watchers have the
  first message. It includes JetStream's election and the creation of its stream and consumers. In some
  rounds, JetStream elects a leader only after an election timeout of several seconds.
- **Latency until delivery everywhere** is the median time from a call until all five watchers have its message, over the
  next ${LATENCY_SAMPLES} messages. Each call follows the delivery of the previous message.
- **Messages delivered per second** covers ${CALL_COUNT} further calls, each of which follows the response to the previous call.
  The time ends at the last delivery, because a system can accept calls much faster than it delivers their messages.
  A run fails unless every watcher receives all of these messages in order.
- **Memory per server** is the mean resident memory after those calls. It includes the pages of the executable, which the
  five servers share.

**Batches are much faster than single calls.** When another new cluster receives ${formatNumber(BATCHED_MESSAGES)} messages in batches of 250, with four
batches in flight, Peerster delivers ${formatRow(results, 'new-cluster.batch-rate.peerster')} messages per second. JetStream, which stores only one copy here,
delivers ${formatRow(results, 'new-cluster.batch-rate.jetstream')}.

| System | Setup | A call returns when | Copies that are stored |
| --- | --- | --- | --- |
| Peerster | \`--peers\` lists the other nodes. The default output goes to \`/dev/null\`, and only errors are logged. | The node has stored the message | Five |
| JetStream ${NATS_VERSION} | A stream in memory with the default of one replica | The stream has stored the message | One |
| Core NATS ${NATS_VERSION} | One subject | The server has answered a flush | None |
| Floor | One server forwards to the other four | The server has stored the message | Five |`;
}

function formatFailures(results: Results): string {
  return `## Server failures, beside NATS JetStream

Five servers on one machine store every message on disk. A publisher starts a call with a 100-byte message every 20 ms,
and a watcher reads from a second server. Some of the other three servers fail for ten seconds, and are then restarted
or resumed. Both systems encrypt the traffic between their servers and use their default timeouts. nats-server has version
${NATS_VERSION}. A run fails unless the
watcher receives every acknowledged message exactly once.

![${FAILURE_CHART_TITLE}](../media/bench-failure.svg)

The chart shows each system's run with the median pause at the fault. Each cell below shows the median and the range of the runs, in
which the two systems alternate. There are five runs by default. The better value is bold if the ranges do not overlap.

${formatFailureTable(results)}

**The systems give different guarantees.** Values that are not comparable for that reason are never bold.

- **Order.** JetStream uses Raft to put all messages of a stream in one order. After SIGKILL, it waits for an election
  timeout of 4 to 9 s; a leader that stops gracefully steps down first. Peerster orders messages only per origin, so a
  node can request a missing message from any neighbor. Two watchers can see different origins interleaved differently.
- **Acknowledgments.** Both systems acknowledge a message when three servers have written it, without waiting for a disk
  sync. For that, Peerster runs with \`--sync=interval\` instead of its default, \`always\`. Neither system can acknowledge a message while
  three of five servers are frozen.
- **Local acknowledgments.** In the last scenario, Peerster acknowledges a message when one node has it, as it does by
  default. The message is lost if that node loses its disk before a peer has it. With \`--sync=interval\`, as measured here, a
  machine crash can also lose it. NATS also has weaker
  options, which are not measured here: a stream with one replica, and core NATS, which stores nothing.
- **Deliveries.** JetStream delivers only messages that a majority has stored. Peerster delivers a message as soon as it
  arrives, even if the call later fails. That is the only reason for its shorter pauses with three replicas during the
  freeze. In both systems, a call that has timed out may still have published its message.

The metrics and faults are defined as follows:

- **Pause at the fault** is the longest time without a delivery that begins within 250 ms after the servers are killed or
  frozen. A value near 20 ms, the interval between publications, means that the deliveries did not pause.
- **Longest pause** covers the whole run after the fault, including the recovery. It therefore also includes delayed
  effects, such as backpressure, and unrelated stalls of the machine.
- **Failed calls** returned an error or took more than one second. The publisher starts about 500 calls during the fault, and
  adds no retries to those of the client library. The NATS client retries for 500 ms if the stream has no leader. A
  publisher that retried for longer would turn these failures into delays, and JetStream's line would catch up with Peerster's.
- **Time to catch up** runs from the restart or resumption until the affected servers have stored a message that was
  published after that moment. It includes the startup of a killed process, and is accurate only to the polling interval
  of 50 ms. A system that has rejected calls during the fault has fewer messages to fetch.
- **The relay** is the server from which the watcher's server receives the messages. For JetStream, that is the leader,
  so its first two scenarios show the same runs. Its two freeze scenarios also share their runs. Five Peerster members are normally all neighbors.
  To force a relay, the relay scenario omits the link between the two clients' nodes, and kills the node that relayed the last message.
- **The frozen servers** receive SIGSTOP, and include the leader or the seed node, the Peerster node through
  which the other nodes have joined.

The clients' own servers never fail, so the results do not include a client's failover to another server, or the
loss of the Peerster node that has published the messages.`;
}

function formatHealthyCluster(results: Results): string {
  return `## A healthy cluster, beside NATS JetStream

Five server processes and one Go client process share the machine.
The first workload has one publisher of 100-byte messages in batches of 250, one watcher on each server,
and storage in memory. The other workloads change only what their names state. The 100 watchers are spread evenly over the servers, each
with its own connection. A run fails unless every watcher receives every message once, unchanged and in the order of its
sender.

**The results describe the steady state**, unless they name a new process. Node.js compiles its hot code during the first
few hundred thousand messages, so a short run mostly measures the compiler. Both clusters stay up and take turns, because
the speed of a shared machine drifts by a factor of two. In each turn, a cluster receives a burst of 20,000 messages
(15,000 with five publishers, 2,000 with large messages or 100 watchers, and 500 with one call at a time).
Each cluster first receives one burst of
${FIRST_BURSTS} times that size, then warms up for ${WARM_UP_TURNS} turns, and is then measured for ${MEASURED_TURNS} turns. The
workloads with bursts of 2,000 messages or fewer may not fully reach the steady state.

**Both systems give the same acknowledgment.** In every workload, they encrypt the traffic between their servers, store five
copies of a message, and acknowledge it when three servers have it. Peerster's default is to wait for one node.

Each cell shows the median and the range of the turns. A ratio is Peerster ÷ JetStream within one turn. The better value
is bold if the ranges do not overlap. A difference of less than 15% proves little. The tables for a new process and for
memory show one sample. The workloads run minutes apart, so compare values only within a row.

${formatWorkloadTables(results)}

- **Messages per second** counts a burst from its first publish call until the last watcher has the last message. Each
  publisher keeps four batches of 250 messages in flight. With **one call at a time**, the publisher instead sends one
  message and waits for its acknowledgment before it sends the next message. The rate **in a new process** is that of the first burst.
- **After a pause**, a cluster has been idle for at least ${PAUSE_MS / 1_000} s. V8 uses such a pause to shrink the heap, and
  discards the optimized code that refers to collected objects. The next burst has to compile that code again.
- **Server CPU per delivery** is the CPU time of all servers during a burst. A delivery is one message reaching one
  watcher.
- **Median latency** is the time until a single message has reached all watchers, after a further warm-up with
  ${formatNumber(WARM_UP_TURNS * WARM_UP_SINGLES)} single messages.
- **Memory per message** is the growth of a server's resident memory during the first burst, divided by the number of
  messages. It includes compiled code and garbage that has not been collected, so it varies between runs.

| | Peerster | JetStream |
| --- | --- | --- |
| Traffic between servers | AES-GCM with a cluster key | AES-GCM in TLS 1.3 |
| Traffic between a client and its server | Not encrypted | Not encrypted |
| Publishing a batch | BatchSendMessages with 250 messages | 250 asynchronous publish calls. A single publisher connects to the stream's leader. |
| One call at a time | SendMessage | A synchronous publish call to the stream's leader |
| Watching | WatchRumors | A pull consumer without acknowledgments, placed on the watcher's own server |
| In memory | \`min_replicas\` 3 | Five replicas, acknowledged by three |
| On disk | \`--data\` with \`--sync=interval\` (the default is \`always\`) and \`min_replicas\` 3 | Five replicas, acknowledged by three, with the default sync interval |

Peerster pays for a system call and a new cipher object for each datagram, whereas JetStream writes many messages at
once to a TCP connection. That difference matters most with large messages.

### Large bundles

**The rate with 4 kB messages needs loopback.** Peerster sends bundles of up to 65,000 bytes only on loopback. On other
paths, a bundle has at most \`maxBundleBytes\`, because the loss of one IP fragment loses the whole datagram. To show
how much of the rate depends on loopback, a second Peerster cluster runs in the same turns and gossips through the
address of a network interface. Its nodes send small bundles, although the datagrams still do not leave the machine. On a path that drops IP fragments, Peerster
[splits the packets itself](../reference/extensions.md#u-datagram-size), and pays for still more datagrams.
The gain can also need a large receive buffer. This machine allows 4 MiB (\`net.core.rmem_max\`), whereas the default limit
of Linux has room for only three large datagrams.

${formatThirdSystemTable(results, 'small-bundles')}`;
}

function formatFloor(results: Results): string {
  return `## A healthy cluster, beside a minimal Node.js program

The *floor* (\`bench/workers/floor.ts\`) accepts messages through grpc-js, sends them to the other four servers in
datagrams, and streams them to the watchers. In this table, it also encrypts the datagrams and waits for three servers. It has
no validation, membership, retransmission or disk storage.
The floor therefore estimates the cost of the platform, and the ratio shows what Peerster adds. All three systems run
in the same turns with the same Go program.

${formatThirdSystemTable(results, 'floor')}`;
}
