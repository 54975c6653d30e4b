import type { Client } from '@connectrpc/connect';
import { signal } from '@preact/signals';
import type { NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import type { Api, NodeName } from '../api/api.js';
import { isPageSeen } from '../route.js';
import { takeStreamSlot } from '../ui/browser.js';
import { Downloads, Uploads } from './files.js';
import { type Conversation, Inbox, MessageFollower } from './messages.js';

/** A node that the page shows: its messages, the files on their way to it, and the connection to it. */
export class NodeSession {
  readonly client: Client<typeof NodeService>;
  readonly inbox: Inbox;
  readonly follower: MessageFollower;
  readonly downloads: Downloads;
  /** Undefined where the user's files cannot be shared. */
  readonly uploads: Uploads | undefined;
  readonly names: PeerNames;
  /** Whether its messages were read: before that nothing is said of them. */
  readonly isKnown = signal(false);
  private readonly stop = new AbortController();

  constructor(
    readonly api: Api,
    /** Undefined where the server is a single node. */
    readonly name: NodeName | undefined,
  ) {
    this.client = api.node(name);
    this.inbox = new Inbox(name === undefined ? '' : `${name.network}/${name.node}`);
    this.follower = new MessageFollower(this.client, this.inbox, { isPageSeen, takeStreamSlot }, this.stop.signal);
    this.downloads = new Downloads(this.client, this.stop.signal);
    this.uploads = api.files && new Uploads(api.files, name);
    this.names = new PeerNames(api, name);
    this.follower.state.subscribe(({ kind }) => void (this.isKnown.value ||= kind === 'live'));
    void this.follower.follow();
  }

  /** Reads messages before the first one. */
  async readEarlier(conversation: Conversation): Promise<void> {
    await conversation.readEarlier(this.client, this.stop.signal);
    this.inbox.changes.touch();
  }

  /** Reads the last messages in the place of those that are there. */
  async readAnew(conversation: Conversation): Promise<void> {
    conversation.clear();
    await this.readEarlier(conversation);
  }

  /** Ends the node, and with it its page. For a server that is a single node. */
  async shutDown(): Promise<void> {
    await this.client.shutdown({});
    this.close();
    this.follower.state.value = { kind: 'ended', why: 'this node was shut down' };
  }

  close(): void {
    this.stop.abort();
  }
}

/** Addresses in virtual time, which say nothing to people. */
const VIRTUAL = /^virtual:/;
/** ms between two attempts: a neighbor that is down has no answer. */
const RETRY = 5_000;
/** Neighbors asked for their addresses in one attempt. */
const MOST_ASKED = 50;

/** The names of a node's neighbors by their addresses, in a network in virtual time. */
export class PeerNames {
  private readonly names = signal<ReadonlyMap<string, string>>(new Map());
  private askedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly api: Api,
    private readonly name: NodeName | undefined,
  ) {}

  /** The address itself where there is no name. */
  of(address: string): string {
    return this.names.value.get(address) ?? address;
  }

  /** Asks for the names of neighbors if one of these addresses has none. */
  learn(addresses: readonly string[]): void {
    const { name } = this;
    const isComplete = addresses.every((address) => !VIRTUAL.test(address) || this.names.value.has(address));
    if (name === undefined || isComplete || performance.now() < this.askedAt + RETRY) return;
    this.askedAt = performance.now();
    void this.read(name).catch(() => {}); // the addresses stay, and the next list asks again
  }

  private async read({ network, node }: NodeName): Promise<void> {
    const { links } = await this.api.networks.getNetwork({ network });
    const known = new Set(this.names.value.values());
    const neighbors = links
      .flatMap(({ a, b }) => (a === node ? [b] : b === node ? [a] : []))
      .filter((name) => !known.has(name));
    const answers = await Promise.allSettled(
      neighbors.slice(0, MOST_ASKED).map((name) => this.api.node({ network, node: name }).getNode({})),
    );
    const found = answers.flatMap((answer) =>
      answer.status === 'fulfilled' && answer.value.node ? [answer.value.node] : [],
    );
    this.names.value = new Map([
      ...this.names.value,
      ...found.map(({ gossipAddress, name }) => [gossipAddress, name] as const),
    ]);
  }
}
