import { describe, expect, test } from 'vitest';
import { type Import, importsOf, sourcesIn } from './sources.js';

/** The rooms of src from the bottom up: each may import itself and what stands below it, types included. */
const ROOMS = ['core', 'wire', 'node', 'scenario', 'network', 'checker', 'report', 'experiment', 'cli'];
/** Generated from proto/, imports nothing. */
const GENERATED = 'gen';
const VERSION = 'version.ts';
/** What the package exports: a node as an object, and the words that a rule of one's own is written in. */
const PACKAGE = 'index.ts';

/** Inside the core each folder imports only what stands on a lower floor, or itself. */
const CORE_FLOORS = [
  /^((protocol|hashing)\/.*|collections\.ts)$/,
  /^(rumors|peers)\/.*$/,
  /^(dissemination|unicast|files|search)\/.*$/,
  /^node\/.*$/,
  /^node\.ts$/,
];
/** On these floors files may import one another: they are words and data, not subsystems. */
const SHARED_FLOORS = new Set([0, 1]);

const room = (path: string): string => path.split('/')[1] as string;
const edge = ({ from, to }: Pick<Import, 'from' | 'to'>): string => `${from} imports ${to}`;
const imports = sourcesIn('src')
  .filter(({ path }) => room(path) !== 'gen')
  .flatMap(importsOf);
const inside = imports.filter(({ to }) => to.startsWith('src/'));
const outside = imports.filter(({ to }) => !to.startsWith('src/') && !to.startsWith('.'));

function isAllowedRoom({ from, to }: Pick<Import, 'from' | 'to'>): boolean {
  if (room(from) === PACKAGE || room(to) === VERSION || room(from) === room(to)) return true;
  const [above, below] = [ROOMS.indexOf(room(from)), ROOMS.indexOf(room(to))];
  return room(to) === GENERATED ? above >= ROOMS.indexOf('node') : below >= 0 && below < above;
}

function floor(path: string): number {
  return CORE_FLOORS.findIndex((files) => files.test(path.slice('src/core/'.length)));
}

function isAllowedInCore({ from, to }: Pick<Import, 'from' | 'to'>): boolean {
  const [above, below] = [floor(from), floor(to)];
  if (below !== above) return below < above;
  return SHARED_FLOORS.has(above) || from.split('/')[2] === to.split('/')[2];
}

/** All that is loaded with a file, packages included. */
function loadedWith(file: string): ReadonlySet<string> {
  const loaded = new Set([file]);
  for (const path of loaded)
    for (const { from, to, typeOnly, isLate } of imports) if (from === path && !typeOnly && !isLate) loaded.add(to);
  return loaded;
}

test('a node loads the libraries for browsers only when one comes', () => {
  const isForBrowsers = (name: string) => name.startsWith('@connectrpc/');
  expect([...loadedWith('src/cli/node/command.ts')].filter(isForBrowsers)).toEqual([]);
  expect([...loadedWith('src/api/gateway/api-handler.ts')].some(isForBrowsers)).toBe(true);
});

describe('imports go one way', () => {
  test('the imports of the sources were read at all', () => {
    expect(inside.length).toBeGreaterThan(50);
    expect(inside.map(edge)).toContain('src/core/rumors/log.ts imports src/core/protocol/bounds.ts');
  });

  test('every room of src is known here', () => {
    const known = [...ROOMS, PACKAGE, VERSION];
    expect([...new Set(inside.map(({ from }) => room(from)))].filter((name) => !known.includes(name))).toEqual([]);
  });

  test('no room imports one that stands above it', () => {
    expect(inside.filter((one) => !isAllowedRoom(one)).map(edge)).toEqual([]);
  });

  test('inside the core: node → subsystems → data → vocabulary, and no subsystem imports another', () => {
    const core = inside.filter(({ from, to }) => room(from) === 'core' && room(to) === 'core');
    expect(core.filter(({ from }) => floor(from) < 0).map(({ from }) => from)).toEqual([]);
    expect(core.filter((one) => !isAllowedInCore(one)).map(edge)).toEqual([]);
  });

  test('core and wire import no package and nothing of Node', () => {
    expect(outside.filter(({ from }) => room(from) === 'core' || room(from) === 'wire').map(edge)).toEqual([]);
  });

  test('the scenario is plain data: it knows no sockets and no servers', () => {
    const machines = ['node:dgram', 'node:child_process', 'nice-grpc'];
    expect(outside.filter(({ from, to }) => room(from) === 'scenario' && machines.includes(to)).map(edge)).toEqual([]);
  });

  // The page is made with the program that serves it, and shares what runs in a browser.
  test('clients but the page import nothing of src but generated code: they know a node only by its API', () => {
    const clients = sourcesIn('clients')
      .flatMap(importsOf)
      .filter(({ from }) => !from.startsWith('src/web/'));
    expect(clients.filter(({ to }) => to.startsWith('src/') && !to.startsWith('src/gen/')).map(edge)).toEqual([]);
  });

  test('a forbidden edge would be seen', () => {
    expect(isAllowedRoom({ from: 'src/core/node.ts', to: 'src/wire/codec.ts' })).toBe(false);
    expect(
      isAllowedRoom({ from: 'src/testbed/scenario/checks/scenario.ts', to: 'src/testbed/engines/engine.ts' }),
    ).toBe(false);
    expect(isAllowedInCore({ from: 'src/core/rumors/rumors.ts', to: 'src/core/dissemination/session.ts' })).toBe(false);
    expect(
      isAllowedInCore({ from: 'src/core/unicast/routing-table.ts', to: 'src/core/dissemination/session.ts' }),
    ).toBe(false);
  });
});
