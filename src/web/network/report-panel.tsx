// The Report panel, which displays a network's outcome so far and compares its metrics with their lower bounds.

import { ClipboardCheck } from 'lucide-preact';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { NetworkEngine, type NetworkReport, Outcome } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatPercent } from '../../text/format.js';
import { Callout, LoadingState } from '../ui/components.js';
import { CommandError, Details, Table } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { formatTime } from '../ui/text.js';
import { ShareRun } from './replay-view.js';
import type { NetworkSession } from './session.js';

/** Polling interval while the report is open, in milliseconds. */
const POLL_INTERVAL_MS = 2_000;

const OUTCOMES: Readonly<Record<Outcome, string>> = {
  [Outcome.UNSPECIFIED]: 'Unknown',
  [Outcome.PASS]: 'No assertion has failed, and no node has violated the protocol',
  [Outcome.FAIL]: 'Failed',
  [Outcome.INVALID]: 'Invalid: the machine was overloaded, or the run lacks the evidence to pass',
};

const OUTCOME_TONES = {
  [Outcome.UNSPECIFIED]: 'info',
  [Outcome.PASS]: 'good',
  [Outcome.FAIL]: 'bad',
  [Outcome.INVALID]: 'warn',
} as const;

/** Collapsible panel with the network's report and the controls for sharing the run. Polls only while open. */
export function ReportPanel({ session }: { readonly session: NetworkSession }) {
  return (
    <Details
      title={
        <h2>
          <ClipboardCheck />
          Report
        </h2>
      }
    >
      <Report session={session} />
      {session.model.info.value?.engine === NetworkEngine.EMULATED && <ShareRun session={session} />}
    </Details>
  );
}

function Report({ session: { api, name: network, model } }: { readonly session: NetworkSession }) {
  const { response, error } = usePoll(
    (signal) => api.networks.getReport({ network }, { signal }),
    POLL_INTERVAL_MS,
    network,
  );
  const { report, result } = response.value ?? {};
  const rows = report === undefined ? [] : toRows(report);
  return (
    <>
      <CommandError of={{ error }} />
      {response.value === undefined && error.value === '' && <LoadingState>Loading the report…</LoadingState>}
      {!model.isLive && (
        <p class="quiet">The report covers the whole run, including what happens after the displayed time.</p>
      )}
      {result !== undefined && (
        <Callout tone={OUTCOME_TONES[result.outcome]}>
          {OUTCOMES[result.outcome]}
          {result.outcome === Outcome.PASS && !model.hasEnded && ' so far'}.
          {result.reasons.map((reason) => (
            <p key={reason}>{reason}</p>
          ))}
        </Callout>
      )}
      {report !== undefined && rows.length === 0 && !model.hasEnded && (
        <p class="quiet">Send a message to see delivery metrics.</p>
      )}
      {rows.length > 0 && (
        <Table columns={['All messages', 'Current', 'Lower bound']}>
          {rows.map(({ name, value, bound }) => (
            <tr key={name}>
              <td>{name}</td>
              <td>{value}</td>
              <td>{bound}</td>
            </tr>
          ))}
        </Table>
      )}
    </>
  );
}

/** A metric with its theoretical lower bound, which no dissemination strategy can beat. */
interface ReportRow {
  readonly name: string;
  readonly value: string;
  /** The formatted lower bound, or an empty string if the metric has none. */
  readonly bound: string;
}

/** Returns the key metrics of a report, or an empty array if no rumor has been published. */
function toRows(report: NetworkReport): readonly ReportRow[] {
  const { rumorCount, residue, maxHops, lowerBoundHops, lowerBoundTime, lostPacketCount } = report;
  if (rumorCount === 0n) return [];
  return [
    { name: 'Delivered', value: formatPercent(1 - residue), bound: '' },
    timeRow(report, 0.5, 'Time to 50% coverage'),
    timeRow(report, 0.95, 'Time to 95% coverage'),
    { ...timeRow(report, 1, 'Time to 100% coverage'), bound: formatTime(fromDuration(lowerBoundTime)) },
    { name: 'Max hops', value: String(maxHops), bound: String(lowerBoundHops) },
    { ...costRow('Rumors per delivery', report.rumorsPerDelivery, 2), bound: '1' },
    costRow('Packets per delivery', report.packetsPerDelivery, 1),
    costRow('Bytes per delivery, with headers', report.bytesWithHeadersPerDelivery, 0),
    costRow('Max packets per node', Number(report.maxPacketsPerNode), 0),
    { name: 'Packets lost', value: lostPacketCount.toLocaleString('en'), bound: '' },
  ];
}

function timeRow({ coverage }: NetworkReport, fraction: number, name: string): ReportRow {
  const reached = coverage.find((time) => time.fraction === fraction)?.time;
  const ms = reached && fromDuration(reached);
  return { name, value: ms === undefined ? 'not yet' : formatTime(ms), bound: '' };
}

function costRow(name: string, cost: number, digits: number): ReportRow {
  const value = cost.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
  return { name, value: Number.isFinite(cost) ? value : 'not yet', bound: '' };
}
