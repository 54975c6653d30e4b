// Starts encrypted clusters of Peerster or Serf processes, and records what each member reports.
//
// Both systems are observed in the same way: a member change counts from the moment at which its log line arrives.
// Ports are fixed and processes are never stopped, because each scenario has its own network and PID namespaces.
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const DIST = new URL('../../../dist/', import.meta.url);
/** @type {typeof import('../../../clients/typescript/src/index.js')} */
const { faults, Node } = await import(new URL('client.js', DIST).href);
/** @type {typeof import('../../../clients/typescript/src/testing/index.js')} */
const { startNetwork } = await import(new URL('testing.js', DIST).href);

/** Maximum time to wait for an expected event, in milliseconds. Far longer than either system needs. */
const TIMEOUT_MS = 30_000;

/** @typedef {{ program: 'peerster' | 'serf', flags: string[] }} System */
/** @typedef {{ ip: string, namespace?: string }} Host */

/** Returns a random key in the format that both systems use. */
export const createKey = () => randomBytes(32).toString('base64');

/**
 * Waits until a condition holds. Returns false after a timeout.
 *
 * @param {() => boolean} condition
 */
export async function waitFor(condition) {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!condition() && performance.now() < deadline) await sleep(20);
  return condition();
}

/** A running process. Subclasses start the program, and implement `subscribe` and `publish`. */
class Member {
  log = '';
  /** @type {{ name: string, state: string, at: number }[]} */
  changes = [];
  /**
   * The received messages of all members, including duplicates.
   *
   * @type {string[]}
   */
  messages = [];

  /**
   * @param {number} index
   * @param {Host} host
   */
  constructor(index, host) {
    this.name = `n${index}`;
    this.namespace = host.namespace;
    this.address = `${host.ip}:${5_000 + index}`;
    this.apiPort = 10_000 + index;
  }

  /**
   * @param {string[]} command
   * @param {(line: string) => void} onLine
   */
  spawn(command, onLine) {
    const [program, ...args] = this.namespace ? ['ip', 'netns', 'exec', this.namespace, ...command] : command;
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => {
        this.log += `${line}\n`;
        onLine(line);
      });
    child.on('exit', (status, signal) => {
      if (!child.killed) throw new Error(`${this.name} exited with ${status ?? signal}:\n${this.log}`);
    });
    return child;
  }

  /** Records a log line about a member. Every change other than `failed` and `left` means that the member is alive. */
  record(name, change) {
    this.changes.push({ name, state: ['failed', 'left'].includes(change) ? change : 'alive', at: performance.now() });
  }

  /** Returns the last change that this member reported for another member. */
  viewOf({ name }) {
    return this.changes.findLast((change) => change.name === name);
  }

  /** Waits for a log line that contains `text` to have appeared `count` times. */
  async waitForLog(text, count = 1) {
    if (!(await waitFor(() => this.log.split(text).length > count)))
      throw new Error(`${this.name} did not log "${text}":\n${this.log}`);
  }
}

export class PeersterMember extends Member {
  constructor(index, host, { key, seedAddress, flags }) {
    super(index, host);
    this.keyFile = `/run/${this.name}.key`;
    this.installKeys([key]);
    this.client = Node.connect(`127.0.0.1:${this.apiPort}`);
    const command = [process.execPath, fileURLToPath(new URL('peerster.cjs', DIST)), 'node', `--name=${this.name}`];
    command.push(`--gossip-addr=${this.address}`, `--ui-port=${this.apiPort}`, `--cluster-key=${this.keyFile}`);
    command.push(
      `--join=${seedAddress ?? this.address}`,
      '--output=none',
      '--log-level=info',
      '--log-format=json',
      ...flags,
    );
    this.process = this.spawn(command, (line) => {
      const { message, member } = line.startsWith('{') ? JSON.parse(line) : { message: line, member: undefined };
      if (member !== undefined && message.startsWith('member ')) this.record(member, message.split(' ')[1]);
    });
    this.started = this.waitForLog('node started');
  }

  /** Replaces the key file atomically, as docs/guides/run-a-cluster.md recommends. */
  installKeys(keys) {
    writeFileSync(`${this.keyFile}.tmp`, `${keys.join('\n')}\n`, { mode: 0o600 });
    renameSync(`${this.keyFile}.tmp`, this.keyFile);
  }

  /** Starts to record messages. */
  async subscribe() {
    const inbox = await this.client.watch();
    const read = async () => {
      for await (const { text } of inbox) this.messages.push(text);
    };
    read().catch((error) => {
      if (!this.process.killed) throw error;
    });
  }

  async publish(text) {
    await this.client.send(text);
  }
}

class SerfMember extends Member {
  constructor(index, host, { key, seedAddress, flags }) {
    super(index, host);
    this.rpcFlag = `-rpc-addr=127.0.0.1:${this.apiPort}`;
    const command = ['serf', 'agent', `-node=${this.name}`, `-bind=${this.address}`, this.rpcFlag, `-encrypt=${key}`];
    this.process = this.spawn([...command, ...(seedAddress ? [`-join=${seedAddress}`] : []), ...flags], (line) => {
      const [, change, name] = /serf: EventMember(Join|Failed|Leave): (\S+)/.exec(line) ?? [];
      if (name !== undefined) this.record(name, { Join: 'joined', Failed: 'failed', Leave: 'left' }[change]);
      const [, text] = /Received event: user-event: (\S+)/.exec(line) ?? [];
      if (text !== undefined) this.messages.push(text);
    });
    this.started = this.waitForLog('Serf agent running');
  }

  /** Does nothing, because Serf logs every message. */
  async subscribe() {}

  async publish(text) {
    await promisify(execFile)('serf', ['event', '-coalesce=false', this.rpcFlag, text]);
  }
}

/**
 * Starts one member on each host, one after another.
 *
 * @param {System} system
 * @param {Host[]} hosts
 * @param {{ key?: string, seedNodeOf?: (index: number) => number }} [options] By default, the first member is the only
 * seed node.
 */
export async function startMembers({ program, flags }, hosts, { key = createKey(), seedNodeOf = () => 0 } = {}) {
  const MemberClass = program === 'serf' ? SerfMember : PeersterMember;
  /** @type {(SerfMember | PeersterMember)[]} */
  const members = [];
  for (const [index, host] of hosts.entries()) {
    const member = new MemberClass(index, host, { key, seedAddress: members[seedNodeOf(index)]?.address, flags });
    members.push(member);
    await member.started;
  }
  return members;
}

/** Starts members like `startMembers`, and waits until each has reported all the others. */
export async function startCluster(system, hosts, options) {
  const members = await startMembers(system, hosts, options);
  if (!(await waitFor(() => countUnknownMembers(members) === 0)))
    throw new Error(`the cluster did not form:\n${members.map(({ log }) => log).join('\n')}`);
  return members;
}

/**
 * Starts two Peerster processes in the default mode, `n1` and `n2`, on a link that delays each datagram by a uniformly
 * distributed time. The UDP proxy of the `processes` engine adds the delay, because not every kernel has netem.
 *
 * @param {number} minDelayMs
 * @param {number} maxDelayMs
 */
export async function startDelayedPair(minDelayMs, maxDelayMs) {
  // The minimum delay must apply from the first datagram on. Otherwise, the nodes would also see a step in the delay.
  const network = await startNetwork({ engine: 'processes', topology: 'line', nodes: 2, delay: minDelayMs });
  if (maxDelayMs > minDelayMs) await network.addFaults(faults.delay(0, { maxDelay: maxDelayMs - minDelayMs }));
  return network;
}

/** Counts the pairs of members in which the first has never reported the second. */
export function countUnknownMembers(members) {
  return members.flatMap((a) => members.filter((b) => a !== b && a.viewOf(b) === undefined)).length;
}
