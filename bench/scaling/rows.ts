// The table of the scaling benchmark: one row for each feature and each dimension in which its input can grow.

import { equal, match, ok } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { EventLoop, faults } from '../../clients/typescript/src/index.js';
import { startNetwork, startNode } from '../../clients/typescript/src/testing/index.js';
import { command, go, openPage, PYTHON, peerster, post, python, type Trial, type Workload } from './drivers.js';
import type { GrowthClass } from './growth.js';
import {
  countOf,
  lines,
  PATIENT,
  publish,
  randomBytes,
  randomText,
  randomTree,
  repeat,
  shareFiles,
  startNodeWithLog,
  startPair,
  times,
} from './inputs.js';

export interface ScalingRow {
  readonly via: 'gRPC' | 'HTTP' | 'command line' | 'Python' | 'Go' | 'TypeScript' | 'page';
  /** The row also runs at a tenth of this size and at ten times this size. */
  readonly size: number;
  /** What the size counts, as a singular noun. */
  readonly unit: string;
  /** How the CPU time may grow with the size. A `constant` row does a fixed amount of work. Default: `linear`. */
  readonly cpu?: GrowthClass;
  /** How the memory may grow with the size. Default: `linear`. */
  readonly memory?: GrowthClass;
  readonly run: Workload;
}

type Limits = Pick<ScalingRow, 'cpu' | 'memory'>;
const STREAMING: Limits = { memory: 'constant' };
const CONSTANT: Limits = { cpu: 'constant', memory: 'constant' };
const QUADRATIC: Limits = { cpu: 'quadratic', memory: 'quadratic' };

const row = (via: ScalingRow['via'], size: number, unit: string, limits: Limits, run: Workload): ScalingRow => ({
  via,
  size,
  unit,
  ...limits,
  run,
});

/** The text of a network file, and optionally of the file named `data` that it refers to. */
type NetworkFiles = (trial: Trial) => string | readonly [network: string, data: string];

/** Returns a row that runs `peerster network` on a generated file. */
function networkRow(size: number, unit: string, line: string, create: NetworkFiles, limits: Limits = {}): ScalingRow {
  return row('command line', size, unit, limits, (trial) => {
    const [network = '', data = ''] = [create(trial)].flat();
    return command(trial, `network ${line} network.yaml`, { 'network.yaml': `seed: ${trial.seed}\n${network}`, data });
  });
}

const sweep = (trial: Trial, options: string): Promise<void> =>
  command(trial, `network sweep network.yaml --jobs 1 --seed ${trial.seed} ${options}`, { 'network.yaml': SMALL_RUN });

const GENERATORS = 'ring star tree grid torus regular:4 erdos:8 small-world:4 preferential:2 clusters:10'.split(' ');
const SMALL_RUN = 'nodes: 10\ntopology: ring\nworkload: { every: 100 ms, messages: 5 }\nassert: noneLost';
const busyRun = (messages: number): string =>
  `nodes: 10\ntopology: regular:4\nlinks: { delay: 5-20 ms, loss: 1% }\ntimeout: 60 min
workload: { every: 10 ms, messages: ${messages} }\nassert: [inOrder, noneLost]`;

export const ROWS: Readonly<Record<string, ScalingRow>> = {
  // Messages.
  send: row('gRPC', 200, 'message', {}, async ({ n, random, start }) => {
    const { rpc } = await startNode();
    await start();
    await repeat(n, (index) => rpc.sendMessage({ text: randomText(random), requestId: `request-${index}` }));
  }),
  'send-http': row('HTTP', 100, 'message', {}, async ({ n, random, start }) => {
    const { address } = await startNode({ flags: ['--gui-port=0'] });
    await start();
    await repeat(n, () => post(`http://${address}`, 'SendMessage', { text: randomText(random) }));
  }),
  'replicate-to-disk': row('TypeScript', 10_000, 'message', {}, async (trial) => {
    const [ann, bob] = await startPair({ data: `${trial.directory}/data` });
    await trial.start();
    await publish(trial, ann);
    await bob.awaitRumors(await ann.versionVector(), PATIENT);
  }),
  'catch-up': row('TypeScript', 10_000, 'message', {}, async (trial) => {
    const [ann, bob] = [await startNodeWithLog(trial), await startNode()];
    await trial.start();
    await bob.addPeer(ann);
    await bob.awaitRumors(await ann.versionVector(), PATIENT);
  }),
  'private-messages': row('TypeScript', 100, 'message', {}, async ({ n, random, start }) => {
    const [ann, bob] = await startPair();
    const watch = await bob.watch();
    await start();
    await repeat(n, () => ann.send(randomText(random), { destination: 'bob' }));
    equal(await countOf(watch, n), n);
  }),
  list: row('TypeScript', 20_000, 'message', STREAMING, async (trial) => {
    const node = await startNodeWithLog(trial);
    await trial.start();
    equal(await countOf(node.messages()), trial.n);
  }),
  'list-http': row('HTTP', 5_000, 'message', STREAMING, async (trial) => {
    const { address } = await startNodeWithLog(trial, { flags: ['--gui-port=0'] });
    await trial.start();
    let page: { messages?: unknown[]; nextPageToken?: string } = {};
    for (let count = 0; count < trial.n; count += page.messages?.length ?? 0)
      page = await post(`http://${address}`, 'ListMessages', { pageSize: 1_000, pageToken: page.nextPageToken });
  }),
  'list-newest': row('gRPC', 20_000, 'message', CONSTANT, async (trial) => {
    const { rpc } = await startNodeWithLog(trial);
    await trial.start();
    await repeat(100, async () =>
      equal((await rpc.listMessages({ newestFirst: true, pageSize: 9 })).messages.length, 9),
    );
  }),
  // V8's young generation takes tens of thousands of messages to reach its full size, which must not count as growth.
  'list-table': row('command line', 40_000, 'message', STREAMING, async (trial) => {
    const node = await startNodeWithLog(trial);
    await node.send('x'.repeat(8_000));
    await node.send('the last message');
    await trial.start();
    match(await peerster(trial, 'messages', '--address', node.address), /the last message/);
  }),
  'filter-text-on-disk': row('TypeScript', 20_000, 'message', STREAMING, async (trial) => {
    const node = await startNodeWithLog(trial, { data: `${trial.directory}/data` });
    await node.send('a needle, at last');
    await trial.start();
    equal(await countOf(node.messages({ textContains: 'needle,' })), 1);
  }),
  'filter-topic': row('TypeScript', 20_000, 'message', STREAMING, async (trial) => {
    const node = await startNodeWithLog(trial);
    await node.send('rare', { topic: 'news' });
    await trial.start();
    await repeat(10, async () => equal(await countOf(node.messages({ topic: 'news' })), 1));
  }),
  'watch-typescript': row('TypeScript', 20_000, 'message', STREAMING, async (trial) => {
    const node = await startNodeWithLog(trial);
    await trial.start();
    equal(await countOf(await node.watch({ from: 'beginning' }), trial.n), trial.n);
  }),
  'watch-python': row(
    'Python',
    10_000,
    'message',
    STREAMING,
    python(`
    node = peerster.Node.start()
    for _ in range(n // 1000): node.send_batch([random.randbytes(25).hex() for _ in range(1000)])
    start()
    watch = node.watch(from_beginning=True)
    for id in range(1, n + 1): assert next(watch).id == id`),
  ),
  'watch-go': row(
    'Go',
    20_000,
    'message',
    STREAMING,
    go(`
    node := must(peerster.StartNode(ctx, "ann"))
    for range n / 1000 { must(node.SendBatch(ctx, slices.Repeat([]string{fmt.Sprint("text ", seed)}, 1000))) }
    start()
    watch := must(node.Watch(ctx, peerster.FromBeginning()))
    for range n { must(watch.Next()) }`),
  ),
  watchers: row('TypeScript', 20, 'watcher', {}, async (trial) => {
    const node = await startNode();
    await trial.start();
    const watches = await Promise.all(times(trial.n, () => node.watch()));
    await repeat(20, () => node.send(randomText(trial.random)));
    for (const watch of watches) equal(await countOf(watch, 20), 20);
  }),

  // Persistence.
  restart: row('TypeScript', 30_000, 'message', CONSTANT, async (trial) => {
    const node = await startNodeWithLog(trial, { data: `${trial.directory}/data` });
    await node.kill();
    await trial.start();
    await node.restart();
    ok((await node.info()).newestOffset >= trial.n);
  }),
  'log-commands': row('command line', 10_000, 'message', STREAMING, async (trial) => {
    await startNodeWithLog(trial, { data: `${trial.directory}/data` });
    await trial.start();
    for (const line of ['backup data backup', 'restore backup copy', 'export copy'])
      await peerster(trial, 'log', ...line.split(' '));
  }),

  // Files.
  'share-file': row(
    'Go',
    10,
    'megabyte',
    STREAMING,
    go(`
    node := must(peerster.StartNode(ctx, "ann"))
    start()
    must(node.Share(ctx, "film", io.LimitReader(rand.New(rand.NewSource(int64(seed))), int64(n)*1e6)))`),
  ),
  'read-file': row(
    'Python',
    10,
    'megabyte',
    STREAMING,
    python(`
    node = peerster.Node.start()
    file = node.share(random.randbytes(n * 10**6), "film")
    start()
    assert sum(map(len, node.read_file(file.metahash))) == n * 10**6`),
  ),
  'download-file': row('TypeScript', 12, 'megabyte', STREAMING, async ({ n, random, start }) => {
    const [ann, bob] = await startPair();
    const { metahash } = await ann.share('film', randomBytes(random, n * 1e6));
    await start();
    await bob.download(metahash, 'film', { sources: ['ann'] }).file();
  }),
  'download-beside-files': row('TypeScript', 5_000, 'file', CONSTANT, async (trial) => {
    const downloads = `${trial.directory}/downloads`;
    mkdirSync(downloads);
    for (let index = 0; index < trial.n; index++) writeFileSync(`${downloads}/earlier-${index}`, '');
    const [ann, bob] = await startPair({ flags: [`--downloads=${downloads}`] });
    const metahashes = await shareFiles(trial, ann, 30);
    await trial.start();
    for (const metahash of metahashes) await bob.download(metahash, metahash, { sources: ['ann'] }).file();
  }),
  'share-and-search-files': row('TypeScript', 100, 'file', {}, async (trial) => {
    const [ann, bob] = await startPair();
    await trial.start();
    await shareFiles(trial, ann, trial.n);
    equal((await ann.files()).length, trial.n);
    ok((await countOf(bob.search(['file'], { budget: 2 }), 2)) > 0);
  }),
  'delete-among-files': row('TypeScript', 100, 'file', CONSTANT, async (trial) => {
    const node = await startNode();
    const metahashes = await shareFiles(trial, node, trial.n + 40);
    await trial.start();
    for (const metahash of metahashes.slice(0, 40)) await node.deleteFile(metahash);
  }),

  // Membership. Every member stores a record of every other member.
  'cluster-members': networkRow(
    10,
    'member',
    'run',
    ({ n }) => `nodes: ${n + 2}\njoin: n1\nwarmUp: 10 s\ntimeline: { at: 1 s, crash: n2 }`,
    QUADRATIC,
  ),
  'member-updates': row('TypeScript', 20, 'update', {}, async ({ n, start }) => {
    const network = await startNetwork({ nodes: 5, join: 'n1' });
    await network.awaitConverged();
    await start();
    await repeat(n, async (index) => {
      await network.node('n1').updateTags({ step: String(index) });
      await network.advance(1_000);
    });
    equal((await network.node('n5').members({ tags: { step: String(n - 1) } })).length, 1);
  }),

  // Networks that a client controls.
  'network-watch': row(
    'Python',
    100,
    'node',
    { cpu: 'constant' },
    python(`
    network = peerster.Network.start("regular:4", nodes=n)
    watch = network.watch()
    network["n1"].send("opens the stream of each node")
    for _ in range(n): next(watch)
    for _ in range(2): network["n1"].send_batch(["hello"] * (10_000 // n))
    network.await_converged()
    start()
    assert len({((message := next(watch)).node, message.id) for _ in range(20_000)}) == 20_000`),
  ),
  'network-add-nodes': row('TypeScript', 100, 'node', {}, async (trial) => {
    const network = await startNetwork({ nodes: 1 });
    await trial.start();
    for (const [name, neighbor] of randomTree(trial)) await network.addNode(name, [neighbor]);
    await network.node('n1').send('hello');
    await network.awaitConverged();
  }),
  'network-calls-among-nodes': row('TypeScript', 1_000, 'node', { cpu: 'constant' }, async ({ n, random, start }) => {
    const network = await startNetwork({ nodes: n, topology: 'ring' });
    await start();
    await repeat(15, async () => {
      const name = `n${1 + random.below(n)}`;
      await network.heal(await network.addFaults(faults.loss(0.5, { at: name })));
      await network.kill(name);
      await network.restart(name);
      await network.node(name).send('hello');
    });
  }),
  'network-explain': row('TypeScript', 500, 'node', {}, async ({ n, start }) => {
    const network = await startNetwork({ nodes: n, topology: 'regular:4' });
    await network.partition('n1');
    await network.node('n1').send('hello');
    await network.advance(1_000);
    await start();
    equal((await network.explain()).converged, false);
    await network.report();
  }),
  'move-nodes': row('TypeScript', 60, 'node', {}, async ({ n, random, start }) => {
    const network = await startNetwork({ nodes: n, radioRange: 100 });
    const coordinate = (): number => 100 * Math.sqrt(n) * random.fraction();
    await start();
    for (const speed of [0, 10])
      await repeat(n, (index) => network.move(`n${index + 1}`, coordinate(), coordinate(), { speed }));
    await network.advance(5_000);
  }),
  'loop-typescript': row('TypeScript', 500, 'event', {}, async ({ n, start }) => {
    const loop = new EventLoop(await startNetwork({ nodes: 5 }));
    await start();
    let count = 0;
    await loop.start((app) => {
      app.onMessage(() => count++);
      app.callEvery(100, () => app.node.send('x'));
    });
    await loop.runUntil(() => count >= n, PATIENT);
  }),
  'loop-python': row(
    'Python',
    300,
    'event',
    {},
    python(`
    loop, seen = peerster.EventLoop(peerster.Network.start(nodes=5)), []
    def create(app):
        app.on_message(seen.append)
        app.call_every(0.1, lambda: app.node.send("x"))
    start()
    loop.start(create)
    loop.run_until(lambda: len(seen) >= n, timeout=3600)`),
  ),
  'loop-go': row(
    'Go',
    500,
    'event',
    {},
    go(`
    loop, count := must(peerster.NewEventLoop(ctx, must(peerster.StartNetwork(ctx, peerster.WithNodes(5))))), 0
    start()
    must(peerster.StartApplication(ctx, loop, func(_ context.Context, app *peerster.Application) (any, error) {
      app.OnMessage(func(context.Context, *pb.NodeMessage) error { count++; return nil })
      app.CallEvery(time.Second/10, func(ctx context.Context) error { _, err := app.Node().Send(ctx, "x"); return err })
      return nil, nil
    }))
    check(loop.RunUntil(ctx, time.Hour, func(context.Context) (bool, error) { return count >= n, nil }))`),
  ),
  'loop-applications': row('TypeScript', 100, 'node', {}, async ({ n, start }) => {
    const loop = new EventLoop(await startNetwork({ nodes: n, topology: 'regular:4' }));
    await start();
    let count = 0;
    await loop.start((app) => {
      app.onMessage(() => count++);
      if (app.node.name === 'n1') app.callEvery(100, () => app.node.send('x'));
    });
    await loop.runUntil(() => count >= 10 * n, PATIENT);
  }),
  'processes-engine': row('TypeScript', 2, 'node', {}, async ({ n, start }) => {
    await start();
    const network = await startNetwork({ engine: 'processes', nodes: n, topology: 'line' });
    await network.node('n1').send('hello');
    await network.awaitConverged(PATIENT);
  }),
  'local-engine': row('TypeScript', 20, 'node', {}, async ({ n, start }) => {
    await start();
    const network = await startNetwork({ engine: 'local', nodes: n, topology: 'tree' });
    await network.node('n1').send('hello');
    await network.awaitConverged(PATIENT);
  }),

  // Network files and the tables that they refer to.
  ...Object.fromEntries(
    GENERATORS.map((topology) => [
      `generate-${topology.split(':')[0]}`,
      networkRow(10_000, 'node', 'check', ({ n }) => `nodes: ${n}\ntopology: ${topology}`),
    ]),
  ),
  'read-edge-list': networkRow(10_000, 'link', 'check', (trial) => [
    'topology: { file: data }',
    `source,target,delay_ms\n${randomTree(trial)
      .map(([a, b]) => `${a},${b},${trial.random.below(99)}\n`)
      .join('')}`,
  ]),
  'read-graphml': networkRow(5_000, 'link', 'check', (trial) => [
    'topology: { file: data }',
    `<graphml><graph>${lines(trial.n, (index) => `<node id="n${index + 1}"/>`)}
    ${randomTree(trial)
      .map(([a, b]) => `<edge source="${a}" target="${b}"/>`)
      .join('\n')}</graph></graphml>`,
  ]),
  'read-matrix': networkRow(25_000, 'cell', 'check', ({ n, random }) => {
    const side = Math.round(Math.sqrt(n));
    return [
      'topology: { file: data, matrix: { values: oneWay, unit: ms } }',
      lines(side, () => times(side, () => 1 + random.below(200)).join(' ')),
    ];
  }),
  'read-quoted-fields': networkRow(3_000, 'field', 'check', ({ n }) => [
    'topology: { file: data }',
    `hub: ${times(n, (index) => `"node ${index};"`).join(', ')}\n`,
  ]),
  'read-identical-faults': networkRow(
    900,
    'fault',
    'check',
    ({ n }) => `${SMALL_RUN}\ntimeline:\n${lines(n, () => '  - { at: 1 s, loss: 1% }')}`,
  ),
  'run-nodes': networkRow(1_000, 'node', 'run', ({ n }) => `nodes: ${n}\ntopology: regular:4\nworkload: once`),
  'run-star': networkRow(
    100,
    'node',
    'run',
    ({ n }) => `nodes: ${n}\ntopology: star\nworkload: { every: 100 ms, messages: 10 }`,
  ),
  'run-messages': networkRow(500, 'message', 'run', ({ n }) => busyRun(n)),
  'run-timeline': networkRow(
    500,
    'fault',
    'run',
    ({ n, random }) =>
      `${SMALL_RUN}\ntimeout: 60 min\ntimeline:
${lines(n, (index) => `  - { at: ${50 * index} ms, loss: 9%, on: n${1 + random.below(10)}, for: 80 ms }`)}`,
  ),
  'run-churn-trace': networkRow(1_000, 'event', 'run', ({ n }) => [
    `${SMALL_RUN}\ntimeout: 60 min\nchurn: { trace: data, until: ${2_000 + 20 * n} ms, memory: kept }`,
    `time_ms node state\n${lines(n, (index) => `${1_000 + 20 * index} n${1 + ((index >> 1) % 10)} ${index % 2 === 0 ? 'down' : 'up'}`)}`,
  ]),
  'run-mobility': networkRow(200, 'node', 'run', ({ n }) => {
    const side = Math.round(100 * Math.sqrt(n));
    return `nodes: ${n}\nworkload: once\nend: 5 s
mobility: { range: 100, until: 5 s, move: { randomWaypoint: { width: ${side}, height: ${side}, speed: 5-20 } } }`;
  }),
  'run-contacts': networkRow(1_000, 'contact', 'run', ({ n, random }) => [
    'mobility: { contacts: data }\nworkload: once',
    `start_s end_s node1 node2\n${lines(n, (index) => `${index} ${index + 5} a${random.below(10)} b${random.below(10)}`)}`,
  ]),
  // A hundred vehicles drive at a time, for 100 s each, so the number of vehicles grows with the trace too.
  'read-positions': networkRow(30_000, 'position', 'check', ({ n }) => [
    'mobility: { range: 100, move: { positions: data } }',
    `time_s node x y\n${lines(n, (index) => {
      const [vehicle, age] = [Math.floor(index / 100), index % 100];
      return `${vehicle + age} v${vehicle} ${10 * age} ${150 * vehicle + age}`;
    })}`,
  ]),

  // Reports, sweeps and grading.
  'report-files': networkRow(
    300,
    'message',
    'run --html report.html --deliveries deliveries.csv --junit junit.xml',
    ({ n }) => busyRun(n),
  ),
  'report-faults': networkRow(
    200,
    'fault',
    'run --html report.html',
    ({ n }) =>
      `${SMALL_RUN}\ntimeout: 60 min\nchurn: { crashes: { every: 100 ms, downtime: 50 ms }, until: ${100 * n} ms, memory: kept }`,
  ),
  'packet-capture': networkRow(200, 'message', 'run --pcap captures', ({ n }) => busyRun(n)),
  'sweep-runs': row('command line', 30, 'run', {}, (trial) => sweep(trial, `--runs ${trial.n}`)),
  'sweep-combinations': row('command line', 30, 'combination', {}, (trial) =>
    sweep(trial, `--runs 1 --vary delay=${times(trial.n, (index) => `${index + 1}ms`).join(',')}`),
  ),
  // The builds fail, because running a submission takes real time, and a busy machine makes the grader repeat the run.
  'grade-class': row('command line', 2, 'submission', {}, (trial) => {
    const files = times(trial.n, (index) => [`class/student-${index}/main.go`, randomText(trial.random)] as const);
    return command(trial, 'grade class --build false --node ./node --client ./client', Object.fromEntries(files));
  }),
  'check-student-node': networkRow(
    20,
    'message',
    'run',
    ({ n }) =>
      `nodes: 5\ntopology: ring\ntimeout: 60 min\nworkload: { every: 100 ms, messages: ${n} }
programs: { interface: stdio, directory: ${resolve('examples')}, inPlace: true, node: ${PYTHON} -B node.py }\nassert: [inOrder, noneLost]`,
  ),

  // The web UI.
  'page-node-history': row('page', 10_000, 'message', CONSTANT, async (trial) => {
    const [node, page] = [await startNodeWithLog(trial, { flags: ['--gui-port=0'] }), await openPage()];
    await node.send('the last message');
    await trial.start();
    await page.goto(`http://${node.address}`);
    await page.getByText('the last message').first().waitFor();
  }),
  'page-node-live': row('page', 2_000, 'message', {}, async (trial) => {
    const [node, page] = [await startNode({ flags: ['--gui-port=0'] }), await openPage()];
    await node.send('the first message');
    await page.goto(`http://${node.address}`);
    await page.getByText('the first message').first().waitFor();
    await trial.start();
    await publish(trial, node);
    await node.send('the last message');
    await page.getByText('the last message').first().waitFor();
  }),
  'page-network-history': row('page', 1_000, 'message', {}, async (trial) => {
    const [network, page] = [await startNetwork({ nodes: 5 }), await openPage()];
    await publish(trial, network.node('n1'));
    await network.node('n1').send('the last message');
    await network.awaitConverged();
    await trial.start();
    await page.goto(network.webUrl);
    await page.getByText('the last message').first().waitFor();
  }),
};
