// Generates docs/reference/settings.md from src/core/protocol/settings.ts and the comments in
// src/core/protocol/limits.ts.
import { readFileSync } from 'node:fs';
import { importTypeScript } from '../lib/import-typescript.mjs';

const formatNumber = (number) =>
  Number.isInteger(number) ? String(number).replace(/\B(?=(\d{3})+$)/g, ',') : String(number);

/** @param {[string, import('../../src/core/protocol/settings.js').SettingDefinition]} entry */
function formatSetting([name, definition]) {
  const { type, description, default: value, strategy } = definition;
  const kind = type === 'integer' ? `${type} (${definition.unit})` : type;
  const range =
    type === 'boolean' ? 'true or false' : `${formatNumber(definition.min)} to ${formatNumber(definition.max)}`;
  const note = strategy === undefined ? '' : ` Applies only with \`strategy: ${strategy}\`.`;
  const unit = { duration: ' ms', size: ' bytes' }[type] ?? '';
  return `### \`${name}\`\n\n${description}${note}\n\n**Default:** ${formatNumber(value)}${unit} · **Type:** ${kind} · **Range:** ${range}${unit}`;
}

function formatLimit(name, value, description, message) {
  const log = message === undefined ? '' : `<br>\n**Log message:** ${message}`;
  return `### \`${name}\`\n\n${description}\n\n**Value:** ${formatNumber(value)}${log}`;
}

/** Extracts the doc comment of each limit from `source`, keyed by the limit's name. */
function readLimitComments(source) {
  const comments = new Map();
  let comment = '';
  for (const match of source.matchAll(/\/\*\*([\s\S]*?)\*\/|^ {2}(\w+): /gm)) {
    if (match[1] !== undefined) comment = match[1].replace(/\s*\n\s*\*\s*/g, ' ').trim();
    else comments.set(match[2], comment);
  }
  return comments;
}

/** Reads a private constant from a source file. The value must be an integer or a product of integers. */
function readConstant(file, name) {
  const [, value] = new RegExp(`^const ${name} = ([\\d_ *]+);`, 'm').exec(readFileSync(`src/${file}`, 'utf8')) ?? [];
  if (value === undefined) throw new Error(`src/${file} has no constant ${name}; update scripts/docs/settings.mjs`);
  return value
    .replaceAll('_', '')
    .split('*')
    .reduce((product, factor) => product * Number(factor), 1);
}

/**
 * Returns the rows of the memory table, one for each data structure that can grow with incoming traffic. A row contains
 * a description, the source file, the maximum number of items and the approximate size of an item in bytes. The sizes
 * of messages and origins were measured, and the other sizes are estimates.
 */
function memoryRows(limits) {
  const behindRecords =
    readConstant('core/delivery/sender/course-sender.ts', 'MAX_UNRESTRICTED_SENDERS') *
    readConstant('core/delivery/sender/course-sender.ts', 'MAX_BEHIND_ORIGINS');
  const missing =
    readConstant('core/dissemination/tree/missing-rumors.ts', 'MAX_MISSING_ORIGINS') *
    readConstant('core/dissemination/tree/missing-rumors.ts', 'MAX_ANNOUNCERS');
  return [
    ['Log entries, with long origin names', 'core/rumors/log.ts', limits.logEntries, 550],
    ['Log payloads and original encodings (two bytes per character)', 'core/rumors/log.ts', limits.logBytes, 2],
    ['Origins, with their routes and tree state', 'core/rumors/origin-table.ts', limits.origins, 2_200],
    ['Buffered out-of-order rumors', 'core/rumors/rumor-store.ts', limits.bufferedRumors, 1_000],
    ['Payloads of buffered rumors', 'core/rumors/rumor-store.ts', limits.bufferedRumorBytes, 2],
    ['Discovered peers, with their senders', 'core/peers/peers.ts', limits.discoveredPeers, 16_000],
    ['Queue entries for origins on which a peer is behind', 'core/delivery/delivery.ts', behindRecords, 150],
    [
      'Forwarding preferences of tree neighbors',
      'core/dissemination/tree.ts',
      readConstant('core/dissemination/tree.ts', 'MAX_SUBSCRIPTIONS'),
      8,
    ],
    ['Announcements of missing rumors', 'core/dissemination/tree/missing-rumors.ts', missing, 60],
    ['Return routes and duplicate detection entries', 'core/unicast, core/search', 3 * limits.returnRoutes, 400],
    ['IDs of private messages', 'core/unicast/duplicate-filter.ts', limits.totalPrivateMessageIds, 40],
    ['Private messages that await a predecessor', 'core/unicast/early-messages.ts', limits.earlyMessageBytes, 1],
    ['Chunk numbers in search results', 'core/search/searches.ts', 3 * limits.searchResultChunks, 8],
    ['Pending block reads', 'core/files/files.ts', limits.pendingBlockReads, 9_000],
    [
      'Fragments of incomplete packets',
      'wire/fragments.ts',
      limits.bufferedFragments + limits.unvalidatedFragments,
      2_000,
    ],
    ['Bytes in the send queue', 'node/udp/udp-socket.ts', limits.pendingSendBytes, 1],
    ['Datagrams in the send queue', 'node/udp/udp-socket.ts', limits.pendingSends, 500],
    [
      'Cached addresses',
      'node/udp/addresses/address-book.ts',
      2 * readConstant('node/udp/addresses/address-book.ts', 'GENERATION_SIZE'),
      300,
    ],
    ['Runtime and program code', '', 1, 30_000_000],
  ];
}

/**
 * Formats the memory table, which compares the default limits with the reduced limits that apply when little memory is
 * available.
 */
function memoryTable(defaultLimits, reducedLimits) {
  const reducedRows = memoryRows(reducedLimits);
  const rows = memoryRows(defaultLimits).map(([description, file, count, itemBytes], index) => ({
    description,
    file,
    count,
    itemBytes,
    maxBytes: count * itemBytes,
    reducedBytes: reducedRows[index][2] * itemBytes,
  }));
  const megabytes = (bytes) => formatNumber(Math.ceil(bytes / 1e6));
  const total = (column) => megabytes(rows.reduce((sum, row) => sum + row[column], 0));
  const formatRow = ({ description, file, count, itemBytes, maxBytes, reducedBytes }) =>
    `| ${description} | ${file && `\`${file}\``} | ${formatNumber(count)} | ${formatNumber(itemBytes)} | ${megabytes(maxBytes)} | ${megabytes(reducedBytes)} |`;
  // bench/fuzz.ts parses the "Total" row, so keep its format stable.
  return `${rows.map(formatRow).join('\n')}\n| Total | | | | ${total('maxBytes')} | ${total('reducedBytes')} |`;
}

/** Returns the contents of docs/reference/settings.md. */
export async function settingsReference() {
  /** @type {typeof import('../../src/core/protocol/settings.js')} */
  const { SETTING_DEFINITIONS } = await importTypeScript('src/core/protocol/settings.ts');
  /** @type {typeof import('../../src/core/protocol/limits.js')} */
  const { LIMITS } = await importTypeScript('src/core/protocol/limits.ts');
  /** @type {typeof import('../../src/core/protocol/memory-limits.js')} */
  const { memoryLimits } = await importTypeScript('src/core/protocol/memory-limits.ts');
  /** @type {{ LIMIT_EFFECTS: Partial<Record<string, string>> }} */
  const { LIMIT_EFFECTS } = await importTypeScript('src/node/limit-monitor.ts');
  const comments = readLimitComments(readFileSync('src/core/protocol/limits.ts', 'utf8').replace(/^[\s\S]*?= \{/, ''));
  return `<!-- Generated by \`make generate\` from src/core/protocol/settings.ts and src/core/protocol/limits.ts. Do not edit. -->
# Settings and limits

## Settings

Settings are the protocol parameters that you can change, with \`peerster node --set=NAME=VALUE\` or under \`settings\` in a
network file. The GetNode RPC returns the values that a node uses. The names of settings are
[experimental](compatibility.md#experimental-features).

| Type | Values |
| --- | --- |
| boolean | \`true\` or \`false\`, or 1 or 0. |
| integer | A whole number: a count, a rate per second or a factor. |
| duration | A number with a [unit](units.md) such as \`500ms\` or \`1.5s\`, which is rounded to milliseconds. Only 0 needs no unit. |
| size | Whole bytes, or a number with a [unit](units.md) such as \`8KiB\`, which is rounded to bytes. |
| probability | A fraction such as \`0.2\`, or a percentage such as \`20%\`. |

Units and percentages apply to flags and network files. In the Python client, a duration is a \`timedelta\` or 0.
The library takes numbers and booleans. The TypeScript and Go clients, the gRPC API and the stdio protocol carry every
setting as a number, with 1 for true and 0 for false. In all of these, a duration is a number of milliseconds.

${Object.entries(SETTING_DEFINITIONS).map(formatSetting).join('\n\n')}

## Limits

Limits cap a node's memory use and response sizes, regardless of what peers and clients send. To raise
\`apiConnections\`, use \`--max-connections\`, its environment variable, or the \`maxConnections\` option of
\`EmbeddedNode.open\`. To change any other limit, edit \`src/core/protocol/limits.ts\` and rebuild.

When a process reaches a limit, it logs that limit's message and increments
\`peerster_limit_reached_total\` (see [Watch the limits](../guides/monitoring.md#watch-the-limits)). A caller receives
the error in parentheses. The limits without a message are not reported in this way. They set the size of a batch or a
cache, define which packets are valid, or restrict what a node sends on behalf of other nodes.

${Object.entries(LIMITS)
  .map(([name, value]) => formatLimit(name, value, comments.get(name) ?? '', LIMIT_EFFECTS[name]))
  .join('\n\n')}

## Memory

The following table shows the worst-case memory use that traffic from other nodes can cause. A process with less than
2 GiB of memory retains fewer messages and origins. The last column applies to a process with 1 GiB
(\`--max-old-space-size=1024\`). \`make verify CHECK=fuzz\` compares that total with the memory use of nodes under attack.

The sizes of messages and origins are measured, and the other sizes are estimates. The table excludes memory for API
calls. It also excludes the queued announcements of the \`tree\` strategy, which hold up to one entry per origin for each
neighbor and are sent within 250 ms.

| Data | Source in \`src/\` | Maximum count | Bytes each | MB | MB with 1 GiB |
| --- | --- | --: | --: | --: | --: |
${memoryTable(LIMITS, { ...LIMITS, ...memoryLimits(2 ** 30) })}
`;
}
