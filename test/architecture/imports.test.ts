// Enforces the dependency rules in ARCHITECTURE.md. Type-only and dynamic imports count as imports. The Go client is
// not checked here because the Go compiler rejects import cycles.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { type Edge, importsOf, pythonImportsIn, ROOT, sourcesIn } from './sources.js';

/**
 * Path prefixes, from the lowest layer to the highest. A module may import itself and the modules of lower layers.
 * Modules in the same layer may not import each other.
 */
type Layers = readonly (readonly string[])[];

const LAYERS: Layers = [
  // The field table is plain data, unlike the rest of src/gen, which needs the protobuf libraries.
  ['src/version.ts', 'src/gen/gossip-schema.ts'],
  ['src/core/'],
  ['src/wire/', 'src/text/'],
  ['src/system/'],
  ['src/node/'],
  ['src/gen/'],
  ['clients/typescript/'],
  ['src/api/'],
  ['src/testbed/'],
  ['src/coursework/', 'src/web/'],
  ['src/cli/', 'src/index.ts'],
];

const TESTBED_LAYERS: Layers = [
  ['scenario/'],
  ['network-file/', 'strategies/', 'supervisor/'],
  ['engines/'],
  ['builds/'],
  ['launchers/', 'recording/'],
  ['checker/'],
  ['report/'],
  ['runner/'],
  ['server/', 'deploy/'],
  ['demo/', 'test-shrinker/'],
];

const CORE_LAYERS: Layers = [
  ['collections.ts'],
  ['protocol/'],
  ['hashing/'],
  ['rumors/'],
  ['peers/', 'mode.ts'],
  ['delivery/', 'membership/', 'flooding'],
  ['dissemination/', 'unicast/', 'files/', 'search/', 'history/'],
  ['broadcast/', 'runtime/', 'modes/', 'unicast-services.ts'],
  ['node.ts'],
];

/** The only packages that the core, the codec and the text utilities may import. These packages do no I/O and run in browsers. */
const PURE_PACKAGES = ['@noble/hashes/', 'string-width'];

const sources = [...sourcesIn('src'), ...sourcesIn('clients/typescript')];
const imports = sources.flatMap(importsOf);
const isFile = (path: string): boolean => /^(src|clients|test|scripts|bench|studies|examples)\//.test(path);
const fileImports = imports.filter(({ to }) => isFile(to));
const packageImports = imports.filter(({ to }) => !isFile(to));
const format = ({ from, to }: Edge): string => `${from} imports ${to}`;

/**
 * Returns the imports within `directory` that violate the layering. These are imports from the same or a higher layer,
 * and imports that involve a file outside all layers.
 */
function findViolations(edges: readonly Edge[], layers: Layers, directory = ''): readonly string[] {
  const modules = layers.flatMap((names, level) => names.map((name) => ({ prefix: directory + name, level })));
  const moduleOf = (path: string) => modules.find(({ prefix }) => path.startsWith(prefix));
  return edges
    .filter(({ from, to }) => from.startsWith(directory) && to.startsWith(directory))
    .filter(({ from, to }) => {
      const [importer, imported] = [moduleOf(from), moduleOf(to)];
      if (importer === undefined || imported === undefined) return true;
      return importer !== imported && imported.level >= importer.level;
    })
    .map(format);
}

/** Returns one cycle for each back edge of a depth-first search. */
function findCycles(edges: readonly Edge[]): readonly string[] {
  const visited = new Set<string>();
  const cycles: string[] = [];
  function visit(file: string, stack: readonly string[]): void {
    if (stack.includes(file)) cycles.push([...stack.slice(stack.indexOf(file)), file].join(' -> '));
    if (visited.has(file)) return;
    visited.add(file);
    for (const { from, to } of edges) if (from === file) visit(to, [...stack, file]);
  }
  for (const { from } of edges) visit(from, []);
  return cycles;
}

/**
 * Returns the dependencies between sibling directories, at any depth. A directory depends on a sibling if any file
 * below the directory imports any file below the sibling.
 */
function toSiblingEdges(edges: readonly Edge[]): readonly Edge[] {
  const siblingEdges = edges.flatMap(({ from, to }) => {
    const [importer, imported] = [dirname(from).split('/'), dirname(to).split('/')];
    const depth = importer.findIndex((name, index) => name !== imported[index]);
    if (depth === -1 || depth === imported.length) return []; // One directory contains both files.
    return [{ from: join(...importer.slice(0, depth + 1)), to: join(...imported.slice(0, depth + 1)) }];
  });
  return [...new Map(siblingEdges.map((edge) => [format(edge), edge])).values()];
}

/** Returns the files and packages that are loaded together with a file. */
function loadedWith(file: string): readonly string[] {
  const loaded = new Set([file]);
  for (const path of loaded)
    for (const { from, to, typeOnly, isDynamic } of imports)
      if (from === path && !typeOnly && !isDynamic) loaded.add(to);
  return [...loaded];
}

describe('layers', () => {
  test('the import scanner finds imports in the core, in .tsx files and in the TypeScript client', () => {
    expect(fileImports.map(format)).toEqual(
      expect.arrayContaining([
        'src/core/rumors/log.ts imports src/core/protocol/limits.ts',
        'src/web/main.tsx imports src/web/app.tsx',
        'clients/typescript/src/connect.ts imports src/gen/peerster/v1/node.ts',
      ]),
    );
  });

  // The scan uses regular expressions, so it misses some valid syntax, for example a path in a template literal.
  test('the import scanner finds every relative import that esbuild finds', async () => {
    const { metafile } = await build({
      absWorkingDir: ROOT,
      entryPoints: sources.map(({ path }) => path),
      bundle: true,
      external: ['*'],
      format: 'esm',
      outdir: 'unused',
      write: false,
      metafile: true,
      logLevel: 'silent',
    });
    const toKey = (from: string, to: string) => `${from} imports ${to.replace(/\.[jt]sx?$/, '')}`;
    const scanned = new Set(imports.map(({ from, to }) => toKey(from, to)));
    const parsed = Object.entries(metafile.inputs).flatMap(([from, input]) =>
      input.imports.filter(({ path }) => path.startsWith('.')).map(({ path }) => toKey(from, join(from, '..', path))),
    );
    expect(parsed.length).toBeGreaterThan(1_000);
    expect(parsed.filter((key) => !scanned.has(key))).toEqual([]);
  });

  // An import of this package by its name, or of a file in dist, would bypass the layers.
  test('every import that is not a source file is a Node.js module or a dependency', () => {
    const { dependencies, peerDependencies, buildDependencies } = JSON.parse(
      readFileSync(join(ROOT, 'package.json'), 'utf8'),
    );
    const names = [...Object.keys({ ...dependencies, ...peerDependencies }), ...buildDependencies];
    const isAllowed = (to: string) => to.startsWith('node:') || names.some((name) => `${to}/`.startsWith(`${name}/`));
    expect(packageImports.filter(({ to }) => !isAllowed(to)).map(format)).toEqual([]);
  });

  test('top-level modules import only lower layers', () => {
    expect(findViolations(fileImports, LAYERS)).toEqual([]);
  });

  test('testbed modules import only lower layers', () => {
    expect(findViolations(fileImports, TESTBED_LAYERS, 'src/testbed/')).toEqual([]);
  });

  test('core modules import only lower layers', () => {
    expect(findViolations(fileImports, CORE_LAYERS, 'src/core/')).toEqual([]);
  });

  test('the TypeScript client imports nothing from src except generated code', () => {
    const clientImports = fileImports.filter(({ from }) => from.startsWith('clients/'));
    expect(clientImports.filter(({ to }) => !/^(clients|src\/gen)\//.test(to)).map(format)).toEqual([]);
  });

  test.each([
    ['upward', 'src/core/node.ts', 'src/wire/codec.ts'],
    ['sideways', 'src/web/app.tsx', 'src/coursework/grader/pages.ts'],
    ['out of the layers', 'src/cli/main.ts', 'test/support/seeds.ts'],
  ])('the layer check reports an import that points %s', (_direction, from, to) => {
    expect(findViolations([{ from, to }], LAYERS)).toEqual([format({ from, to })]);
  });
});

describe('import cycles', () => {
  test('src and the TypeScript client have no import cycle', () => {
    expect(findCycles(fileImports)).toEqual([]);
  });

  test('sibling directories in src have no import cycle at any depth', () => {
    const edges = toSiblingEdges(fileImports.filter(({ from }) => from.startsWith('src/')));
    expect(edges.map(format)).toContain('src/web/network/graph imports src/web/network/model');
    expect(findCycles(edges)).toEqual([]);
  });

  test('the sibling check reports directories that form a cycle although their files do not', () => {
    const edges = [
      { from: 'src/x/a/one.ts', to: 'src/x/b/nested/one.ts' },
      { from: 'src/x/b/two.ts', to: 'src/x/c/one.ts' },
      { from: 'src/x/c/nested/two.ts', to: 'src/x/a/two.ts' },
    ];
    expect(findCycles(edges)).toEqual([]);
    expect(findCycles(toSiblingEdges(edges))).toEqual(['src/x/a -> src/x/b -> src/x/c -> src/x/a']);
  });

  test('the sibling check ignores imports between a directory and its subdirectories', () => {
    const [outer, inner] = ['src/x/one.ts', 'src/x/a/one.ts'];
    expect(
      toSiblingEdges([
        { from: outer, to: inner },
        { from: inner, to: outer },
      ]),
    ).toEqual([]);
  });

  test('the Python packages have no import cycle', () => {
    const edges = pythonImportsIn('clients/python/src');
    expect(edges.length).toBeGreaterThan(100);
    expect(findCycles(edges)).toEqual([]);
  });

  test('the cycle check lists the files that form a cycle', () => {
    const edges = ['ab', 'bc', 'cb'].map(([from = '', to = '']) => ({ from, to }));
    expect(findCycles(edges)).toEqual(['b -> c -> b']);
  });
});

describe('package imports', () => {
  test('the core, the codec and the text utilities import no Node.js module and only pure packages', () => {
    const found = packageImports.filter(({ from }) => /^src\/(core|wire|text)\//.test(from));
    expect(found.filter(({ to }) => !PURE_PACKAGES.some((name) => to.startsWith(name))).map(format)).toEqual([]);
  });

  test('scenarios import no package and no Node.js module', () => {
    expect(packageImports.filter(({ from }) => from.startsWith('src/testbed/scenario/')).map(format)).toEqual([]);
  });

  test('the readers of network files import no sockets, processes or servers', () => {
    const found = packageImports.filter(({ from }) => from.startsWith('src/testbed/network-file/'));
    const forbidden = ['node:dgram', 'node:child_process', 'nice-grpc'];
    expect(found.filter(({ to }) => forbidden.includes(to)).map(format)).toEqual([]);
  });

  test('starting a node or sending a message does not load string-width', () => {
    const entries = ['main.ts', 'node/command.ts', 'coursework/client.ts', 'node-client/send.ts'];
    expect(entries.filter((entry) => loadedWith(`src/cli/${entry}`).includes('string-width'))).toEqual([]);
    expect(loadedWith('src/cli/output/table.ts')).toContain('string-width');
  });

  test('a node loads the HTTP gateway libraries lazily', () => {
    const isGatewayLibrary = (name: string) => name.startsWith('@connectrpc/');
    expect(loadedWith('src/cli/node/command.ts').filter(isGatewayLibrary)).toEqual([]);
    expect(loadedWith('src/api/gateway/api-handler.ts').some(isGatewayLibrary)).toBe(true);
  });
});
