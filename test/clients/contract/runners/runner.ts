// Executes the commands of the clients' specification with the TypeScript client. ../runner.ts describes the protocol.

import { getEventListeners } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type MemberUpdate,
  MessageKind,
  Network,
  Node,
  type NodeMessage,
  PeersterError,
  type Watch,
} from '../../../../clients/typescript/src/index.js';
import { startNode } from '../../../../clients/typescript/src/testing/index.js';
import type { Command, Reply } from '../runner.js';

const TIMING_COUNT = 5;

const clients = new Map<string, Node | Network>();
const watches = new Map<string, Watch<NodeMessage | MemberUpdate>>();
/** A signal that outlives the watches, as an application's shutdown signal does. */
const { signal } = new AbortController();

async function execute(command: Command): Promise<Reply | void> {
  switch (command.do) {
    case 'configure':
      if (command.directory !== undefined) process.chdir(command.directory);
      for (const [name, value] of Object.entries(command.variables ?? {}))
        if (value === null) delete process.env[name];
        else process.env[name] = value;
      return;
    case 'start': {
      const flags = [...command.flags];
      const node = await startNode({ name: 'n1', flags });
      flags.fill('--overwritten');
      clients.set(command.client, node);
      return { address: node.address };
    }
    case 'connect': {
      const { address, network } = command;
      clients.set(command.client, network === undefined ? Node.connect(address) : await Network.open(address, network));
      return;
    }
    case 'env':
      return { variables: nodeOf(command.client).env };
    case 'connect-from-env':
      return void clients.set(command.client, Node.fromEnv());
    case 'send': {
      const { texts, isBestEffort } = command;
      const node = nodeOf(command.client, command.node);
      if (texts.length > 1) await node.sendBatch(texts);
      else await node.send(texts[0] as string, isBestEffort ? { destination: 'n1', bestEffort: true } : {});
      return;
    }
    case 'watch':
      watches.set(command.client, await watch(command));
      return;
    case 'read':
      return read(command);
    case 'unwatch':
      return void (await watches.get(command.client)?.return());
    case 'add-peer':
      return void (await nodeOf(command.client).addPeer(command.address));
    case 'remove-peer':
      return nodeOf(command.client).removePeer(command.address);
    case 'join':
      return void (await nodeOf(command.client).join(command.address));
    case 'await-vector': {
      const vector = structuredClone(await nodeOf(command.node).versionVector());
      return void (await nodeOf(command.client).awaitRumors(vector, { timeout: Number(command.timeout) }));
    }
    case 'kill':
      return nodeOf(command.client).kill({ signal });
    case 'restart': {
      const { cancelAfter } = command;
      const options = { signal: cancelAfter === undefined ? signal : AbortSignal.timeout(cancelAfter) };
      return nodeOf(command.client).restart(options);
    }
    case 'close':
      return clients.get(command.client)?.close();
    case 'sleep':
      return sleep(command.ms);
    case 'resources':
      return listResources();
  }
}

function nodeOf(name: string, node = 'n1'): Node {
  const client = clients.get(name) as Node | Network;
  return client instanceof Network ? client.node(node) : client;
}

function watch({ client, kind, timeout, advanceTime, fromBeginning }: Extract<Command, { do: 'watch' }>) {
  const options = { timeout: timeout === undefined ? undefined : Number(timeout), advanceTime, signal };
  if (kind === 'members') return nodeOf(client).watchMembers(options);
  const source = kind === 'network' ? (clients.get(client) as Network) : nodeOf(client);
  return source.watch({ ...options, from: fromBeginning ? 'beginning' : 'now' });
}

async function read({ client, isLoop, attempts }: Extract<Command, { do: 'read' }>): Promise<Reply> {
  const watch = watches.get(client) as Watch<NodeMessage | MemberUpdate>;
  let reply: Reply = { error: 'TIMED_OUT' };
  const timings: [number, number][] = [];
  for (let count = 0; count < attempts && reply.error === 'TIMED_OUT'; count++) {
    const [start, startUsage] = [performance.now(), process.cpuUsage()];
    reply = await (isLoop ? watch[Symbol.asyncIterator]() : watch)
      .next()
      .then(({ done, value }) => ({ item: done ? 'ENDED' : toLabel(value) }), toFailure);
    const { user, system } = process.cpuUsage(startUsage);
    if (timings.push([performance.now() - start, (user + system) / 1_000]) > TIMING_COUNT) timings.shift();
  }
  return { ...reply, timings };
}

function toLabel(item: NodeMessage | MemberUpdate): string {
  if (item.kind === 'snapshot') return `snapshot:${item.members[0]?.tags['value'] ?? ''}`;
  if (item.kind === 'change') return `change:${item.member.tags['value'] ?? ''}`;
  if (item.node === 'n2') return 'peer';
  return item.kind === MessageKind.MESSAGE_KIND_RESET ? 'reset' : item.text.trimEnd();
}

function toFailure(error: unknown): Reply {
  return { error: (error instanceof PeersterError && error.reason) || 'OTHER', message: String(error) };
}

function listResources(): Reply {
  const listeners = getEventListeners(signal, 'abort').map((listener) => `abort listener ${String(listener)}`);
  const handles = process.getActiveResourcesInfo().filter((type) => type !== 'PipeWrap');
  return { watches: [...listeners, ...handles.filter((type) => type === 'Timeout')], all: [...listeners, ...handles] };
}

createInterface(process.stdin).on('line', (line) => {
  const { id, ...command } = JSON.parse(line);
  void execute(command)
    .catch(toFailure)
    .then((reply) => console.log(JSON.stringify({ id, ...reply })));
});
