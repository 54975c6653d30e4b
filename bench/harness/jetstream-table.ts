// Formats the comparison with NATS JetStream for README.md and docs/studies/benchmarks.md.

import { formatNumber } from '../../src/text/format.js';
import { METRICS, NATS_VERSION, WORKLOADS } from '../measurements/jetstream.js';
import type { Results } from './results.js';

/** Returns a Markdown table with its legend, or nothing if the comparison has not been measured. */
export function formatJetStreamTable({ jetstream }: Results): string[] {
  if (jetstream === undefined) return [];
  const cell = (workload: string, { name, unit, isHigherBetter }: (typeof METRICS)[number]): string => {
    const [ratio, ours, theirs] = ['ratio', 'peerster', 'jetstream'].map(
      (suffix) => jetstream.rows[`jetstream.${workload}.${name}.${suffix}`]?.median,
    );
    if (ratio === undefined || ours === undefined || theirs === undefined) return 'not measured';
    const values = `${formatNumber(ours)} vs. ${formatNumber(theirs)}${unit === '/s' ? '' : ` ${unit}`}`;
    // A server's memory can shrink during a burst, and a ratio is then meaningless.
    const text = ours > 0 && theirs > 0 ? `${ratio.toFixed(2)}× (${values})` : values;
    return (isHigherBetter ? theirs > ours : theirs < ours) ? `**${text}**` : text;
  };
  const lines = [
    ['Workload', ...METRICS.map(({ label }) => label)],
    ['---', ...METRICS.map(() => '---')],
    ...WORKLOADS.map(({ name, label }) => [label, ...METRICS.map((metric) => cell(name, metric))]),
  ];
  return [
    lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n'),
    `Each cell shows Peerster ÷ JetStream, followed by both values. **JetStream wins the cells in bold.**
Measured with nats-server ${NATS_VERSION} on: ${jetstream.environment}.`,
  ];
}
