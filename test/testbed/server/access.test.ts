// Tests access control on the network server.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Metadata, Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { NetworkEngine, NewNode, ProgramInterface } from '../../../src/gen/peerster/v1alpha/network.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { EMPTY_SCENARIO } from '../../../src/testbed/scenario/scenario.js';
import { sharePathRequests } from '../../api/sharing.js';
import { callError } from '../../api/test-server.js';
import { ROOT } from '../../architecture/sources.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { externalLineRequest, networkRequest, STDIO_NODE, startTestServer } from './test-server.js';

const { write } = makeTestDirectory();
const tokenFile = write('tokens', 'write of-a-student\nadmin of-the-teacher\n');

const as = (token: string) => ({ metadata: Metadata({ authorization: `Bearer ${token}` }) });

test('running external programs or custom strategies on the server requires the admin scope', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestServer({ tokenFile, programs: { allowsPrograms: true, allowsStrategies: true } });
  await networks.createNetwork(networkRequest('line', 2, { name: 'mine' }), as('of-a-student'));
  const program = { node: '/none/Peerster -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}' };
  const files = { 'flood.ts': readFileSync(join(ROOT, 'examples/strategies/flood.ts')) };
  const withStrategy = {
    shape: { $case: 'networkFile' as const, value: 'nodes: 2\ntopology: line\nstrategy: flood.ts\n' },
    files,
  };
  const listed = {
    $case: 'networkFile' as const,
    value: `nodes: 2\ntopology: line\nprograms: { node: "${program.node}" }\n`,
  };
  for (const call of [
    (token: string) =>
      networks.createNetwork(
        { ...networkRequest('line', 2), engine: NetworkEngine.NETWORK_ENGINE_PROCESSES, program },
        as(token),
      ),
    (token: string) => networks.createNetwork({ shape: listed }, as(token)),
    (token: string) => networks.addNodes({ network: 'mine', nodes: [{ name: 'n9', program }] }, as(token)),
    (token: string) => networks.createNetwork({ ...withStrategy, name: `of ${token}` }, as(token)),
  ]) {
    expect(await callError(call('of-a-student'))).toMatchObject({
      message: expect.stringMatching(
        /^(starting a program|running a custom strategy) requires the admin scope, but the caller has the write scope$/,
      ),
      code: Status.PERMISSION_DENIED,
    });
    const answer = await call('of-the-teacher').then(
      () => undefined,
      (error: { code: Status }) => error.code,
    );
    expect(answer).not.toBe(Status.PERMISSION_DENIED);
  }
  expect(await callError(networks.listNetworks({}))).toMatchObject({ code: Status.UNAUTHENTICATED });
});

test("the caller's scope is enforced when a call is forwarded to a node in another process", async () => {
  const network = await openNetwork({
    ...EMPTY_SCENARIO,
    engine: 'local',
    seed: 3,
    nodes: [{ name: 'n1' }],
    topology: [],
  });
  // Hide the in-process control, so that the server must reach the node through its UIPort.
  Object.assign(network.engine, { control: () => undefined });
  const { nodes } = await startTestServer({ tokenFile, network: ['remote', network] });
  const share = (token: string) =>
    nodes({ 'peerster-node': 'n1', 'peerster-scope': 'admin', authorization: `Bearer ${token}` }).shareFile(
      sharePathRequests('none.txt'),
    );
  expect(await callError(share('of-a-student'))).toMatchObject({ reason: 'MISSING_SCOPE' });
  expect(await callError(share('of-the-teacher'))).toMatchObject({ reason: 'UNKNOWN_FILE' });
});

const { PROGRAM_INTERFACE_STDIO: stdio, PROGRAM_INTERFACE_MAELSTROM: maelstrom } = ProgramInterface;
const { NETWORK_ENGINE_EMULATED: emulated, NETWORK_ENGINE_PROCESSES: processes } = NetworkEngine;

test.each([
  [
    'an engine that does not match its interface',
    externalLineRequest(STDIO_NODE, { engine: processes }),
    /use the emulated engine instead of processes/,
  ],
  [
    'sockets on the emulated engine',
    externalLineRequest({ node: './node', directory: '/' }, { engine: emulated }),
    /use the processes engine instead of emulated/,
  ],
  [
    'an unknown interface',
    externalLineRequest({ ...STDIO_NODE, programInterface: 9 as never }),
    /invalid interface 9: must be 1 \(sockets\), 2 \(stdio\)/,
  ],
  [
    'a sandbox and sockets',
    externalLineRequest({ node: './node', directory: '/', sandboxed: true }),
    /use the STDIO interface, or .* run --sandbox/,
  ],
  [
    'a sandbox but no directory',
    externalLineRequest({ node: 'node -', programInterface: stdio, sandboxed: true }),
    /a sandboxed program requires "directory"/,
  ],
  [
    'a sandbox and in_place',
    externalLineRequest({ ...STDIO_NODE, sandboxed: true, inPlace: true }),
    /"in_place" cannot be combined with a sandbox/,
  ],
  [
    'both the Maelstrom and the course protocol',
    networkRequest('line', 2, {
      engine: processes,
      nodes: [NewNode.fromPartial({ name: 'n2', program: { node: 'cat', programInterface: maelstrom } })],
    }),
    /cannot mix protocols in one network/,
  ],
])('CreateNetwork rejects a program configuration with %s', async (_, request, reason) => {
  const { networks } = await startTestServer({ programs: { allowsPrograms: true } });
  expect((await callError(networks.createNetwork(request))).message).toMatch(reason);
  expect((await networks.listNetworks({})).networks).toEqual([]);
});
