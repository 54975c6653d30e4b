/** A metric as Prometheus reads it. */
export interface ReadMetric {
  readonly type: string;
  readonly help: string;
  /** By name and labels, as they are written. */
  readonly samples: ReadonlyMap<string, number>;
}

const HEADER = /^# (HELP|TYPE) ([a-z][a-z0-9_]*) (.+)$/;
const SAMPLE = /^([a-z][a-z0-9_]*)(\{[^}]*\})? (\S+)$/;
const LABELS = /^\{([a-z_]+="(?:[^"\\\n]|\\[\\"n])*",?)*\}$/;
const ENDINGS = ['_bucket', '_sum', '_count'];

/**
 * Reads Prometheus' text format, version 0.0.4, and throws for what breaks it or its conventions: a metric that comes twice, has no help or no type,
 * a counter without `_total`, a gauge with it, and buckets that do not add up.
 */
export function readExposition(text: string): ReadonlyMap<string, ReadMetric> {
  const metrics = new Map<string, { type: string; help: string; samples: Map<string, number> }>();
  if (!text.endsWith('\n')) throw new Error('the last line does not end');
  for (const line of text.split('\n').filter((each) => each !== '')) {
    const [, keyword, named, rest] = HEADER.exec(line) ?? [];
    if (keyword === 'HELP') {
      if (metrics.has(named as string)) throw new Error(`${named} comes twice`);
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
    throw new Error(`no sample: ${line}`);
  const ending = ENDINGS.find((each) => name.endsWith(each)) ?? '';
  const metric = metrics.get(name) ?? metrics.get(name.slice(0, name.length - ending.length));
  if (metric === undefined) throw new Error(`${name} has no header`);
  if (metric.samples.has(name + labels)) throw new Error(`${name}${labels} comes twice`);
  metric.samples.set(name + labels, number);
}

function checkMetric(name: string, { type, samples }: ReadMetric): void {
  if (!['counter', 'gauge', 'histogram', 'summary'].includes(type)) throw new Error(`${name} is of the type "${type}"`);
  if ((type === 'counter') !== name.endsWith('_total')) throw new Error(`${name} is a ${type}`);
  if (type !== 'histogram') return;
  let [series, last] = ['', 0];
  for (const [key, value] of samples) {
    if (!key.startsWith(`${name}_bucket`)) continue;
    const rest = key.replace(/le="[^"]*",?/, '');
    if (rest === series && value < last) throw new Error(`${key} is less than the bucket before it`);
    [series, last] = [rest, value];
  }
}

/** The value of a sample: its name, and labels in any order. Undefined if there is none. */
export function valueOf(
  metrics: ReadonlyMap<string, ReadMetric>,
  name: string,
  labels: Readonly<Record<string, string>> = {},
): number | undefined {
  const wanted = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  const all = [...metrics.values()].flatMap(({ samples }) => [...samples]);
  return all.find(
    ([key]) => (key === name || key.startsWith(`${name}{`)) && wanted.every((pair) => key.includes(pair)),
  )?.[1];
}

/** The series of Peerster and its API: those of the process come and go with what it does. */
export function countSeries(metrics: ReadonlyMap<string, ReadMetric>): number {
  return [...metrics].reduce(
    (sum, [name, { samples }]) => sum + (/^(peerster|grpc)_/.test(name) ? samples.size : 0),
    0,
  );
}
