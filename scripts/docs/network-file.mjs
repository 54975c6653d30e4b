// Generates docs/reference/network-file.md and docs/network.schema.json from the parser definitions in
// src/testbed/scenario.
import { importTypeScript } from '../lib/import-typescript.mjs';

/** @type {typeof import('../../src/testbed/network-file/parts/network.js')} */
const { network } = await importTypeScript('src/testbed/network-file/parts/network.ts');

export function networkSchema() {
  return formatSchema(
    network.schema,
    'Peerster network file',
    'A scenario for `peerster network run FILE`. See docs/reference/network-file.md.',
  );
}

/** Formats a schema as a standalone JSON Schema document. */
export function formatSchema(schema, title, description) {
  const head = { $schema: 'https://json-schema.org/draft/2020-12/schema', title, description };
  return `${JSON.stringify({ ...head, ...extractDefinitions(schema) }, undefined, 2)}\n`;
}

/** Maximum length of a repeated subschema that stays inline, in characters of JSON. Longer ones move to `$defs`. */
const MAX_INLINE_SCHEMA_LENGTH = 200;

/** Returns an equivalent schema in which long, repeated subschemas are moved to `$defs`. */
function extractDefinitions(schema) {
  const counts = new Map();
  const count = (part) => {
    if (typeof part !== 'object' || part === null) return;
    const text = JSON.stringify(part);
    counts.set(text, (counts.get(text) ?? 0) + 1);
    if (counts.get(text) === 1) Object.values(part).forEach(count);
  };
  count(schema);
  const names = new Map();
  const isSchema = (part) => !Array.isArray(part) && (part.type !== undefined || part.anyOf !== undefined);
  const replaceRepeated = (part) => {
    if (typeof part !== 'object' || part === null) return part;
    const text = JSON.stringify(part);
    if (isSchema(part) && counts.get(text) > 1 && text.length > MAX_INLINE_SCHEMA_LENGTH)
      return { $ref: `#/$defs/${nameOf(text, part)}` };
    return replaceInChildren(part);
  };
  const replaceInChildren = (part) =>
    Array.isArray(part)
      ? part.map(replaceRepeated)
      : Object.fromEntries(Object.entries(part).map(([key, value]) => [key, replaceRepeated(value)]));
  const nameOf = (text, part) => {
    if (!names.has(text)) {
      names.set(text, { name: `part${names.size + 1}` });
      names.get(text).schema = replaceInChildren(part);
    }
    return names.get(text).name;
  };
  const whole = replaceInChildren(schema);
  return { ...whole, $defs: Object.fromEntries([...names.values()].map(({ name, schema: part }) => [name, part])) };
}

/** Returns the alternatives of a schema, flattening nested `anyOf` lists. */
const alternativesOf = (schema) => (schema.anyOf === undefined ? [schema] : schema.anyOf.flatMap(alternativesOf));

function typeOf(schema) {
  const all = alternativesOf(schema);
  const isFraction = all.some(({ pattern = '' }) => pattern.endsWith('%$'));
  const words = all
    .filter(({ type }) => type !== 'null')
    .map((alternative) => (isFraction ? 'fraction' : describeType(alternative)));
  return [...new Set(words)].filter((word) => word !== '').join(' or ');
}

function describeType({ type, pattern = '', enum: values, const: only, ...rest }) {
  if (values !== undefined) return values.map((value) => `\`${value}\``).join(', ');
  // The schema for a duration also accepts the literal 0. Omit that special case from the list of types.
  if (only === 0) return '';
  if (only !== undefined) return `\`${only}\``;
  if (pattern.includes('KiB')) return /-/.test(pattern) ? 'range' : 'size';
  if (pattern.includes('|ms|')) return /-/.test(pattern) ? 'range' : 'duration';
  if (pattern !== '') return 'range';
  if (type === 'number' || type === 'integer')
    return describeRange({ type, minimum: rest.minimum, maximum: rest.maximum });
  return (
    { object: 'map', array: 'list', string: 'string', boolean: 'boolean' }[type] ??
    (rest.minLength === undefined ? 'string' : 'name')
  );
}

function describeRange({ type, minimum, maximum }) {
  const what = type === 'integer' ? 'integer' : 'number';
  if (minimum === undefined) return what;
  return maximum === undefined || maximum > 1e12 ? `${what} ≥ ${minimum}` : `${what} (${minimum} to ${maximum})`;
}

const row = ([name, schema]) => `| \`${name}\` | ${typeOf(schema)} | ${schema.description ?? ''} |`;
const table = (rows) => `| Key | Type | Description |\n| --- | --- | --- |\n${rows.map(row).join('\n')}`;

/** Returns the object schemas among a schema's alternatives, including those of array items. */
function mapsOf(schema) {
  const options = schema.anyOf ?? [schema];
  return options.flatMap((option) =>
    option.type === 'array'
      ? mapsOf(option.items)
      : option.anyOf
        ? mapsOf(option)
        : option.type === 'object'
          ? [option]
          : [],
  );
}

/**
 * Returns the schema for each key that an object may contain. If several `anyOf` alternatives define the same key, the
 * first definition wins.
 */
function keysOf(schema) {
  const keys = new Map();
  for (const map of mapsOf(schema))
    for (const [name, value] of Object.entries(map.properties ?? {})) if (!keys.has(name)) keys.set(name, value);
  return keys;
}

function nestedTables(keys) {
  return [...keys].flatMap(([name, schema]) => {
    const own = keysOf(schema);
    return own.size === 0 || name === 'on' ? [] : [`\nKeys of \`${name}\`:\n\n${table([...own])}\n`];
  });
}

const section = (title, words, keys, deep = true) =>
  `\n## ${title}\n\n${words}\n\n${table([...keys])}\n${deep ? nestedTables(keys).join('') : ''}`;

const INTRODUCTION = `<!-- Generated by \`make generate\`. Do not edit; change src/testbed/scenario or scripts/docs/network-file.mjs instead. -->
# Network files

A network file describes a scenario in YAML: the nodes, topology, links, workload and timeline, and the assertions that every run must satisfy.
The format is [experimental](compatibility.md#experimental-features).
Use \`peerster network run FILE\` to run a file on any engine, and \`peerster network check FILE\` to validate a file without running it.
For completion and validation in an editor, use the JSON schema in [network.schema.json](../network.schema.json). For examples, see [Example networks](../guides/network-files.md#example-networks).

\`\`\`yaml
nodes: 20
topology: regular:4
links: { delay: 20-50 ms, loss: 1% }
workload: { every: 500 ms, messages: 10 }
timeline:
  - { at: 2 s, partition: [[n1, n2, n3], "*"], for: 3 s }
assert: [inOrder, noneLost, { delivered: { within: 5 s } }]
\`\`\`

- **Durations** require a [unit](units.md), except for 0: \`20 ms\`, \`1.5 s\`, \`2 min\`. Write a range as \`20-50 ms\`.
- **Sizes** are a number of bytes or have a [unit](units.md): \`65536\`, \`1 MB\` (decimal), \`1.5 GiB\` (binary).
- **Fractions** can be written as \`0.2\` or \`20%\`.
- **Times** are measured from the end of the warm-up. During the warm-up, nodes start and discover their peers. Reports exclude this period, except for the messages that a client publishes during it.
- **Nodes** are selected by name or by a pattern, in which \`*\` matches any sequence of characters and \`?\` matches one character. In timeline actions and link selectors, a percentage selects nodes at random. For example, \`{ at: 5 s, crash: 30% }\` crashes 30% of the running nodes.
- **Aliases** (\`*name\`) repeat the value of their anchor (\`&name\`), including changes made with \`--set\` or \`--vary\`. If a change replaces a whole map that contains the anchor, the alias keeps its original value. Quote patterns that start with \`*\` so that YAML does not read them as aliases.
- **Lists** with a single entry can be written as that entry alone.
- **Unused values**, such as a setting of another dissemination strategy or an unrecognized column in a graph file, produce a note in \`network run\` and \`sweep\`. An unused setting is an error unless a built-in strategy is selected explicitly.
- **Errors** in a file are reported together, each with its line number and a suggested fix.`;

export function networkFileReference() {
  const properties = /** @type {Record<string, object>} */ (network.schema.properties);
  const of = (name) => keysOf(properties[name]);
  const selection = keysOf(of('links').get('on'));
  return `${INTRODUCTION}

## Top-level keys

${table(Object.entries(properties).filter(([name]) => name !== 'settings'))}
| \`settings\` | map | Settings for all nodes. See [Settings](settings.md) for the defaults. A duration needs a [unit](units.md) unless it is 0. |

## Topology

\`topology\` takes one of three forms:

- **A generator name** with optional parameters, for example \`ring\`, \`regular:4\` or \`grid:10\`. \`peerster help network up\` lists the generators.
- **A list of links**, for example \`[[ann, bob], [bob, eve]]\`. To give a link its own delay or bandwidth, write the link as a map.
- **A graph file**, for example \`{ file: graph.txt }\`. If \`nodes\` is not set, the network uses the nodes of the graph.

A graph file can be GraphML, GML, an edge list (\`ann bob\` or \`ann,bob\`) or an adjacency list (\`ann: bob, eve\` or \`ann: [bob, eve]\`).
In an edge list, a header line such as \`source,target,delay_ms,bandwidth_mbps\` declares per-link properties. A delay set under \`links\` is added to the
per-link delay. All links are bidirectional, even if the graph is directed.

Edge lists, matrices and traces are UTF-8 text with one separator per file: tabs, semicolons, commas or spaces. A name in double quotes can
contain any of these. Empty rows, lines that start with \`#\`, and a title above the header are skipped. A header can name its columns in any
order and letter case. Numbers can have a decimal comma.

If a line can be split in several ways, as \`Perth,AU Darwin,AU 7\` can, the separator of the header decides. Without a header, Peerster uses the
reading whose weights are numbers, and then the reading in which links share nodes. A file that remains ambiguous is refused.
\`peerster network check\` prints the first link as it was read.

A first row is refused if it counts the rows below, or if it may be a header or a link, as \`user1,user2\` above \`user17,user22\` may.
The header \`source,target\` settles both. If a footer or a title may have become nodes, \`check\` and \`run\` print a note on standard error.

A latency matrix is read only if you state what its numbers mean: \`{ file: rtt.txt, matrix: { values: roundTrip, unit: ms } }\`.
\`values\` is \`oneWay\` or \`roundTrip\`, and \`unit\` is \`us\`, \`ms\` or \`s\`. Node names can be in the first row, the first column or both, and
default to \`n1\`, \`n2\` and so on. With both, rows match columns by name, and a node may have only a row or only a column. Otherwise, the matrix must be square. A row or a column with a name such as \`Average\` or \`Total\` is refused. Each measured pair becomes a link whose delay is the mean of the two directions. A
pair is not measured if its cells are empty, \`NaN\`, \`NA\`, zero or negative. The diagonal is ignored.

${table([...of('topology')])}
${section('Programs', '`programs` runs external programs as nodes, either as processes with sockets or as [stdio nodes](stdio-protocol.md) in virtual time. Nodes that match no entry run Peerster. Later entries take precedence. See [external-nodes.md](../guides/external-nodes.md) for the command placeholders and an example.', of('programs'))}${section('Links', '`links` defines the faults that are active from the start of the run. The effects of several faults are combined. Use a list to apply different faults to different links.', of('links'))}${section('Link selectors', '`on` accepts `all`, node names (which select the links of those nodes), or a map with one of these keys:', selection, false)}${section('Storage', '`storage: true` gives each node a disk for its log. The disk survives crashes and is discarded at the end of the run. A restarted node recovers its state from the disk. To inject disk faults into emulated nodes, use a map with these keys:', of('storage'))}${section('Workload', '`workload` defines which nodes publish messages, and how often. Each entry must have exactly one of `once`, `every`, `poisson` and `burst`.', of('workload'))}${section('Timeline', '`timeline` schedules faults and actions. Each entry has a time and one action. `for`, `on` and `id` apply only to faults, and `memory` applies only to `restart`.', of('timeline'), false)}
Keys of \`publish\`:

${table([...keysOf(of('timeline').get('publish'))])}

Keys of \`add\`:

${table([...keysOf(of('timeline').get('add'))].filter(([name]) => name !== 'settings'))}
${section('Churn', '`churn` makes nodes crash, restart, join and leave, and injects random faults. Each entry must have exactly one of `sessions`, `crashes`, `faults`, `joins` and `trace`.', of('churn'))}
\`uptime\` and \`downtime\` accept a fixed duration or a distribution, for example \`{ exponential: 20 s }\` or \`{ pareto: { min: 5 s, shape: 1.5 } }\`.
${section('Mobility', '`mobility` moves nodes in a plane. Two nodes are linked while they are within range of each other. It requires either `range` and `move`, or `contacts`. [Move nodes](../guides/move-nodes.md#traces) describes the traces.', of('mobility'), false)}
\`move\` is a list of movements. Each movement has one of these keys:

${table([...keysOf(of('mobility').get('move'))])}
${nestedTables(keysOf(of('mobility').get('move'))).join('')}${section('Assertions', '`assert` lists the conditions that must hold in every run. `inOrder`, `noneLost` and `delivered` can be written without a value.', of('assert'), false)}${nestedTables(new Map(['delivered', 'coverage', 'converged', 'conforms'].map((name) => [name, of('assert').get(name)]))).join('')}
\`residue\`, \`packetsPerDelivery\`, \`bytesPerDelivery\`, \`redundancy\`, \`maxHops\` and \`packetsLost\` take \`atLeast\`, \`atMost\`, or both.

## When a run ends

If \`end\` is set, the run ends at that time, whether or not the network has converged. Otherwise, the run ends when all scheduled events have happened and
every running node has every rumor that any running node has, or when \`timeout\` expires.

A [deadline](../concepts/outcomes.md#deadlines) judges the nodes that are running at that time, even if they stop later.
[Figures](figures.md) defines the latencies, the residue and the costs of a run.
`;
}
