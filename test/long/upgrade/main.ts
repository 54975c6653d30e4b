// The upgrade check (N10 and N11 in docs/reference/extensions.md), modeled on the release upgrade tests of etcd.
//
// Three nodes start with the other program. The check replaces the program of one node at a time with this build, and
// then with the other program again. Every node publishes, sends private messages and is watched throughout. After each
// replacement, the check exercises every pair of nodes in both directions.
//
// It does so with plain nodes and with an encrypted cluster, publishes with `min_replicas`, and fails in these cases:
// - With any mix of the two programs, a wait for three replicas, a private message or a search fails.
// - A private message that a node has accepted does not arrive, even if its destination was down.
// - After a restart, a resume token is invalid, a retry does not return the original ID, or a listing differs from the
//   watch.
// - After the upgrade or after the downgrade, a watcher has missed, repeated or reordered a message.
// - A node logs damage or data loss, or exits with an error.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { MemberState, type NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { FLOW_PREFIX, listAllMessages, UpgradeNode } from './upgrade-node.js';

const NODE_COUNT = 3;
/** Number of messages that each running node publishes while a node is down, and again with each mix of programs. */
const MESSAGES_PER_PHASE = 100;
/** Time after which a step counts as stuck. A step normally takes a few seconds. */
const STEP_TIMEOUT_MS = 60_000;

interface UpgradeOptions {
  /** Paths of the two programs. */
  readonly current: string;
  readonly other: string;
  readonly isCluster: boolean;
}

/** Kills the nodes and rejects at the first failure. Some waits then never end, so the caller must call `process.exit`. */
export async function checkUpgrade({ current, other, isCluster }: UpgradeOptions): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-upgrade-'));
  let fail: (problem: string) => void;
  const failed = new Promise<never>((_, reject) => (fail = (problem) => reject(new Error(problem))));
  const addresses = (await freePorts(NODE_COUNT)).map((port) => `127.0.0.1:${port}`);
  if (isCluster)
    execFileSync(process.execPath, [other, 'cluster-key', 'create', 'key'], { cwd: directory, stdio: 'pipe' });
  const nodes = addresses.map((address, index) => {
    const links = isCluster
      ? [`--join=${addresses.join()}`, '--cluster-key=key']
      : [`--peers=${addresses.filter((each) => each !== address).join()}`];
    return new UpgradeNode(`n${index + 1}`, directory, [`--gossip-addr=${address}`, '--shared=.', ...links], fail);
  });
  const othersOf = (node: UpgradeNode): UpgradeNode[] => nodes.filter((each) => each !== node);

  /** Runs a step on several nodes at once. */
  async function step(name: string, act: (node: UpgradeNode) => Promise<void>, targets = nodes): Promise<void> {
    const timer = setTimeout(fail, STEP_TIMEOUT_MS, `timed out after ${STEP_TIMEOUT_MS / 1_000} s`);
    try {
      await Promise.race([failed, Promise.all(targets.map(act))]);
    } catch (error) {
      for (const node of nodes) node.kill();
      throw new Error(`the step "${name}" failed: ${(error as Error).message}\nThe logs and data are in ${directory}`, {
        cause: error,
      });
    } finally {
      clearTimeout(timer);
    }
  }

  async function exercise(): Promise<void> {
    if (isCluster) await step('list all members as alive', awaitMembers);
    await step('publish', awaitLoad);
    await step('replicate to all nodes', replicateToAll);
    await step('send private messages', (node) => sendPrivately(node, othersOf(node)));
    await step('receive the accepted private messages', (node) => awaitPrivateMessages(node, nodes));
    await step('search', (node) => search(node, othersOf(node)));
    await step('list the log', checkListing);
  }

  console.log(`      start all nodes with ${other}`);
  await step('start', (node) => node.start(other));
  await step('share a file', (node) => shareFile(node, directory));
  for (const [direction, program] of Object.entries({ upgrade: current, downgrade: other })) {
    for (const node of nodes) node.startPublishing(othersOf(node));
    await exercise();
    for (const node of nodes) {
      console.log(`      ${direction} ${node.name}`);
      await step('stop', () => node.stop(), [node]);
      await step('publish while a node is down', awaitLoad, othersOf(node));
      await step('restart', () => node.start(program), [node]);
      await step('retry earlier requests', checkRetries, [node]);
      node.startPublishing(othersOf(node));
      await exercise();
    }
    // Check each direction separately, because a release with a new data format cannot be downgraded.
    await step('stop publishing', (node) => node.stopPublishing());
    await step('receive the accepted private messages', (node) => awaitPrivateMessages(node, nodes));
    await step('deliver every message once and in order', (node) => checkDelivery(node, nodes));
    console.log(`      every watcher received all ${nodes.flatMap((node) => node.acknowledged).length} messages`);
    console.log(`      all ${nodes.flatMap((node) => node.sentPrivately).length} private messages have arrived`);
  }
  await step('stop', (node) => node.stop());
  rmSync(directory, { recursive: true });
}

async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await sleep(20);
}

function awaitMembers({ api }: UpgradeNode): Promise<void> {
  const filter = { states: [MemberState.MEMBER_STATE_ALIVE] };
  return until(async () => (await api.listMembers({ filter })).members.length === NODE_COUNT);
}

function awaitLoad({ acknowledged }: UpgradeNode): Promise<void> {
  const target = acknowledged.length + MESSAGES_PER_PHASE;
  return until(() => acknowledged.length >= target);
}

async function replicateToAll(node: UpgradeNode): Promise<void> {
  for (const request of node.createRequests()) await node.send(request, NODE_COUNT);
}

async function sendPrivately(sender: UpgradeNode, recipients: readonly UpgradeNode[]): Promise<void> {
  for (const { name, watched } of recipients) {
    const text = `from ${sender.name} to ${name} after ${sender.acknowledged.length} messages`;
    await sender.api.sendMessage({ text, destination: name });
    await until(() => watched.some((entry) => entry.text === text));
  }
}

function awaitPrivateMessages({ name, watched }: UpgradeNode, senders: readonly UpgradeNode[]): Promise<void> {
  const expected = senders.flatMap((node) => node.sentPrivately).filter(({ destination }) => destination === name);
  return until(() => {
    const texts = new Set(watched.map(({ text }) => text));
    return expected.every(({ text }) => texts.has(text));
  });
}

async function shareFile({ name, api }: UpgradeNode, directory: string): Promise<void> {
  const path = `${name}.txt`;
  writeFileSync(join(directory, path), name);
  async function* requests() {
    yield { content: { $case: 'path', value: path } } as const;
  }
  await api.shareFile(requests());
}

async function search({ name, api }: UpgradeNode, providers: readonly UpgradeNode[]): Promise<void> {
  const missing = new Set(providers.map((provider) => `${provider.name}.txt`));
  for await (const { event } of api.searchFiles({ keywords: [...missing] }))
    if (event?.$case === 'found') missing.delete(event.value.fileName);
  assert.ok(missing.size === 0, `${name} did not find ${[...missing].join(' and ')}`);
}

async function checkRetries({ api, acknowledged }: UpgradeNode): Promise<void> {
  for (const { request, response } of acknowledged.slice(-MESSAGES_PER_PHASE)) {
    const { epoch, id } = await api.sendMessage(request);
    assert.ok(epoch === response.epoch && id === response.id, `the request ${request.requestId} was published again`);
  }
}

function formatEntry({ origin, epoch, id, topic, text, data }: Partial<NodeMessage>): string {
  return `${origin}@${epoch}:${id} [${topic}] ${data === undefined ? text : `bytes of ${Buffer.from(data).toString()}`}`;
}

/** Checks that the running program reads the entries that the earlier programs have delivered. */
async function checkListing(node: UpgradeNode): Promise<void> {
  const watched = node.watched.map(formatEntry);
  const listed = (await listAllMessages(node.api)).map(formatEntry);
  for (const [at, entry] of watched.entries())
    assert.ok(listed[at] === entry, `${node.name} delivered "${entry}", but lists "${listed[at]}" in its place`);
}

async function checkDelivery({ name, watched }: UpgradeNode, publishers: readonly UpgradeNode[]): Promise<void> {
  for (const { name: publisher, acknowledged } of publishers) {
    // Concurrent requests can be acknowledged out of order.
    const epochs = [...new Set(acknowledged.map(({ response }) => response.epoch))];
    const expected = acknowledged
      .map(({ request, response }) => ({ ...request, ...response }))
      .sort((a, b) => epochs.indexOf(a.epoch) - epochs.indexOf(b.epoch) || a.id - b.id)
      .map(formatEntry);
    const listReceived = (): string[] =>
      watched.filter(({ origin, destination }) => origin === publisher && destination === '').map(formatEntry);
    await until(() => listReceived().includes(expected.at(-1) as string));
    for (const [at, entry] of listReceived().entries())
      assert.ok(entry === expected[at], `${name} delivered "${entry}" instead of "${expected[at]}"`);
  }
  // Earlier releases can repeat a private message that arrives during their restart.
  const unique = watched.filter(({ text }) => !text.startsWith(FLOW_PREFIX));
  assert.ok(new Set(unique.map(formatEntry)).size === unique.length, `${name} delivered a private message twice`);
}
