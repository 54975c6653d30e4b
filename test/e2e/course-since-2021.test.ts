import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { runAll } from '../../src/testbed/runner/run-all.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { ROOT } from '../architecture/sources.js';
import { PROGRAM } from '../support/build.js';
import { makeTestDirectory } from '../support/test-directory.js';

const { write } = makeTestDirectory();

/** Plays a network of the small node of test/fixtures/json-node with one of its faults; without any, n1 is of this program. Returns its failures, and the assertions that it has broken. */
async function play(fault: string, network: string, nodes = '"*"'): Promise<readonly string[]> {
  const node = readFileSync(join(ROOT, 'test/fixtures/json-node/main.mjs'), 'utf8');
  const path = write(`${fault}/main.mjs`, node.replace("FAULT = ''", `FAULT = '${fault}'`));
  // Less than a search takes: a late answer to one is no mistake.
  const own = `- { nodes: [${nodes}], directory: ${dirname(path)}, limits: { client: 3 s } }`;
  const reference =
    fault === '' ? `- { nodes: [n1], interface: http, node: ${process.execPath} ${PROGRAM} course }` : '';
  const scenario = parseNetworkFile(`profile: 2021\nprograms:\n${own}\n${reference}\n${network}`, 'network.yaml');
  const { runs } = await runAll(scenario, { engine: 'processes', seed: 1, runs: 1 });
  return runs.flatMap(({ assertionResults, result }) => [
    ...result.failures,
    ...assertionResults.flatMap(({ assertion, passed }) => (passed ? [] : assertion)),
  ]);
}

/** What is published in the partition reaches the other side only by anti-entropy. */
const GOSSIP = `
nodes: 4
topology: line
links: { loss: 20% }
workload: { every: 100 ms, messages: 10 }
timeline: { at: 200 ms, partition: [[n1, n2], "*"], for: 1 s }
assert: [inOrder, noneLost, { maxHops: { atLeast: 3 } }]
`;

/** The answer to the first request is lost. */
const FILES = `
nodes: 2
topology: line
workload: { once: 0, from: n1, files: true }
timeline: { at: 3500 ms, linkFailure: all, on: { outOf: n1 }, for: 6 s }
assert: noneLost
`;

const TEXT = 'nodes: 2\ntopology: line\nworkload: { once: 0, from: n1 }\ntimeout: 10 min\n';

test.concurrent.each([
  ['bring every text everywhere once, over links that lose a fifth', '', GOSSIP, []],
  ['bring files though an answer is lost', '', `${FILES}timeout: 60 s`, []],
  ['break the order if they process a rumor twice', 'counts-twice', GOSSIP, ['delivered in order without duplicates']],
  [
    'lack a file if they answer a repeated request only once',
    'answers-once',
    `${FILES}timeout: 20 s`,
    ['no messages lost'],
  ],
  [
    'are to blame for an answer that cannot be read',
    'lists-null',
    TEXT,
    [expect.stringContaining('not a list of messages: [null]')],
  ],
  [
    'are to blame for a panic',
    'panics',
    TEXT,
    [expect.stringMatching('^n1: no response to /messaging/broadcast: panic: to be impl')],
  ],
])('nodes of the course since 2021 %s', async (_, fault, network, broken) => {
  expect(await play(fault, network)).toEqual(broken);
});

test('they do not stand beside nodes of this program, which they would not understand', async () => {
  await expect(play('alone', GOSSIP, 'n1')).rejects.toThrow('cannot mix protocols in one network');
});
