/** Maximum length of a word for which a correction is suggested. Computing the edit distance takes quadratic time. */
const MAX_WORD_LENGTH = 64;

/**
 * Returns the candidate closest to a misspelled word, ignoring case. Returns undefined unless the edit distance is at
 * most 2 and less than half the candidate's length.
 */
export function suggestSpelling<T extends string>(word: string, candidates: readonly T[]): T | undefined {
  if (word.length > MAX_WORD_LENGTH) return undefined;
  const near = candidates.filter((candidate) => Math.abs(candidate.length - word.length) <= 2);
  const ranked = near.map((candidate) => ({
    candidate,
    distance: editDistance(word.toLowerCase(), candidate.toLowerCase()),
  }));
  const best = ranked.sort((a, b) => a.distance - b.distance)[0];
  return best !== undefined && best.distance <= 2 && best.distance < best.candidate.length / 2
    ? best.candidate
    : undefined;
}

/**
 * Returns the optimal string alignment distance between two strings: the number of insertions, deletions, replacements
 * and swaps of adjacent characters.
 */
function editDistance(a: string, b: string): number {
  let previous: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swapped = isSwap ? (previous[j - 2] as number) + 1 : Infinity;
      next.push(Math.min(replaced, swapped, (row[j] as number) + 1, (next[j - 1] as number) + 1));
    }
    previous = row;
    row = next;
  }
  return row[b.length] as number;
}
