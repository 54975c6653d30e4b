// Formats a scenario as a network file that reproduces the same runs. `peerster network shrink` uses this to print a
// minimal reproduction.

import { stringify } from 'yaml';
import { toModeOptions } from '../../../core/protocol/node-mode.js';
import { Random } from '../../../core/protocol/random.js';
import { type Churn, planChurn } from '../../scenario/churn/churn.js';
import { DISK_FIELDS, type DiskBehavior } from '../../scenario/disk-behavior.js';
import { isSelfOrganizing } from '../../scenario/membership.js';
import {
  defaultEngineFor,
  PROGRAM_LIMIT_FIELDS,
  type ProgramAssignment,
} from '../../scenario/programs/external-program.js';
import { defaultTimeoutMs, type NodeOverride, type Scenario } from '../../scenario/scenario.js';
import type { ScenarioNode } from '../../scenario/scenario-node.js';
import type { TimelineEntry } from '../../scenario/timeline/timeline-entry.js';
import { runToCompletion } from '../../scenario/topology/incremental.js';
import type { Workload } from '../../scenario/workload.js';
import {
  mapDefined,
  omitDefault,
  writeDuration,
  writeList,
  writeNodes,
  writeRange,
} from '../../scenario/write-values.js';
import { writeFields } from '../kind-syntax.js';
import { writeSettings } from '../parts/names.js';
import { writeAssertion, writeChurn, writeLinks, writeMobility, writeTimelineEntry } from '../parts/timeline.js';

/** Maximum line length, in characters. Longer lists and maps are written with one entry per line. */
const LINE_WIDTH = 120;

/** Matches line breaks, which can occur in names and would end a YAML comment. */
const LINE_BREAKS = /[\r\n]+/g;

/**
 * Formats a scenario as a network file that parses back to an equivalent scenario.
 *
 * The paths of modules, directories and mobility traces are written unchanged. Graphs and churn traces from other files are
 * inlined, but the list of attached nodes is omitted.
 *
 * @param comments Comment lines for the top of the file.
 */
export function formatNetworkFile(scenario: Scenario, comments: readonly string[] = []): string {
  const head = comments.map((line) => `${`# ${line.replaceAll(LINE_BREAKS, ' ')}`.trimEnd()}\n`).join('');
  const parts = writeNetwork(scenario).map((part) => {
    const fields = Object.entries(withoutEmpty(part) as object);
    return fields.map(([key, value]) => `${formatField(key, value, '')}\n`).join('');
  });
  return [head, ...parts].filter((part) => part !== '').join('\n');
}

/** Formats a key and its value on one line if they fit, or otherwise with one line per entry. */
function formatField(key: string, value: unknown, indent: string): string {
  const line = `${indent}${formatFlow(key)}: ${formatFlow(value)}`;
  const isShort = line.length <= LINE_WIDTH && !(Array.isArray(value) && value.every(isMap));
  if (isShort || typeof value !== 'object' || value === null) return line;
  const inner = `${indent}  `;
  const entries = Array.isArray(value)
    ? value.map((entry) => `${inner}- ${formatFlow(entry)}`)
    : Object.entries(value).map(([name, each]) => formatField(name, each, inner));
  return [`${indent}${formatFlow(key)}:`, ...entries].join('\n');
}

/** Formats a value in YAML flow style, for example `{ at: 1 s, crash: [n1, n2] }`. */
function formatFlow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatFlow).join(', ')}]`;
  if (!isMap(value)) return formatScalar(value);
  const fields = Object.entries(value).map(([key, each]) => `${formatFlow(key)}: ${formatFlow(each)}`);
  return `{ ${fields.join(', ')} }`;
}

/** Formats a scalar, quoting strings such as "*" and "7" that would otherwise be misread inside a list. */
function formatScalar(value: unknown): string {
  // The YAML library would split a multiline string into lines that are not indented enough for their position.
  if (typeof value === 'string' && value.includes('\n')) return JSON.stringify(value);
  return stringify([value], { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 })
    .trim()
    .slice(1, -1);
}

/** Returns a copy of a value without undefined fields, empty lists and empty maps. */
function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutEmpty);
  if (!isMap(value)) return value;
  const fields = Object.entries(value).map(([key, each]) => [key, withoutEmpty(each)] as const);
  return Object.fromEntries(
    fields.filter(([, each]) => each !== undefined && !(typeof each === 'object' && isEmpty(each))),
  );
}

function isMap(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isEmpty(value: object | null): boolean {
  return value !== null && Object.keys(value).length === 0;
}

/** Maximum number of sequentially named nodes (n1, n2, and so on) that are listed by name instead of by count. */
const MAX_LISTED_NODES = 8;

/** Converts a scenario into the sections of a network file. The caller removes undefined and empty values. */
function writeNetwork(scenario: Scenario): readonly Readonly<Record<string, unknown>>[] {
  const {
    name,
    seed,
    engine,
    programs,
    topology,
    settings,
    overrides,
    strategy,
    links,
    storage,
    pcap,
    warmUp,
    mobility,
    end,
  } = scenario;
  const { course, cluster } = toModeOptions(scenario.mode);
  const traced = scenario.churn.flatMap((churn) => (churn.kind === 'trace' ? entriesOf(churn) : []));
  return [
    {
      name: omitDefault('', name),
      engine: engine === 'attached' ? undefined : omitDefault(defaultEngineFor(programs), engine),
      seed,
      course: omitDefault(false, course),
      cluster,
      join: scenario.membership?.seedNodes,
      membership: scenario.membership?.seedNodes.length === 0 || undefined,
      tags: scenario.membership?.tags,
      encrypted: omitDefault(false, scenario.encrypted),
    },
    {
      nodes: writeNodeNames(scenario.nodes, typeof topology === 'string' || isSelfOrganizing(scenario)),
      topology: typeof topology === 'string' ? topology : writeLinkList(scenario),
      strategy,
      settings: writeSettings(settings),
      overrides: writeList(overrides.map(writeOverride)),
      programs: writeList(programs.map(writeProgram)),
      links: writeList(writeLinks(links)),
      storage: mapDefined(storage, writeDisks),
      pcap,
      warmUp: omitDefault('1 s', writeDuration(warmUp)),
    },
    { workload: writeList(scenario.workload.map(writeWorkload)) },
    { timeline: [...scenario.timeline, ...traced].map(writeTimelineEntry) },
    { churn: writeList(scenario.churn.flatMap((churn) => (churn.kind === 'trace' ? [] : [writeChurn(churn)]))) },
    { mobility: mapDefined(mobility, writeMobility) },
    {
      ...(end.kind === 'at'
        ? { end: writeDuration(end.ms) }
        : { timeout: omitDefault(writeDuration(defaultTimeoutMs(mobility)), writeDuration(end.timeout)) }),
      assert: writeList(scenario.assertions.map(writeAssertion)),
    },
  ];
}

/** Expands a churn trace into timeline entries, so that the output does not depend on the trace file. */
function entriesOf(churn: Churn): readonly TimelineEntry[] {
  return runToCompletion(planChurn(churn, churn.nodes, new Random(0)));
}

function writeNodeNames(nodes: readonly ScenarioNode[], isGraphNamed: boolean): unknown {
  const names = nodes.map(({ name }) => name);
  const prefix = names[0]?.replace(/1$/, '') ?? '';
  const isNumbered = names.every((name, at) => name === `${prefix}${at + 1}`);
  if (!isNumbered || prefix === '' || (names.length <= MAX_LISTED_NODES && !isGraphNamed)) return names;
  return prefix === 'n' ? names.length : { count: names.length, prefix };
}

/** Formats the list of links, including the delay and bandwidth of links that have them. */
function writeLinkList({ topology, describedLinks }: Scenario): readonly unknown[] {
  const described = new Map(describedLinks.map((link) => [link.ends.join('\n'), link]));
  return (topology as readonly (readonly [string, string])[]).map((ends) => {
    const link = described.get(ends.join('\n'));
    if (link === undefined) return ends;
    return { link: ends, delay: mapDefined(link.delay, writeDuration), bytesPerSecond: link.bytesPerSecond };
  });
}

function writeOverride({ nodes, settings, strategy, tags }: NodeOverride): object {
  return { nodes: writeList(nodes), settings: writeSettings(settings), strategy, tags };
}

function writeDisks(disks: DiskBehavior): unknown {
  const written = writeFields(DISK_FIELDS, disks);
  return Object.values(written).every((value) => value === undefined) ? true : written;
}

/** Formats the assignment of an external program to nodes. */
function writeProgram({ nodes, program }: ProgramAssignment): object {
  const { interface: connection, directory, isInPlace, build, node, client, readyPattern, deliveryPattern } = program;
  return {
    nodes: writeNodes(nodes),
    interface: omitDefault('sockets', connection),
    directory,
    inPlace: omitDefault(false, isInPlace),
    build: build.length === 0 ? undefined : writeList(build),
    node: omitDefault('', node),
    client,
    readyPattern,
    deliveryPattern,
    limits: writeFields(PROGRAM_LIMIT_FIELDS, program.limits),
  };
}

/** Formats a workload, for example `{ from: n1, once: 1 s, text: a }`. */
function writeWorkload({ from, process, start, end, messages, size, text, files }: Workload): object {
  const isOnce = process.kind === 'constant' && process.every === 1 && messages !== undefined;
  return {
    from: from === 'any' ? undefined : writeList(from),
    ...(isOnce
      ? { once: writeDuration(start) }
      : { ...writeProcess(process), start: omitDefault(0, writeDuration(start)) }),
    until: mapDefined(end, writeDuration),
    messages: isOnce ? omitDefault(1, messages) : messages,
    size: mapDefined(size, writeRange),
    text,
    files,
  };
}

function writeProcess(process: Workload['process']): object {
  const every = writeDuration(process.every);
  if (process.kind === 'constant') return { every };
  return process.kind === 'poisson' ? { poisson: every } : { burst: { messages: process.messages, every } };
}
