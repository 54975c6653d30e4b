// Checks that nodes with signatures enabled reject forged and replayed rumors, and detect origins that equivocate by
// signing two different rumors with the same ID.

import { describe, expect, test } from 'vitest';
import { type Rumor, rumor } from '../../../src/core/protocol/packet.js';
import type { RumorSignature, SignatureScheme } from '../../../src/core/rumors/signatures.js';
import { AttackScenario } from './attack-scenario.js';

const FORGERIES = 5_000;

/** Four nodes that sign their rumors, and an attacker that eavesdrops on their traffic. */
class SignedScenario extends AttackScenario {
  /** The rumors from n0 that n1 has received, in order of arrival. */
  readonly overheard: Rumor[] = [];

  constructor() {
    super({ size: 4, signatures: 1 });
    (this.nodes[1] as (typeof this.nodes)[number]).onEvent = (event) => {
      if (event.kind === 'rumor' && event.isNew && event.rumor.origin === 'n0') this.overheard.push(event.rumor);
    };
    this.run(2_000);
  }

  keysOf(name: string): SignatureScheme {
    return this.network.signatures.open(name).signatures;
  }

  get last(): Rumor {
    return this.overheard.at(-1) as Rumor;
  }

  /** Returns the number of packets that all nodes together have dropped for the given reason. */
  drops(reason: 'unsigned' | 'forged' | 'forked'): number {
    return this.nodes.reduce((sum, { counters }) => sum + counters.drops[reason], 0);
  }

  /** The accepted messages that no honest node published. */
  get acceptedForgeries(): readonly string[] {
    return this.nodes.flatMap((node) => node.texts().filter((text) => !/^n\d+: \d+$/.test(text)));
  }
}

/** Signs a rumor as the first rumor of its origin. `changes` overrides fields of the signature. */
function sign(signatures: SignatureScheme, text: Rumor, changes: Partial<RumorSignature>): Rumor {
  const first = { runId: 7, previousId: 0, previousHash: new Uint8Array(0), key: signatures.key };
  return signatures.sign(text, { ...first, ...changes });
}

/** Returns `other` with its signature replaced by the signature of the first argument. */
function withSignatureOf({ raw = new Uint8Array(0) }: Rumor, other: Rumor): Rumor {
  const fields = raw.subarray(raw.length - 67);
  const plain = other.raw as Uint8Array;
  return rumor(
    other.origin,
    other.id,
    other.text,
    Uint8Array.from([...plain.subarray(0, plain.length - 67), ...fields]),
  );
}

/** Forgeries that an attacker can attempt without n0's private key. `time` varies the rumor between attempts. */
const FORGERS: Readonly<Record<string, (scenario: SignedScenario, time: number) => Rumor>> = {
  'an unsigned message with the next ID': ({ last }, time) => rumor('n0', last.id + 1, `forged ${time}`),
  'an unsigned route rumor with the next ID': ({ last }) => rumor('n0', last.id + 1, ''),
  "a message signed with the attacker's key": (scenario, time) =>
    sign(scenario.keysOf('mallory'), rumor('n0', scenario.last.id + 1, `forged ${time}`), { previousId: 0 }),
  'a message with a signature copied from another message': (scenario, time) => {
    const { last } = scenario;
    const victim = scenario.keysOf('n0');
    const next = rumor('n0', last.id + 1, `forged ${time}`);
    const claimed = { previousId: last.id, previousHash: victim.hash(last), key: victim.key };
    return withSignatureOf(last, scenario.keysOf('mallory').sign(next, { runId: 7, ...claimed }));
  },
  'a replayed message': ({ overheard }, time) => overheard[time % overheard.length] as Rumor,
  'a message replayed under another origin': ({ last }) => rumor('n2', last.id + 1, last.text, last.raw),
  'a replayed message with a field appended after the signature': ({ last }) =>
    rumor('n0', last.id + 1, 'forged', Uint8Array.from([...(last.raw as Uint8Array), 0xf8, 0x01, 0x01])),
};

describe('forged and replayed rumors', () => {
  test('nodes reject 5,000 forged or replayed rumors and deliver all honest rumors', { timeout: 60_000 }, () => {
    const scenario = new SignedScenario();
    const forgers = Object.values(FORGERS);
    scenario.runWhile(100, 10_000, (time) => {
      for (let each = 0; each < FORGERIES / 100; each++) {
        const forge = forgers[each % forgers.length] as (typeof forgers)[number];
        scenario.attack(
          forge(scenario, 100 * time + each),
          scenario.nodes[each % 4] as (typeof scenario.nodes)[number],
        );
      }
    });
    scenario.expectAllDelivered();
    expect(scenario.acceptedForgeries).toEqual([]);
    expect(scenario.drops('unsigned')).toBeGreaterThan(1_000);
    expect(scenario.drops('forged')).toBeGreaterThan(1_000);
    expect(scenario.idleSendRate(20_000)).toBeLessThan(100);
  });

  test.each(Object.keys(FORGERS))('%s is not accepted and does not redirect the route to the origin', (kind) => {
    const scenario = new SignedScenario();
    const target = scenario.nodes[2] as (typeof scenario.nodes)[number];
    scenario.attack((FORGERS[kind] as (typeof FORGERS)[string])(scenario, 1), target);
    scenario.network.run(50);
    // Accept any honest next hop, because honest rumors also update the route.
    expect(scenario.nodes.map(({ address }) => address)).toContain(target.node.routes.nextHop('n0'));
    scenario.expectAllDelivered();
    expect(scenario.acceptedForgeries).toEqual([]);
  });
});

describe('an origin that signs conflicting rumors', () => {
  /** Returns a conflicting rumor, signed with n0's key, that follows the overheard rumor at index `after`. */
  function fork(scenario: SignedScenario, after: number, text: string): Rumor {
    const victim = scenario.keysOf('n0');
    const before = scenario.overheard[after] as Rumor;
    const { runId } = victim.read(before) as RumorSignature;
    return sign(victim, rumor('n0', before.id + 1, text), {
      runId,
      previousId: before.id,
      previousHash: victim.hash(before),
    });
  }

  test('when an origin signs conflicting rumors, a node reports the fork once and rejects the second rumor and its successors', {
    timeout: 60_000,
  }, () => {
    const scenario = new SignedScenario();
    const target = scenario.nodes[2] as (typeof scenario.nodes)[number];
    let reported = 0;
    target.onEvent = (event) => void (event.kind === 'forked' && reported++);
    scenario.runWhile(500, 5_000, (time) => {
      const second = fork(scenario, time % 3, `forged ${time}`);
      const victim = scenario.keysOf('n0');
      scenario.attackAll(second);
      const next = rumor('n0', scenario.last.id + 1, `forged later ${time}`);
      const { runId } = victim.read(second) as RumorSignature;
      scenario.attackAll(sign(victim, next, { runId, previousId: second.id, previousHash: victim.hash(second) }));
    });
    scenario.expectAllDelivered();
    expect(scenario.acceptedForgeries).toEqual([]);
    expect(reported).toBe(1);
    expect(target.node.signing?.forkedOrigins).toEqual(['n0']);
    expect(scenario.drops('forked')).toBeGreaterThan(2_000);
  });

  test('the network becomes idle even if nodes have stored conflicting signed rumors from the same origin', () => {
    const scenario = new AttackScenario({ size: 4, signatures: 1 });
    const liar = scenario.network.signatures.open('liar').signatures;
    for (const [index, node] of scenario.nodes.entries()) {
      let previous: Partial<RumorSignature> = {};
      for (let id = 1; id <= 20; id++) {
        const signed = sign(liar, rumor('liar', id, `${index % 2} says ${id}`), previous);
        previous = { previousId: id, previousHash: liar.hash(signed) };
        scenario.attack(signed, node);
      }
    }
    scenario.run(5_000);
    scenario.expectAllDelivered();
    for (const { node } of scenario.nodes) expect(node.signing?.forkedOrigins).toEqual(['liar']);
    expect(scenario.idleSendRate(20_000)).toBeLessThan(10);
  });
});
