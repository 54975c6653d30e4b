// Tests the state behind the chat interface: conversations, read markers and the watch for new messages.

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { signal } from '@preact/signals';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  type GetNodeResponse,
  GetNodeResponseSchema,
  ListMessagesRequestSchema,
  type ListMessagesResponse,
  ListMessagesResponseSchema,
  MessageKind,
  type NodeMessage,
  NodeMessageSchema,
  type WatchRumorsResponse,
  WatchRumorsResponseSchema,
} from '../../../src/gen/web/peerster/v1/node_pb.js';
import { Conversation, Inbox, MessageWatcher } from '../../../src/web/node/messages.js';
import { stubStorage } from '../stub-storage.js';

/**
 * A fake log for the node `ann`, with messages `text 0`, `text 1` and so on. It implements ListMessages in newest-first
 * order.
 */
export class FakeLog {
  readonly messages: NodeMessage[] = [];
  incarnation = 'first-log';

  constructor(count: number) {
    for (let position = 0; position < count; position++) this.add({ origin: 'bob' });
  }

  add(message: { readonly origin: string; readonly destination?: string; readonly kind?: MessageKind }): NodeMessage {
    const position = this.messages.length;
    const added = create(NodeMessageSchema, {
      kind: MessageKind.RUMOR,
      text: `text ${position}`,
      offset: BigInt(position + 1),
      ...message,
    });
    this.messages.push(added);
    return added;
  }

  texts(from: number, to: number): readonly string[] {
    return this.messages.slice(from, to).map(({ text }) => text);
  }

  readonly getNode = (): Promise<GetNodeResponse> =>
    Promise.resolve(create(GetNodeResponseSchema, { node: { name: 'ann', incarnation: this.incarnation } }));

  readonly listMessages = (
    request: MessageInitShape<typeof ListMessagesRequestSchema>,
  ): Promise<ListMessagesResponse> => {
    const { pageSize, pageToken, newestFirst, filter } = create(ListMessagesRequestSchema, request);
    if (!newestFirst) throw new Error('expected a request with newestFirst');
    const { conversation = '', kind = MessageKind.UNSPECIFIED } = filter ?? {};
    const end = pageToken === '' ? this.messages.length : Number(pageToken);
    const isWanted = (message: NodeMessage): boolean =>
      (kind === MessageKind.UNSPECIFIED || message.kind === kind) &&
      (conversation === '' ||
        (message.kind === MessageKind.PRIVATE && [message.origin, message.destination].includes(conversation)));
    const wanted = this.messages.slice(0, end).filter(isWanted);
    const page = wanted.slice(-(pageSize || 100));
    return Promise.resolve(
      create(ListMessagesResponseSchema, {
        messages: page.toReversed(),
        nextPageToken: page.length < wanted.length ? String(Number(page[0]?.offset) - 1) : '',
        resumeToken: String(end),
      }),
    );
  };
}

describe('Conversation', () => {
  const OWNER = { ownName: 'ann' };
  const signal = new AbortController().signal;

  function texts({ messages }: Conversation): readonly string[] {
    return messages.map(({ text }) => text);
  }

  function message(position: number, origin = 'bob'): NodeMessage {
    return create(NodeMessageSchema, { offset: BigInt(position + 1), origin, text: `text ${position}` });
  }

  test('Conversation loads the newest page first and then pages back to the beginning', async () => {
    const log = new FakeLog(250);
    const conversation = new Conversation(undefined, OWNER);
    await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(150, 250));
    await conversation.readEarlier(log, signal);
    await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(0, 250));
    expect(conversation.hasEarlier).toBe(false);
  });

  test('Conversation orders and deduplicates messages that arrive while a page is loading', async () => {
    const log = new FakeLog(10);
    const conversation = new Conversation(undefined, OWNER);
    conversation.onNew(message(9));
    const reading = conversation.readEarlier(log, signal);
    conversation.onNew(message(10));
    await reading;
    expect(texts(conversation)).toEqual(Array.from({ length: 11 }, (_, position) => `text ${position}`));
  });

  test('Conversation evicts old messages when many new ones arrive, and can reload them without gaps', async () => {
    const log = new FakeLog(2_500);
    const conversation = new Conversation(undefined, OWNER);
    for (let position = 100; position < 2_500; position++) conversation.onNew(message(position));
    const before = conversation.messages.length;
    expect(before).toBeLessThan(2_000);
    while (conversation.hasEarlier) await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(0, 2_500));
  });

  test('Conversation does not evict old messages while the user has scrolled up to read them', async () => {
    const log = new FakeLog(5_000);
    const conversation = new Conversation(undefined, OWNER);
    conversation.onNew(message(0));
    conversation.isAtEnd = false;
    for (let position = 1; position < 5_000; position++) conversation.onNew(message(position));
    expect({ first: texts(conversation)[0], isBehind: conversation.isBehind }).toEqual({
      first: 'text 0',
      isBehind: true,
    });
    conversation.clear();
    await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(4_900, 5_000));
  });

  test('Conversation counts the messages that it has skipped as unread, up to an own reply', () => {
    const conversation = new Conversation(undefined, OWNER);
    conversation.isAtEnd = false;
    for (let position = 0; position < 2_005; position++) conversation.onNew(message(position));
    expect(conversation.unread).toBe(2_005);
    for (const next of [message(2_005, 'ann'), message(2_006)]) conversation.onNew(next);
    expect(conversation.unread).toBe(1);
  });

  test('Conversation stays behind if a message arrives while the last page of later messages is loading', async () => {
    const conversation = new Conversation(undefined, OWNER, undefined, message(0));
    conversation.isBehind = true;
    const readLater = (...messages: NodeMessage[]): Promise<void> =>
      conversation.readLater({ listMessages: async () => create(ListMessagesResponseSchema, { messages }) } as never);
    const reading = readLater(message(1));
    conversation.onNew(message(2));
    await reading;
    expect([conversation.isBehind, texts(conversation)]).toEqual([true, ['text 0', 'text 1']]);
    await readLater(message(2));
    conversation.onNew(message(3));
    expect([conversation.isBehind, conversation.unread, texts(conversation).length]).toEqual([false, 4, 4]);
  });

  test('Conversation counts messages after the read marker as unread', () => {
    const conversation = new Conversation('bob', OWNER);
    for (const position of [1, 2, 3]) conversation.onNew(message(position));
    expect(conversation.unread).toBe(3);
    expect(conversation.markRead()).toBe(true);
    expect(conversation.markRead()).toBe(false);
    conversation.onNew(message(7));
    expect(conversation.unread).toBe(1);
  });

  test("Conversation marks all messages that precede the node's own reply as read", () => {
    const conversation = new Conversation('bob', OWNER);
    for (const next of [message(1), message(2, 'ann'), message(3)]) conversation.onNew(next);
    expect(conversation.unread).toBe(1);
  });
});

describe('Inbox', () => {
  const signal = new AbortController().signal;
  const PRIVATE = { kind: MessageKind.PRIVATE };

  beforeEach(() => stubStorage());
  afterEach(() => void vi.unstubAllGlobals());

  /** Returns a log with two public messages and three private messages: from bob, to cid and from cid. */
  function sampleLog(): FakeLog {
    const log = new FakeLog(2);
    log.add({ origin: 'bob', destination: 'ann', ...PRIVATE });
    log.add({ origin: 'ann', destination: 'cid', ...PRIVATE });
    log.add({ origin: 'cid', destination: 'ann', ...PRIVATE });
    return log;
  }

  test('Inbox groups private messages into one conversation per node, with the most recent conversation first', async () => {
    const inbox = new Inbox('net/ann');
    await inbox.open(sampleLog(), signal);
    const conversations = inbox.privateConversations.map(({ partner, messages }) => [
      partner,
      messages.map(({ text }) => text),
    ]);
    expect(conversations).toEqual([
      ['cid', ['text 3', 'text 4']],
      ['bob', ['text 2']],
    ]);
    expect(inbox.conversationWith(undefined).messages.map(({ text }) => text)).toEqual(['text 0', 'text 1']);
  });

  test('Inbox.open returns the resume token from the first page of messages', async () => {
    expect(await new Inbox('net/ann').open(sampleLog(), signal)).toBe('5');
  });

  test('Inbox treats only private messages as unread on the first visit', async () => {
    const inbox = new Inbox('net/ann');
    await inbox.open(sampleLog(), signal);
    expect([undefined, 'bob', 'cid'].map((partner) => inbox.unreadWith(partner))).toEqual([0, 1, 1]);
  });

  test('Inbox restores the read markers on the next visit', async () => {
    const log = sampleLog();
    const first = new Inbox('net/ann');
    await first.open(log, signal);
    first.markRead(first.conversationWith('bob'));
    log.add({ origin: 'bob' });
    const next = new Inbox('net/ann');
    await next.open(log, signal);
    expect([undefined, 'bob', 'cid'].map((partner) => next.unreadWith(partner))).toEqual([1, 0, 1]);
  });

  test('Inbox reports no unread messages until the read markers are loaded', async () => {
    const inbox = new Inbox('net/ann');
    const opened = inbox.open(sampleLog(), signal);
    inbox.onNew([sampleLog().add({ origin: 'bob' })]);
    expect([inbox.unread, inbox.unreadWith(undefined)]).toEqual([0, 0]);
    await opened;
    expect(inbox.unread).toBe(2);
  });

  test('Inbox ignores read markers that were stored for another node or for an earlier log of the same node', async () => {
    const log = sampleLog();
    const first = new Inbox('net/ann');
    await first.open(log, signal);
    first.markRead(first.conversationWith('bob'));
    const other = new Inbox('net/bob');
    await other.open(log, signal);
    log.incarnation = 'second-log';
    const later = new Inbox('net/ann');
    await later.open(log, signal);
    expect([other, later].map((inbox) => inbox.unreadWith('bob'))).toEqual([1, 1]);
  });

  test('Inbox counts the unread messages that precede thousands of messages from another node', async () => {
    const log = new FakeLog(0);
    const senders = ['bob', 'dan', 'dan', ...Array<string>(2_500).fill('cid'), 'dan'];
    for (const origin of senders) log.add({ origin, destination: 'ann', ...PRIVATE });
    const inbox = new Inbox('net/ann');
    await inbox.open(log, signal);
    await expect.poll(() => ['bob', 'dan'].map((partner) => inbox.unreadWith(partner))).toEqual([1, 3]);
  });

  test('Inbox works without local storage', async () => {
    vi.stubGlobal('localStorage', undefined);
    const inbox = new Inbox('net/ann');
    await inbox.open(sampleLog(), signal);
    inbox.markRead(inbox.conversationWith('bob'));
    expect(inbox.unreadWith('bob')).toBe(0);
  });

  test('Inbox reloads the messages but keeps drafts after the node restarts', async () => {
    const inbox = new Inbox('net/ann');
    await inbox.open(sampleLog(), signal);
    inbox.conversationWith('bob').draft.value = 'half a sen';
    await inbox.open(new FakeLog(1), signal);
    expect(inbox.conversationWith(undefined).messages).toHaveLength(1);
    expect(inbox.conversationWith('bob')).toMatchObject({ messages: [], draft: { value: 'half a sen' } });
  });
});

describe('MessageWatcher', () => {
  const stops: AbortController[] = [];
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => {
    vi.useRealTimers();
    for (const stop of stops.splice(0)) stop.abort();
  });

  type EventInit = NonNullable<
    Exclude<MessageInitShape<typeof WatchRumorsResponseSchema>, WatchRumorsResponse>['event']
  >;
  type Step = Error | { readonly count: number } | 'progress' | 'restarted' | 'hang';

  /** A fake node that runs one scripted list of steps for each WatchRumors call. */
  class ScriptedNode extends FakeLog {
    /** The start position of each watch. */
    readonly starts: number[] = [];
    /** Number of watches that are still open. */
    open = 0;

    constructor(
      count: number,
      private readonly calls: Step[][],
    ) {
      super(count);
    }

    async *watchRumors(
      request: { readonly resumeToken: string },
      { signal: stop }: { readonly signal: AbortSignal },
    ): AsyncGenerator<WatchRumorsResponse> {
      let next = Number(request.resumeToken);
      this.starts.push(next);
      this.open++;
      const respond = (event: EventInit): WatchRumorsResponse =>
        create(WatchRumorsResponseSchema, { event, resumeToken: String(next) });
      try {
        for (const step of this.calls.shift() ?? ['hang']) {
          if (step instanceof Error) throw step;
          if (step === 'progress') yield respond({ case: 'progress', value: {} });
          else if (step === 'restarted') yield respond({ case: 'subscribed', value: { logReset: true } });
          else if (step === 'hang')
            await new Promise((_, reject) =>
              stop.addEventListener('abort', () => reject(new ConnectError('', Code.Canceled))),
            );
          else {
            for (let added = 0; added < step.count; added++) this.add({ origin: 'bob' });
            const messages = this.messages.slice(next);
            next = this.messages.length;
            yield respond({ case: 'batch', value: { messages } });
          }
        }
      } finally {
        this.open--;
      }
    }
  }

  /** Starts a watcher for a fake node. `slots.free` is the number of available stream slots. */
  function startWatcher(node: ScriptedNode, isPageVisible = signal(true), slots = { free: 1 }) {
    const stop = new AbortController();
    stops.push(stop);
    const inbox = new Inbox('ann');
    const acquireStreamSlot = async (): Promise<(() => void) | undefined> => {
      if (slots.free === 0) return undefined;
      slots.free--;
      return () => void slots.free++;
    };
    const client = { getNode: node.getNode, listMessages: node.listMessages, watchRumors: node.watchRumors.bind(node) };
    const watcher = new MessageWatcher(client as never, inbox, { isPageVisible, acquireStreamSlot }, stop.signal);
    void watcher.run();
    return { inbox, watcher };
  }

  /** Advances the fake timers by less than the reconnection delay. */
  function advanceBriefly(): Promise<unknown> {
    return vi.advanceTimersByTimeAsync(500);
  }

  /** Advances the fake timers far enough for the watcher to reconnect. */
  function advancePastRetry(): Promise<unknown> {
    return vi.advanceTimersByTimeAsync(5_000);
  }

  function textsOf(inbox: Inbox): readonly string[] {
    return inbox.conversationWith(undefined).messages.map(({ text }) => text);
  }

  const LOST = new ConnectError('the server is not responding', Code.Unavailable);

  test('MessageWatcher resumes after a lost connection without missing or duplicating messages', async () => {
    const node = new ScriptedNode(3, [
      [{ count: 2 }, LOST],
      [{ count: 1 }, 'hang'],
    ]);
    const { inbox, watcher } = startWatcher(node);
    await advanceBriefly();
    expect(watcher.state.value).toMatchObject({ kind: 'lost', reason: 'the server is not responding' });
    await advancePastRetry();
    expect(textsOf(inbox)).toEqual(['text 0', 'text 1', 'text 2', 'text 3', 'text 4', 'text 5']);
    expect(node.starts).toEqual([3, 5]);
    expect(watcher.state.value.kind).toBe('live');
  });

  test("MessageWatcher reloads the messages if the node's log was reset", async () => {
    const node = new ScriptedNode(3, [
      ['restarted', 'hang'],
      [{ count: 1 }, 'hang'],
    ]);
    const { inbox } = startWatcher(node);
    await advancePastRetry();
    expect([node.starts, textsOf(inbox)]).toEqual([[3, 3], node.texts(0, 4)]);
  });

  test('MessageWatcher reconnects if its resume position is no longer retained', async () => {
    const node = new ScriptedNode(3, [
      [new ConnectError('the resume position is no longer retained', Code.OutOfRange)],
      ['hang'],
    ]);
    startWatcher(node);
    await advancePastRetry();
    expect(node.starts).toHaveLength(2);
  });

  test.each([
    ['the tab is hidden', signal(false), { free: 1 }],
    ['no stream slot is free', signal(true), { free: 0 }],
  ])('MessageWatcher polls instead of streaming if %s', async (_which, isPageVisible, slots) => {
    const node = new ScriptedNode(1, [[{ count: 1 }, 'progress', 'hang']]);
    const { inbox } = startWatcher(node, isPageVisible, slots);
    await advanceBriefly();
    expect([textsOf(inbox), node.open]).toEqual([['text 0', 'text 1'], 0]);
  });

  test('MessageWatcher closes its stream while the browser tab is hidden and catches up as soon as the tab is visible', async () => {
    const isPageVisible = signal(true);
    const node = new ScriptedNode(1, [
      ['progress', 'hang'],
      [{ count: 1 }, 'hang'],
    ]);
    const slots = { free: 1 };
    const { inbox } = startWatcher(node, isPageVisible, slots);
    await advanceBriefly();
    expect([node.open, slots.free]).toEqual([1, 0]);
    isPageVisible.value = false;
    await advanceBriefly();
    expect([node.open, slots.free]).toEqual([0, 1]);
    isPageVisible.value = true;
    await advanceBriefly();
    expect(textsOf(inbox)).toEqual(['text 0', 'text 1']);
  });

  test('MessageWatcher reports a lost connection after 15 seconds without a response', async () => {
    const { watcher } = startWatcher(new ScriptedNode(1, [['hang']]));
    await vi.advanceTimersByTimeAsync(15_500);
    expect(watcher.state.value.kind).toBe('lost');
  });

  test('MessageWatcher asks the node to keep the stream open while its disk is full', async () => {
    const node = new ScriptedNode(1, [['hang']]);
    const watch = vi.spyOn(node, 'watchRumors');
    startWatcher(node);
    await advanceBriefly();
    expect(watch.mock.calls[0]?.[0]).toMatchObject({ ignoreFullDisk: true });
  });

  test('MessageWatcher enters the ended state if the node has been removed', async () => {
    const { watcher } = startWatcher(
      new ScriptedNode(1, [[new ConnectError('ann has been removed from the network', Code.NotFound)]]),
    );
    await advanceBriefly();
    expect(watcher.state.value).toEqual({ kind: 'ended', reason: 'ann has been removed from the network' });
  });
});

test.each(['{"a":1}', '7', '[null,["bob",7]]'])('Inbox opens without drafts if the stored ones are %s', (stored) => {
  vi.stubGlobal('sessionStorage', { getItem: () => stored });
  const inbox = new Inbox('ann');
  vi.unstubAllGlobals();
  expect([inbox.draftTopic.value, inbox.conversationWith('bob').draft.value]).toEqual(['', '']);
});
