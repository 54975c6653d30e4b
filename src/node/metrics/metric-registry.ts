import { Counter, Gauge, Histogram, Registry } from 'prom-client';

/** A value with its labels. */
export interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

type Read = () => number | readonly Sample[];

interface MetricDescription {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

/** The metrics of a program, for Prometheus. Most are read from what the program counts anyway, and only when somebody asks. */
export class MetricRegistry {
  readonly registry = new Registry();
  private pending: Promise<string> | undefined;

  get contentType(): string {
    return this.registry.contentType;
  }

  /** The metrics as text. Callers that come at once share one answer: who asks often costs no more. */
  format(): Promise<string> {
    this.pending ??= this.registry.metrics().finally(() => (this.pending = undefined));
    return this.pending;
  }

  /** A number that only grows, read by `read`. */
  counter(description: MetricDescription, read: Read): void {
    void new Counter({ ...this.configure(description), collect: collectorOf(read) });
  }

  /** A number that goes up and down, read by `read`. */
  gauge(description: MetricDescription, read: Read): void {
    void new Gauge({ ...this.configure(description), collect: collectorOf(read) });
  }

  /** A number that only grows, counted by calls of the function that is returned. */
  events(description: MetricDescription): (labels?: Sample['labels'], by?: number) => void {
    const counter = new Counter(this.configure(description));
    return (labels = {}, by = 1) => counter.inc(labels, by);
  }

  /** A histogram of durations in seconds; the function that is returned adds one. `buckets`: upper bounds. */
  durations(
    description: MetricDescription & { readonly buckets: readonly number[] },
  ): (seconds: number, labels?: Sample['labels']) => void {
    const histogram = new Histogram({ ...this.configure(description), buckets: [...description.buckets] });
    return (seconds, labels = {}) => histogram.observe(labels, seconds);
  }

  /** The library's own registry, which all programs in a process share, is left out. */
  private configure({ name, help, labelNames = [] }: MetricDescription) {
    return { name, help, labelNames: [...labelNames], registers: [this.registry] };
  }
}

/** Takes what `read` returns for all that a metric has. */
function collectorOf(read: Read): (this: Counter | Gauge) => void {
  return function () {
    const samples = read();
    this.reset();
    for (const { labels = {}, value } of typeof samples === 'number' ? [{ value: samples }] : samples)
      this.inc(labels, value);
  };
}
