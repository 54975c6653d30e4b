import { describe, expect, test } from 'vitest';
import {
  Capability,
  fingerprintStatus,
  LISTED_ORIGINS,
  rumor,
  type Scope,
  type Status,
  status,
  want,
} from '../../src/core/protocol/packet.js';
import { formatRumor, NodeHarness, peer, vector } from './node-harness.js';

const [a, b] = [peer(1), peer(2)];
/** A Status of a node of this program. */
const ours = (scope: Scope | undefined, ...entries: readonly (string | number)[]) =>
  status(vector(...entries).want, scope, Capability.bundles);

/** Holds Ann 1 to 3 and Bob 1, all from `b`; speaks the extension. */
function knowing(settings = {}): NodeHarness {
  const node = new NodeHarness({ peers: [b], settings: { coin: 0, extensions: 1, ackDelay: 0, ...settings } });
  node.receive(b, rumor('Ann', 1, 'x'), rumor('Ann', 2, 'y'), rumor('Ann', 3, 'z'), rumor('Bob', 1, 'w'));
  return node.skip();
}

describe('what a node understands', () => {
  test('is announced in each Status, unless extensions are off', () => {
    const announced = (extensions: number) =>
      new NodeHarness({ settings: { extensions } }).receive(a, rumor('Ann', 1, 'x')).takeStatuses()[0]?.status;
    expect(announced(1)?.capabilities).toBe(Capability.bundles);
    expect(announced(0)?.capabilities).toBe(0);
  });

  test('is taken from the last Status of a peer, and from nobody with extensions off', () => {
    const node = knowing().receive(a, ours(undefined));
    expect(node.node.peerCan(a, Capability.bundles)).toBe(true);
    expect(node.receive(a, vector()).node.peerCan(a, Capability.bundles)).toBe(false);
    expect(knowing({ extensions: 0 }).receive(a, ours(undefined)).node.peerCan(a, Capability.bundles)).toBe(false);
  });
});

describe('a Status that speaks only of some origins', () => {
  const drawn = (scope: Scope, ...entries: readonly (string | number)[]) =>
    knowing()
      .receive(a, ours(scope, ...entries))
      .takeRumors()
      .map((one) => formatRumor(one.rumor));

  test('of the listed ones: others are not compared', () => {
    expect(drawn(LISTED_ORIGINS, 'Ann', 2)).toEqual(['Ann 2', 'Ann 3']);
    expect(drawn(LISTED_ORIGINS, 'Bob', 2)).toEqual([]);
  });

  test('of a range: origins inside that are not listed are lacking, others are not compared', () => {
    expect(drawn({ kind: 'range', after: 'Ann', upTo: undefined }, 'Bob', 1)).toEqual(['Bob 1']);
    expect(drawn({ kind: 'range', after: '', upTo: 'Ann' })).toEqual(['Ann 1', 'Ann 2', 'Ann 3']);
    expect(drawn({ kind: 'range', after: 'Bob', upTo: undefined })).toEqual([]);
  });
});

describe('toward a peer that reads them', () => {
  test('an acknowledgment has the whole vector, and so shows what else either of the two lacks', () => {
    const node = knowing()
      .receive(a, ours(undefined, 'Ann', 4, 'Bob', 2))
      .skip();
    const [answer] = node.receive(a, rumor('Zoe', 1, 'v')).takeStatuses();
    expect(answer).toMatchObject({
      to: a,
      status: { scope: { kind: 'all' }, want: vector('Ann', 4, 'Bob', 2, 'Zoe', 2).want },
    });
  });

  test('under load an acknowledgment names only the origins concerned: each lacks what is on its way', () => {
    const node = knowing().receive(a, ours(undefined, 'Ann', 4, 'Bob', 2));
    node.receive(b, ...Array.from({ length: 100 }, (_, at) => rumor('Kim', at + 1, 'x'))).takeSent();
    const [answer] = node.receive(a, rumor('Zoe', 1, 'v')).takeStatuses();
    expect(answer).toMatchObject({ to: a, status: { scope: LISTED_ORIGINS, want: [want('Zoe', 2)] } });
  });

  test('with a vector too large for that an acknowledgment names the origins that changed last', () => {
    const node = knowing().receive(a, ours(undefined, 'Ann', 4, 'Bob', 2));
    const origin = (at: number) => `an origin with a name of some length, number ${at}`;
    for (let at = 0; at < 300; at++) node.wait(10).receive(b, rumor(origin(at), 1, 'x'));
    node.takeSent();
    const [answer] = node.receive(a, rumor('Zoe', 1, 'v')).takeStatuses();
    const named = answer?.status.want.map(({ identifier }) => identifier) ?? [];
    expect(answer?.status.scope).toEqual(LISTED_ORIGINS);
    expect(named).toEqual(expect.arrayContaining(['Zoe', origin(299), origin(250)]));
    expect(named).not.toContain(origin(150));
  });

  test('under load an acknowledgment waits a little for more, and one Status then answers all', () => {
    const burst = Array.from({ length: 100 }, (_, at) => rumor('Bea', at + 1, 'x'));
    const node = knowing({ ackDelay: 2 }).receive(a, ours(undefined, 'Ann', 4, 'Bob', 2));
    const answersIn = (ms: number) => node.wait(ms).takeStatuses();
    node.skip().receive(a, rumor('Zoe', 1, 'v'));
    expect(node.takeStatuses()).toHaveLength(1);
    node
      .receive(b, ...burst)
      .skip()
      .receive(a, rumor('Zoe', 2, 'u'))
      .wait(1)
      .receive(a, rumor('Zoe', 3, 'w'));
    expect(node.takeStatuses()).toEqual([]);
    expect(answersIn(1)).toMatchObject([{ status: { want: vector('Zoe', 4).want } }]);
  });

  test('more rumors are in flight than on the plain wire', () => {
    const many = Array.from({ length: 100 }, (_, at) => rumor('Zoe', at + 1, 'x'));
    const node = knowing()
      .receive(b, ...many)
      .skip();
    expect(node.receive(a, ours(undefined, 'Ann', 4, 'Bob', 2)).takeRumors()).toHaveLength(100);
  });

  test('a node that knows no extension is told the whole vector', () => {
    const [answer] = knowing()
      .receive(a, rumor('Zoe', 1, 'v'))
      .takeStatuses();
    expect(answer?.status).toMatchObject({ scope: { kind: 'all' }, want: vector('Ann', 4, 'Bob', 2, 'Zoe', 2).want });
  });
});

describe('a vector too large for a datagram', () => {
  const NAMES = Array.from({ length: 200 }, (_, at) => `origin-${String(at).padStart(4, '0')}`);

  /** Knows two hundred origins, and tells at most a thousand bytes at once. */
  function large(): NodeHarness {
    const node = new NodeHarness({
      settings: { coin: 0, extensions: 1, antiEntropy: 1_000, maxStatusBytes: 1_000, maxStatusPartBytes: 1_000 },
    });
    node.receive(a, ours(undefined));
    node.receive(b, ...NAMES.map((name) => rumor(name, 1, 'x')));
    node.takeSent();
    return node;
  }

  /** What anti-entropy sends next. */
  function nextStatuses(node: NodeHarness): readonly Status[] {
    for (;;) {
      const sent = node.wait(node.node.nextDeadline - node.now).takeStatuses();
      if (sent.length > 0) return sent.map(({ status: one }) => one);
    }
  }

  test('goes as a fingerprint, and in parts that cover everything where the peer has another one', () => {
    const node = large();
    node.node.removePeer(b);
    const [sent, ...more] = nextStatuses(node);
    expect(more).toEqual([]);
    expect(sent).toMatchObject({ want: [], fingerprints: { ranges: [{ after: '', upTo: undefined }] } });
    const differing = {
      salt: 1,
      ranges: NAMES.map((upTo, at) => ({ after: NAMES[at - 1] ?? '', upTo, fingerprint: 0 })),
    };
    const listed = new Set<string>();
    for (let period = 0; period < 20; period++) {
      node.wait(1_000).receive(a, fingerprintStatus(differing, Capability.bundles));
      for (const { status: part } of node.takeStatuses())
        for (const { identifier } of part.want) listed.add(identifier);
    }
    expect([...listed].toSorted()).toEqual(NAMES);
  });

  test('goes as far as it fits to a peer that knows no parts', () => {
    const node = large();
    node.node.removePeer(a);
    const statuses = nextStatuses(node);
    expect(statuses).toHaveLength(1);
    expect(statuses[0]?.want.length).toBeLessThan(NAMES.length);
    expect(statuses[0]?.scope).toEqual({ kind: 'listed' }); // it may be a node of this program that has not said so yet
  });
});
