// Collects the custom metrics that dissemination strategies report with `node.record`.
//
// The collector keeps each node's latest values, and samples them at a fixed interval starting at the end of the
// warm-up. When there are too many samples, the interval grows, so memory use stays bounded no matter how often a
// strategy records values. Each new interval is a multiple of the previous one, so runs of different lengths can be
// compared at the same sample times.
import type { NodeStateChange } from '../engines/network-observer.js';
import type { Time } from '../engines/time.js';
import { type Distribution, distribution } from './statistics.js';

/** A snapshot of all custom metrics at time `ms`. The values are indexed by node name and then by metric name. */
export interface CustomMetricSample {
  readonly ms: number;
  readonly values: ReadonlyMap<string, Readonly<Record<string, number>>>;
}

/**
 * The results for one custom metric: the final value at each running node, and the distribution of the values over
 * time.
 */
export interface CustomMetricReport {
  readonly values: readonly number[];
  readonly curve: readonly (Pick<CustomMetricSample, 'ms'> & Partial<Distribution>)[];
}

/** Target number of samples per run. At least a fifth of the samples remain when the interval grows. */
const MAX_SAMPLES = 200;
/** Maximum number of node entries across all samples of a run. */
const MAX_ENTRIES = 500_000;
/** Maximum number of metric names, in case a strategy generates names dynamically. */
const MAX_METRICS = 32;

/** The fixed columns of the sample table, which precede one column per metric. */
export const SAMPLE_COLUMNS = ['seed', 'engine', 'strategy', 'time_ms', 'node'];

export class CustomMetricCollector {
  private readonly names = new Set<string>();
  private readonly latest = new Map<string, Readonly<Record<string, number>>>();
  /** The last values of crashed nodes, which are restored if a node restarts with its state. */
  private readonly crashed = new Map<string, Readonly<Record<string, number>>>();
  private taken: CustomMetricSample[] = [];
  private step = 1;
  private clock: { readonly time: Time; readonly startedAt: number } | undefined;

  /** Discards the samples and starts sampling from the current time. The latest values are kept. */
  restart(time: Time): void {
    this.clock = { time, startedAt: time.now };
    [this.taken, this.step] = [[], 1];
  }

  /**
   * Sets a node's value for a metric. Throws a TypeError if the value is not finite, the name is invalid, or there are
   * too many metrics.
   */
  readonly record = (node: string, name: string, value: number): void => {
    if (!Number.isFinite(value))
      throw new TypeError(`node.record: invalid value ${value} for metric "${name}": must be a finite number`);
    const isColumn = /^[a-z]\w*$/i.test(name) && !SAMPLE_COLUMNS.includes(name) && !(name in Object.prototype);
    if (!this.names.has(name) && (!isColumn || this.names.size === MAX_METRICS))
      throw new TypeError(
        `cannot record metric "${name}": invalid name or more than ${MAX_METRICS} metrics. Names must start with a letter and contain only letters, digits and underscores. These names are reserved: ${SAMPLE_COLUMNS.join(', ')} and the properties of Object.prototype`,
      );
    this.samples(0);
    this.names.add(name);
    this.latest.set(node, { ...this.latest.get(node), [name]: value });
  };

  /** Removes a node's values when the node goes down, and restores them if the node restarts with its state. */
  onNodeChange(node: string, change: NodeStateChange): void {
    const values = this.latest.get(node) ?? this.crashed.get(node);
    if (values === undefined || !/^(?:crashed|removed|restarted|restarted-without-state)$/.test(change)) return;
    this.samples(0);
    for (const each of [this.latest, this.crashed]) each.delete(node);
    if (change === 'crashed') this.crashed.set(node, values);
    if (change === 'restarted') this.latest.set(node, values);
  }

  report(): Readonly<Record<string, CustomMetricReport>> {
    const valuesOf = (name: string, nodes: CustomMetricSample['values']) =>
      [...nodes.values()].flatMap((of) => of[name] ?? []);
    const curveOf = (name: string) =>
      this.samples().map(({ ms, values }) => ({ ms, ...distribution(valuesOf(name, values)) }));
    return Object.fromEntries(
      [...this.names].map((name) => [name, { values: valuesOf(name, this.latest), curve: curveOf(name) }]),
    );
  }

  /**
   * Takes any samples that are due and returns all samples.
   *
   * @param ms Samples are taken for all times before the current time plus this many milliseconds. Pass 0 to exclude
   *   the current time.
   */
  samples(ms = 1): readonly CustomMetricSample[] {
    const elapsed = this.clock === undefined ? 0 : this.clock.time.now - this.clock.startedAt + ms;
    const maxSamples = Math.min(MAX_SAMPLES, MAX_ENTRIES / this.latest.size);
    let values: CustomMetricSample['values'] | undefined;
    while (this.taken.length * this.step < elapsed)
      if (this.taken.length <= maxSamples)
        this.taken.push({ ms: this.taken.length * this.step, values: (values ??= new Map(this.latest)) });
      else {
        this.step *= String(this.step).startsWith('1') ? 2 : 5; // The interval grows as 1, 2, 10, 20, 100 and so on.
        this.taken = this.taken.filter((sample) => sample.ms % this.step === 0);
      }
    return this.taken;
  }
}
