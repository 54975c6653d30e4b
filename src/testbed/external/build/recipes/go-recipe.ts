// How a node in Go is built. Many hand-ins are from before modules: they have no go.mod, import their own packages by GOPATH or by the name of the project that they
// were copied from, and keep node and client in one directory. That is put right around the program, whose own code stays as it is.
import { PeersterError } from '../../../../core/protocol/errors.js';
import { COURSE_2018 } from '../../../scenario/courses/peerster.js';
import { formatShellWord } from '../../../scenario/programs/commands.js';
import {
  clientFlags,
  describePrograms,
  findNode,
  isClient,
  nodeCommand,
  usesGossipnode,
  WORDS,
} from './course-programs.js';
import { type Purpose, type Recipe, SKIPPED } from './recipe.js';
import {
  commonDirectory,
  depthOf,
  directoryOf,
  isInside,
  joinPath,
  nameOf,
  pathFrom,
  type Source,
  type SourceTree,
} from './source-tree.js';

/** A main package, and the module in which it is built. */
interface GoProgram {
  readonly program: GoPackage;
  readonly module: GoModule;
}

/** The recipe for a node in Go; undefined where there is none. Throws PROGRAM_FAILED. */
export function findGoRecipe(tree: SourceTree, { isInPlace = false }: Purpose): Recipe | undefined {
  const packages = readGoPackages(tree);
  const mains = packages.filter(({ isMain }) => isMain);
  const node = findNode(mains, packages, 'main package');
  if (node === undefined) return undefined;
  const client = findClient(packages, node) ?? (usesGossipnode(node.text) ? node : undefined);
  const programs = assignModules(tree, packages, node, client);
  for (const program of programs) checkOwnPackages(program, tree, packages);
  const modules = [...new Set(programs.map(({ module }) => module))];
  const directory = commonDirectory(modules.map(({ directory: each }) => each));
  // Where the go command puts them: programs look for their files beside themselves.
  const home = isInPlace ? '' : pathFrom(directory, node.path);
  const paths = [
    'Peerster',
    joinPath(pathFrom(directory, client?.path ?? directory), 'client'),
    joinPath(home, 'Peerster'),
  ];
  const [started, called, built] = paths.map((path) => freePath(tree, directory, path)) as [string, string, string];
  const script = home === '' ? {} : { [started]: startInside(home, `./${nameOf(built)} `) };
  const parts = modules.map((module) => {
    const own = programs.filter((each) => each.module === module);
    return prepareModule(tree, packages, module, directory, own.map(sourceOf).join(' '));
  });
  return {
    directory,
    steps: [describePrograms('Go', node, client), ...parts.flatMap(({ steps }) => steps)],
    files: Object.assign({}, ...parts.map(({ files }) => files), script) as NonNullable<Recipe['files']>,
    fetch: parts.flatMap(({ fetch }) => fetch),
    trial: parts.map(({ trial }) => trial),
    fetchTrial: parts.flatMap(({ fetchTrial }) => fetchTrial),
    build: [
      ...programs.map((program, at) => {
        const isVendored = parts[modules.indexOf(program.module)]?.isVendored === true;
        return buildCommand(program, directory, isVendored, at === 0 ? built : called);
      }),
      ...Object.keys(script).map((path) => `chmod +x ${path}`),
    ],
    ...nodeCommand(`./${started}`, [node, ...packages]),
    client: client === undefined ? undefined : `${formatShellWord(`./${called}`)} ${clientFlags(client.text)}`,
  };
}

/**
 * A script that starts a node in the directory of its sources, as a student does. What lies around that is linked there, for nodes that are started from outside; so are
 * the directories that every node has, in the place of its own. That waits for the start: a build would take the links for sources.
 */
export function startInside(home: string, program = ''): string {
  const { directories } = COURSE_2018.programs;
  const links = `[ -L ${directories[0]} ] || { rm -rf ${directories.join(' ')}; ln -s ${'../'.repeat(depthOf(home))}* .; } 2> /dev/null`;
  return `#!/bin/sh\ncd ${formatShellWord(home)} || exit\n${links}\nexec ${program}"$@"\n`;
}

/** A path at which nothing was handed in, as a program that was built elsewhere. */
function freePath(tree: SourceTree, root: string, path: string): string {
  const isTaken = tree.paths.some((each) => isInside(each, joinPath(root, path)));
  return isTaken ? freePath(tree, root, `${path}_`) : path;
}

/** The course has it in `client`. Its text has that of the packages that it imports, where only they read the flags. */
function findClient(packages: readonly GoPackage[], node: GoPackage): GoPackage | undefined {
  const mains = packages.filter((each) => each.isMain && each !== node);
  const whole = mains.map((main) => {
    const imported = packages.filter(
      ({ path, isMain }) => !isMain && main.imports.some((each) => nameOf(each) === nameOf(path)),
    );
    return { ...main, text: [main, ...imported].map(({ text }) => text).join('\n') };
  });
  const clients = [...mains, ...whole].filter(({ text }) => isClient(text));
  return clients.find(({ path }) => nameOf(path) === 'client') ?? clients[0];
}

function assignModules(
  tree: SourceTree,
  packages: readonly GoPackage[],
  node: GoPackage,
  client: GoPackage | undefined,
): GoProgram[] {
  const directories = client === undefined ? [node.path] : [node.path, client.path];
  const common = withImported(commonDirectory(directories), packages);
  const module =
    declaredModule(tree, node.path) ?? moduleAt(isImportable(common, node) ? common : node.path, tree, packages);
  const programs = [{ program: node, module }];
  if (client === undefined) return programs;
  const own = declaredModule(tree, client.path);
  const isShared =
    own?.directory === module.directory ||
    (own === undefined && isInside(client.path, module.directory) && isImportable(module.directory, client));
  const clientModule = isShared ? module : (own ?? { directory: client.path, path: 'client', isDeclared: false });
  return [...programs, { program: client, module: clientModule }];
}

/** Throws PROGRAM_FAILED where a program needs a package of its own module that is not there: the go command would look for it in a network. */
function checkOwnPackages({ program, module }: GoProgram, tree: SourceTree, packages: readonly GoPackage[]): void {
  if (!module.isDeclared || tree.read(joinPath(module.directory, 'go.mod')).includes(`${module.path}/`)) return; // others have names inside its own
  const needed = new Set([program]);
  for (const { imports, path: from, text } of needed) {
    if (/^\/\/(?:go:build| \+build) /m.test(text)) continue; // a part of it may be for other systems
    const paths = imports.map((imported) => renamedImport(imported, from, module, packages) ?? imported);
    for (const path of paths.filter((each) => isInside(each, module.path))) {
      const directory = joinPath(module.directory, pathFrom(module.path, path));
      const found = packages.find((each) => each.path === directory);
      if (found !== undefined) needed.add(found);
      else if (isBuilt(`${directory}/any.go`) && !directory.split('/').some((name) => SKIPPED.has(name)))
        throw new PeersterError(
          'PROGRAM_FAILED',
          `package ${path} belongs to the submitted module but is missing from the submission`,
        );
    }
  }
}

/**
 * What a module needs before its programs can be built: a go.mod, imports that modules allow, and its dependencies. `go list` adds those of the
 * programs to go.mod; other directories may lack theirs, so `go mod vendor` goes on after errors.
 */
function prepareModule(
  tree: SourceTree,
  packages: readonly GoPackage[],
  module: GoModule,
  root: string,
  sources: string,
) {
  const own = packages.filter(({ path }) => isInside(path, module.directory));
  const rename = (imported: string, from: string) => renamedImport(imported, from, module, packages);
  const renamed = renameAll(tree, module, rename);
  const dependencies = [
    ...new Set(own.flatMap(({ path, imports }) => imports.filter((each) => rename(each, path) === undefined))),
  ]
    .filter((each) => !isStandard(each) && !each.startsWith('.') && !isInside(each, module.path))
    .toSorted();
  const remote = dependencies.filter((path) => /^[^/]+\./.test(path)).map((path) => formatShellWord(currentName(path)));
  const file = joinPath(module.directory, 'go.mod');
  const goMod = module.isDeclared ? tree.read(file) : `module ${module.path}\n`;
  const isHandedIn = isVendored(tree, module, dependencies);
  const needsFetch = !isHandedIn && (dependencies.length > 0 || /^[ \t]*require\b/m.test(goMod));
  const moved = isHandedIn ? [] : movedModules(dependencies, goMod);
  // Beside its vendor directory a go.mod stays as it is: with a language version the go command would compare the two.
  const missing = isHandedIn && module.isDeclared ? '' : missingInGoMod(goMod, moved);
  const written = module.isDeclared && missing === '' ? {} : { [file]: `${goMod.trimEnd()}\n${missing}` };
  const files = Object.entries({ ...renamed, ...written }).map(([path, text]) => [pathFrom(root, path), text] as const);
  return {
    files: Object.fromEntries(files),
    fetch: needsFetch
      ? [
          inDirectory(
            pathFrom(root, module.directory),
            `go list -mod=mod -deps ${sources} > /dev/null && go mod vendor -e`,
          ),
        ]
      : [],
    trial: trialCommand(goMod),
    fetchTrial: remote.length > 0 ? [`go get ${remote.join(' ')}`] : [],
    isVendored: needsFetch || isHandedIn,
    steps: [
      ...(module.isDeclared ? [] : [describeGoMod(tree, module)]),
      ...(Object.keys(renamed).length === 0
        ? []
        : [`rewrote imports to ${module.path}/… in ${Object.keys(renamed).join(', ')}`]),
      ...moved.map(({ from, to }) => `replaced ${from} with its new module path ${to}`),
      ...(isHandedIn ? ['used the submitted dependencies in the vendor directory'] : []),
      ...(needsFetch ? [`fetched dependencies: ${dependencies.join(', ') || 'all modules listed in go.mod'}`] : []),
    ],
  };
}

/** Whether the dependencies were handed in: as the go command lists them in vendor, or all of them, with their own, without a list, as from before modules. */
function isVendored(tree: SourceTree, { directory, isDeclared }: GoModule, dependencies: readonly string[]): boolean {
  const vendor = joinPath(directory, 'vendor');
  const isListed = tree.paths.includes(`${vendor}/modules.txt`);
  const isThere = (path: string): boolean => tree.paths.some((each) => isInside(each, `${vendor}/${path}`));
  if (isDeclared || isListed || dependencies.length === 0) return isDeclared && isListed;
  const own = tree.paths
    .filter((path) => isInside(path, vendor) && isBuilt(pathFrom(vendor, path)))
    .map((path) => tree.read(path));
  const needed = [...dependencies, ...own.filter((text) => !isApart(text)).flatMap(importsOf)];
  return needed.every((path) => isStandard(path) || isThere(path));
}

/** Fails where the Go of this machine is older than a go.mod demands. */
function trialCommand(goMod: string): string {
  const version = /^go\s+([\d.]+)/m.exec(goMod)?.[1] ?? LANGUAGE_VERSION;
  return `printf 'module trial\\n\\ngo ${version}\\n' > go.mod && go list -m`;
}

function renameAll(
  tree: SourceTree,
  module: GoModule,
  rename: (imported: string, from: string) => string | undefined,
): Readonly<Record<string, string>> {
  const files = tree.paths.filter((path) => isBuilt(path) && isInside(path, module.directory));
  const texts = files.map((path) => [path, tree.read(path)] as const);
  const changed = texts.map(
    ([path, text]) => [path, text, renameImports(text, (imported) => rename(imported, directoryOf(path)))] as const,
  );
  return Object.fromEntries(
    changed.filter(([, before, after]) => before !== after).map(([path, , after]) => [path, after]),
  );
}

function buildCommand(program: GoProgram, root: string, isVendored: boolean, output: string): string {
  const directory = pathFrom(root, program.module.directory);
  const up = '../'.repeat(depthOf(directory));
  const build = (files: string): string =>
    `go build ${isVendored ? '-mod=vendor ' : ''}-o ${formatShellWord(`${up}${output}`)} ${files}`;
  return inDirectory(directory, [...filesOf(program)].map(build).join(' || '));
}

/** Its package as the go command takes it, in the directory of its module. */
function sourceOf({ program, module }: GoProgram): string {
  const inside = pathFrom(module.directory, program.path);
  return inside === '' ? '.' : formatShellWord(`./${inside}`);
}

/** What it is built from: the first of these with which it can be. */
function filesOf(source: GoProgram): ReadonlySet<string> {
  const inside = pathFrom(source.module.directory, source.program.path);
  const lists = source.program.files?.map((names) =>
    names.map((name) => formatShellWord(joinPath(inside, name))).join(' '),
  );
  return new Set(lists ?? [sourceOf(source)]);
}

function inDirectory(directory: string, command: string): string {
  return directory === '' ? command : `cd ${formatShellWord(directory)} && ${command}`;
}

/** With a file that shows why the module has this name. */
function describeGoMod(tree: SourceTree, { directory, path }: GoModule): string {
  const importing = tree.paths.find(
    (each) => isBuilt(each) && isInside(each, directory) && tree.read(each).includes(`"${path}/`),
  );
  return `generated a go.mod file for module ${path}${importing === undefined ? '' : `, which ${pathFrom(directory, importing)} imports`}`;
}

/** Whether the go command takes the path of a package in a module: blanks and accents are refused. */
function isImportable(module: string, { path }: GoPackage): boolean {
  return /^[\w./~+-]*$/.test(pathFrom(module, path));
}

/** The directory of the tree that GOPATH gives an import: below a directory `src`. */
function directoryInGopath(imported: string, packages: readonly GoPackage[]): string | undefined {
  return isStandard(imported) ? undefined : packages.find(({ path }) => `/${path}`.endsWith(`/src/${imported}`))?.path;
}

/** The directory around a directory and all that is imported in it by GOPATH, as `utils` beside the project. */
function withImported(directory: string, packages: readonly GoPackage[]): string {
  const imports = packages.filter(({ path }) => isInside(path, directory)).flatMap((each) => each.imports);
  const around = commonDirectory([directory, ...imports.flatMap((path) => directoryInGopath(path, packages) ?? [])]);
  return around === directory ? directory : withImported(around, packages);
}

/** A module: a directory with its import path. */
interface GoModule {
  readonly directory: string;
  readonly path: string;
  /** Whether it was handed in with a go.mod. */
  readonly isDeclared: boolean;
}

/** The module in a directory: the one of the go.mod there or above it, or the one that the imports speak of. */
function moduleAt(directory: string, tree: SourceTree, packages: readonly GoPackage[]): GoModule {
  return (
    declaredModule(tree, directory) ??
    importedModule(directory, packages) ?? { directory, path: 'Peerster', isDeclared: false }
  );
}

/** The module of the go.mod in a directory or above it. */
function declaredModule(tree: SourceTree, directory: string): GoModule | undefined {
  const file = joinPath(directory, 'go.mod');
  const path = tree.paths.includes(file) ? /^module\s+"?([^\s"]+)/m.exec(tree.read(file))?.[1] : undefined;
  if (path !== undefined) return { directory, path, isDeclared: true };
  return directory === '' ? undefined : declaredModule(tree, directoryOf(directory));
}

/**
 * The module with which most imports lead to a directory of the tree: `github.com/ann/Peerster/gossip` and a directory `gossip` make
 * `github.com/ann/Peerster`. Of equals the innermost directory, which is the project and not what is around it.
 */
function importedModule(around: string, packages: readonly GoPackage[]): GoModule | undefined {
  const found = [...new Set(packages.flatMap(({ imports }) => imports))].flatMap((path) =>
    modulesFor(path, around, packages),
  );
  const counts = new Map<string, number>();
  const countOf = ({ directory, path }: GoModule): number => counts.get(`${directory}\n${path}`) ?? 0;
  for (const module of found) counts.set(`${module.directory}\n${module.path}`, countOf(module) + 1);
  const rankOf = (module: GoModule): number =>
    1e6 * countOf(module) + 1e3 * depthOf(module.directory) + depthOf(module.path);
  return found.toSorted((a, b) => rankOf(b) - rankOf(a))[0];
}

/** The modules around a directory in which an import path is a directory of the tree. */
function modulesFor(imported: string, around: string, packages: readonly GoPackage[]): GoModule[] {
  if (isStandard(imported) || imported.startsWith('.')) return [];
  const parts = imported.split('/');
  return parts.slice(1).flatMap((_, at) => {
    const [path, inside] = [parts.slice(0, at + 1).join('/'), parts.slice(at + 1).join('/')];
    return packages
      .filter(({ path: directory }) => directory === inside || directory.endsWith(`/${inside}`))
      .map(({ path: directory }) => ({
        directory: directory.slice(0, Math.max(0, directory.length - inside.length - 1)),
        path,
        isDeclared: false,
      }))
      .filter(({ directory }) => isInside(around, directory));
  });
}

/**
 * What an import should say instead, where it means a directory of the module by another name: `./gossip` and `gossip`, as GOPATH allowed,
 * `github.com/bob/Peerster/gossip` in a program that was copied from there, or `…/Gossip`, which is the same directory on macOS. Undefined: it is
 * right, or belongs to another project.
 */
function renamedImport(
  imported: string,
  from: string,
  module: GoModule,
  packages: readonly GoPackage[],
): string | undefined {
  const directory = isStandard(imported)
    ? undefined
    : (directoryInGopath(imported, packages) ?? directoryMeant(imported, from, module));
  if (directory === undefined || !isInside(directory, module.directory)) return undefined;
  const alike = packages.filter(({ path }) => path.toLowerCase() === directory.toLowerCase());
  const found = alike.find(({ path }) => path === directory) ?? alike[0];
  const path = found && joinPath(module.path, pathFrom(module.directory, found.path));
  return path === imported ? undefined : path;
}

/** The directory of the tree that an import would mean; undefined: it belongs to another project. */
function directoryMeant(imported: string, from: string, module: GoModule): string | undefined {
  if (imported.startsWith('.')) return resolveDirectory(from, imported);
  if (isInside(imported, module.path)) return joinPath(module.directory, pathFrom(module.path, imported));
  const parts = imported.split('/');
  if (!parts[0]?.includes('.')) return joinPath(module.directory, ...parts);
  const project = parts.findIndex((part) => part.toLowerCase() === nameOf(module.path).toLowerCase());
  return project < 0 ? undefined : joinPath(module.directory, ...parts.slice(project + 1));
}

function resolveDirectory(from: string, relative: string): string {
  const parts = from === '' ? [] : from.split('/');
  for (const part of relative.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.' && part !== '') parts.push(part);
  }
  return parts.join('/');
}

/** A package: the Go files of a directory. */
interface GoPackage extends Source {
  readonly isMain: boolean;
  /** Its files by name, where another program lies in the same directory, and again with those of no program there that it seems to need. */
  readonly files?: readonly (readonly string[])[];
  /** The paths of all its imports. */
  readonly imports: readonly string[];
}

/** Import declarations: one line, or several in parentheses. */
const IMPORTS = /^import\s*(?:\((?:[^)"/]|"[^"]*"|\/\/.*$|\/(?!\/))*\)|[^\n(]*)/gm;

/** The path in a line of an import declaration, after its optional name. */
const IMPORTED = /^(\s*(?:import\s+)?[\w.]*\s*)(["`])([^"`\n]+)\2/gm;

/** The first parts of the paths of the standard library. */
const STANDARD = new Set(
  (
    'archive bufio bytes C cmp compress container context crypto database debug embed encoding errors expvar flag fmt go hash html image ' +
    'index io iter log maps math mime net os path plugin reflect regexp runtime slices sort strconv strings structs sync syscall testing ' +
    'text time unicode unique unsafe weak'
  ).split(' '),
);

/** Whether a file does not count: the go command leaves it out, or it starts nodes with their flags and defines none. */
function isApart(text: string): boolean {
  if (/^\/\/(?:go:build| \+build) ignore\b/m.test(text)) return true;
  return /\bexec\.Command/.test(text) && /"--?gossipAddr(?:"\s*[,+]|[= ])/.test(text) && !text.includes('"gossipAddr"');
}

/** The packages of a tree, without tests and without `vendor`. */
function readGoPackages(tree: SourceTree): readonly GoPackage[] {
  const files = tree.paths.filter(isBuilt);
  return [...new Set(files.map(directoryOf))].flatMap((path) => {
    const own = files
      .filter((file) => directoryOf(file) === path)
      .map((file) => ({ path: file, text: tree.read(file) }));
    const mains = own.filter(({ text }) => /^func main\(/m.test(text));
    const clients = mains.length > 1 ? mains.filter(({ text }) => isClient(text)) : [];
    const others = own.filter((file) => !clients.includes(file) && !isApart(file.text));
    if (clients.length === 0) return toPackage(path, others);
    // Each is built by the names of its files: together they would not build.
    const shared = others.filter((file) => !mains.includes(file));
    return [others, ...clients.map((client) => [client])].map((program) => ({
      ...toPackage(path, program),
      files: [program, withUsed(program, shared)].map((some) => some.map((file) => nameOf(file.path))),
    }));
  });
}

/** Files of a package with those of others that declare what they use. */
function withUsed(files: readonly Source[], others: readonly Source[]): readonly Source[] {
  const code = files.map(({ text }) => text.replaceAll(WORDS, '')).join('\n');
  const isUsed = ({ text }: Source): boolean =>
    [...text.matchAll(/^(?:func|type|var|const)\s+(\w+)/gm)].some(
      ([line, name]) => !code.includes(line) && new RegExp(`\\b${name}\\b`).test(code),
    );
  const used = others.filter((file) => !files.includes(file) && isUsed(file));
  return used.length === 0 ? files : withUsed([...files, ...used], others);
}

function toPackage(path: string, files: readonly Source[]): GoPackage {
  const text = files.map((file) => file.text).join('\n');
  return {
    path,
    text,
    isMain: /^package\s+main\b/m.test(text),
    imports: [...new Set(files.flatMap((file) => importsOf(file.text)))],
  };
}

function isStandard(path: string): boolean {
  return STANDARD.has(path.split('/', 1)[0] as string);
}

/** The text of a Go file with other import paths; `rename` returns undefined for one that stays. */
function renameImports(text: string, rename: (path: string) => string | undefined): string {
  return text.replace(IMPORTS, (declaration) =>
    declaration.replace(IMPORTED, (all, before: string, quote: string, path: string) => {
      const renamed = rename(path);
      return renamed === undefined ? all : `${before}${quote}${renamed}${quote}`;
    }),
  );
}

/** As the go command has it: files and directories whose names begin with `_` or `.` do not count. */
function isBuilt(path: string): boolean {
  return (
    nameOf(path).endsWith('.go') && !path.endsWith('_test.go') && !/(?:^|\/)(?:[_.]|(?:vendor|testdata)\/)/.test(path)
  );
}

function importsOf(text: string): string[] {
  return [...text.replaceAll(WORDS, '$1').matchAll(IMPORTS)].flatMap(([declaration]) =>
    [...declaration.matchAll(IMPORTED)].map(([, , , path]) => path as string),
  );
}

/**
 * The language version of programs that name none: they are from before modules, when a loop had one variable for all its turns. From 1.22
 * on each turn has its own, which would mend mistakes that were handed in.
 */
const LANGUAGE_VERSION = '1.21';

/** Modules that have another name since they have a go.mod, with a version under the new one: the go command refuses the old name. */
const MOVED: readonly { readonly from: string; readonly to: string; readonly version: string }[] = [
  { from: 'github.com/dedis/protobuf', to: 'go.dedis.ch/protobuf', version: 'v1.0.11' },
  { from: 'github.com/Sirupsen/logrus', to: 'github.com/sirupsen/logrus', version: 'v1.9.3' },
];

/** Those of them that are imported, and not yet in a go.mod. */
function movedModules(imports: readonly string[], goMod: string): typeof MOVED {
  return MOVED.filter(({ from }) => !goMod.includes(from) && imports.some((path) => isInside(path, from)));
}

/** What the go command gets for an import, with its version where that is known. */
function currentName(imported: string): string {
  const moved = MOVED.find(({ from, to }) => isInside(imported, from) || isInside(imported, to));
  return moved === undefined ? imported : `${moved.to}@${moved.version}`;
}

/** What a go.mod lacks: a language version, for the go command would add its own, and the new names of moved modules. That command adds the others. */
function missingInGoMod(text: string, moved: typeof MOVED): string {
  const requirements = moved.map(
    ({ from, to, version }) => `\nrequire ${from} ${version}\n\nreplace ${from} => ${to} ${version}\n`,
  );
  return [...(/^go\s+\d/m.test(text) ? [] : [`\ngo ${LANGUAGE_VERSION}\n`]), ...requirements].join('');
}
