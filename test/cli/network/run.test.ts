import { createHash } from 'node:crypto';
import fs, { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { path: directory, write: file } = makeTestDirectory();
const network = (...argv: readonly string[]) => run('network', ...argv);

const PASSING_NETWORK = `
nodes: 8
topology: ring
links: {delay: 20 ms}
workload: {from: n1, once: 0}
assert: [inOrder, noneLost, {delivered: {within: 5 s}}]
`;

describe('peerster network run', () => {
  test('network run prints the metrics with their lower bounds and exits with status 0 if all assertions pass', {
    tags: ['slow'],
  }, async () => {
    const path = file('kept.yaml', PASSING_NETWORK);
    const { status, io } = await network('run', path, '--seed', '3');
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(/^kept: 8 nodes, ring, emulated, anti-entropy on, 1 run\n/);
    expect(io.stdout).toMatch(/time to 100% +[\d,]+ ms +80 ms\n/);
    expect(io.stdout).toMatch(/rumors per delivery +1\.29 +1\n/);
    expect(io.stdout).toContain('  passed  no messages lost  (100%');
    expect(io.stdout).toContain(`peerster network run ${path} --seed 3 --runs 1 --engine emulated`);
  });

  test('network run simulates link delays with microsecond precision and counts headers toward the bandwidth', {
    tags: ['slow'],
  }, async () => {
    const links = 'links: { delay: 0.1 ms, bandwidth: 7400000 }'; // At this bandwidth, 74 bytes take 0.01 ms.
    const path = file(
      'near.yaml',
      `course: true\nstrategy: tree\nnodes: 4\ntopology: line\n${links}\nworkload: {from: n1, once: 0, size: 19}\n`,
    );
    expect((await network('run', path, '--json')).io.stdout).toMatch(/"completion": ?0\.33,/);
    const { io } = await network('run', path);
    expect(io.stdout).toMatch(/time to 100% +0\.33 ms +0\.3 ms\n/);
  });

  test.each([
    [
      'links without a delay',
      'topology: regular:4',
      /^all messages were delivered instantly because links have no delay/m,
    ],
    [
      'simple mode',
      'topology: ring\nstrategy: simple',
      /^only packets are counted because messages in simple mode have no IDs/m,
    ],
    ['links with 100% packet loss', 'topology: line\nlinks: {loss: 100%}', /^no messages were delivered$/m],
  ])('network run explains why it cannot plot delivery coverage over time for %s', async (name, shape, line) => {
    const path = file('no-curve.yaml', `nodes: 8\n${shape}\nworkload: {from: n1, once: 0}\nend: 2 s\n`);
    expect((await network('run', path)).io.stdout, name).toMatch(line);
  });

  test('the lower bound on traffic is one rumor packet per delivery, even if some nodes miss the rumor', async () => {
    const { io } = await network(
      'run',
      file(
        'lost.yaml',
        'nodes: 8\ntopology: ring\nworkload: { from: n1, once: 0 }\nlinks: { loss: 70% }\nsettings: { antiEntropy: 0 }\n',
      ),
    );
    expect(io.stdout).toMatch(/time to 100% +never/);
    expect(io.stdout).toMatch(/^some messages were not delivered, but the file has no assertions.*\n\noutcome +PASS/m);
    expect(io.stdout).toMatch(/rumors per delivery +[\d.]+ +1\n/);
  });

  test('--set overrides settings in the run, the report and the reproduction command', async () => {
    const path = file(
      'set.yaml',
      `${PASSING_NETWORK}strategy: mongering\nsettings: {coin: 25%, antiEntropy: 700 ms}\n`,
    );
    const withoutStrategy = file('no-strategy.yaml', `${PASSING_NETWORK}settings: {fanOut: &two 2}\n`);
    expect((await network('run', withoutStrategy, '--strategy', 'mongering', '--set', 'coin=0.3')).status).toBe(0);
    const { status, io } = await network(
      'run',
      path,
      '--set',
      'antiEntropy=300ms',
      '--set',
      'antiEntropyJitter=20%',
      '--json',
    );
    expect([status, io.stderr]).toEqual([0, '']);
    const { provenance, summary } = JSON.parse(io.stdout);
    expect(provenance.settings).toMatchObject({ coin: 0.25, antiEntropy: 300, antiEntropyJitter: 0.2 });
    expect(provenance.command).toMatch(/ --set antiEntropy=300ms --set antiEntropyJitter=20%$/);
    const plain = await network('run', path, '--json');
    expect(summary.metrics).not.toEqual(JSON.parse(plain.io.stdout).summary.metrics);
  });

  test.each([
    ['viewSize=2', 'to set a custom strategy parameter, use strategy.parameters.viewSize'],
    ['conn=1', 'unknown parameter "conn"; did you mean "coin"'],
    ['anti-entropy=500', 'did you mean "antiEntropy"'],
    ['loss=5', 'loss=5: invalid value 5: must be a fraction'],
    ['loss=0,5%', 'use "peerster network sweep --vary" to try several'],
    ['coin=2', 'coin=2: invalid value 2: must be a fraction between 0 and 1, for example 0.2 or 20%'],
    [
      'coin=0.9',
      'setting coin applies only to the mongering strategy, but nodes use tree by default; add strategy: mongering',
    ],
    ['antiEntropy=often', 'antiEntropy=often: invalid value "often": must be a duration with a unit'],
  ])('network run rejects --set %s with status 2 before running anything', async (setting, message) => {
    const { status, io } = await network('run', file('kept.yaml', PASSING_NETWORK), '--set', setting);
    expect([status, io.stdout]).toEqual([2, '']);
    expect(io.stderr).toMatch(new RegExp(message));
  });

  test('network run reports all invalid --set values in one error', async () => {
    const { io } = await network(
      'run',
      file('kept.yaml', PASSING_NETWORK),
      '--set',
      'delay=2 h',
      '--set',
      'bandwidth=0',
    );
    expect(io.stderr).toMatch(/delay=2 h: invalid value "2 h": must be .*; bandwidth=0: invalid value 0: must be /);
  });

  test('network run exits with status 1 if an assertion fails, and prints a command that reproduces the failure', async () => {
    const path = file('broken.yaml', PASSING_NETWORK.replace('5 s', '70 ms'));
    const { status, io } = await network('run', path, '--runs', '3');
    expect(status).toBe(1);
    expect(io.stdout).toMatch(/ {2}FAILED {2}delivered to all within 70 ms {2}\(.*in 3 of 3 runs, first with seed 1\)/);
    expect(io.stderr).toContain(
      `peerster network: broken: 1 of 3 assertions failed; to reproduce the first failure, run: peerster network run ${path} --seed 1 --engine emulated\n`,
    );
  });

  test('network run does not count an assertion that examined nothing among the failed assertions', async () => {
    const path = file('lost.yaml', `${PASSING_NETWORK.replace('delay: 20 ms', 'loss: 100%')}end: 10 s\n`);
    const html = join(directory, 'lost.html');
    const { status, io } = await network('run', path, '--html', html);
    expect([status, io.stderr]).toEqual([1, expect.stringContaining('2 of 3 assertions failed')]);
    expect(
      readFileSync(html, 'utf8')
        .match(/>(failed|invalid)</g)
        ?.sort(),
    ).toEqual(['>failed<', '>failed<', '>invalid<']);
  });

  test.each([{ flags: ['--runs', '4'] }, { flags: ['--runs', '4', '--compare', 'tree,mongering'] }])(
    'the HTML report of a failed run has a command that repeats the same failure ($flags)',
    { tags: ['slow'] },
    async ({ flags }) => {
      const path = file('lossy.yaml', PASSING_NETWORK.replace('5 s', '150 ms'));
      const html = join(directory, 'lossy.html');
      const { io } = await network('run', path, ...flags, '--set', 'loss=30%', '--digest', '--html', html);
      const [, command = ''] = /<pre>peerster network (run .*?)<\/pre>/.exec(readFileSync(html, 'utf8')) ?? [];
      const again = await network(...command.split(' '), '--digest');
      expect(again.status).toBe(1);
      expect(io.stdout).toContain(/ {2}seed \d+ {2}[\da-f]{8,}/.exec(again.io.stdout)?.[0] ?? 'no digest');
    },
  );

  test('network run exits with status 2 and prints one line per error for an invalid network file', async () => {
    const path = file('bad.yaml', 'nodes: 3\ntopology: ring\nlinks: {dely: 5 ms}\nwarmUp: 3\n');
    const { status, io } = await network('run', path);
    expect([status, io.stdout]).toEqual([2, '']);
    expect(io.stderr).toBe(
      [
        `${path}:3:9: unknown key "dely" in a "links" entry; did you mean "delay"?`,
        `${path}:4:9: invalid value 3: must be a duration with a unit (ns, us, ms, s, min, h, d), for example 20 ms or 1.5 s`,
        `peerster network: ${path} has 2 errors; see docs/reference/network-file.md for the file format`,
        '',
      ].join('\n'),
    );
  });

  test.each([
    [['run', join(directory, 'missing.yaml')], /cannot read .*missing\.yaml: no such file/],
    [['run', directory], /is a directory/],
    [['check', join(directory, 'missing.yaml')], /no such file/],
    [
      ['run', file('many.yaml', 'nodes: 5000\ntopology: ring\n'), '--engine', 'local'],
      /too many nodes \(5000\) for the local engine/,
    ],
    [['run', file('some.yaml', PASSING_NETWORK), '--junit', join(directory, 'no/such/directory')], /cannot write/],
    [
      ['run', file('some.yaml', PASSING_NETWORK), '--attach', 'nodes.yaml', '--engine', 'local'],
      /--attach cannot be combined with --engine local/,
    ],
    [
      ['run', file('some.yaml', PASSING_NETWORK), '--attach', 'nodes.yaml', '--node', 'Peerster'],
      /cannot be combined with external programs/,
    ],
    [['up', '--attach', 'nodes.yaml', '--engine', 'local'], /--attach cannot be combined with --engine local/],
    [['up', '--attach', 'nodes.yaml', '--node', 'Peerster'], /cannot be combined with external programs/],
  ])('network run exits with status 2 for the invalid arguments %j', async (argv, message) => {
    const { status, io } = await network(...argv);
    expect(status).toBe(2);
    expect(io.stderr).toMatch(message);
  });

  test("network run includes the report's file name in the error if the disk is full", async () => {
    const report = join(directory, 'full.xml');
    const { writeFileSync } = fs;
    const write = vi.spyOn(fs, 'writeFileSync').mockImplementation((path, text, options) => {
      if (path === report && text !== '') throw new Error('ENOSPC');
      writeFileSync(path, text, options);
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      write.mockRestore();
      syncBuiltinESMExports();
    });
    const { status, io } = await network('run', file('full.yaml', PASSING_NETWORK), '--junit', report);
    expect([status, io.stderr]).toEqual([1, expect.stringContaining(`cannot write ${report}: ENOSPC`)]);
  });

  test('--digest prints the same digest for the same seed, with or without --invariants', {
    tags: ['slow'],
  }, async () => {
    const path = file('digest.yaml', PASSING_NETWORK.replace('20 ms', '20-80 ms'));
    const digests = async (...flags: string[]) => {
      const { status, io } = await network('run', path, '--runs', '2', '--digest', ...flags);
      expect(status).toBe(0);
      return [...io.stdout.matchAll(/^ {2}seed \d+ {2}([0-9a-f]{64})$/gm)].map((match) => match[1]);
    };
    const first = await digests();
    expect(new Set(first).size).toBe(2);
    expect(await digests('--invariants')).toEqual(first);
    const { status, io } = await network('run', path, '--digest', '--engine', 'local');
    expect(status).toBe(2);
    expect(io.stderr).toMatch(/digests and invariant checks require virtual time; use the "emulated" engine/);
  });

  test('network run --json prints the summary, the report of each run and the provenance metadata', async () => {
    const { io } = await network('run', '--json', file('json.yaml', PASSING_NETWORK), '--runs', '2');
    const json = JSON.parse(io.stdout);
    expect(json).toMatchObject({
      name: 'json',
      engine: 'emulated',
      summary: { runs: 2 },
      provenance: { settings: { coin: 0.5 } },
    });
    expect(json.runs.map(({ seed }: { seed: number }) => seed)).toEqual([1, 2]);
    expect(json.runs[0].report).toMatchObject({
      nodes: 8,
      rumors: 1,
      deliveries: 7,
      residue: 0,
      lowerBounds: { payloads: 7, hops: 4, ms: 80 },
    });
    expect(json.runs[0].report.graph).toMatchObject({ links: 8, components: 1, diameter: { value: 4 } });
    expect(json.runs[0].assertionResults).toHaveLength(3);
  });

  test('network run uses the link delays from a topology file', async () => {
    file('slow.csv', 'source,target,delay_ms\nann,bob,70\nbob,eve,90\n');
    const { io } = await network(
      'run',
      file('slow.yaml', 'topology: {file: slow.csv}\nworkload: {from: ann, once: 0}\n'),
      '--json',
    );
    const [{ report }] = JSON.parse(io.stdout).runs;
    expect(report.lowerBounds).toMatchObject({ hops: 2, ms: 140 });
    expect(report.coverage.at(-1).ms).toBe(160);
  });

  test('run reports include the hash of every input file and the contents of small input files', async () => {
    const html = join(directory, 'files.html');
    const edges = `# <a> road\nn1 n2\n${'#'.repeat(70_000)}`;
    file('road.txt', edges);
    const text = 'topology: {file: road.txt}\nworkload: {once: 0}\n';
    const { io } = await network('run', file('files.yaml', text), '--json', '--html', html);
    const { files } = JSON.parse(io.stdout).provenance;
    const sha256 = (content: string) => createHash('sha256').update(content).digest('hex');
    expect(files).toEqual([
      { path: join(directory, 'files.yaml'), bytes: text.length, sha256: sha256(text), text },
      { path: 'road.txt', bytes: edges.length, sha256: sha256(edges) },
    ]);
    const page = readFileSync(html, 'utf8');
    expect([page.includes(sha256(edges)), page.includes(`<pre>${text}</pre>`)]).toEqual([true, true]);
  });

  test('--junit writes one test suite per run and one test case per assertion, including failures', async () => {
    const out = join(directory, 'out.xml');
    await network('run', file('junit.yaml', PASSING_NETWORK.replace('5 s', '70 ms')), '--runs', '2', '--junit', out);
    const xml = readFileSync(out, 'utf8');
    expect(xml.match(/<testsuite /g)).toHaveLength(2);
    expect(xml.match(/<testcase /g)).toHaveLength(6);
    expect(xml).toMatch(/<testsuite name="junit \(emulated, seed 1\)" tests="3" failures="1"/);
    expect(xml).toMatch(/<failure message="measured: [\d.]+%/);
  });

  test('a run on the local engine checks the protocol requirements, reports the results in every format and captures packets', {
    tags: ['slow'],
  }, async () => {
    const real = `${PASSING_NETWORK}strategy: mongering\nwarmUp: 100 ms\nengine: local\n`;
    const [junit, html, pcap] = ['real.xml', 'real.html', 'captures'].map((name) => join(directory, name)) as [
      string,
      string,
      string,
    ];
    const outputs = ['--junit', junit, '--html', html, '--pcap', pcap];
    const { status, io } = await network('run', file('real.yaml', real), '--repeat', '2', ...outputs);
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(/outcome {2}PASS {2}\(passed 2 of 2; 95% confidence interval 34\.\d+% to 100%\)/);
    expect(io.stdout).toMatch(/successful checks per requirement: .*G2 \d/);
    const json = await network('run', file('real.yaml', real), '--repeat', '2', '--json');
    const report = JSON.parse(json.io.stdout) as {
      outcome: string;
      runs: { seed: number; result: { outcome: string } }[];
    };
    expect([report.outcome, ...report.runs.map(({ seed, result }) => `${seed} ${result.outcome}`)]).toEqual([
      'PASS',
      '1 PASS',
      '1 PASS',
    ]);
    expect(readFileSync(junit, 'utf8')).toMatch(
      /name="G2: A node must have stored every rumor that its version vector covers/,
    );
    expect(readFileSync(html, 'utf8')).toContain('<h2>Machine</h2>');
    const { status: read, io: decoded } = await run('decode', '--pcap', join(pcap, 'real-1-run2.sent.pcap'));
    expect([read, decoded.stdout.includes('rumor')]).toEqual([0, true]);
  });

  test('network run rejects --repeat on the emulated engine or in combination with --runs', async () => {
    const { status, io } = await network('run', file('again.yaml', PASSING_NETWORK), '--repeat', '3');
    expect([status, io.stderr]).toEqual([2, expect.stringMatching(/emulated runs are deterministic; use --runs/)]);
    const both = await network(
      'run',
      file('again.yaml', PASSING_NETWORK),
      '--repeat',
      '3',
      '--runs',
      '2',
      '--engine',
      'local',
    );
    expect(both.io.stderr).toMatch(/mutually exclusive/);
  });

  test('the emulated engine captures datagrams with virtual timestamps without changing the digest', async () => {
    const rough = `${PASSING_NETWORK}pcap: virtual\nlinks: { delay: 20 ms, loss: 20%, corruption: 10%, duplication: 10% }\n`;
    const path = file('rough.yaml', rough.replace('links: {delay: 20 ms}\n', ''));
    const { io } = await network('run', path, '--digest');
    const plain = await network(
      'run',
      file('plain.yaml', readFileSync(path, 'utf8').replace('pcap: virtual\n', '')),
      '--digest',
    );
    expect(/seed 1 {2}(\w{64})/.exec(io.stdout)?.[1]).toBe(/seed 1 {2}(\w{64})/.exec(plain.io.stdout)?.[1]);
    const [sent, arrived] = await Promise.all(
      ['sent', 'received'].map(async (what) =>
        (await run('decode', '--pcap', join(directory, 'virtual', `rough-1.${what}.pcap`), '--json')).io.stdout
          .trim()
          .split('\n'),
      ),
    );
    const first = JSON.parse(sent?.[0] ?? '') as { time: string; from: string };
    expect([first.time, first.from]).toEqual([
      expect.stringMatching(/^2000-01-01T00:00:0/),
      expect.stringMatching(/^10\.0\.0\.\d:5000$/),
    ]);
    expect(arrived?.length).toBeGreaterThan(20);
    expect(sent?.length).toBeGreaterThan(arrived?.length ?? 0);
  });
});

describe('peerster network check', () => {
  const GRAPH = 'topology: {file: edges.csv}\nworkload: {once: 0, messages: 1}\n';

  test('network check prints the first link of a topology file as it was read', async () => {
    file('edges.csv', 'source target delay_ms bandwidth_kbps\nPerth,AU Darwin,AU 0.25 8\n');
    const { io } = await network('check', file('first.yaml', GRAPH));
    expect(io.stdout).toContain('  first link: "Perth,AU" to "Darwin,AU", delay 0.25 ms, 1000 bytes/s\n');
  });

  test.each([
    [
      '{ range: 5, move: { positions: trace.txt } }',
      '0 9 9 90 1 0',
      /: 1 node, .*\n {2}positions in BonnMotion format: 1 node \(0\) from 0 ms until 1 min 30 s\n$/,
    ],
    [
      '{ contacts: trace.txt }',
      '2 CONN a b up\n3 CONN a b down',
      /\n {2}contacts: 2 nodes \(a, b\) from 2,000 ms until 3,000 ms\n$/,
    ],
  ])('network check prints how it has read the trace of %s', async (mobility, trace, summary) => {
    file('trace.txt', trace);
    const { io } = await network('check', file('moving.yaml', `mobility: ${mobility}\nworkload: once\n`));
    expect(io.stdout).toMatch(summary);
  });

  test('network check prints the times that a churn trace covers', async () => {
    file('churn.txt', 'time_s node state\n2 n1 down\n5 n1 up');
    const text = 'nodes: 2\ntopology: line\nchurn: { trace: churn.txt, until: 9 s }';
    const { io } = await network('check', file('churn.yaml', text));
    expect(io.stdout).toContain('  churn trace: 1 node (n1) from 2,000 ms until 5,000 ms\n');
  });

  test("network check reports a topology file's connected components and ignored attributes", async () => {
    file('edges.csv', 'Source,Target,Weight\na,b,1\nc,d,1\nd,e,1\n');
    const { status, io } = await network('check', file('parts.yaml', GRAPH));
    expect(status).toBe(0);
    expect(io.stdout).toMatch(
      /: 5 nodes, .*\n {2}3 links, 2 disconnected components \(the largest has 3 nodes\)\n {2}first link: "a" to "b"\n$/,
    );
    expect(io.stderr).toMatch(/^note: edges\.csv: ignored link attributes: Weight; .*\n$/);
  });

  test('network check reads a network file with a byte order mark', async () => {
    const path = file('marked.yaml', `\uFEFF${PASSING_NETWORK}`);
    expect((await network('check', path)).io.stdout).toContain(': 8 nodes, emulated;');
  });

  test.each([
    [[0xff, 0xd8, 0xff, 0], 'not UTF-8 text; save it as UTF-8'],
    [[0x1f, 0x8b, 8, 0], 'compressed with gzip; decompress it first'],
  ])('network check rejects the binary network file %j with an error that names the file', async (bytes, reason) => {
    const { status, io } = await network('check', file('packed.yaml', Buffer.from(bytes)));
    expect([status, io.stderr]).toEqual([2, expect.stringContaining(`packed.yaml: ${reason}`)]);
  });

  test('network check prints a summary of a valid network file', async () => {
    const { status, io } = await network('check', file('check.yaml', PASSING_NETWORK));
    expect(status).toBe(0);
    expect(io.stdout).toMatch(/check\.yaml: 8 nodes, emulated; 0 timeline entries, 3 assertions\n$/);
  });
});

test('a network file that uses "kill" gets the suggestion "crash"', async () => {
  const path = file('kill.yaml', 'nodes: 2\ntopology: line\ntimeline: [{ at: 1s, kill: n1 }]\n');
  expect((await network('check', path)).io.stderr).toContain('did you mean "crash"?');
});
