// Tests signature verification, trust on first use, messages that share a signature, and fork detection (section K of
// docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { joinOrigin } from '../../src/core/protocol/epoch.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  ALL_ORIGINS,
  Capability,
  LISTED_ORIGINS,
  type Rumor,
  rumor,
  status,
  want,
} from '../../src/core/protocol/packet.js';
import type { RumorSignature, SignatureScheme } from '../../src/core/rumors/signatures.js';
import { EmulatedSignatures } from '../../src/testbed/engines/emulated/node-options.js';
import { FakeDurableLog } from './fake-durable-log.js';
import {
  dropsOf,
  NodeHarness,
  type NodeHarnessOptions,
  peer,
  publishRumors,
  rumorsOf,
  vector,
} from './node-harness.js';

const [a, b] = [peer(1), peer(2)];
const keys = new EmulatedSignatures(1);

/** A test-controlled origin that signs its rumors. */
class Signer {
  readonly signatures: SignatureScheme;
  private last: Rumor | undefined;

  constructor(
    readonly name: string,
    private runId = 1,
  ) {
    this.signatures = keys.open(name).signatures;
  }

  /** Signs a rumor that links to the message `after`, which defaults to the last signed message. */
  sign(id: number, text: string, after = this.last): Rumor {
    const { signatures, runId } = this;
    const previousHash = after === undefined ? new Uint8Array(0) : signatures.hash(after);
    const signature: RumorSignature = { runId, previousId: after?.id ?? 0, previousHash, key: signatures.key };
    const signed = signatures.sign(rumor(this.name, id, text), signature);
    if (text !== '') this.last = signed;
    return signed;
  }

  /** Simulates a restart in which the origin loses its log. */
  restart(): this {
    this.runId++;
    this.last = undefined;
    return this;
  }
}

const verifyingNode = ({ settings, ...options }: NodeHarnessOptions = {}) =>
  new NodeHarness({ peers: [a, b], signing: keys.open, settings: { signatures: 1, coin: 0, ...settings }, ...options });

const verifierStatus = status([], ALL_ORIGINS, Capability.bundles | Capability.signatures);

describe('signature verification', () => {
  test('a node accepts signed rumors, and unsigned rumors from origins that have never signed', () => {
    const ann = new Signer('Ann');
    const node = verifyingNode().receive(a, ann.sign(1, 'x'), ann.sign(2, 'y'), rumor('Bob', 1, 'plain'));
    expect(node.log.toSorted()).toEqual(['Ann 1 x', 'Ann 2 y', 'Bob 1 plain']);
  });

  test('a node rejects only the forged rumor in a batch of signed rumors', () => {
    const ann = new Signer('Ann');
    const [first, second] = [ann.sign(1, 'x'), ann.sign(2, 'y')];
    const forged = new Signer('Eve').sign(3, 'z');
    const node = verifyingNode().receive(a, first, second, rumor('Ann', 3, 'z', forged.raw));
    expect(node.log).toEqual(['Ann 1 x', 'Ann 2 y']);
    expect(dropsOf(node)).toEqual(['forged']);
  });

  test('a node accepts signed rumors that arrive out of order from several peers', () => {
    const ann = new Signer('Ann');
    const run = Array.from({ length: 6 }, (_, at) => ann.sign(at + 1, `text ${at + 1}`));
    const node = verifyingNode()
      .receive(a, run[4] as Rumor)
      .receive(b, run[2] as Rumor, run[5] as Rumor);
    node.receive(a, run[1] as Rumor, run[0] as Rumor, run[3] as Rumor);
    expect(node.log).toEqual(run.map(({ id, text }) => `Ann ${id} ${text}`));
  });

  test('a rumor with an invalid signature is acknowledged but causes no rumor event', () => {
    const ann = new Signer('Ann');
    const node = verifyingNode().receive(a, ann.sign(1, 'x')).clear();
    node.receive(b, rumor('Ann', 2, 'forged'));
    expect(node.takeEvents('rumor', 'dropped')).toMatchObject([{ kind: 'dropped', reason: 'unsigned' }]);
    expect(node.takeStatuses()).toMatchObject([{ to: b }]);
  });

  test('a node trusts the first key that it sees for an origin and rejects rumors signed with another key', () => {
    const [ann, other] = [new Signer('Ann'), new EmulatedSignatures(2).open('Ann').signatures];
    const node = verifyingNode().receive(a, ann.sign(1, 'x'));
    const key = Uint8Array.from(other.key, (byte) => byte ^ 1);
    node.receive(
      b,
      other.sign(rumor('Ann', 2, 'y'), {
        runId: 1,
        previousId: 1,
        previousHash: ann.signatures.hash(ann.sign(1, 'x')),
        key,
      }),
    );
    expect(node.log).toEqual(['Ann 1 x']);
    expect(dropsOf(node)).toEqual(['forged']);
  });

  test("a node rejects a rumor that names the origin's public key but was signed with another key", () => {
    const [ann, eve] = [new Signer('Ann'), new EmulatedSignatures(2).open('Ann').signatures];
    const first = ann.sign(1, 'x');
    const forged = { runId: 1, previousId: 1, previousHash: ann.signatures.hash(first), key: ann.signatures.key };
    const node = verifyingNode().receive(a, first);
    node.receive(b, eve.sign(rumor('Ann', 2, 'y'), forged));
    expect([node.log, dropsOf(node)]).toEqual([['Ann 1 x'], ['forged']]);
  });

  test('an attacker cannot use a signed rumor to take over the name of an origin that has published unsigned messages', () => {
    const forged = new Signer('Bob').sign(2, 'I am Bob');
    const node = verifyingNode()
      .receive(a, rumor('Bob', 1, 'one'))
      .receive(b, forged)
      .receive(a, rumor('Bob', 3, 'three'));
    expect(node.log).toEqual(['Bob 1 one', 'Bob 2 I am Bob', 'Bob 3 three']);
    expect(dropsOf(node)).toEqual([]);
    node.clear().receive(peer(3), vector('Bob', 2));
    expect(node.takeRumors()[0]?.rumor).toEqual(rumor('Bob', 2, 'I am Bob'));
  });

  test.each([1, 4, 1_000_000])(
    'a forged signature on ID %i does not mute an origin that has sent only route rumors',
    (id) => {
      const node = verifyingNode().receive(a, ...[1, 2, 3].map((each) => rumor('Bob', each, '')));
      node.receive(a, new Signer('Bob').sign(id, 'forged')).receive(a, rumor('Bob', 4, 'x'), rumor('Bob', 5, 'y'));
      expect(node.log.at(-1)).toBe('Bob 5 y');
    },
  );

  test('a forged signature does not mute an unsigned origin whose messages have been evicted', () => {
    const origins = [{ name: 'Bob', nextId: 4, nextHop: a }];
    const node = verifyingNode({ storage: new FakeDurableLog({ start: 3, nextIds: new Map([['Bob', 4]]), origins }) });
    node.receive(b, new Signer('Bob').sign(4, 'forged')).receive(a, rumor('Bob', 5, 'x'));
    expect(node.node.nextId('Bob')).toBe(6);
  });

  test('a forged signature does not mute an unsigned origin that was evicted from the origin table', () => {
    const node = verifyingNode().receive(a, rumor('Bob', 1, 'x'));
    node.node.removeOrigins(['Bob']);
    node.receive(b, new Signer('Bob').sign(2, 'forged')).receive(a, rumor('Bob', 3, 'y'));
    expect(node.node.nextId('Bob')).toBe(4);
  });

  test('a signature under a forged epoch does not mute an unsigned origin outside a cluster', () => {
    const node = verifyingNode().receive(a, rumor('Bob', 1, 'x'));
    node.receive(b, new Signer(joinOrigin('Bob', '0'.repeat(16))).sign(1, 'forged')).receive(a, rumor('Bob', 2, 'y'));
    expect(node.node.nextId('Bob')).toBe(3);
    expect(dropsOf(node)).toEqual(['bad-epoch']);
  });

  test('a relay sends a new verifying peer the unsigned route rumors of an origin before a forged signature', () => {
    const relay = new NodeHarness({ peers: [a], settings: { extensions: 1 } });
    relay.receive(a, rumor('Bob', 1, ''), new Signer('Bob').sign(2, 'forged'));
    expect(rumorsOf(relay.clear().receive(b, verifierStatus))).toEqual(['Bob 1 to 2', 'Bob 2 to 2']);
  });

  test("a relay never sends a signed origin's bare route rumors to a verifying peer that lacks the key", () => {
    const relay = new NodeHarness({ peers: [a, b], settings: { extensions: 1 } }).receive(b, verifierStatus);
    relay.receive(a, new Signer('Ann').sign(3, 'x'), rumor('Ann', 1, '')).receive(b, verifierStatus);
    expect(rumorsOf(relay)).toEqual([]);
    relay.receive(a, rumor('Ann', 2, '')).receive(b, verifierStatus);
    expect(new Set(rumorsOf(relay))).toEqual(new Set(['Ann 3 to 2']));
  });

  test('a node with a list of trusted keys accepts rumors only from the listed origins', () => {
    const [ann, eve] = [new Signer('Ann'), new Signer('Eve')];
    const list = new Map(['Me', 'Ann'].map((name) => [name, keys.open(name).signatures.key]));
    const node = verifyingNode({ peers: [a], signing: (name) => ({ ...keys.open(name), keys: list }) });
    node.receive(a, ann.sign(1, 'x'), eve.sign(1, 'y'), rumor('Bob', 1, 'z'));
    expect(node.log).toEqual(['Ann 1 x']);
    expect(dropsOf(node).toSorted()).toEqual(['forged', 'unsigned']);
  });

  test('a node skips missing route rumors when a later signed rumor proves that no message is missing, and forwards the last one signed', () => {
    const ann = new Signer('Ann');
    const node = verifyingNode().receive(a, ann.sign(1, 'x'), ann.sign(7, 'y'));
    const route = ann.sign(9, '');
    node.receive(a, route).clear().receive(peer(3), vector('Ann', 8));
    expect(node.log).toEqual(['Ann 1 x', 'Ann 7 y']);
    expect(node.takeRumors()[0]).toEqual({ rumor: route, to: peer(3) });
  });

  test('a signed rumor is buffered until the preceding message arrives', () => {
    const ann = new Signer('Ann');
    const [first, second, third] = [ann.sign(1, 'x'), ann.sign(2, 'y'), ann.sign(3, 'z')];
    const node = verifyingNode().receive(a, first, third);
    expect(node.log).toEqual(['Ann 1 x']);
    expect(node.receive(a, second).log).toEqual(['Ann 1 x', 'Ann 2 y', 'Ann 3 z']);
  });
});

describe('messages that share one signature', () => {
  const signing = (name: string) => ({ ...keys.open(name), isHistoryKnown: true });
  const seriesSigner = () => verifyingNode({ name: 'Ann', peers: [a], signing, settings: { sendWindow: 1_000 } });
  const { signatures } = keys.open('Ann');
  const texts = (node: NodeHarness) => node.log.map((line) => line.slice('Ann '.length));

  test('messages published in one event-loop iteration share one signature and are accepted in any order', () => {
    const series = publishRumors(seriesSigner(), 'x', 'y', 'z');
    expect(series.map((each) => signatures.read(each) !== undefined)).toEqual([true, false, false]);
    const node = verifyingNode();
    for (const each of series) node.receive(a, each);
    expect(texts(node)).toEqual(['1 x', '2 y', '3 z']);
    expect(texts(verifyingNode().receive(a, ...series.toReversed()))).toEqual(['1 x', '2 y', '3 z']);
  });

  test('a node creates a new signature after every 256 messages in a batch', () => {
    const series = publishRumors(seriesSigner(), ...Array.from({ length: 300 }, () => 'x'));
    expect(series.flatMap((each) => (signatures.read(each) === undefined ? [] : [each.id]))).toEqual([1, 257]);
  });

  test('consecutive batches of signed messages form one hash chain, even with a route rumor between them', () => {
    const ann = seriesSigner();
    const [first, second] = [publishRumors(ann, 'x', 'y'), publishRumors(ann, 'z')];
    ann.run((node) => node.issueRoute());
    const third = publishRumors(ann, 'v', 'w');
    expect(texts(verifyingNode().receive(a, ...first, ...second, ...third))).toEqual([
      '1 x',
      '2 y',
      '3 z',
      '5 v',
      '6 w',
    ]);
    const node = verifyingNode();
    for (const each of [...first, ...second, ...third]) node.receive(a, each);
    expect(texts(node)).toEqual(['1 x', '2 y', '3 z', '5 v', '6 w']);
    expect(dropsOf(node)).toEqual([]);
  });

  test('an attacker cannot replace, skip or append messages in a batch that shares one signature', () => {
    const [x, y, z] = publishRumors(seriesSigner(), 'x', 'y', 'z') as [Rumor, Rumor, Rumor];
    const other = publishRumors(seriesSigner(), 'x', 'not y', 'z');
    const node = verifyingNode()
      .receive(a, x)
      .receive(b, other[1] as Rumor);
    expect(dropsOf(node)).toEqual(['forged']);
    node.receive(b, z).receive(a, y);
    expect(texts(node)).toEqual(['1 x', '2 y', '3 z']);
    node.receive(b, signatures.prepare(rumor('Ann', 4, 'more'), undefined));
    expect(dropsOf(node)).toEqual(['forged']);
  });

  test('an unsigned rumor that follows a signed batch is rejected regardless of arrival order', () => {
    const [x] = publishRumors(seriesSigner(), 'x') as [Rumor];
    const plain = rumor('Ann', 2, 'plain');
    for (const node of [verifyingNode().receive(a, x, plain), verifyingNode().receive(b, plain).receive(a, x)]) {
      expect(texts(node)).toEqual(['1 x']);
      expect(dropsOf(node)).toEqual(['unsigned']);
    }
  });

  test('a node detects equivocation if a signed rumor contradicts a signed batch, even before the contradicted message arrives', () => {
    const series = publishRumors(seriesSigner(), 'x', 'y');
    const [x, y] = series as [Rumor, Rumor];
    const { runId, key } = signatures.read(x) as RumorSignature;
    const second = signatures.sign(rumor('Ann', 2, 'not y'), {
      runId,
      key,
      previousId: 1,
      previousHash: signatures.hash(x),
    });
    for (const stored of [[x], [x, y]]) {
      const node = verifyingNode()
        .receive(a, ...stored)
        .receive(b, second);
      expect(node.node.signing?.forkedOrigins).toEqual(['Ann']);
      expect(texts(node)).toEqual(stored.map(({ id, text }) => `${id} ${text}`));
    }
  });

  test('a restarted node can verify the rest of a signed batch using its log or the stored hash of the next rumor', () => {
    const [x, y, z] = publishRumors(seriesSigner(), 'x', 'y', 'z') as [Rumor, Rumor, Rumor];
    const log = new FakeDurableLog();
    const open = (storage: FakeDurableLog) => verifyingNode({ storage });
    open(log).receive(a, x, y);
    const again = open(log.restart())
      .receive(b, signatures.prepare(rumor('Ann', 3, 'forged'), undefined))
      .receive(a, z);
    expect([dropsOf(again), again.node.nextId('Ann')]).toEqual([['forged'], 4]);

    const { key } = signatures.read(x) as RumorSignature;
    const storedOrigin = { name: 'Ann', nextId: 3, nextHop: a, key, nextHash: signatures.nextHash(y) };
    const evicted = open(
      new FakeDurableLog({ start: 2, nextIds: new Map([['Ann', 3]]), origins: [storedOrigin] }),
    ).receive(a, z);
    expect([dropsOf(evicted), evicted.node.nextId('Ann')]).toEqual([[], 4]);
  });

  test('a node that may have lost its log signs each message separately instead of in batches', () => {
    const node = verifyingNode({ name: 'Ann' }).publish('x', 'y');
    expect(node.takeRumors().map((sent) => signatures.read(sent.rumor) !== undefined)).toEqual([true, true]);
  });
});

describe('detection of origins that sign conflicting rumors', () => {
  test('when an origin signs two conflicting rumors, a node reports the fork once, keeps the first rumor and rejects the second', () => {
    const ann = new Signer('Ann');
    const first = ann.sign(1, 'x');
    const node = verifyingNode().receive(a, first, ann.sign(2, 'y'));
    const other = ann.sign(2, 'not y', first);
    node.receive(b, other, ann.sign(3, 'z', other)).receive(b, other);
    expect(node.log).toEqual(['Ann 1 x', 'Ann 2 y']);
    expect(node.takeEvents('forked')).toHaveLength(1);
    expect(node.node.signing?.forkedOrigins).toEqual(['Ann']);
  });

  test("a node does not treat a conflicting rumor from a restarted origin as equivocation, and accepts the origin's later rumors", () => {
    const ann = new Signer('Ann');
    const node = verifyingNode().receive(a, ann.sign(1, 'x'));
    ann.restart();
    node.receive(a, ann.sign(1, 'again'), ann.sign(2, 'y'));
    expect(node.log).toEqual(['Ann 1 x', 'Ann 2 y']);
    expect(node.takeEvents('forked')).toEqual([]);
    expect(node.node.signing?.forkedOrigins).toEqual([]);
  });

  test.each([
    ['a signed message', (ann: Signer) => ann.sign(1, 'x')],
    ['a signed route rumor', (ann: Signer) => ann.sign(1, '')],
  ])(
    "a node that has stored %s from an origin accepts that origin's route rumors and messages after the origin restarts",
    (_, stored) => {
      const ann = new Signer('Ann');
      const node = verifyingNode().receive(a, stored(ann));
      ann.restart();
      for (const next of [ann.sign(1, 'again'), ann.sign(2, ''), ann.sign(3, ''), ann.sign(4, 'y')])
        node.receive(a, next);
      expect(dropsOf(node).filter((reason) => reason !== 'collision')).toEqual([]);
      expect(node.log.at(-1)).toBe('Ann 4 y');
      node.receive(b, rumor('Ann', 5, 'forged'));
      expect(dropsOf(node)).toEqual(['unsigned']);
    },
  );
});

describe('signing rumors', () => {
  test('a node that has lost its log continues its hash chain from the rumors that its peers return', () => {
    const published = publishRumors(verifyingNode({ name: 'Ann' }), 'x', 'y');
    const [next] = publishRumors(verifyingNode({ name: 'Ann' }).receive(a, ...published), 'z') as [Rumor];
    const { signatures } = keys.open('Ann');
    expect(signatures.read(next)).toMatchObject({
      previousId: 2,
      previousHash: signatures.hash(published[1] as Rumor),
    });
    expect(verifyingNode().receive(b, ...published, next).log).toEqual(['Ann 1 x', 'Ann 2 y', 'Ann 3 z']);
  });

  test('a node without signature verification forwards signed rumors unchanged', () => {
    const published = new Signer('Ann').sign(1, 'x');
    const node = new NodeHarness({ peers: [a, b] }).receive(a, published);
    expect(node.takeRumors()).toMatchObject([{ rumor: { raw: published.raw }, to: b }]);
  });

  test('signatures cannot be enabled in simple broadcast mode', () => {
    expect(() => new NodeHarness({ simple: true, signing: keys.open, settings: { signatures: 1 } })).toThrow(
      'simple mode',
    );
  });
});

describe('route rumors inferred from a gap between signed rumors', () => {
  const c = peer(3);
  const open = (storage = new FakeDurableLog()) =>
    verifyingNode({ storage, settings: { extensions: 1, sendWindow: 1_024, catchUpThreshold: 1_000_000 } });
  const sign = (name: string, id: number) => new Signer(name).sign(id, 'x');
  const far = sign('Far', LIMITS.maxRumorId);

  test('a node fills a short gap between signed rumors with route rumors for a non-verifying peer, but does not fill a long gap', () => {
    const node = open()
      .receive(a, far, sign('Ann', 3), rumor('Bob', 1, 'x'))
      .clear()
      .receive(c, vector());
    expect(rumorsOf(node)).toEqual(['Bob 1 to 3', 'Ann 3 to 3', 'Ann 1 to 3', 'Ann 2 to 3']);
    expect(node.node.withheld).toEqual({ origin: 'Far', peer: c });
  });

  test('a peer that verifies signatures receives only the signed rumor, not route rumors to fill the preceding gap in IDs', () => {
    const node = open()
      .receive(a, far)
      .clear()
      .receive(c, status([], ALL_ORIGINS, Capability.bundles | Capability.signatures));
    expect(rumorsOf(node)).toEqual([`Far ${LIMITS.maxRumorId} to 3`]);
    expect(node.node.withheld).toBeUndefined();
  });

  test.each(['mongering', 'tree'] as const)(
    'with %s, verifying nodes relay a message that follows thousands of route rumors to a non-verifying node',
    (strategy) => {
      const nodes = ['Ann', 'Bob', 'Cat', 'Dan'].map(
        (name, at) =>
          new NodeHarness({
            name,
            peers: at === 0 ? [] : [peer(at)],
            strategy: BUILT_IN_STRATEGIES[strategy],
            signing: keys.open,
            settings: { extensions: 1, antiEntropy: 1_000, signatures: name === 'Dan' ? 0 : 1 },
          }),
      );
      const [ann, , , dan] = nodes as [NodeHarness, NodeHarness, NodeHarness, NodeHarness];
      for (let count = 0; count < 2 * LIMITS.impliedRouteRumors; count++) ann.run((node) => node.issueRoute());
      ann.publish('hello');
      for (let now = 0; now < 60_000 && dan.log.length === 0; now += 5)
        for (const [at, node] of nodes.entries())
          for (const { packet, to } of node.wait(5).takeSent()) nodes[to.port - 1]?.receive(peer(at + 1), packet);
      expect(dan.log).toEqual([`Ann ${2 * LIMITS.impliedRouteRumors + 1} hello`]);
    },
  );

  test('a node backs off from fetching the route rumors of a forged gap, and forwards only those that arrive', () => {
    const node = open()
      .receive(a, status([], ALL_ORIGINS, Capability.bundles), far)
      .clear();
    for (let second = 0; second < 600; second++) node.wait(1_000).receive(c, vector());
    expect(node.takeStatuses().filter(({ to }) => to === a).length).toBeLessThan(20);
    node.receive(a, rumor('Far', 2, ''), rumor('Far', 3, ''), rumor('Far', 1_000, '')).clear();
    expect(rumorsOf(node.receive(c, vector())).filter((line) => !line.includes(`${far.id}`))).toEqual([
      'Far 1 to 3',
      'Far 2 to 3',
      'Far 3 to 3',
    ]);
  });

  test('a restarted node still refuses to fill a long gap between signed rumors with route rumors', () => {
    const log = new FakeDurableLog();
    open(log).receive(a, far);
    expect(rumorsOf(open(log.restart()).receive(c, vector()))).toEqual([]);
  });

  test('the limit on route rumors that fill gaps between signed rumors is shared by all origins', () => {
    const node = open();
    for (let at = 0; at < 100; at++) node.receive(a, sign(`gap ${at}`, 201));
    const isOffered = (at: number) =>
      node
        .clear()
        .receive(peer(10 + at), status([want(`gap ${at}`, 1)], LISTED_ORIGINS))
        .takeRumors().length > 0;
    const offered = Array.from({ length: 100 }, (_, at) => at).filter(isOffered);
    expect(offered).toHaveLength(Math.floor((LIMITS.impliedRouteRumors + 100 * 8) / 200));
  });
});
