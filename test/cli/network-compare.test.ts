import { readFileSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import '../../src/cli/network/run/run-file.js'; // the command loads it only when it runs: that is no part of a test's time
import { makeTestFolder } from '../support/test-folder.js';
import { run as runCommand } from './fake-io.js';

const { path: folder, write: file } = makeTestFolder();
const run = (...argv: readonly string[]) => runCommand('network', 'run', ...argv);

/** Trees reach the last node within twice the longest way, mongering needs a period of anti-entropy. */
const NETWORK = `
nodes: 16
topology: regular:4
links: {delay: 50 ms}
workload: {from: n1, every: 200 ms, messages: 30}
assert: [noneLost]
`;

interface RuleJson {
  readonly spreading: { readonly rule: string };
  readonly outcome: string;
  readonly summary: { readonly numbers: Record<string, { median: number }> };
  readonly runs: readonly {
    readonly seed: number;
    readonly report: { readonly rumors: number; readonly graph: unknown };
  }[];
}

describe('peerster network run --compare', () => {
  test('shows the rules side by side and marks the better value', async () => {
    const { status, io } = await run(file('both.yaml', NETWORK), '--compare', 'tree,mongering', '--runs', '2');
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(/^both: 16 nodes, regular:4, emulated, 2 runs of each rule with the same seeds\n/);
    expect(io.stdout).toMatch(/^ +tree +mongering +lower bound$/m);
    expect(io.stdout).toMatch(/^rumors per delivery +[\d.]+ \* +[\d.]+ +1$/m);
    expect(io.stdout).toMatch(/^bytes per delivery, with headers +/m);
    expect(io.stdout).toContain(' --runs 2 --engine emulated --compare tree,mongering\n');
  });

  test('shows the residue where a rule leaves any', async () => {
    const mute = file('mute.ts', 'export default () => ({ onRumor() {} });\n');
    const { io } = await run(file('gaps.yaml', `${NETWORK}settings: { antiEntropy: 0 }`), '--compare', `tree,${mute}`);
    expect(io.stdout).toMatch(/^residue +0 % \* +93.8 %$/m); // all but the publisher
  });

  test('links without delay are no reason to say that nothing was delivered', async () => {
    const instant = file('instant.yaml', 'nodes: 10\ntopology: ring\nworkload: {from: n1, once: 0}\n');
    const { io: both } = await run(instant, '--compare', 'tree,./examples/rules/flood.ts');
    const { io: single } = await run(instant, '--spreading', 'tree');
    for (const { stdout } of [both, single])
      expect(stdout).toMatch(/^all deliveries came in the moment of publication/m);
  });

  test('says of which rule the figures count rumors in any order, also on the page', async () => {
    const rule = file('any-order.ts', "export const order = 'any';\nexport default () => ({});\n");
    const path = file('order.yaml', NETWORK);
    const remark = 'rumors count as they arrive, in any order: the spreading rule takes them so';
    const lines = async (...argv: readonly string[]) =>
      (await run(path, ...argv)).io.stdout.split('\n').filter((line) => line.includes(remark));
    expect(await lines('--compare', `tree,${rule}`)).toEqual([`${rule}: ${remark}`]);
    const page = join(folder, 'order.html');
    expect(await lines('--spreading', rule, '--html', page)).toEqual([remark]);
    expect(readFileSync(page, 'utf8')).toContain(`<p>${remark}</p>`);
  });

  test('all rules get the same network, the same seeds and the same texts', async () => {
    const out = join(folder, 'both.json');
    await run(file('json.yaml', NETWORK), '--compare', 'mongering,tree', '--runs', '2', '--seed', '5', '--json', out);
    const { outcome, rules } = JSON.parse(readFileSync(out, 'utf8')) as {
      outcome: string;
      rules: [RuleJson, RuleJson];
    };
    expect([outcome, ...rules.map(({ spreading: { rule } }) => rule)]).toEqual(['PASS', 'mongering', 'tree']);
    const [mongering, tree] = rules;
    const setting = ({ runs }: RuleJson) =>
      runs.map(({ seed, report: { rumors, graph } }) => ({ seed, rumors, graph }));
    expect(setting(mongering)).toEqual(setting(tree));
    expect(setting(tree).map(({ seed, rumors }) => [seed, rumors])).toEqual([
      [5, 30],
      [6, 30],
    ]);
    expect(tree.summary.numbers['rumorsPerDelivery']?.median).toBeLessThan(
      mongering.summary.numbers['rumorsPerDelivery']?.median ?? 0,
    );
  });

  test('fails if one of the rules breaks an assertion, and names the command that breaks it alone', async () => {
    const path = file('late.yaml', NETWORK.replace('[noneLost]', '[{packetsPerDelivery: {atMost: 5}}]'));
    const { status, io } = await run(path, '--compare', 'tree,mongering');
    expect(status).toBe(1);
    expect(io.stdout).toMatch(/^tree:\nasserted\n {2}kept .*\n(.*\n)*mongering:\nasserted\n {2}BROKEN /m);
    const [, command = ''] =
      /late by mongering: 1 of 1 assertions broken; the first is broken with: peerster network run (.*)\n/.exec(
        io.stderr,
      ) ?? [];
    expect(command).toMatch(/ --spreading mongering$/);
    expect((await run(...command.split(' '))).status).toBe(1);
    expect((await run(path, '--spreading', 'tree')).status).toBe(0);
  });

  test('takes a rule of the user by its path, and its file into the report', async () => {
    const out = join(folder, 'own.json');
    const { status, io } = await run(
      file('own.yaml', NETWORK),
      '--compare',
      'tree,examples/rules/flood.ts',
      '--json',
      out,
    );
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(/^ +tree +examples\/rules\/flood\.ts +lower bound$/m);
    const { files } = (JSON.parse(readFileSync(out, 'utf8')) as { provenance: { files: { path: string }[] } })
      .provenance;
    expect(files.map(({ path }) => path)).toContain('examples/rules/flood.ts');
  });

  test('the report has what a rule with parameters imports, and the command has quotes around them', async () => {
    file('helper.ts', 'export const all = (node) => node.peers;\n');
    const rule = file(
      'own-rule.ts',
      "import { all } from './helper.js';\nexport default (node) => ({ onRumor: () => void all(node.parameters) });\n",
    );
    const { io } = await run(
      file('parameters.yaml', NETWORK),
      '--spreading',
      `${rule}?fanOut=3&eager=true`,
      '--json',
      '-',
    );
    const { spreading, provenance } = JSON.parse(io.stdout) as {
      spreading: unknown;
      provenance: { command: string; files: { path: string }[] };
    };
    expect(spreading).toEqual({ rule, parameters: { fanOut: '3', eager: 'true' } });
    expect(provenance.command).toMatch(/ --spreading '[^']*own-rule\.ts\?fanOut=3&eager=true'$/);
    expect(provenance.files.map(({ path }) => basename(path))).toEqual(['parameters.yaml', 'own-rule.ts', 'helper.ts']);
  });

  test.each([
    [
      'fanOut=1',
      "fanOut is a setting of mongering, and nodes spread by examples/rules/flood.ts; .*'examples/rules/flood.ts\\?fanOut=2'",
    ],
    ['spreading.parameters.fanOut=1', "parameters follow the path, as './my-rule.ts\\?fanOut=2'"],
  ])('--set %s is refused where --spreading names a rule of one’s own', async (set, message) => {
    const { status, io } = await run(file('set.yaml', NETWORK), '--spreading', 'examples/rules/flood.ts', '--set', set);
    expect([status, io.stdout]).toEqual([2, '']);
    expect(io.stderr).toMatch(new RegExp(message));
  });

  test('an option that names the rule of the file keeps its parameters, and a rule that reads none takes none', async () => {
    const rule = file('reads.ts', 'export default (node) => ({ onRumor: () => void node.parameters });\n');
    const network = file('tuned.yaml', `${NETWORK}\nspreading: { rule: ./reads.ts, parameters: { a: 1, b: 2 } }\n`);
    const link = join(folder, 'link.ts');
    symlinkSync(rule, link);
    const { io } = await run(network, '--spreading', `${link}?b=http://x/../y/`, '--json', '-');
    expect(JSON.parse(io.stdout)).toMatchObject({
      spreading: { rule: link, parameters: { a: '1', b: 'http://x/../y/' } },
    });
    const refused = await run(network, '--spreading', 'examples/rules/flood.ts?a=1');
    expect([refused.status, refused.io.stderr]).toEqual([
      2,
      expect.stringContaining('has no parameter "a"; it has: none'),
    ]);
  });

  test('aliases follow a setting that --set changes, and a rule that gets a parameter', async () => {
    file('reads.ts', "export default (node) => (node.record('a', Number(node.parameters.a)), { onRumor() {} });\n");
    const rules = 'spreading: &rule ./reads.ts\noverrides: { nodes: n2, spreading: *rule }';
    const network = file(
      'aliases.yaml',
      `nodes: 2\ntopology: line\n${rules}\nsettings: { antiEntropy: &time 1 s }\nend: *time`,
    );
    const { io } = await run(network, '--set', 'antiEntropy=2 s', '--set', 'spreading.parameters.a=7', '--json', '-');
    const { values, curve } = JSON.parse(io.stdout).runs[0].report.measures.a;
    expect([values, curve.at(-1).ms]).toEqual([[7, 7], 2_000]);
  });

  test('a setting is noted by the rule that is played, whichever the file has', async () => {
    const network = file(
      'patient.yaml',
      `${NETWORK}spreading: mongering\nsettings: { treeGraftTimeout: 5, coin: 0.2 }`,
    );
    const { io } = await run(network, '--spreading', 'tree');
    expect(io.stdout.match(/^note: .*/gm)).toEqual(['note: coin is a setting of mongering, and nodes spread by tree']);
    const swept = await runCommand(
      'network',
      'sweep',
      network,
      '--vary',
      'nodes=8,10',
      '--runs',
      '1',
      '--output-dir',
      join(folder, 'swept'),
    );
    expect(swept.io.stderr.match(/^note: .*/gm)).toEqual([
      'note: treeGraftTimeout is a setting of tree, and nodes spread by mongering',
    ]);
  });

  test('rows, JUnit XML and the page have every rule', async () => {
    const [rows, junit, html] = ['rows.csv', 'both.xml', 'both.html'].map((name) => join(folder, name)) as [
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
    expect(head).toBe('seed,engine,spreading,origin,id,node,from,published_ms,accepted_ms,age_ms,hops');
    const by = (rule: string) => cells.filter((row) => row.startsWith(`1,emulated,${rule},`)).length;
    expect([by('tree'), by('mongering')]).toEqual([30 * 16, 30 * 16]);
    for (const rule of ['tree', 'mongering'])
      expect(readFileSync(junit, 'utf8')).toContain(`<testsuite name="out by ${rule} (emulated, seed 1)"`);
    expect(readFileSync(html, 'utf8')).toContain('<h2>Time and cost</h2>');
  });

  test.each([
    [['--compare', 'tree'], /Name two rules or more with commas between them, as tree,mongering/],
    [['--compare', 'tree,'], /Name two rules or more/],
    [['--compare', 'tree,tree'], /names a rule twice/],
    [['--compare', 'tree,gossip'], /there is no spreading rule "gossip"/],
    [['--compare', 'tree,./nowhere.ts'], /nowhere\.ts/],
    [['--compare', 'tree,simple'], /in simple mode texts have no ids/],
    [['--compare', 'tree,mongering', '--spreading', 'tree'], /give one of them/],
    [
      ['--compare', 'tree,mongering', '--node', 'sleep {ui} {gossip} {name} {peers}'],
      /all nodes are external programs/,
    ],
  ])('%j is used wrongly, and nothing runs', async (flags, complaint) => {
    const { status, io } = await run(file('wrong.yaml', NETWORK), ...flags);
    expect([status, io.stdout]).toEqual([2, '']);
    expect(io.stderr).toMatch(complaint);
  });
});
