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
import { Conversation, Inbox, MessageFollower } from '../../../src/web/node/messages.js';
import { stubStorage } from '../stub-storage.js';

/** The log of the node `ann` with texts `text 0`, `text 1`, …: it answers ListMessages as a node does, from the newest backward. */
export class FakeLog {
  readonly messages: NodeMessage[] = [];
  incarnation = 'first-run';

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
    if (!newestFirst) throw new Error('the page reads the newest messages first');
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

describe('a conversation', () => {
  const OWNER = { ownName: 'ann' };
  const signal = new AbortController().signal;

  function texts({ messages }: Conversation): readonly string[] {
    return messages.map(({ text }) => text);
  }

  function message(position: number, origin = 'bob'): NodeMessage {
    return create(NodeMessageSchema, { offset: BigInt(position + 1), origin, text: `text ${position}` });
  }

  test('the last messages are read first, then earlier ones to the beginning', async () => {
    const log = new FakeLog(250);
    const conversation = new Conversation(undefined, OWNER);
    await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(150, 250));
    await conversation.readEarlier(log, signal);
    await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(0, 250));
    expect(conversation.hasEarlier).toBe(false);
  });

  test('what comes while a page is read is there once and in its place', async () => {
    const log = new FakeLog(10);
    const conversation = new Conversation(undefined, OWNER);
    conversation.onNew(message(9));
    const reading = conversation.readEarlier(log, signal);
    conversation.onNew(message(10));
    await reading;
    expect(texts(conversation)).toEqual(Array.from({ length: 11 }, (_, position) => `text ${position}`));
  });

  test('a flood that the reader sees pushes the first messages out, and they can be read again without a gap', async () => {
    const log = new FakeLog(2_500);
    const conversation = new Conversation(undefined, OWNER);
    for (let position = 100; position < 2_500; position++) conversation.onNew(message(position));
    const before = conversation.messages.length;
    expect(before).toBeLessThan(2_000);
    while (conversation.hasEarlier) await conversation.readEarlier(log, signal);
    expect(texts(conversation)).toEqual(log.texts(0, 2_500));
  });

  test('a flood does not push out what the reader reads further up; the newest are read anew', async () => {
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

  test('unread are the messages of others after the last one that was seen', () => {
    const conversation = new Conversation('bob', OWNER);
    for (const position of [1, 2, 3]) conversation.onNew(message(position));
    expect(conversation.unread).toBe(3);
    expect(conversation.see()).toBe(true);
    expect(conversation.see()).toBe(false);
    conversation.onNew(message(7));
    expect(conversation.unread).toBe(1);
  });

  test('who has answered has seen what was before', () => {
    const conversation = new Conversation('bob', OWNER);
    for (const next of [message(1), message(2, 'ann'), message(3)]) conversation.onNew(next);
    expect(conversation.unread).toBe(1);
  });
});

describe('the messages of a node', () => {
  const signal = new AbortController().signal;
  const PRIVATE = { kind: MessageKind.PRIVATE };

  beforeEach(() => stubStorage());
  afterEach(() => void vi.unstubAllGlobals());

  /** Two messages to everybody, and private ones: from bob, to cid and from cid. */
  function someLog(): FakeLog {
    const log = new FakeLog(2);
    log.add({ origin: 'bob', destination: 'ann', ...PRIVATE });
    log.add({ origin: 'ann', destination: 'cid', ...PRIVATE });
    log.add({ origin: 'cid', destination: 'ann', ...PRIVATE });
    return log;
  }

  test('private messages are in the conversation with their partner, the newest conversation first', async () => {
    const inbox = new Inbox('net/ann');
    await inbox.open(someLog(), signal);
    const conversations = inbox.privateConversations.map(({ partner, messages }) => [
      partner,
      messages.map(({ text }) => text),
    ]);
    expect(conversations).toEqual([
      ['cid', ['text 3', 'text 4']],
      ['bob', ['text 2']],
    ]);
    expect(inbox.with(undefined).messages.map(({ text }) => text)).toEqual(['text 0', 'text 1']);
  });

  test('the log is followed from where its first page ended', async () => {
    expect(await new Inbox('net/ann').open(someLog(), signal)).toBe('5');
  });

  test('at the first visit private messages are news, those to everybody are not', async () => {
    const inbox = new Inbox('net/ann');
    await inbox.open(someLog(), signal);
    expect([undefined, 'bob', 'cid'].map((partner) => inbox.unreadWith(partner))).toEqual([0, 1, 1]);
  });

  test('the next visit knows what was read, and what came since', async () => {
    const log = someLog();
    const first = new Inbox('net/ann');
    await first.open(log, signal);
    first.see(first.with('bob'));
    log.add({ origin: 'bob' });
    const next = new Inbox('net/ann');
    await next.open(log, signal);
    expect([undefined, 'bob', 'cid'].map((partner) => next.unreadWith(partner))).toEqual([1, 0, 1]);
  });

  test('nothing is new before it is known what was read', async () => {
    const inbox = new Inbox('net/ann');
    const opened = inbox.open(someLog(), signal);
    inbox.onNew([someLog().add({ origin: 'bob' })]);
    expect([inbox.unread, inbox.unreadWith(undefined)]).toEqual([0, 0]);
    await opened;
    expect(inbox.unread).toBe(2);
  });

  test('marks of another start of the node, and of other nodes, do not count', async () => {
    const log = someLog();
    const first = new Inbox('net/ann');
    await first.open(log, signal);
    first.see(first.with('bob'));
    const other = new Inbox('net/bob');
    await other.open(log, signal);
    log.incarnation = 'second-run';
    const later = new Inbox('net/ann');
    await later.open(log, signal);
    expect([other, later].map((inbox) => inbox.unreadWith('bob'))).toEqual([1, 1]);
  });

  test('a browser that stores nothing shows the messages all the same', async () => {
    vi.stubGlobal('localStorage', undefined);
    const inbox = new Inbox('net/ann');
    await inbox.open(someLog(), signal);
    inbox.see(inbox.with('bob'));
    expect(inbox.unreadWith('bob')).toBe(0);
  });

  test('after a restart of the node its messages are read anew, and what the user writes stays', async () => {
    const inbox = new Inbox('net/ann');
    await inbox.open(someLog(), signal);
    inbox.with('bob').draft.value = 'half a sen';
    await inbox.open(new FakeLog(1), signal);
    expect(inbox.with(undefined).messages).toHaveLength(1);
    expect(inbox.with('bob')).toMatchObject({ messages: [], draft: { value: 'half a sen' } });
  });
});

describe('a page that follows a node', () => {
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

  /** A node whose watches do as they are told: `steps` of each call in turn. */
  class ScriptedNode extends FakeLog {
    /** Where the watches began. */
    readonly starts: number[] = [];
    /** Watches that have not ended. */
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

  /** `slots`: connections that the browser may keep. */
  function follow(node: ScriptedNode, isPageSeen = signal(true), slots = { free: 1 }) {
    const stop = new AbortController();
    stops.push(stop);
    const inbox = new Inbox('ann');
    const takeStreamSlot = async (): Promise<(() => void) | undefined> => {
      if (slots.free === 0) return undefined;
      slots.free--;
      return () => void slots.free++;
    };
    const client = { getNode: node.getNode, listMessages: node.listMessages, watchRumors: node.watchRumors.bind(node) };
    const follower = new MessageFollower(client as never, inbox, { isPageSeen, takeStreamSlot }, stop.signal);
    void follower.follow();
    return { inbox, follower };
  }

  /** Less than the time after which the page connects again. */
  function aMoment(): Promise<unknown> {
    return vi.advanceTimersByTimeAsync(500);
  }

  /** Long enough for the page to connect again. */
  function aWhile(): Promise<unknown> {
    return vi.advanceTimersByTimeAsync(5_000);
  }

  function textsOf(inbox: Inbox): readonly string[] {
    return inbox.with(undefined).messages.map(({ text }) => text);
  }

  const LOST = new ConnectError('the server does not answer', Code.Unavailable);

  test('after a lost connection the page goes on where it was: nothing is missed and nothing doubled', async () => {
    const node = new ScriptedNode(3, [
      [{ count: 2 }, LOST],
      [{ count: 1 }, 'hang'],
    ]);
    const { inbox, follower } = follow(node);
    await aMoment();
    expect(follower.state.value).toMatchObject({ kind: 'lost', why: 'the server does not answer' });
    await aWhile();
    expect(textsOf(inbox)).toEqual(['text 0', 'text 1', 'text 2', 'text 3', 'text 4', 'text 5']);
    expect(node.starts).toEqual([3, 5]);
    expect(follower.state.value.kind).toBe('live');
  });

  test('the log of a node that began anew is read anew', async () => {
    const node = new ScriptedNode(3, [
      ['restarted', 'hang'],
      [{ count: 1 }, 'hang'],
    ]);
    const { inbox } = follow(node);
    await aWhile();
    expect([node.starts, textsOf(inbox)]).toEqual([[3, 3], node.texts(0, 4)]);
  });

  test('where what follows is no longer kept, the last messages are read anew', async () => {
    const node = new ScriptedNode(3, [[new ConnectError('what follows is no longer kept', Code.OutOfRange)], ['hang']]);
    follow(node);
    await aWhile();
    expect(node.starts).toHaveLength(2);
  });

  test.each([
    ['that nobody sees', signal(false), { free: 1 }],
    ['for which no connection is left', signal(true), { free: 0 }],
  ])('a page %s looks in and keeps no connection', async (_which, isPageSeen, slots) => {
    const node = new ScriptedNode(1, [[{ count: 1 }, 'progress', 'hang']]);
    const { inbox } = follow(node, isPageSeen, slots);
    await aMoment();
    expect([textsOf(inbox), node.open]).toEqual([['text 0', 'text 1'], 0]);
  });

  test('a page that is seen again is up to date at once', async () => {
    const isPageSeen = signal(true);
    const node = new ScriptedNode(1, [
      ['progress', 'hang'],
      [{ count: 1 }, 'hang'],
    ]);
    const slots = { free: 1 };
    const { inbox } = follow(node, isPageSeen, slots);
    await aMoment();
    expect([node.open, slots.free]).toEqual([1, 0]);
    isPageSeen.value = false;
    await aMoment();
    expect([node.open, slots.free]).toEqual([0, 1]);
    isPageSeen.value = true;
    await aMoment();
    expect(textsOf(inbox)).toEqual(['text 0', 'text 1']);
  });

  test('a node that has said nothing for long is taken for lost', async () => {
    const { follower } = follow(new ScriptedNode(1, [['hang']]));
    await vi.advanceTimersByTimeAsync(15_500);
    expect(follower.state.value.kind).toBe('lost');
  });

  test('a node that is not there any more is shown as ended', async () => {
    const { follower } = follow(
      new ScriptedNode(1, [[new ConnectError('ann has been removed from the network', Code.NotFound)]]),
    );
    await aMoment();
    expect(follower.state.value).toEqual({ kind: 'ended', why: 'ann has been removed from the network' });
  });
});
