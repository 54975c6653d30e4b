// Runs networks of nodes that implement the protocol that the EPFL course (CS-438) has used since 2021.

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { runScenarioRepeatedly } from '../../../src/testbed/runner/run-all.js';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const { write } = makeTestDirectory();

/**
 * Runs a network of test/fixtures/json-node nodes with the given bug enabled, and returns the program failures and the
 * failed assertions. If `fault` is empty, n1 runs Peerster's reference node instead.
 */
async function runNetwork(fault: string, network: string, nodes = '"*"'): Promise<readonly string[]> {
  const node = readFileSync(join(ROOT, 'test/fixtures/json-node/main.mjs'), 'utf8');
  const path = write(`${fault}/main.mjs`, node.replace("FAULT = ''", `FAULT = '${fault}'`));
  // The client timeout is shorter than a search takes, to check that a slow search response is not reported as a
  // failure.
  const own = `- { nodes: [${nodes}], directory: ${dirname(path)}, limits: { client: 3 s } }`;
  const reference =
    fault === '' ? `- { nodes: [n1], interface: http, node: ${process.execPath} ${PROGRAM} course }` : '';
  const scenario = parseNetworkFile(`profile: 2021\nprograms:\n${own}\n${reference}\n${network}`, 'network.yaml');
  const { runs } = await runScenarioRepeatedly(scenario, { engine: 'processes', seed: 1, runs: 1 });
  return runs.flatMap(({ assertionResults, result }) => [
    ...result.failures,
    ...assertionResults.flatMap(({ assertion, passed, measured }) => (passed ? [] : `${assertion}: ${measured}`)),
  ]);
}

/** Messages that are published during the partition can reach the other side only through anti-entropy. */
const GOSSIP = `
nodes: 4
topology: line
links: { loss: 20% }
workload: { every: 100 ms, messages: 10 }
timeline: { at: 200 ms, partition: [[n1, n2], "*"], for: 1 s }
assert: [inOrder, noneLost, { maxHops: { atLeast: 3 } }]
`;

/** A link failure drops the response to the first file request. */
const FILES = `
nodes: 2
topology: line
workload: { once: 0, from: n1, files: true }
timeline: { at: 3500 ms, linkFailure: all, on: { outOf: n1 }, for: 6 s }
assert: noneLost
`;

const ONE_MESSAGE = 'nodes: 2\ntopology: line\nworkload: { once: 0, from: n1 }\ntimeout: 10 min\n';

test.concurrent.each([
  ['deliver every message exactly once despite 20% packet loss', '', GOSSIP, []],
  ['transfer a file despite a lost response', '', `${FILES}timeout: 60 s`, []],
  [
    'fail the ordering assertion if they process a rumor twice',
    'counts-twice',
    GOSSIP,
    [expect.stringMatching('^delivered in order without duplicates')],
  ],
  [
    'fail to transfer a file if they ignore repeated requests',
    'answers-once',
    `${FILES}timeout: 20 s`,
    [expect.stringMatching('^no messages lost: .*; n2: .* /datasharing/')],
  ],
  [
    'have a rejected download reported with the request and the response',
    'rejects-downloads',
    'nodes: 2\ntopology: line\nworkload: { once: 0, from: n1, files: true }\nassert: noneLost\ntimeout: 10 s',
    [
      expect.stringMatching(
        /n2: GET \/datasharing\/download\?key=\w+ returned status 400 with body missing parameter "hash"$/,
      ),
    ],
  ],
  [
    'are not flooded with searches if they answer at once',
    'never-searches',
    'nodes: 2\ntopology: line\nworkload: { once: 0, from: n1, files: true }\nassert: noneLost\ntimeout: 5 s',
    [expect.stringContaining('which does not list the file')],
  ],
  [
    'fail the run if they return a malformed response',
    'lists-null',
    ONE_MESSAGE,
    [expect.stringContaining('GET /registry/messages returned status 200 with body [null], which is not a list')],
  ],
  [
    'fail the run if they panic',
    'panics',
    ONE_MESSAGE,
    [
      expect.stringMatching(
        '^n1: POST /messaging/broadcast with body .*"chat".* got no response: the handler crashed: to be impl',
      ),
    ],
  ],
])('nodes that use the 2021 protocol %s', async (_, fault, network, failures) => {
  expect(await runNetwork(fault, network)).toEqual(failures);
});

test.concurrent('a panic during the start of a 2021-protocol node is reported with its message', async () => {
  const outcome = await runNetwork('panics-at-start', ONE_MESSAGE).catch((error: unknown) => error);
  expect(String(outcome)).toContain('the handler crashed: to be impl');
});

test('the testbed rejects a network that mixes 2021-protocol nodes with regular Peerster nodes', async () => {
  await expect(runNetwork('alone', GOSSIP, 'n1')).rejects.toThrow('cannot mix protocols in one network');
});
