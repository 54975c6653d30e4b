import { describe, expect, test } from 'vitest';
import { type Packet, privateMessage, rumor, status, want } from '../../../../src/core/protocol/packet.js';
import { settings } from '../../../../src/core/protocol/settings.js';
import type { UdpNode } from '../../../../src/node/udp/udp-node.js';
import { LastLines, TrafficChecker } from '../../../../src/testbed/checker/traffic/traffic-checker.js';
import type { Engine } from '../../../../src/testbed/engines/engine.js';
import { parseNetworkFile } from '../../../../src/testbed/scenario/yaml/network-file.js';
import { encode } from '../../../../src/wire/codec.js';
import { openScenario } from '../../../support/scenarios.js';

const NODE = 0;
const NEIGHBOR = 1;
const SOURCE = 2;

/** What is said of nodes n0, n1 and n2, of which n0 is linked with both others. */
class Accuser {
  readonly checker: TrafficChecker;

  /** `strict`: requirements that are broken with the first time. */
  constructor(strict: readonly string[] = []) {
    this.checker = new TrafficChecker({
      mongers: true,
      repairs: true,
      nameOf: (node) => `n${node}`,
      settingsOf: () => ({ ...settings({}), gossips: true }),
      strict: new Set(strict),
    });
    for (const node of [NODE, NEIGHBOR, SOURCE]) this.checker.onNodeChange(-10_000, node, 'added');
    for (const other of [NEIGHBOR, SOURCE]) this.checker.onLinkChange(-10_000, NODE, other, true);
  }

  sends(packet: Packet, to: number, at: number): void {
    this.checker.sent(packet, { at, from: NODE, to, bytes: encode(packet, 'course') });
  }

  gets(packet: Packet, from: number, at: number, isAltered = false): void {
    this.checker.arrived(packet, { at, from, to: NODE, bytes: encode(packet, 'course') }, isAltered);
  }

  get accused(): readonly string[] {
    return this.checker.violations.all.map(({ requirement }) => requirement);
  }
}

describe('a rumor that is sent on when the time for its Status ends', () => {
  const accusedAfter = (
    strict: readonly string[],
    ...statuses: readonly (readonly [from: number, at: number, nextId: number, isAltered?: boolean])[]
  ) => {
    const accuser = new Accuser(strict);
    accuser.sends(rumor('n0', 1, 'text'), NEIGHBOR, 0);
    for (const [from, at, nextId, isAltered] of statuses)
      accuser.gets(status([want('n0', nextId)]), from, at, isAltered);
    accuser.sends(rumor('n0', 1, 'text'), SOURCE, 1_000);
    return accuser.accused;
  };

  test('though it had come shows a second coin, and that once is enough where the requirement is strict', () => {
    expect(accusedAfter(['G13'], [NEIGHBOR, 40, 2])).toEqual(['G13']);
    expect(accusedAfter([], [NEIGHBOR, 40, 2])).toEqual([]);
  });

  test('is right where none had come, or only just, and where a neighbor asks for it', () => {
    expect(accusedAfter(['G13'])).toEqual([]);
    expect(accusedAfter(['G13'], [NEIGHBOR, 40, 1])).toEqual([]);
    expect(accusedAfter(['G13'], [NEIGHBOR, 1_000, 2])).toEqual([]);
    expect(accusedAfter(['G13'], [NEIGHBOR, 40, 2], [SOURCE, 1_000, 1])).toEqual([]);
    expect(accusedAfter(['G13'], [NEIGHBOR, 40, 2], [SOURCE, 1_000, 1, true])).toEqual([]);
  });
});

describe('a neighbor that asks again and again for what it lacks', () => {
  const askedAt = (times: readonly number[], meanwhile: (checker: TrafficChecker) => void = () => {}) => {
    const accuser = new Accuser();
    accuser.gets(rumor('n2', 1, 'text'), SOURCE, -50);
    accuser.sends(status([want('n2', 2)]), SOURCE, -50);
    accuser.sends(rumor('n2', 1, 'text'), NEIGHBOR, 0);
    meanwhile(accuser.checker);
    for (const at of times) accuser.gets(status([want('n2', 1)]), NEIGHBOR, at);
    return accuser.accused.filter((requirement) => requirement === 'G10');
  };
  const IN_VAIN = [2_000, 3_600, 5_200, 6_800, 8_400, 10_000];

  test('in a bunch while the answer is on its way, and once more later: nobody is to blame yet', () => {
    expect(askedAt([10, 20, 30, 40, 50, 3_100])).toEqual([]);
  });

  test('for ten seconds in vain: the node is to blame, unless it has begun anew without its memory', () => {
    expect(askedAt(IN_VAIN)).toEqual(['G10']);
    expect(askedAt(IN_VAIN, (checker) => checker.onNodeChange(5, NODE, 'restarted-without-state'))).toEqual([]);
  });
});

test('a node that sends no Status for five periods of anti-entropy is to blame, unless its links change or the machine stands still', () => {
  const silentFrom = (disturb: (checker: TrafficChecker) => void): readonly string[] => {
    const { checker } = new Accuser();
    const { antiEntropy, antiEntropyJitter } = settings({});
    const limit = 5 * antiEntropy * (1 + antiEntropyJitter);
    checker.tick(0);
    disturb(checker);
    for (const at of [1, limit - 1]) checker.tick(at);
    expect(checker.violations.all).toEqual([]);
    checker.tick(limit);
    return checker.violations.all.map(({ requirement, node }) => `${requirement} ${node}`);
  };
  expect(silentFrom(() => {})).toEqual(['A1 0', 'A1 1', 'A1 2']);
  expect(silentFrom((checker) => checker.onLinkChange(0, NODE, SOURCE, false))).toEqual(['A1 1']);
  expect(silentFrom((checker) => checker.stalled())).toEqual([]);
});

test('a node that answers the Statuses of a neighbor in sync is to blame, also on a machine that stands still now and then', () => {
  const accuser = new Accuser();
  for (let time = 0; time < 12; time++) {
    accuser.gets(status([]), NEIGHBOR, 1_000 * time);
    accuser.sends(status([]), NEIGHBOR, 1_000 * time + 10);
    accuser.checker.stalled();
  }
  expect(accuser.accused).toEqual(['G14']);
});

test('a node that sends on another text than it got is to blame, unless its datagram was damaged on the way', () => {
  const accusedOf = (isAltered: boolean) => {
    const accuser = new Accuser();
    accuser.gets(rumor('n2', 1, 'tezt'), SOURCE, 0, isAltered);
    accuser.sends(rumor('n2', 1, 'text'), NEIGHBOR, 1);
    return accuser.accused;
  };
  expect([accusedOf(false), accusedOf(true)]).toEqual([['I6'], []]);
});

test('the source of a private message may take one off the hop limit, or none as in 2018', () => {
  const { hopLimit } = settings({});
  const accusedOf = (sent: number) => {
    const accuser = new Accuser();
    accuser.sends(privateMessage('n0', 0, 'psst', 'n2', sent), NEIGHBOR, 0);
    return accuser.accused;
  };
  expect([hopLimit, hopLimit - 1, hopLimit - 2].map(accusedOf)).toEqual([[], [], ['M2']]);
});

test('a node of this process that is accused comes with the lines that it would have printed', async () => {
  const scenario = parseNetworkFile(
    'nodes: 2\ntopology: line\nengine: local\nstrategy: mongering\nsettings: { antiEntropy: 50 ms, ackTimeout: 1 s }\n',
    'file',
  );
  const network = await openScenario(scenario);
  const broken = async () => (await network.evaluate()).result.violations;
  await network.engine.publish(1, 'my last words');
  (network.engine.control(1) as UdpNode).pause(); // nobody else knows, so it owes its Statuses
  const requirements = async () => (await broken()).map(({ requirement }) => requirement);
  await expect.poll(requirements).toContain('A1');
  const [accused] = (await broken()).filter(({ requirement, node }) => requirement === 'A1' && node === 'n2');
  const lines = accused?.outputLines.map(({ text }) => text) ?? [];
  expect(lines).toContain('CLIENT MESSAGE my last words');
  expect(lines).toContainEqual(expect.stringMatching(/^PEERS 127\.0\.0\.1:\d+$/));
});

test('a few lines around the moment are told, and what they hold cannot drive a terminal', async () => {
  const printed = Array.from({ length: 20 }, (_, at) => ({ at, text: `line ${at}` }));
  const lines = new LastLines({ kind: 'processes', printed: async () => printed } as unknown as Engine);
  const around = async (at: number) => (await lines.around(0, at)).map((line) => line.at);
  expect(await around(10)).toEqual([7, 8, 9, 10, 11, 12, 13, 14]);
  expect(await around(0)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect(await around(19)).toEqual([12, 13, 14, 15, 16, 17, 18, 19]);
  expect(await around(99)).toEqual([12, 13, 14, 15, 16, 17, 18, 19]);
  printed.splice(0, 20, { at: 1, text: '\u001B[31mred\r' }, { at: 2, text: 'x'.repeat(5_000) });
  expect((await lines.around(0, 1)).map(({ text }) => text)).toEqual(['\\u001b[31mred\\r', `${'x'.repeat(300)}…`]);
});
