// Parses a network file with the overrides that `--set` and `--vary` specify.
//
// Overrides are applied to the YAML document before validation, so the file is checked as a whole and errors point to
// the offending override. As with a manual edit, changing an anchored value also changes its aliases.

import { isAlias, isMap, isScalar, isSeq, type Node, Pair, parseDocument, Scalar, visit, YAMLMap, YAMLSeq } from 'yaml';
import { invalidRequest } from '../../core/protocol/errors.js';
import { SETTING_NAMES } from '../../core/protocol/settings.js';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { quoteInput } from '../../text/format.js';
import type { ScenarioReplacements } from '../scenario/checks/scenario.js';
import { FAULT_KINDS, FAULT_NAMES, type FaultDefinition } from '../scenario/faults/fault.js';
import type { Scenario } from '../scenario/scenario.js';
import { type Incremental, runToCompletion } from '../scenario/topology/incremental.js';
import { readNetwork } from './network-file.js';
import { network } from './parts/network.js';
import type { ParseContext } from './schema/shape.js';
import { readYamlFile } from './yaml-file.js';

/**
 * Parses a network file like `parseNetworkFile`, with the given overrides applied. Errors in an override are reported
 * on an extra line after the end of the file, with one line per override.
 *
 * @param admit Called before validation, which can take seconds. Throws to refuse the scenario.
 */
export function parseNetworkFileWithOverrides(
  text: string,
  file: string,
  changes: readonly FileOverride[],
  load: (path: string) => string,
  replacements: ScenarioReplacements = {},
  admit?: (scenario: Scenario) => void,
): Scenario {
  // Append each override as a comment so that errors in the override have a line to point to.
  const commented = [text, ...changes.map((change) => `# ${formatOverride(change)}`)].join('\n');
  const read = function* (contents: unknown, context: ParseContext): Incremental<Scenario | undefined> {
    if (isMap(contents) && changes.length > 0) applyOverrides(contents, changes, text.length, context);
    return yield* readNetwork(contents, context, replacements, admit);
  };
  const { value, notes } = runToCompletion(readYamlFile(commented, file, load, read));
  return { ...value, notes };
}

/**
 * Applies overrides to a document in order. `length` is the length of the original file, after which the override
 * comments start.
 */
function applyOverrides(
  contents: YAMLMap,
  changes: readonly FileOverride[],
  length: number,
  context: ParseContext,
): void {
  let end = length;
  context.refreshAliases();
  for (const change of changes) {
    end += `\n# ${formatOverride(change)}`.length;
    const [{ node: value }] = parseValues(change.value, end - change.value.length) as [WrittenValue];
    const path = findOverrideKeyPath(change.name);
    if (path[0] === 'links' && path.length > 1 && !isIndex(path[1]))
      setLinkFault(contents, path.slice(1), value, context);
    else setAt(contents, path, value, context);
    context.refreshAliases();
  }
}

/**
 * Overrides a link fault. Modifies the one entry in `links` that contains this kind of fault, or adds a new entry for
 * all links if no entry contains it.
 */
function setLinkFault(contents: YAMLMap, path: readonly string[], value: Node, context: ParseContext): void {
  const links = childOf(contents, 'links', context);
  const entries = isSeq(links) ? (links.items as Node[]) : links === undefined ? [] : [links];
  const having = entries.filter((entry) => isMap(entry) && entry.has(path[0]));
  const [entry] = having;
  if (having.length > 1) {
    const places = entries.flatMap((each, at) => (having.includes(each) ? [`links.${at}.${path.join('.')}`] : []));
    context.addProblem(value, `"${path[0]}" appears in more than one entry of "links"; specify ${places.join(' or ')}`);
  } else if (entry !== undefined) setAt(entry, path, value, context);
  else if (path[0] === 'on' || path[0] === 'id') {
    // These keys have no effect in a new entry, because that entry has no fault.
    if (entries.length === 1) setAt(entries[0] as Node, path, value, context);
    else context.addProblem(value, `"links" does not have exactly one entry; add a fault or use links.N.${path[0]}`);
  } else {
    const list = withPositionOf(new YAMLSeq<Node>(), value);
    list.items = [...entries, withPositionOf(new YAMLMap(), value)];
    setChild(contents, 'links', list);
    setAt(list.items.at(-1) as Node, path, value, context);
  }
}

/** Sets the value at a path within a map or a list, creating intermediate maps as needed. */
function setAt(parent: Node, [key, ...rest]: readonly string[], value: Node, context: ParseContext): void {
  if (key === undefined) return;
  if (!isMap(parent) && !(isSeq(parent) && isIndex(key) && Number(key) < parent.items.length)) {
    context.addProblem(value, `cannot set ${quoteInput(key)}: the parent value in the file is not a map`);
    return;
  }
  if (rest.length > 0) {
    const child = inLongForm(key, childOf(parent, key, context) ?? withPositionOf(new YAMLMap(), value));
    setChild(parent, key, child);
    setAt(child, rest, value, context);
  } else setChild(parent, key, value);
}

/**
 * Expands the shorthand of a fault or a strategy into a map. For example, a `bandwidth` of `10000` becomes
 * `{ bytesPerSecond: 10000 }`. Other values are returned unchanged.
 */
function inLongForm(key: string, node: Node): Node {
  const { fields = {} } = (FAULT_KINDS as Readonly<Record<string, FaultDefinition>>)[key] ?? {};
  const [first, ...others] = key === 'strategy' ? ['module', 'parameters'] : Object.keys(fields);
  if (first === undefined || others.length === 0 || !isScalar(node)) return node;
  const map = withPositionOf(new YAMLMap(), node);
  setChild(map, first, node);
  // Move the anchor to the new map, so that aliases refer to the whole map.
  if (node.anchor !== undefined) map.anchor = node.anchor;
  delete node.anchor;
  return map;
}

/**
 * Returns the child node at a key. An alias is replaced with a copy of its target, so that it can be changed
 * independently.
 */
function childOf(parent: YAMLMap | YAMLSeq, key: string, context: ParseContext): Node | undefined {
  const child = parent.get(isSeq(parent) ? Number(key) : key, true) as Node | undefined;
  if (!isAlias(child)) return child;
  const copy = (context.resolve(child) as Node).clone() as Node;
  visit(copy, { Value: (_key, node) => void delete node.anchor });
  setChild(parent, key, copy);
  context.refreshAliases();
  return copy;
}

function setChild(parent: YAMLMap | YAMLSeq, key: string, value: Node): void {
  const anchor = (parent.get(isSeq(parent) ? Number(key) : key, true) as Node | undefined)?.anchor;
  if (anchor !== undefined) value.anchor = anchor;
  if (isSeq(parent)) parent.items[Number(key)] = value;
  else if (parent.has(key)) parent.set(key, value);
  else parent.items.push(new Pair(withPositionOf(new Scalar(key), value), value));
}

/** Copies the source position of the second argument to `node`, and returns `node`. */
function withPositionOf<T extends Node>(node: T, { range }: Node): T {
  node.range = range ?? null;
  return node;
}

function isIndex(key: string | undefined): boolean {
  return key !== undefined && /^\d+$/.test(key);
}

/** An override that replaces or adds a value in a network file, for example `loss=5%`. */
export interface FileOverride {
  /** Name of a setting, a link fault or a top-level key. Dots select nested keys, for example `workload.every`. */
  readonly name: string;
  /** The value in single-line YAML flow syntax. */
  readonly value: string;
}

export function formatOverride({ name, value }: FileOverride): string {
  return `${name}=${value}`;
}

/**
 * Parses an assignment such as `loss=0,5%` into its name and values.
 *
 * @throws INVALID_REQUEST if the name is unknown or the values cannot be parsed.
 */
export function parseAssignment(text: string): { readonly name: string; readonly values: readonly string[] } {
  const [, name, list] = /^([\w.-]+)=(.*\S.*)$/s.exec(text) ?? [];
  if (name === undefined || list === undefined)
    throw invalidRequest(`invalid assignment ${quoteInput(text)}: must be NAME=VALUE, for example loss=5%`);
  findOverrideKeyPath(name);
  return { name, values: parseValues(list).map((value) => value.text) };
}

const KEYS = Object.keys(network.schema['properties'] as object);

/**
 * Returns the key path in a network file that an override name refers to. Throws INVALID_REQUEST if the first segment
 * is unknown. The other segments are checked when the file is parsed.
 */
export function findOverrideKeyPath(name: string): readonly string[] {
  const [first, ...rest] = name.split('.') as [string, ...string[]];
  if (KEYS.includes(first)) return [first, ...rest];
  if ((FAULT_NAMES as readonly string[]).includes(first)) return ['links', first, ...rest];
  if ((SETTING_NAMES as readonly string[]).includes(first)) return ['settings', first, ...rest];
  const near = suggestSpelling(first, [...SETTING_NAMES, ...FAULT_NAMES, ...KEYS]);
  const advice =
    near === undefined
      ? `the name must be a setting (see docs/reference/settings.md), a link fault or a network file key (see docs/reference/network-file.md); to set a custom strategy parameter, use strategy.parameters.${first}`
      : `did you mean "${near}"?`;
  throw invalidRequest(`unknown parameter ${quoteInput(first)}; ${advice}`);
}

/** A list element as a parsed YAML node and as source text. */
interface WrittenValue {
  readonly node: Node;
  readonly text: string;
}

/**
 * Parses a comma-separated list such as `0,5%` or `ring,{ file: lab.graphml }` as a YAML flow sequence, so commas
 * inside brackets or quotes do not separate values.
 *
 * @param start Offset of the list in the enclosing text, which is used for the source positions of the values.
 * @throws INVALID_REQUEST if the list is invalid or a value is missing.
 */
export function parseValues(text: string, start = 1): readonly WrittenValue[] {
  const document = parseDocument(`${' '.repeat(start - 1)}[${text}]`);
  const [error] = document.errors;
  const problem = error?.message.split('\n')[0];
  if (problem !== undefined || !isSeq(document.contents) || /[\r\n]/.test(text))
    throw invalidRequest(
      `invalid list of values ${quoteInput(text)}: ${problem ?? 'must be on one line'}; try quoting the values`,
    );
  const values = (document.contents.items as Node[]).map((node) => {
    const [from, to] = node.range as [number, number, number];
    return { node, text: text.slice(from - start, to - start) };
  });
  if (values.length === 0 || values.some(({ node }) => isScalar(node) && node.value === null))
    throw invalidRequest(`missing value in ${quoteInput(text)}`);
  return values;
}
