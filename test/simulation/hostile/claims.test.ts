// Checks that honest nodes still deliver their messages when an attacker forges rumor IDs and origins.

import { describe, expect, test } from 'vitest';
import {
  ALL_ORIGINS,
  Capability,
  LISTED_ORIGINS,
  rumor,
  type StatusScope,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { COURSE, DEFAULT, DEFAULT_CAPABILITIES } from '../../core/node-harness.js';
import { AttackScenario } from './attack-scenario.js';

const SETUPS = [
  { setup: 'the default mode', ...DEFAULT, extensions: true, capabilities: DEFAULT_CAPABILITIES },
  { setup: 'the course mode', ...COURSE, extensions: true, capabilities: Capability.bundles },
  { setup: 'the course mode without extensions', ...COURSE, extensions: false, capabilities: 0 },
];
const MAX_UINT32 = 2 ** 32 - 1;

for (const { setup, mode, originOf, extensions, capabilities } of SETUPS)
  describe(`forged IDs and origins in ${setup}`, { tags: [extensions ? 'slow' : 'extended'] }, () => {
    test('honest messages are delivered despite forged rumors with IDs near 2³² from known and unknown origins', () => {
      const scenario = new AttackScenario({ mode, extensions });
      scenario.run(1_000);
      scenario.runWhile(100, 5_000, (time) => {
        const id = MAX_UINT32 - (time % 5);
        for (const origin of [originOf('absent'), ...scenario.origins]) scenario.attackAll(rumor(origin, id, 'high'));
      });
      scenario.run(2_000);
      scenario.expectAllDelivered();
      for (const { node } of scenario.nodes) expect(node.nextId(originOf('absent'))).toBe(1);
    });

    test.each<{ what: string; scope: StatusScope }>([
      { what: 'all origins', scope: ALL_ORIGINS },
      { what: 'listed origins', scope: LISTED_ORIGINS },
      { what: 'a range of origins', scope: { kind: 'range', after: 'a', upTo: 'z' } },
    ])(
      'honest messages are delivered despite a forged Status packet that advertises IDs near 2³² (scope: $what)',
      ({ scope }) => {
        const scenario = new AttackScenario({ mode, extensions });
        scenario.run(1_000);
        const claim = status(
          [...scenario.origins, originOf('absent')].map((origin) => want(origin, MAX_UINT32)),
          scope,
          capabilities,
        );
        scenario.runWhile(500, 5_000, () => scenario.attackAll(claim));
        scenario.run(2_000);
        scenario.expectAllDelivered();
      },
    );

    test('honest messages are delivered despite forged Status packets that advertise 20,000 nonexistent origins', () => {
      const scenario = new AttackScenario({ mode, extensions });
      scenario.runWhile(20, 1_000, (time) => {
        const claims = Array.from({ length: 1_000 }, (_, index) =>
          want(originOf(`claimed ${time * 1_000 + index}`), 2 + index),
        );
        scenario.attackAll(status(claims, ALL_ORIGINS, capabilities));
      });
      scenario.run(2_000);
      scenario.expectAllDelivered();
      for (const { node } of scenario.nodes) expect(node.vector()).toHaveLength(6);
    });

    test('nodes skip IDs that an attacker has forged in their name and deliver each of their own messages once', () => {
      const scenario = new AttackScenario({ mode, extensions });
      scenario.run(1_000);
      for (const node of scenario.nodes) {
        const next = node.node.nextId(node.node.origin);
        for (let ahead = 0; ahead < 5; ahead++)
          scenario.attackAll(rumor(node.node.origin, next + ahead, `forged ${node.node.name} ${ahead}`));
      }
      scenario.run(5_000);
      scenario.expectAllDelivered();
    });

    test('nodes drop rumors with invalid origin names, and accept unusual names and datagram-sized messages', () => {
      const scenario = new AttackScenario({ mode, extensions });
      const long = 'x'.repeat(60_000);
      const names = [
        '\0',
        '\n',
        ' ',
        '__proto__',
        'constructor',
        '\ud800',
        'é'.repeat(127),
        'é'.repeat(128),
        'n'.repeat(256),
        '',
      ];
      scenario.runWhile(3, 2_000, (time) => {
        for (const name of names) scenario.attackAll(rumor(name, time + 1, `${name.slice(0, 3)} ${time}`));
        scenario.attackAll(rumor('large', time + 1, long));
      });
      scenario.run(2_000);
      scenario.expectAllDelivered();
      for (const { counters, node } of scenario.nodes) {
        expect(counters.drops['bad-name']).toBe(9);
        expect(node.nextId('__proto__')).toBe(4);
        expect(node.nextId('large')).toBe(4);
        expect(node.nextId('n'.repeat(256))).toBe(1);
      }
    });
  });
