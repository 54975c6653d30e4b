// Reads a grading file, as docs/grading-file.md describes it. Its shapes have the sentences for that page.
import { posix } from 'node:path';
import { isMap, type Node } from 'yaml';
import type { ScenarioProblem } from '../../testbed/scenario/checks/problem.js';
import { COURSES_BY_YEAR, type CourseYear } from '../../testbed/scenario/courses/years.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import { type Incremental, runToCompletion } from '../../testbed/scenario/topology/incremental.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../testbed/scenario/traffic-requirements.js';
import { parseNetworkFile, readNetwork } from '../../testbed/scenario/yaml/network-file.js';
import { profile } from '../../testbed/scenario/yaml/parts/names.js';
import { type Field, listOf, record, transform, withShorthand } from '../../testbed/scenario/yaml/shape/compounds.js';
import { bool, integer, number, scalar, text } from '../../testbed/scenario/yaml/shape/scalars.js';
import type { ParseContext, Shape, TextFile } from '../../testbed/scenario/yaml/shape/shape.js';
import { readYamlFile, YamlFileError } from '../../testbed/scenario/yaml/yaml-file.js';
import { describeRequirement, REQUIREMENTS, requirementsNamed } from '../conformance/checks/all.js';
import { CHAPTERS, type Requirement, SECTIONS } from '../conformance/requirement.js';

/** What submissions are graded by: the content of a grading file. */
export interface Grading {
  readonly name: string;
  /** `--profile` of `peerster conform`; undefined: either year is right, with timeouts of 1 s. */
  readonly year: CourseYear | undefined;
  readonly networks: readonly GradedNetwork[];
  /** Undefined: `peerster conform` is not run. */
  readonly conformance: GradedConformance | undefined;
  /** Points of their own for requirements (`G5`) and sections (`G`), whatever shows that they are broken: a network or `conformance`. */
  readonly requirements: Readonly<Partial<Record<string, number>>>;
  /** Requirements that count even where most of a class break them. */
  readonly required: ReadonlySet<Requirement>;
  /** A failure that many have in the same words costs them their points. */
  readonly penalizeSharedFailures: boolean;
  /** Totals are rounded to a multiple of this, a half upward. */
  readonly rounding: number;
  /** What no total exceeds; all points together unless the file says less. */
  readonly maxPoints: number;
  /** Of every submission, where the teacher has given them. */
  readonly commands?: GivenCommands;
  /** Of single students. */
  readonly programs: readonly (GivenCommands & { readonly student: string })[];
}

/** Commands for the shell that a teacher gives in place of those that a recipe finds. */
export interface GivenCommands {
  readonly build?: string | undefined;
  readonly node?: string | undefined;
  readonly client?: string | undefined;
  /** How its nodes are connected, by the year of the course; undefined: as 2018 and 2019. */
  readonly interface?: 'http';
}

/** The commands of a submission: its own, or else those of the whole class. */
export function commandsOf({ commands = {}, programs, year }: Grading, submission: string): GivenCommands {
  const { student: _, ...own } = programs.find(({ student }) => isOf(student, submission)) ?? {
    student: '',
    ...commands,
  };
  const isGiven = (own.build ?? own.node ?? own.client) !== undefined; // a recipe finds it with the others
  return isGiven && !COURSES_BY_YEAR[year ?? 2018].usesPeersterProtocol ? { ...own, interface: 'http' } : own;
}

/** Whether a submission is a student's: who has handed in several has his name before theirs. */
export function isOf(student: string, submission: string): boolean {
  return `${submission}/`.startsWith(`${student}/`);
}

/** A network in which every submission is played. */
export interface GradedNetwork {
  /** Unique in its grading file. */
  readonly name: string;
  /** The network file, first, and the files that it names, by their paths from it. */
  readonly files: readonly [TextFile, ...TextFile[]];
  readonly scenario: Scenario;
  /** The first of its seeds; each run takes the next one. */
  readonly seed: number;
  readonly runs: number;
  readonly points: number;
}

/** How `peerster conform` is run. */
interface GradedConformance {
  /** Shared evenly by the requirements that it decides on and that have no points of their own. */
  readonly points: number;
  /** `--only`: requirements, sections and chapters of the guide; undefined: all. */
  readonly only: readonly string[] | undefined;
}

/** The points that can be earned at most. */
function allPoints(grading: Omit<Grading, 'maxPoints'>): number {
  const all = [
    ...grading.networks.map(({ points }) => points),
    grading.conformance?.points ?? 0,
    ...pointsByRequirement(grading).values(),
  ];
  return Math.round(all.reduce((sum, each) => sum + each, 0) * 1e6) / 1e6; // shared points are fractions
}

/**
 * The grading file that stands for none: half of the points for networks, half for the protocol. Nodes of 2019 wait ten times as long as those of 2018,
 * and so do their networks. Of the texts one is long, as far as all known nodes of the course read it, and one is not in ASCII.
 */
export function defaultGradingFile(year: CourseYear = 2018, homework = 3): string {
  const { usesPeersterProtocol: isOurs, times } = COURSES_BY_YEAR[year];
  const common = `
      profile: ${year}
      nodes: 10
      workload: [{ every: 200 ms, messages: 18 }, { once: 1 s, size: 900 }, { once: 2 s, text: Grüße aus Zürich }]
      timeout: ${times.ackTimeout > 1_000 ? 5 : 1} min
      assert: [inOrder, noneLost]`;
  return `name: Peerster
profile: ${year}
networks:
  - name: steady
    points: 10
    network:${common}
      topology: ring
  - name: lossy
    points: 20
    network:${common}
      topology: regular:3
      links: { loss: 20% }
  - name: partition
    points: 20
    network:${common}
      topology: regular:3
      timeline: { at: 1 s, partition: [[n1, n2, n3, n4, n5], "*"], for: 3 s }
${isOurs ? 'conformance: 50' : homework > 1 ? DOWNLOADS : ''}
`;
}

const FILES = `
    network:
      profile: 2021
      nodes: 3
      topology: complete
      workload: { once: 0, from: n1, files: true }
      timeout: 50 s
      assert: noneLost`;

/**
 * In the place of `conformance`, which knows the other years, from the second homework on. The second network loses the answer to the first request for a file, and the
 * request is repeated. Many nodes answer each request only once, so that it has few points.
 */
const DOWNLOADS = `  - name: files
    points: 40${FILES}
  - name: files-with-lost-reply
    points: 10${FILES}
      timeline: { at: 3500 ms, linkFailure: all, on: { outOf: n1 }, for: 6 s }`;

const points = number(0, 1_000_000);

/** What a requirement demands, in words; undefined: neither `peerster conform` nor the traffic of networks shows whether it is kept. */
export function statementOf(requirement: Requirement): string | undefined {
  const behavior = describeRequirement(requirement);
  return behavior === '' ? TRAFFIC_REQUIREMENTS[requirement as TrafficRequirement] : behavior;
}

const sectionFields = Object.entries(SECTIONS)
  .filter(([letter]) => askedIn(letter, 2019).length > 0)
  .map(
    ([letter, name]) =>
      [
        letter,
        {
          shape: points,
          about: `Points for the section "${name}", split evenly among the requirements in it that the course assigns.`,
        },
      ] as const,
  );
const requirementFields = REQUIREMENTS.flatMap((requirement): [string, Field<number>][] => {
  const about = statementOf(requirement);
  return about === undefined ? [] : [[requirement, { shape: points, about }]];
});

const requirementPoints = record(
  'a map of requirements to points',
  Object.fromEntries([...sectionFields, ...requirementFields]),
) as Shape<Grading['requirements']>;

/** The points of each requirement. Those of a section are shared by its requirements that are asked for and have none of their own. */
export function pointsByRequirement(
  grading: Pick<Grading, 'requirements' | 'year' | 'conformance'>,
): ReadonlyMap<Requirement, number> {
  const { requirements: written, year, conformance } = grading;
  const resolved = new Map<Requirement, number>();
  for (const [name, amount = 0] of Object.entries(written)) {
    const sharing =
      name.length > 1
        ? [name as Requirement]
        : askedIn(name, year, conformance).filter((requirement) => !(requirement in written));
    for (const requirement of sharing) resolved.set(requirement, amount / sharing.length);
  }
  return resolved;
}

/** Without `only` all of them, also where `peerster conform` is not run. */
export function checkedBy(conformance: Grading['conformance']): ReadonlySet<Requirement> {
  return new Set(conformance?.only?.flatMap(requirementsNamed) ?? REQUIREMENTS);
}

function askedIn(
  section: string,
  year: CourseYear | undefined,
  conformance?: Grading['conformance'],
): readonly Requirement[] {
  const checked = checkedBy(conformance);
  return requirementsNamed(section).filter(
    (requirement) => COURSES_BY_YEAR[year ?? 2018].requiredIds.has(requirement) && checked.has(requirement),
  );
}

/** A network with the texts of the files that it was read from. */
interface ReadNetwork {
  readonly scenario: Scenario;
  /** Of a network in a file of its own, without its extension. */
  readonly fileName: string | undefined;
  readonly text: string;
  /** By their paths from the network file. */
  readonly included: readonly TextFile[];
}

const DEFAULT_RUNS = 1;

const name = scalar(
  'a valid file name of up to 60 letters, digits, spaces, dots, hyphens and underscores',
  { type: 'string', pattern: String.raw`^[\p{L}\p{N}_][\p{L}\p{N}_ .-]{0,59}$` },
  (value) => (typeof value === 'string' && /^[\p{L}\p{N}_][\p{L}\p{N}_ .-]{0,59}$/u.test(value) ? value : undefined),
);

/** The path of a network file. Its own problems are reported with their lines in it. */
const networkFile: Shape<ReadNetwork> = {
  title: 'the path of a network file, relative to this file',
  schema: text.schema,
  read(node, context) {
    const path = text.read(node, context);
    if (path === undefined) return undefined;
    return context.include(path, node, (content) => readNetworkFile(path, content, node, context));
  },
};

function readNetworkFile(path: string, content: string, node: Node, context: ParseContext): ReadNetwork | undefined {
  const included: TextFile[] = [];
  const load = (other: string): string => {
    const file = { path: other, text: context.load(posix.join(posix.dirname(path), other)) };
    included.push(file);
    return file.text;
  };
  try {
    return {
      scenario: parseNetworkFile(content, path, load),
      fileName: posix.basename(path, posix.extname(path)),
      text: content,
      included,
    };
  } catch (error) {
    if (!(error instanceof YamlFileError)) throw error;
    for (const { line, column, message } of error.problems)
      context.addProblem(node, `${path}:${line}:${column}: ${message}`);
    return undefined;
  }
}

/** A network that is written into the grading file. */
const ownNetwork: Shape<ReadNetwork> = {
  title: 'a network definition in the network file format',
  schema: { $ref: 'network.schema.json' },
  read(node, context) {
    const before = context.includedFiles.length;
    const scenario = runToCompletion(readNetwork(node, context));
    if (scenario === undefined) return undefined;
    return { scenario, fileName: undefined, text: context.textOf(node), included: context.includedFiles.slice(before) };
  },
};

const entry = record('a graded network', {
  name: {
    shape: name,
    about: 'Name of the network in reports (default: the name of the network file or of the network).',
  },
  file: { shape: networkFile, about: 'Path of a network file, relative to this file.' },
  network: {
    shape: ownNetwork,
    about: 'Inline network definition, as an alternative to "file". See docs/network-file.md.',
  },
  points: { shape: points, about: 'Points awarded if all assertions hold in all runs.', required: true },
  runs: {
    shape: integer(1, 1_000),
    about: `Number of runs, each with the next seed (default: ${DEFAULT_RUNS}).`,
  },
  seed: {
    shape: integer(0, Number.MAX_SAFE_INTEGER - 1_000),
    about: "Seed of the first run (default: the network's seed).",
  },
});

/** The networks of a grading file, in their order. */
const networks: Shape<readonly GradedNetwork[]> = listOf({
  title: entry.title,
  schema: entry.schema,
  read(node, context) {
    const parsed = entry.read(node, context);
    if (parsed === undefined) return undefined;
    const { file, network = file, runs = DEFAULT_RUNS } = parsed;
    if (network === undefined || (file !== undefined && parsed.network !== undefined))
      return context.addProblem(
        node,
        'a graded network requires exactly one of "file" (the path of a network file) and "network" (an inline definition)',
      );
    const title = parsed.name ?? network.fileName ?? name.parse(network.scenario.name);
    if (title === undefined)
      return context.addProblem(node, `this network requires a "name", which must be ${name.title}`);
    reportProblems(network, parsed.points, (message) => context.addProblem(node, message));
    const { scenario, included } = network;
    const files = [{ path: `${title}.yaml`, text: network.text }, ...included] as const;
    return context.withSource(
      { name: title, files, scenario, seed: parsed.seed ?? scenario.seed ?? 1, runs, points: parsed.points },
      node,
    );
  },
});

function reportProblems(
  { scenario, included }: ReadNetwork,
  worth: number,
  addProblem: (message: string) => void,
): void {
  if (scenario.assertions.length === 0 && worth > 0)
    addProblem(
      'this network has no assertions, so it cannot award points; add assertions, for example "assert: [inOrder, noneLost]"',
    );
  const outside = included.find(({ path }) => posix.isAbsolute(path) || posix.normalize(path).startsWith('..'));
  if (outside !== undefined)
    addProblem(
      `${outside.path} is outside the network file's directory; move it there so that students can download both files and reproduce a run`,
    );
}

const names = [...CHAPTERS.map(({ name }) => name), ...Object.keys(SECTIONS), ...REQUIREMENTS];
const nameOfRequirements = scalar(
  'a chapter of docs/guide (such as rumors), or a section or requirement of docs/protocol.md (such as G or G5)',
  { enum: names },
  (value) => names.find((name) => name === value),
);

const conformance: Shape<GradedConformance> = withShorthand(
  transform(points, (amount): GradedConformance => ({ points: amount, only: undefined })),
  record('a map of conformance options', {
    points: {
      shape: points,
      about: 'Points to split evenly among the required checks that are not assigned points individually.',
      required: true,
    },
    only: {
      shape: listOf(nameOfRequirements),
      about: 'Requirements, sections or guide chapters to check (default: all).',
    },
  }),
);

const program = record('a map of commands for one student', {
  student: { shape: text, about: 'Name of the submission, as shown in reports.', required: true },
  build: { shape: text, about: 'Shell command that builds the submission. Equivalent to peerster grade --build.' },
  node: { shape: text, about: 'Command that starts a node. Equivalent to peerster grade --node.' },
  client: { shape: text, about: 'Command that runs the client. Equivalent to peerster grade --client.' },
});

const fields = record('a grading file', {
  name: { shape: text, about: 'Title of the reports, for example the name of the course or assignment.' },
  description: { shape: text, about: 'Free-form description for readers of this file.' },
  profile: {
    shape: profile,
    about: 'Course year, which sets the timeouts for peerster conform. Each network has its own profile.',
  },
  homework: {
    shape: integer(1, 3),
    about: 'Homework number. Requirements from later assignments are not checked (default: 3).',
  },
  networks: { shape: networks, about: 'Networks in which to run each submission.' },
  conformance: {
    shape: conformance,
    about: 'Points for the requirements that peerster conform checks. If omitted, the conformance checks are skipped.',
  },
  requirements: {
    shape: requirementPoints,
    about:
      'Points for individual requirements or sections, for example { G5: 5, F: 10 }. Use 0 to exclude one from grading.',
  },
  required: {
    shape: listOf(nameOfRequirements),
    about: 'Requirements that cost points even if most of the class fails them.',
  },
  programs: {
    shape: listOf(program),
    about:
      'Custom build, node and client commands for individual submissions. Omitted commands are detected automatically.',
  },
  penalizeSharedFailures: {
    shape: bool,
    about:
      'Whether to deduct points when three or more submissions fail with an identical error. By default, the error is attributed to the grading machine.',
  },
  rounding: { shape: number(0.001, 1_000), about: 'Totals are rounded to a multiple of this value (default: 0.5).' },
  maxPoints: {
    shape: points,
    about: 'Upper limit on the total, for assignments with bonus points (default: the sum of all points).',
  },
});

/** A whole grading file; docs/grading.schema.json is its schema. */
export const grading: Shape<Grading> = transform(fields, toGrading);

function toGrading(parsed: NonNullable<ReturnType<typeof fields.read>>): Grading {
  const year = parsed.profile === undefined ? undefined : (Number(parsed.profile) as CourseYear);
  const { networks: written, conformance, requirements = {} } = parsed;
  const isDefault =
    written === undefined && conformance === undefined && Object.values(requirements).every((amount) => amount === 0);
  const chosen = isDefault
    ? parseGradingFile(defaultGradingFile(year, parsed.homework), 'the default grading', () => '')
    : { networks: written ?? [], conformance };
  const graded = {
    networks: chosen.networks,
    conformance: withoutLater(chosen.conformance, requirements, parsed.homework),
    required: new Set(parsed.required?.flatMap(requirementsNamed)),
    name: parsed.name ?? 'Grades',
    year: year ?? (isDefault ? 2018 : undefined),
    requirements,
    programs: parsed.programs ?? [],
    penalizeSharedFailures: parsed.penalizeSharedFailures ?? false,
    rounding: parsed.rounding ?? 0.5,
  };
  return { ...graded, maxPoints: parsed.maxPoints ?? allPoints(graded) };
}

/** Without what later homeworks ask for, unless the file says what is checked, or gives it points. */
function withoutLater(
  conformance: Grading['conformance'],
  written: Grading['requirements'],
  homework = 3,
): Grading['conformance'] {
  const later = CHAPTERS.filter((chapter) => chapter.homework > homework).flatMap((chapter) => chapter.requirements);
  if (conformance === undefined || conformance.only !== undefined || later.length === 0) return conformance;
  return {
    ...conformance,
    only: REQUIREMENTS.filter((requirement) => !later.includes(requirement) || requirement in written),
  };
}

/**
 * The grading of a file's text. Throws YamlFileError with all that is wrong with it. `file` is only for its problems; `load` gives the texts of the
 * network files that it names, by their paths from it.
 */
export function parseGradingFile(content: string, file: string, load: (path: string) => string): Grading {
  return runToCompletion(readYamlFile(content, file, load, readGrading)).value;
}

// oxlint-disable-next-line require-yield -- it is as quick as its networks, which read themselves at once
function* readGrading(contents: unknown, context: ParseContext): Incremental<Grading | undefined> {
  if (!isMap(contents)) {
    context.addProblemAt(
      0,
      'a grading file must be a map with "networks", "conformance" or both; see docs/grading-file.md',
    );
    return undefined;
  }
  const read = grading.read(contents, context);
  if (read === undefined) return undefined;
  for (const { where, message } of findProblems(read)) context.addProblemOf(where, message);
  return read;
}

function* findProblems(grading: Grading): Generator<ScenarioProblem> {
  const { maxPoints, rounding, conformance, year } = grading;
  const all = allPoints(grading);
  if (all === 0)
    yield {
      where: grading,
      message: 'no points are assigned; add points under "networks", "conformance" or "requirements"',
    };
  else if (maxPoints > all)
    yield { where: grading, message: `maxPoints is ${maxPoints}, but only ${all} points are available` };
  else if (maxPoints === 0) yield { where: grading, message: 'maxPoints must be greater than 0' };
  else if (rounding > maxPoints)
    yield {
      where: grading,
      message: `rounding (${rounding}) must not exceed maxPoints (${maxPoints})`,
    };
  if (conformance !== undefined && !COURSES_BY_YEAR[year ?? 2018].usesPeersterProtocol)
    yield {
      where: conformance,
      message: `peerster conform supports the 2018 and 2019 protocols, not ${year}; remove "conformance"`,
    };
  else if (conformance?.only?.length === 0)
    yield {
      where: conformance,
      message: '"only" is empty; list at least one requirement or remove the key',
    };
  yield* findNetworkProblems(grading);
  yield* findUnseen(grading);
}

/** What reports call other parts. */
const PART_NAMES = ['requirements', 'conform', 'student', 'total', 'max points'];

/** A node of 2019 waits ten times as long as one of 2018: held to the other year's deadlines it would be accused of being late. */
function* findNetworkProblems({ networks, year }: Grading): Generator<ScenarioProblem> {
  const names = new Set(PART_NAMES);
  for (const network of networks) {
    const name = network.name.toLowerCase();
    if (names.has(name))
      yield {
        where: network,
        message: `the name "${network.name}" is reserved or already in use; give this network a different "name"`,
      };
    names.add(name);
    const { ackTimeout, antiEntropy } = { ...COURSES_BY_YEAR[2018].times, ...network.scenario.settings };
    const { times } = COURSES_BY_YEAR[year ?? 2018];
    if (year !== undefined && (ackTimeout < times.ackTimeout || antiEntropy < times.antiEntropy))
      yield {
        where: network,
        message: `this network's timeouts are too short for ${year} nodes; add "profile: ${year}" to the network`,
      };
  }
}

/** Requirements with points that nothing would judge. */
function* findUnseen(grading: Grading): Generator<ScenarioProblem> {
  const { requirements, conformance, networks } = grading;
  const worths = pointsByRequirement(grading);
  const names = [...worths.keys()].join(' ');
  const unasked = Object.keys(requirements).find((name) => requirements[name] !== 0 && !names.includes(name));
  if (unasked !== undefined)
    yield { where: requirements, message: `${unasked} has points but is excluded by "only" or "homework"` };
  const checked = conformance === undefined ? new Set<Requirement>() : checkedBy(conformance);
  const unseen = [...worths].flatMap(([requirement, worth]) =>
    worth > 0 && !(networks.length > 0 && requirement in TRAFFIC_REQUIREMENTS) && !checked.has(requirement)
      ? requirement
      : [],
  );
  const how = conformance === undefined ? 'add "conformance: 0" to enable it' : 'add them to "conformance.only"';
  if (unseen.length > 0)
    yield { where: requirements, message: `only peerster conform can check ${unseen.join(', ')}; ${how}` };
}
