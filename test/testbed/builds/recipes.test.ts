// Tests recipe detection on in-memory source trees. No build commands are run.

import { describe, expect, test } from 'vitest';
import { findRecipe } from '../../../src/testbed/builds/recipes/find-recipe.js';
import { convertLineEndings, type Recipe, type RecipeOptions } from '../../../src/testbed/builds/recipes/recipe.js';
import { requires } from '../../support/requires.js';

/** Returns the recipe for a source tree given as a map from paths to file contents. */
function recipeFor(
  files: Readonly<Record<string, string>>,
  purpose?: RecipeOptions,
): Required<Omit<Recipe, 'interface' | 'bin' | 'doubt'>> & Pick<Recipe, 'interface' | 'bin' | 'doubt'> {
  return {
    files: {},
    fetch: [],
    trial: [],
    ...findRecipe({ paths: Object.keys(files).toSorted(), read: (path) => files[path] as string }, purpose),
  };
}

const NODE_FLAGS = '-UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}';
const CLIENT_FLAGS =
  '-UIPort={ui} -msg={text} -dest={dest} -file={file} -request={request} -keywords={keywords} -budget={budget}';

/** Returns the source of a Go file with the given package name, imports and code. */
function goFile(name: string, imports: readonly string[], code = ''): string {
  return `package ${name}\n\nimport (\n${imports.map((path) => `\t"${path}"\n`).join('')})\n\n${code}\n`;
}

const GO_NODE = 'func main() { flag.String("UIPort", "", ""); flag.String("gossipAddr", "", "") }';
const GO_CLIENT = 'func main() { flag.String("UIPort", "", ""); flag.String("msg", "", "") }';

const CLIENT = { 'client/main.go': goFile('main', ['flag'], GO_CLIENT) };

/**
 * The build command that makes the start script executable. Nodes in a subdirectory of the project need such a script.
 */
const SCRIPT = 'chmod +x Peerster';

describe('findRecipe for Go', requires('go'), () => {
  test("findRecipe distinguishes a new standard package from an older program's package of the same name", () => {
    const files = { 'main.go': goFile('main', ['flag', 'uuid'], GO_NODE), 'uuid/id.go': goFile('uuid', []) };
    expect(recipeFor({ ...files, 'go.mod': 'module node\ngo 1.27\n' })).toMatchObject({ fetch: [] });
    expect(recipeFor({ ...files, 'go.mod': 'module node\ngo 1.27\n' }).files).toEqual({});
    expect(recipeFor(files).doubt).toContain('the import "uuid"');
  });

  test.each([
    'flag.String("dest", "", "gossipAddr")',
    'flag.String("dest", "-gossipAddr", "")',
    'flag.StringVar(&dest, "dest", "", "nodeaddr")',
    'fmt.Println("-gossipAddr")',
    `usage("see '-gossipAddr' or {gossipAddr: x}")`,
    'const help = "gossipAddr"',
    '// import "example.org/gossipnode"',
  ])('findRecipe does not mistake a client for a node because of %s', (mention) => {
    const client = { 'client/main.go': goFile('main', ['flag'], `${GO_CLIENT}\n${mention}`) };
    expect(recipeFor({ 'main.go': goFile('main', ['flag'], GO_NODE), ...client }).client).toBe(
      `./client/client ${CLIENT_FLAGS}`,
    );
    expect(() => recipeFor(client)).toThrow('cannot find a main package');
  });

  test.each([
    'const period = "rtimer"\nflag.Int(period, 0, "")',
    'flag.Int(\n"rtimer",\n0,\n"",\n)',
    'flag.IntVar(\n&period, `rtimer`, 0, "")',
    'intFlag("rtimer", 0)',
    '&cli.IntFlag{Name: "rtimer"}',
  ])('findRecipe passes an optional flag that is defined by %j', (definition) => {
    const { node } = recipeFor({ 'main.go': goFile('main', ['flag'], `${GO_NODE}\n${definition}`) });
    expect(node).toBe(`./Peerster ${NODE_FLAGS} -rtimer={rtimer}`);
  });

  test("findRecipe does not pass a helper program's flags to the node", () => {
    const helper = goFile('main', ['flag'], 'func main() { flag.Int("rtimer", 0, "") }');
    const { node } = recipeFor({ 'main.go': goFile('main', ['flag'], GO_NODE), 'bench/main.go': helper });
    expect(node).toBe(`./Peerster ${NODE_FLAGS}`);
  });

  test('findRecipe does not pass a flag whose definition is commented out', () => {
    const main = goFile(
      'main',
      ['flag'],
      `${GO_NODE}\n// flag.Int("rtimer", 0, "")\nvar s = "-simple is not supported"`,
    );
    expect(recipeFor({ 'main.go': main }).node).toBe(`./Peerster ${NODE_FLAGS}`);
  });

  test('findRecipe does not guess between unrelated nodes or clients, and lets the node command decide', () => {
    const [node, client] = [goFile('main', ['flag'], GO_NODE), CLIENT['client/main.go']];
    const nodes = { 'old/main.go': node, 'new/node/main.go': node };
    expect(() => recipeFor(nodes)).toThrow('found more than one main package');
    expect(recipeFor(nodes, { node: './new/node/Peerster' })).toMatchObject({
      directory: '',
      build: ['cd new/node && go build -o Peerster .'],
    });
    expect(recipeFor({ 'main.go': node, 'a/main.go': client, 'b/main.go': client }).client).toBeUndefined();
  });

  test('findRecipe reads go.mod as Go does', () => {
    const main = { 'main.go': goFile('main', ['flag', 'example.org/x/wire'], GO_NODE), 'wire/wire.go': 'package wire' };
    const goMod = '// require nothing\n module (\n"example.org/x"// ours\n)\n\tgo 1.20\n';
    expect(recipeFor({ ...main, 'go.mod': goMod })).toMatchObject({
      fetch: [],
      trial: [expect.stringContaining('go 1.20')],
    });
    expect(recipeFor({ ...main, 'go.mod': goMod }).files).toEqual({});
    expect(() => recipeFor({ ...main, 'go.mod': 'module a b' })).toThrow(/^cannot parse go\.mod:1: [^;]*$/);
  });

  test("findRecipe builds a Go module without dependencies using the course's standard commands", () => {
    const files = {
      'go.mod': 'module example.org/Peerster\n\ngo 1.21\n',
      'main.go': goFile('main', ['flag', 'net'], GO_NODE),
      ...CLIENT,
    };
    expect(recipeFor(files)).toEqual({
      directory: '',
      steps: ['found a Go node in the top-level directory, and its client in client'],
      files: {},
      fetch: [],
      trial: [String.raw`printf 'module trial\n\ngo 1.21\n' > go.mod && go list -m`],
      build: ['go build -o Peerster .', 'go build -o client/client ./client'],
      node: `./Peerster ${NODE_FLAGS}`,
      client: `./client/client ${CLIENT_FLAGS}`,
    });
  });

  test("findRecipe selects the HTTP interface for a Go node that implements the course's 2021 protocol", () => {
    const flags = '&cli.StringFlag{Name: "proxyaddr"}, &cli.StringFlag{Name: "nodeaddr"}';
    const recipe = recipeFor({
      'go.mod': 'module go.dedis.ch/cs438\n\ngo 1.23\n',
      'gui/mod.go': goFile('main', ['fmt'], flags),
    });
    expect(recipe).toMatchObject({
      interface: 'http',
      build: ['go build -o gui/Peerster ./gui', SCRIPT],
      client: undefined,
    });
    expect(recipe.node).toMatch(/ \.\/Peerster start --proxyaddr 127\.0\.0\.1:\{ui\} --nodeaddr \{gossip\} /);
  });

  test('findRecipe reports a missing package of the submitted module instead of trying to download it', () => {
    const files = {
      'go.mod': 'module go.dedis.ch/cs438\n\ngo 1.23\n',
      'main.go': goFile('main', ['go.dedis.ch/cs438/peer'], GO_NODE),
      'peer/peer.go': goFile('peer', ['go.dedis.ch/cs438/transport']),
    };
    expect(() => recipeFor(files)).toThrow(
      /^package go\.dedis\.ch\/cs438\/transport belongs to the submitted module but is missing from the submission$/,
    );
    expect(recipeFor({ ...files, 'transport/mod.go': goFile('transport', []) }).fetch).toEqual([]);
    for (const own of [
      'go.dedis.ch/cs438/target',
      'go.dedis.ch/cs438/peer/testdata',
      'fmt" /*\n"go.dedis.ch/cs438/old" */ "os',
    ])
      expect(() => recipeFor({ ...files, 'peer/peer.go': goFile('peer', [own]) })).not.toThrow();
    const others = { ...files, 'go.mod': `${files['go.mod']}\nrequire go.dedis.ch/cs438/transport v1.0.0\n` };
    expect(recipeFor(others).fetch).toHaveLength(1);
  });

  test('findRecipe builds from the top-level directory if a Makefile there might build the user-specified node, regardless of the client', () => {
    const own = {
      'src/go.mod': 'module peerster\n',
      'src/main.go': goFile('main', ['flag'], GO_NODE),
      'src/client/main.go': CLIENT['client/main.go'],
    };
    const directoryFor = (node: string) =>
      recipeFor({ ...own, Makefile: '' }, { node, client: './client/client' }).directory;
    expect([directoryFor('./bin/node'), directoryFor('./Peerster')]).toEqual(['', 'src']);
  });

  test('findRecipe tolerates a Go file with an unterminated import block followed by a line of slashes', () => {
    const files = {
      'main.go': goFile('main', ['flag'], GO_NODE),
      'old/old.go': `package old\nimport (\n${'/'.repeat(79)}\n`,
    };
    expect(recipeFor(files).build[0]).toMatch(/^go build /);
  });

  test('findRecipe generates a go.mod for a GOPATH project and infers the module path from its imports', () => {
    const { steps, files, fetch, build } = recipeFor({
      'main.go': goFile('main', ['flag', 'github.com/ann/Peerster/gossip', 'github.com/gorilla/mux'], GO_NODE),
      'gossip/gossip.go': goFile('gossip', ['fmt']),
      ...CLIENT,
    });
    expect(files).toEqual({ 'go.mod': 'module github.com/ann/Peerster\n\ngo 1.21\n' });
    expect(fetch).toEqual(['go list -mod=mod -deps . ./client > /dev/null && go mod vendor -e']);
    expect(build[0]).toBe('go build -mod=vendor -o Peerster .');
    expect(steps).toEqual([
      'found a Go node in the top-level directory, and its client in client',
      'generated a go.mod file for module github.com/ann/Peerster (name taken from an import in main.go)',
      'fetched dependencies: github.com/gorilla/mux',
    ]);
  });

  test('findRecipe replaces github.com/dedis/protobuf with its new module path', () => {
    const { steps, files } = recipeFor({ 'main.go': goFile('main', ['flag', 'github.com/dedis/protobuf'], GO_NODE) });
    expect(files['go.mod']).toBe(
      'module Peerster\n\ngo 1.21\n\nrequire github.com/dedis/protobuf v1.0.11\n\nreplace github.com/dedis/protobuf => go.dedis.ch/protobuf v1.0.11\n',
    );
    expect(steps).toContain('replaced github.com/dedis/protobuf with its new module path go.dedis.ch/protobuf');
    const own = {
      'go.mod': 'module Peerster\n\ngo 1.21\n',
      'main.go': goFile('main', ['flag', 'github.com/dedis/protobuf'], GO_NODE),
    };
    expect(recipeFor(own).files).toEqual({ 'go.mod': files['go.mod'] });
  });

  test('findRecipe finds a Go project nested in a GOPATH layout inside a wrapper directory', () => {
    const inside = 'hw1/src/github.com/ann/Peerster';
    const recipe = recipeFor({
      [`${inside}/main.go`]: goFile('main', ['flag', 'github.com/ann/Peerster/gossip'], GO_NODE),
      [`${inside}/gossip/gossip.go`]: goFile('gossip', ['fmt']),
      [`${inside}/client/client.go`]: goFile('main', ['flag'], GO_CLIENT),
      'hw1/report.pdf': '%PDF',
    });
    expect(recipe.directory).toBe(inside);
    expect(recipe.files).toEqual({ 'go.mod': 'module github.com/ann/Peerster\n\ngo 1.21\n' });
    expect(recipe.build).toEqual(['go build -o Peerster .', 'go build -o client/client ./client']);
  });

  test("findRecipe leaves the import of a dependency alone that has the module's name", () => {
    const { files, doubt } = recipeFor({
      'go.mod': 'module gossip\n\ngo 1.27\n\nrequire example.com/lib/gossip v1.0.0\n',
      'main.go': goFile('main', ['flag', 'example.com/lib/gossip', 'gossip/wire'], GO_NODE),
      'wire/wire.go': 'package wire\n',
    });
    expect([files, doubt]).toEqual([{}, undefined]);
  });

  test.for([
    ['./wire', {}],
    ['wire', {}],
    ['github.com/ann/Peerster/Wire', {}],
    ['github.com/ann/Peerster/Wire', { 'go.mod': 'module github.com/ann/Peerster\n' }],
  ] as const)('findRecipe changes no Go source, and doubts a failed build that imports %s', ([path, goMod]) => {
    const { files, doubt } = recipeFor({
      ...goMod,
      'main.go': goFile('main', ['flag', 'github.com/ann/Peerster/gossip', path], GO_NODE),
      'gossip/gossip.go': 'package gossip\n',
      'wire/wire.go': 'package wire\n',
    });
    expect(Object.keys(files)).toEqual(['go.mod']);
    expect(doubt).toContain(`the import "${path}"`);
  });

  test('findRecipe builds a Go package whose directory name contains spaces and non-ASCII characters', () => {
    const { files, build } = recipeFor({ 'Gossip Nœud/main.go': goFile('main', ['flag'], GO_NODE), ...CLIENT });
    expect(Object.keys(files)).toEqual(['Gossip Nœud/go.mod', 'client/go.mod', 'Peerster']);
    expect(files['Peerster']).toContain("\ncd 'Gossip Nœud' ");
    expect(build).toEqual([
      "cd 'Gossip Nœud' && go build -o '../Gossip Nœud/Peerster' .",
      'cd client && go build -o ../client/client .',
      SCRIPT,
    ]);
  });

  test('findRecipe generates no start script for a Go node that runs in place', () => {
    const files = { 'go.mod': 'module example.org/x\n\ngo 1.21\n', 'node/main.go': goFile('main', ['flag'], GO_NODE) };
    expect(recipeFor(files, { isInPlace: true })).toMatchObject({ files: {}, build: ['go build -o Peerster ./node'] });
  });

  test('findRecipe replaces the binary of an earlier build in place instead of adding another', () => {
    const files = { 'main.go': goFile('main', ['flag'], GO_NODE), Peerster: '', Peerster_: '' };
    expect(recipeFor(files, { isInPlace: true }).build).toEqual(['go build -o Peerster_ .']);
  });

  test('findRecipe builds a Go node and client in separate directories, with or without separate modules', () => {
    const files = { 'node/main.go': goFile('main', ['flag'], GO_NODE), ...CLIENT };
    expect(recipeFor(files).build).toEqual([
      'go build -o node/Peerster ./node',
      'go build -o client/client ./client',
      SCRIPT,
    ]);
    const isBuiltElsewhere = { Peerster: '\u00cf\u00fa\u00ed\u00fe' };
    expect(recipeFor({ ...files, ...isBuiltElsewhere }).build.slice(2)).toEqual(['chmod +x Peerster_']);
    const modules = {
      'node/go.mod': 'module node\n\ngo 1.21\n',
      'client/go.mod': 'module client\n\nrequire example.org/x v1.0.0\n',
    };
    expect(recipeFor({ ...files, ...modules })).toMatchObject({
      directory: '',
      files: { 'client/go.mod': `${modules['client/go.mod']}\ngo 1.21\n` },
      fetch: ['cd client && go list -mod=mod -deps . > /dev/null && go mod vendor -e'],
      build: [
        'cd node && go build -o ../node/Peerster .',
        'cd client && go build -mod=vendor -o ../client/client .',
        SCRIPT,
      ],
    });
  });

  test('findRecipe identifies a Go client even if its comments and help text mention -gossipAddr', () => {
    const words = `// The port is that of the node beside -gossipAddr.\n/* flag.String("gossipAddr") */ // see "gossipAddr"`;
    const client = GO_CLIENT.replace('"", "")', '"10000", "not the port of gossipAddr")');
    const { steps } = recipeFor({
      'main.go': goFile('main', ['flag'], GO_NODE),
      'client/main.go': goFile('main', ['flag'], `${words}\n${client}`),
    });
    expect(steps).toEqual(
      expect.arrayContaining(['found a Go node in the top-level directory, and its client in client']),
    );
  });

  test("findRecipe finds a client in the Go node's own directory or written in another language", () => {
    const node = { 'main.go': goFile('main', ['flag'], GO_NODE), 'node.go': goFile('main', ['net']) };
    const beside = { ...node, 'client.go': goFile('main', ['flag'], `${GO_CLIENT}\nvar _ = encode()`) };
    expect(recipeFor({ ...beside, 'wire.go': goFile('main', [], 'func encode() int { return 0 }') }).build).toEqual([
      'go build -o Peerster main.go node.go wire.go',
      'go build -o client client.go || go build -o client client.go wire.go',
    ]);
    expect(recipeFor(beside)).toMatchObject({
      build: ['go build -o Peerster main.go node.go', 'go build -o client client.go'],
      client: `./client ${CLIENT_FLAGS}`,
    });
    expect(recipeFor({ ...node, 'client/say.py': PYTHON_CLIENT }).client).toBe(
      `python3 client/say.py ${twoDashes(CLIENT_FLAGS)}`,
    );
  });

  test.each([
    ['client/client.py', PYTHON_CLIENT],
    ['client/client', `#!/usr/bin/env python3\n${PYTHON_CLIENT}`],
  ])('findRecipe finds a Python client in a sibling directory of a Go node: %s', (path, text) => {
    const node = { 'hw/node/main.go': goFile('main', ['flag'], GO_NODE), 'hw/node/go.mod': 'module x\n\ngo 1.21\n' };
    const recipe = recipeFor({ ...node, [`hw/${path}`]: text });
    expect(recipe).toMatchObject({
      directory: 'hw',
      files: { '.peerster/start': expect.stringMatching(/^cd node .*^exec "\$@"$/ms) },
      build: ['cd node && go build -o Peerster .'],
      node: `sh .peerster/start ./Peerster ${NODE_FLAGS}`,
      client: `python3 ${path} ${twoDashes(CLIENT_FLAGS)}`,
    });
    // If a user-specified client is outside the node's directory, the recipe moves to the top-level directory.
    expect(recipeFor({ ...node, 'say.py': text }, { client: './say.py' })).toMatchObject({
      directory: '',
      build: ['cd hw/node && go build -o Peerster .'],
    });
    expect(recipeFor({ ...node, 'say.py': text }, { client: './say' })).toMatchObject({ directory: 'hw/node' });
  });

  test('findRecipe uses double-dash flags for a Go node that imports pflag', () => {
    expect(recipeFor({ 'main.go': goFile('main', ['github.com/spf13/pflag'], GO_NODE) }).node).toBe(
      `./Peerster ${twoDashes(NODE_FLAGS)}`,
    );
  });

  test('findRecipe installs the requirements of a Python client that accompanies a Go node', () => {
    const node = { 'main.go': goFile('main', ['flag'], GO_NODE) };
    const client = { 'client/client.py': PYTHON_CLIENT, 'client/requirements.txt': 'click\n' };
    const recipe = recipeFor({ ...node, ...client });
    const nodeInPython = recipeFor({ 'main.py': PYTHON_NODE, 'requirements.txt': 'six\n', ...client });
    expect(recipe.fetch).toEqual(nodeInPython.fetch.map((command) => command.replace('six click', 'click')));
    expect([recipe.bin, nodeInPython.bin]).toEqual(['.peerster/python/bin', '.peerster/python/bin']);
    expect(recipe.client).toBe(`.peerster/python/bin/python client/client.py ${twoDashes(CLIENT_FLAGS)}`);
  });

  test.each([
    ['Makefile', 'all:\n\tgo build -o Peerster .\n\t$(CC) -o client/client client/client.c\n', './'],
    ['Makefile', 'client:\n\tcd client && cc -o client client.c\n', './'],
    ['client/Makefile', 'client: client.c\n\tcc -o $@ $^\n', './client'],
  ])('findRecipe builds the C client of a Go node with %s: %j', (path, makefile, directory) => {
    const { build, client } = recipeFor({
      ...{ 'main.go': goFile('main', ['flag'], GO_NODE), [path]: makefile },
      'client/client.c': 'flag("-UIPort="); flag("-msg=");',
    });
    expect(build).toEqual([
      `${convertLineEndings(path)}; make -i -C ${directory}; test -x ./client/client`,
      'go build -o Peerster .',
    ]);
    expect(client).toBe(`./client/client ${CLIENT_FLAGS}`);
  });

  test('findRecipe finds node flags that are defined outside the Go main package', () => {
    const { node } = recipeFor({
      'main.go': goFile('main', ['x/config'], 'func main() { config.Read() }'),
      'config/config.go': goFile('config', ['flag'], 'func Read() { flag.String("gossipAddr", "", "") }'),
    });
    expect(node).toBe('./Peerster -gossipAddr={gossip} -name={name} -peers={peers}');
  });

  test("findRecipe passes the node the flags defined in a shared Go package, ignoring logging fields and other programs' flags", () => {
    const flags = 'flag.String("gossipAddr", "", ""); logs.Debug("antiEntropy", 1, "s"); slog.String("msg", text)';
    const { node, client } = recipeFor({
      'main.go': goFile('main', ['x/config'], `func main() { ${flags} }`),
      'client/main.go': goFile('main', ['x/config'], 'func main() { flag.String("msg", "", "") }'),
      'config/config.go': goFile(
        'config',
        ['flag'],
        'var Port = flag.Int("UIPort", 0, "")\nvar Timer = flag.Int("rtimer", f(0), "")',
      ),
      'logs/logs.go': goFile(
        'logs',
        ['log/slog'],
        'func Log() { slog.Info("x", slog.Duration("antiEntropy", f(1)), slog.Int("b", 2)) }',
      ),
      'old/main.go': goFile(
        'main',
        ['flag'],
        'func main() { flag.String("gossipAddr", "", ""); flag.Bool("simple", false, "") }',
      ),
    });
    expect([node, client]).toEqual([`./Peerster ${NODE_FLAGS} -rtimer={rtimer}`, `./client/client ${CLIENT_FLAGS}`]);
  });

  test('findRecipe does not pass client-only flags to the node or mistake logging fields for flags', () => {
    const main = 'func main() { options.Read(); slog.Info("got", slog.String("msg", text)) }';
    const { node } = recipeFor({
      'main.go': goFile('main', ['x/options'], main),
      'options/options.go': goFile(
        'options',
        ['flag'],
        'func Read() { flag.String("gossipAddr", "", ""); flag.Int("uiPort", 0, "") }',
      ),
      ...CLIENT,
    });
    expect(node).toBe('./Peerster -gossipAddr={gossip} -name={name} -peers={peers}');
  });

  test('findRecipe ignores a launcher program and finds a Go client whose flags are defined in an imported package', () => {
    const launch = 'func main() { exec.Command("./Peerster", "-gossipAddr", "127.0.0.1:5000").Run() }';
    const { build, client } = recipeFor({
      'cmd/peerster/main.go': goFile('main', ['flag'], GO_NODE),
      'demo/main.go': goFile('main', ['os/exec'], launch),
      'client/main.go': goFile(
        'main',
        ['x/client/options'],
        'type page struct {\n\tAddr string `json:"gossipAddr"`\n}\nfunc main() { options.Read() }',
      ),
      'client/options/options.go': goFile('options', ['flag'], GO_CLIENT.replace('main', 'Read')),
    });
    expect(build).toEqual([
      expect.stringMatching(/ \.\/cmd\/peerster$/),
      expect.stringMatching(/ \.\/client$/),
      SCRIPT,
    ]);
    expect(client).toBe(`./client/client ${CLIENT_FLAGS}`);
  });

  test('findRecipe passes -rtimer and -antiEntropy to a Go node that defines them', () => {
    const flags = 'flag.Int("rtimer", 0, ""); flag.IntVar(&antiEntropy, "antiEntropy", 10, ""); println("simple")';
    const { node } = recipeFor({ 'main.go': goFile('main', ['flag'], `${GO_NODE}\nfunc f() { ${flags} }`) });
    expect(node).toBe(`./Peerster ${NODE_FLAGS} -rtimer={rtimer} -antiEntropy={antientropy}`);
  });

  test('findRecipe does not fetch Go dependencies that are vendored', () => {
    const { fetch, build } = recipeFor({
      'go.mod': 'module a\n\ngo 1.12\n\nrequire github.com/gorilla/mux v1.8.0\n',
      'main.go': goFile('main', ['flag', 'github.com/gorilla/mux'], GO_NODE),
      'vendor/modules.txt': '# github.com/gorilla/mux v1.8.0\n',
    });
    expect([fetch, build]).toEqual([[], ['go build -mod=vendor -o Peerster .']]);
  });

  test('findRecipe uses a vendor directory that predates Go modules, and fetches dependencies only if that directory is incomplete', () => {
    const main = { 'main.go': goFile('main', ['flag', 'github.com/gorilla/mux'], GO_NODE) };
    const old = {
      'go.mod': 'module a\n\nrequire github.com/gorilla/mux v1.8.0\n',
      'vendor/modules.txt': '# github.com/gorilla/mux v1.8.0\n',
    };
    expect(recipeFor({ ...main, ...old })).toMatchObject({ files: {}, fetch: [] });
    const vendored = {
      ...main,
      'vendor/github.com/gorilla/mux/mux.go': goFile('mux', ['net/http', 'github.com/gorilla/context']),
    };
    const { files, fetch, build } = recipeFor({
      ...vendored,
      'vendor/github.com/gorilla/context/context.go': 'package context\n',
    });
    expect([files['go.mod'], fetch, build]).toEqual([
      'module Peerster\n\ngo 1.21\n',
      [],
      ['go build -mod=vendor -o Peerster .'],
    ]);
    expect(recipeFor(vendored).fetch).toHaveLength(1);
  });

  test('findRecipe rejects a Go submission that contains two possible node programs or none, and explains how to specify the commands', () => {
    const two = { 'hw1/main.go': goFile('main', ['flag'], GO_NODE), 'hw2/main.go': goFile('main', ['flag'], GO_NODE) };
    expect(() => recipeFor(two)).toThrow(
      /^found more than one main package with -gossipAddr: hw1, hw2; .*--build, --node/,
    );
    expect(() => recipeFor(CLIENT)).toThrow(
      /^cannot find a main package that defines -gossipAddr; specify the commands with --build/,
    );
  });
});

const PYTHON_NODE =
  "import argparse\nparser.add_argument('--UIPort')\nparser.add_argument('--gossipAddr')\nif __name__ == '__main__': pass\n";
const PYTHON_CLIENT = "parser.add_argument('--UIPort')\nparser.add_argument('--msg')\n";
const twoDashes = (flags: string): string => flags.replaceAll(/(^| )-/g, '$1--');

describe('findRecipe for Python', () => {
  test('findRecipe runs a Python node and client without a build, using the flag prefix from their source', () => {
    expect(
      recipeFor({ 'main.py': PYTHON_NODE, 'client.py': PYTHON_CLIENT, 'test_main.py': PYTHON_NODE }),
    ).toMatchObject({
      fetch: [],
      build: [],
      node: `python3 main.py ${twoDashes(NODE_FLAGS)}`,
      client: `python3 client.py ${twoDashes(CLIENT_FLAGS)}`,
    });
  });

  test.each([
    ['"-" + name', CLIENT_FLAGS],
    ['f"-{name}"', CLIENT_FLAGS],
    ['f"--{name}"', twoDashes(CLIENT_FLAGS)],
  ])(
    'findRecipe detects the flag prefix of a Python client that builds its flags from a list of names: %s',
    (argument, flags) => {
      const client = `for name in ("UIPort", "msg"):\n    parser.add_argument(${argument})\nprint("-" + name)\n`;
      expect(recipeFor({ 'main.py': PYTHON_NODE, 'client.py': client }).client).toBe(`python3 client.py ${flags}`);
    },
  );

  test('findRecipe installs requirements.txt from wheels and runs the node in the virtual environment', () => {
    const requirements =
      '# for the wire\nprotobuf>=4,<6 ; python_version >= "3.8"\nuvicorn[standard]==0.1 --hash=sha256:aa\n';
    const { node, fetch, bin } = recipeFor({ 'ann/main.py': PYTHON_NODE, 'ann/requirements.txt': requirements });
    expect(fetch.at(-1)).toMatch(
      /^log=\$\(cd \/ && python3 -I -m pip .* --only-binary :all: 'protobuf>=4,<6 ; python_version >= "3.8"' 'uvicorn\[standard\]==0.1' 2>&1\) \|\| \{ echo .*; exit 127; \}$/,
    );
    // Without --clear, a submitted interpreter in that directory would run with network access.
    expect(fetch[0]).toContain('venv --clear');
    expect([node, bin]).toEqual([
      expect.stringMatching(/^\.peerster\/python\/bin\/python main\.py /),
      '.peerster/python/bin',
    ]);
  });

  test('findRecipe lets the node command choose between Python nodes', () => {
    const files = { 'a.py': PYTHON_NODE, 'b.py': PYTHON_NODE };
    expect(recipeFor(files, { node: 'python3 ./b.py' }).node).toMatch(/^python3 b\.py /);
  });

  test('findRecipe reads pyproject.toml if requirements.txt lists no packages', () => {
    const manifests = { 'requirements.txt': '# none\n', 'pyproject.toml': '[project]\ndependencies = ["six"]\n' };
    expect(recipeFor({ 'main.py': PYTHON_NODE, ...manifests }).fetch.at(-1)).toContain(':all: six 2>');
  });

  test("findRecipe installs the dependencies in a script's inline metadata", () => {
    const metadata = '# /// script\n# dependencies = [\n#   "six",\n# ]\n# ///\n';
    expect(recipeFor({ 'main.py': metadata + PYTHON_NODE }).fetch.at(-1)).toContain(':all: six 2>');
  });

  test('findRecipe follows a lazy import to the flags', () => {
    const files = { 'main.py': 'lazy from flags import parse', 'flags.py': 'add_argument("--gossipAddr")' };
    expect(recipeFor(files).node).toMatch(/^python3 main\.py /);
  });

  test('findRecipe installs the dependencies listed in pyproject.toml', () => {
    const project =
      '[project]\nname = "x"\ndependencies = [\n  "protobuf",  # the codec\n  \'a[b]>1\',\n]\n[tool.x]\ndependencies = ["no"]\n';
    expect(recipeFor({ 'main.py': PYTHON_NODE, 'pyproject.toml': project }).fetch.at(-1)).toContain(
      ":all: protobuf 'a[b]>1' 2>",
    );
    const unclosed = `[project]\ndependencies = [\n${'#'.repeat(79)}\n`;
    expect(() => recipeFor({ 'main.py': PYTHON_NODE, 'pyproject.toml': unclosed })).toThrow(
      /^cannot parse pyproject\.toml.*; specify the commands/,
    );
    const commented = '[project] # ours\ndependencies = [\n  "six", # "not this" isn\'t one\n]\n';
    expect(recipeFor({ 'main.py': PYTHON_NODE, 'pyproject.toml': commented }).fetch.at(-1)).toContain(':all: six 2>');
  });

  test.each([
    'x = 1  # like "--gossipAddr"',
    '"""Uses\n"--gossipAddr"\n"""',
    'add_argument("--to", help="gossipAddr")',
  ])('findRecipe does not mistake a Python client for a node because of %j', (mention) => {
    const { client } = recipeFor({ 'main.py': PYTHON_NODE, 'client.py': `${mention}\n${PYTHON_CLIENT}` });
    expect(client).toMatch(/^python3 client\.py /);
  });

  test.each([
    '-e .',
    './lib',
    'lib.tar.gz',
    'lib==1.ZIP; python_version > "3"',
    'x @ https://example.org/x.tar.gz',
    'git+https://example.org/x',
    '--no-binary :all:',
    '-r more.txt',
  ])(
    'findRecipe rejects a Python dependency that could run code during installation, or skips it if missing packages are allowed: %s',
    (line) => {
      expect(() => recipeFor({ 'main.py': PYTHON_NODE, 'requirements.txt': `six\n${line}\n` })).toThrow(
        /requirements.txt requires .*; specify the commands/,
      );
      const client = {
        'main.go': goFile('main', ['flag'], GO_NODE),
        'say/say.py': PYTHON_CLIENT,
        'say/requirements.txt': `six\n${line}\n`,
      };
      expect(() => recipeFor(client)).toThrow('say/requirements.txt requires');
      const { fetch, steps } = recipeFor(client, { allowMissingPackages: true });
      expect([fetch.at(-1), steps.at(-1)]).toEqual([
        expect.stringContaining(':all: six 2>'),
        expect.stringContaining(`requires ${line}, `),
      ]);
    },
  );

  test.each(["parser.add_argument('-UIPort')", "parser.add_argument('-UIPort')\nparser.add_argument('-gossipAddr')"])(
    'findRecipe finds Python flags in a module that both the node and the client import: %j',
    (options) => {
      const { node, client } = recipeFor({
        'options.py': options,
        'server.py': `import http.server\nfrom options import parser\n${options.includes('gossip') ? '' : "parser.add_argument('-gossipAddr')"}`,
        'client.py': "from options import parser\nparser.add_argument('-msg')\n",
      });
      expect([node, client]).toEqual([`python3 server.py ${NODE_FLAGS}`, `python3 client.py ${CLIENT_FLAGS}`]);
    },
  );

  test('findRecipe runs a Python package that has a __main__.py with python3 -m', () => {
    const { directory, node } = recipeFor({ 'hw/peerster/__init__.py': '', 'hw/peerster/__main__.py': PYTHON_NODE });
    expect([directory, node]).toEqual(['hw', `python3 -m peerster ${twoDashes(NODE_FLAGS)}`]);
  });

  test.each([
    ['from gossip import wire', '-m gossip'],
    ['from gossip import Node', '-m gossip'],
    ['import queue, time as wire  # of rumors, wire\nfrom . import rumors', '-m gossip'],
    ['import wire', '__main__.py'],
    ['import wire\nimport threading as t', '__main__.py'],
    ['import wire  # over UDP', '__main__.py'],
  ])('findRecipe runs a Python package as a module or a script depending on its imports: %s', (line, command) => {
    const names = ['__init__', 'gossip', 'queue', 'rumors', 'wire'];
    const files = {
      ...Object.fromEntries(names.map((name) => [`gossip/${name}.py`, ''])),
      'gossip/__main__.py': `${line}\n${PYTHON_NODE}`,
    };
    expect(recipeFor(files).node).toBe(`python3 ${command} ${twoDashes(NODE_FLAGS)}`);
  });

  test('findRecipe does not mistake a module name in a Python comment for an import', () => {
    const node = PYTHON_NODE.replace(/if .*/, '');
    expect(recipeFor({ 'node.py': node, 'gossiper.py': 'import threading  # one per node' }).node).toMatch(
      /^python3 node\.py /,
    );
  });

  test.each([
    ['from gossip import wire', 'env PYTHONPATH=src python3 -m gossip.node'],
    ['from src.gossip.wire import send', 'python3 -m src.gossip.node'],
    ['import json, wire', 'python3 src/gossip/node.py'],
  ])('findRecipe runs a Python node from the directory in which its imports resolve: %s', (line, command) => {
    const files = { 'pyproject.toml': '', 'src/gossip/wire.py': '', 'src/gossip/node.py': `${line}\n${PYTHON_NODE}` };
    expect(recipeFor(files).node).toBe(`${command} ${twoDashes(NODE_FLAGS)}`);
    const inside = {
      'gossip/requirements.txt': 'six',
      'gossip/wire.py': '',
      'gossip/node.py': `from gossip import wire\n${PYTHON_NODE}`,
    };
    expect(recipeFor(inside).node).toMatch(/^\.peerster\/python\/bin\/python -m gossip\.node /);
  });
});

describe('findRecipe for programs that use gossipnode', () => {
  const LIBRARY = 'add("UIPort"); add("gossipAddr"); add("msg")';
  const ALL_NODE_FLAGS = `${NODE_FLAGS} -rtimer={rtimer} -antiEntropy={antientropy} {simple}`;

  test('findRecipe uses a Python program built on the gossipnode library as both the node and the client', () => {
    const files = {
      'node.py': 'from gossipnode import Node, run\nrun(Node)\n',
      'gossipnode/_run.py': LIBRARY,
      'gossipnode/_client.py': LIBRARY,
    };
    const { node, client } = recipeFor(files);
    expect([node, client]).toEqual([
      `python3 node.py ${twoDashes(ALL_NODE_FLAGS)}`,
      `python3 node.py ${twoDashes(CLIENT_FLAGS)}`,
    ]);
    const chapters = { ...files, 'last.py': `from node import Node\n${files['node.py']}` };
    expect(recipeFor(chapters).node).toMatch(/^python3 last\.py /);
  });

  test('findRecipe uses a Go program built on the gossipnode library as both the node and the client', () => {
    const library = {
      'gossipnode/go.mod': 'module example.org/gossipnode\n',
      'gossipnode/run.go': goFile('gossipnode', ['flag'], LIBRARY),
    };
    const { node, client } = recipeFor({ 'main.go': goFile('main', ['example.org/gossipnode']), ...library });
    expect([node, client]).toEqual([`./Peerster ${ALL_NODE_FLAGS}`, `./client ${CLIENT_FLAGS}`]);
  });
});

describe('findRecipe for JavaScript and TypeScript', () => {
  const SOURCE = 'const { values } = parseArgs({ options: { UIPort: {}, gossipAddr: {} } });';

  test('findRecipe runs a JavaScript node without fetching anything if it has no dependencies', () => {
    const { node, fetch } = recipeFor({ 'main.js': SOURCE, 'package.json': '{}' });
    expect([node, fetch]).toEqual([`node main.js ${twoDashes(NODE_FLAGS)}`, []]);
  });

  test('findRecipe does not mistake a JavaScript test file for the node', () => {
    const files = { 'lib/main.js': SOURCE, 'test/run.js': SOURCE, 'package.json': '{}' };
    expect(recipeFor(files)).toMatchObject({ node: `node lib/main.js ${twoDashes(NODE_FLAGS)}` });
  });

  const TSC = { devDependencies: { typescript: '7' } };
  test.each([
    ['no manifest', {}, undefined, [], 'src/main.ts'],
    ['no tsconfig.json', TSC, undefined, [], 'src/main.ts'],
    ['noEmit', TSC, { noEmit: true }, [], 'src/main.ts'],
    [
      'a start script for the source',
      { ...TSC, scripts: { start: 'node --no-warnings src/main.ts' } },
      {},
      [],
      'src/main.ts',
    ],
    [
      'a build that checks types',
      { ...TSC, scripts: { build: 'tsc --noEmit' } },
      {},
      ['npm run build || true'],
      'src/main.ts',
    ],
    ['tsx', { devDependencies: { tsx: '4' } }, {}, [], '--import tsx src/main.ts'],
    [
      'a loader',
      { ...TSC, scripts: { start: 'node --loader=ts-node/esm src/main.ts' } },
      {},
      ['node_modules/.bin/tsc'],
      'src/main.js',
    ],
    [
      'a build that overrides noEmit',
      { scripts: { build: 'tsc -p emit.json', start: 'node src/main.js' } },
      { noEmit: true },
      ['npm run build'],
      'src/main.js',
    ],
  ])('findRecipe starts a TypeScript project with %s', (_, manifest, compilerOptions, build, program) => {
    const config = compilerOptions && { 'tsconfig.json': JSON.stringify({ compilerOptions }) };
    expect(recipeFor({ 'src/main.ts': SOURCE, 'package.json': JSON.stringify(manifest), ...config })).toMatchObject({
      build,
      node: `node ${program} ${twoDashes(NODE_FLAGS)}`,
    });
  });

  test('findRecipe runs the file in the start script if that file imports the flags', () => {
    const files = { 'flags.ts': SOURCE, 'package.json': '{ "scripts": { "start": "node ./main.ts" } }' };
    expect(recipeFor({ ...files, 'main.ts': "import './flags.ts'" }).node).toMatch(/^node main\.ts /);
    expect(recipeFor({ ...files, 'main.ts': 'serveWebPage()' }).node).toMatch(/^node flags\.ts /);
  });

  test('findRecipe installs npm packages without running scripts, compiles TypeScript and runs the output in outDir', () => {
    const manifest = '{ "devDependencies": { "typescript": "5.0.0" } }';
    const config = '{ "compilerOptions": { /* "outDir": "no", */ "outDir": "./dist/", "rootDir": "./src", } }';
    const files = {
      'src/main.ts': SOURCE,
      'package.json': manifest,
      'tsconfig.json': config,
      'package-lock.json': '{}',
    };
    expect(recipeFor(files)).toMatchObject({
      fetch: ['rm -f .npmrc && npm ci --ignore-scripts --no-audit --no-fund'],
      build: ['node_modules/.bin/tsc'],
      node: `node dist/main.js ${twoDashes(NODE_FLAGS)}`,
    });
    // The output of an earlier build is not a second node or client.
    const client = 'add("--UIPort"); add("--msg")';
    const built = { ...files, 'dist/main.js': SOURCE, 'src/client.ts': client, 'dist/client.js': client };
    expect(recipeFor(built)).toMatchObject({
      build: ['node_modules/.bin/tsc'],
      client: `node dist/client.js ${twoDashes(CLIENT_FLAGS)}`,
    });
  });
});

describe('findRecipe for unusual source code', () => {
  const CARGO = { 'Cargo.toml': '[package]\nname = "a"' };
  const FLAGS = 'add("--gossipAddr"); add("--UIPort")';
  const GUARD = '\nif __name__ == "__main__": main()';

  test.each([
    ['a regular expression', { 'main.js': `s.replace(/\\/*$/, "");\n${FLAGS}; add("--rtimer")` }],
    ['parseArgs', { 'main.js': `${FLAGS}; parseArgs({ options: { rtimer: { type: 'string' } } })` }],
    ['a floor division', { 'main.py': 'add("--gossipAddr"); add("--rtimer")\nx = 4 // 2; add("--UIPort")' }],
    ['lifetimes', { ...CARGO, 'src/main.rs': `${FLAGS}\nfn f<'a>() { add("--rtimer") as &'a str }` }],
    ['a clap field', { ...CARGO, 'src/main.rs': `${FLAGS}\n#[arg(long, default_value_t = 0)]\npub rtimer: u64` }],
    ['an unterminated literal', { 'main.js': `${FLAGS}; add("--rtimer")\n"${'\\"'.repeat(200_000)}` }],
  ])('findRecipe finds all flags in a node with %s', (_, files) => {
    expect(recipeFor(files).node).toMatch(/--UIPort=.* --rtimer=/);
  });

  test.each([
    'Popen([path(), "--UIPort", str(port), "--gossipAddr", address])',
    'command = [sys.executable, "node/main.py", "--gossipAddr", address]',
    'add_argument("--rtimer")',
  ])('findRecipe ignores a helper script that contains %s', (code) => {
    const { node } = recipeFor({ 'node/main.py': `${FLAGS}${GUARD}`, 'run.py': `${code}${GUARD}` });
    expect(node).toBe(`python3 main.py ${twoDashes(NODE_FLAGS)}`);
  });
});

describe('findRecipe for Rust', () => {
  const FILES = {
    'Cargo.toml': '[package]\nname = "peerster"\n\n[dependencies]\n',
    'src/main.rs': '#[arg(long = "gossipAddr")] #[arg(long = "UIPort")]',
    'src/bin/client.rs': '#[arg(long = "UIPort")] #[arg(long = "msg")]',
  };

  test('findRecipe builds a Rust node with cargo and removes the target directory afterward', () => {
    expect(recipeFor(FILES)).toMatchObject({
      fetch: [],
      build: [
        'cargo build --release --offline --target-dir .peerster/target --bin peerster --bin client',
        'mv .peerster/target/release/peerster .peerster/target/release/client .peerster && rm -r .peerster/target',
      ],
      node: `.peerster/peerster ${twoDashes(NODE_FLAGS)}`,
      client: `.peerster/client ${twoDashes(CLIENT_FLAGS)}`,
    });
  });

  test.each([
    ['[dependencies] # ours\n# the codec\nprost = "0.13"', 1],
    ["[target.'cfg(unix)'.dependencies]\n libc = '0.2'", 1],
    ['[dependencies]\n# prost = "0.13"\n[[bin]] # the node\nname = "peerster"', 0],
  ])('findRecipe reads Cargo.toml as TOML: %j', (rest, fetches) => {
    const { fetch, node } = recipeFor({ ...FILES, 'Cargo.toml': `[package]\nname = 'peerster'\n${rest}\n` });
    expect([fetch.filter((each) => each.includes('cargo vendor')).length, node]).toEqual([
      fetches,
      `.peerster/peerster ${twoDashes(NODE_FLAGS)}`,
    ]);
  });

  test('findRecipe fetches crates without the cargo configuration of any submitted directory', () => {
    const { fetch } = recipeFor({ ...FILES, 'Cargo.toml': `${FILES['Cargo.toml']}prost = "0.13"\n` });
    expect(fetch).toEqual([
      expect.stringContaining('only from crates.io'),
      expect.stringMatching(
        /^rm -rf \.cargo rust-toolchain rust-toolchain\.toml && .* && \(cd \/ && cargo vendor .*--manifest-path "\$OLDPWD\/Cargo\.toml"/,
      ),
    ]);
  });
});

describe('findRecipe for Java', () => {
  const NODE =
    'package org.ann;\nimport java.net.*;\nclass Main { public static void main(String[] a) { read("-gossipAddr="); read("-UIPort="); } }';

  test('findRecipe compiles a Maven project directly with javac', () => {
    const { directory, files, build, node } = recipeFor({
      'hw/pom.xml': '<project/>',
      'hw/src/main/java/org/ann/Main.java': NODE,
    });
    expect(directory).toBe('hw');
    expect(files['.peerster/sources.txt']).toBe('"src/main/java/org/ann/Main.java"\n');
    expect(build[0]).toMatch(/^javac -encoding UTF-8 -d .peerster\/classes @.peerster\/sources.txt \|\| /);
    expect(node).toBe(`java -cp .peerster/classes org.ann.Main ${NODE_FLAGS}`);
  });

  test.each(['project/src/org/ann/Main.java', 'project/src/Main.java'])(
    'findRecipe finds the project directory of %s',
    (path) => expect(recipeFor({ [path]: NODE }).directory).toBe('project'),
  );

  test('findRecipe finds node flags that are defined outside the Java main class', () => {
    const main = 'class Main { public static void main(String[] a) { Options.read(a); } }';
    const { node } = recipeFor({
      'Main.java': main,
      'Options.java': 'class Options { String[] names = { "-gossipAddr", "-UIPort" }; }',
    });
    expect(node).toBe(`java -cp .peerster/classes Main ${NODE_FLAGS}`);
  });

  test('findRecipe adds submitted JAR files to the class path', () => {
    const source = NODE.replace(';', ';\nimport com.google.protobuf.Message;');
    const files = { 'org/ann/Main.java': source };
    const { node } = recipeFor({ ...files, 'lib/protobuf.jar': '' });
    expect(node).toContain('java -cp .peerster/classes:lib/protobuf.jar org.ann.Main ');
  });
});

describe('findRecipe for other build systems', () => {
  test('findRecipe builds a node and a client from a Makefile', () => {
    const makefile =
      'NAME = peerster\nall: $(NAME) client\n$(NAME): main.c\n\tcc -o $@ main.c\nclient: client.c\n\tcc -o client client.c\nclean:\n\trm -f *.o\n';
    const { build, node, client } = recipeFor({
      Makefile: makefile,
      'main.c': '"-gossipAddr" "-UIPort"',
      'client.c': '',
    });
    const named = ['client', 'peerster']
      .map((name) => `test -x ${name} || ! make -n ${name} > /dev/null 2>&1 || make ${name}`)
      .join('; ');
    const retry = '|| sh .peerster/retry-as-older-c $?';
    expect(build).toEqual([convertLineEndings('Makefile'), `make ${retry}`, `${named} ${retry}`]);
    expect([node, client]).toEqual([`./peerster ${NODE_FLAGS}`, `./client ${CLIENT_FLAGS}`]);
  });

  test('findRecipe finds programs that a Makefile lists only as prerequisites', () => {
    const makefile =
      'OUT = build\nALL = $(OUT)/gossiper \\\n  $(OUT)/uiclient\nall: $(ALL) # both\n$(OUT)/%: src/%.c | $(OUT)\n\tcc -o $@ $<\n';
    const options =
      '{"UIPort", 1, 0, 1}, {"gossipAddr", 1, 0, 2}, {"rtimer", 1, 0, 3}}; getopt_long(argc, argv, "", options, 0);';
    const { steps, node } = recipeFor({ Makefile: makefile, 'src/gossiper.c': options });
    expect(steps).toEqual(['built build/gossiper and build/uiclient with make, using Makefile']);
    expect(node).toBe(`./build/gossiper ${twoDashes(`${NODE_FLAGS} -rtimer={rtimer}`)}`);
  });

  test.each([
    ['CMakeLists.txt', 'add_executable(gossiper src/gossiper.c)\nadd_executable( uiclient src/uiclient.c)\n', 'cmake'],
    [
      'CMakeLists.txt',
      'project(gossiper C)\nadd_executable(${PROJECT_NAME} main.c)\nadd_executable("uiclient" ui.c)\n',
      'cmake',
    ],
    ['build.sh', 'gcc -o $OUT/gossiper src/gossiper.c\ngcc -obin/uiclient src/uiclient.c\n', 'bash'],
    [
      'build.sh',
      'set -e -o pipefail; gcc -c node.c -o node.o; gcc node.o -o "gossiper"\ngcc ui.c -o uiclient\n',
      'bash',
    ],
  ])('findRecipe builds with %s and collects the executables from any output directory: %j', (script, text, tool) => {
    const source = { 'src/gossiper.c': '"-gossipAddr" "-UIPort"' };
    const { steps, build, node, client } = recipeFor({ [script]: text, ...source });
    expect(steps).toEqual([`built built/gossiper and built/uiclient with ${tool}, using ${script}`]);
    expect(build[1]).toMatch(new RegExp(`^${tool} .* && mkdir -p built && find `));
    expect([node, client]).toEqual([`./built/gossiper ${NODE_FLAGS}`, `./built/uiclient ${CLIENT_FLAGS}`]);
    // A very long script must not cause excessive regular expression backtracking.
    const long = 'echo\n'.repeat(20_000) + '\n'.repeat(100_000);
    expect(() => recipeFor({ [script]: long, ...source })).toThrow(
      /^cannot determine how to build the node in src\/gossiper\.c;/,
    );
  });

  test('findRecipe resolves the top-level project name in a nested CMakeLists.txt', () => {
    const files = {
      'CMakeLists.txt': 'project(main)\nadd_subdirectory(src)',
      'src/CMakeLists.txt': 'add_executable(${PROJECT_NAME} a.c)',
    };
    expect(recipeFor({ ...files, 'src/a.c': '"-gossipAddr" "-UIPort"' })).toMatchObject({
      directory: '',
      node: `./built/main ${NODE_FLAGS}`,
    });
  });

  test('findRecipe runs submitted Linux binaries and scripts directly, and rejects macOS binaries', () => {
    const { steps, build, node } = recipeFor({ 'ann/Peerster': '\u007fELF', 'ann/client/client': '#!/bin/sh\n' });
    expect(build).toEqual([convertLineEndings('client/client'), 'chmod +x Peerster client/client']);
    expect(node).toBe(`./Peerster ${NODE_FLAGS}`);
    expect(steps).toEqual([
      "used Peerster and client/client as submitted, because the node's source code was not found",
    ]);
    expect(() => recipeFor({ Peerster: '\u00cf\u00fa\u00ed\u00fe' })).toThrow(
      /^Peerster was built for macOS, and the node's source code was not found; specify the commands/,
    );
  });

  test('findRecipe rejects a submission that is empty or contains no node', () => {
    expect(() => recipeFor({ 'report.pdf': '%PDF' })).toThrow(
      /^cannot find a program that defines -gossipAddr; specify the commands/,
    );
    expect(() => recipeFor({})).toThrow(/^the directory contains no files$/);
  });
});
