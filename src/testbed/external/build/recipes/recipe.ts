import { PeersterError } from '../../../../core/protocol/errors.js';
import { COURSE_2018 } from '../../../scenario/courses/peerster.js';
import { formatShellWord } from '../../../scenario/programs/commands.js';

/** How a handed-in program is built and started. All paths and commands are relative to its directory. */
export interface Recipe {
  /** What was found and done, in plain words, a sentence each. */
  readonly steps: readonly string[];
  /** The directory of the project inside what was handed in; empty: that itself. */
  readonly directory: string;
  /** Files that are written before anything else, by path, as a go.mod. */
  readonly files?: Readonly<Record<string, string>>;
  /** Shell commands that fetch the dependencies. They need a network, and run no code of the program. */
  readonly fetch?: readonly string[];
  /** Shell commands for an empty directory: they fail where the tools of this machine are too old for the program. */
  readonly trial?: readonly string[];
  /** As `trial`, after these: they fail where the dependencies cannot be had. Undefined: `fetch` reads nothing else, and so it is never the program that fails there. */
  readonly fetchTrial?: readonly string[];
  /** The directory of programs that `fetch` has installed, as a Python that finds the packages. For all commands after it they come before those of the system. */
  readonly bin?: string | undefined;
  /** Shell commands that build the program. They need no network. */
  readonly build: readonly string[];
  /** The template that starts a node. */
  readonly node: string;
  /** How its nodes are connected; undefined: as they are asked to be. */
  readonly interface?: 'http';
  /** The template that calls its client; undefined: there is none. */
  readonly client: string | undefined;
}

/** What a recipe is for. */
export interface Purpose {
  /** The commands that are known already. */
  readonly node?: string | undefined;
  readonly client?: string | undefined;
  /** Nodes run in the directory itself, and not in copies. */
  readonly isInPlace?: boolean;
  /** It may go without packages that cannot be installed here: nobody loses points by it. */
  readonly mayLackPackages?: boolean;
}

/** The directory for what is fetched and built. Its name is hidden from the tools of all languages. */
export const OUTPUT = '.peerster';

/** Directories with what is no source: fetched, built, shared or left by a system. */
export const SKIPPED = new Set([
  ...['.git', OUTPUT, '__MACOSX', '__pycache__', ...COURSE_2018.programs.directories],
  ...['node_modules', 'site-packages', 'target', 'venv', '.venv'],
]);

/** The command that gives text files the line ends of Linux. Those of Windows would become a part of every command in a script or Makefile. */
export function convertLineEnds(...files: readonly string[]): string {
  return `sed -i 's/\\r$//' ${files.map(formatShellWord).join(' ')}`;
}

/** What to do where no recipe fits. */
const BY_HAND =
  'specify the commands with --build, --node and --client, or with "build", "node" and "client" in the network file';

/** The error for a program that no recipe fits, though it may be right: a teacher is asked for its commands. */
export function noRecipe(reason: string): PeersterError {
  return new PeersterError('PROGRAM_FAILED', `${reason}; ${BY_HAND}`, { unclear: reason });
}
