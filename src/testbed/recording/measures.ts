// What dissemination strategies record by `node.record`. The latest values of each node are kept, and what these were at equal steps since the end of the warm-up: so
// memory is bounded however often a strategy records. Each step divides the next longer one, so that runs of any length have times in common.
import type { NodeStateChange } from '../engines/network-observer.js';
import type { Time } from '../engines/time.js';
import { type Distribution, distribution } from './statistics.js';

/** What all nodes had recorded at a time in ms: by node, the value of each measure. */
export interface MeasureSample {
  readonly ms: number;
  readonly values: ReadonlyMap<string, Readonly<Record<string, number>>>;
}

/** A measure in a run: its values at the end, of each node that is up and has one, and how these were distributed over time. */
export interface MeasureReport {
  readonly values: readonly number[];
  readonly curve: readonly (Pick<MeasureSample, 'ms'> & Partial<Distribution>)[];
}

/** Samples of a run, of which 40 are left when the step grows; nodes in all of them together; names, which a strategy might make up as it goes. */
const [MOST_SAMPLES, MOST_ENTRIES, MOST_MEASURES] = [200, 500_000, 32];

/** Columns of the table of samples, before those of the measures. */
export const SAMPLE_COLUMNS = ['seed', 'engine', 'strategy', 'time_ms', 'node'];

export class RecordedMeasures {
  private readonly names = new Set<string>();
  private readonly latest = new Map<string, Readonly<Record<string, number>>>();
  /** Those of nodes that are down, and may come back with what they held. */
  private readonly resting = new Map<string, Readonly<Record<string, number>>>();
  private taken: MeasureSample[] = [];
  private step = 1;
  private clock: { readonly time: Time; readonly began: number } | undefined;

  /** Begins new samples. The latest values stay. */
  restart(time: Time): void {
    this.clock = { time, began: time.now };
    [this.taken, this.step] = [[], 1];
  }

  /** Throws TypeError for what is no number, and for a name that can be no column. */
  readonly record = (node: string, name: string, value: number): void => {
    if (!Number.isFinite(value))
      throw new TypeError(`node.record: invalid value ${value} for metric "${name}": must be a finite number`);
    const isColumn = /^[a-z]\w*$/i.test(name) && !SAMPLE_COLUMNS.includes(name);
    if (!this.names.has(name) && (!isColumn || this.names.size === MOST_MEASURES))
      throw new TypeError(
        `cannot record metric "${name}": at most ${MOST_MEASURES} metrics are allowed, and a name must start with a letter, contain only letters, digits and underscores, and not be one of ${SAMPLE_COLUMNS.join(', ')}`,
      );
    this.samples(0);
    this.names.add(name);
    this.latest.set(node, { ...this.latest.get(node), [name]: value });
  };

  /** A node that is down has no values. One that comes back with its memory has those of before. */
  onNodeChange(node: string, change: NodeStateChange): void {
    const values = this.latest.get(node) ?? this.resting.get(node);
    if (values === undefined || !/^(?:crashed|removed|restarted|restarted-without-state)$/.test(change)) return;
    this.samples(0);
    for (const each of [this.latest, this.resting]) each.delete(node);
    if (change === 'crashed') this.resting.set(node, values);
    if (change === 'restarted') this.latest.set(node, values);
  }

  report(): Readonly<Record<string, MeasureReport>> {
    const valuesOf = (name: string, nodes: MeasureSample['values']) =>
      [...nodes.values()].flatMap((of) => of[name] ?? []);
    const curveOf = (name: string) =>
      this.samples().map(({ ms, values }) => ({ ms, ...distribution(valuesOf(name, values)) }));
    return Object.fromEntries(
      [...this.names].map((name) => [name, { values: valuesOf(name, this.latest), curve: curveOf(name) }]),
    );
  }

  /** Takes those that are due: the values have held until now. `ms`: so long after now counts as passed. */
  samples(ms = 1): readonly MeasureSample[] {
    const passed = this.clock === undefined ? 0 : this.clock.time.now - this.clock.began + ms;
    const most = Math.min(MOST_SAMPLES, MOST_ENTRIES / this.latest.size);
    let values: MeasureSample['values'] | undefined;
    while (this.taken.length * this.step < passed)
      if (this.taken.length <= most)
        this.taken.push({ ms: this.taken.length * this.step, values: (values ??= new Map(this.latest)) });
      else {
        this.step *= String(this.step).startsWith('1') ? 2 : 5; // 1, 2, 10, 20, 100
        this.taken = this.taken.filter((sample) => sample.ms % this.step === 0);
      }
    return this.taken;
  }
}
