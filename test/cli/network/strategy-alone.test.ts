// Tests that experiments measure a custom strategy without anti-entropy, unless the user sets its interval.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { makeTestDirectory, newDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { write } = makeTestDirectory();
const EMPTY = write('empty.mjs', 'export default () => ({});');
const CUSTOM = 'strategy: ./empty.mjs';

const fileWith = (keys: string, assertion = 'noneLost') =>
  write('network.yaml', `nodes: 3\ntopology: line\nworkload: { from: n1, once: 0 }\nassert: ${assertion}\n${keys}`);

describe('anti-entropy with a custom strategy', { tags: ['slow'] }, () => {
  test.for([
    [CUSTOM, [], 'off', 1],
    ['', ['--strategy', EMPTY], 'off', 1],
    ['', ['--set', `strategy=${EMPTY}`], 'off', 1],
    [CUSTOM, ['--set', 'antiEntropy=1s'], 'on', 0],
    [`${CUSTOM}\nsettings: { antiEntropy: 1 s }`, [], 'on', 0],
    [`${CUSTOM}\noverrides: { nodes: n1, settings: { antiEntropy: 1 s } }`, [], 'partly on', 1],
    [CUSTOM, ['--set', 'profile=2019'], 'off', 1],
    ['profile: 2018', ['--strategy', EMPTY], 'off', 1],
    [`${CUSTOM}\nprofile: 2018`, ['--set', 'antiEntropy=1s'], 'on', 0],
    ['profile: 2018', [], 'on', 0],
    [CUSTOM, ['--strategy', 'tree'], 'on', 0],
    [`overrides: { nodes: n2, ${CUSTOM} }`, [], 'on', 0],
  ] as const)('network run with %j and %j has anti-entropy %s', async ([keys, flags, state, expected]) => {
    const page = join(newDirectory(), 'report.html');
    const { status, io } = await run('network', 'run', fileWith(keys), '--html', page, ...flags);
    expect([status, io.stdout.split('\n')[0]]).toEqual([expected, expect.stringContaining(`anti-entropy ${state},`)]);
    expect(readFileSync(page, 'utf8')).toContain(`anti-entropy ${state} ·`);
  });

  test('a comparison turns it off for all strategies, and for the commands that repeat one of them', async () => {
    const { io } = await run(
      'network',
      'run',
      fileWith('links: { loss: 100% }'),
      '--json',
      '--compare',
      `tree,${EMPTY}`,
    );
    const { provenance, strategies } = JSON.parse(io.stdout);
    expect(provenance.settings.antiEntropy).toBe(0);
    const alone = await run('network', 'run', fileWith('links: { loss: 100% }'), '--json', '--set', 'antiEntropy=0');
    expect(strategies[0].summary).toEqual(JSON.parse(alone.io.stdout).summary);
    for (const command of ['run', 'shrink'])
      expect(io.stderr).toMatch(new RegExp(`peerster network ${command} .* --strategy tree --set antiEntropy=0$`, 'm'));
    expect(io.stderr).not.toContain('in a browser');
  });

  test('a strategy that delivers nothing wins no row of a comparison', async () => {
    const { io } = await run('network', 'run', fileWith(''), '--compare', `tree,${EMPTY}`);
    expect(io.stdout).toMatch(/^max packets per node +\d+ \* +0$/m);
  });

  test('a sweep turns it off for all strategies, unless the sweep varies it', async () => {
    const [alone, varied] = [newDirectory(), newDirectory()];
    const sweep = (directory: string, ...flags: string[]) =>
      run('network', 'sweep', fileWith(CUSTOM), '--runs=1', '--output-dir', directory, ...flags);
    expect((await sweep(alone, '--vary=strategy=tree,./empty.mjs', '--vary=loss=100%,0')).io.stderr).toContain(
      'anti-entropy off',
    );
    const merged = await run('network', 'sweep', 'merge', alone);
    expect(merged.io.stdout).toMatch(/4 runs, 3 failed; .* --set antiEntropy=0 --set strategy=tree /);
    expect(readFileSync(join(alone, 'sweep.html'), 'utf8')).toContain('anti-entropy off');
    const { io } = await sweep(varied, '--vary=antiEntropy=1s,0');
    expect(io.stderr).toContain('anti-entropy partly on');
    expect(io.stdout).toMatch(/2 runs, 1 failed; .* emulated --set antiEntropy=0$/m);
  });

  test.for([
    ['', 'noneLost'],
    ['profile: 2018', 'noneLost'],
    ['settings: { antiEntropy: 1 s }', '{ packetsPerDelivery: { atMost: 0.5 } }'],
  ] as const)('the file that network shrink writes for %j fails too', async ([keys, assertion]) => {
    const output = join(newDirectory(), 'small.yaml');
    await run('network', 'shrink', fileWith(`${CUSTOM}\n${keys}`, assertion), '--output', output);
    const { status, io } = await run('network', 'run', output);
    const state = keys.includes('antiEntropy') ? 'on' : 'off';
    expect([status, io.stdout]).toEqual([1, expect.stringContaining(`anti-entropy ${state},`)]);
  });
});
