// Computes the kill rates of the graders, and compares the survivors with survivors.yaml.

/** The graders, with their minimum kill rates in percent. A warning of `conform` does not count as a kill. */
const GRADERS = /** @type {const} */ ([
  { key: 'conform', title: 'peerster conform', target: 87 },
  { key: 'grade', title: 'the default grade', target: 70 },
]);

/** @typedef {import('./graders.js').Verdicts & { name: string, isControl: boolean }} Result */

/**
 * Returns the lines of the report, and the problems that fail the check.
 *
 * @param {readonly Result[]} results
 * @param {readonly import('./programs.mjs').Survivor[]} survivors
 * @param {boolean} isComplete Whether all mutants have a result. The targets do not apply to a selection.
 */
export function summarize(results, survivors, isComplete) {
  const listed = new Map(survivors.map((survivor) => [survivor.name, survivor]));
  const wrong = results.filter(({ name, isControl }) => !isControl && listed.get(name)?.isWrong !== false);
  const correct = results.filter((result) => !wrong.includes(result));
  const lines = [];
  const problems = [];

  for (const result of correct)
    for (const { key, title } of GRADERS)
      if (result[key] !== undefined) problems.push(`${result.name}: correct, but ${title} rejects it: ${result[key]}`);

  for (const { name, conform, grade, warnings } of wrong) {
    const reason = listed.get(name)?.reason;
    const warned = warnings.length === 0 ? '' : ` (warnings: ${warnings.join(' ')})`;
    if (conform === undefined && reason === undefined)
      problems.push(`${name}: survives peerster conform${warned}; add a check, or list the mutant in survivors.yaml`);
    else if (conform === undefined)
      lines.push(`survives ${grade === undefined ? 'both graders' : 'conform'}: ${name}`, `    ${reason}${warned}`);
    else if (grade === undefined)
      lines.push(`survives the grade: ${name}`, `    The finding of conform costs no points: ${conform}.`);
    // Timing decides whether a check on sockets kills some mutants, so one kill does not fail the check.
    if (conform !== undefined && reason !== undefined)
      lines.push(`listed as a survivor, but killed in this run: ${name}`);
  }

  const controls = correct.filter(({ isControl }) => isControl).length;
  const crashing = wrong.filter(({ conform }) => conform === 'crash');
  const running = wrong.filter((result) => !crashing.includes(result));
  lines.push('', `${wrong.length} wrong mutants, ${correct.length - controls} correct mutants, ${controls} controls`);
  for (const { key, title, target } of GRADERS) {
    const kills = (/** @type {Result} */ result) => result[key] !== undefined;
    const rates = `${formatRate(wrong, kills)}; without the mutants that crash, ${formatRate(running, kills)}`;
    lines.push(`${title} kills ${rates}`);
    if (isComplete && 100 * wrong.filter(kills).length < target * wrong.length)
      problems.push(`${title} misses its target of ${target}%`);
  }
  return { lines, problems };
}

/** @type {(mutants: readonly Result[], kills: (result: Result) => boolean) => string} */
const formatRate = (mutants, kills) => {
  const { length } = mutants.filter(kills);
  return `${length} of ${mutants.length} (${((100 * length) / (mutants.length || 1)).toFixed(1)}%)`;
};
