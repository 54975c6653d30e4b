// Tests `peerster network diff`.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import '../../src/cli/network/diff.js'; // Preload the module so that loading it does not count toward a test's timeout.
import { ROOT } from '../architecture/sources.js';
import { makeTestDirectory } from '../support/test-directory.js';
import { run } from './fake-io.js';

const { path: directory, write } = makeTestDirectory();

const NETWORK = `
nodes: [ann, bob, cid, dan]
topology: line
links: { delay: 20 ms }
workload: { from: ann, once: 0 }
`;

const file = (name: string, text = NETWORK): string => write(name, text);

async function diff(
  ...argv: readonly string[]
): Promise<{ readonly status: number; readonly out: string; readonly err: string }> {
  const { status, io } = await run('network', 'diff', ...argv);
  return { status, out: io.stdout, err: io.stderr };
}

describe('peerster network diff', () => {
  test('network diff exits with status 0 for identical runs and prints the same digest as network run', async () => {
    const path = file('same.yaml');
    const { status, out, err } = await diff(
      path,
      file('copy.yaml', `${NETWORK}strategy: tree\nsettings: { coin: 0.3 }`),
      '--seed',
      '7',
    );
    expect([status, err]).toEqual([0, expect.stringMatching(/^note: .*coin/)]);
    const { io } = await run('network', 'run', path, '--seed', '7', '--digest');
    expect(io.stdout).toContain(/The runs are identical: 4 nodes, [\d.]+ s, digest (\w{64})\n/.exec(out)?.[1]);
  });

  test('network diff prints the output shown in docs/guides/debug-runs.md', async () => {
    const page = readFileSync(join(ROOT, 'docs/guides/debug-runs.md'), 'utf8').split(
      '## Find where two runs diverge',
    )[1] as string;
    const find = (pattern: RegExp) => pattern.exec(page)?.[1] as string;
    const whole = find(/```yaml\n(.*?)```/s);
    const cut = `${whole}${find(/`(timeline: .*?)`/)}\n`;
    const { out } = await diff(file('whole.yaml', whole), file('cut.yaml', cut));
    expect(out.replaceAll(`${directory}/`, '')).toBe(find(/^\$ peerster network diff whole.yaml cut.yaml\n(.*?)```/ms));
  });

  test('network diff shows the node, time and datagram at which a link failure makes the runs diverge', async () => {
    const cut = `${NETWORK}timeline: [{ at: 10 ms, linkFailure: all, on: { between: [bob, cid] }, for: 1 s }]\n`;
    const json = join(directory, 'cut.json');
    const { status, out } = await diff(file('whole.yaml'), file('cut.yaml', cut), '--json', json);
    expect(status).toBe(1);
    // ann publishes after the 1 s warm-up. bob receives the rumor 20 ms later, and in run B his datagram to cid is
    // lost.
    expect(out).toMatch(/\nThe runs diverge at 1\.040 s, on node cid:\n/);
    expect(out).toMatch(/\nA {2}1\.040 s {2}cid receives .*origin "ann", id 1, .* from bob\n/);
    expect(out).toContain('bob sent this datagram in both runs, so the link to cid caused the difference.');
    expect(out).toMatch(/\nLater differences: [123] of the other 3 nodes diverged, .*\n[AB] {2}1\.\d+ s {2}(bob|dan) /);
    const { differences, a, b } = JSON.parse(readFileSync(json, 'utf8')) as Record<
      'differences' | 'a' | 'b',
      { readonly [key: string]: unknown }
    >;
    expect(differences[0]).toMatchObject({ node: 'cid', at: 1_040 });
    expect((differences[0] as { a: unknown[] }).a[0]).toMatchObject({ at: 1_040, kind: 'got', peer: 'bob' });
    expect(a['digest']).not.toBe(b['digest']);
  });

  test.each([
    ['two seeds', ['--seed', '1,2'], '--seed 1', '--seed 2'],
    ['two strategies', ['--strategy', 'tree,mongering'], '--strategy tree', '--strategy mongering'],
    ['two packet loss rates', ['--set', 'loss=0,50%'], '--set loss=0', '--set loss=50%'],
  ])('network diff compares two runs of the same file with %s', async (_, flags, a, b) => {
    const { status, out } = await diff(file('one.yaml'), ...flags);
    expect(status).toBe(1);
    const [first, second] = out.split('\n') as [string, string];
    expect([first, second]).toEqual([expect.stringContaining(a), expect.stringContaining(b)]);
    expect(out).toMatch(/\nThe runs diverge (at \d+\.\d{3} s|from the start), on node \w+:\n/);
  });

  test('if both runs receive a datagram but only one replies, network diff reports the reply as the first difference', async () => {
    write(
      'answers.mjs',
      `export const parameters = { answers: false };
export default (node) => {
  node.every(1_000, () => { if (node.name !== 'b') for (const peer of node.peers) node.sendMessage(new Uint8Array([1]), peer); });
  return { onMessage: (_, from) => void (node.parameters.answers && node.name === 'b' && node.sendMessage(new Uint8Array([2]), from)) };
};`,
    );
    const text =
      'nodes: [a, b, c]\ntopology: line\nstrategy: { module: ./answers.mjs }\nlinks: { delay: 20 ms }\nend: 3 s\n';
    const { out } = await diff(file('answers.yaml', text), '--set', 'strategy.parameters.answers=false,true');
    expect(/^[AB] {2}\d.*$/m.exec(out)?.[0]).toMatch(
      /^B {2}1\.020 s {2}b sends strategy_message .* content 02 } to a$/,
    );
    expect(out).not.toContain('caused the difference');
  });

  test('network diff points out when the seeds of the two runs generate different random topologies', async () => {
    const random = file('random.yaml', 'nodes: 12\ntopology: regular:4\nworkload: { from: n1, once: 0 }\n');
    const remark = /^The links also differ because a random topology/m;
    expect((await diff(random, '--seed', '1,2')).out).toMatch(remark);
    expect((await diff(random, '--seed', '1', '--set', 'loss=0,50%')).out).not.toMatch(remark);
    expect((await diff(file('fixed.yaml'), '--seed', '1,2')).out).not.toMatch(remark);
  });

  test('network diff exits with status 2 instead of 1 if the JSON output cannot be written', async () => {
    const path = file('unwritten.yaml');
    expect((await diff(path, path, '--json', join(directory, 'nowhere', 'diff.json'))).status).toBe(2);
  });

  test("network diff includes --engine emulated in the reproduction commands if it overrides the file's engine", async () => {
    const { out } = await diff(
      file('local.yaml', `${NETWORK}engine: local\n`),
      '--seed',
      '1,2',
      '--engine',
      'emulated',
    );
    expect(out).toMatch(
      /^A {2}peerster network run \S+ --seed 1 --engine emulated\nB {2}.* --seed 2 --engine emulated\n/,
    );
  });

  test.each([
    [
      'two runs with identical inputs',
      [],
      /runs A and B have identical inputs; specify a second file, or two values for an option, for example --seed 1,2/,
    ],
    ['three seeds', ['--seed', '1,2,3'], /two comma-separated values/],
    [
      'a real-time engine',
      ['--seed', '1,2', '--engine', 'local'],
      /the local engine is not deterministic; add --engine emulated, or compare packet captures/,
    ],
    ['a missing network file', ['nothing.yaml'], /cannot read nothing\.yaml: no such file/],
    ['an unknown setting', ['--seed', '1,2', '--set', 'coyn=1'], /coyn/],
  ])('network diff exits with status 2 for %s', async (_, flags, reason) => {
    const { status, out, err } = await diff(file('refused.yaml'), ...flags);
    expect([status, out]).toEqual([2, '']);
    expect(err).toMatch(reason);
  });
});
