// Parses the manifests of a submission: go.mod, Cargo.toml, pyproject.toml and tsconfig.json.
//
// An invalid manifest is the submission's failure only if the language's own build tool would reject it too. Otherwise,
// the error asks the user to specify the commands.
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { PeersterError } from '../../../core/protocol/errors.js';
import { makeTemporaryDirectory } from '../../../system/partial-files.js';
import { queryTool } from '../../supervisor/toolchains.js';
import { STRING_OR_COMMENT_PATTERN } from './course-programs.js';
import { noRecipeError } from './recipe.js';
import { directoryOf, INSPECTION_TIMEOUT_MS, joinPath, type SourceTree } from './source-tree.js';

/** The parts of a go.mod file that the Go recipe uses. */
export interface GoMod {
  /** The module path, or an empty string if the file has no `module` directive. */
  readonly path: string;
  /** The language version, or undefined if the file has no `go` directive. */
  readonly version: string | undefined;
  /** Paths of the required and the replaced modules. */
  readonly modules: readonly string[];
}

/** The output of `go mod edit -json`. */
interface GoModJson {
  readonly Module?: { readonly Path?: string };
  readonly Go?: string;
  readonly Require?: readonly { readonly Path: string }[] | null;
  readonly Replace?: readonly { readonly Old: { readonly Path: string } }[] | null;
}

/**
 * Parses a go.mod file with `go mod edit -json`, which runs no code and needs no network.
 *
 * @throws PROGRAM_FAILED if the file is invalid, or UNSUPPORTED if `go` cannot be run.
 */
export function readGoMod(tree: SourceTree, path: string): GoMod {
  const cwd = makeTemporaryDirectory('gomod');
  try {
    // If the copy were named go.mod, `go` would check its version and might download a toolchain.
    writeFileSync(join(cwd, 'copy.mod'), tree.read(path));
    const env = { ...process.env, GOTOOLCHAIN: 'local', GOFLAGS: '', GOWORK: 'off', GO111MODULE: 'on' };
    const { error, status, stdout, stderr } = spawnSync('go', ['mod', 'edit', '-json', 'copy.mod'], {
      cwd,
      env,
      encoding: 'utf8',
      timeout: INSPECTION_TIMEOUT_MS, // The time limit of the inspection cannot interrupt another process.
    });
    if (error !== undefined)
      throw new PeersterError(
        'UNSUPPORTED',
        `cannot run go to read ${path} (${error.message}); install Go on this machine`,
      );
    if (status !== 0) {
      const problem = /^copy\.mod(:\d.*)/m.exec(stderr)?.[1];
      const reason = `cannot parse ${path}${problem ?? `: ${stderr.trim()}`}`;
      // An unknown directive may be valid in a newer version of Go.
      const isInvalid = problem !== undefined && !/unknown (?:directive|block)|invalid go version/.test(problem);
      throw isInvalid ? new PeersterError('PROGRAM_FAILED', reason) : noRecipeError(reason);
    }
    const json = JSON.parse(stdout) as GoModJson;
    const modules = [...(json.Require ?? []), ...(json.Replace ?? []).map((each) => each.Old)];
    return { path: json.Module?.Path ?? '', version: json.Go, modules: modules.map((each) => each.Path) };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

let standardGoPackages: ReadonlySet<string> | undefined;

/** Returns the import paths of the installed Go's standard library. */
export function listStandardGoPackages(): ReadonlySet<string> {
  return (standardGoPackages ??= new Set(queryTool('go', 'list', '-find', 'std')?.split('\n')));
}

type Table = Readonly<Record<string, unknown>>;

/** The parts of a Cargo.toml file that the Rust recipe uses. */
export interface CargoManifest extends Table {
  readonly package?: { readonly name?: string; readonly autobins?: boolean };
  readonly bin?: readonly { readonly name?: string; readonly path?: string }[];
  readonly target?: Readonly<Record<string, Table>>;
}

/**
 * Parses a Cargo.toml file.
 *
 * @param isRoot Whether the file is the project's outermost manifest, which Cargo always reads.
 * @throws PROGRAM_FAILED if the file is not valid TOML.
 */
export function readCargoManifest(tree: SourceTree, path: string, isRoot: boolean): CargoManifest {
  return parseManifest(tree, path, parseToml, isRoot) as CargoManifest;
}

/** Whether a Cargo package depends on other crates, on any platform. */
export function hasCargoDependencies(manifest: CargoManifest): boolean {
  return [manifest, ...Object.values(manifest.target ?? {})].some((table) =>
    ['dependencies', 'dev-dependencies', 'build-dependencies'].some((key) => Object.keys(table[key] ?? {}).length > 0),
  );
}

interface PythonProject {
  readonly project?: {
    readonly dependencies?: readonly string[];
    readonly dynamic?: readonly string[];
    readonly scripts?: Readonly<Record<string, string>>;
  };
  readonly tool?: { readonly poetry?: { readonly dependencies?: Table } };
}

/**
 * Returns the requirements in the `[project]` table of a pyproject.toml file.
 *
 * @throws PROGRAM_FAILED if the file is invalid or declares its dependencies in a tool-specific way.
 */
export function readPythonDependencies(tree: SourceTree, path: string): readonly string[] {
  const { project, tool } = parseManifest(tree, path, parseToml) as PythonProject;
  if (project?.dependencies !== undefined) return project.dependencies;
  const usesPoetry = Object.keys(tool?.poetry?.dependencies ?? {}).some((name) => name !== 'python');
  if (usesPoetry || project?.dynamic?.includes('dependencies') === true)
    throw noRecipeError(`${path} does not list its dependencies under [project], so they cannot be installed`);
  return [];
}

/** Returns the entry points in a pyproject.toml file, such as `gossip.node:main`. */
export function readPythonEntryPoints(tree: SourceTree, path: string): readonly string[] {
  return Object.values((parseManifest(tree, path, parseToml) as PythonProject).project?.scripts ?? {});
}

/** Returns the requirements in a script's inline metadata (PEP 723), which `uv run` and `pipx run` install. */
export function readScriptDependencies(tree: SourceTree, path: string): readonly string[] {
  const parse = (text: string) =>
    parseToml(/^# \/\/\/ script\n((?:#.*\n)*?)# \/\/\/$/m.exec(text)?.[1]?.replaceAll(/^#/gm, '') ?? '');
  return (parseManifest(tree, path, parse) as PythonProject['project'])?.dependencies ?? [];
}

interface CompilerOptions {
  readonly noEmit?: boolean;
  readonly emitDeclarationOnly?: boolean;
  readonly outDir?: string;
  readonly rootDir?: string;
}

/**
 * Returns the options in a tsconfig.json file, including those of a file in the same directory that it extends.
 *
 * @throws PROGRAM_FAILED if a file is invalid.
 */
export function readCompilerOptions(tree: SourceTree, path: string): CompilerOptions {
  const read = (file: string): { extends?: unknown; compilerOptions?: CompilerOptions } =>
    tree.paths.includes(file) ? (parseManifest(tree, file, parseJsonWithComments) as object) : {};
  const own = read(path);
  const base = typeof own.extends === 'string' ? read(joinPath(directoryOf(path), ...own.extends.split('/'))) : {};
  return { ...base.compilerOptions, ...own.compilerOptions };
}

/** Parses JSON that may contain comments and trailing commas. */
function parseJsonWithComments(text: string): unknown {
  return JSON.parse(
    text.replace(STRING_OR_COMMENT_PATTERN, '$1').replaceAll(/("(?:[^"\\]|\\.)*")|,(?=\s*[}\]])/g, '$1'),
  );
}

function parseManifest(tree: SourceTree, path: string, parse: (text: string) => unknown, isRequired = false): unknown {
  try {
    return parse(tree.read(path));
  } catch (error) {
    const { line, message } = error as Error & { line?: number };
    const reason = `cannot parse ${path}${line === undefined ? '' : `:${line}`}: ${message.split('\n', 1)[0]}`;
    throw isRequired ? new PeersterError('PROGRAM_FAILED', reason) : noRecipeError(reason);
  }
}
