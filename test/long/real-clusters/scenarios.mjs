// The scenarios that main.mjs checks and compare.mjs measures. run-scenario.mjs runs this file in new namespaces.
//
//   scenarios.mjs SCENARIO peerster|serf [FLAG]...    prints the scenario's figures as JSON
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  countUnknownMembers,
  createKey,
  PeersterMember,
  startCluster,
  startDelayedPair,
  startMembers,
  waitFor,
} from './cluster.mjs';
import { createHosts, prepareNamespaces, run } from './namespaces.mjs';

const LOOPBACK_HOSTS = Array.from({ length: 12 }, () => ({ ip: '127.0.0.1' }));
/** Time for a cluster to finish choosing neighbors and retransmitting, in milliseconds. */
const SETTLE_MS = 5_000;
/** Two periods of Serf's full state exchange, which is its least frequent background traffic. */
const IDLE_SECONDS = 60;
const CHAIN_LENGTH = 5;
const CHAIN_MS = 120_000;
/** Pause between the messages of each member during a key rotation, in milliseconds. */
const PUBLISH_INTERVAL_MS = 50;
const BATCH_SIZE = 250;
const MAX_TRANSFER_MS = 60_000;
/** Size of an encoded message beyond its payload: the origin, the ID and the publication time. */
const MESSAGE_HEADER_BYTES = 36;
/** Size of a full frame with its Ethernet, IP, UDP and encryption headers, divided by the size of its messages. */
const DATAGRAM_OVERHEAD = 1.05;
/** The range of the one-way delay on the link with jitter, in milliseconds. */
const JITTER_MS = { min: 50, max: 300 };

const SCENARIOS = {
  /**
   * Kills the only seed node while every other member publishes a message, and then stops another member gracefully.
   */
  async failure(system) {
    const [seedNode, ...members] = await startCluster(system, LOOPBACK_HOSTS);
    await Promise.all(members.map((member) => member.subscribe()));
    // The random part keeps the failure from always falling on the same phase of the members' timers.
    await sleep(SETTLE_MS + Math.random() * 2_000);
    const [detectionSeconds] = await Promise.all([
      timeReports(seedNode, 'SIGKILL', 'failed', members),
      ...members.map((member) => member.publish(`${member.name}-0`)),
    ]);
    const deliveries = await countDeliveries(members, members.length);
    const [leaver, ...rest] = members;
    // Serf leaves gracefully only on SIGINT by default. Peerster treats SIGINT and SIGTERM alike.
    const leaveSeconds = await timeReports(leaver, 'SIGINT', 'left', rest);
    return { ...deliveries, detectionSeconds, leaveSeconds, falseFailures: countFailures(members, seedNode) };
  },

  /** Measures the traffic and memory per member of an idle cluster in which every member has published. */
  async idle(system) {
    const members = await startCluster(system, LOOPBACK_HOSTS);
    for (const member of members) {
      await member.publish(`${member.name}-0`);
      if (member instanceof PeersterMember) await member.client.close();
    }
    await sleep(3 * SETTLE_MS);
    const before = readLoopbackCounters();
    await sleep(IDLE_SECONDS * 1_000);
    const after = readLoopbackCounters();
    const meanMiB = (field) =>
      members.reduce((sum, { process }) => sum + readMemoryKiB(process.pid, field), 0) / members.length / 1_024;
    return {
      packetsPerSecond: (after.packets - before.packets) / IDLE_SECONDS / members.length,
      bytesPerSecond: (after.bytes - before.bytes) / IDLE_SECONDS / members.length,
      residentMiB: meanMiB('VmRSS'),
      anonymousMiB: meanMiB('RssAnon'),
    };
  },

  /**
   * Publishes 24 MB in messages of 8 kB across a link of 25 Mbit/s. The link must be the bottleneck, and two slow cores
   * carry only about 70 Mbit/s from the client to the second node.
   */
  async burst(system) {
    useDefaultSocketBuffers();
    const [publisher, receiver] = await startCluster(system, LOOPBACK_HOSTS.slice(0, 2));
    const transfer = { count: 3_000, messageBytes: 8_000, megabitsPerSecond: 25 };
    return measureTransfer(
      transfer,
      () => receiver,
      () => publishAll(publisher, transfer),
    );
  },

  /** Lets a new member fetch 40,000 messages of 100 bytes across a link of 10 Mbit/s. */
  async joiner(system) {
    useDefaultSocketBuffers();
    const key = createKey();
    const [seedNode] = await startMembers(system, LOOPBACK_HOSTS.slice(0, 1), { key });
    const transfer = { count: 40_000, messageBytes: 100, megabitsPerSecond: 10 };
    await publishAll(seedNode, transfer);
    return measureTransfer(transfer, async () => {
      const joiner = new PeersterMember(1, LOOPBACK_HOSTS[1], {
        key,
        seedAddress: seedNode.address,
        flags: system.flags,
      });
      await joiner.started;
      return joiner;
    });
  },

  /**
   * Publishes 1 MB in messages of 500 bytes across a link with jitter, and across a link whose delay is constant at the
   * jitter's maximum. The transfers run concurrently, so that the machine's load affects them alike. Peerster only.
   */
  async jitter() {
    const { min, max } = JITTER_MS;
    const networks = [await startDelayedPair(min, max), await startDelayedPair(max, max)];
    for (const network of networks) await network.node('n1').send('hello');
    await sleep(SETTLE_MS);
    const transfer = { count: 2_000, messageBytes: 500 };
    const [varying, constant] = await Promise.all(networks.map((network) => measureDelayedTransfer(network, transfer)));
    // Closing a network removes its temporary directories.
    await Promise.all(networks.map((network) => network.close()));
    return { ...varying, constantDelaySeconds: constant.seconds, constantDelayByteRatio: constant.byteRatio };
  },

  /** Counts the failure reports among healthy hosts that each reach only the previous and the next host. */
  async chain(system) {
    // Serf does not always complete its member lists in a chain, so the scenario does not wait for them.
    const members = await startMembers(system, createChain(), { seedNodeOf: (index) => index - 1 });
    await sleep(CHAIN_MS);
    return { falseFailures: countFailures(members), unknownMembers: countUnknownMembers(members) };
  },

  /** Replaces the key in three steps, one member at a time, while all members publish. Peerster only. */
  async rotation(system) {
    const [oldKey, newKey] = [createKey(), createKey()];
    const members = /** @type {PeersterMember[]} */ (await startCluster(system, LOOPBACK_HOSTS, { key: oldKey }));
    await Promise.all(members.map((member) => member.subscribe()));
    const rotated = new AbortController();
    let published = 0;
    const publishers = members.map(async (member) => {
      while (!rotated.signal.aborted) {
        await member.publish(`${member.name}-${published++}`);
        await sleep(PUBLISH_INTERVAL_MS);
      }
    });
    for (const [step, keys] of [[oldKey, newKey], [newKey, oldKey], [newKey]].entries()) {
      for (const member of members) {
        member.installKeys(keys);
        await member.waitForLog('reloaded the cluster keys', step + 1);
      }
      // Longer than the detection time, so that a link that this step broke is reported.
      await sleep(SETTLE_MS);
    }
    rotated.abort();
    await Promise.all(publishers);
    return { ...(await countDeliveries(members, published)), falseFailures: countFailures(members) };
  },
};

/** Sends a signal to a member, and returns the seconds until the last observer reports `state`, or null on timeout. */
async function timeReports(member, signal, state, observers) {
  const signaledAt = performance.now();
  member.process.kill(signal);
  if (!(await waitFor(() => observers.every((observer) => observer.viewOf(member).state === state)))) return null;
  return (Math.max(...observers.map((observer) => observer.viewOf(member).at)) - signaledAt) / 1_000;
}

/** Waits until every message has reached all members other than its origin, and counts the distinct deliveries. */
async function countDeliveries(members, published) {
  const expected = published * (members.length - 1);
  const countAt = ({ name, messages }) => new Set(messages.filter((text) => !text.startsWith(`${name}-`))).size;
  const count = () => members.reduce((sum, member) => sum + countAt(member), 0);
  await waitFor(() => count() >= expected);
  return { deliveries: count(), expected };
}

/** Counts the failure reports of all members, except the reports about `killed`. */
function countFailures(members, killed) {
  const changes = members.flatMap((member) => member.changes);
  return changes.filter(({ name, state }) => state === 'failed' && name !== killed?.name).length;
}

/** Makes the members that start from now on behave as if `net.core.rmem_max`, which is not per namespace, had its default. */
function useDefaultSocketBuffers() {
  writeFileSync(
    '/run/default-buffers.cjs',
    `const { prototype } = require('node:dgram').Socket;
    const { setRecvBufferSize } = prototype;
    prototype.setRecvBufferSize = function (bytes) { setRecvBufferSize.call(this, Math.min(bytes, 212992)); };`,
  );
  process.env.NODE_OPTIONS = '--require=/run/default-buffers.cjs';
}

async function publishAll(member, { count, messageBytes }) {
  const batch = Array.from({ length: BATCH_SIZE }, () => 'x'.repeat(messageBytes));
  for (let sent = 0; sent < count; sent += BATCH_SIZE) await member.client.sendBatch(batch);
}

/**
 * Limits the UDP traffic on the loopback device to a rate, a queue of 64 KiB and an MTU of 1,500 bytes. Then calls
 * `prepare`, which returns the receiving member, and measures the time from `start` until that member has all messages.
 */
async function measureTransfer({ count, messageBytes, megabitsPerSecond }, prepare, start) {
  run('ip link set lo mtu 1500');
  run('tc qdisc add dev lo root handle 1: htb');
  run('tc class add dev lo parent 1: classid 1:1 htb rate 100gbit quantum 60000');
  run(`tc qdisc add dev lo parent 1:1 handle 10: tbf rate ${megabitsPerSecond}mbit burst 16kb limit 64kb`);
  run('tc filter add dev lo parent 1: protocol ip u32 match ip protocol 17 0xff flowid 1:1');
  const receiver = await prepare();
  const startedAt = performance.now();
  await start?.();
  const countReceived = async () => Math.max(0, ...Object.values(await receiver.client.versionVector()));
  while ((await countReceived()) < count && performance.now() - startedAt < MAX_TRANSFER_MS) await sleep(20);
  const seconds = (performance.now() - startedAt) / 1_000;
  const statistics = execFileSync('tc', ['-s', '-j', 'qdisc', 'show', 'dev', 'lo'], { encoding: 'utf8' });
  const { bytes, packets, drops } = JSON.parse(statistics).find(({ kind }) => kind === 'tbf');
  const necessaryBytes = count * (messageBytes + MESSAGE_HEADER_BYTES) * DATAGRAM_OVERHEAD;
  return {
    idealSeconds: (8 * necessaryBytes) / (megabitsPerSecond * 1e6),
    seconds,
    byteRatio: (bytes * (1 + drops / packets)) / necessaryBytes,
  };
}

/**
 * Measures the time until `n2` has all messages that `n1` publishes, or null after a timeout. The byte ratio is the
 * size of the datagrams of both nodes, without IP and UDP headers, divided by the size of the messages' payloads.
 */
async function measureDelayedTransfer(network, transfer) {
  const { count, messageBytes } = transfer;
  const [publisher, receiver] = network.nodes;
  const countMessages = async (node) => Math.max(0, ...Object.values(await node.versionVector()));
  const countBytes = async () =>
    (await network.report()).report.packets.reduce((sum, { totalBytes }) => sum + Number(totalBytes), 0);
  const lastId = (await countMessages(publisher)) + count;
  const isComplete = async () => (await countMessages(receiver)) >= lastId;
  const bytesBefore = await countBytes();
  const startedAt = performance.now();
  await publishAll({ client: publisher }, transfer);
  while (!(await isComplete()) && performance.now() - startedAt < MAX_TRANSFER_MS) await sleep(50);
  return {
    seconds: (await isComplete()) ? (performance.now() - startedAt) / 1_000 : null,
    byteRatio: ((await countBytes()) - bytesBefore) / (count * messageBytes),
  };
}

/** Returns the traffic in this network namespace. The bytes include IP, UDP and TCP headers, but no link layer. */
function readLoopbackCounters() {
  const [, bytes, packets] = /\blo: *(\d+) +(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8')) ?? [];
  return { bytes: Number(bytes), packets: Number(packets) };
}

function readMemoryKiB(pid, field) {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
}

/**
 * Creates hosts on one bridge. Each host maps the hosts that are not adjacent to an unused MAC address, so packets to
 * them are lost silently, as they are out of radio range. A missing route would return an error to the sender instead.
 */
function createChain() {
  const hosts = createHosts(Array.from({ length: CHAIN_LENGTH }, (_, at) => `host${at}`));
  for (const [index, { namespace }] of hosts.entries()) {
    for (const distant of hosts.filter((_, at) => Math.abs(at - index) > 1))
      run(`ip -n ${namespace} neighbor add ${distant.ip} lladdr 02:00:00:00:00:01 dev eth0 nud permanent`);
  }
  return hosts;
}

prepareNamespaces();
const [scenario, program, ...flags] = process.argv.slice(2);
console.log(JSON.stringify(await SCENARIOS[scenario]({ program, flags })));
// This is the first process of its PID namespace, so the kernel now kills all members.
process.exit(0);
