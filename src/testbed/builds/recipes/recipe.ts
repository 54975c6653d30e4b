// Types and helpers shared by all recipes. A recipe is the detected set of commands that build and start a submission.

import { PeersterError } from '../../../core/protocol/errors.js';
import { formatShellWord } from '../../scenario/programs/commands.js';
import { COURSE_2018 } from '../../scenario/programs/courses/peerster.js';
import { directoryOf, isInside, nameOf, type SourceTree } from './source-tree.js';

/** Describes how to build and start a submission. All paths and commands are relative to `directory`. */
export interface Recipe {
  /** Human-readable descriptions of what was detected and what the recipe does, one per step. */
  readonly steps: readonly string[];
  /** The project's directory within the submission, or an empty string for the top-level directory. */
  readonly directory: string;
  /** Files to write before any command runs, for example a generated go.mod. Maps each path to its contents. */
  readonly files?: Readonly<Record<string, string>>;
  /** Shell commands that fetch dependencies. They have network access and must not run any submitted code. */
  readonly fetch?: readonly string[];
  /**
   * Diagnostic shell commands that fail if the installed compiler or interpreter is too old for the program. They run
   * in an empty directory.
   */
  readonly trial?: readonly string[];
  /**
   * Directory of executables installed by `fetch`, for example in a Python virtual environment. It is prepended to PATH
   * for all later commands.
   */
  readonly bin?: string | undefined;
  /** Shell commands that build the program. They do not need network access. */
  readonly build: readonly string[];
  /** Reason why the program may build for its author even if `build` fails. */
  readonly doubt?: string | undefined;
  /** Command template that starts a node. */
  readonly node: string;
  /** The interface that the node requires. If undefined, the caller's choice applies. */
  readonly interface?: 'http';
  /** Command template that runs the client, or undefined if the submission has no client. */
  readonly client: string | undefined;
}

/** Options that influence recipe detection. */
export interface RecipeOptions {
  /** The node command, if the user has specified it. */
  readonly node?: string | undefined;
  /** The client command, if the user has specified it. */
  readonly client?: string | undefined;
  /** Whether nodes run in the submission's own directory instead of in copies. */
  readonly isInPlace?: boolean;
  /** Whether to keep files such as .npmrc, because the commands run in the user's own directory without a sandbox. */
  readonly keepsToolSettings?: boolean;
  /**
   * Whether to skip packages that cannot be installed safely, instead of failing. Set this only if a resulting failure
   * cannot lower the student's grade.
   */
  readonly allowMissingPackages?: boolean;
}

/** Directory for fetched dependencies and build output. The leading dot makes build tools ignore it. */
export const OUTPUT_DIRECTORY = '.peerster';

/** Directories that contain no source code, only dependencies, build output, shared files or system metadata. */
export const SKIPPED_DIRECTORIES = new Set([
  ...['__MACOSX', '__pycache__', ...COURSE_2018.programs.directories],
  ...['node_modules', 'site-packages', 'target', 'venv'],
]);

/**
 * Returns a command that converts CRLF line endings to LF. A carriage return would otherwise become part of every
 * command in a script or Makefile.
 */
export function convertLineEndings(...files: readonly string[]): string {
  // The sed of macOS requires a backup suffix, may not know \r, and rejects invalid UTF-8 outside the C locale.
  const paths = (suffix: string): string => files.map((file) => formatShellWord(file + suffix)).join(' ');
  return `env LC_ALL=C sed -i.crlf~ "s/$(printf '\\r')\\$//" ${paths('')} && rm -f ${paths('.crlf~')}`;
}

/** Matches the files with which authors tell their own tools how to build a program. */
const BUILD_FILE =
  /^(?:(?:GNU)?makefile|CMakeLists\.txt|CMakePresets\.json|configure|meson\.build|justfile|pom\.xml|build\.(?:sh|bat|xml|gradle(?:\.kts)?)|rust-toolchain(?:\.toml)?)$/i;

/** Returns a `Recipe.doubt` if `directory` or one of its ancestors has a build file other than `used`. */
export function findUnusedBuildFile({ paths }: SourceTree, directory: string, used?: string): string | undefined {
  const file = paths.find(
    (path) => path !== used && BUILD_FILE.test(nameOf(path)) && isInside(directory, directoryOf(path)),
  );
  return file && `the detected build does not use ${file}`;
}

/** Advice appended to the error message if no recipe matches. */
const MANUAL_COMMANDS_HINT =
  'specify the commands with --build, --node and --client, or with "build", "node" and "client" in the network file';

/**
 * Returns the error for a submission that matches no recipe. The submission may still be correct, so the error asks the
 * user to specify the commands.
 *
 * @param commands Keys of a grading file that would resolve the problem, for example `node: ./hw2/Peerster`.
 */
export function noRecipeError(reason: string, commands?: string): PeersterError {
  return new PeersterError('PROGRAM_FAILED', `${reason}; ${MANUAL_COMMANDS_HINT}`, {
    unclear: reason,
    ...(commands && { commands }),
  });
}
