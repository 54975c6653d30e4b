// Detects the entry point and the dependencies of nodes written in Python, JavaScript and TypeScript. Dependencies are
// installed with network access, so their installation must not run any code from the submission or from the packages.
import { PeersterError } from '../../../core/protocol/errors.js';
import { formatShellWord, splitShellWords } from '../../scenario/programs/commands.js';
import {
  chooseClient,
  chooseNode,
  clientFlags,
  definesClientFlags,
  definesNodeFlags,
  describePrograms,
  importsNodeLibrary,
  nodeCommand,
} from './course-programs.js';
import {
  readCompilerOptions,
  readPythonDependencies,
  readPythonEntryPoints,
  readScriptDependencies,
} from './manifests.js';
import { noRecipeError, OUTPUT_DIRECTORY, type Recipe, type RecipeOptions } from './recipe.js';
import {
  directoryOf,
  findDirectoryWith,
  isInside,
  joinPath,
  nameOf,
  pathRelativeTo,
  readMatchingSources,
  type Source,
  type SourceTree,
} from './source-tree.js';

/**
 * Matches a pip requirement that names a package in an index, with optional extras, version specifiers and markers.
 * Does not match pip options, URLs, local paths, or names that pip treats as archive files.
 */
const REQUIREMENT =
  /^(?![^;]*\.(?:zip|whl|tar|tgz|t[blx]z)\b)[a-z0-9][\w.-]*\s*(?:\[[\w\s,.-]*\])?\s*(?:\(?[<>=!~][^;@/]*)?(?:;[^@]*)?$/i;

const MAIN_GUARD = /__name__\s*==/;

/** Files in which Python projects declare their dependencies. */
const DEPENDENCY_FILES = ['requirements.txt', 'pyproject.toml'];

/**
 * Returns the recipe for a Python node, or undefined if there is none.
 *
 * @throws PROGRAM_FAILED if the entry point is ambiguous or a requirement cannot be installed safely.
 */
export function findPythonRecipe(tree: SourceTree, options: RecipeOptions): Recipe | undefined {
  const scripts = readMatchingSources(
    tree,
    (path) => path.endsWith('.py') && nameOf(directoryOf(path)) !== 'gossipnode' && !isTestFile(path),
  );
  const nodes = findScripts(scripts, definesNodeFlags);
  const named = splitShellWords(options.node ?? '').map((word) => joinPath(...word.split('/')));
  const node =
    nodes.find(({ path }) => named.includes(path)) ?? chooseNode(nodes, 'Python file that defines -gossipAddr');
  if (node === undefined) return undefined;
  const client =
    chooseClient(findScripts(scripts, definesClientFlags)) ?? (importsNodeLibrary(node.text) ? node : undefined);
  const directory = projectDirectory(tree, node.path);
  const inside = client !== undefined && isInside(client.path, directory) ? client : undefined;
  const { python, steps, ...packages } = planPythonInstall(
    tree,
    inside === undefined ? [node] : [node, inside],
    options,
  );
  // A script that nothing imports is a separate program, so the node does not accept its flags.
  const modules = scripts.filter(
    ({ path, text }) => !MAIN_GUARD.test(text) || scripts.some((other) => imports(other.text, path)),
  );
  const start = (source: Source): string => startCommand(tree, python, source, directory);
  return {
    directory,
    steps: [describePrograms('Python', node, inside), ...steps],
    ...packages,
    build: [],
    ...nodeCommand(start(node), [node, ...modules], '--'),
    client: inside === undefined ? undefined : `${start(inside)} ${clientFlags(inside.text, '--')}`,
  };
}

/**
 * Returns the Python interpreter for the scripts and the commands that install their dependencies.
 *
 * The commands use `-I` so that Python does not run a submitted `pip.py`. They install only wheels, because installing
 * a wheel runs no code. A package without a wheel must be installed by the machine's owner. A failed installation
 * therefore exits with status 127, so that it is treated like a missing command.
 *
 * @throws PROGRAM_FAILED if a requirement cannot be installed safely and `allowMissingPackages` is not set.
 */
export function planPythonInstall(
  tree: SourceTree,
  scripts: readonly Source[],
  { allowMissingPackages = false }: RecipeOptions,
) {
  const dependenciesIn = (file: string): readonly string[] => {
    if (file.endsWith('.txt')) return linesOf(tree.read(file));
    return (file.endsWith('.toml') ? readPythonDependencies : readScriptDependencies)(tree, file);
  };
  const files = scripts.flatMap(({ path }) => {
    const project = findDirectoryWith(DEPENDENCY_FILES, tree, path) ?? '';
    const lists = [...DEPENDENCY_FILES.map((name) => joinPath(project, name)), path];
    return lists.find((file) => tree.paths.includes(file) && dependenciesIn(file).length > 0) ?? [];
  });
  const source = [...new Set(files)].join(' or ');
  const lines = [...new Set(files.flatMap(dependenciesIn))];
  const packages = lines.filter((line) => REQUIREMENT.test(line));
  const rejected = lines.filter((line) => !packages.includes(line)).join(', ');
  const reason = `${source} requires ${rejected}, which pip cannot install without running the package's build code`;
  if (rejected !== '' && !allowMissingPackages) throw noRecipeError(reason);
  const warnings = rejected === '' ? [] : [`${reason}; the package must already be installed on this machine`];
  if (packages.length === 0) return { python: 'python3', steps: warnings, fetch: [] };
  const directory = `${OUTPUT_DIRECTORY}/python`;
  const hint = 'if the package has no wheel, install it on this machine with python3 -m pip install';
  return {
    python: `${directory}/bin/python`,
    bin: `${directory}/bin`,
    steps: [`installed wheels for the packages listed in ${source}: ${packages.join(', ')}`, ...warnings],
    fetch: [
      `python3 -I -m venv --clear --without-pip --system-site-packages ${directory}`,
      // pip runs `rustc --version`, and a rust-toolchain.toml in the working directory can name any program for that.
      `log=$(cd / && python3 -I -m pip -q --disable-pip-version-check --python "$OLDPWD/${directory}/bin/python" install --only-binary :all: ${packages.map(formatShellWord).join(' ')} 2>&1) || { echo "$(echo "$log" | tail -n 1): ${hint}"; exit 127; }`,
    ],
  };
}

/**
 * Finds the possible entry points of a Python program. Prefers a file that defines the flags and has a main guard, then a file
 * that imports the flag definitions, then any file that defines the flags.
 */
function findScripts(scripts: readonly Source[], hasFlags: (text: string) => boolean): readonly Source[] {
  const found = scripts.filter(({ text }) => hasFlags(text));
  const withMainGuard = found.filter(({ path, text }) => MAIN_GUARD.test(text) || nameOf(path) === '__main__.py');
  const users = scripts.filter(
    ({ text }) => !definesNodeFlags(text) && !definesClientFlags(text) && found.some(({ path }) => imports(text, path)),
  );
  const candidates = [withMainGuard, users, found].find((some) => some.length > 0) ?? [];
  // Prefer a file that no other candidate imports. In the tutorial, for example, each chapter's script imports the
  // previous one, and the last script is the entry point.
  const last = candidates.filter(({ path }) => !candidates.some(({ text }) => imports(text, path)));
  return last.length > 0 ? last : candidates;
}

/** Whether a path names a test file in any language. Tests often mention node flags but are not nodes. */
export function isTestFile(path: string): boolean {
  return /(?:^|\/)(?:tests?\/|test_[^/]*\.py$)|_test\.(?:py|go)$|\.(?:test|spec)\.\w+$/.test(path);
}

function imports(text: string, path: string): boolean {
  return filesImported(text).some((file) => `/${path}`.endsWith(`/${file.replace(/^\/+/, '')}`));
}

/**
 * Returns the files that Python source code may import, for example `gossip/wire.py` or `gossip/__init__.py`. The paths
 * of relative imports start with `/`.
 */
function filesImported(text: string): readonly string[] {
  const modules = [...text.matchAll(/^[ \t]*(?:lazy\s+)?(?:from\s+([\w.]+)\s+)?import\s+([^#\n]*)/gm)].flatMap(
    ([, from, names = '']) => {
      const named = names.split(/\s+as\s+\w+|[\s,()]+/).filter((name) => name !== '');
      return from === undefined ? named : [from, ...named.map((name) => `${from}.${name}`)];
    },
  );
  return modules.map((module) => module.replaceAll('.', '/')).flatMap((path) => [`${path}.py`, `${path}/__init__.py`]);
}

/** Returns the directory of the requirements file if it contains the import root, and the import root otherwise. */
function projectDirectory(tree: SourceTree, path: string): string {
  const [home, project] = [importDirectory(tree, path), findDirectoryWith(DEPENDENCY_FILES, tree, path)];
  return project !== undefined && isInside(home, project) ? project : home;
}

/**
 * Returns the import root of a Python file, which is the directory that its imports are resolved against, for example
 * `src`. This is normally the directory that contains the file's package. It is inside the package only if the file has
 * no relative imports and its imports cannot be resolved from outside.
 */
function importDirectory(tree: SourceTree, path: string): string {
  const files = filesImported(tree.read(path));
  let whole = path;
  while (directoryOf(whole) !== '' && tree.paths.includes(joinPath(directoryOf(whole), '__init__.py')))
    whole = directoryOf(whole);
  const isScript = !files.some((file) => file.startsWith('/'));
  return (
    findDirectoryWith(files, tree, whole) ??
    (isScript ? findDirectoryWith(files, tree, path) : undefined) ??
    directoryOf(whole)
  );
}

/**
 * Returns the command that runs a Python file. A file inside a package is run with `-m` so that its relative imports
 * work.
 */
function startCommand(tree: SourceTree, python: string, source: Source, directory: string): string {
  const { path } = source;
  const home = importDirectory(tree, path);
  const module = pathRelativeTo(home, path)
    .replace(/(?:\/__main__)?\.py$/, '')
    .replaceAll('/', '.');
  const call = findEntryPointCall(tree, source, module.replace(/\.__init__$/, ''));
  if ((home === directoryOf(path) && call === undefined) || !isInside(home, directory))
    return `${python} ${formatShellWord(pathRelativeTo(directory, path))}`;
  const variable = home === directory ? '' : `env ${formatShellWord(`PYTHONPATH=${pathRelativeTo(directory, home)}`)} `;
  return `${variable}${python} ${call === undefined ? `-m ${module}` : `-c ${formatShellWord(call)}`}`;
}

/**
 * Returns code that calls a module's entry point from pyproject.toml. In a project from `uv init --package`, the module
 * only defines `main`, so running it would do nothing.
 */
function findEntryPointCall(tree: SourceTree, { path, text }: Source, module: string): string | undefined {
  const project = findDirectoryWith(['pyproject.toml'], tree, path);
  if (
    project === undefined ||
    MAIN_GUARD.test(text) ||
    !tree.read(joinPath(project, 'pyproject.toml')).includes(module)
  )
    return undefined;
  const entryPoints = readPythonEntryPoints(tree, joinPath(project, 'pyproject.toml'));
  const name = entryPoints.find((each) => each.startsWith(`${module}:`))?.slice(module.length + 1);
  return name && `import ${module} as program; raise SystemExit(program.${name}())`;
}

function linesOf(text: string): string[] {
  const lines = text.replaceAll(/\\\r?\n/g, ' ').split(/\r?\n/);
  const bare = lines.map((line) => line.replace(/(?:^|\s)#.*/, '').replaceAll(/\s--hash=\S+/g, ''));
  return bare.map((line) => line.trim()).filter((line) => line !== '');
}

/** The fields of package.json that the recipe uses. */
interface Manifest {
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** Matches JavaScript and TypeScript files. */
const SOURCE_FILE = /\.[cm]?[jt]s$/;
/** Matches type declarations and minified bundles, which cannot be entry points. */
const NON_ENTRY_FILE = /\.(?:d\.[cm]?ts|min\.js)$/;

/**
 * Returns the recipe for a JavaScript or TypeScript node, or undefined if there is none.
 *
 * @throws PROGRAM_FAILED if the entry point is ambiguous or package.json is invalid.
 */
export function findJavaScriptRecipe(tree: SourceTree, options: RecipeOptions): Recipe | undefined {
  const files = readMatchingSources(
    tree,
    (path) => SOURCE_FILE.test(path) && !NON_ENTRY_FILE.test(path) && !isTestFile(path),
  );
  const outputs = findCompiledFiles(tree, files);
  const sources = files.filter(({ path }) => !outputs.has(path));
  const node = chooseNode(
    sources.filter(({ text }) => definesNodeFlags(text)),
    'file that defines -gossipAddr',
  );
  if (node === undefined) return undefined;
  const directory = findDirectoryWith(['package.json'], tree, node.path) ?? directoryOf(node.path);
  const client = chooseClient(
    sources.filter(({ path, text }) => isInside(path, directory) && definesClientFlags(text)),
  );
  const manifest = readManifest(tree, directory);
  const isTyped = TYPESCRIPT_FILE.test(node.path);
  const language = isTyped ? 'TypeScript' : 'JavaScript';
  const { build, start } = planTypeScript(tree, directory, manifest, isTyped);
  // The flags can be defined in a module, such as options.ts, that the file in the start script imports.
  const [, started = ''] = /^(?:node|tsx) (?:--\S+ )*(\S+)/.exec(manifest.scripts?.['start'] ?? '') ?? [];
  const isEntry = ({ path, text }: Source): boolean =>
    path === joinPath(directory, ...started.split('/')) &&
    text.includes(`/${nameOf(node.path).replace(SOURCE_FILE, '')}`);
  const entry = sources.find(isEntry) ?? node;
  const packages = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies });
  return {
    directory,
    steps: [
      describePrograms(language, entry, client),
      ...(packages.length === 0
        ? []
        : [
            `installed the packages listed in package.json without running their install scripts: ${packages.join(', ')}`,
          ]),
    ],
    fetch: packages.length === 0 ? [] : [fetchCommand(tree, directory, options)],
    build,
    doubt: describeDeviation(manifest),
    ...nodeCommand(start(entry), [node, ...sources], '--'),
    client: client === undefined ? undefined : `${start(client)} ${clientFlags(client.text, '--')}`,
  };
}

/** Returns the paths to which an earlier build may have compiled the node and the client. */
function findCompiledFiles(tree: SourceTree, files: readonly Source[]): ReadonlySet<string> {
  const programs = files.filter(({ text }) => definesNodeFlags(text) || definesClientFlags(text));
  const outputs = programs.flatMap(({ path }) => {
    const directory = findDirectoryWith(['package.json'], tree, path) ?? directoryOf(path);
    const output = joinPath(directory, compiledPath(tree, directory, pathRelativeTo(directory, path)));
    return output === path ? [] : [output];
  });
  return new Set(outputs);
}

function readManifest(tree: SourceTree, directory: string): Manifest {
  const path = joinPath(directory, 'package.json');
  if (!tree.paths.includes(path)) return {};
  try {
    return JSON.parse(tree.read(path)) as Manifest;
  } catch (error) {
    throw new PeersterError('PROGRAM_FAILED', `${path} is not valid JSON: ${(error as Error).message}`);
  }
}

/**
 * Returns the command that installs npm packages. In a copy of the directory, it first deletes .npmrc, which could make
 * npm run submitted programs.
 */
function fetchCommand(tree: SourceTree, directory: string, { keepsToolSettings }: RecipeOptions): string {
  const isLocked = ['package-lock.json', 'npm-shrinkwrap.json'].some((name) =>
    tree.paths.includes(joinPath(directory, name)),
  );
  return `${keepsToolSettings ? '' : 'rm -f .npmrc && '}npm ${isLocked ? 'ci' : 'install'} --ignore-scripts --no-audit --no-fund`;
}

const TYPESCRIPT_FILE = /\.[cm]?ts$/;

/** Matches a script in which Node.js runs TypeScript by stripping its types, without a loader. */
const RUNS_TYPESCRIPT = /^node (?:--(?!\S*(?:transform|loader|import|require))\S+ )*\S+\.[cm]?ts(?!\S)/;

/**
 * Returns the build commands, and a function that returns the command for a program. TypeScript runs directly if the
 * start script runs it that way, or if nothing compiles it. Many such projects use tsc only to check types.
 */
function planTypeScript(tree: SourceTree, directory: string, manifest: Manifest, isTyped: boolean) {
  const { scripts = {}, dependencies, devDependencies } = manifest;
  const packages = { ...dependencies, ...devDependencies };
  const config = joinPath(directory, 'tsconfig.json');
  const hasCompiler = isTyped && 'typescript' in packages && tree.paths.includes(config);
  const build = scripts['build'] === undefined ? (hasCompiler ? ['node_modules/.bin/tsc'] : []) : ['npm run build'];
  const { noEmit, emitDeclarationOnly } = isTyped ? readCompilerOptions(tree, config) : {};
  const onlyChecks = noEmit || emitDeclarationOnly || /^tsc .*--noEmit[^&;]*$/.test(scripts['build'] ?? '');
  const script = scripts['start'] ?? '';
  const startsSource = RUNS_TYPESCRIPT.test(script) || (script.startsWith('tsx ') && 'tsx' in packages);
  // A build script can override `noEmit` with another configuration file, and the start script then names its output.
  const isDirect = build.length === 0 || startsSource || (onlyChecks && !/^node \S+js\b/.test(script));
  const loader = 'tsx' in packages ? '--import tsx ' : '';
  return {
    // A type error does not stop the author's program, but the script may also generate files.
    build:
      isTyped && isDirect ? build.filter((each) => each.startsWith('npm')).map((each) => `${each} || true`) : build,
    start: ({ path }: Source): string => {
      const source = pathRelativeTo(directory, path);
      if (isDirect && TYPESCRIPT_FILE.test(path)) return `node ${loader}${formatShellWord(source)}`;
      return `node ${formatShellWord(compiledPath(tree, directory, source))}`;
    },
  };
}

/** Returns a `Recipe.doubt`. For example, an author who runs TypeScript with tsx never sees the errors of tsc. */
function describeDeviation({ scripts = {} }: Manifest): string | undefined {
  const skipped = Object.keys(scripts).find((name) => /^(?:(?:pre|post)?install|prepare)$/.test(name));
  if (skipped !== undefined) return `the "${skipped}" script of package.json was not run`;
  return scripts['build'] === undefined ? 'package.json has no "build" script' : undefined;
}

/**
 * Returns the path of a file's compiled output, based on `outDir` and `rootDir` in tsconfig.json. Without `outDir`, the
 * output is next to the source file.
 */
function compiledPath(tree: SourceTree, directory: string, path: string): string {
  const compiled = path.replace(/\.([cm]?)ts$/, '.$1js');
  if (compiled === path) return path;
  const options = readCompilerOptions(tree, joinPath(directory, 'tsconfig.json'));
  const { outDir, rootDir = path.startsWith('src/') ? 'src' : '' } = options;
  if (outDir === undefined) return compiled;
  const [out, root] = [joinPath(...outDir.split('/')), joinPath(...rootDir.split('/'))];
  return joinPath(out, isInside(compiled, root) ? pathRelativeTo(root, compiled) : compiled);
}
