import { type Client, Code, ConnectError } from '@connectrpc/connect';
import { type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import {
  MessageKind,
  type NodeMessage,
  type NodeService,
  type WatchRumorsResponse,
} from '../../gen/web/peerster/v1/node_pb.js';
import { type ConnectionState, describeError, isFinal, noAnswer } from '../api/api.js';
import { ChangeSignal, type Release, readStored, wait, writeStored } from '../ui/browser.js';

/** Private messages that are read at first: the last ones of all conversations. Older ones are read with their conversation. */
const FIRST_PRIVATE = 1_000;

type LogReader = Pick<Client<typeof NodeService>, 'getNode' | 'listMessages'>;

/** The messages of a node: those to everybody, and its private conversations. */
export class Inbox {
  /** Grows when messages or marks have changed. */
  readonly changes = new ChangeSignal();
  /** The partner whose conversation is shown; undefined: everybody. */
  readonly shown = signal<string | undefined>(undefined);
  /** Of the node; empty until it has answered. */
  ownName = '';
  private readonly byPartner = new Map<string | undefined, Conversation>();
  /** Undefined until they are read: nothing is new before that. */
  private marks: SeenMarks | undefined;

  /** `key`: names the node in this browser, which keeps what was read. */
  constructor(private readonly key: string) {}

  /** Those with messages or a draft, the newest first. That with everybody is not among them. */
  get privateConversations(): readonly Conversation[] {
    const begun = [...this.byPartner.values()].filter(
      ({ partner, messages, draft }) => partner !== undefined && (messages.length > 0 || draft.value !== ''),
    );
    const newest = ({ messages }: Conversation): number => Number(messages.at(-1)?.offset ?? 0n);
    return begun.sort((a, b) => newest(b) - newest(a));
  }

  get unread(): number {
    return [...this.byPartner.keys()].reduce((sum, partner) => sum + this.unreadWith(partner), 0);
  }

  unreadWith(partner: string | undefined): number {
    return (this.marks && this.byPartner.get(partner)?.unread) ?? 0;
  }

  /** Undefined: with everybody. */
  with(partner: string | undefined): Conversation {
    const known = this.byPartner.get(partner);
    if (known !== undefined) return known;
    const conversation = new Conversation(partner, this);
    this.byPartner.set(partner, conversation);
    return conversation;
  }

  /** Reads the last messages of a node, anew after its restart. Returns after which message to follow its log. */
  async open(client: LogReader, signal: AbortSignal): Promise<string> {
    this.marks = undefined;
    const { name = '', incarnation = '' } = (await client.getNode({}, { signal })).node ?? {};
    this.ownName = name;
    for (const conversation of this.byPartner.values()) conversation.clear();
    const everybody = this.with(undefined);
    const next = await everybody.readEarlier(client, signal);
    await this.readPrivate(client, signal);
    this.readMarks(incarnation);
    this.changes.touch();
    return next;
  }

  /** Takes messages that the node has accepted now. */
  onNew(messages: readonly NodeMessage[]): void {
    for (const message of messages) this.with(this.partnerOf(message)).onNew(message);
    this.changes.touch();
  }

  /** Notes where in a conversation the user reads. */
  onPlace(conversation: Conversation, isAtEnd: boolean): void {
    if (conversation.isAtEnd === isAtEnd) return;
    conversation.isAtEnd = isAtEnd;
    this.changes.touch();
  }

  /** Notes that the user sees the last message of a conversation. */
  see(conversation: Conversation): void {
    if (!conversation.see()) return;
    this.marks?.write(new Map([...this.byPartner].map(([partner, { seenTo }]) => [partner ?? '', seenTo])));
    this.changes.touch();
  }

  private async readPrivate(client: LogReader, signal: AbortSignal): Promise<void> {
    const request = { newestFirst: true, pageSize: FIRST_PRIVATE, filter: { kind: MessageKind.PRIVATE } };
    const { messages, nextPageToken } = await client.listMessages(request, { signal });
    for (const message of messages.toReversed()) this.with(this.partnerOf(message)).merge([message]);
    for (const { partner } of this.privateConversations) this.with(partner).hasEarlier = nextPageToken !== '';
  }

  /** At a first visit the messages to everybody are no news; private ones are. */
  private readMarks(incarnation: string): void {
    this.marks = new SeenMarks(this.key, incarnation);
    const seen = this.marks.read() ?? new Map([['', (this.with(undefined).messages.at(-1)?.offset ?? 0n) + 1n]]);
    for (const [partner, conversation] of this.byPartner) conversation.seenTo = seen.get(partner ?? '') ?? 0n;
  }

  /** Whom the node talks with; undefined: everybody. */
  private partnerOf({ kind, origin, destination }: NodeMessage): string | undefined {
    if (kind !== MessageKind.PRIVATE) return undefined;
    return origin === this.ownName ? destination : origin;
  }
}

/** Messages from which on the first ones go, while the last one is seen. They can be read again. */
const MOST_MESSAGES = 2_000;
const PAGE = 100;

/** What a node holds of the messages to everybody, or of those between it and one partner. */
export class Conversation {
  /** What the user is writing. */
  readonly draft = signal('');
  /** Whether the node has messages before the first one here. */
  hasEarlier = true;
  /** Whether the user sees the last message: new ones are then read when they come. */
  isAtEnd = true;
  /** Whether there are newer messages than the last one here: they came while the user read older ones, and were too many. */
  isBehind = false;
  /** Number after that of the last message that the user has seen. */
  seenTo = 0n;
  private list: NodeMessage[] = [];
  private nextPage = '';

  /** `partner`: undefined for the messages to everybody. */
  constructor(
    readonly partner: string | undefined,
    private readonly owner: { readonly ownName: string },
  ) {}

  /** Oldest first, without a gap. */
  get messages(): readonly NodeMessage[] {
    return this.list;
  }

  /** Messages of others that the user has not seen. Who has answered has seen what was before. */
  get unread(): number {
    let count = 0;
    for (let at = this.list.length - 1; at >= 0; at--) {
      const { offset, origin } = this.list[at] as NodeMessage;
      if (offset < this.seenTo || origin === this.owner.ownName) break;
      count++;
    }
    return count;
  }

  /** Notes that the user sees the last message. Returns whether that is news. */
  see(): boolean {
    const end = (this.list.at(-1)?.offset ?? 0n) + 1n;
    if (this.isBehind || end <= this.seenTo) return false;
    this.seenTo = end;
    return true;
  }

  /** Takes a message that the node has accepted now. */
  onNew(message: NodeMessage): void {
    if (this.isBehind || (!this.isAtEnd && this.list.length >= MOST_MESSAGES)) {
      this.isBehind = true;
      return;
    }
    this.merge([message]);
    if (!this.isAtEnd || this.list.length < MOST_MESSAGES) return;
    this.list = this.list.slice(-MOST_MESSAGES / 2);
    this.hasEarlier = true;
    this.nextPage = ''; // pages go on where the last one ended: from here on they begin anew
  }

  /** Adds messages in their places. What is there already stays once. */
  merge(messages: readonly NodeMessage[]): void {
    const last = this.list.at(-1)?.offset ?? 0n;
    if (messages.every(({ offset }) => offset > last)) return void this.list.push(...messages.toSorted(byNumber));
    const known = new Set(this.list.map(({ offset }) => offset));
    this.list.push(...messages.filter(({ offset }) => !known.has(offset)));
    this.list.sort(byNumber);
  }

  /** Reads messages before the first one, or the last ones if there is none. Returns after which message the log is to be followed. */
  async readEarlier(client: Pick<Client<typeof NodeService>, 'listMessages'>, signal: AbortSignal): Promise<string> {
    const { list } = this;
    const first = list[0]?.offset;
    const filter = { conversation: this.partner ?? '' };
    let end = '';
    do {
      const page = { newestFirst: true, pageSize: PAGE, pageToken: this.nextPage, filter };
      const { messages, nextPageToken, resumeToken } = await client.listMessages(page, { signal });
      end ||= resumeToken;
      if (this.list !== list) return end; // it begins elsewhere now, and the page would leave a gap
      this.merge(this.partner === undefined ? messages.filter(({ kind }) => kind !== MessageKind.PRIVATE) : messages);
      this.nextPage = nextPageToken;
      this.hasEarlier = nextPageToken !== '';
    } while (this.hasEarlier && list[0]?.offset === first);
    return end;
  }

  /** Forgets the messages, not what the user is writing. */
  clear(): void {
    this.list = [];
    this.nextPage = '';
    this.hasEarlier = true;
    this.isBehind = false;
  }
}

function byNumber(a: NodeMessage, b: NodeMessage): number {
  return Number(a.offset - b.offset);
}

/** Nodes of which the marks are kept: those looked at last. */
const MOST_NODES = 50;
const KEY = 'peerster.seen';

/** How far the user has read, as this browser keeps it: numbers of messages by partner, `''` for everybody. */
interface NodeMarks {
  readonly node: string;
  /** Numbers hold within one. */
  readonly incarnation: string;
  readonly seen: readonly (readonly [partner: string, number: string])[];
}

/** Remembers from one visit to the next how far the conversations of a node were read. */
class SeenMarks {
  /** `node`: names it in this browser. */
  constructor(
    private readonly node: string,
    private readonly incarnation: string,
  ) {}

  /** Undefined at the first visit since the node's start. */
  read(): ReadonlyMap<string, bigint> | undefined {
    const marks = this.readAll().find(
      ({ node, incarnation }) => node === this.node && incarnation === this.incarnation,
    );
    return marks && new Map(marks.seen.map(([partner, number]) => [partner, BigInt(number)]));
  }

  write(seen: ReadonlyMap<string, bigint>): void {
    const { node, incarnation } = this;
    const marks: NodeMarks = {
      node,
      incarnation,
      seen: [...seen].map(([partner, number]) => [partner, String(number)]),
    };
    const others = this.readAll().filter((other) => other.node !== node);
    writeStored(KEY, [marks, ...others].slice(0, MOST_NODES));
  }

  private readAll(): readonly NodeMarks[] {
    return (readStored(KEY) ?? []) as readonly NodeMarks[];
  }
}

/** ms between attempts to connect again, and between visits where no connection can be kept. */
const RETRY = 1_000;
/** ms between visits of a page that nobody sees. */
const ABSENCE = 5_000;
/** ms after which a pause sees whether it is over. */
const STEP = 250;
/** ms without a message after which the node says that there is none: on a connection that is kept, and on a short visit. */
const PROGRESS = { kept: 5_000, visit: 100 };
/** ms of silence after which a connection is taken for lost. */
const SILENCE = 15_000;

type MessageClient = Pick<Client<typeof NodeService>, 'getNode' | 'listMessages' | 'watchRumors'>;

/** What the follower needs to know of the browser. */
interface Browser {
  /** Whether the user sees the page. */
  readonly isPageSeen: ReadonlySignal<boolean>;
  /** Undefined: no connection can be kept open now. */
  takeStreamSlot(): Promise<Release | undefined>;
}

/** Keeps an inbox like the log of its node until `stop` is aborted. After a lost connection it goes on where it was: nothing is missed or doubled. */
export class MessageFollower {
  readonly state: Signal<ConnectionState> = signal({ kind: 'connecting' });
  /** After which message the log is followed; empty: its last messages are to be read first. */
  private resumeToken = '';

  constructor(
    private readonly client: MessageClient,
    private readonly inbox: Pick<Inbox, 'open' | 'onNew'>,
    private readonly browser: Browser,
    private readonly stop: AbortSignal,
  ) {}

  async follow(): Promise<void> {
    while (!this.stop.aborted) {
      try {
        this.resumeToken ||= await this.inbox.open(this.client, this.stop);
        await this.connect(this.resumeToken);
      } catch (error) {
        this.onError(error);
      }
      await this.pause(this.isSeen ? RETRY : ABSENCE);
    }
  }

  private get isSeen(): boolean {
    return this.browser.isPageSeen.value;
  }

  /** Keeps a connection while the page is seen, where there is one; otherwise it only reads what is new. */
  private async connect(resumeToken: string): Promise<void> {
    const release = this.isSeen ? await this.browser.takeStreamSlot() : undefined;
    const call = new AbortController();
    const unsubscribe = this.browser.isPageSeen.subscribe((isSeen) =>
      isSeen || release === undefined ? undefined : call.abort(),
    );
    try {
      await this.watch(resumeToken, release !== undefined, call);
    } catch (error) {
      if (!call.signal.aborted) throw error;
      if (call.signal.reason instanceof ConnectError) throw call.signal.reason;
    } finally {
      unsubscribe();
      call.abort();
      release?.();
    }
  }

  private async watch(resumeToken: string, isKept: boolean, call: AbortController): Promise<void> {
    const request = { resumeToken, progressInterval: toDuration(isKept ? PROGRESS.kept : PROGRESS.visit) };
    const hangUp = (): void => call.abort(noAnswer());
    let silence = setTimeout(hangUp, SILENCE);
    try {
      for await (const response of this.client.watchRumors(request, {
        signal: AbortSignal.any([this.stop, call.signal]),
      })) {
        clearTimeout(silence);
        silence = setTimeout(hangUp, SILENCE);
        this.take(response);
        if (this.resumeToken === '' || (!isKept && response.event.case === 'progress')) return;
      }
    } finally {
      clearTimeout(silence);
    }
  }

  private take({ event, resumeToken }: WatchRumorsResponse): void {
    this.state.value = { kind: 'live' };
    if (event.case === 'batch') this.inbox.onNew(event.value.messages);
    const isOtherLog = event.case === 'subscribed' && event.value.logReset;
    this.resumeToken = isOtherLog ? '' : resumeToken;
  }

  private onError(error: unknown): void {
    if (this.stop.aborted) return;
    const { code } = ConnectError.from(error);
    this.state.value = { kind: isFinal(error) ? 'ended' : 'lost', why: describeError(error) };
    if (code === Code.OutOfRange) this.resumeToken = ''; // the log has moved on: its last messages are read anew
  }

  /** Waits, but not longer than until the page is seen again. */
  private async pause(ms: number): Promise<void> {
    const wasSeen = this.isSeen;
    for (let waited = 0; waited < ms && !this.stop.aborted && (wasSeen || !this.isSeen); waited += STEP)
      await wait(STEP);
  }
}
