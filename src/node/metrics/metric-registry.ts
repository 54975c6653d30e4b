// A thin wrapper around prom-client for defining Prometheus metrics.

import { Counter, Gauge, Histogram, Registry } from 'prom-client';

/** One value of a metric, with its labels. */
export interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

type SampleReader = () => number | readonly Sample[];

interface MetricDescription {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

/**
 * The Prometheus metrics of a process. Most metrics are read at scrape time from counters that the program already
 * maintains.
 */
export class MetricRegistry {
  readonly registry = new Registry();
  private pending: Promise<string> | undefined;

  get contentType(): string {
    return this.registry.contentType;
  }

  /**
   * Renders all metrics in the Prometheus text format. Concurrent calls share one result, which bounds the cost of
   * frequent scrapes.
   */
  format(): Promise<string> {
    this.pending ??= this.registry.metrics().finally(() => (this.pending = undefined));
    return this.pending;
  }

  /** Registers a counter whose value is obtained from `read` at scrape time. */
  counter(description: MetricDescription, read: SampleReader): void {
    void new Counter({ ...this.configure(description), collect: collectorOf(read) });
  }

  /** Registers a gauge whose value is obtained from `read` at scrape time. */
  gauge(description: MetricDescription, read: SampleReader): void {
    void new Gauge({ ...this.configure(description), collect: collectorOf(read) });
  }

  /** Registers a counter and returns a function that increments the counter. */
  manualCounter(description: MetricDescription): (labels?: Sample['labels'], by?: number) => void {
    const counter = new Counter(this.configure(description));
    return (labels = {}, by = 1) => counter.inc(labels, by);
  }

  /**
   * Registers a histogram of durations and returns a function that records one duration. The durations and the upper
   * bounds in `buckets` are in seconds.
   */
  durationHistogram(
    description: MetricDescription & { readonly buckets: readonly number[] },
  ): (seconds: number, labels?: Sample['labels']) => void {
    const histogram = new Histogram({ ...this.configure(description), buckets: [...description.buckets] });
    return (seconds, labels = {}) => histogram.observe(labels, seconds);
  }

  /** Builds prom-client options that add a metric to this registry instead of to the process-wide default registry. */
  private configure({ name, help, labelNames = [] }: MetricDescription) {
    return { name, help, labelNames: [...labelNames], registers: [this.registry] };
  }
}

/** Returns a prom-client `collect` callback that replaces all samples of a metric with the result of `read`. */
function collectorOf(read: SampleReader): (this: Counter | Gauge) => void {
  return function () {
    const samples = read();
    this.reset();
    for (const { labels = {}, value } of typeof samples === 'number' ? [{ value: samples }] : samples)
      this.inc(labels, value);
  };
}
