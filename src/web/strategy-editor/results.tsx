// The results card of the strategy editor: progress, errors, and the comparison with the built-in strategies.

import { ChartLine, CircleCheck, CircleX, FlaskConical, History, TriangleAlert } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { NetworkReport } from '../../testbed/recording/network-report.js';
import { formatValue } from '../../testbed/report/format.js';
import { formatNumber, formatPercent } from '../../text/format.js';
import { CHART_MARGIN, CHART_SIZE, CoverageAxes, curvePath } from '../network/spread-panel.js';
import { createScale } from '../ui/chart.js';
import { Badge, Card, EmptyState, LoadingState, Stat } from '../ui/components.js';
import { CopyButton, Details, Table } from '../ui/controls.js';
import { asSentence } from '../ui/text.js';
import { type Challenge, packetsPerMessage } from './challenges.js';
import type { EvaluationOutcome, StrategyError, StrategyEvaluation } from './evaluate.js';

/** Names of the compared strategies, in the order of `StrategyEvaluation.reports`. */
const STRATEGY_NAMES = ['yours', 'tree', 'mongering'];

interface ResultsProps {
  readonly challenge: Challenge;
  /** The state of the latest run, or undefined if the challenge has not been run. */
  readonly outcome: EvaluationOutcome | undefined;
  /** Whether the code has changed since the run. */
  readonly isOutdated: boolean;
  /** URL that loads the code and the challenge of the run. Undefined until the run has finished. */
  readonly url: string | undefined;
  /** The control that is displayed if the goal was reached. */
  readonly next: ComponentChildren;
}

/** Displays the progress or the outcome of a run. */
export function Results({ challenge, outcome, isOutdated, url, next }: ResultsProps) {
  const share = outcome !== undefined && url !== undefined && (
    <span class="share">
      Link to this strategy <CopyButton text={url} what="a link to this strategy" />
    </span>
  );
  const actions = isOutdated ? <Badge icon={History}>Code changed since this run</Badge> : share;
  const content = useRef<HTMLDivElement>(null);
  // Heartbeats must not scroll the page, so only the start and the end of a run count as a change.
  const phase = typeof outcome === 'number' ? 'running' : outcome;
  const wasRunning = useRef(false);
  useLayoutEffect(() => {
    if (phase === 'running' || (wasRunning.current && phase !== undefined)) reveal(content.current as HTMLElement);
    wasRunning.current = phase === 'running';
  }, [phase]);
  return (
    <Card title="Results" icon={ChartLine} class="strategy-results" actions={actions}>
      <div aria-live="polite" ref={content}>
        {outcome === undefined ? (
          <EmptyState icon={FlaskConical} title="No results yet">
            Run your strategy to compare it with the built-in tree and mongering strategies.
          </EmptyState>
        ) : typeof outcome === 'number' ? (
          <Progress finished={outcome} />
        ) : 'message' in outcome ? (
          <Failure error={outcome} />
        ) : (
          <Comparison challenge={challenge} evaluation={outcome} next={next} />
        )}
      </div>
    </Card>
  );
}

/** Scrolls to the card if its progress or verdict is off screen. On a phone, the card is below the editor. */
function reveal(content: HTMLElement): void {
  const { top, bottom } = (content.querySelector('.callout') ?? content).getBoundingClientRect();
  const visible = (content.closest('main') as HTMLElement).getBoundingClientRect();
  if (top < visible.top || bottom > visible.bottom) content.closest('.card')?.scrollIntoView();
}

function Progress({ finished }: { readonly finished: number }) {
  return (
    <LoadingState>
      Running {finished === 0 ? 'your strategy' : `the ${STRATEGY_NAMES[finished]} strategy`}…
      <progress aria-label="Finished strategies" max={STRATEGY_NAMES.length} value={finished} />
    </LoadingState>
  );
}

const VERDICT_ICONS = { good: CircleCheck, warn: TriangleAlert, bad: CircleX };

interface VerdictProps {
  readonly tone: keyof typeof VERDICT_ICONS;
  readonly title: string;
  readonly children: ComponentChildren;
}

/** A callout whose title is a heading. */
function Verdict({ tone, title, children }: VerdictProps) {
  const Icon = VERDICT_ICONS[tone];
  return (
    <div class="callout" data-tone={tone}>
      <Icon />
      <div>
        <h3>{title}</h3>
        {children}
      </div>
    </div>
  );
}

function Failure({ error: { message, line, hint } }: { readonly error: StrategyError }) {
  return (
    <Verdict tone="bad" title={line === undefined ? 'The strategy failed to run' : `Error on line ${line}`}>
      <p>{asSentence(message)}</p>
      {hint !== undefined && <p>{hint}</p>}
    </Verdict>
  );
}

interface ComparisonProps extends Pick<ResultsProps, 'challenge' | 'next'> {
  readonly evaluation: StrategyEvaluation;
}

function Comparison({ challenge, evaluation: { reports, diagnosis }, next }: ComparisonProps) {
  return (
    <div class="comparison">
      {diagnosis === undefined ? (
        <Verdict tone="good" title="Goal reached">
          <p>Every message reached every node{challenge.limits && ' within both limits'}.</p>
          {next}
        </Verdict>
      ) : (
        <Verdict tone="warn" title="Goal not reached">
          <p>{diagnosis.text}</p>
          {diagnosis.datagrams.length > 0 && (
            <Details title="Packets to and from these nodes">
              <ol>
                {diagnosis.datagrams.map((datagram, index) => (
                  <li key={index}>{datagram}</li>
                ))}
              </ol>
            </Details>
          )}
        </Verdict>
      )}
      <KeyFigures report={reports[0]} limits={challenge.limits} />
      <CoverageCurves reports={reports} />
      <ResultTable reports={reports} />
    </div>
  );
}

/** Returns the time to reach all nodes in milliseconds, or Infinity if a message was not delivered to some node. */
function deliveryTime({ residue, coverage }: NetworkReport): number {
  return residue > 0 ? Number.POSITIVE_INFINITY : (coverage.at(-1)?.ms ?? 0);
}

/** Displays the custom strategy's figures, each with the challenge's requirement if there is one. */
function KeyFigures({ report, limits }: { readonly report: NetworkReport; readonly limits: Challenge['limits'] }) {
  const [time, packets] = [deliveryTime(report), packetsPerMessage(report)];
  const check = (isMet: boolean, goal: string) => (
    <Badge tone={isMet ? 'good' : 'bad'}>
      {isMet ? 'Meets' : 'Needs'} {goal}
    </Badge>
  );
  return (
    <dl class="stats">
      <Stat label="Delivered" detail={check(report.residue === 0, '100%')}>
        {formatPercent(1 - report.residue)}
      </Stat>
      <Stat label="Time to all nodes" detail={limits ? check(time <= limits.time, `≤ ${limits.time} ms`) : 'No limit'}>
        {Number.isFinite(time) ? formatValue(time, ' ms') : 'Never'}
      </Stat>
      <Stat
        label="Packets per message"
        detail={limits ? check(packets <= limits.datagrams, `≤ ${limits.datagrams}`) : 'No limit'}
      >
        {formatNumber(packets)}
      </Stat>
    </dl>
  );
}

/** Compares the strategies with each other and with the lower bounds. Also serves as the legend of the chart. */
function ResultTable({ reports }: Pick<StrategyEvaluation, 'reports'>) {
  const rows = reports.map((report, index) => [
    STRATEGY_NAMES[index],
    report.residue > 0 ? `never (${formatPercent(1 - report.residue)})` : formatValue(deliveryTime(report), ' ms'),
    formatNumber(packetsPerMessage(report)),
  ]);
  const [{ lowerBounds, rumors }] = reports;
  const bounds = ['lower bound', formatValue(lowerBounds.ms, ' ms'), formatNumber(lowerBounds.payloads / rumors)];
  return (
    <Table columns={['Strategy', 'Time to all nodes', 'Packets per message']}>
      {[...rows, bounds].map(([name, ...figures], index) => (
        <tr key={name}>
          <th scope="row">
            <svg viewBox="0 0 24 8" aria-hidden="true">
              <path class={`series-${index}`} d="M0,4H24" />
            </svg>
            {name}
          </th>
          {figures.map((figure, column) => (
            <td key={column}>{figure}</td>
          ))}
        </tr>
      ))}
    </Table>
  );
}

/** Plots delivery coverage over time for each strategy. */
function CoverageCurves({ reports }: Pick<StrategyEvaluation, 'reports'>) {
  const end = Math.max(...reports.map(({ curve }) => curve.step * curve.fractions.length));
  const x = createScale(end, CHART_MARGIN.left, CHART_SIZE.width - CHART_MARGIN.right);
  const y = createScale(1, CHART_SIZE.height - CHART_MARGIN.bottom, CHART_MARGIN.top);
  const pathOf = ({ step, fractions }: NetworkReport['curve']): string =>
    curvePath({ times: fractions.map((_, at) => (at + 1) * step), mean: fractions }, x, y, end);
  return (
    <div>
      <h3>Nodes reached after publication</h3>
      <svg
        class="chart"
        viewBox={`0 0 ${CHART_SIZE.width} ${CHART_SIZE.height}`}
        role="img"
        aria-label="Delivery coverage over time"
      >
        <CoverageAxes x={x} y={y} />
        <path class="series-3" d={`M${x(reports[0].lowerBounds.ms)},${y(0)}V${y(1)}`} />
        {reports.map(({ curve }, index) => (
          <path key={index} class={`series-${index}`} d={pathOf(curve)} />
        ))}
      </svg>
    </div>
  );
}
