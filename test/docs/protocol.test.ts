import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { DROP_REASONS } from '../../src/core/protocol/events.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { sourcesIn } from '../architecture/sources.js';

const text = readFileSync(new URL('../../docs/reference/protocol.md', import.meta.url), 'utf8');
const requirements = [...text.matchAll(/^- \*\*([A-Z])(\d+)\.\*\*/gm)].map(
  ([, section, number]) => `${section}${number}`,
);
const headings = [...text.matchAll(/^## ([A-Z])\. (.*)$/gm)];

describe('docs/reference/protocol.md', () => {
  test('numbers the requirements of each section from 1 without a gap', () => {
    const counts = new Map<string, number>();
    for (const requirement of requirements) {
      const section = requirement.charAt(0);
      counts.set(section, (counts.get(section) ?? 0) + 1);
      expect(requirement).toBe(`${section}${counts.get(section)}`);
    }
    expect([...counts.keys()]).toEqual(headings.map(([, letter]) => letter));
  });

  test('cites only requirements and sections that there are', () => {
    const cited = [...text.matchAll(/\b([A-Z]\d+)\b(?!\.\*\*)/g)].map(([, requirement]) => requirement as string);
    expect(cited.filter((requirement) => !requirements.includes(requirement))).toEqual([]);
    const links = [...text.matchAll(/\]\(#([^)]+)\)/g)].map(([, anchor]) => anchor as string);
    expect(links.toSorted()).toEqual(headings.map(([, letter, title]) => anchorOf(`${letter} ${title}`)).toSorted());
  });

  test('is cited in the sources by requirements and sections that there are', () => {
    const lines = sourcesIn('src').flatMap(({ text: source }) => source.match(/^.*docs\/protocol\.md.*$/gm) ?? []);
    const cited = lines.flatMap((line) => line.match(/\b[A-Z]\d*\b|§\d*/g) ?? []);
    expect(cited).toContain('I5');
    const existing = new Set([...requirements, ...headings.map(([, letter]) => letter)]);
    expect(cited.filter((name) => !existing.has(name))).toEqual([]);
  });

  test('is right that generated code can write zeros: every scalar of the packets is optional (W18)', () => {
    const packets = readFileSync(new URL('../../proto/peerster/v1/gossip.proto', import.meta.url), 'utf8');
    expect(packets.match(/^ {2}(?:string|bytes|bool|u?int(?:32|64)) .*$/gm)).toBeNull();
  });

  test('lists every reason why a datagram is dropped', () => {
    const listed = [...text.matchAll(/^- \*\*E\d+\.\*\* `([a-z-]+)`/gm)].map(([, reason]) => reason as string);
    expect(listed.toSorted()).toEqual([...DROP_REASONS].toSorted());
  });

  test('states the bounds of the core', () => {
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

  test('states the defaults of the settings', () => {
    const is = DEFAULT_SETTINGS;
    const big = (value: number) => value.toLocaleString('en-US');
    const stated: readonly (readonly [string, string])[] = [
      ['X4', `up to ${big(is.maxBundleBytes)} bytes`],
      ['X5', `a delay of ${is.ackDelay} ms`],
      ['X7', `larger than ${big(is.maxStatusPartBytes)} bytes`],
      ['P4', `for ${is.peerIdlePeriods} periods`],
      ['G7', `within ${is.ackTimeout / 1_000} s`],
      ['G15', `at least ${is.minStatusReplyInterval} ms apart`],
      ['L2', `at most ${is.sendWindow} rumors`],
      ['L2', `or ${is.bundleWindow} if the peer has the bundles capability`],
      [
        'L4',
        `at least ${is.minRetransmitTimeout} ms, and is ${is.initialRetransmitTimeout} ms until the first measurement`,
      ],
      ['L7', `at most ${is.catchUpRate} per second across all such peers`],
      ['L8', `up to ${is.redundantRate} redundant copies per second`],
      ['A4', `of up to ${is.earlyStatusDelay} ms`],
      ['A1', `The period is ${is.antiEntropy / 1_000} s`],
      ['I5', `or ${is.idRecoveryTimeout} ms`],
      [
        'F5',
        `between ${is.minBlockTimeout} ms and ${is.maxBlockTimeout / 1_000} s, and is ${is.initialBlockTimeout} ms until the first measurement`,
      ],
      ['F5', `for ${is.downloadIdleTimeout / 1_000} s`],
      ['F11', `increases to ${is.downloadWindow} while`],
      [
        'Q4',
        `starts with budget ${is.initialSearchBudget} and repeats every second with a doubled budget, up to ${is.maxSearchBudget}, until it has ${is.searchMatchThreshold} full`,
      ],
      ['Q6', `within ${is.searchDedupWindow / 1_000} s`],
      ['Q12', `at ${big(is.maxSearchReplyBytes)} bytes`],
      ['Q15', `ends ${is.searchTimeout / 1_000} s after`],
      ['Q16', `at most ${is.searchRate} search requests per second`],
      ['M2', `hop limit ${is.hopLimit}`],
      ['R11', `for ${is.returnRouteTimeout / 1_000} s after`],
    ];
    expect(stated.filter(([number, words]) => !textOf(number).includes(words))).toEqual([]);
    expect([is.coin, is.fanOut, is.antiEntropyJitter]).toEqual([0.5, 1, 0.1]); // a fair coin, one peer, up to a tenth
  });
});

/** One numbered requirement, on one line. */
function textOf(number: string): string {
  const [, words = ''] = new RegExp(`^- \\*\\*${number}\\.\\*\\* ((?:.|\\n+(?=  ))*)`, 'm').exec(text) ?? [];
  return words.replaceAll(/\s+/g, ' ');
}

function anchorOf(heading: string): string {
  return heading.toLowerCase().replaceAll(' ', '-');
}
