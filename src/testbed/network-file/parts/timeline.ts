// Parsers and formatters for the dynamic parts of a network file: link faults, the timeline, assertions, churn and
// mobility. The syntax is derived from the definition of each kind.

import { ASSERTION_KINDS, type Assertion, assertionDefinition } from '../../scenario/assertion.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { CHURN_FIELDS, CHURN_KINDS, type Churn } from '../../scenario/churn/churn.js';
import {
  FAULT_KINDS,
  type Fault,
  type FaultDefinition,
  type FaultKind,
  faultFields,
  type LinkFault,
  validateFaultDuration,
} from '../../scenario/faults/fault.js';
import {
  getLinkSelectorDefinition,
  hasRemainder,
  LINK_SELECTOR_KINDS,
  type LinkSelector,
  type LinkSelectorDefinition,
  type LinkSelectorKind,
  separatesAllNodes,
} from '../../scenario/faults/link-selector.js';
import {
  defaultFieldValues,
  describeRangeIfViolated,
  type FieldDefinitions,
  type KindDefinition,
} from '../../scenario/kinds.js';
import {
  MOBILITY_FIELDS,
  type Mobility,
  type Movement,
  RANDOM_WAYPOINT_FIELDS,
  type ScriptedMovement,
  type TraceSource,
} from '../../scenario/mobility/plan-mobility.js';
import type { NodePatterns } from '../../scenario/node-patterns.js';
import { ACTION_KINDS, type TimelineAction, type TimelineEntry } from '../../scenario/timeline/timeline-entry.js';
import { mapDefined, writeDuration, writeDurationRange, writeList } from '../../scenario/write-values.js';
import { parseContactTrace } from '../contact-files.js';
import {
  outOfRangeMessage,
  schemaForField,
  schemaForFieldMap,
  schemaForKind,
  toYamlMapFields,
  writeFields,
  writeKind,
} from '../kind-syntax.js';
import { parsePositionTrace } from '../movement-files.js';
import { estimateTable, estimateTrace } from '../parsed-size.js';
import { checked, type Field, listOf, record, transform, tuple, withShorthand } from '../schema/compounds.js';
import { literal, scalar, text } from '../schema/scalars.js';
import type { YamlSchema } from '../schema/shape.js';
import { duration, linkDelayRange } from '../schema/units.js';
import { type VariantKind, variant, variantKinds } from '../schema/variant.js';
import type { TraceTimeOrigin } from '../text-rows.js';
import { parseChurnTrace, type TraceOptions } from '../traces.js';
import { readYamlSnippet } from '../yaml-file.js';
import { nodeGroups, nodeName, nodeNames, twoNodeGroups } from './names.js';

/** Loads a trace. If the trace is invalid, adds a problem to the network file and returns undefined. */
type LoadTrace<T> = (options: TraceOptions) => T | undefined;

/**
 * Returns a schema that reads the path of a trace. The caller loads the trace when it has read the keys next to the path.
 * `title` describes the file in errors.
 */
function traceFile<T>(
  title: string,
  parse: (text: string, addNote: AddNote, clock: TraceTimeOrigin, source: TraceSource) => T,
  estimate = (content: string): number => estimateTable(content, 'trace'),
): YamlSchema<LoadTrace<T>> {
  return {
    title: `the path to ${title}, relative to this file`,
    schema: text.schema,
    read(node, context) {
      const path = text.read(node, context);
      if (path === undefined) return undefined;
      return (options) =>
        context.include(path, node, (content, addNote, clock) => {
          context.reserveHeap(estimate(content));
          return parse(content, addNote, clock, { ...options, path });
        });
    },
  };
}

/** Returns the schema of a trace of positions or contacts, whose movement records its source. */
function movementFile<T extends Movement>(
  title: string,
  parse: (text: string, addNote: AddNote, clock: TraceTimeOrigin, options: TraceOptions) => T,
  lines: 'positionLines' | 'contactLines',
): YamlSchema<LoadTrace<T>> {
  return traceFile(
    title,
    (content, addNote, clock, source) => ({ ...parse(content, addNote, clock, source), source }),
    (content) => estimateTrace(content, lines),
  );
}

function columnsField(example: string): Field<readonly string[]> {
  return {
    shape: checked(listOf(text, `a list of column names, for example ${example}`), (names) => {
      const repeated = names.find((name, at) => name !== '_' && names.indexOf(name) < at);
      return repeated && `"columns" names "${repeated}" twice; write "_" for a column to skip`;
    }),
    description: `Names of the columns of the table, in their order and with the unit of time, for example \`${example}\`. Required unless the table's header states both. Use \`_\` to skip a column. Further columns are ignored.`,
  };
}

/** The YAML schema of each fault kind, keyed by its name in network files. */
const FAULT_SCHEMAS = variantKinds<FaultKind, FaultDefinition, Fault>(FAULT_KINDS, faultKind);

const oneFault = variant('a fault', {}, FAULT_SCHEMAS);

/** Parses a fault from its kind and its value in network file syntax. Throws YamlFileError if either is invalid. */
export function parseFault(kind: string, value = ''): Fault {
  return readYamlSnippet(`${kind}: ${value}`, 'fault', (node, context) => oneFault.read(node, context)).value;
}

/** Parses a link selector in network file syntax. Throws YamlFileError if the selector is invalid. */
export function parseSelector(text: string): LinkSelector {
  return readYamlSnippet(text, 'link selector', (node, context) => linkSelector.read(node, context));
}

function faultKind(kind: string, { description, fields, distributions = {} }: FaultDefinition): VariantKind<Fault> {
  const shape = fields === undefined ? distributionSchema(kind, distributions) : schemaForKind(kind, fields);
  const hasNoFields = fields !== undefined && Object.keys(fields).length === 0;
  return {
    description,
    shape: transform(shape, (value) => ({ kind, ...value }) as Fault),
    with: ['on', 'id', 'for'],
    ...(hasNoFields && { bareValue: { kind } as Fault }),
  };
}

/** Returns a schema that accepts a named distribution, or a single duration or a range of durations as shorthand. */
function distributionSchema(
  title: string,
  distributions: NonNullable<FaultDefinition['distributions']>,
): YamlSchema<object> {
  const kinds = variantKinds(distributions, (name, { description, fields }) => ({
    description,
    shape: schemaForKind(name, fields),
  }));
  return withShorthand<object>(
    transform(
      checked(linkDelayRange, ({ max }, written) =>
        outOfRangeMessage(written, describeRangeIfViolated({ unit: 'ms' }, max)),
      ),
      ({ min, max }) => (min === max ? { distribution: 'constant', ms: min } : { distribution: 'uniform', min, max }),
    ),
    transform(variant(`a ${title} distribution`, {}, kinds), ({ kind, value }) => ({
      distribution: kind,
      ...value,
    })),
  );
}

/**
 * Schemas for the argument of a link selector, keyed by how many groups of nodes the selector takes: one, two or any
 * number.
 */
const GROUPS = { 1: transform(nodeNames, (nodes) => [nodes]), 2: twoNodeGroups, many: nodeGroups } as const;

const selectorKinds = variant(
  'a link selector',
  {},
  variantKinds<LinkSelectorKind, LinkSelectorDefinition, readonly NodePatterns[]>(
    LINK_SELECTOR_KINDS,
    (_, { description, groups }) => ({
      description,
      shape: GROUPS[groups ?? 'many'],
    }),
  ),
);

/** Parses a link selector: `all`, a list of nodes, or a map such as `{ between: [n1, n2] }`. */
const linkSelector: YamlSchema<LinkSelector> = withShorthand(
  transform(
    nodeNames,
    (nodes): LinkSelector =>
      nodes.length === 1 && nodes[0] === 'all' ? { links: 'all' } : { links: 'of', groups: [nodes] },
  ),
  transform(selectorKinds, ({ kind, value }) => ({ links: kind, groups: value })),
);

const FAULT_FIELDS = {
  on: { shape: linkSelector, description: 'Links that the fault applies to. Default: all.' },
  id: { shape: text, description: 'ID of the fault. A `heal` action can refer to the fault by this ID.' },
} as const satisfies Record<string, Field<unknown>>;

const linkSettings = record('a "links" entry', {
  ...Object.fromEntries(
    Object.entries(FAULT_SCHEMAS).map(([name, { shape, description }]) => [name, { shape, description }]),
  ),
  ...FAULT_FIELDS,
} as Readonly<Record<keyof typeof FAULT_SCHEMAS, Field<Fault>>> & typeof FAULT_FIELDS);

/** Parses the `links` key, which lists the faults that are active from the start. */
export const links: YamlSchema<readonly LinkFault[]> = transform(
  listOf<readonly LinkFault[]>(
    {
      ...linkSettings,
      read(node, context) {
        const parsed = linkSettings.read(node, context);
        return parsed && toLinkFaults(parsed).map((fault) => context.withSource(fault, node));
      },
    },
    'one or more sets of link faults, for example { delay: 20 ms, loss: 1% }',
  ),
  (lists) => lists.flat(),
);

function toLinkFaults({
  on = { links: 'all' },
  id,
  ...faults
}: NonNullable<ReturnType<typeof linkSettings.read>>): readonly LinkFault[] {
  const given = Object.values(faults).filter((fault) => fault !== undefined);
  return given.map((fault) => ({
    on,
    fault,
    ...(id !== undefined && { id: given.length === 1 ? id : `${id}-${fault.kind}` }),
  }));
}

/** Formats a fault for a network file, for example `{ loss: 5% }`. */
export function writeFault(fault: Fault): object {
  if (fault.kind !== 'delay' || fault.distribution === 'constant')
    return { [fault.kind]: writeKind(faultFields(fault), fault) };
  return {
    delay:
      fault.distribution === 'uniform'
        ? writeDurationRange(fault)
        : { [fault.distribution]: writeKind(faultFields(fault), fault) },
  };
}

/** Formats a link selector as the value of the `on` key. Returns undefined if the selector matches all links. */
export function writeSelector(selector: LinkSelector): unknown {
  if (selector.links === 'all') return undefined;
  const { links, groups } = selector;
  const written =
    getLinkSelectorDefinition(selector).groups === 1 ? writeList(groups[0] as NodePatterns) : writeGroups(groups);
  return links === 'of' && written !== 'all' ? written : { [links]: written };
}

/** Formats node groups, for example `[n1, [n2, n3], "*"]`. */
function writeGroups(groups: readonly (readonly string[])[]): unknown {
  return groups.map(writeList);
}

/** Formats the initial link faults. Consecutive faults on the same links are merged into one entry where possible. */
export function writeLinks(faults: readonly LinkFault[]): readonly object[] {
  const entries: Record<string, unknown>[] = [];
  for (const { on, fault, id } of faults) {
    const written = { ...writeFault(fault), on: writeSelector(on), id };
    const last = entries.at(-1);
    const hasSameLinks = JSON.stringify(last?.['on']) === JSON.stringify(written.on);
    const isJoined = last !== undefined && id === undefined && last['id'] === undefined && hasSameLinks;
    if (isJoined && !Object.keys(writeFault(fault)).some((kind) => kind in last)) Object.assign(last, written);
    else entries.push(written);
  }
  return entries.map(({ on, id, ...kinds }) => ({ ...kinds, on, id }));
}

const { memory } = ACTION_KINDS.restart.fields;

/** Parses a timeline entry. The entry's value is an action, a fault, or the link selector of a partition. */
const entrySchema = variant(
  'a timeline entry',
  {
    at: { shape: duration, description: 'Time of the action, measured from the end of the warm-up.', required: true },
    for: {
      shape: checked(duration, validateFaultDuration),
      description: 'Duration of the fault. By default, the fault is active until it is healed.',
    },
    memory: { shape: schemaForField(memory), description: `${memory.description} Default: ${memory.default}.` },
    ...FAULT_FIELDS,
  },
  {
    ...FAULT_SCHEMAS,
    partition: partitionKind(
      'across',
      'Drops all packets between the given groups. Names take precedence over patterns. The remaining nodes form one more group, unless a group selects them with "*".',
    ),
    oneWayPartition: partitionKind(
      'oneWayAcross',
      'Drops all packets from each group to the groups that follow it in the list. The remaining nodes form the last group, unless a group selects them with "*".',
    ),
    ...variantKinds<keyof typeof ACTION_KINDS, KindDefinition, TimelineAction>(ACTION_KINDS, actionKind),
  },
);

function partitionKind(links: LinkSelectorKind, description: string): VariantKind<LinkSelector> {
  const shape = transform(nodeGroups, (groups) => ({
    links,
    groups: hasRemainder(groups) ? groups : [...groups, ['*']],
  }));
  return { shape, description, with: ['id', 'for'] };
}

function actionKind(
  kind: string,
  { description, fields, allowsBareName = false }: KindDefinition,
): VariantKind<TimelineAction> {
  const toValue = (value: object): TimelineAction =>
    ({ do: kind, ...defaultFieldValues(fields), ...value }) as TimelineAction;
  return {
    description,
    shape: transform(schemaForKind(kind, nestedFields(fields)), toValue),
    with: 'memory' in fields ? ['memory'] : [],
    ...(allowsBareName && { bareValue: toValue({}) }),
  };
}

/**
 * Returns the fields that are nested under an action's key in a timeline entry. The `memory` field is excluded because
 * it is written next to that key, as in `{ at: 1 s, restart: n3, memory: kept }`.
 */
function nestedFields(fields: FieldDefinitions): FieldDefinitions {
  const { memory: _, ...own } = fields;
  return own;
}

/** Parses the `timeline` key, which lists scheduled faults and actions. */
export const timeline: YamlSchema<readonly TimelineEntry[]> = listOf(
  transform(entrySchema, (one): TimelineEntry => ({ at: one.common.at, action: toAction(one) })),
  'a list of timeline entries',
);

function toAction({ value, common }: NonNullable<ReturnType<typeof entrySchema.read>>): TimelineAction {
  const { on = { links: 'all' }, id, for: durationMs, memory: memoryMode } = common;
  if ('do' in value) return memoryMode === undefined ? value : ({ ...value, memory: memoryMode } as TimelineAction);
  const fault: { on: LinkSelector; fault: Fault } =
    'links' in value ? { on: value, fault: { kind: 'linkFailure' } } : { on, fault: value };
  return {
    do: 'fault',
    fault: { ...fault, ...(id !== undefined && { id }) },
    ...(durationMs !== undefined && { duration: durationMs }),
  };
}

/** Formats a timeline entry, for example `{ at: 1 s, crash: n3 }`. */
export function writeTimelineEntry({ at, action }: TimelineEntry): object {
  return { at: writeDuration(at), ...(action.do === 'fault' ? writeFaultAction(action) : writeAction(action)) };
}

function writeAction(action: Exclude<TimelineAction, { do: 'fault' }>): object {
  const { fields }: KindDefinition = ACTION_KINDS[action.do];
  return { [action.do]: writeKind(nestedFields(fields), action), memory: writeFields(fields, action)['memory'] };
}

function writeFaultAction({
  fault: { fault, on, id },
  duration: durationMs,
}: TimelineAction & { do: 'fault' }): object {
  const common = { for: mapDefined(durationMs, writeDuration), id };
  if (fault.kind !== 'linkFailure' || on.links === 'all' || !separatesAllNodes(on))
    return { ...writeFault(fault), on: writeSelector(on), ...common };
  // The last "*" is implied. It stays after a single group, because `[n1, "*"]` shows both sides.
  const isImplied = on.groups.length > 2 && on.groups.at(-1)?.join() === '*';
  const groups = writeGroups(isImplied ? on.groups.slice(0, -1) : on.groups);
  return { [on.links === 'across' ? 'partition' : 'oneWayPartition']: groups, ...common };
}

const assertionSchema = variant(
  'an assertion',
  {},
  variantKinds<Assertion['kind'], KindDefinition, Assertion>(ASSERTION_KINDS, assertionKind),
);

export const assertions: YamlSchema<readonly Assertion[]> = listOf(
  transform(assertionSchema, ({ value }) => ({ ...value })),
  'one or more assertions',
);

/** Returns the syntax of one assertion kind: a map of its fields, or `true` if the kind has no fields. */
function assertionKind(
  kind: string,
  { description, fields, allowsBareName = false }: KindDefinition,
): VariantKind<Assertion> {
  const isPlain = Object.keys(fields).length === 0;
  const shape: YamlSchema<unknown> = isPlain ? literal(true) : schemaForFieldMap(`the "${kind}" map`, fields);
  const toAssertion = (value: object): Assertion => ({ kind, ...value }) as Assertion;
  return {
    description,
    shape: transform(shape, (value) => toAssertion(value as object)),
    ...((isPlain || allowsBareName) && { bareValue: toAssertion(defaultFieldValues(fields)) }),
  };
}

/** Formats an assertion, for example `noneLost` or `{ delivered: { within: 5 s } }`. */
export function writeAssertion(assertion: Assertion): unknown {
  const written = writeFields(assertionDefinition(assertion).fields, assertion);
  return Object.values(written).every((value) => value === undefined) ? assertion.kind : { [assertion.kind]: written };
}

const RESTARTING = ['from', 'nodes', 'memory'];

const CHURN_KEYS = { ...toYamlMapFields(CHURN_FIELDS), columns: columnsField('[time_s, node, state]') };

const entry = variant('a churn entry', CHURN_KEYS, {
  sessions: {
    ...CHURN_KINDS.sessions,
    shape: schemaForFieldMap('the "sessions" map', CHURN_KINDS.sessions.fields),
    with: RESTARTING,
  },
  crashes: {
    ...CHURN_KINDS.crashes,
    shape: schemaForFieldMap('the "crashes" map', CHURN_KINDS.crashes.fields),
    with: RESTARTING,
  },
  faults: {
    ...CHURN_KINDS.faults,
    shape: schemaForKind('faults', CHURN_KINDS.faults.fields),
    with: RESTARTING,
  },
  joins: {
    ...CHURN_KINDS.joins,
    shape: schemaForFieldMap('the "joins" map', CHURN_KINDS.joins.fields),
    with: ['from', 'nodes'],
  },
  trace: {
    shape: traceFile('a churn trace', parseChurnTrace),
    description:
      'Path to a table in which each row has a time, a node and "up" or "down", for example "1.5 n1 down" below the header "time_s node state".',
    with: ['from', 'memory', 'columns'],
  },
});

export const churn: YamlSchema<readonly Churn[]> = listOf(transform(entry, toChurn), 'one or more churn entries');

function toChurn({
  kind,
  value,
  common: { columns, ...common },
}: NonNullable<ReturnType<typeof entry.read>>): Churn | undefined {
  const shared = { ...defaultFieldValues(CHURN_FIELDS), ...common, kind };
  if (kind !== 'trace') return { ...shared, ...value } as Churn;
  const entries = value({ columns });
  const names = entries?.flatMap(({ action }) => ('nodes' in action ? action.nodes : []));
  return entries && ({ ...shared, entries, nodes: [...new Set(names)] } as Churn);
}

/**
 * Formats a random churn model. Churn traces are not supported here, because their events are written to the timeline
 * instead.
 */
export function writeChurn(churn: Exclude<Churn, { kind: 'trace' }>): object {
  return { [churn.kind]: writeKind(CHURN_KINDS[churn.kind].fields, churn), ...writeFields(CHURN_FIELDS, churn) };
}

const coordinate = scalar('a number', { type: 'number' }, (value) =>
  typeof value === 'number' && Number.isFinite(value) ? value : undefined,
);

const waypoint = tuple<[number, number, number]>(
  'a time and a position, for example [5 s, 100, 20]',
  duration,
  coordinate,
  coordinate,
);

const path = record('a path', {
  node: { shape: nodeName, description: 'Node that follows the path.', required: true },
  waypoints: {
    shape: transform(listOf(waypoint), (waypoints) => waypoints.flat()),
    description: 'Waypoints, each written as [time, x, y]. The node moves in a straight line between waypoints.',
    required: true,
  },
});

const movement = variant(
  'a movement',
  { columns: columnsField('[time_s, node, x, y]') },
  {
    paths: { shape: listOf(path), description: 'Moves each node along an explicit path.', with: [] },
    positions: {
      shape: movementFile('a position trace', parsePositionTrace, 'positionLines'),
      description:
        'Path to a movement file of ns-2, BonnMotion or the ONE simulator, to floating car data of SUMO, or to a table in which each line has a time, a node, x and y, for example "1.5 car1 20 5" below the header "time_s node x y". See docs/guides/move-nodes.md.',
    },
    randomWaypoint: {
      shape: schemaForFieldMap('a random waypoint model', RANDOM_WAYPOINT_FIELDS),
      description:
        'Uses the random waypoint model, in which each node repeatedly picks a random destination, moves there and pauses.',
      with: [],
    },
  },
);

const mobilityKeys = record('a mobility configuration', {
  ...toYamlMapFields(MOBILITY_FIELDS),
  move: { shape: listOf(transform(movement, toMovement)), description: 'Movements of the nodes. Requires `range`.' },
  contacts: {
    shape: movementFile('a contact trace', parseContactTrace, 'contactLines'),
    description:
      'Path to a contact trace, which replaces `range`, `step` and `move`. The file has the CONN lines of the ONE simulator, or is a table with the columns "start_s end_s node1 node2", or a table of sightings with the columns "time_s node1 node2". Two nodes are linked while any of their contacts is open.',
  },
  columns: columnsField('[time_s, node1, node2]'),
  duration: {
    shape: checked(duration, (ms) => (ms > 0 ? undefined : '"duration" must be greater than 0')),
    description:
      'Duration of each sighting in a table of contacts. Required if the table has only one time per row. Otherwise, it applies to the rows whose start equals their end, and the default is 1 s.',
  },
});

/** Parses the `mobility` key. The default of `until` depends on other keys, so the caller sets it. */
export const mobility: YamlSchema<Omit<Mobility, 'until'> & { readonly until?: number }> = transform(
  checked(mobilityKeys, (keys) => {
    const misplaced = keys.contacts === undefined && ['columns', 'duration'].find((key) => key in keys);
    if (misplaced)
      return `"${misplaced}" requires "contacts" here; for a table of positions, put "columns" next to "positions"`;
    if (keys.contacts === undefined)
      return 'move' in keys && 'range' in keys ? undefined : '"mobility" requires "range" and "move", or "contacts"';
    const unused = ['range', 'step', 'move'].find((key) => key in keys);
    return unused && `"${unused}" cannot be combined with "contacts", because the trace determines the links`;
  }),
  ({ move, contacts, columns, duration, ...given }) => {
    const movements = move ?? [contacts?.({ columns, duration })];
    return movements.some((each) => each === undefined)
      ? undefined
      : ({ ...defaultFieldValues(MOBILITY_FIELDS), ...given, movements } as Mobility);
  },
);

function toMovement(parsed: NonNullable<ReturnType<typeof movement.read>>): Movement | undefined {
  if (parsed.kind === 'randomWaypoint') return { kind: parsed.kind, ...parsed.value };
  return parsed.kind === 'positions' ? parsed.value(parsed.common) : { kind: 'scripted', paths: parsed.value };
}

/** Formats a mobility model. A trace is written as its path, because no other key can express that a vehicle is absent. */
export function writeMobility(given: Mobility): object {
  const [first] = given.movements;
  if (first?.kind === 'contacts') {
    const { path: contacts, columns, duration: ms } = first.source as TraceSource;
    return { until: writeDuration(given.until), contacts, columns, duration: mapDefined(ms, writeDuration) };
  }
  return { ...writeFields(MOBILITY_FIELDS, given), move: writeList(given.movements.map(writeMovement)) };
}

function writeMovement(given: Movement): object {
  if (given.kind === 'randomWaypoint') return { randomWaypoint: writeFields(RANDOM_WAYPOINT_FIELDS, given) };
  if (given.source !== undefined) return { positions: given.source.path, columns: given.source.columns };
  const paths = (given as ScriptedMovement).paths.map(({ node, waypoints }) => ({
    node,
    waypoints: waypoints.flatMap((at, offset) =>
      offset % 3 === 0 ? [[writeDuration(at), ...waypoints.slice(offset + 1, offset + 3)]] : [],
    ),
  }));
  return { paths };
}
