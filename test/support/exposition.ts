// A strict parser for the Prometheus text exposition format, used to test the metrics endpoints.

/** A parsed Prometheus metric family. */
export interface ParsedMetric {
  readonly type: string;
  readonly help: string;
  /** Sample values, keyed by the name and labels exactly as they appear in the text. */
  readonly samples: ReadonlyMap<string, number>;
}

const HEADER = /^# (HELP|TYPE) ([a-z][a-z0-9_]*) (.+)$/;
const SAMPLE = /^([a-z][a-z0-9_]*)(\{[^}]*\})? (\S+)$/;
const LABELS = /^\{([a-z_]+="(?:[^"\\\n]|\\[\\"n])*",?)*\}$/;
const SUFFIXES = ['_bucket', '_sum', '_count'];

/**
 * Parses the Prometheus text format, version 0.0.4.
 *
 * @throws If the text violates the format or its conventions: a duplicate metric, a missing HELP or TYPE line, a
 *   counter without the `_total` suffix, another type with that suffix, or histogram buckets that are not cumulative.
 */
export function readExposition(text: string): ReadonlyMap<string, ParsedMetric> {
  const metrics = new Map<string, { type: string; help: string; samples: Map<string, number> }>();
  if (!text.endsWith('\n')) throw new Error('missing newline at the end');
  for (const line of text.split('\n').filter((each) => each !== '')) {
    const [, keyword, named, rest] = HEADER.exec(line) ?? [];
    if (keyword === 'HELP') {
      if (metrics.has(named as string)) throw new Error(`duplicate metric ${named}`);
      metrics.set(named as string, { help: rest as string, type: '', samples: new Map() });
    } else if (keyword === 'TYPE') (metrics.get(named as string) as { type: string }).type = rest as string;
    else readSample(line, metrics);
  }
  for (const [name, metric] of metrics) checkMetric(name, metric);
  return metrics;
}

function readSample(line: string, metrics: ReadonlyMap<string, { samples: Map<string, number> }>): void {
  const [, name = '', labels = '', value = ''] = SAMPLE.exec(line) ?? [];
  const number = value === '+Inf' ? Number.POSITIVE_INFINITY : Number(value);
  if (name === '' || (labels !== '' && !LABELS.test(labels)) || (Number.isNaN(number) && !/^nan$/i.test(value)))
    throw new Error(`invalid sample: ${line}`);
  const suffix = SUFFIXES.find((each) => name.endsWith(each)) ?? '';
  const metric = metrics.get(name) ?? metrics.get(name.slice(0, name.length - suffix.length));
  if (metric === undefined) throw new Error(`${name} has no header`);
  if (metric.samples.has(name + labels)) throw new Error(`duplicate sample ${name}${labels}`);
  metric.samples.set(name + labels, number);
}

function checkMetric(name: string, { type, samples }: ParsedMetric): void {
  if (!['counter', 'gauge', 'histogram', 'summary'].includes(type))
    throw new Error(`${name} has the unknown type "${type}"`);
  if ((type === 'counter') !== name.endsWith('_total'))
    throw new Error(`${name} is a ${type}, but exactly the counters must end in _total`);
  if (type !== 'histogram') return;
  let [series, last] = ['', 0];
  for (const [key, value] of samples) {
    if (!key.startsWith(`${name}_bucket`)) continue;
    const rest = key.replace(/le="[^"]*",?/, '');
    if (rest === series && value < last) throw new Error(`${key} is less than the bucket before it`);
    [series, last] = [rest, value];
  }
}

/**
 * Returns the value of the first sample that has the given name and labels, or undefined if there is no such sample.
 */
export function valueOf(
  metrics: ReadonlyMap<string, ParsedMetric>,
  name: string,
  labels: Readonly<Record<string, string>> = {},
): number | undefined {
  const wanted = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  const all = [...metrics.values()].flatMap(({ samples }) => [...samples]);
  return all.find(
    ([key]) => (key === name || key.startsWith(`${name}{`)) && wanted.every((pair) => key.includes(pair)),
  )?.[1];
}

/**
 * Counts the `peerster_` and `grpc_` time series. Process metrics are excluded because their number varies over time.
 */
export function countSeries(metrics: ReadonlyMap<string, ParsedMetric>): number {
  return [...metrics].reduce(
    (sum, [name, { samples }]) => sum + (/^(peerster|grpc)_/.test(name) ? samples.size : 0),
    0,
  );
}
