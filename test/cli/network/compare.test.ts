// Tests the comparison of dissemination strategies with `peerster network run --compare`.

import { readFileSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
// Preload the module so that loading it does not count toward a test's timeout.
import '../../../src/cli/network/run/run-file.js';
import { ROOT } from '../../architecture/sources.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run as runCommand } from '../fake-io.js';

const { path: directory, write: file } = makeTestDirectory();
const run = (...argv: readonly string[]) => runCommand('network', 'run', ...argv);

/**
 * A network in which the tree strategy delivers each message within twice the delay of the longest path. Rumor
 * mongering is slower because it has to wait for anti-entropy.
 */
const NETWORK = `
nodes: 16
topology: regular:4
links: {delay: 50 ms}
workload: {from: n1, every: 200 ms, messages: 30}
assert: [noneLost]
`;

interface StrategyJson {
  readonly strategy: { readonly module: string };
  readonly outcome: string;
  readonly summary: { readonly metrics: Record<string, { median: number }> };
  readonly runs: readonly {
    readonly seed: number;
    readonly report: { readonly rumors: number; readonly graph: unknown };
  }[];
}

describe('peerster network run --compare', () => {
  test('--compare prints the strategies side by side and marks the best value', { tags: ['slow'] }, async () => {
    const { status, io } = await run(file('both.yaml', NETWORK), '--compare', 'tree,mongering', '--runs', '2');
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(
      /^both: 16 nodes, regular:4, emulated, anti-entropy on, 2 runs per strategy with the same seeds\n/,
    );
    expect(io.stdout).toMatch(/^ +tree +mongering +lower bound$/m);
    expect(io.stdout).toMatch(/^rumors per delivery +[\d.]+ \* +[\d.]+ +1$/m);
    expect(io.stdout).toMatch(/^bytes per delivery, with headers +/m);
    expect(io.stdout).toContain(' --runs 2 --engine emulated --compare tree,mongering\n');
  });

  test('--compare shows the fraction of undelivered messages if a strategy fails to deliver some of them', async () => {
    const mute = file('mute.ts', 'export default () => ({ onRumor() {} });\n');
    const { io } = await run(file('gaps.yaml', `${NETWORK}settings: { antiEntropy: 0 }`), '--compare', `tree,${mute}`);
    expect(io.stdout).toMatch(/^residue +0% \* +93.75%$/m); // Only the origin, 1 of 16 nodes, has the messages.
  });

  test('--compare reports instant delivery if the links have no delay', async () => {
    const instant = file('instant.yaml', 'nodes: 10\ntopology: ring\nworkload: {from: n1, once: 0}\n');
    const { io: both } = await run(instant, '--compare', 'tree,./examples/strategies/flood.ts');
    const { io: single } = await run(instant, '--strategy', 'tree');
    for (const { stdout } of [both, single]) expect(stdout).toMatch(/^all messages were delivered instantly/m);
  });

  test('the text and HTML reports point out which strategy accepts rumors out of order', {
    tags: ['slow'],
  }, async () => {
    const strategy = file('any-order.ts', "export const order = 'any';\nexport default () => ({});\n");
    const path = file('order.yaml', NETWORK);
    const remark = 'rumors count as delivered on arrival because the dissemination strategy accepts them out of order';
    const lines = async (...argv: readonly string[]) =>
      (await run(path, ...argv)).io.stdout.split('\n').filter((line) => line.includes(remark));
    expect(await lines('--compare', `tree,${strategy}`)).toEqual([`${strategy}: ${remark}`]);
    const page = join(directory, 'order.html');
    expect(await lines('--strategy', strategy, '--html', page)).toEqual([remark]);
    expect(readFileSync(page, 'utf8')).toContain(`<p>${remark}</p>`);
  });

  test('--compare runs every strategy with the same topology, seeds and workload', { tags: ['slow'] }, async () => {
    const { io } = await run(
      file('json.yaml', NETWORK),
      '--compare',
      'mongering,tree',
      '--runs',
      '2',
      '--seed',
      '5',
      '--json',
    );
    const { outcome, strategies } = JSON.parse(io.stdout) as {
      outcome: string;
      strategies: [StrategyJson, StrategyJson];
    };
    expect([outcome, ...strategies.map(({ strategy }) => strategy.module)]).toEqual(['PASS', 'mongering', 'tree']);
    const [mongering, tree] = strategies;
    const setting = ({ runs }: StrategyJson) =>
      runs.map(({ seed, report: { rumors, graph } }) => ({ seed, rumors, graph }));
    expect(setting(mongering)).toEqual(setting(tree));
    expect(setting(tree).map(({ seed, rumors }) => [seed, rumors])).toEqual([
      [5, 30],
      [6, 30],
    ]);
    expect(tree.summary.metrics['rumorsPerDelivery']?.median).toBeLessThan(
      mongering.summary.metrics['rumorsPerDelivery']?.median ?? 0,
    );
  });

  test('--compare fails if one strategy violates an assertion, and prints a command that reproduces the failure', {
    tags: ['slow'],
  }, async () => {
    const path = file('late.yaml', NETWORK.replace('[noneLost]', '[{packetsPerDelivery: {atMost: 5}}]'));
    const { status, io } = await run(path, '--compare', 'tree,mongering');
    expect(status).toBe(1);
    expect(io.stdout).toMatch(/^tree:\nassertions\n {2}passed .*\n(.*\n)*mongering:\nassertions\n {2}FAILED /m);
    const [, command = ''] =
      /late \(mongering\): 1 of 1 assertions failed; to reproduce the first failure, run: peerster network run (.*)\n/.exec(
        io.stderr,
      ) ?? [];
    expect(command).toMatch(/ --strategy mongering$/);
    expect((await run(...command.split(' '))).status).toBe(1);
    expect((await run(path, '--strategy', 'tree')).status).toBe(0);
  });

  test("--compare accepts the path of a custom strategy and lists that file among the report's inputs", {
    tags: ['slow'],
  }, async () => {
    const argv = [file('own.yaml', NETWORK), '--compare', 'tree,examples/strategies/flood.ts'];
    const { status, io } = await run(...argv);
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(/^ +tree +examples\/strategies\/flood\.ts +lower bound$/m);
    const json = (await run(...argv, '--json')).io.stdout;
    const { files } = (JSON.parse(json) as { provenance: { files: { path: string }[] } }).provenance;
    expect(files.map(({ path }) => path)).toContain('examples/strategies/flood.ts');
  });

  test("the report records a custom strategy's parameters and imports, and shell-quotes the parameters", async () => {
    file('helper.ts', 'export const all = (node) => node.peers;\n');
    const strategy = file(
      'own-strategy.ts',
      "import { all } from './helper.js';\nexport default (node) => ({ onRumor: () => void all(node.parameters) });\n",
    );
    const { io } = await run(
      file('parameters.yaml', NETWORK),
      '--strategy',
      `${strategy}?fanOut=3&eager=true`,
      '--json',
    );
    const { strategy: reported, provenance } = JSON.parse(io.stdout) as {
      strategy: unknown;
      provenance: { command: string; files: { path: string }[] };
    };
    expect(reported).toEqual({ module: strategy, parameters: { fanOut: '3', eager: 'true' } });
    expect(provenance.command).toMatch(/ --strategy '[^']*own-strategy\.ts\?fanOut=3&eager=true'$/);
    expect(provenance.files.map(({ path }) => basename(path))).toEqual([
      'parameters.yaml',
      'own-strategy.ts',
      'helper.ts',
    ]);
  });

  test.each([
    [
      'fanOut=1',
      "setting fanOut applies only to the mongering strategy, but nodes use examples/strategies/flood.ts; .*'examples/strategies/flood.ts\\?fanOut=2'",
    ],
    [
      'strategy.parameters.fanOut=1',
      "append parameters to the module path instead, for example './my-strategy.ts\\?fanOut=2'",
    ],
  ])('network run rejects --set %s if --strategy selects a custom strategy', async (set, message) => {
    const { status, io } = await run(
      file('set.yaml', NETWORK),
      '--strategy',
      'examples/strategies/flood.ts',
      '--set',
      set,
    );
    expect([status, io.stdout]).toEqual([2, '']);
    expect(io.stderr).toMatch(new RegExp(message));
  });

  test("--strategy keeps the network file's parameters if it names the same module, and rejects unknown parameters", async () => {
    const strategy = file('reads.ts', 'export default (node) => ({ onRumor: () => void node.parameters });\n');
    const network = file('tuned.yaml', `${NETWORK}\nstrategy: { module: ./reads.ts, parameters: { a: 1, b: 2 } }\n`);
    const link = join(directory, 'link.ts');
    symlinkSync(strategy, link);
    const { io } = await run(network, '--strategy', `${link}?b=http://x/../y/`, '--json');
    expect(JSON.parse(io.stdout)).toMatchObject({
      strategy: { module: link, parameters: { a: '1', b: 'http://x/../y/' } },
    });
    const refused = await run(network, '--strategy', 'examples/strategies/flood.ts?a=1');
    expect([refused.status, refused.io.stderr]).toEqual([
      2,
      expect.stringContaining('unknown parameter "a"; valid parameters: none'),
    ]);
  });

  test('--set overrides of settings and strategy parameters also apply through YAML aliases', async () => {
    file('reads.ts', "export default (node) => (node.record('a', Number(node.parameters.a)), { onRumor() {} });\n");
    const strategies = 'strategy: &strategy ./reads.ts\noverrides: { nodes: n2, strategy: *strategy }';
    const network = file(
      'aliases.yaml',
      `nodes: 2\ntopology: line\n${strategies}\nsettings: { antiEntropy: &time 1 s }\nend: *time`,
    );
    const { io } = await run(network, '--set', 'antiEntropy=2 s', '--set', 'strategy.parameters.a=7', '--json');
    const { values, curve } = JSON.parse(io.stdout).runs[0].report.customMetrics.a;
    expect([values, curve.at(-1).ms]).toEqual([[7, 7], 2_000]);
  });

  test('notes about unused settings refer to the strategy that actually runs', { tags: ['slow'] }, async () => {
    const network = file(
      'patient.yaml',
      `${NETWORK}strategy: mongering\nsettings: { treeGraftTimeout: 5 ms, coin: 0.2 }`,
    );
    const { io } = await run(network, '--strategy', 'tree');
    expect(io.stdout.match(/^note: .*/gm)).toEqual([
      'note: setting coin applies only to the mongering strategy, but nodes use tree',
    ]);
    const swept = await runCommand(
      'network',
      'sweep',
      network,
      '--vary',
      'nodes=8,10',
      '--runs',
      '1',
      '--output-dir',
      join(directory, 'swept'),
    );
    expect(swept.io.stderr.match(/^note: .*/gm)).toEqual([
      'note: setting treeGraftTimeout applies only to the tree strategy, but nodes use mongering',
    ]);
  });

  test('the CSV, JUnit and HTML reports include every compared strategy', async () => {
    const [rows, junit, html] = ['rows.csv', 'both.xml', 'both.html'].map((name) => join(directory, name)) as [
      string,
      string,
      string,
    ];
    await run(
      file('out.yaml', NETWORK),
      '--compare',
      'tree,mongering',
      '--deliveries',
      rows,
      '--junit',
      junit,
      '--html',
      html,
    );
    const [, head, ...cells] = readFileSync(rows, 'utf8').trim().split('\n');
    expect(head).toBe(
      'seed,engine,strategy,origin,id,node,from,published_ms,accepted_ms,latency_ms,hops,epoch,uptime_ms',
    );
    const by = (strategy: string) => cells.filter((row) => row.startsWith(`1,emulated,${strategy},`)).length;
    expect([by('tree'), by('mongering')]).toEqual([30 * 16, 30 * 16]);
    for (const strategy of ['tree', 'mongering'])
      expect(readFileSync(junit, 'utf8')).toContain(`<testsuite name="out with ${strategy} (emulated, seed 1)"`);
    expect(readFileSync(html, 'utf8')).toContain('<h2>Time and cost</h2>');
  });

  test.each([
    [['--compare', 'tree'], /must list at least two comma-separated strategies, for example tree,mongering/],
    [['--compare', 'tree,'], /must list at least two comma-separated strategies/],
    [['--compare', 'tree,tree'], /lists the same strategy more than once/],
    [['--compare', 'tree,gossip'], /unknown dissemination strategy "gossip"/],
    [['--compare', 'tree,./nowhere.ts'], /nowhere\.ts/],
    [['--compare', 'tree,simple'], /does not support the simple strategy because its messages have no IDs/],
    [['--compare', 'tree,mongering', '--strategy', 'tree'], /mutually exclusive/],
    [
      ['--compare', 'tree,mongering', '--node', 'sleep {ui} {gossip} {name} {peers}'],
      /all nodes are external programs/,
    ],
  ])('network run rejects the options %j with status 2 before running anything', async (flags, message) => {
    const { status, io } = await run(file('wrong.yaml', NETWORK), ...flags);
    expect([status, io.stdout]).toEqual([2, '']);
    expect(io.stderr).toMatch(message);
  });
});

describe('strategies on moving nodes', { tags: ['slow'] }, () => {
  /** The ferry b takes the message from a to c, which it reaches after 863 seconds. */
  const FERRY = `
nodes: [a, b, c]
links: { delay: 10 ms }
mobility:
  range: 100
  until: 900 s
  step: 1 s
  move:
    paths:
      - { node: a, waypoints: [[0, 0, 0]] }
      - { node: b, waypoints: [[0, 0, 0], [900 s, 900, 0]] }
      - { node: c, waypoints: [[0, 962.5, 0]] }
workload: { from: a, once: 0 }
end: 900 s
`;
  const NOTE = /anti-entropy carries messages between contacts for all of these strategies.*--set antiEntropy=0/;
  const strategies = () =>
    `${file('idle.ts', 'export default () => ({});')},${join(ROOT, 'examples/strategies/epidemic.ts')}`;

  test('a comparison points out anti-entropy if the file turns it on, in the terminal and on the page', async () => {
    const page = join(directory, 'ferry.html');
    const { io } = await run(
      file('ferry.yaml', `${FERRY}settings: { antiEntropy: 1 s }`),
      '--compare',
      strategies(),
      '--html',
      page,
    );
    expect(io.stdout).toMatch(NOTE);
    expect(readFileSync(page, 'utf8')).toMatch(NOTE);
    expect((await run(file('ferry.yaml', FERRY))).io.stdout).not.toMatch(NOTE);
  });

  test('without anti-entropy, epidemic routing delivers and an empty strategy does not', async () => {
    const { io } = await run(file('ferry.yaml', FERRY), '--compare', strategies());
    expect(io.stdout).not.toMatch(NOTE);
    expect(io.stdout).toMatch(/time to 100% +never +14 min 23 s \*/);
    expect(io.stdout).toMatch(/packets per delivery +n\/a +\d/);
    expect(io.stdout).toMatch(/delivery ratio +0% +100% \*\nmean delay +never +7 min 12 s \*/);
  });

  test('the routing examples fill a contact with limited bandwidth, and only epidemic routing relays', async () => {
    file('contacts.txt', 'start_s end_s a b\n1 3 a b\n4 6 b c');
    const network = `
mobility: { contacts: contacts.txt }
links: { bandwidth: 250 kB, delay: 5 ms }
workload: { from: a, every: 1 ms, size: 1000, messages: 200 }
settings: { antiEntropy: 0 }
end: 7 s
`;
    const examples = ['epidemic', 'direct'].map((name) => join(ROOT, `examples/strategies/${name}.ts`));
    const { io } = await run(file('narrow.yaml', network), '--compare', examples.join());
    expect(io.stdout).toMatch(/delivery ratio +100% \* +50%\n/);
    expect(io.stdout).toMatch(/rumors per delivery +1 +1 /);
  });

  test('a sweep points out anti-entropy, and accepts the flag that it suggests', async () => {
    const sweep = (name: string, ...flags: readonly string[]) => {
      const options = ['--vary', `strategy=${strategies()}`, '--runs=1', '--jobs=1', ...flags];
      return runCommand(
        'network',
        'sweep',
        file('ferry.yaml', FERRY),
        '--output-dir',
        join(directory, name),
        ...options,
      );
    };
    expect((await sweep('shared', '--set', 'antiEntropy=1s')).io.stderr).toMatch(NOTE);
    expect(readFileSync(join(directory, 'shared/sweep.html'), 'utf8')).toMatch(NOTE);
    const { io } = await sweep('alone', '--set', 'antiEntropy=0');
    expect(io.stderr).not.toMatch(NOTE);
    expect(io.stdout).toMatch(/idle\.ts +0 +1 +never .* n\/a \(too few runs\)\n.*epidemic\.ts +0 +1 +14 min 23 s /);
    expect((await sweep('list', '--set', 'loss=0,5%')).io.stderr).toContain('--set loss has several values');
  });
});
