// docs/settings.md, from src/core/protocol/settings.ts and the comments of src/core/protocol/limits.ts.
import { readFileSync } from 'node:fs';
import { load } from './load.mjs';

const grouped = (number) =>
  Number.isInteger(number) ? String(number).replace(/\B(?=(\d{3})+$)/g, ',') : String(number);

/** @param {[string, import('../../src/core/protocol/settings.js').SettingDefinition]} entry */
function settingRow([name, { unit, description, default: value, min, max, strategy }]) {
  const restriction = strategy === undefined ? '' : `; only with \`strategy: ${strategy}\``;
  return `| \`${name}\` | ${grouped(value)} | ${unit} | ${grouped(min)} to ${grouped(max)} | ${description}${restriction} |`;
}

/** Name and comment of each bound; one without a comment shares that of the bound above it. */
function boundComments(source) {
  const comments = new Map();
  let comment = '';
  for (const match of source.matchAll(/\/\*\*([\s\S]*?)\*\/|^ {2}(\w+): /gm)) {
    if (match[1] !== undefined) comment = match[1].replace(/\s*\n\s*\*\s*/g, ' ').trim();
    else comments.set(match[2], comment);
  }
  return comments;
}

/** A constant of a source file: a whole number, or a product of some. */
function constantOf(file, name) {
  const [, value] = new RegExp(`^const ${name} = ([\\d_ *]+);`, 'm').exec(readFileSync(`src/${file}`, 'utf8')) ?? [];
  if (value === undefined)
    throw new Error(`src/${file} has no constant ${name}: bring scripts/docs/settings.mjs along`);
  return value
    .replaceAll('_', '')
    .split('*')
    .reduce((product, factor) => product * Number(factor), 1);
}

/** What a node keeps of what others send: the things, how many there are at most, and about the bytes of each. Those of messages and origins rest on measurements, the others are estimates. */
function memoryRows(bounds) {
  const behind =
    constantOf('core/dissemination/replicator.ts', 'MANY_SESSIONS') *
    constantOf('core/dissemination/replicator.ts', 'MAX_BEHIND');
  const missing =
    constantOf('core/dissemination/tree-updates.ts', 'MOST_ORIGINS') *
    constantOf('core/dissemination/tree-updates.ts', 'MOST_HOLDERS');
  return [
    ['messages of the log, with long names', 'core/rumors/log.ts', bounds.logEntries, 550],
    ['their texts, two bytes a character, and signatures', 'core/rumors/log.ts', bounds.logBytes, 2],
    ['origins, with their routes, keys and places in trees', 'core/rumors/rumors.ts', bounds.origins, 2_200],
    ['rumors before their turn', 'core/rumors/rumors.ts', bounds.bufferedRumors, 1_000],
    ['their texts', 'core/rumors/rumors.ts', bounds.bufferedRumorBytes, 2],
    ['learned peers, with their sessions', 'core/peers/peers.ts', bounds.discoveredPeers, 16_000],
    ['origins on which peers are behind', 'core/dissemination/replicator.ts', behind, 150],
    [
      'wishes of neighbors in trees',
      'core/dissemination/tree.ts',
      constantOf('core/dissemination/tree.ts', 'MOST_WISHES'),
      8,
    ],
    ['holders of missing rumors', 'core/dissemination/tree-updates.ts', missing, 60],
    [
      'ways back, and requests and messages that may come again',
      'core/unicast, core/search',
      3 * bounds.returnRoutes,
      400,
    ],
    ['chunk numbers that searches found', 'core/search/searches.ts', 3 * bounds.searchResultChunks, 8],
    ['blocks that are being read', 'core/files/files.ts', bounds.pendingBlockReads, 9_000],
    [
      'bytes that wait to be sent',
      'node/udp/udp-socket.ts',
      constantOf('node/udp/udp-socket.ts', 'MAX_PENDING_BYTES'),
      1,
    ],
    [
      'datagrams that wait to be sent',
      'node/udp/udp-socket.ts',
      constantOf('node/udp/udp-socket.ts', 'MAX_PENDING_SENDS'),
      500,
    ],
    [
      'addresses',
      'node/udp/addresses/address-book.ts',
      2 * constantOf('node/udp/addresses/address-book.ts', 'GENERATION_SIZE'),
      300,
    ],
    ['public keys', 'node/ed25519.ts', constantOf('node/ed25519.ts', 'MOST_KEYS'), 2_000],
    ['the program itself', '', 1, 30_000_000],
  ];
}

function memoryTable(full, small) {
  const rows = memoryRows(full).map(([what, place, count, bytes], at) => ({
    what,
    place,
    count,
    bytes,
    most: count * bytes,
    less: memoryRows(small)[at][2] * bytes,
  }));
  const sum = (column) => Math.ceil(rows.reduce((total, row) => total + row[column], 0) / 1e6);
  const line = ({ what, place, count, bytes, most, less }) =>
    `| ${what} | ${place && `\`${place}\``} | ${grouped(count)} | ${grouped(bytes)} | ${grouped(Math.ceil(most / 1e6))} | ${grouped(Math.ceil(less / 1e6))} |`;
  return `${rows.map(line).join('\n')}\n| sum | | | | ${grouped(sum('most'))} | ${grouped(sum('less'))} |`;
}

export async function settingsReference() {
  /** @type {typeof import('../../src/core/protocol/settings.js')} */
  const { SETTING_DEFINITIONS } = await load('src/core/protocol/settings.ts');
  /** @type {typeof import('../../src/core/protocol/limits.js')} */
  const { LIMITS } = await load('src/core/protocol/limits.ts');
  /** @type {typeof import('../../src/core/protocol/memory-limits.js')} */
  const { memoryLimits } = await load('src/core/protocol/memory-limits.ts');
  const comments = boundComments(readFileSync('src/core/protocol/limits.ts', 'utf8').replace(/^[\s\S]*?= \{/, ''));
  return `<!-- Made by \`make docs\` from src/core/protocol/settings.ts and src/core/protocol/limits.ts. Edit these. -->
# Settings and bounds

## Settings

Every constant of the protocol. GetNode tells those in force.
Settings in ms or bytes also accept a [unit](units.md), for example \`ackTimeout=1.5s\` or \`maxBundleBytes=8KiB\`.

| name | default | unit | bounds | |
| --- | --: | --- | --- | --- |
${Object.entries(SETTING_DEFINITIONS).map(settingRow).join('\n')}

## Bounds

What keeps a node's memory and its answers finite, whatever others send. They are not settings: a change is a change of the source.

| name | value | |
| --- | --: | --- |
${Object.entries(LIMITS)
  .map(([name, value]) => `| \`${name}\` | ${grouped(value)} | ${comments.get(name) ?? ''} |`)
  .join('\n')}

## Memory

What a node keeps at most of all that others send it, in MB. A process that may take less than 2 GiB keeps fewer messages and origins: the last column is for 1 GiB
(\`--max-old-space-size=1024\`). \`make verify CHECK=fuzz\` compares it with nodes under attack. What the node's own user asks for, by the API, comes on top.
The bytes of messages and origins rest on measurements, the others are estimates. Left out is what waits for a quarter of a second at most: entries on new rumors for
neighbors in trees, for each neighbor as many as there may be origins.

| what | \`src/\` | most | bytes each | MB | with 1 GiB |
| --- | --- | --: | --: | --: | --: |
${memoryTable(LIMITS, { ...LIMITS, ...memoryLimits(2 ** 30) })}
`;
}
