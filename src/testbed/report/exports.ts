// Exports run results in machine-readable formats: JSON, CSV and JUnit XML.

import { type Options, stringify } from 'csv-stringify/sync';
import { epochOf, nodeNameOf } from '../../core/protocol/epoch.js';
import { SETTING_NAMES, settings } from '../../core/protocol/settings.js';
import { escapeMarkup } from '../../text/escape.js';
import { VERSION } from '../../version.js';
import { formatSeconds } from '../checker/format.js';
import { type EvidenceItem, listEvidence } from '../checker/result.js';
import { SAMPLE_COLUMNS } from '../recording/custom-metrics.js';
import { uptimeAfter } from '../recording/stable-pairs.js';
import { modeOf, type Scenario } from '../scenario/scenario.js';
import { collectScenarioNotes, strategyOf } from '../scenario/strategy.js';
import { parseStrategyReference } from '../scenario/strategy-reference.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../scenario/traffic-requirements.js';
import { formatSetting } from '../scenario/write-values.js';
import type { StrategyRuns } from './comparison.js';
import type { Provenance } from './provenance.js';
import { outcomeOf, passRateOf, type ReportSource, type ScenarioRun } from './results.js';

/** Formats the results and the provenance of a scenario's runs as JSON. */
export function runsToJson(runs: StrategyRuns, provenance: Provenance): string {
  const { name } = runs.scenario;
  const notes = collectScenarioNotes(runs.scenario);
  const { strategy, ...results } = resultsOf(runs);
  return format({ name, engine: runs.engine, strategy, provenance: { ...provenance, notes }, ...results });
}

/** Formats a strategy comparison as JSON. The `strategies` array contains the results of each strategy. */
export function comparisonToJson(
  strategies: readonly [StrategyRuns, ...StrategyRuns[]],
  provenance: Provenance,
): string {
  const [{ scenario, engine }] = strategies;
  const { name } = scenario;
  const notes = collectScenarioNotes(...strategies.map((strategy) => strategy.scenario));
  const outcome = outcomeOf(passRateOf(strategies.flatMap(({ runs }) => runs.map(({ result }) => result.outcome))));
  return format({ name, engine, provenance: { ...provenance, notes }, outcome, strategies: strategies.map(resultsOf) });
}

/** Returns the JSON results of one strategy. The hash of a custom strategy's module is in the provenance, not here. */
function resultsOf({ scenario, passRate, summary, runs }: StrategyRuns) {
  const { path, parameters } = parseStrategyReference(strategyOf(scenario));
  return { strategy: { module: path, parameters }, outcome: outcomeOf(passRate), passRate, summary, runs };
}

function format(report: object): string {
  return `${JSON.stringify(report, undefined, 2)}\n`;
}

/** Formats the JSON report for a scenario whose external programs failed to build or start. */
export function startupFailureToJson({ name }: Scenario, reason: string, provenance: Provenance): string {
  return format({ name, provenance, outcome: 'FAIL', reasons: [reason], runs: [] });
}

const CSV_COLUMNS = 'seed,engine,strategy,origin,id,node,from,published_ms,accepted_ms,latency_ms,hops,epoch,uptime_ms';

/**
 * Yields CSV text with one row for each publication and each delivery. docs/reference/report-formats.md has the columns.
 *
 * @param isFirst Whether to start with a provenance comment and the header row.
 */
export function* deliveryCsvRows(network: ReportSource, { seed }: ScenarioRun, isFirst: boolean): Generator<string> {
  const { engine, recorder, scenario } = network;
  if (isFirst) yield `${provenanceComment(network)}\n${CSV_COLUMNS}\n`;
  const { names } = engine;
  const uptimes = network.listUptimes();
  for (const rumor of recorder.deliveryTable.published) {
    const hops = rumor.hops();
    const receivers = [...names.keys()].filter((node) => rumor.firstAcceptedAt(node) < Infinity);
    const rows = receivers.map((node) => [
      seed,
      engine.kind,
      strategyOf(scenario),
      nodeNameOf(rumor.origin),
      rumor.id,
      names[node] as string,
      names[rumor.deliveredBy(node)] ?? '',
      rumor.publishedAt,
      rumor.firstAcceptedAt(node),
      formatCsvNumber(recorder.latencyOf(rumor, node) ?? Number.NaN),
      formatCsvNumber(hops[node] as number),
      epochOf(rumor.origin),
      formatCsvNumber(uptimeAfter(uptimes[node] ?? [], rumor.publishedAt)),
    ]);
    yield formatCsv(rows);
  }
}

/** Returns a CSV comment line with the version and settings that are needed to reproduce the rows. */
function provenanceComment({ scenario }: ReportSource): string {
  const values = settings(scenario.settings, modeOf(scenario));
  const all = SETTING_NAMES.map((name) => formatSetting(name, values[name]));
  return `# peerster ${VERSION}, Node ${process.version}, ${scenario.name.replaceAll(/[\r\n]+/g, ' ')}: ${all.join(' ')}`;
}

/**
 * Formats custom metric samples as CSV, with one row per run, sample time and node, and one column per metric. A cell
 * is empty if the node had not recorded a value yet.
 */
export function customMetricsCsv(strategies: readonly StrategyRuns[]): string {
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

/** Formats rows as CSV. Cells with leading or trailing whitespace are quoted, because some readers would trim them. */
export function formatCsv(rows: readonly (readonly (string | number)[])[], options?: Options): string {
  return stringify([...rows], { cast: { string: sanitizeCell }, quoted_match: /^\s|\s$/, ...options });
}

/**
 * Replaces control characters with spaces, and prefixes text that a spreadsheet would evaluate with an apostrophe. The
 * library's `escape_formulas` option misses formulas after whitespace, and turns the numeric cell "-5" into text.
 */
function sanitizeCell(text: string): string {
  const line = text.replaceAll(/\p{Cc}+/gu, ' ');
  return /^\s*[=+\-@]/.test(line) && Number.isNaN(Number(line)) ? `'${line}` : line;
}

/**
 * Formats a number so that pandas and R can parse it: NaN (unknown) is empty, and Infinity (never reached) is `inf`.
 */
export function formatCsvNumber(value: number): string {
  if (Number.isNaN(value)) return '';
  return value === Number.POSITIVE_INFINITY ? 'inf' : String(value);
}

/** A JUnit XML test case. The case passed if neither `failure` nor `skipped` is set. */
export interface JunitCase {
  readonly name: string;
  readonly failure?: { readonly message: string; readonly details: string } | undefined;
  /** Reason why the case was skipped. */
  readonly skipped?: string | undefined;
}

export interface JunitSuite {
  readonly name: string;
  /** Value of the `classname` attribute of every case in the suite. */
  readonly className: string;
  /** Duration of the suite. Omitted if the duration was not measured. */
  readonly seconds?: number;
  /** If true, failed cases are reported as errors instead of failures because the result is unreliable. */
  readonly isInvalid?: boolean;
  readonly cases: readonly JunitCase[];
}

export function formatJunit(name: string, suites: readonly JunitSuite[]): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites name="${escapeMarkup(name)}">\n${suites.map(formatSuite).join('')}</testsuites>\n`;
}

function formatSuite({ name, className, seconds, isInvalid = false, cases }: JunitSuite): string {
  const totalMs = Math.round((seconds ?? 0) * 1_000);
  const formatTime = (ms: number): string => (seconds === undefined ? '' : ` time="${(ms / 1_000).toFixed(3)}"`);
  const time = formatTime(totalMs);
  // The cases judge the same run, and readers such as GitLab add up their times, so each case gets an equal share.
  // Rounding the boundaries instead of the shares keeps their sum exact.
  const startMs = (at: number): number => Math.round(totalMs * (at / cases.length));
  const occurrences = new Map<string, number>();
  const failed = cases.filter((each) => each.failure !== undefined).length;
  const skipped = cases.filter((each) => each.skipped !== undefined).length;
  const counts = `tests="${cases.length}" failures="${isInvalid ? 0 : failed}" errors="${isInvalid ? failed : 0}" skipped="${skipped}"`;
  const lines = cases.map((each, at) => {
    const caseTime = formatTime(startMs(at + 1) - startMs(at));
    // GitLab shows only one of the cases that have the same name.
    const count = (occurrences.get(each.name) ?? 0) + 1;
    occurrences.set(each.name, count);
    const caseName = count === 1 ? each.name : `${each.name} (${count})`;
    const head = `    <testcase classname="${escapeMarkup(className)}" name="${escapeMarkup(caseName)}"${caseTime}`;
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
 * Formats results as JUnit XML, with one test suite per run and one test case per assertion and per checked
 * requirement. Failed cases of an INVALID run are reported as errors.
 */
export function runsToJunit(strategy: StrategyRuns): string {
  return formatJunit(strategy.scenario.name, suitesOf(strategy, strategy.scenario.name));
}

/** Formats a strategy comparison as JUnit XML. Suite names and class names include the strategy. */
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
    cases: [
      ...(programs.length + run.result.failures.length > 0 ? [completionCase(run)] : []),
      ...(run.result.scheduleProblems ?? []).map((message) => ({
        name: 'the schedule runs to completion',
        failure: { message, details: '' },
      })),
      ...casesOf(run),
    ],
  }));
}

function completionCase({ result: { failures } }: ScenarioRun): JunitCase {
  const message = failures.map((each) => each.split('\n', 1)[0]).join('; ');
  const failed = failures.length === 0 ? undefined : { message, details: failures.join('\n') };
  return { name: 'programs run to completion', failure: failed };
}

function casesOf({ assertionResults, result: { checkCounts, violations, machine } }: ScenarioRun): JunitCase[] {
  const overloadDetails = (machine?.overloadReasons ?? []).map((reason) => `machine overloaded: ${reason}`).join('\n');
  const requirements = Object.keys(checkCounts) as TrafficRequirement[];
  return [
    ...assertionResults.map(({ assertion, passed, measured }) => ({
      name: assertion,
      failure: passed ? undefined : { message: `measured: ${measured}`, details: overloadDetails },
    })),
    ...requirements.map((requirement) => {
      const found = violations.filter((one) => one.requirement === requirement);
      const message = found.map(({ node, description }) => `${node} ${description}`).join('; ');
      const details = [overloadDetails, ...found.flatMap((one) => listEvidence(one).map(formatEvidence))]
        .filter((line) => line !== '')
        .join('\n');
      return {
        name: `${requirement}: ${TRAFFIC_REQUIREMENTS[requirement]}`,
        failure: found.length === 0 ? undefined : { message, details },
      };
    }),
  ];
}

function formatEvidence({ at, actor, content, bytes }: EvidenceItem): string {
  return `${formatSeconds(at)}  ${actor}  ${content}${bytes === undefined ? '' : `\n${bytes}`}`;
}

/** Formats the JUnit XML report for a scenario whose external programs failed to build or start. */
export function startupFailureToJunit({ name }: Scenario, reason: string): string {
  const [message = ''] = reason.split('\n', 1);
  return formatJunit(name, [
    { name, className: name, cases: [{ name: 'programs build and start', failure: { message, details: reason } }] },
  ]);
}
