/** What one run of a job found: numbers by name. */
export type Figures = Readonly<Record<string, number>>;

/** One thing to run; in a round the jobs of a measurement run one after another. */
export interface Job {
  readonly name: string;
  /** It sends no datagrams: those that the kernel loses meanwhile are others'. */
  readonly hasNoDatagrams?: true;
  run(): Promise<Figures>;
}

/** The figures of one round, by job. */
export type Round = Readonly<Record<string, Figures>>;

/** One line of the report: a number out of every round. */
export interface Row {
  /** Also the key of its threshold. */
  readonly id: string;
  readonly about: string;
  /** `×` for a ratio. */
  readonly unit: string;
  value(round: Round): number;
}

/** Things that are compared with one another, and therefore run side by side in every round. */
export interface Measurement {
  readonly name: string;
  readonly about: string;
  readonly repetitions: number;
  /** What this machine lacks for it; undefined: nothing. */
  readonly lacks?: () => string | undefined;
  readonly jobs: readonly Job[];
  readonly rows: readonly Row[];
}

/** A figure of a job in a round. Throws where the job has not told it: a misspelt name must not become NaN. */
export function figure(round: Round, job: string, name: string): number {
  const value = round[job]?.[name];
  if (value === undefined) throw new Error(`job ${job} told no figure ${name}`);
  return value;
}

/** A line with a figure as a job tells it. */
export function figureRow(
  id: string,
  about: string,
  unit: string,
  [job, name]: readonly [job: string, name: string],
): Row {
  return { id, about, unit, value: (round) => figure(round, job, name) };
}

/** What takes a second or two runs three times in a round: a shared machine may be half as fast again in one second as in the next. */
const TURNS = ['', '.2', '.3'];

/** These jobs one after another, and again twice. Rows of single figures have those of the first turn. */
export function byTurns(...jobs: readonly Job[]): Job[] {
  return TURNS.flatMap((turn) => jobs.map((job) => ({ ...job, name: job.name + turn })));
}

/** As `ratioRow`, of the sums over all turns. */
export function ratioOfTurns(
  id: string,
  about: string,
  name: string,
  [job, yardstick]: readonly [job: string, yardstick: string],
): Row {
  const sum = (round: Round, of: string): number =>
    TURNS.reduce((all, turn) => all + figure(round, of + turn, name), 0);
  return {
    id,
    about: `${about}, over three turns`,
    unit: '×',
    value: (round) => sum(round, job) / sum(round, yardstick),
  };
}

/** One that says how many times as large a figure of a job is as that of its yardstick. */
export function ratioRow(
  id: string,
  about: string,
  name: string,
  [job, yardstick]: readonly [job: string, yardstick: string],
): Row {
  return { id, about, unit: '×', value: (round) => figure(round, job, name) / figure(round, yardstick, name) };
}
