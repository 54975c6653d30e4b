// Random sequences of API calls, and the observations that engine-parity.test.ts compares between engines.
//
// A sequence contains only calls whose settled outcome does not depend on timing or on the nodes' random choices. The
// generator therefore looks at the current state of the network before it chooses each call.

import { createHash } from 'node:crypto';
import type { ServerConnection } from '../../../clients/typescript/src/connect.js';
import type { Random } from '../../../src/core/protocol/random.js';
import { EventKind, MessageKind, type NodeServiceClient } from '../../../src/gen/peerster/v1/node.js';
import { type NetworkEvent, NodeChange, NodeState } from '../../../src/gen/peerster/v1alpha/network.js';

/** The state of a running node. Addresses are replaced with node names. */
interface NodeSnapshot {
  /** Messages by origin, as `ID:text`. Private messages have the ID 0. */
  readonly messages: Readonly<Record<string, readonly string[]>>;
  readonly peers: readonly string[];
}

/** The part of a network's state that must be the same on every engine. */
export interface Snapshot {
  /** The state of each node that is up, and the lifecycle state of each other node. */
  readonly nodes: Readonly<Record<string, NodeSnapshot | NodeState>>;
  readonly links: readonly string[];
  /** Addresses in responses that ListNodes has never returned. */
  readonly unknownAddresses: readonly string[];
  /** The events since `watchEvents` was called, in alphabetical order. */
  readonly events: readonly string[];
}

/** The trace events whose number does not depend on timing, provided that only accepted rumors are counted. */
const TRACE_KINDS = [
  EventKind.EVENT_KIND_CLIENT,
  EventKind.EVENT_KIND_RUMOR,
  EventKind.EVENT_KIND_RELEASED,
  EventKind.EVENT_KIND_PRIVATE,
  EventKind.EVENT_KIND_RECONSTRUCTED,
];

/** Name prefix of the nodes that are meant to fail to start. */
const BROKEN_PREFIX = 'broken';

/** Describes an event without times and addresses. Returns undefined if the event depends on timing. */
function describeEvent({ node, payload }: NetworkEvent): string | undefined {
  if (node.startsWith(BROKEN_PREFIX)) return undefined;
  switch (payload?.$case) {
    case 'change':
      return `${node} ${NodeChange[payload.value]}`;
    case 'link':
      return `link ${[node, payload.value.peer].sort().join(' ')} ${payload.value.up ? 'up' : 'down'}`;
    case 'fault':
      return `fault ${payload.value.id} ${payload.value.active ? 'injected' : 'healed'}`;
    case 'accepted':
      return `${node} accepted ${payload.value.origin}/${payload.value.id}`;
    case 'trace': {
      const { kind, origin, id, accepted, text } = payload.value;
      if (kind === EventKind.EVENT_KIND_RUMOR && !accepted) return undefined;
      // An out-of-order rumor is buffered, and is traced as RELEASED when the node accepts it. Treat both kinds alike.
      const acceptedKind = kind === EventKind.EVENT_KIND_RELEASED ? EventKind.EVENT_KIND_RUMOR : kind;
      return `${node} ${EventKind[acceptedKind]} ${origin}/${id} ${text ?? ''}`;
    }
    default:
      return undefined;
  }
}

/** One network on one engine. */
export class NetworkUnderTest {
  /** Node names by every gossip address that ListNodes has returned, oldest first. */
  private readonly names = new Map<string, string>();
  private readonly events: string[] = [];

  constructor(
    private readonly server: ServerConnection,
    readonly network: string,
  ) {}

  get api(): ServerConnection['networks'] {
    return this.server.networks;
  }

  node(node: string): NodeServiceClient {
    return this.server.node({ network: this.network, node });
  }

  /** Returns the first gossip address that a node had, or the name itself if no such node exists. */
  addressOf(name: string): string {
    return [...this.names].find(([, each]) => each === name)?.[0] ?? name;
  }

  /** Starts to collect the network's events and traces for the snapshots, and resolves when the watch is established. */
  async watchEvents(): Promise<void> {
    const stream = this.api.watchNetwork({ network: this.network, filter: { traceKinds: TRACE_KINDS } });
    const responses = stream[Symbol.asyncIterator]();
    await responses.next();
    const collect = async (): Promise<void> => {
      for await (const { event } of { [Symbol.asyncIterator]: () => responses })
        if (event?.$case === 'batch')
          this.events.push(...event.value.events.flatMap((each) => describeEvent(each) ?? []));
    };
    // The stream fails when the network is deleted. An earlier failure shows in the next snapshot.
    collect().catch((error: unknown) => this.events.push(String(error)));
  }

  async snapshot(): Promise<Snapshot> {
    const { nodes: listed, links } = await this.api.getNetwork({ network: this.network });
    // An engine either refuses a broken node, or lists it as removed after it has failed to start.
    const nodes = listed.filter(
      ({ name, state }) => !name.startsWith(BROKEN_PREFIX) || state !== NodeState.NODE_STATE_REMOVED,
    );
    for (const { name, gossipAddress } of nodes) this.names.set(gossipAddress, name);
    const unknownAddresses: string[] = [];
    const nameOf = (address: string): string => {
      if (address !== '' && !this.names.has(address)) unknownAddresses.push(address);
      return this.names.get(address) ?? address;
    };
    const states = nodes.map(async ({ name, state }) => [
      name,
      state === NodeState.NODE_STATE_UP ? await this.snapshotOf(name, nameOf) : state,
    ]);
    return {
      nodes: Object.fromEntries(await Promise.all(states)) as Snapshot['nodes'],
      links: links.map(({ a, b }) => `${a} ${b}`),
      unknownAddresses,
      events: this.events.toSorted(),
    };
  }

  private async snapshotOf(name: string, nameOf: (address: string) => string): Promise<NodeSnapshot> {
    const node = this.node(name);
    const [log, { peers }] = await Promise.all([node.listMessages({}), node.listPeers({})]);
    const messages: Record<string, string[]> = {};
    for (const { kind, origin, id, text, receivedFrom } of log.messages) {
      nameOf(receivedFrom);
      (messages[origin] ??= []).push(`${kind === MessageKind.MESSAGE_KIND_PRIVATE ? 0 : id}:${text}`);
    }
    return {
      messages,
      peers: peers.map(({ address, configured }) => `${nameOf(address)}${configured ? '' : ' (discovered)'}`).sort(),
    };
  }
}

/** An API call. `run` resolves with the part of the response that must be the same on every engine, if any. */
export interface Call {
  readonly label: string;
  readonly run: (network: NetworkUnderTest) => Promise<unknown>;
}

/** A script that yields calls and receives the settled state after each call. */
type Script = Generator<Call, void, Snapshot>;

const BAD_ADDRESSES = ['', 'nonsense', '127.0.0.1:1', '127.0.0.1:0', '5000', 'virtual:99', '[::1', '0.0.0.0:5000'];

/** Generates one sequence of calls. */
export class SequenceGenerator {
  /** Every name that a node has had, including removed nodes. */
  private readonly names: string[];
  /** Number of rumors that each node has published. */
  private readonly published = new Map<string, number>();
  private counter = 0;
  private isWatching = false;

  constructor(
    private readonly random: Random,
    private state: Snapshot,
  ) {
    this.names = Object.keys(state.nodes);
  }

  /** Yields the calls of `count` random actions. */
  *generate(count: number): Script {
    const actions: readonly (readonly [weight: number, script: () => Script])[] = [
      [5, () => this.publish(this.anyNode())],
      [5, () => this.changePeer('addPeer', this.anyNode(), this.anyNode())],
      [3, () => this.changePeer('removePeer', this.anyNode(), this.anyNode())],
      [2, () => this.separate()],
      [2, () => this.changeLink()],
      [2, () => this.partition()],
      [1, () => this.failLink(this.anyNode(), this.anyNode())],
      [2, () => this.heal()],
      [2, () => this.changeNode('crashNodes', this.anyNode())],
      [2, () => this.restart()],
      [3, () => this.pause()],
      [3, () => this.watch()],
      [2, () => this.addAfterFailedStart()],
      [1, () => (this.random.chance(0.5) ? this.addNode() : this.changeNode('removeNodes', this.anyNode()))],
      [3, () => this.unicast()],
      [3, () => this.badCall()],
    ];
    const weighted = actions.flatMap(([weight, script]) => Array.from({ length: weight }, () => script));
    for (let done = 0; done < count; done++) yield* this.pick(weighted)();
    yield* this.heal();
  }

  private *call(label: string, run: Call['run']): Script {
    this.state = yield { label, run };
  }

  /** Yields a call whose response is not compared, because it contains addresses or times. */
  private command(label: string, run: Call['run']): Script {
    return this.call(label, async (network) => void (await run(network)));
  }

  private pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)] as T;
  }

  private anyNode(): string {
    return this.pick(this.names);
  }

  /** Returns the number of an origin's rumors that a node has, or undefined if the node is not up. */
  private rumorsAt(name: string, origin: string): number | undefined {
    const node = this.state.nodes[name];
    if (typeof node !== 'object') return undefined;
    return (node.messages[origin] ?? []).filter((message) => !message.startsWith('0:')).length;
  }

  private *publish(name: string): Script {
    const [known, published] = [this.rumorsAt(name, name), this.published.get(name) ?? 0];
    // A node that has lost its own rumors would reuse their IDs, and timing would decide which text other nodes get.
    if (known !== undefined && known < published) return;
    if (known !== undefined) this.published.set(name, published + 1);
    const text = `m${++this.counter}`;
    yield* this.call(`${name} publishes ${text}`, async (at) => (await at.node(name).sendMessage({ text })).id);
  }

  private changePeer(method: 'addPeer' | 'removePeer', name: string, peer: string): Script {
    const isByName = this.random.chance(0.25);
    return this.command(`${name} ${method} ${peer} by ${isByName ? 'name' : 'address'}`, (at) =>
      at.node(name)[method]({ address: isByName ? peer : at.addressOf(peer) }),
    );
  }

  /** Removes the peers at both ends of a link. The link fails first, so that neither end rediscovers the other. */
  private *separate(): Script {
    if (this.state.links.length === 0) return;
    const [a, b] = this.pick(this.state.links).split(' ') as [string, string];
    yield* this.failLink(a, b);
    yield* this.changePeer('removePeer', a, b);
    yield* this.changePeer('removePeer', b, a);
    yield* this.heal();
  }

  private changeLink(): Script {
    const [method, a, b] = [this.pick(['addLinks', 'removeLinks'] as const), this.anyNode(), this.anyNode()];
    return this.command(`${method} ${a} ${b}`, ({ api, network }) => api[method]({ network, links: [{ a, b }] }));
  }

  private partition(names = [...new Set([this.anyNode(), this.anyNode()])]): Script {
    const others = Object.keys(this.state.nodes).filter((name) => !names.includes(name));
    return this.fail(`partition ${names.join()}`, { groups: [{ names }, { names: others }] });
  }

  private failLink(a: string, b: string): Script {
    return this.fail(`fail link ${a} ${b}`, { senders: { names: [a] }, receivers: { names: [b] } });
  }

  private fail(label: string, selection: object): Script {
    const faults = [{ selection, kind: { $case: 'linkFailure', value: {} } as const }];
    return this.call(label, ({ api, network }) => api.addFaults({ network, faults }));
  }

  private heal(): Script {
    return this.call('heal', ({ api, network }) => api.healFaults({ network }));
  }

  private changeNode(method: `${'crash' | 'restart' | 'pause' | 'resume' | 'remove'}Nodes`, name: string): Script {
    return this.command(`${method} ${name}`, ({ api, network }) => api[method]({ network, nodes: { names: [name] } }));
  }

  /** Restarts a node, which keeps its log if the network has storage. */
  private *restart(): Script {
    const name = this.names.find((each) => this.state.nodes[each] === NodeState.NODE_STATE_DOWN) ?? this.anyNode();
    if (typeof this.state.nodes[name] === 'object') yield* this.changeNode('crashNodes', name);
    yield* this.changeNode('restartNodes', name);
  }

  /** Pauses a node briefly. No link fails meanwhile, because timing decides which packets are already queued. */
  private *pause(): Script {
    const name = this.anyNode();
    yield* this.changeNode('pauseNodes', name);
    if (this.random.chance(0.5)) yield* this.watch();
    if (this.random.chance(0.25)) yield* this.changeNode('pauseNodes', name);
    yield* this.changePeer('addPeer', this.anyNode(), name);
    yield* this.publish(this.anyNode());
    const end = this.pick([
      'resumeNodes',
      'resumeNodes',
      'resumeNodes',
      'crashNodes',
      'restartNodes',
      'removeNodes',
    ] as const);
    yield* this.changeNode(end, name);
    yield* this.publish(name);
  }

  private *watch(): Script {
    // A stopped process reads its buffered datagrams before a new subscription, so their traces can be missing. See
    // docs/concepts/simulation.md.
    if (this.isWatching || Object.values(this.state.nodes).includes(NodeState.NODE_STATE_PAUSED)) return;
    this.isWatching = true;
    yield* this.command('watch events', (at) => at.watchEvents());
  }

  /**
   * Adds a node whose program exits at once, and then a node that a partition must cut off. The error is not compared,
   * because only the `processes` engine starts the program and the other engines refuse it.
   */
  private *addAfterFailedStart(): Script {
    const node = { name: `${BROKEN_PREFIX}${++this.counter}`, neighbors: [this.anyNode()], program: { node: 'false' } };
    yield* this.call(`addNodes ${node.name}`, ({ api, network }) =>
      api.addNodes({ network, nodes: [node] }).then(
        () => 'added',
        () => 'failed',
      ),
    );
    yield* this.addNode();
    yield* this.partition([this.names.at(-1) as string]);
    yield* this.publish(this.anyNode());
  }

  private addNode(): Script {
    const node = { name: `n${this.names.length + 1}`, neighbors: [this.anyNode()] };
    this.names.push(node.name);
    return this.command(`addNodes ${node.name} at ${node.neighbors.join()}`, ({ api, network }) =>
      api.addNodes({ network, nodes: [node] }),
    );
  }

  /** Sends a private message or downloads a file, after a rumor has shown that the destination is reachable. */
  private *unicast(): Script {
    const destination = this.anyNode();
    const before = this.published.get(destination) ?? 0;
    yield* this.publish(destination);
    const senders = this.names.filter(
      (name) => name !== destination && (this.rumorsAt(name, destination) ?? 0) > before,
    );
    if (senders.length === 0) return;
    const [name, text] = [this.pick(senders), `p${++this.counter}`];
    if (this.random.chance(0.5)) return yield* this.download(name, destination, text);
    yield* this.command(`${name} sends ${text} to ${destination}`, (at) =>
      at.node(name).sendMessage({ text, destination }),
    );
  }

  private *download(name: string, source: string, file: string): Script {
    const data = Buffer.alloc(1 + this.random.below(30_000), file);
    const metahashes = new Map<NetworkUnderTest, string>();
    yield* this.call(`${source} shares ${file}`, async (at) => {
      async function* requests() {
        yield { content: { $case: 'name', value: file } as const };
        yield { content: { $case: 'data', value: data } as const };
      }
      const shared = (await at.node(source).shareFile(requests())).file;
      metahashes.set(at, shared?.metahash ?? '');
      return shared;
    });
    yield* this.call(`${name} downloads ${file}`, async (at) => {
      const [node, metahash, hash] = [at.node(name), metahashes.get(at) ?? '', createHash('sha256')];
      await drain(node.downloadFile({ metahash, name: `${at.network}-${file}`, sources: [source] }));
      for await (const piece of node.readFile({ metahash })) hash.update(piece.data);
      return hash.digest('hex');
    });
  }

  private badCall(): Script {
    const [name, address, metahash] = [this.anyNode(), this.pick(BAD_ADDRESSES), 'ab'.repeat(32)];
    const calls: Record<string, Call['run']> = {
      [`addPeer "${address}"`]: (at) => at.node(name).addPeer({ address }),
      [`removePeer "${address}"`]: (at) => at.node(name).removePeer({ address }),
      'an empty message': (at) => at.node(name).sendMessage({ text: '' }),
      'a long message': (at) => at.node(name).sendMessage({ text: 'x'.repeat(9_000) }),
      'a bad page token': (at) => at.node(name).listMessages({ pageToken: 'x' }),
      'a bad metahash': (at) => drain(at.node(name).downloadFile({ metahash: 'x', name: 'x' })),
      'a download without a source': (at) => drain(at.node(name).downloadFile({ metahash, name: 'x' })),
      'an unknown file': (at) => drain(at.node(name).readFile({ metahash })),
      'an unknown node': (at) => at.node('absent').getNode({}),
      'an unknown fault': ({ api, network }) => api.healFaults({ network, ids: ['x'] }),
      'a name in use': ({ api, network }) => api.addNodes({ network, nodes: [{ name: 'n1' }] }),
      // A request whose second item is invalid must not apply its first item.
      'a new node and a name in use': ({ api, network }) =>
        api.addNodes({ network, nodes: [{ name: 'extra', neighbors: [name] }, { name: 'n1' }] }),
      'a new node and an invalid name': ({ api, network }) =>
        api.addNodes({ network, nodes: [{ name: 'extra', neighbors: [name] }, { name: 'x'.repeat(300) }] }),
      'a new node and an invalid setting': ({ api, network }) =>
        api.addNodes({ network, nodes: [{ name: 'extra' }, { name: 'other', settings: { antiEntropy: -1 } }] }),
      'a crash that includes an unknown node': ({ api, network }) =>
        api.crashNodes({ network, nodes: { names: [name, 'absent'] } }),
      'a link and a link to an unknown node': ({ api, network }) =>
        api.addLinks({
          network,
          links: [
            { a: 'n1', b: 'n3' },
            { a: name, b: 'absent' },
          ],
        }),
      'a fault and a fault on an unknown node': ({ api, network }) =>
        api.addFaults({
          network,
          faults: [name, 'absent'].map((sender) => ({
            selection: { senders: { names: [sender] } },
            kind: { $case: 'linkFailure', value: {} } as const,
          })),
        }),
      'a resume without a pause': ({ api, network }) => api.resumeNodes({ network, nodes: { names: [name] } }),
      'an unknown destination': (at) => at.node(name).sendMessage({ text: 'x', destination: 'absent' }),
    };
    const [label, run] = this.pick(Object.entries(calls));
    return this.command(`${name}: ${label}`, run);
  }
}

async function drain(stream: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of stream);
}
