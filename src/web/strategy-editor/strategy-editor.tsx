// The strategy editor, in which users write a custom dissemination strategy, compare it with the built-in strategies
// and share it as a link.
import { useSignal } from '@preact/signals';
import type { ComponentChildren, TargetedKeyboardEvent } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { formatNumber, formatPercent } from '../../core/format.js';
import type { NetworkReport } from '../../testbed/recording/network-report.js';
import { formatValue } from '../../testbed/report/format.js';
import { decodeReplay, encodeReplay } from '../network/replay.js';
import { CHART_MARGIN, CHART_SIZE, CoverageAxes, curvePath } from '../network/spread-panel.js';
import { STRATEGY_FRAGMENT } from '../route.js';
import { createScale } from '../ui/chart.js';
import { CommandForm, CopyButton, Details, Table } from '../ui/controls.js';
import { useTitle } from '../ui/hooks.js';
import { CHALLENGES, type Challenge, packetsPerMessage } from './challenges.js';
import type { EvaluationMessage, StrategyEvaluation } from './evaluate.js';
import { evaluateInSandbox } from './sandbox.js';

/** The initial strategy in the editor. It forwards each rumor to one neighbor and does not reach every node. */
const DEFAULT_STRATEGY = `export default (node) => ({
  onRumor(rumor, from) {
    node.send(rumor, node.randomPeer(from));
  },
});
`;

export function StrategyEditor({ fragment }: { readonly fragment: string }) {
  useTitle('Strategy editor');
  const { isShared, challengeIndex, source, outcome, field, run } = useStrategy(fragment);
  return (
    <main class="strategy">
      <div onInput={() => (outcome.value = undefined)}>
        <h1>Strategy editor</h1>
        <p>
          The network has 25 nodes with four neighbors each. This strategy runs on every node and decides where to
          forward each message.{' '}
          {isShared
            ? 'The code was loaded from a shared link. It runs only in this page, and only after you click Run.'
            : 'Edit the code, then click Run.'}
        </p>
        <CommandForm class="fields" label="Run" onCommand={run}>
          <label>
            Goal
            <select
              value={CHALLENGES[challengeIndex.value]?.title}
              onChange={({ currentTarget }) => (challengeIndex.value = currentTarget.selectedIndex)}
            >
              {CHALLENGES.map(({ title }) => (
                <option key={title}>{title}</option>
              ))}
            </select>
          </label>
          <CodeField source={source} field={field} />
        </CommandForm>
        <Details title="API reference">
          <dl>
            {Object.entries(API_REFERENCE).map(([signature, meaning]) => [
              <dt key={signature}>{signature}</dt>,
              <dd key={meaning}>{meaning}</dd>,
            ])}
          </dl>
        </Details>
      </div>
      <section aria-live="polite">
        {outcome.value && (
          <ResultView outcome={outcome.value} next={<NextGoal challengeIndex={challengeIndex} run={run} />} />
        )}
      </section>
    </main>
  );
}

/**
 * Manages the editor's state and runs the strategy. Loads the code from the URL fragment if the fragment contains any.
 */
function useStrategy(fragment: string) {
  const isShared = fragment.includes('=');
  const challengeIndex = useSignal(0);
  const source = useSignal(DEFAULT_STRATEGY);
  const outcome = useSignal<EvaluationMessage | undefined>(undefined);
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    const show = (bytes: Uint8Array): void => {
      const text = new TextDecoder().decode(bytes);
      [challengeIndex.value, source.value] = [Math.min(Number(text[0]) || 0, CHALLENGES.length - 1), text.slice(1)];
    };
    if (isShared) decodeReplay(fragment).then(show, ({ message }: Error) => (outcome.value = { message }));
  }, [fragment]);
  const run = async (goal = challengeIndex.value): Promise<void> => {
    const { value: text } = source;
    challengeIndex.value = goal;
    outcome.value = 'running';
    const result = await evaluateInSandbox(text, CHALLENGES[goal] as Challenge);
    const link = await encodeReplay(new TextEncoder().encode(`${goal}${text}`), `${STRATEGY_FRAGMENT}=`);
    // Discard the result if the code or the goal changed during the run.
    if (source.value !== text || challengeIndex.value !== goal) return;
    history.replaceState(null, '', link);
    outcome.value = result;
    if ('message' in result && result.line !== undefined) selectLine(field.current, result.line);
  };
  return { isShared, challengeIndex, source, outcome, field, run };
}

/** Focuses the editor and selects a line. Line numbers start at 1. */
function selectLine(field: HTMLTextAreaElement | null, line: number): void {
  const before = field?.value.split('\n', line - 1).map((each) => `${each}\n`);
  const start = before?.join('').length ?? 0;
  field?.focus();
  field?.setSelectionRange(start, field.value.indexOf('\n', start));
}

/** The code editor. Tab indents, and Escape followed by Tab moves the focus out of the editor. */
function CodeField({ source: text, field }: Pick<ReturnType<typeof useStrategy>, 'source' | 'field'>) {
  const isLeaving = useRef(false);
  const onKeyDown = (event: TargetedKeyboardEvent<HTMLTextAreaElement>): void => {
    const { key, shiftKey, ctrlKey, metaKey, currentTarget } = event;
    if (key === 'Enter' && (ctrlKey || metaKey)) currentTarget.form?.requestSubmit();
    if (key === 'Tab' && !shiftKey && !isLeaving.current) {
      event.preventDefault();
      // execCommand is deprecated, but it is the only way to insert text that supports undo.
      document.execCommand('insertText', false, '  ');
    }
    isLeaving.current = key === 'Escape';
  };
  return (
    <textarea
      ref={field}
      aria-label="Strategy code in JavaScript. Tab indents. To leave the editor, press Escape and then Tab."
      rows={12}
      wrap="off"
      spellcheck={false}
      value={text}
      onInput={({ currentTarget }) => (text.value = currentTarget.value)}
      onKeyDown={onKeyDown}
    />
  );
}

function NextGoal({
  challengeIndex: { value: challengeIndex },
  run,
}: Pick<ReturnType<typeof useStrategy>, 'challengeIndex' | 'run'>) {
  const next = CHALLENGES[challengeIndex + 1];
  return next === undefined ? null : (
    <button type="button" onClick={() => void run(challengeIndex + 1)}>
      Try the next goal: {next.title}
    </button>
  );
}

/** The entries of the API reference: the subset of docs/guides/custom-strategies.md that the challenges require. */
const API_REFERENCE = {
  'onRumor(rumor, from)': 'Called for each new rumor. The from argument is undefined if this node published the rumor.',
  'onDuplicate(rumor, from)': 'Called when a neighbor sends a rumor that this node already has.',
  'onMessage(bytes, from)': 'Called when a neighbor sends data with node.sendMessage.',
  'node.send(rumor, peer)': 'Sends a rumor to a neighbor.',
  'node.sendMessage(bytes, peer)': 'Sends up to 1,024 bytes to the strategy running on a neighbor.',
  'node.peers': 'The neighbors of this node. node.randomPeer(except) picks one at random.',
  'node.after(ms, action)': 'Calls action once after a delay. node.every calls it repeatedly.',
  rumor: 'An object with the fields origin, id and text.',
};

/** Displays an error, or the strategy's results compared with the built-in strategies and the lower bounds. */
function ResultView({ outcome, next }: { readonly outcome: EvaluationMessage; readonly next: ComponentChildren }) {
  if (outcome === 'running') return <p>Running…</p>;
  if ('message' in outcome)
    return (
      <>
        <h2 class="failure">
          {outcome.line === undefined ? 'The strategy failed to run' : `Error on line ${outcome.line}`}
        </h2>
        <p>{outcome.message}</p>
        {/SyntaxError/.test(outcome.message) && (
          <p>The editor accepts only plain JavaScript. Remove any imports and type annotations.</p>
        )}
      </>
    );
  const { reports, diagnosis } = outcome;
  return (
    <>
      <h2 class={diagnosis === undefined ? 'done' : ''}>
        {diagnosis === undefined ? '✓ Goal reached' : 'Goal not reached'}
      </h2>
      <CoverageCurves reports={reports} />
      <ResultTable reports={reports} />
      <p class="quiet">
        The built-in tree and mongering strategies are shown for comparison. The dashed line marks the lower bound on
        delivery time.
      </p>
      {diagnosis === undefined && next}
      {diagnosis !== undefined && (
        <>
          <h3>First problem</h3>
          <p>
            {diagnosis.text}{' '}
            {diagnosis.datagrams.length > 0 && 'These packets carried the message to or from the two nodes:'}
          </p>
          <ol>
            {diagnosis.datagrams.map((datagram) => (
              <li key={datagram}>{datagram}</li>
            ))}
          </ol>
        </>
      )}
      <p>
        <CopyButton text={location.href} what="a link to this strategy" /> a link to this strategy. The code does not
        run until the recipient clicks Run.
      </p>
    </>
  );
}

function ResultTable({ reports }: Pick<StrategyEvaluation, 'reports'>) {
  const rows = reports.map((report, index) => {
    const arrived =
      report.residue > 0
        ? `never (${formatPercent(1 - report.residue)} delivered)`
        : formatValue(report.coverage.at(-1)?.ms ?? 0, ' ms');
    return [['yours', 'tree', 'mongering'][index], arrived, formatNumber(packetsPerMessage(report))];
  });
  const [{ lowerBounds, rumors }] = reports;
  const lowerBoundRow = [
    'lower bound',
    formatValue(lowerBounds.ms, ' ms'),
    formatNumber(lowerBounds.payloads / rumors),
  ];
  return (
    <Table columns={['Strategy', 'Time to reach all nodes', 'Packets per message']}>
      {[...rows, lowerBoundRow].map(([name, ...figures], index) => (
        <tr key={name}>
          <th scope="row" class={`strategy-${index}`}>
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
    <svg
      class="chart"
      viewBox={`0 0 ${CHART_SIZE.width} ${CHART_SIZE.height}`}
      role="img"
      aria-label="Delivery coverage over time"
    >
      <CoverageAxes x={x} y={y} />
      <path class="bound" d={`M${x(reports[0].lowerBounds.ms)},${y(0)}V${y(1)}`} />
      {reports.map(({ curve }, index) => (
        <path key={index} class={`curve strategy-${index}`} d={pathOf(curve)} />
      ))}
    </svg>
  );
}
