// Runs as JSON and as tables for other programs.

import { settings } from '../../core/protocol/settings.js';
import { VERSION } from '../../version.js';
import { formatSeconds } from '../checker/format.js';
import { type EvidenceItem, evidenceItems } from '../checker/result.js';
import { SAMPLE_COLUMNS } from '../recording/custom-metrics.js';
import type { Scenario } from '../scenario/scenario.js';
import { notesOf, strategyOf } from '../scenario/strategy.js';
import { parseStrategyReference } from '../scenario/strategy-reference.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../scenario/traffic-requirements.js';
import type { StrategyRuns } from './comparison.js';
import { escapeMarkup } from './format.js';
import type { Provenance } from './provenance.js';
import { outcomeOf, passRateOf, type RecordedNetwork, type ScenarioRun } from './results.js';

/** The runs with their provenance as JSON. */
export function runsToJson(runs: StrategyRuns, provenance: Provenance): string {
  const { name } = runs.scenario;
  const notes = notesOf(runs.scenario);
  const { strategy, ...results } = resultsOf(runs);
  return format({ name, engine: runs.engine, strategy, provenance: { ...provenance, notes }, ...results });
}

/** The same for a comparison: the results stand under `strategies`, each with its `strategy`. */
export function comparisonToJson(
  strategies: readonly [StrategyRuns, ...StrategyRuns[]],
  provenance: Provenance,
): string {
  const [{ scenario, engine }] = strategies;
  const { name } = scenario;
  const notes = notesOf(...strategies.map((strategy) => strategy.scenario));
  const outcome = outcomeOf(passRateOf(strategies.flatMap(({ runs }) => runs.map(({ result }) => result.outcome))));
  return format({ name, engine, provenance: { ...provenance, notes }, outcome, strategies: strategies.map(resultsOf) });
}

/** A module is among the files, with its hash. */
function resultsOf({ scenario, passRate, summary, runs }: StrategyRuns) {
  const { path, parameters } = parseStrategyReference(strategyOf(scenario));
  return { strategy: { module: path, parameters }, outcome: outcomeOf(passRate), passRate, summary, runs };
}

function format(report: object): string {
  return `${JSON.stringify(report, undefined, 2)}\n`;
}

/** The JSON of external programs that do not build or start. */
export function unstartedJson({ name }: Scenario, why: string, provenance: Provenance): string {
  return format({ name, provenance, outcome: 'FAIL', reasons: [why], runs: [] });
}

const CSV_COLUMNS = 'seed,engine,strategy,origin,id,node,from,published_ms,accepted_ms,latency_ms,hops';

/** A CSV row for each rumor that a node holds at the end. Its age is that of the report, which does not count nodes that are down then. `isFirst`: a comment with the provenance and the names of the columns come before. */
export function* csvRowsOf(network: RecordedNetwork, { seed }: ScenarioRun, isFirst: boolean): Generator<string> {
  const { engine, recorder, scenario } = network;
  if (isFirst) yield `${commentOf(network)}\n${CSV_COLUMNS}\n`;
  const names = engine.names.map(formatCsvCell);
  for (const rumor of recorder.deliveryTable.published) {
    const hops = rumor.hops();
    for (const node of names.keys()) {
      if (!rumor.isStoredAt(node)) continue;
      const accepted = rumor.acceptedAt(node);
      const cells = [
        seed,
        engine.kind,
        formatCsvCell(strategyOf(scenario)),
        formatCsvCell(rumor.origin),
        rumor.id,
        names[node],
        names[rumor.deliveredBy(node)] ?? '',
        rumor.publishedAt,
        accepted,
        formatCsvNumber(engine.state(node) === 'up' ? recorder.ageOf(rumor, node) : Number.NaN),
        formatCsvNumber(hops[node] as number),
      ];
      yield `${cells.join(',')}\n`;
    }
  }
}

/** A CSV comment with version and settings, with which the rows can be reproduced. */
function commentOf({ scenario }: RecordedNetwork): string {
  const all = Object.entries(settings(scenario.settings)).map(([name, value]) => `${name}=${value}`);
  return `# peerster ${VERSION}, Node ${process.version}, ${scenario.name.replaceAll(/[\r\n]+/g, ' ')}: ${all.join(' ')}`;
}

/** A row for each node at equal steps of each run, with a column for each measure; empty while the node has no value. */
export function measuresCsv(strategies: readonly StrategyRuns[]): string {
  const names = [
    ...new Set(strategies.flatMap(({ runs }) => runs.flatMap(({ report }) => Object.keys(report.customMetrics)))),
  ];
  const rows = strategies.flatMap(({ scenario, engine, runs, samples }) =>
    runs.flatMap(({ seed }, run) =>
      (samples[run] ?? []).flatMap(({ ms, values }) =>
        [...values].map(([node, of]) => [
          seed,
          engine,
          strategyOf(scenario),
          ms,
          node,
          ...names.map((name) => of[name] ?? ''),
        ]),
      ),
    ),
  );
  return formatCsv([[...SAMPLE_COLUMNS, ...names], ...rows]);
}

/** Rows of cells as CSV. */
export function formatCsv(rows: readonly (readonly (string | number)[])[]): string {
  return rows.map((row) => `${row.map(formatCsvCell).join(',')}\n`).join('');
}

/** A cell of CSV. A text that a spreadsheet would run as a formula begins with an apostrophe. Blanks stand for line ends and control characters. */
export function formatCsvCell(value: string | number): string {
  const line = String(value).replaceAll(/\p{Cc}+/gu, ' ');
  const harmless = /^\s*[=+\-@]/.test(line) && Number.isNaN(Number(line)) ? `'${line}` : line;
  return /[",]|^\s|\s$/.test(harmless) ? `"${harmless.replaceAll('"', '""')}"` : harmless;
}

/** A measured number as pandas and R read it: empty for what is not known, `inf` for what was never reached. */
export function formatCsvNumber(value: number): string {
  if (Number.isNaN(value)) return '';
  return value === Number.POSITIVE_INFINITY ? 'inf' : String(value);
}

/** A test case of JUnit XML; without `failure` and `skipped` it passed. */
export interface JunitCase {
  readonly name: string;
  readonly failure?: { readonly message: string; readonly details: string } | undefined;
  /** Why it was not judged. */
  readonly skipped?: string | undefined;
}

export interface JunitSuite {
  readonly name: string;
  /** What all cases belong to. */
  readonly className: string;
  /** Left out where nothing was timed. */
  readonly seconds?: number;
  /** What is broken is an error, and no failure: nobody is to blame. */
  readonly isInvalid?: boolean;
  readonly cases: readonly JunitCase[];
}

export function formatJunit(name: string, suites: readonly JunitSuite[]): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites name="${escapeMarkup(name)}">\n${suites.map(formatSuite).join('')}</testsuites>\n`;
}

function formatSuite({ name, className, seconds, isInvalid = false, cases }: JunitSuite): string {
  const time = seconds === undefined ? '' : ` time="${seconds.toFixed(3)}"`;
  const broken = cases.filter((each) => each.failure !== undefined).length;
  const skipped = cases.filter((each) => each.skipped !== undefined).length;
  const counts = `tests="${cases.length}" failures="${isInvalid ? 0 : broken}" errors="${isInvalid ? broken : 0}" skipped="${skipped}"`;
  const lines = cases.map((each) => {
    const head = `    <testcase classname="${escapeMarkup(className)}" name="${escapeMarkup(each.name)}"${time}`;
    const content = contentOf(each, isInvalid ? 'error' : 'failure');
    return content === '' ? `${head}/>\n` : `${head}>\n      ${content}\n    </testcase>\n`;
  });
  return `  <testsuite name="${escapeMarkup(name)}" ${counts}${time}>\n${lines.join('')}  </testsuite>\n`;
}

function contentOf({ failure, skipped }: JunitCase, element: string): string {
  if (failure !== undefined)
    return `<${element} message="${escapeMarkup(failure.message)}">${escapeMarkup(failure.details)}</${element}>`;
  return skipped === undefined ? '' : `<skipped message="${escapeMarkup(skipped)}"/>`;
}

/**
 * The results as JUnit XML: a test suite for each run, a test case for each assertion and each requirement that was checked. What is broken is a
 * failure; in a run that is INVALID it is an error.
 */
export function runsToJunit(strategy: StrategyRuns): string {
  return formatJunit(strategy.scenario.name, suitesOf(strategy, strategy.scenario.name));
}

/** The same for a comparison of dissemination strategies. The names of suites and test cases have the strategy. */
export function comparisonToJunit(strategies: readonly [StrategyRuns, ...StrategyRuns[]]): string {
  const { name } = strategies[0].scenario;
  return formatJunit(
    name,
    strategies.flatMap((strategy) => suitesOf(strategy, `${name} with ${strategy.title}`)),
  );
}

function suitesOf({ scenario: { programs }, engine, runs }: StrategyRuns, name: string): JunitSuite[] {
  return runs.map((run) => ({
    name: `${name} (${[engine, run.result.remark ?? [], `seed ${run.seed}`].flat().join(', ')})`,
    className: name,
    seconds: run.seconds,
    isInvalid: run.result.outcome === 'INVALID',
    cases: [...(programs.length > 0 ? [endCase(run)] : []), ...casesOf(run)],
  }));
}

function endCase({ result: { failures } }: ScenarioRun): JunitCase {
  const message = failures.map((each) => each.split('\n', 1)[0]).join('; ');
  const broken = failures.length === 0 ? undefined : { message, details: failures.join('\n') };
  return { name: 'programs run to completion', failure: broken };
}

function casesOf({ assertionResults, result: { checkCounts, violations, machine } }: ScenarioRun): JunitCase[] {
  const machineSays = (machine?.overloadReasons ?? []).map((why) => `machine overloaded: ${why}`).join('\n');
  const requirements = Object.keys(checkCounts) as TrafficRequirement[];
  return [
    ...assertionResults.map(({ assertion, passed, measured }) => ({
      name: assertion,
      failure: passed ? undefined : { message: `measured: ${measured}`, details: machineSays },
    })),
    ...requirements.map((requirement) => {
      const found = violations.filter((one) => one.requirement === requirement);
      const message = found.map(({ node, description }) => `${node} ${description}`).join('; ');
      const details = [machineSays, ...found.flatMap((one) => evidenceItems(one).map(formatEvidence))]
        .filter((line) => line !== '')
        .join('\n');
      return {
        name: `${requirement}: ${TRAFFIC_REQUIREMENTS[requirement]}`,
        failure: found.length === 0 ? undefined : { message, details },
      };
    }),
  ];
}

function formatEvidence({ at, who, says, bytes }: EvidenceItem): string {
  return `${formatSeconds(at)}  ${who}  ${says}${bytes === undefined ? '' : `\n${bytes}`}`;
}

/** The JUnit XML of external programs that do not build or start. */
export function unstartedJunit({ name }: Scenario, why: string): string {
  const [message = ''] = why.split('\n', 1);
  return formatJunit(name, [
    { name, className: name, cases: [{ name: 'programs build and start', failure: { message, details: why } }] },
  ]);
}
