// Programs of others as nodes: how they are connected with a network, what they may use, and which course they are of.
import type { Course } from '../courses/course.js';
import { MAELSTROM } from '../courses/maelstrom.js';
import { COURSE_2018, OWN_PROTOCOL } from '../courses/peerster.js';
import { COURSE_SINCE_2021 } from '../courses/since-2021.js';
import { defaultsOf, type KindFields, type KindValues } from '../kinds.js';
import { isNamed, type NodePatterns } from '../node-patterns.js';

export const LIMIT_FIELDS = {
  build: { unit: 'duration', about: 'Timeout for each build command.', default: 120_000 },
  start: { unit: 'duration', about: 'Time allowed for a node to become ready.', default: 15_000 },
  client: { unit: 'duration', about: 'Timeout for each client invocation.', default: 10_000 },
  memory: { unit: 'size', about: 'Maximum memory use of a node, including its child processes.', default: 2 ** 30 },
  output: {
    unit: 'size',
    about: 'Maximum amount of output that a node can print during its lifetime.',
    default: 256 * 2 ** 20,
  },
  openFiles: {
    unit: 'count',
    about: 'Maximum number of open files and sockets per node. Default: the system limit.',
    isOptional: true,
    least: 8,
  },
  processes: { unit: 'count', about: 'Maximum number of processes and threads per node.', default: 128, least: 8 },
  disk: { unit: 'size', about: 'Maximum disk usage of a node directory or build directory.', default: 2 ** 30 },
} as const satisfies KindFields;

/** What one external node may use. */
export type ProgramLimits = KindValues<typeof LIMIT_FIELDS>;

export const DEFAULT_PROGRAM_LIMITS = defaultsOf(LIMIT_FIELDS) as ProgramLimits;

/**
 * The engine that runs the programs of each interface. `sockets`: they gossip over UDP. `stdio`: they answer events in virtual time, by lines of
 * JSON. `maelstrom`: they speak Maelstrom's protocol, in real time. `http`: they gossip over UDP and are controlled over HTTP, as in the course since 2021.
 */
export const ENGINE_FOR = {
  sockets: 'processes',
  stdio: 'emulated',
  maelstrom: 'processes',
  http: 'processes',
} as const;

/** How a node of a program is connected with the network. */
export type ProgramInterface = keyof typeof ENGINE_FOR;

export const PROGRAM_INTERFACES = Object.keys(ENGINE_FOR) as readonly ProgramInterface[];

/** An external program: the commands that build it, start it as a node, and call its client. */
export interface ExternalProgram {
  readonly interface: ProgramInterface;
  /** A template: how a node is started. Empty: a recipe for the directory says so, and how it is built. */
  readonly node: string;
  /** The template of a call of the node's client. Without one the node accepts no commands. */
  readonly client: string | undefined;
  /** Texts that are written into the copy of the directory before anything else, by path, as a go.mod. */
  readonly files?: Readonly<Record<string, string>>;
  /** For the shell, before the build: they fetch dependencies from a network, and run no code of the program. */
  readonly fetch?: readonly string[];
  /** As in a recipe: whether a failure is that of this machine. */
  readonly trial?: readonly string[];
  readonly fetchTrial?: readonly string[];
  /** As in a recipe. */
  readonly bin?: string | undefined;
  /** For the shell, one after another, once before the first node. */
  readonly build: readonly string[];
  /** The directory with the program, absolute. Without one the nodes begin in empty directories. */
  readonly directory: string | undefined;
  /** Builds and nodes run in the directory itself. Otherwise the build has a copy of it, and each node a copy of that. */
  readonly isInPlace: boolean;
  /** Its build, its nodes and its clients run in a sandbox: they see their own directory, the programs of the system, loopback, and nothing else. */
  readonly isSandboxed: boolean;
  /** The source of a regular expression: a node is ready once it has written a line that fits. Without one: once its ports are open. */
  readonly readyPattern: string | undefined;
  /** The same for the lines by which a node of a protocol of its own says that it holds a text: the first group, or else all that fits. */
  readonly deliveryPattern: string | undefined;
  readonly limits: ProgramLimits;
}

/** Whether a program has no commands but those that a recipe finds for its directory. */
export function needsRecipe({ directory, node }: ExternalProgram): boolean {
  return directory !== undefined && node === '';
}

/** Whether its nodes reach whatever this machine reaches. */
export function hasSockets({ interface: connection }: ExternalProgram): boolean {
  return connection === 'sockets' || connection === 'http';
}

/** Which nodes have a program. */
export interface ProgramAssignment {
  readonly nodes: NodePatterns;
  readonly program: ExternalProgram;
}

/** The program of a node: its own, or the last one that is assigned to its name. */
export function programFor(
  { name, program }: { readonly name: string; readonly program?: ExternalProgram | undefined },
  assignments: readonly ProgramAssignment[] = [],
): ExternalProgram | undefined {
  return program ?? assignments.findLast(({ nodes }) => isNamed(nodes, name))?.program;
}

/** The course by which a program is started, called and read. The years of 2018 and 2019 differ in nothing that a network needs. */
export function courseOf({ interface: connection, deliveryPattern }: ExternalProgram): Course {
  if (connection === 'maelstrom') return MAELSTROM;
  if (connection === 'http') return COURSE_SINCE_2021;
  return deliveryPattern === undefined ? COURSE_2018 : OWN_PROTOCOL;
}

/** Why a node has no requirements that could be checked. */
export const OTHER_COURSE =
  'this node uses the 2021 course protocol, but peerster conform supports only the 2018 and 2019 protocols';

/** The course of a network with these programs: all of its nodes speak the same protocol. */
export function courseOfAll([first]: readonly ProgramAssignment[] = []): Course {
  return first === undefined ? COURSE_2018 : courseOf(first.program);
}

/** The engine of a network that is given none. */
export function engineFor([first]: readonly ProgramAssignment[] = []): (typeof ENGINE_FOR)[ProgramInterface] {
  return first === undefined ? 'emulated' : ENGINE_FOR[first.program.interface];
}

/** A program of which nothing is known but how its nodes are started. */
export const DEFAULT_PROGRAM: Omit<ExternalProgram, 'node'> = {
  interface: 'sockets',
  client: undefined,
  build: [],
  directory: undefined,
  isInPlace: false,
  isSandboxed: false,
  readyPattern: undefined,
  deliveryPattern: undefined,
  limits: DEFAULT_PROGRAM_LIMITS,
};
