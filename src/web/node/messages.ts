// State for the chat interface of the node view.
//
// `Inbox` groups a node's messages into conversations. Each `Conversation` caches a contiguous window of its messages
// and loads adjacent pages on demand. `ReadMarkerStore` persists the read positions in local storage, and `MessageWatcher`
// streams new messages with WatchRumors.

import { type Client, Code, ConnectError } from '@connectrpc/connect';
import { batch, computed, type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { foldText } from '../../core/protocol/fold-text.js';
import {
  type MessageFilter,
  MessageKind,
  type NodeMessage,
  type NodeService,
  type WatchRumorsResponse,
} from '../../gen/web/peerster/v1/node_pb.js';
import {
  type ConnectionState,
  describeError,
  isConnectionError,
  isPermanentError,
  noResponseError,
} from '../api/api.js';
import { ChangeSignal, type ReleaseSlot, readStored, storedSignal, wait, writeStored } from '../ui/browser.js';

/** Lists the private messages of all conversations. The inbox caches the first page, and loads the rest per conversation. */
const PRIVATE_LISTING = { newestFirst: true, pageSize: 1_000, filter: { kind: MessageKind.PRIVATE } };

type LogReader = Pick<Client<typeof NodeService>, 'getNode' | 'listMessages'>;

/** A node's messages, grouped into the public conversation and private conversations. */
export class Inbox {
  /** Signals changes to the messages or the read markers. */
  readonly changes = new ChangeSignal();
  /** The partner of the selected conversation, or undefined for the public conversation. */
  readonly selectedPartner = signal<string | undefined>(undefined);
  /** The topic by which the public conversation is filtered, or an empty string for all topics. */
  readonly topic = signal('');
  /** The text by which the selected conversation is filtered, or an empty string for all messages. */
  readonly search = signal('');
  /** The messages around the search result that the user has opened. They replace the selected conversation. */
  private readonly context = signal<Conversation | undefined>(undefined);
  /** The messages of the selected conversation that match the topic and the search, or undefined without a filter. */
  private readonly filtered = computed(() => {
    if (this.context.value !== undefined) return this.context.value;
    const partner = this.selectedPartner.value;
    const filter = { topic: partner === undefined ? this.topic.value : '', textContains: this.search.value };
    return filter.topic === '' && filter.textContains === '' ? undefined : new Conversation(partner, this, filter);
  });
  /** The topic in the compose form. */
  readonly draftTopic: Signal<string>;
  /** Name of the node, or an empty string until the node has responded. */
  ownName = '';
  private readonly byPartner = new Map<string | undefined, Conversation>();
  /** The drafts that survive a reload, by partner. The empty string stands for the public conversation. */
  private readonly savedDrafts: Signal<readonly (readonly [partner: string, text: string])[]>;
  /** The stored read positions, or undefined until they are loaded. No message counts as unread before then. */
  private readMarkers: ReadMarkerStore | undefined;

  /** @param key Identifies the node in the browser's storage, where the read markers and the drafts are persisted. */
  constructor(private readonly key: string) {
    const restore = <T>(name: string, read: (stored: unknown) => T): Signal<T> =>
      storedSignal(`peerster.${name}:${key}`, read, 'sessionStorage');
    this.draftTopic = restore('draft-topic', (stored) => (typeof stored === 'string' ? stored : ''));
    this.savedDrafts = restore('drafts', (stored) => [stored].flat().filter(isSavedDraft));
    for (const [partner, text] of this.savedDrafts.peek())
      this.conversationWith(partner || undefined).draft.value = text;
    this.selectedPartner.subscribe(() => void (this.search.value = ''));
    for (const each of [this.selectedPartner, this.topic, this.search])
      each.subscribe(() => void (this.context.value = undefined));
  }

  /** The private conversations that have messages or a draft, most recent first. */
  get privateConversations(): readonly Conversation[] {
    const existing = [...this.byPartner.values()].filter(
      ({ partner, messages, draft }) => partner !== undefined && (messages.length > 0 || draft.value !== ''),
    );
    const newest = ({ messages }: Conversation): number => Number(messages.at(-1)?.offset ?? 0n);
    return existing.sort((a, b) => newest(b) - newest(a));
  }

  /** The selected conversation, reduced to the messages that match the topic and the search. */
  get displayed(): Conversation {
    return this.filtered.value ?? this.conversationWith(this.selectedPartner.value);
  }

  get unread(): number {
    return [...this.byPartner.keys()].reduce((sum, partner) => sum + this.unreadWith(partner), 0);
  }

  unreadWith(partner: string | undefined): number {
    return (this.readMarkers && this.byPartner.get(partner)?.unread) ?? 0;
  }

  /** Filters the public conversation by a topic, which also becomes the topic to send on. An empty topic selects all. */
  selectTopic(topic: string): void {
    if (topic === this.topic.value) return;
    this.topic.value = topic;
    this.draftTopic.value = topic;
  }

  /** Prepares the selected conversation for a message that the user has just submitted, so that nothing hides it. */
  revealOwnMessage(topic: string): void {
    batch(() => {
      this.search.value = '';
      if (this.selectedPartner.value === undefined && this.topic.value !== topic) this.topic.value = '';
    });
    this.showNewest();
  }

  /** Ends the search, and displays one of its results between the messages that precede and follow it. */
  async showInContext(result: NodeMessage, client: LogReader): Promise<void> {
    const { displayed } = this;
    const context = new Conversation(displayed.partner, this, { ...displayed.filter, textContains: '' }, result);
    await context.readLater(client);
    // The context has not received the messages that arrived during the request.
    context.isBehind = true;
    if (this.displayed !== displayed) return;
    this.search.value = '';
    this.context.value = context;
  }

  /** Moves the displayed conversation to its end. If it has fallen behind, its view then loads the newest messages. */
  showNewest(): void {
    this.context.value = undefined;
    const { displayed } = this;
    if (displayed.isBehind) displayed.clear();
    displayed.isAtEnd = true;
    this.changes.notify();
  }

  /** Returns the conversation with a partner, creating it if necessary. Pass undefined for the public conversation. */
  conversationWith(partner: string | undefined): Conversation {
    const known = this.byPartner.get(partner);
    if (known !== undefined) return known;
    const conversation = new Conversation(partner, this);
    this.byPartner.set(partner, conversation);
    conversation.draft.subscribe((text) => {
      const others = this.savedDrafts.peek().filter(([name]) => name !== (partner ?? ''));
      this.savedDrafts.value = text === '' ? others : [...others, [partner ?? '', text]];
    });
    return conversation;
  }

  /**
   * Discards any cached messages and loads the node's most recent messages. Also used after the node restarts.
   *
   * @returns The resume token from which to watch for new messages.
   */
  async open(client: LogReader, signal: AbortSignal): Promise<string> {
    this.readMarkers = undefined;
    const { name = '', incarnation = '', course } = (await client.getNode({}, { signal })).node ?? {};
    this.ownName = name;
    if (course === true) this.selectTopic('');
    for (const conversation of this.byPartner.values()) conversation.clear();
    this.context.value = undefined;
    this.filtered.value?.clear();
    const publicConversation = this.conversationWith(undefined);
    const next = await publicConversation.readEarlier(client, signal);
    const olderPrivate = await this.readPrivate(client, signal);
    this.loadReadMarkers(incarnation);
    this.changes.notify();
    void this.findUnread(client, olderPrivate, signal);
    return next;
  }

  /** Adds newly accepted messages to their conversations. */
  onNew(messages: readonly NodeMessage[]): void {
    const filtered = this.filtered.value;
    for (const message of messages) {
      this.conversationWith(partnerOf(message, this)).onNew(message);
      if (filtered?.matches(message) === true) filtered.onNew(message);
    }
    this.changes.notify();
  }

  /** Records whether the user has scrolled to the end of a conversation. */
  setAtEnd(conversation: Conversation, isAtEnd: boolean): void {
    if (conversation.isAtEnd === isAtEnd) return;
    conversation.isAtEnd = isAtEnd;
    this.changes.notify();
  }

  /** Marks a conversation as read and persists the read markers. */
  markRead(conversation: Conversation): void {
    if (!conversation.markRead()) return;
    this.readMarkers?.write(
      new Map([...this.byPartner].map(([partner, { readMarker }]) => [partner ?? '', readMarker])),
    );
    this.changes.notify();
  }

  /** Loads the newest private messages, and returns the token of the next page. */
  private async readPrivate(client: LogReader, signal: AbortSignal): Promise<string> {
    const { messages, nextPageToken, truncated = false } = await client.listMessages(PRIVATE_LISTING, { signal });
    for (const message of messages.toReversed()) this.conversationWith(partnerOf(message, this)).merge([message]);
    for (const { partner } of this.privateConversations) {
      const conversation = this.conversationWith(partner);
      conversation.hasEarlier = nextPageToken !== '';
      conversation.isTruncated = truncated;
    }
    return nextPageToken;
  }

  /**
   * Loads the conversations that have older private messages, so that a busy partner cannot hide the unread messages of
   * another. This runs in the background, because the node has no list of its conversations and the log can be long.
   */
  private async findUnread(client: LogReader, pageToken: string, signal: AbortSignal): Promise<void> {
    while (pageToken !== '') {
      try {
        const page = await client.listMessages({ ...PRIVATE_LISTING, pageToken }, { signal });
        for (const conversation of new Set(page.messages.map((each) => this.conversationWith(partnerOf(each, this))))) {
          if (!conversation.mayHaveEarlierUnread) continue;
          await conversation.readEarlier(client, signal);
          this.changes.notify();
        }
        pageToken = page.nextPageToken;
      } catch (error) {
        // The watcher reports errors, and opens the inbox again if the log was reset.
        if (!isConnectionError(error)) return;
        await wait(RETRY_DELAY_MS);
      }
    }
  }

  /**
   * Loads the read markers. On the first visit, existing public messages count as read and private messages as unread.
   */
  private loadReadMarkers(incarnation: string): void {
    this.readMarkers = new ReadMarkerStore(this.key, incarnation);
    const seen =
      this.readMarkers.read() ?? new Map([['', (this.conversationWith(undefined).messages.at(-1)?.offset ?? 0n) + 1n]]);
    for (const conversation of this.byPartner.values()) conversation.readMarker = 0n;
    for (const [partner, offset] of seen) this.conversationWith(partner || undefined).readMarker = offset;
  }
}

function isSavedDraft(value: unknown): value is readonly [partner: string, text: string] {
  return Array.isArray(value) && typeof value[0] === 'string' && typeof value[1] === 'string';
}

/** Returns the other party of a private message, or undefined for a public message. */
function partnerOf(
  { kind, origin, destination }: NodeMessage,
  { ownName }: Pick<Inbox, 'ownName'>,
): string | undefined {
  if (kind !== MessageKind.PRIVATE) return undefined;
  return origin === ownName ? destination : origin;
}

/**
 * Maximum number of cached messages per conversation. At the limit, the older half is evicted if the user is at the end
 * of the list. Evicted messages can be loaded again.
 */
const MAX_CACHED_MESSAGES = 2_000;
const PAGE_SIZE = 100;

/** A cached window of a node's public messages, or of its private messages with one partner. */
export class Conversation {
  /** The unsent text in the compose form. */
  readonly draft = signal('');
  /** Whether the node may have messages older than the first cached message. */
  hasEarlier = true;
  /** Whether retention has deleted older messages. Meaningful only if `hasEarlier` is false. */
  isTruncated = false;
  /** Whether the list is scrolled to the end, in which case new messages are visible as they arrive. */
  isAtEnd = true;
  /** Whether the node may have messages newer than the last cached message. New messages are then skipped. */
  isBehind = false;
  /** Offset just past the last message that the user has read. */
  readMarker = 0n;
  /** Number of unread messages among those that were skipped. */
  private skippedUnreadCount = 0;
  /** Offset of the newest message that was skipped. */
  private skippedOffset = 0n;
  private list: NodeMessage[] = [];
  private nextPage = '';

  /**
   * @param partner Name of the other node, or undefined for the public conversation.
   * @param filter Restricts the conversation to the matching messages.
   * @param focus The message at which the window opens, instead of at the newest message.
   */
  constructor(
    readonly partner: string | undefined,
    private readonly owner: { readonly ownName: string },
    readonly filter: Pick<MessageFilter, 'topic' | 'textContains'> = { topic: '', textContains: '' },
    readonly focus?: NodeMessage,
  ) {
    if (focus === undefined) return;
    this.list = [focus];
    this.nextPage = focus.resumeToken;
    this.isAtEnd = false;
  }

  /** The cached messages, oldest first and without gaps. */
  get messages(): readonly NodeMessage[] {
    return this.list;
  }

  /** Number of unread messages from other nodes. Messages before this node's latest reply count as read. */
  get unread(): number {
    let count = this.skippedUnreadCount;
    for (let at = this.list.length - 1; at >= 0; at--) {
      const { offset, origin } = this.list[at] as NodeMessage;
      if (offset < this.readMarker || origin === this.owner.ownName) break;
      count++;
    }
    return count;
  }

  /** Whether the unread messages may begin before the cache. A full page is enough for the displayed count, "99+". */
  get mayHaveEarlierUnread(): boolean {
    return this.hasEarlier && this.unread === this.list.length && this.list.length < PAGE_SIZE;
  }

  /** Reports whether a message belongs here. A gap matches any filter, because the content of its messages is unknown. */
  matches(message: NodeMessage): boolean {
    const [{ filter }, { kind, topic, text }] = [this, message];
    if (partnerOf(message, this.owner) !== this.partner) return false;
    if (kind === MessageKind.GAP) return true;
    return (filter.topic === '' || topic === filter.topic) && foldText(text).includes(foldText(filter.textContains));
  }

  /** Marks all cached messages as read. Returns true if the read marker moved. */
  markRead(): boolean {
    const end = (this.list.at(-1)?.offset ?? 0n) + 1n;
    if (this.isBehind || end <= this.readMarker) return false;
    this.readMarker = end;
    return true;
  }

  /** Adds a newly accepted message, subject to the cache limit. */
  onNew(message: NodeMessage): void {
    if (this.isBehind || (!this.isAtEnd && this.list.length >= MAX_CACHED_MESSAGES)) {
      this.isBehind = true;
      this.skippedOffset = message.offset;
      const isOwn = message.origin === this.owner.ownName;
      this.skippedUnreadCount = isOwn ? 0 : this.skippedUnreadCount + 1;
      if (isOwn) this.readMarker = message.offset + 1n;
      return;
    }
    this.merge([message]);
    if (!this.isAtEnd || this.list.length < MAX_CACHED_MESSAGES) return;
    this.list = this.list.slice(-MAX_CACHED_MESSAGES / 2);
    this.hasEarlier = true;
    // The page token would skip the evicted messages, so paging must restart from the newest message.
    this.nextPage = '';
  }

  /** Inserts messages in offset order, skipping duplicates. */
  merge(messages: readonly NodeMessage[]): void {
    const last = this.list.at(-1)?.offset ?? 0n;
    if (messages.every(({ offset }) => offset > last)) return void this.list.push(...messages.toSorted(byOffset));
    const known = new Set(this.list.map(({ offset }) => offset));
    this.list.push(...messages.filter(({ offset }) => !known.has(offset)));
    this.list.sort(byOffset);
  }

  /**
   * Loads messages older than the first cached message, or the newest messages if the cache is empty.
   *
   * @returns The resume token of the first page, from which new messages can be watched.
   */
  async readEarlier(client: Pick<Client<typeof NodeService>, 'listMessages'>, signal: AbortSignal): Promise<string> {
    const { list } = this;
    const first = list[0]?.offset;
    const filter = { conversation: this.partner ?? '', ...this.filter };
    let end = '';
    do {
      const page = { newestFirst: true, pageSize: PAGE_SIZE, pageToken: this.nextPage, filter };
      const { messages, nextPageToken, resumeToken, truncated = false } = await client.listMessages(page, { signal });
      end ||= resumeToken;
      // The cache was cleared or trimmed during the request. Discard this page, because the messages between the page
      // and the cached messages could be missing.
      if (this.list !== list) return end;
      // A listing without a conversation includes the private messages, and so does a listing with the node's own name.
      this.merge(messages.filter((message) => this.matches(message)));
      this.nextPage = nextPageToken;
      this.isTruncated = truncated;
      this.hasEarlier = nextPageToken !== '';
    } while (this.hasEarlier && list[0]?.offset === first);
    return end;
  }

  /** Loads messages newer than the last cached message. After the last page, new messages are added again. */
  async readLater(client: LogReader, signal?: AbortSignal): Promise<void> {
    const { list } = this;
    const last = list.at(-1) as NodeMessage;
    const filter = { conversation: this.partner ?? '', ...this.filter };
    let pageToken = last.resumeToken;
    do {
      const page = await client.listMessages({ pageSize: PAGE_SIZE, pageToken, filter }, signal && { signal });
      if (this.list !== list) return;
      const later = page.messages.filter((message) => this.matches(message));
      this.merge(later);
      const unread = later.filter(({ offset }) => offset >= this.readMarker);
      this.skippedUnreadCount = Math.max(0, this.skippedUnreadCount - unread.length);
      pageToken = page.nextPageToken;
    } while (pageToken !== '' && list.at(-1) === last);
    // The watch can skip a message while the last page is on its way.
    this.isBehind = pageToken !== '' || (list.at(-1) as NodeMessage).offset < this.skippedOffset;
  }

  /** Discards the cached messages but keeps the draft. */
  clear(): void {
    this.list = [];
    this.nextPage = '';
    this.hasEarlier = true;
    this.isBehind = false;
    this.skippedUnreadCount = 0;
    this.skippedOffset = 0n;
  }
}

function byOffset(a: NodeMessage, b: NodeMessage): number {
  return Number(a.offset - b.offset);
}

/** Maximum number of nodes whose read markers are persisted. The least recently updated entries are dropped. */
const MAX_STORED_NODES = 50;
const STORAGE_KEY = 'peerster.seen';

/**
 * The stored read positions for one node. Each conversation partner maps to a log offset, and the empty string stands
 * for the public conversation.
 */
interface StoredReadMarkers {
  readonly node: string;
  /** Incarnation of the node's log. Offsets are valid only within one incarnation. */
  readonly incarnation: string;
  readonly seen: readonly (readonly [partner: string, number: string])[];
}

/** Persists the read position of each of a node's conversations in local storage. */
class ReadMarkerStore {
  /** @param node Identifies the node in local storage. */
  constructor(
    private readonly node: string,
    private readonly incarnation: string,
  ) {}

  /** Returns the read markers, or undefined if none are stored for this incarnation of the node. */
  read(): ReadonlyMap<string, bigint> | undefined {
    const marks = this.readAll().find(
      ({ node, incarnation }) => node === this.node && incarnation === this.incarnation,
    );
    return marks && new Map(marks.seen.map(([partner, number]) => [partner, BigInt(number)]));
  }

  write(seen: ReadonlyMap<string, bigint>): void {
    const { node, incarnation } = this;
    const marks: StoredReadMarkers = {
      node,
      incarnation,
      seen: [...seen].map(([partner, number]) => [partner, String(number)]),
    };
    const others = this.readAll().filter((other) => other.node !== node);
    writeStored(STORAGE_KEY, [marks, ...others].slice(0, MAX_STORED_NODES));
  }

  private readAll(): readonly StoredReadMarkers[] {
    return (readStored(STORAGE_KEY) ?? []) as readonly StoredReadMarkers[];
  }
}

/**
 * Delay before reconnecting, in milliseconds. Also used as the polling interval if no streaming connection is
 * available.
 */
const RETRY_DELAY_MS = 1_000;
/** Polling interval while the tab is hidden, in milliseconds. */
const HIDDEN_POLL_INTERVAL_MS = 5_000;
/** Interval at which a waiting watcher checks whether the tab has become visible, in milliseconds. */
const VISIBILITY_CHECK_INTERVAL_MS = 250;
/**
 * Idle time after which the node sends a progress event, in milliseconds, for long-lived streams and for short polls.
 */
const PROGRESS_INTERVAL_MS = { stream: 5_000, poll: 100 };
/** Time without any response after which the connection is considered lost, in milliseconds. */
const IDLE_TIMEOUT_MS = 15_000;

type MessageClient = Pick<Client<typeof NodeService>, 'getNode' | 'listMessages' | 'watchRumors'>;

/** The browser facilities that `MessageWatcher` depends on. Tests substitute fakes. */
interface Browser {
  /** Whether the browser tab is visible. */
  readonly isPageVisible: ReadonlySignal<boolean>;
  /** Reserves a long-lived connection. Resolves to undefined if no slot is free. */
  acquireStreamSlot(): Promise<ReleaseSlot | undefined>;
}

/**
 * Keeps an inbox in sync with a node's log until `stop` is aborted. After a lost connection, the watch resumes without
 * missing or duplicating messages.
 */
export class MessageWatcher {
  readonly state: Signal<ConnectionState> = signal({ kind: 'connecting' });
  /** Position in the node's log. If empty, the inbox must be reloaded before watching. */
  private resumeToken = '';

  constructor(
    private readonly client: MessageClient,
    private readonly inbox: Pick<Inbox, 'open' | 'onNew'>,
    private readonly browser: Browser,
    private readonly stop: AbortSignal,
  ) {}

  async run(): Promise<void> {
    while (!this.stop.aborted) {
      try {
        this.resumeToken ||= await this.inbox.open(this.client, this.stop);
        await this.connect(this.resumeToken);
      } catch (error) {
        this.onError(error);
      }
      await this.pause(this.isVisible ? RETRY_DELAY_MS : HIDDEN_POLL_INTERVAL_MS);
    }
  }

  private get isVisible(): boolean {
    return this.browser.isPageVisible.value;
  }

  /**
   * Opens a long-lived stream if the tab is visible and a stream slot is free. Otherwise polls once for new messages.
   */
  private async connect(resumeToken: string): Promise<void> {
    const release = this.isVisible ? await this.browser.acquireStreamSlot() : undefined;
    const call = new AbortController();
    const unsubscribe = this.browser.isPageVisible.subscribe((isVisible) =>
      isVisible || release === undefined ? undefined : call.abort(),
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

  private async watch(resumeToken: string, isStreaming: boolean, call: AbortController): Promise<void> {
    const request = {
      resumeToken,
      // The page must stay connected to a node with a full disk, so that it can show the warning.
      ignoreFullDisk: true,
      progressInterval: toDuration(isStreaming ? PROGRESS_INTERVAL_MS.stream : PROGRESS_INTERVAL_MS.poll),
    };
    const hangUp = (): void => call.abort(noResponseError());
    let idleTimer = setTimeout(hangUp, IDLE_TIMEOUT_MS);
    try {
      for await (const response of this.client.watchRumors(request, {
        signal: AbortSignal.any([this.stop, call.signal]),
      })) {
        clearTimeout(idleTimer);
        idleTimer = setTimeout(hangUp, IDLE_TIMEOUT_MS);
        this.handleResponse(response);
        if (this.resumeToken === '' || (!isStreaming && response.event.case === 'progress')) return;
      }
    } finally {
      clearTimeout(idleTimer);
    }
  }

  private handleResponse({ event, resumeToken }: WatchRumorsResponse): void {
    this.state.value = { kind: 'live' };
    // Skip best-effort messages. They are not in the log, so they lack the offset by which a conversation orders and
    // deduplicates its messages.
    if (event.case === 'batch') this.inbox.onNew(event.value.messages.filter(({ bestEffort }) => !bestEffort));
    const isLogReset = event.case === 'subscribed' && event.value.logReset;
    this.resumeToken = isLogReset ? '' : resumeToken;
  }

  private onError(error: unknown): void {
    if (this.stop.aborted) return;
    const { code } = ConnectError.from(error);
    this.state.value = { kind: isPermanentError(error) ? 'ended' : 'lost', reason: describeError(error) };
    // The resume position is no longer retained, so reload the newest messages.
    if (code === Code.OutOfRange) this.resumeToken = '';
  }

  /** Waits for `ms` milliseconds, returning early if the tab becomes visible or the watcher is stopped. */
  private async pause(ms: number): Promise<void> {
    const wasVisible = this.isVisible;
    for (
      let waited = 0;
      waited < ms && !this.stop.aborted && (wasVisible || !this.isVisible);
      waited += VISIBILITY_CHECK_INTERVAL_MS
    )
      await wait(VISIBILITY_CHECK_INTERVAL_MS);
  }
}
