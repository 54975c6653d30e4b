// Runs the scheduling scenarios that all clients share. docs/design/event-loop.md describes their format.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { toDuration } from '../../clients/typescript/src/durations.js';
import {
  type Application,
  EventLoop,
  faults,
  Network,
  type NetworkOptions,
  type PeersterError,
  type Timer,
  type Watch,
} from '../../clients/typescript/src/index.js';
import { toCreateRequest } from '../../clients/typescript/src/network-options.js';
import { connectInProcess } from '../../src/testbed/server/in-process-connection.js';
import { startTestServer } from '../testbed/server/test-server.js';

type Step = string | [string, ...Step[]];
type Commands = Record<string, (...words: string[]) => unknown>;

interface Scenario {
  readonly name: string;
  readonly network: Pick<NetworkOptions, 'nodes' | 'storage' | 'radioRange'> & { readonly cluster?: boolean };
  readonly steps: Step[];
  readonly trace?: string[];
  readonly error?: string;
}

const SCENARIOS: Scenario[] = JSON.parse(
  readFileSync(new URL('../fixtures/event-loop-scenarios.json', import.meta.url), 'utf8'),
);

class Interpreter {
  readonly trace: string[] = [];
  private readonly timers = new Map<string, Timer>();
  private instances: ReadonlyMap<string, unknown> = new Map();
  private watch!: Watch<unknown>;

  constructor(
    private readonly network: Network,
    private readonly loop: EventLoop,
    private readonly startTime: number,
  ) {}

  async run(steps: Step[], app?: Application, text = ''): Promise<void> {
    for (const step of steps) {
      const [line, ...body]: Exclude<Step, string> =
        step === 'again' ? ['later 0', ...steps] : typeof step === 'string' ? [step] : step;
      const [name = '', ...words] = line.replace('$text', text).split(' ');
      const command = this.scheduling(body, app)[name] ?? this.actions(app)[name];
      await (command ? command(...words) : this.network[name as 'kill'](...words));
    }
  }

  private scheduling(body: Step[], app: Application | undefined): Commands {
    const { loop, timers } = this;
    const handler = () => this.run(body, app);
    return {
      start: async (nodes) => (this.instances = await loop.start((started) => this.run(body, started), nodes)),
      onMessage: (topic) => app?.onMessage(({ text }) => this.run(body, app, text), { topic }),
      onCaughtUp: () => app?.onCaughtUp(handler),
      later: (ms, name) => timers.set(name, (app ?? loop).callLater(Number(ms), handler)),
      every: (ms, name) => timers.set(name, (app ?? loop).callEvery(Number(ms), handler)),
      cancel: (name) => timers.get(name)?.cancel(),
      repeat: (count) => this.run(Array.from({ length: Number(count) }, () => body).flat(), app),
      inBackground: () => setTimeout(() => void handler(), 50),
      runFor: (ms) => loop.runFor(Number(ms)),
      runUntil: (count, unlimited) =>
        loop.runUntil(() => this.trace.length >= Number(count), unlimited ? { timeout: Number.POSITIVE_INFINITY } : {}),
      runUntilTime: async (ms) => {
        const clock = (await loop.start((started) => started, 'n1')).get('n1') as Application;
        await loop.runUntil(() => clock.time() - this.startTime >= Number(ms));
      },
    };
  }

  private actions(app: Application | undefined): Commands {
    const { network, loop } = this;
    const log = (label: string) => this.trace.push(`${app?.name ?? 'loop'} ${label}`);
    return {
      log,
      time: async (label) => log(`${label} ${Math.round((await (app ?? loop).time()) - this.startTime)}`),
      instances: () => log(`instances=${[...this.instances.keys()].sort().join()}`),
      send: (text) => app?.node.send(text),
      bestEffort: (destination, text) => app?.node.send(text, { destination, bestEffort: true }),
      sendFrom: (node, text, topic) => network.node(node).send(text, { topic }),
      readFrom: (node) => network.node(node).messages().next(),
      watch: async (node) => (this.watch = await (node === '*' ? network : network.node(node)).watch()),
      watchMembers: async (node) => (this.watch = await network.node(node).watchMembers()),
      readWatch: async () => log((await this.watch.next()).done ? 'closed' : 'item'),
      closeWatch: () => this.watch.return(),
      replicate: (text, ms) =>
        app?.node.send(text, { minReplicas: 2, timeout: Number(ms) }).catch(({ reason }: PeersterError) => log(reason)),
      addNode: (node) => network.addNode(node, ['n1']),
      move: (node, x, y, speed) =>
        network.move(node, Number(x), Number(y), { speed: Number(speed) }).then(
          (ms) => log(`travel=${ms}`),
          ({ reason }: PeersterError) => log(reason),
        ),
      delayBetween: (a, b, ms) => network.addFaults(faults.delay(Number(ms), { between: [a, b] })),
      setSpeed: (speed) => network.setSpeed(Number(speed)),
      advance: (ms) => network.advance(Number(ms)),
      advanceByRpc: (ms) => network.rpc.advance({ network: network.name, duration: toDuration(Number(ms)) }),
      fail: () => Promise.reject(new Error('deliberate failure')),
    };
  }
}

async function openOnServer(options: NetworkOptions): Promise<Network> {
  return Network.open((await startTestServer()).address, '', options);
}

/** Returns a network whose server offers a socket that does not exist, like a server on another machine. */
async function openOnRemoteServer(options: NetworkOptions): Promise<Network> {
  const network = await openOnServer(options);
  const runEventLoop = network.rpc.runEventLoop.bind(network.rpc);
  network.rpc.runEventLoop = async function* (requests) {
    for await (const response of runEventLoop(requests)) {
      if (response.outcome?.$case === 'opened') response.outcome.value.socketAddress += '-missing';
      yield response;
    }
  };
  return network;
}

describe.each([
  ['over the local socket', openOnServer],
  ['over gRPC', openOnRemoteServer],
  ['in process', (options: NetworkOptions) => Network.create(connectInProcess(), toCreateRequest(options))],
])('EventLoop %s', (_, open) => {
  test.each(SCENARIOS)(
    '$name',
    { tags: ['slow'] },
    async ({ network: { cluster, ...options }, steps, trace = [], error = '^$' }) => {
      await using network = await open({ ...options, seed: 1, delay: 0, ...(cluster && { join: ['n1'] }) });
      if (cluster) await network.awaitConverged();
      await using loop = new EventLoop(network);
      const interpreter = new Interpreter(network, loop, await loop.time());
      expect(await interpreter.run(steps).then(() => '', String)).toMatch(new RegExp(error));
      expect(interpreter.trace).toEqual(trace);
    },
  );
});
