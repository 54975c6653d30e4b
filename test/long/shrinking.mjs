// Checks that shrinking produces small, reproducible counterexamples. Takes several minutes.
//
//   node test/long/shrinking.mjs [NAME_SUBSTRING]...
//   node test/long/shrinking.mjs nodes [NAME_SUBSTRING]...
//
// The first form injects bugs into the protocol core and exposes each bug with a random network of at least 20 nodes
// and 30 steps. At least 90% of these networks must shrink to five nodes and five steps within a minute, and the result
// must replay with the same digest.
//
// The second form injects bugs into stdio nodes written in Go, Python and JavaScript, and stops after 30 bugs have
// caused a failure. At least 27 of these failures must shrink within a minute to at most three nodes and two steps,
// with a counterexample of at most five datagrams.
//
// The optional arguments select bugs by name or by file. For the selected bugs, the script also prints the minimal
// network files and, for JavaScript nodes, writes sequence diagrams to docs/media.
import { writeFileSync } from 'node:fs';
import { requireKnownNames } from '../../scripts/lib/arguments.mjs';
import { loadNodeEvaluator, loadWithMutant, withMutantNode } from './mutants/shrink/build.mjs';
import { NODE_MUTANTS } from './mutants/shrink/node-faults.mjs';
import { PROTOCOL_MUTANTS } from './mutants/shrink/protocol-mutants.mjs';

const MAX_NODES = 5;
const MAX_STEPS = 5;
/**
 * Time limit for shrinking one failure. For bugs in the protocol core, the limit applies to CPU time, so other load on
 * the machine does not affect the result.
 */
const MAX_SECONDS = 60;
const MIN_SHRUNK_FRACTION = 18 / 20;
const MIN_LOCATED_FRACTION = 15 / 20;
const COLUMNS = [
  'injected bug',
  'seed',
  'nodes',
  'links',
  'steps',
  'messages',
  'runs',
  'seconds',
  'same digest',
  'correct nodes pass',
  'events from failure point to bug',
];

function meetsLimits({ after, digests, seconds }) {
  return after.nodes <= MAX_NODES && after.steps <= MAX_STEPS && digests[0] === digests[1] && seconds <= MAX_SECONDS;
}

function rowOf({ name }, evaluation) {
  if (evaluation === undefined) return [name, 'not found by any random network'];
  const { seed, before, after, trialCount, seconds, digests, passesWithoutMutant, eventDistance } = evaluation;
  const sizes = ['nodes', 'links', 'steps', 'messages'].map((part) => `${before[part]} → ${after[part]}`);
  const answers = [digests[0] === digests[1], passesWithoutMutant].map((answer) => (answer ? 'yes' : 'no'));
  return [name, seed, ...sizes, trialCount, seconds.toFixed(1), ...answers, eventDistance];
}

function select(faults, filters) {
  const names = faults.map(({ name, file }) => `${name} ${file}`);
  requireKnownNames('NAME_SUBSTRING', filters, names, { matchSubstring: true });
  return faults.filter(
    ({ name, file }) => filters.length === 0 || filters.some((text) => `${name} ${file}`.includes(text)),
  );
}

const NODE_COLUMNS = [
  'bug',
  'node',
  'seed',
  'nodes',
  'steps',
  'messages',
  'datagrams',
  'runs',
  'seconds',
  'replays match',
  'correct nodes pass',
];
const NODE_BUG_COUNT = 30;
const MIN_SMALL_NODE_BUGS = 27;

async function checkNodeBugs(filters) {
  const { evaluateNode } = await loadNodeEvaluator();
  console.log(`| ${NODE_COLUMNS.join(' | ')} |\n|${' --- |'.repeat(NODE_COLUMNS.length)}`);
  let [exposed, small, same] = [0, 0, 0];
  for (const fault of select(NODE_MUTANTS, filters)) {
    if (exposed === NODE_BUG_COUNT) break;
    const evaluation = await withMutantNode(fault, evaluateNode);
    const language = fault.file.split('.').at(-1);
    if (evaluation === undefined) {
      console.log(`| ${fault.name} | ${language} | not found by any network |`);
      continue;
    }
    const { seed, nodes, steps, messages, trialCount, seconds, counterexample, areReplaysEqual, passesWithoutMutant } =
      evaluation;
    const datagrams = counterexample?.steps.filter(({ to }) => to !== undefined).length;
    exposed++;
    if (nodes <= 3 && steps <= 2 && seconds <= MAX_SECONDS && datagrams !== undefined && datagrams <= 5) small++;
    if (areReplaysEqual) same++;
    const answers = [areReplaysEqual, passesWithoutMutant].map((answer) => (answer ? 'yes' : 'no'));
    console.log(
      `| ${[fault.name, language, seed, nodes, steps, messages, datagrams ?? 'no counterexample', trialCount, seconds.toFixed(1), ...answers].join(' | ')} |`,
    );
    if (filters.length === 0) continue;
    const lines =
      counterexample?.steps.map(({ at, kind, from, to = '', text }) => `${kind} ${at} ms ${from} ${to} ${text}`) ?? [];
    if (language === 'mjs' && evaluation.diagram !== undefined)
      writeFileSync(`docs/media/wrong-${fault.name}.svg`, evaluation.diagram);
    console.log(['', evaluation.failure, ...lines, counterexample?.requirement, '', evaluation.file].join('\n'));
  }
  console.log(
    `\n${small} of ${exposed} bugs shrank to at most three nodes, two steps and five datagrams within a minute; ${same} replayed identically`,
  );
  process.exit(exposed > 0 && same === exposed && small >= (MIN_SMALL_NODE_BUGS / NODE_BUG_COUNT) * exposed ? 0 : 1);
}

const filters = process.argv.slice(2);
if (filters[0] === 'nodes') await checkNodeBugs(filters.slice(1));
const faults = select(PROTOCOL_MUTANTS, filters);
console.log(`| ${COLUMNS.join(' | ')} |\n|${' --- |'.repeat(COLUMNS.length)}`);
let [shrunk, located] = [0, 0];
for (const fault of faults) {
  const { evaluate } = await loadWithMutant(fault);
  const evaluation = await evaluate();
  if (evaluation !== undefined && meetsLimits(evaluation)) shrunk++;
  if (evaluation !== undefined && evaluation.eventDistance <= 1) located++;
  console.log(`| ${rowOf(fault, evaluation).join(' | ')} |`);
  if (filters.length > 0 && evaluation !== undefined)
    console.log(`\n${evaluation.failure}\nfailure point: ${evaluation.failurePoint}\n\n${evaluation.file}`);
}
console.log(
  `\n${shrunk} of ${faults.length} bugs shrank to at most ${MAX_NODES} nodes and ${MAX_STEPS} steps within a minute and replayed identically`,
);
console.log(`${located} of ${faults.length} bugs were located to within one event`);
process.exit(shrunk >= MIN_SHRUNK_FRACTION * faults.length && located >= MIN_LOCATED_FRACTION * faults.length ? 0 : 1);
