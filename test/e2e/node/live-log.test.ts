// Runs every command that is documented as safe on a running node beside a node that stores messages as fast as it
// can, while retention deletes its oldest segments. PEERSTER_SEEDS sets the number of rounds.

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, assert, beforeAll, describe, expect, test, vi } from 'vitest';
import { connect } from '../../../clients/typescript/src/connect.js';
import { seeds } from '../../support/seeds.js';
import { makeTestDirectory, newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const TEXT = 'x'.repeat(2_000);
const TIMEOUT = { timeout: 30_000 };

const programs = new TestProcesses();
afterAll(() => programs.killAll());

const segmentsOf = (data: string): number[] => readdirSync(join(data, 'log')).map((name) => Number.parseInt(name, 10));

/** Waits until retention has deleted all segments that the log has now. */
async function awaitTurnover(data: string): Promise<void> {
  const newest = Math.max(...segmentsOf(data));
  await vi.waitUntil(() => Math.min(...segmentsOf(data)) > newest, TIMEOUT);
}

/** Expects the lines of `log export` to be an unbroken sequence of the test's messages. */
function expectUnbroken(lines: readonly string[]): void {
  const messages = lines.map((line) => JSON.parse(line) as { id: number; text: string });
  expect(messages.length).toBeGreaterThan(100);
  expect(messages.find(({ id, text }, at) => id !== (messages[0]?.id ?? 0) + at || text !== TEXT)).toBeUndefined();
}

/** Runs a command, expects it to succeed without a warning, and returns its output. */
async function succeed(...argv: string[]): Promise<readonly string[]> {
  const { status, lines, errorLines } = await programs.runToEnd(...argv);
  expect({ status, errorLines }, argv.join(' ')).toEqual({ status: 0, errorLines: [] });
  return lines;
}

/** The check of each command, by the command's name. */
const CHECKS: Readonly<Record<string, (data: string) => Promise<void>>> = {
  'log check': async (data) => expect((await succeed('log', 'check', data)).at(-1)).toContain('The log is intact'),
  'log export': async (data) => {
    // A slow consumer, such as a pager, stalls the command in the middle of the log.
    const command = programs.start(['log', 'export', data]);
    const output = command.child.stdout as NodeJS.ReadableStream;
    await Promise.race([once(output, 'data'), command.exited]);
    output.pause();
    await awaitTurnover(data).finally(() => output.resume());
    expect({ status: await command.exited, stderr: command.stderr }).toEqual({ status: 0, stderr: '' });
    expectUnbroken(command.lines);
  },
  'log backup': async (data) => {
    const backup = join(newDirectory(), 'backup');
    await succeed('log', 'backup', data, backup);
    expectUnbroken(await succeed('log', 'export', backup));
  },
};

test('every command whose help calls it safe on a running node has a check', () => {
  const pages = readdirSync('docs/reference/cli').map((name) => readFileSync(join('docs/reference/cli', name), 'utf8'));
  const entries = pages.join('').matchAll(/^- \[`peerster ([\w -]+)`\].*safe to use while the node is running/gim);
  expect(new Set(Array.from(entries, ([, name]) => name))).toEqual(new Set(Object.keys(CHECKS)));
});

// Small segments are replaced more often, and large segments take longer to read.
describe.each([
  ['--retention-size=1MB', '--sync=interval'],
  ['--retention-size=16MB', '--sync=always'],
])('beside a node under load with %s %s', (...flags) => {
  const { path: data } = makeTestDirectory();

  beforeAll(async () => {
    const peer = await programs.node('--name=peer');
    const node = await programs.node(`--data=${data}`, `--peers=${peer.info.gossipAddress}`, ...flags);
    const connection = connect(node.info.uiAddress);
    let isLoading = true;
    const load = async (): Promise<void> => {
      while (isLoading) await connection.node.batchSendMessages({ texts: Array.from({ length: 50 }, () => TEXT) });
    };
    await connection.node.sendMessage({ text: TEXT });
    const loading = load();
    await awaitTurnover(data);
    return async () => {
      isLoading = false;
      await loading;
      connection.close();
      assert.deepEqual(await Promise.all([node.stop(), peer.stop()]), [0, 0], node.stderr);
    };
  });

  test.each(Object.entries(CHECKS))('%s reads a consistent log', async (_, check) => {
    for (const _round of seeds(3)) await check(data);
  });
});
