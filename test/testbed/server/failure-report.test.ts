// Tests the report that GetFailureReport builds for failed tests.

import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { externalLineRequest, STDIO_NODE, startTestNetwork, startTestServer } from './test-server.js';

async function runFile(file: string, ms: number) {
  const { networks } = await startTestServer();
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file }, seed: 1n, digest: true });
  await networks.advance({ duration: toDuration(ms) });
  return { networks, text: (await networks.getFailureReport({})).text };
}

const CLUSTER = 'nodes: 4\njoin: [n1]\nwarmUp: 1 s\ntimeline: [{ at: 5 s, crash: n4 }]';

test('the failure report has one line for the initial join and one for a failure that all nodes observe', async () => {
  const { text } = await runFile(CLUSTER, 60_000);
  expect(text).toMatch(
    /timeline:\n.*initial join.*\n +6.000 s {2}killed: n4\n.*n4 unreachable, seen by n1, n2, n3.*\n +60.000 s {2}test failed/,
  );
});

test('the failure report omits membership and convergence as long as all messages are best-effort', async () => {
  const { networks, node } = await startTestServer();
  await networks.createNetwork({ shape: { $case: 'networkFile', value: 'nodes: 3\njoin: [n1]' }, seed: 1n });
  await networks.awaitConverged({});
  await node('n1').sendMessage({ text: 'vote', destination: 'n2', bestEffort: true });
  await networks.advance({ duration: toDuration(100) });
  await networks.crashNodes({ nodes: { names: ['n3'] } });
  await networks.advance({ duration: toDuration(10_000) });
  await networks.addFaults({ faults: [{ kind: { $case: 'linkFailure', value: {} } }] });
  await networks.restartNodes({ nodes: { names: ['n3'] } });
  const { text } = await networks.getFailureReport({});
  expect(text).toMatch(/n1 sends best-effort to n2: vote\n.*killed: n3/);
  expect(text).not.toMatch(/member|converged/);

  await node('n1').sendMessage({ text: 'news' });
  expect((await networks.getFailureReport({})).text).toMatch(/members: n3 unreachable[^]*not converged:/);
});

test('requesting a failure report does not change an emulated run', async () => {
  const [interrupted, whole] = [await runFile(CLUSTER, 6_000), await runFile(CLUSTER, 20_000)];
  await interrupted.networks.advance({ duration: toDuration(14_000) });
  expect((await interrupted.networks.getReport({})).digest).toBe((await whole.networks.getReport({})).digest);
});

test('thousands of heartbeats displace neither a fault nor a rare message from the failure report', {
  tags: ['slow'],
}, async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  await networks.addFaults({ faults: [{ kind: { $case: 'linkFailure', value: {} }, duration: toDuration(2_000) }] });
  await node('n1').sendMessage({ text: 'I am the\nleader' });
  for (let batch = 0; batch < 25; batch++) {
    const texts = Array.from({ length: 100 }, (_, at) => `heartbeat ${batch * 100 + at}`);
    await node('n1').batchSendMessages({ texts });
  }
  await networks.awaitConverged({});
  const { text } = await networks.getFailureReport({});
  expect(text).toContain('2.000 s  healed linkFailure-1: link failure on all links');
  expect(text).toContain('n1 sends I am the\\x0aleader  (reached n2 up to ');
  expect(text).toContain('n1 sends heartbeat 2499');
  const similar = [...text.matchAll(/after (\d+) similar/g)].reduce((sum, [, count]) => sum + Number(count), 0);
  expect(text).toMatch(new RegExp(`omitted: 2,?${similar - 2_000} messages`));
  expect(text.split('\n').length).toBeLessThan(20);
});

test.each([NetworkEngine.NETWORK_ENGINE_EMULATED, NetworkEngine.NETWORK_ENGINE_LOCAL])(
  'the failure report shows the public and private messages of a killed node on engine %s',
  async (engine) => {
    const { networks, node } = await startTestNetwork('line', 2, { engine });
    await node('n1').sendMessage({ text: 'hello' });
    await networks.awaitConverged({});
    await node('n2').sendMessage({ text: 'psst', destination: 'n1' });
    await node('n2').sendMessage({ text: 'bye' });
    await networks.awaitConverged({});
    await networks.crashNodes({ nodes: { names: ['n2'] } });
    const { text } = await networks.getFailureReport({});
    expect(text).toContain('n2 sends privately to n1: psst');
    expect(text).toMatch(/n1 sends hello.*n2 sends bye.*killed: n2/s);
  },
);

test('the failure report includes the messages and the last output of external programs', {
  tags: ['slow'],
}, async () => {
  const { networks, node } = await startTestServer({ programs: { allowsPrograms: true } });
  await networks.createNetwork(externalLineRequest(STDIO_NODE));
  await node('n1').sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
  expect((await networks.getFailureReport({})).text).toMatch(
    /n1 sends hello.*last output of n1:.* s {2}RUMOR origin n1 from its client/s,
  );
});
