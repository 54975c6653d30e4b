// Detects how to build and start a submission by inspecting its files.
//
// `findRecipe` tries each language in turn. This file contains the recipes for Rust, Java, Make, CMake, build scripts
// and prebuilt executables. See go-recipe.ts and script-recipes.ts for the other languages.
// cspell:ignore fpermissive fcommon stdint DCMAKE
import { PeersterError } from '../../../core/protocol/errors.js';
import { formatShellWord, splitShellWords } from '../../scenario/programs/commands.js';
import {
  chooseClient,
  clientFlags,
  definesClientFlags,
  definesNodeFlags,
  describePrograms,
  findNodeProgram,
  nodeCommand,
} from './course-programs.js';
import { createStartScript, findGoRecipe } from './go-recipe.js';
import { type CargoManifest, hasCargoDependencies, readCargoManifest } from './manifests.js';
import {
  convertLineEndings,
  findUnusedBuildFile,
  noRecipeError,
  OUTPUT_DIRECTORY,
  type Recipe,
  type RecipeOptions,
} from './recipe.js';
import { findJavaScriptRecipe, findPythonRecipe, isTestFile, planPythonInstall } from './script-recipes.js';
import {
  commonDirectory,
  directoryOf,
  findDirectoryWith,
  isInside,
  joinPath,
  nameOf,
  pathDepth,
  pathRelativeTo,
  readMatchingSources,
  type Source,
  type SourceTree,
} from './source-tree.js';

/**
 * The recipe finders in priority order. The first one that finds a node wins. JavaScript comes late because nodes in
 * other languages often include a web UI.
 */
const FINDERS = [
  findGoRecipe,
  findRustRecipe,
  findJavaRecipe,
  findPythonRecipe,
  findJavaScriptRecipe,
  findMakeRecipe,
  findScriptRecipe,
  findExecutableRecipe,
] as const;

/**
 * Returns the recipe for a submission.
 *
 * @throws PROGRAM_FAILED if no recipe matches.
 */
export function findRecipe(tree: SourceTree, options: RecipeOptions = {}): Recipe {
  for (const find of FINDERS) {
    const own = find(tree, options);
    if (own === undefined) continue;
    // A recipe that runs one of the author's build files sets `doubt` itself.
    const recipe = { doubt: findUnusedBuildFile(tree, own.directory), ...own };
    const found = needsTopLevel(tree, recipe, options) ? moveToCommonDirectory(recipe, '') : recipe;
    return found.client === undefined && options.client === undefined ? withOtherClient(tree, found, options) : found;
  }
  if (tree.paths.length === 0) throw new PeersterError('PROGRAM_FAILED', 'the directory contains no files');
  if (tree.paths.some((path) => path.endsWith('.go')))
    throw noRecipeError('cannot find a main package that defines -gossipAddr');
  const node = tree.paths.find((path) => !isTestFile(path) && definesNodeFlags(tree.read(path)));
  throw noRecipeError(
    node === undefined
      ? 'cannot find a program that defines -gossipAddr'
      : `cannot determine how to build the node in ${node}`,
  );
}

/**
 * Returns the root of the project within a submission. If no recipe matches, for example because files are missing,
 * returns the directory that contains all manifests, or else the top-level directory.
 */
export function findProjectRoot(tree: SourceTree): string {
  try {
    return findRecipe(tree, { allowMissingPackages: true }).directory;
  } catch (error) {
    if (!(error instanceof PeersterError)) throw error;
    const manifests = tree.paths.filter((path) =>
      /^(?:go\.mod|Cargo\.toml|pyproject\.toml|pom\.xml)$/.test(nameOf(path)),
    );
    return commonDirectory(manifests.map(directoryOf));
  }
}

/**
 * Returns whether the user's commands must run in the submission's top-level directory instead of the recipe's
 * directory. This is the case if a Makefile, or a file that the commands refer to, exists at the top level but not in
 * the recipe's directory. Always returns false if the commands run a program that the recipe builds.
 */
function needsTopLevel({ paths }: SourceTree, recipe: Recipe, known: RecipeOptions): boolean {
  const wordsOf = ({ node = '', client = '' }: RecipeOptions): readonly string[] =>
    splitShellWords(`${node} ${client}`);
  const words = wordsOf(known);
  const isBuilt = wordsOf(known.node ? { node: recipe.node } : recipe).some(
    (word) => word.startsWith('./') && words.includes(word),
  );
  const exists = (path: string): boolean => paths.some((each) => isInside(each, path));
  const files = ['Makefile', ...words].map((word) => joinPath(...word.split('/')));
  // The file itself may not exist until the build has run, so its directory counts too.
  const places = [...files, ...files.map(directoryOf).filter((path) => path !== '')];
  return (
    words.length > 0 && !isBuilt && places.some((path) => exists(path) && !exists(joinPath(recipe.directory, path)))
  );
}

/**
 * Changes a recipe's directory to the closest common ancestor of that directory and `other`. The build commands and the
 * nodes still run in the original directory.
 */
function moveToCommonDirectory(recipe: Recipe, other: string): Recipe {
  const directory = commonDirectory([recipe.directory, other]);
  const home = pathRelativeTo(directory, recipe.directory);
  if (home === '') return recipe;
  const inside = (command: string): string => `cd ${formatShellWord(home)} && ${command}`;
  const files = Object.entries(recipe.files ?? {}).map(([name, text]) => [joinPath(home, name), text] as const);
  const start = `${OUTPUT_DIRECTORY}/start`;
  return {
    ...recipe,
    directory,
    files: { ...Object.fromEntries(files), [start]: createStartScript(home) },
    fetch: (recipe.fetch ?? []).map(inside),
    bin: recipe.bin && joinPath(home, recipe.bin),
    build: recipe.build.map(inside),
    node: `sh ${start} ${recipe.node}`,
    client: recipe.client && `sh ${start} ${recipe.client}`,
  };
}

/**
 * Adds a client written in a different language than the node, if there is one. Prefers a script to a client built with
 * Make.
 */
function withOtherClient(tree: SourceTree, narrow: Recipe, options: RecipeOptions): Recipe {
  const files = readMatchingSources(
    tree,
    (path) => /\.(?:py|[cm]?js)$|^[^.]+$/.test(nameOf(path)) && !isTestFile(path),
  );
  const scripts = files.filter(
    ({ path, text }) => (nameOf(path).includes('.') || /^#!.*python/.test(text)) && definesClientFlags(text),
  );
  const inside = scripts.filter(({ path }) => isInside(path, narrow.directory));
  const script = chooseClient(inside.length > 0 ? inside : scripts);
  if (script === undefined) return withMakefileClient(tree, narrow);
  const recipe = moveToCommonDirectory(narrow, directoryOf(script.path));
  const isPython = !/\.[cm]?js$/.test(script.path);
  const own = isPython ? planPythonInstall(tree, [script], options) : { python: 'node', steps: [], fetch: [] };
  return {
    ...recipe,
    steps: [...recipe.steps, `used ${script.path} as the client`, ...own.steps],
    bin: recipe.bin ?? own.bin,
    fetch: [...(recipe.fetch ?? []), ...own.fetch],
    client: `${own.python} ${formatShellWord(pathRelativeTo(recipe.directory, script.path))} ${clientFlags(script.text, '--')}`,
  };
}

/**
 * Adds a C or C++ client that is built by a Makefile. The Makefile may also try to build the node, which can fail
 * because the node's dependencies are stored elsewhere. Errors from `make` are therefore ignored as long as the client
 * is produced.
 */
function withMakefileClient(tree: SourceTree, narrow: Recipe): Recipe {
  const source = readMatchingSources(tree, (path) => C_SOURCE.test(path)).find(({ text }) => definesClientFlags(text));
  const makefiles = readMatchingSources(tree, (path) => MAKEFILE.test(nameOf(path)));
  const built = makefiles.flatMap(({ path, text }) =>
    programsOf(text).map((name) => ({ path, program: joinPath(directoryOf(path), name) })),
  );
  const client = built.find(
    ({ program }) => /client/i.test(nameOf(program)) && !tree.paths.some((path) => path.startsWith(`${program}/`)),
  );
  if (source === undefined || client === undefined) return narrow;
  const recipe = moveToCommonDirectory(narrow, directoryOf(client.path));
  const program = formatShellWord(`./${pathRelativeTo(recipe.directory, client.program)}`);
  const makefile = pathRelativeTo(recipe.directory, client.path);
  return {
    ...recipe,
    steps: [...recipe.steps, `built the client with make, using ${client.path}`],
    trial: [...(recipe.trial ?? []), 'cc --version'],
    build: [
      `${convertLineEndings(makefile)}; make -i -C ${formatShellWord(`./${directoryOf(makefile)}`)}; test -x ${program}`,
      ...recipe.build,
    ],
    client: `${program} ${clientFlags(source.text)}`,
  };
}

/** Magic numbers at the start of executable files, decoded as Latin-1. */
const SCRIPT_MAGIC = '#!';
const ELF_MAGIC = '\u007fELF';
const FOREIGN_MAGIC = {
  MZ: 'Windows',
  '\u00cf\u00fa\u00ed\u00fe': 'macOS',
  '\u00ca\u00fe\u00ba\u00be': 'macOS',
} as const;

/**
 * Returns the recipe for a node submitted as a binary or an executable script, or undefined if there is none.
 *
 * @throws PROGRAM_FAILED if the binary was built for another operating system.
 */
function findExecutableRecipe(tree: SourceTree): Recipe | undefined {
  const files = readMatchingSources(tree, (path) => /^[^.]+(?:\.(?:exe|sh))?$/.test(nameOf(path)));
  const candidates = files
    .filter(({ text }) => isProgram(text))
    .toSorted((a, b) => pathDepth(a.path) - pathDepth(b.path));
  // A script that mentions a flag is usually a test that starts nodes, so scripts must define the flag.
  const hasFlag = ({ text }: Source, name: string, isDefined: (text: string) => boolean): boolean =>
    text.startsWith(SCRIPT_MAGIC) ? isDefined(text) : text.includes(name);
  const node =
    candidates.find(({ path }) => /^peerster$/i.test(nameOf(path))) ??
    onlyOne(
      candidates.filter((each) => nameOf(each.path) !== 'client' && hasFlag(each, 'gossipAddr', definesNodeFlags)),
    );
  if (node === undefined) return undefined;
  const [, system] = Object.entries(FOREIGN_MAGIC).find(([start]) => node.text.startsWith(start)) ?? [];
  if (system !== undefined)
    throw noRecipeError(`${node.path} was built for ${system}, and the node's source code was not found`);
  const directory = directoryOf(node.path);
  const others = candidates.filter((each) => each !== node && isInside(each.path, directory));
  const client =
    others.find(({ path }) => nameOf(path) === 'client') ??
    onlyOne(others.filter((each) => hasFlag(each, 'UIPort', definesClientFlags) && !each.text.includes('gossipAddr')));
  const programs = [node, ...(client === undefined ? [] : [client])];
  const scripts = programs
    .filter(({ text }) => text.startsWith(SCRIPT_MAGIC))
    .map(({ path }) => pathRelativeTo(directory, path));
  const found = programs.map(({ path }) => formatShellWord(pathRelativeTo(directory, path)));
  return {
    directory,
    steps: [`used ${found.join(' and ')} as submitted, because the node's source code was not found`],
    build: [...(scripts.length > 0 ? [convertLineEndings(...scripts)] : []), `chmod +x ${found.join(' ')}`],
    ...nodeCommand(`./${found[0]}`, [{ text: '"UIPort"' }]),
    client: client === undefined ? undefined : `./${found[1]} ${clientFlags('')}`,
  };
}

/** Returns the only item of a list, or undefined if the list is empty or has several items. */
function onlyOne<T>(items: readonly T[]): T | undefined {
  return items.length === 1 ? items[0] : undefined;
}

function isProgram(text: string): boolean {
  return [SCRIPT_MAGIC, ELF_MAGIC, ...Object.keys(FOREIGN_MAGIC)].some((start) => text.startsWith(start));
}

const MAKEFILE = /^(?:GNUm|[Mm])akefile$/;

/** Matches Make targets that do not name a program. */
const NON_PROGRAM_TARGET = /^(?:all|build|clean|default|install|test|run|help|format|lint|\..*|.*[.%$=|].*)$/;

/**
 * Returns the recipe for a node with a Makefile, or undefined if there is none.
 *
 * @throws PROGRAM_FAILED if it is unclear which target is the node.
 */
function findMakeRecipe(tree: SourceTree, options: RecipeOptions): Recipe | undefined {
  const [makefile] = tree.paths
    .filter((path) => MAKEFILE.test(nameOf(path)))
    .toSorted((a, b) => pathDepth(a) - pathDepth(b));
  return makefile === undefined
    ? undefined
    : createBuildToolRecipe(tree, makefile, programsOf(tree.read(makefile)), 'make', options);
}

/**
 * Returns the recipe for a project with a build tool. `command` builds the given `programs` from the build file `file`,
 * and one of those programs is selected as the node. Returns undefined if no source file defines the node flags.
 *
 * @throws PROGRAM_FAILED if it is unclear which program is the node.
 */
function createBuildToolRecipe(
  tree: SourceTree,
  file: string,
  programs: readonly string[],
  command: string,
  { isInPlace }: RecipeOptions,
): Recipe | undefined {
  const directory = directoryOf(file);
  const files = tree.paths.filter((path) => isInside(path, directory) && /\.(?!md$)\w+$/.test(path));
  const sources = files.map((path) => ({ text: tree.read(path) }));
  if (!sources.some(({ text }) => definesNodeFlags(text))) return undefined;
  const client = onlyOne(programs.filter((name) => /client/i.test(name)));
  const others = programs.filter((name) => !/client/i.test(name));
  const node = onlyOne(others) ?? onlyOne(others.filter((name) => /peerster|gossip|node/i.test(nameOf(name))));
  if (node === undefined) throw noRecipeError(`cannot determine which program in ${file} is the node`);
  const make = (name: string): string =>
    `test -x ${formatShellWord(name)} || ! make -n ${formatShellWord(name)} > /dev/null 2>&1 || make ${formatShellWord(name)}`;
  // Make would consider the output of a build on macOS or Windows up to date.
  const stale = (isInPlace ? [] : tree.paths)
    .filter(
      (path) =>
        isInside(path, directory) && (path.endsWith('.o') || programs.includes(pathRelativeTo(directory, path))),
    )
    .filter((path) => Object.keys(FOREIGN_MAGIC).some((start) => tree.read(path).startsWith(start)))
    .map((path) => formatShellWord(`./${pathRelativeTo(directory, path)}`));
  // The default target does not always build the programs. For example, it may only print help. Build any missing
  // programs by name. If `make -n` finds no rule for a name, this recipe guessed the name wrongly, so the build must
  // not fail.
  const commands = [command, `${client === undefined ? '' : `${make(client)}; `}${make(node)}`];
  const canRetry = !isInPlace && files.some((path) => C_SOURCE.test(path));
  return {
    directory,
    doubt: findUnusedBuildFile(tree, directory, file),
    steps: [
      `built ${node}${client === undefined ? '' : ` and ${client}`} with ${command.split(' ')[0]}, using ${file}`,
    ],
    ...(canRetry && { files: { [RETRY_SCRIPT]: createRetryScript(commands) } }),
    build: [
      ...(stale.length === 0 ? [] : [`rm -f ${stale.join(' ')}`]),
      convertLineEndings(nameOf(file)),
      ...commands.map((each) => (canRetry ? `${each} || sh ${RETRY_SCRIPT} $?` : each)),
    ],
    ...nodeCommand(`./${formatShellWord(node)}`, sources),
    client:
      client &&
      `./${formatShellWord(client)} ${clientFlags(sources.find(({ text }) => definesClientFlags(text))?.text ?? '')}`,
  };
}

const C_SOURCE = /\.(?:c|cc|cpp|cxx)$/;
const RETRY_SCRIPT = `${OUTPUT_DIRECTORY}/retry-as-older-c`;

/**
 * Returns a script that repeats a failed build with the defaults of older compilers. GCC 10 rejects a variable that is
 * defined in a header, GCC 14 an undeclared function, and GCC 15 and 16 default to C23 and C++20. The script wraps the
 * compilers, because a build file can name them directly. Options in the build file come later and take precedence.
 *
 * The script prints nothing, so that the student sees the first errors. If it fails, it exits with its argument.
 */
function createRetryScript(commands: readonly string[]): string {
  return String.raw`exec > /dev/null 2>&1
bin="$PWD/${OUTPUT_DIRECTORY}/compilers"
mkdir "$bin" || exit "$1"
wrap() { real=$(command -v "$1") && printf '#!/bin/sh\nexec "%s" -w %s "$@"\n' "$real" "$2" > "$bin/$1" && chmod +x "$bin/$1"; }
for name in cc gcc; do wrap $name '-std=gnu17 -fpermissive -fcommon'; done
for name in c++ g++; do wrap $name '-std=gnu++17 -include stdint.h'; done
PATH="$bin:$PATH"
find . '(' -name '*.o' -o -name CMakeCache.txt ')' -newer "$0" -exec rm {} +
${commands.map((command) => `(${command})`).join(' && ')} || exit "$1"
`;
}

/**
 * Returns the programs that a Makefile may build. These are the outputs named by `-o`, the targets, and the targets'
 * prerequisites. Prerequisites are included because a pattern rule may build them.
 */
function programsOf(makefile: string): string[] {
  const lines = makefile.replaceAll('\\\n', ' ');
  const variables = new Map<string, string>();
  const fill = (part: string): string =>
    part.replaceAll(/\$[({](\w+)[)}]/g, (all, name: string) => variables.get(name) ?? all);
  // Limit the length, because nested variables can expand exponentially.
  for (const [, name = '', value = ''] of lines.matchAll(/^(\w+)\s*[:?]?=\s*(.*?)\s*$/gm))
    variables.set(name, fill(value).slice(0, 10_000));
  const text = fill(lines);
  const linked = [...text.matchAll(/^\t(?:cd\s+(\S+)\s*&&)?.*\s-o\s*(\S+)/gm)].map(([, directory = '', name = '']) =>
    joinPath(directory, name),
  );
  const targets = [...text.matchAll(/^([^\s:#=][^:#=]*)::?(?!:?=)([^#;\n]*)/gm)].flatMap(([, ...names]) =>
    names.join(' ').trim().split(/\s+/),
  );
  return [...new Set([...linked, ...targets].map((name) => name.replace(/^\.\//, '')))].filter(
    (name) => !NON_PROGRAM_TARGET.test(name),
  );
}

/**
 * Returns the recipe for a node built with CMake or build.sh, or undefined if there is none. The recipe links all newly
 * built executables into the directory `built`, regardless of where the build puts them.
 *
 * @throws PROGRAM_FAILED if it is unclear which program is the node.
 */
function findScriptRecipe(tree: SourceTree, options: RecipeOptions): Recipe | undefined {
  const scripts = readMatchingSources(tree, (path) => /^(?:CMakeLists\.txt|build\.sh)$/.test(nameOf(path)));
  const [script, ...others] = scripts.toSorted((a, b) => pathDepth(a.path) - pathDepth(b.path));
  if (script === undefined) return undefined;
  // The outermost build file may delegate the definition of programs to nested files.
  const texts = [script.text, ...others.map(({ text }) => script.text + text)];
  const programs = texts.map(programsOfScript).find((names) => names.length > 0);
  const name = nameOf(script.path);
  // Without the minimum, CMake 4 rejects a project that was written for a version before 3.5.
  const build =
    name === 'build.sh'
      ? 'bash build.sh'
      : `cmake -B ${OUTPUT_DIRECTORY} -DCMAKE_POLICY_VERSION_MINIMUM=3.5 . && cmake --build ${OUTPUT_DIRECTORY}`;
  const take = `mkdir -p built && find . -type f -perm -u+x -newer ${name} -exec ln -f {} built ';'`;
  return programs && createBuildToolRecipe(tree, script.path, programs, `${build} && ${take}`, options);
}

/**
 * Returns the executables that a shell script or CMake file builds. Ignores object files and the arguments of `set -o`.
 */
function programsOfScript(text: string): string[] {
  // "Project" is CMake's default project name.
  const [, project = 'Project'] = [...text.matchAll(/\bproject\s*\(\s*"?([\w-]+)/g)].at(-1) ?? [];
  const filled = text.replaceAll(/\$\{PROJECT_NAME\}/g, project).replaceAll(/\bset\s+-[^;&|\n]*/g, '');
  const linked = filled.matchAll(/(?:\s-o\s*(?:\S*[/"'])?|\badd_executable\s*\(\s*"?)([\w.-]+)/g);
  const names = [...new Set([...linked].map(([, name]) => name as string))];
  return names.filter((name) => !NON_PROGRAM_TARGET.test(name)).map((name) => `built/${name}`);
}

/** A binary target of a Cargo package. */
interface Binary extends Source {
  readonly name: string;
}

/**
 * Fails if any manifest names a registry by its URL, even with escapes in the key. Cargo has no setting that forbids
 * this, and it also reads manifests that `SourceTree` omits.
 */
const REFUSE_REGISTRIES = String.raw`if find . -name Cargo.toml -exec grep -qE 'registry-index|\\(x|u00|U000000)[267]' {} ';' -print | grep -q .; then echo 'crates are fetched only from crates.io'; exit 1; fi`;

/** Configures the user's mirror in the temporary home directory of a sandboxed fetch. See `findMirrorSettings`. */
const CONFIGURE_CRATES_MIRROR = String.raw`if [ -n "$PEERSTER_CRATES_INDEX" ]; then mkdir ~/.cargo && printf '[source]\ncrates-io.replace-with = "mirror"\nmirror.registry = "%s"\n' "$PEERSTER_CRATES_INDEX" > ~/.cargo/config.toml; fi`;

/**
 * Fetches crates. Settings in the working directory and its ancestors could make cargo or rustup run submitted code, so
 * cargo runs in the root directory. The command deletes the project's own settings, so use it only in a copy.
 */
const VENDOR_CRATES = `rm -rf .cargo rust-toolchain rust-toolchain.toml && mkdir .cargo && ${CONFIGURE_CRATES_MIRROR} && (cd / && cargo vendor --respect-source-config --manifest-path "$OLDPWD/Cargo.toml" "$OLDPWD/${OUTPUT_DIRECTORY}/crates") > .cargo/config.toml`;

/** Returns the recipe for a Rust node, or undefined if there is none. */
function findRustRecipe(tree: SourceTree, { keepsToolSettings }: RecipeOptions): Recipe | undefined {
  const manifests = tree.paths
    .filter((path) => nameOf(path) === 'Cargo.toml')
    .toSorted((a, b) => pathDepth(a) - pathDepth(b));
  const [outermost] = manifests;
  if (outermost === undefined) return undefined;
  const directory = directoryOf(outermost);
  const sources = readMatchingSources(tree, (path) => path.endsWith('.rs') && isInside(path, directory));
  if (!sources.some(({ text }) => definesNodeFlags(text))) return undefined;
  const packages = manifests.map((path) => ({ path, manifest: readCargoManifest(tree, path, path === outermost) }));
  const binaries = packages.flatMap(({ path, manifest }) => binariesOf(tree, directoryOf(path), manifest));
  const node = findNodeProgram(binaries, sources, 'Rust binary');
  if (node === undefined) return undefined;
  const client = chooseClient(binaries.filter(({ text }) => definesClientFlags(text)));
  const programs = client === undefined ? [node] : [node, client];
  const hasDependencies = packages.some(({ manifest }) => hasCargoDependencies(manifest));
  return {
    directory,
    steps: [
      `found a Rust node (${node.name}), ${client === undefined ? 'but no client' : `and its client (${client.name})`}`,
      ...(hasDependencies ? ['fetched the crates listed in Cargo.toml'] : []),
    ],
    fetch: hasDependencies ? (keepsToolSettings ? ['cargo fetch'] : [REFUSE_REGISTRIES, VENDOR_CRATES]) : [],
    build: [
      `cargo build --release --offline --target-dir ${OUTPUT_DIRECTORY}/target ${programs.map(({ name }) => `--bin ${name}`).join(' ')}`,
      `mv ${programs.map(({ name }) => `${OUTPUT_DIRECTORY}/target/release/${name}`).join(' ')} ${OUTPUT_DIRECTORY} && rm -r ${OUTPUT_DIRECTORY}/target`,
    ],
    ...nodeCommand(`${OUTPUT_DIRECTORY}/${formatShellWord(node.name)}`, [node, ...sources], '--'),
    client: client === undefined ? undefined : `${OUTPUT_DIRECTORY}/${client.name} ${clientFlags(client.text, '--')}`,
  };
}

/**
 * Returns a package's binaries: those declared in its manifest, and those that Cargo discovers in `src/main.rs` and
 * `src/bin`.
 */
function binariesOf(tree: SourceTree, directory: string, { package: own, bin = [] }: CargoManifest): Binary[] {
  const automatic = tree.paths
    .filter((path) => isInside(path, directory))
    .flatMap((path) => {
      const inside = pathRelativeTo(directory, path);
      const name = inside === 'src/main.rs' ? own?.name : /^src\/bin\/([^/]+?)(?:\.rs|\/main\.rs)$/.exec(inside)?.[1];
      return name === undefined ? [] : [{ name, path }];
    });
  const declared = bin.flatMap(({ name, path }) => {
    const file =
      path === undefined ? automatic.find((each) => each.name === name)?.path : joinPath(directory, ...path.split('/'));
    return name !== undefined && file !== undefined && tree.paths.includes(file) ? [{ name, path: file }] : [];
  });
  const discovered = automatic.filter(
    ({ name, path }) => own?.autobins !== false && !declared.some((each) => each.name === name || each.path === path),
  );
  return [...declared, ...discovered].map((binary) => ({ ...binary, text: tree.read(binary.path) }));
}

const RESOURCES = 'src/main/resources';

/** Argument file that lists the Java sources for javac, because the paths might not fit on a command line. */
const SOURCES = `${OUTPUT_DIRECTORY}/sources.txt`;

/**
 * Returns the recipe for a Java node, or undefined if there is none. The recipe calls javac directly. Maven and Gradle
 * are unsafe to use, because they would run the project's code and plugins while network access is enabled.
 *
 * @throws PROGRAM_FAILED if the main class is ambiguous.
 */
function findJavaRecipe(tree: SourceTree): Recipe | undefined {
  // The libraries go on the class path, where a module declaration would not find them.
  const all = readMatchingSources(tree, (path) => path.endsWith('.java') && nameOf(path) !== 'module-info.java');
  const mainClasses = all.filter(({ text }) => /\bvoid\s+main\s*\(/.test(text));
  const node = findNodeProgram(mainClasses, all, 'main class');
  if (node === undefined) return undefined;
  const directory = projectDirectory(tree, node);
  const sources = all.filter(({ path }) => isInside(path, directory) && !`/${path}`.includes('/src/test/'));
  const client = chooseClient(mainClasses.filter((each) => sources.includes(each) && definesClientFlags(each.text)));
  const jars = tree.paths.filter(
    (path) => path.endsWith('.jar') && isInside(path, directory) && !`/${path}`.includes('/gradle/'),
  );
  const libraries = jars.map((path) => pathRelativeTo(directory, path));
  const start = ({ path, text }: Source): string => {
    const name = [packageOf(text), nameOf(path).replace(/\.java$/, '')].filter((part) => part !== '').join('.');
    return `java -cp ${formatShellWord([`${OUTPUT_DIRECTORY}/classes`, ...libraries].join(':'))} ${name}`;
  };
  const javac = `javac -encoding UTF-8 -d ${OUTPUT_DIRECTORY}/classes${libraries.length === 0 ? '' : ` -cp ${formatShellWord(libraries.join(':'))}`}`;
  const local = (path: string): string => formatShellWord(`./${pathRelativeTo(directory, path)}`);
  const mains = [node, client].flatMap((each) => (each === undefined ? [] : local(each.path)));
  // Since JDK 23, annotation processors such as Lombok run only with -proc:full.
  const compile = libraries.length === 0 ? javac : `${javac} -proc:full`;
  const attempts = [
    `${compile} @${SOURCES}`,
    // The author may compile only the main classes, and then never notices an error in an unused file.
    `${compile} -sourcepath ${local(sourceRoot(node))} ${mains.join(' ')}`,
    // A library can contain a processor that the author never ran, and that fails.
    ...(libraries.length === 0 ? [] : [`${javac} -proc:none @${SOURCES}`]),
  ];
  return {
    directory,
    steps: [
      describePrograms('Java', node, client),
      `compiled the sources with javac${libraries.length === 0 ? '' : ` and the submitted libraries: ${libraries.join(', ')}`}`,
    ],
    files: {
      // The author's editor may have used a code page, so write the decoded sources as UTF-8.
      ...Object.fromEntries(sources.map(({ path, text }) => [pathRelativeTo(directory, path), text])),
      [SOURCES]: sources.map(({ path }) => `"${pathRelativeTo(directory, path)}"\n`).join(''),
    },
    build: [
      attempts.join(' || '),
      ...(tree.paths.some((path) => isInside(pathRelativeTo(directory, path), RESOURCES))
        ? [`cp -r ${RESOURCES}/. ${OUTPUT_DIRECTORY}/classes`]
        : []),
    ],
    ...nodeCommand(start(node), [node, ...sources]),
    client: client === undefined ? undefined : `${start(client)} ${clientFlags(client.text)}`,
  };
}

/**
 * Returns the directory of the nearest Maven or Gradle build file, or else the project root implied by the package
 * name.
 */
function projectDirectory(tree: SourceTree, source: Source): string {
  const project = findDirectoryWith(['pom.xml', 'build.gradle', 'build.gradle.kts'], tree, source.path);
  const root = sourceRoot(source);
  return project ?? (nameOf(root) === 'src' ? directoryOf(root) : root);
}

/** Returns the directory that contains the outermost package of a Java file. */
function sourceRoot({ path, text }: Source): string {
  const [home, suffix] = [directoryOf(path), `/${packageOf(text).replaceAll('.', '/')}`];
  return `/${home}`.endsWith(suffix) ? home.slice(0, -suffix.length) : home;
}

function packageOf(text: string): string {
  return /^[ \t]*package\s+([\w.]+)\s*;/m.exec(text)?.[1] ?? '';
}
