import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { ResumeTokens, TokenCheckpoints } from '../../../src/testbed/server/node-calls/combined-tokens.js';
import { seeds } from '../../support/seeds.js';

const position = (count: number): string => String(count).padStart(17, '0');
const entriesOf = (tokens: ResumeTokens) => Object.fromEntries(tokens.nodes.map((node) => [node, tokens.get(node)]));

/** Moves `nodes` nodes forward in turn, and returns the combined token after each step. */
function advance(tokens: ResumeTokens, nodes: number, steps: number, first = 0): string[] {
  return Array.from({ length: steps }, (_, step) => {
    tokens.set(`n${step % nodes}`, position(first + step));
    return tokens.toText();
  });
}

describe('combined resume tokens', () => {
  test.each(seeds(1))('restore the positions at which they were made (seed %i)', (seed) => {
    const [random, checkpoints] = [new Random(seed), new TokenCheckpoints()];
    let tokens = new ResumeTokens('', checkpoints);
    const expected: Record<string, string> = {};
    const saved: [string, Record<string, string>][] = [];
    for (let step = 0; step < 3_000; step++) {
      const node = `n${random.below(200)}`;
      if (random.chance(0.05)) {
        tokens.remove(node);
        delete expected[node];
      } else tokens.set(node, (expected[node] = position(step)));
      const text = tokens.toText();
      if (step % 97 === 0) saved.push([text, { ...expected }]);
      if (step % 500 === 0) tokens = new ResumeTokens(text, checkpoints);
    }
    for (const [text, entries] of saved) expect(entriesOf(new ResumeTokens(text, checkpoints))).toEqual(entries);
  });

  test('of a small network need nothing from the server', () => {
    const tokens = new ResumeTokens('', new TokenCheckpoints());
    const text = advance(tokens, 70, 500).at(-1) ?? '';
    expect(entriesOf(new ResumeTokens(text, new TokenCheckpoints()))).toEqual(entriesOf(tokens));
  });

  test('are reproducible, and are refused by a network whose watches were at other positions', () => {
    const [first, same, other] = [new TokenCheckpoints(), new TokenCheckpoints(), new TokenCheckpoints()];
    const texts = advance(new ResumeTokens('', first), 200, 200);
    expect(advance(new ResumeTokens('', same), 200, 200)).toEqual(texts);
    advance(new ResumeTokens('', other), 200, 200, 1);
    expect(() => new ResumeTokens(texts.at(-1) ?? '', other)).toThrow('resume_token belongs to a different network');
  });

  test('expire oldest first, but a watch that was idle still returns valid tokens', () => {
    const checkpoints = new TokenCheckpoints(20_000);
    const idle = new ResumeTokens('', checkpoints);
    advance(idle, 200, 200);
    const texts = advance(new ResumeTokens('', checkpoints), 200, 2_000, 1);
    expect(() => new ResumeTokens(texts[200] ?? '', checkpoints)).toThrow(
      expect.objectContaining({ code: 'RESUME_TOKEN_EXPIRED' }),
    );
    expect(new ResumeTokens(texts[1_800] ?? '', checkpoints).nodes).toHaveLength(200);
    expect(entriesOf(new ResumeTokens(idle.toText(), checkpoints))).toEqual(entriesOf(idle));
  });

  test('refer to a chain of checkpoints that does not grow with the number of messages', () => {
    const checkpoints = new TokenCheckpoints();
    const text = advance(new ResumeTokens('', checkpoints), 200, 5_000).at(-1) ?? '';
    const lengthOf = (each?: ReturnType<TokenCheckpoints['get']>): number =>
      each ? each.text.length + lengthOf(each.parent) : 0;
    expect(lengthOf(checkpoints.get(JSON.parse(text.slice(1))['*']))).toBeLessThan(4 * 200 * 30);
  });
});
