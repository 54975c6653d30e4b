// The configuration of external programs that run as nodes: their commands, interface, resource limits and course
// protocol.

import { type DefinedFieldValues, defaultFieldValues, type FieldDefinitions } from '../kinds.js';
import { matchesPatterns, type NodePatterns } from '../node-patterns.js';
import type { Course } from './courses/course.js';
import { MAELSTROM } from './courses/maelstrom.js';
import { COURSE_2018, CUSTOM_PROTOCOL } from './courses/peerster.js';
import { COURSE_SINCE_2021 } from './courses/since-2021.js';

export const PROGRAM_LIMIT_FIELDS = {
  build: { unit: 'duration', description: 'Timeout for each build command.', default: 120_000 },
  start: { unit: 'duration', description: 'Time allowed for a node to become ready.', default: 15_000 },
  client: {
    unit: 'duration',
    description: 'Timeout for each run of the client command, and for the node to send a message that it has accepted.',
    default: 10_000,
  },
  memory: {
    unit: 'size',
    description: 'Maximum memory use of a node, including its child processes.',
    default: 2 ** 30,
  },
  output: {
    unit: 'size',
    description: 'Maximum amount of output that a node can print during its lifetime.',
    default: 256 * 2 ** 20,
  },
  openFiles: {
    unit: 'count',
    description: 'Maximum number of open files and sockets per node. Default: the system limit.',
    isOptional: true,
    min: 8,
  },
  processes: { unit: 'count', description: 'Maximum number of processes and threads per node.', default: 128, min: 8 },
  disk: { unit: 'size', description: 'Maximum disk usage of a node directory or build directory.', default: 2 ** 30 },
} as const satisfies FieldDefinitions;

/** Resource limits and timeouts for one external node. */
export type ProgramLimits = DefinedFieldValues<typeof PROGRAM_LIMIT_FIELDS>;

export const DEFAULT_PROGRAM_LIMITS = defaultFieldValues(PROGRAM_LIMIT_FIELDS) as ProgramLimits;

/**
 * The engine that runs programs with each interface.
 * - `sockets`: nodes gossip over UDP.
 * - `stdio`: nodes handle events as JSON Lines, in virtual time.
 * - `maelstrom`: nodes use the Maelstrom protocol, in real time.
 * - `http`: nodes gossip over UDP and are controlled over HTTP, as in the EPFL course since 2021.
 */
export const ENGINE_BY_INTERFACE = {
  sockets: 'processes',
  stdio: 'emulated',
  maelstrom: 'processes',
  http: 'processes',
} as const;

/** The interface through which an external node communicates with the testbed. */
export type ProgramInterface = keyof typeof ENGINE_BY_INTERFACE;

export const PROGRAM_INTERFACES = Object.keys(ENGINE_BY_INTERFACE) as readonly ProgramInterface[];

/** An external program, with the commands that build it, start it as a node and invoke its client. */
export interface ExternalProgram {
  readonly interface: ProgramInterface;
  /** Command template that starts a node. If empty, the build and start commands are detected from the directory. */
  readonly node: string;
  /** Command template that invokes the node's client. Undefined if the program has no client. */
  readonly client: string | undefined;
  /**
   * Extra files, such as go.mod, that are added to a copy of the program's directory before the build. Maps each path
   * to the file's contents.
   */
  readonly files?: Readonly<Record<string, string>>;
  /**
   * Shell commands that download dependencies before the build. They need network access and run none of the program's
   * code.
   */
  readonly fetch?: readonly string[];
  /**
   * Shell commands that run in an empty directory after a failed build, to check whether this machine's compiler or
   * runtime is broken.
   */
  readonly trial?: readonly string[];
  /** Directory of the executables that `fetch` installs. These executables take precedence over the system's. */
  readonly bin?: string | undefined;
  /** Shell commands that build the program. They run once, in order, before the first node starts. */
  readonly build: readonly string[];
  /** Absolute path of the directory that contains the program. If undefined, nodes start in empty directories. */
  readonly directory: string | undefined;
  /**
   * Whether the build and the nodes run in `directory` itself. Otherwise, the build runs in a copy, and each node gets
   * a copy of the build output.
   */
  readonly isInPlace: boolean;
  /**
   * Whether the build, the nodes and the clients run in a sandbox that exposes only their own directory, the system's
   * programs and the loopback interface.
   */
  readonly isSandboxed: boolean;
  /**
   * Regular expression that matches the line that a node prints when it is ready. If undefined, a node is ready when
   * its ports are open.
   */
  readonly readyPattern: string | undefined;
  /**
   * Regular expression for the line that a node with a custom protocol prints when it delivers a message. The message
   * text is the first capture group, or the whole match if there is no group.
   */
  readonly deliveryPattern: string | undefined;
  readonly limits: ProgramLimits;
}

/** Reports whether the commands of a program must be detected from the files in its directory. */
export function needsRecipe({ directory, node }: ExternalProgram): boolean {
  return directory !== undefined && node === '';
}

/** Reports whether the nodes of a program use real network sockets. */
export function hasSockets({ interface: connection }: ExternalProgram): boolean {
  return connection === 'sockets' || connection === 'http';
}

/** Assigns an external program to the nodes that match a list of patterns. */
export interface ProgramAssignment {
  readonly nodes: NodePatterns;
  readonly program: ExternalProgram;
}

/**
 * Returns the node's own program if it has one, or otherwise the program of the last assignment that matches the node's
 * name.
 */
export function programForNode(
  { name, program }: { readonly name: string; readonly program?: ExternalProgram | undefined },
  assignments: readonly ProgramAssignment[] = [],
): ExternalProgram | undefined {
  return program ?? assignments.findLast(({ nodes }) => matchesPatterns(nodes, name))?.program;
}

/**
 * Returns the course whose conventions a program follows. Programs from 2019 are treated as 2018 programs, because the
 * differences do not matter for running a network.
 */
export function courseOfProgram({ interface: connection, deliveryPattern }: ExternalProgram): Course {
  if (connection === 'maelstrom') return MAELSTROM;
  if (connection === 'http') return COURSE_SINCE_2021;
  return deliveryPattern === undefined ? COURSE_2018 : CUSTOM_PROTOCOL;
}

/** Error message for a node that `peerster conform` cannot check because it uses the 2021 course protocol. */
export const UNSUPPORTED_COURSE_MESSAGE =
  'this node uses the 2021 course protocol, but peerster conform supports only the 2018 and 2019 protocols';

/** Returns the course of a network with the given programs. All nodes in a network use the same protocol. */
export function courseOfNetwork([first]: readonly ProgramAssignment[] = []): Course {
  return first === undefined ? COURSE_2018 : courseOfProgram(first.program);
}

/** Returns the default engine for a network with the given programs. */
export function defaultEngineFor([
  first,
]: readonly ProgramAssignment[] = []): (typeof ENGINE_BY_INTERFACE)[ProgramInterface] {
  return first === undefined ? 'emulated' : ENGINE_BY_INTERFACE[first.program.interface];
}

/** Default values for all fields of an external program except the node command. */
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
