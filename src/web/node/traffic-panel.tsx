// The Traffic and Version vector cards of the node view.

import { useSignal } from '@preact/signals';
import { Activity, ListOrdered } from 'lucide-preact';
import { formatCount, formatNumber } from '../../text/format.js';
import { OriginFormatter, originOf } from '../../text/origin.js';
import { createScale } from '../ui/chart.js';
import { Badge, Card } from '../ui/components.js';
import { matchesFilter, SearchField, Table } from '../ui/controls.js';
import { formatDuration, formatMessageId, shortenName } from '../ui/text.js';
import { isVirtualAddress, type PanelProps } from './node-session.js';
import { type Counter, compareNames, type NodeStatus, ratesOf, type Sample } from './status.js';

/** Minimum time span of a chart, in milliseconds. */
const MIN_SPAN_MS = 30_000;
/** Size of a chart's coordinate system, which is stretched to the size of the element. */
const CHART = { width: 240, height: 40 };

/** Charts of the node's message and packet rates since the page was opened. */
export function TrafficCard({ session: { isStale }, status: { samples, info } }: PanelProps) {
  const span = Math.max(MIN_SPAN_MS, (samples.at(-1)?.uptime ?? 0) - (samples[0]?.uptime ?? 0));
  const isVirtual = isVirtualAddress(info.gossipAddress);
  const period = <span class="node-note">{`Last ${formatDuration(span)}${isVirtual ? ', virtual' : ''}`}</span>;
  return (
    <Card title="Traffic" icon={Activity} actions={period}>
      <RateChart label="Messages" counter="messages" samples={samples} span={span} isStale={isStale} />
      <RateChart label="Packets received" counter="packetsIn" samples={samples} span={span} isStale={isStale} />
      <RateChart label="Packets sent" counter="packetsOut" samples={samples} span={span} isStale={isStale} />
      {info.backlogCount > 0 && (
        <p class="node-note">{`Backlog: ${formatCount(info.backlogCount, 'message')} that no reachable peer has`}</p>
      )}
      {isVirtual && samples.length < 2 && <p class="node-note">Rates appear while the network's clock is running.</p>}
    </Card>
  );
}

interface RateChartProps {
  readonly label: string;
  readonly counter: Counter;
  readonly samples: readonly Sample[];
  /** The time that the chart covers, in milliseconds. */
  readonly span: number;
  /** Whether the samples are out of date, in which case the current rate is unknown. */
  readonly isStale: boolean;
}

function RateChart({ label, counter, samples, span, isStale }: RateChartProps) {
  const { width, height } = CHART;
  const newest = samples.at(-1) as Sample;
  const rates = ratesOf(samples, counter);
  const [current, peak] = [rates.at(-1), Math.max(0, ...rates)];
  const [x, y] = [createScale(span, width, 0), createScale(peak, height - 1, 2)];
  // A rate is plotted at the end of its interval. The first rate also covers the start of its interval.
  const points = samples.map(({ uptime }, index) => [x(newest.uptime - uptime), y(rates[index - 1] ?? rates[0] ?? 0)]);
  const line = `M${points.join('L')}`;
  return (
    <div class="rate">
      <span>{label}</span>
      <b>{current === undefined || isStale ? '–' : formatRate(current)}</b>
      <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
        <path class="rate-area" d={`${line}V${height}H${points[0]?.[0]}Z`} />
        <path class="rate-line" d={line} />
      </svg>
      <span class="node-note">{formatNumber(newest[counter])} in total</span>
      <span class="node-note">{current !== undefined && `Peak ${formatRate(peak)}`}</span>
    </div>
  );
}

function formatRate(rate: number): string {
  return `${formatNumber(rate >= 1 ? Number(rate.toFixed(1)) : Number(rate.toPrecision(1)))}/s`;
}

/** Maximum number of origins to display. The user can find the others with the filter. */
const MAX_DISPLAYED_ORIGINS = 6;

/** The ID up to which the node has every message of each origin. Stalled origins come first. */
export function VersionVectorCard({ status: { vector, info } }: { readonly status: NodeStatus }) {
  const filter = useSignal('');
  const stalled = new Set(info.stalls.map(({ origin }) => origin));
  // An origin that has restarted has one entry per epoch. The last entry belongs to its latest epoch.
  const latest = [...new Map(vector.map((entry) => [entry.origin, entry])).values()];
  const origins = new OriginFormatter(vector.map(originOf));
  const found = latest
    .filter(({ origin }) => matchesFilter(origin, filter.value))
    .sort((a, b) => Number(stalled.has(b.origin)) - Number(stalled.has(a.origin)) || compareNames(a.origin, b.origin));
  const count = <span class="node-note">{formatCount(latest.length, 'origin')}</span>;
  return (
    <Card title="Version vector" icon={ListOrdered} actions={count}>
      {(latest.length > MAX_DISPLAYED_ORIGINS || filter.value !== '') && (
        <SearchField label="Filter origins" text={filter} />
      )}
      {found.length === 0 ? (
        <p class="quiet">{latest.length === 0 ? 'This node has no public messages yet.' : 'No origin matches.'}</p>
      ) : (
        <Table columns={['Origin', 'Complete up to']} more={found.length - MAX_DISPLAYED_ORIGINS}>
          {found.slice(0, MAX_DISPLAYED_ORIGINS).map(({ origin, epoch, lastId }) => (
            <tr key={origin}>
              <th scope="row">
                <bdi title={origin}>{shortenName(origin)}</bdi>{' '}
                {stalled.has(origin) && <Badge tone="warn">Stuck</Badge>}
              </th>
              <td>
                {lastId === 0 ? 'None' : <code>{formatMessageId(originOf({ origin, epoch }), lastId, origins)}</code>}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}
