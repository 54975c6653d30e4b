// Checks that the protocol specification (docs/reference/protocol.md and extensions.md) is internally consistent and
// agrees with the code.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { MAX_REDUNDANT_RUMORS_PER_SECOND } from '../../src/core/delivery/sender/neighbor-senders.js';
import {
  INITIAL_BLOCK_TIMEOUT_MS,
  MAX_BLOCK_TIMEOUT_MS,
  MIN_BLOCK_TIMEOUT_MS,
} from '../../src/core/files/block-timeout.js';
import { INITIAL_WINDOW_BYTES } from '../../src/core/peers/congestion.js';
import { DROP_REASONS } from '../../src/core/protocol/events.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { MAX_SEARCH_REPLY_BYTES, SEARCH_DEDUP_WINDOW_MS } from '../../src/core/search/search-requests.js';
import { FULL_MATCH_THRESHOLD, INITIAL_SEARCH_BUDGET, MAX_SEARCH_BUDGET } from '../../src/core/search/searches.js';
import { RETURN_ROUTE_TIMEOUT_MS } from '../../src/core/unicast/routing-table.js';
import { LOOPBACK_BUNDLE_BYTES } from '../../src/wire/endpoint.js';
import { sourcesIn } from '../architecture/sources.js';
import { SPECIFIED_REQUIREMENTS as requirements, SECTIONS, SPECIFICATION as text } from '../support/specification.js';

const headings = [...text.matchAll(/^## ([A-Z])\. (.*)$/gm)];

describe('docs/reference/protocol.md', () => {
  test('the specification numbers the requirements of each section consecutively from 1', () => {
    const counts = new Map<string, number>();
    for (const requirement of requirements) {
      const section = requirement.charAt(0);
      counts.set(section, (counts.get(section) ?? 0) + 1);
      expect(requirement).toBe(`${section}${counts.get(section)}`);
    }
    expect([...counts.keys()]).toEqual(SECTIONS.map(({ letter }) => letter));
  });

  test('the specification refers only to requirements and sections that exist', () => {
    const cited = [...text.matchAll(/\b([A-Z]\d+)\b(?!\.\*\*)/g)].map(([, requirement]) => requirement as string);
    expect(cited.filter((requirement) => !requirements.includes(requirement))).toEqual([]);
    const anchors = SECTIONS.map(({ link }) => link.slice(link.indexOf('#') + 1));
    expect(anchors.toSorted()).toEqual(headings.map(([, letter, title]) => anchorOf(`${letter} ${title}`)).toSorted());
  });

  test('source files cite only requirements and sections that exist in the specification', () => {
    const lines = sourcesIn('src').flatMap(
      ({ text: source }) => source.match(/^.*docs\/reference\/(?:protocol|extensions)\.md.*$/gm) ?? [],
    );
    const cited = lines.flatMap((line) => line.match(/\b[A-Z]\d*\b|§\d*/g) ?? []);
    expect(cited).toContain('I5');
    const existing = new Set([...requirements, ...headings.map(([, letter]) => letter)]);
    expect(cited.filter((name) => !existing.has(name))).toEqual([]);
  });

  test('every scalar field in gossip.proto is optional, so generated code can encode zero values (W18)', () => {
    const packets = readFileSync(new URL('../../proto/peerster/v1/gossip.proto', import.meta.url), 'utf8');
    const enums = packets.match(/(?<=^enum )\w+/gm) ?? [];
    expect(
      packets.match(new RegExp(`^ {2}(?:string|bytes|bool|u?int(?:32|64)|${enums.join('|')}) .*$`, 'gm')),
    ).toBeNull();
  });

  test('the specification lists every reason for dropping a datagram', () => {
    const listed = [...text.matchAll(/^- \*\*E\d+\.\*\* `([a-z-]+)`/gm)].map(([, reason]) => reason as string);
    expect(listed.toSorted()).toEqual([...DROP_REASONS].toSorted());
  });

  test('the specification states the same limits as the core', () => {
    for (const name of [
      'datagramBytes',
      'nameBytes',
      'messageBytes',
      'origins',
      'bufferedRumors',
      'reorderWindow',
      'discoveredPeers',
      'privateMessageIds',
      'fileBytes',
      'searchKeywordBytes',
    ] as const)
      expect(text).toContain(LIMITS[name].toLocaleString('en-US'));
    expect(LIMITS.maxRumorId).toBe(2 ** 32 - 2);
  });

  test('the specification states the current constants and default settings', () => {
    const defaults = DEFAULT_SETTINGS;
    const formatNumber = (value: number) => value.toLocaleString('en-US');
    const stated: readonly (readonly [string, string])[] = [
      ['X4', `up to ${formatNumber(defaults.maxBundleBytes)} bytes`],
      ['X4', `up to ${formatNumber(LOOPBACK_BUNDLE_BYTES)} bytes`],
      ['X5', `a delay of ${defaults.ackDelay} ms`],
      ['X7', `larger than ${formatNumber(defaults.maxStatusPartBytes)} bytes`],
      ['P4', `for ${defaults.peerIdlePeriods} periods`],
      ['G7', `within ${defaults.ackTimeout / 1_000} s`],
      ['G15', `at least ${defaults.minStatusReplyInterval} ms apart`],
      ['L2', `at most ${defaults.sendWindow} rumors`],
      ['L2', `or ${formatNumber(INITIAL_WINDOW_BYTES)} bytes`],
      [
        'L4',
        `at least ${defaults.minRetransmitTimeout} ms, and is ${defaults.initialRetransmitTimeout} ms until the first measurement`,
      ],
      ['L7', `at most ${defaults.catchUpRate} per second across all such peers`],
      ['L8', `up to ${MAX_REDUNDANT_RUMORS_PER_SECOND} redundant copies per second`],
      ['A4', `of up to ${defaults.earlyStatusDelay} ms`],
      ['A1', `The period is ${defaults.antiEntropy / 1_000} s`],
      ['I5', `or ${defaults.idRecoveryTimeout} ms`],
      [
        'F5',
        `between ${MIN_BLOCK_TIMEOUT_MS} ms and ${MAX_BLOCK_TIMEOUT_MS / 1_000} s, and is ${INITIAL_BLOCK_TIMEOUT_MS} ms until the first measurement`,
      ],
      ['F5', `for ${defaults.downloadIdleTimeout / 1_000} s`],
      ['F11', `increases to ${defaults.downloadWindow} while`],
      [
        'Q4',
        `starts with budget ${INITIAL_SEARCH_BUDGET} and repeats every second with a doubled budget, up to ${MAX_SEARCH_BUDGET}, until it has ${FULL_MATCH_THRESHOLD} full`,
      ],
      ['Q6', `within ${SEARCH_DEDUP_WINDOW_MS / 1_000} s`],
      ['Q12', `at ${formatNumber(MAX_SEARCH_REPLY_BYTES)} bytes`],
      ['Q15', `ends ${defaults.searchTimeout / 1_000} s after`],
      ['Q16', `at most ${defaults.searchRate} search requests per second`],
      ['M2', `hop limit 10, or ${defaults.hopLimit} in the default mode`],
      ['R11', `for ${RETURN_ROUTE_TIMEOUT_MS / 1_000} s after`],
    ];
    expect(stated.filter(([number, words]) => !textOf(number).includes(words))).toEqual([]);
    // The specification spells these values out in words.
    expect([defaults.coin, defaults.fanOut, defaults.antiEntropyJitter]).toEqual([0.5, 1, 0.1]);
  });
});

/** Returns the text of a requirement, joined into a single line. */
function textOf(number: string): string {
  const [, words = ''] = new RegExp(`^- \\*\\*${number}\\.\\*\\* ((?:.|\\n+(?=  ))*)`, 'm').exec(text) ?? [];
  return words.replaceAll(/\s+/g, ' ');
}

function anchorOf(heading: string): string {
  return heading.toLowerCase().replaceAll(' ', '-');
}
