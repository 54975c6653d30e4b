// Reads a network file with changed values, as --set and --vary give them: they are put into the parsed text, so that a problem in one is reported
// at its place, and the file is checked as a whole. As after an editor's change, aliases follow a value that has an anchor.
import { isAlias, isMap, isScalar, isSeq, type Node, Pair, parseDocument, Scalar, visit, YAMLMap, YAMLSeq } from 'yaml';
import { invalidRequest } from '../../../../core/protocol/errors.js';
import { SETTING_NAMES } from '../../../../core/protocol/settings.js';
import { suggestSpelling } from '../../../../core/protocol/spelling.js';
import { FAULT_KINDS, FAULT_NAMES, type FaultDefinition } from '../../faults/fault.js';
import type { Scenario } from '../../scenario.js';
import { type Incremental, runToCompletion } from '../../topology/incremental.js';
import { readNetwork } from '../network-file.js';
import { network } from '../parts/network.js';
import type { ParseContext } from '../shape/shape.js';
import { readYamlFile } from '../yaml-file.js';

/** The network of a file's text with changed values, as `parseNetworkFile`. Problems with them are on lines after those of the file, one for each change. */
export function parseChangedNetworkFile(
  text: string,
  file: string,
  changes: readonly FileChange[],
  load: (path: string) => string,
  isStrategyReplaced = false,
): Scenario {
  const commented = [text, ...changes.map((change) => `# ${formatChange(change)}`)].join('\n'); // so a problem with a value has a line of its own
  const read = function* (contents: unknown, context: ParseContext): Incremental<Scenario | undefined> {
    if (isMap(contents) && changes.length > 0) applyChanges(contents, changes, text.length, context);
    return yield* readNetwork(contents, context, isStrategyReplaced);
  };
  const { value, notes } = runToCompletion(readYamlFile(commented, file, load, read));
  return { ...value, notes };
}

/** Puts changed values into the contents of a document, one after the other. `length`: of the text of the file, which their comments follow. */
function applyChanges(contents: YAMLMap, changes: readonly FileChange[], length: number, context: ParseContext): void {
  let end = length;
  context.findTargets();
  for (const change of changes) {
    end += `\n# ${formatChange(change)}`.length;
    const [{ node: value }] = parseValues(change.value, end - change.value.length) as [WrittenValue];
    const path = findPath(change.name);
    if (path[0] === 'links' && path.length > 1 && !isIndex(path[1]))
      setOfLinks(contents, path.slice(1), value, context);
    else setAt(contents, path, value, context);
    context.findTargets();
  }
}

/** Changes the only entry of `links` that says this, or adds one for all links. */
function setOfLinks(contents: YAMLMap, path: readonly string[], value: Node, context: ParseContext): void {
  const links = childOf(contents, 'links', context);
  const entries = isSeq(links) ? (links.items as Node[]) : links === undefined ? [] : [links];
  const having = entries.filter((entry) => isMap(entry) && entry.has(path[0]));
  const [entry] = having;
  if (having.length > 1) {
    const places = entries.flatMap((each, at) => (having.includes(each) ? [`links.${at}.${path.join('.')}`] : []));
    context.addProblem(value, `"${path[0]}" appears in more than one entry of "links"; specify ${places.join(' or ')}`);
  } else if (entry !== undefined) setAt(entry, path, value, context);
  else {
    const list = placed(new YAMLSeq<Node>(), value);
    list.items = [...entries, placed(new YAMLMap(), value)];
    setChild(contents, 'links', list);
    setAt(list.items.at(-1) as Node, path, value, context);
  }
}

/** Sets what stands at a path within a map or list. Maps on the way are made where there are none. */
function setAt(parent: Node, [key, ...rest]: readonly string[], value: Node, context: ParseContext): void {
  if (key === undefined) return;
  if (!isMap(parent) && !(isSeq(parent) && isIndex(key) && Number(key) < parent.items.length)) {
    context.addProblem(value, `cannot set "${key}": the parent value in the file is not a map`);
    return;
  }
  if (rest.length > 0) {
    const child = inLongForm(key, childOf(parent, key, context) ?? placed(new YAMLMap(), value));
    setChild(parent, key, child);
    setAt(child, rest, value, context);
  } else setChild(parent, key, value);
}

/** `10000` as `{ bytesPerSecond: 10000 }` where it is the value of `bandwidth`, a strategy as `{ module: ./my-strategy.ts }`; anything else as it is. */
function inLongForm(key: string, node: Node): Node {
  const { fields = {} } = (FAULT_KINDS as Readonly<Record<string, FaultDefinition>>)[key] ?? {};
  const [first, ...others] = key === 'strategy' ? ['module', 'parameters'] : Object.keys(fields);
  if (first === undefined || others.length === 0 || !isScalar(node)) return node;
  const map = placed(new YAMLMap(), node);
  setChild(map, first, node);
  if (node.anchor !== undefined) map.anchor = node.anchor; // aliases stand for the whole
  delete node.anchor;
  return map;
}

/** What stands at a key. In place of an alias there is a copy from then on, which can be changed alone. */
function childOf(parent: YAMLMap | YAMLSeq, key: string, context: ParseContext): Node | undefined {
  const child = parent.get(isSeq(parent) ? Number(key) : key, true) as Node | undefined;
  if (!isAlias(child)) return child;
  const copy = (context.resolve(child) as Node).clone() as Node;
  visit(copy, { Value: (_key, node) => void delete node.anchor });
  setChild(parent, key, copy);
  context.findTargets();
  return copy;
}

function setChild(parent: YAMLMap | YAMLSeq, key: string, value: Node): void {
  const anchor = (parent.get(isSeq(parent) ? Number(key) : key, true) as Node | undefined)?.anchor;
  if (anchor !== undefined) value.anchor = anchor;
  if (isSeq(parent)) parent.items[Number(key)] = value;
  else if (parent.has(key)) parent.set(key, value);
  else parent.items.push(new Pair(placed(new Scalar(key), value), value));
}

/** A part of the document that stands where another one does. */
function placed<T extends Node>(node: T, { range }: Node): T {
  node.range = range ?? null;
  return node;
}

function isIndex(key: string | undefined): boolean {
  return key !== undefined && /^\d+$/.test(key);
}

/** A value that stands in place of one in a network file, or is added to it: `loss=5%`. */
export interface FileChange {
  /** A setting, what links do, or a key of the file; with dots what is inside: `workload.every`. */
  readonly name: string;
  /** As it is written in a list in brackets, on one line. */
  readonly value: string;
}

export function formatChange({ name, value }: FileChange): string {
  return `${name}=${value}`;
}

/** The name and the values of `loss=0,5%`. Throws INVALID_REQUEST for an unknown name, and for values that cannot be read. */
export function parseAssignment(text: string): { readonly name: string; readonly values: readonly string[] } {
  const [, name, list] = /^([\w.-]+)=(.*\S.*)$/s.exec(text) ?? [];
  if (name === undefined || list === undefined)
    throw invalidRequest(`invalid assignment "${text}": must be NAME=VALUE, for example loss=5%`);
  findPath(name);
  return { name, values: parseValues(list).map((value) => value.text) };
}

const KEYS = Object.keys(network.schema['properties'] as object);

/** Where a name stands in a network file. Throws INVALID_REQUEST for an unknown one; what comes after a dot is checked when the file is read. */
export function findPath(name: string): readonly string[] {
  const [first, ...rest] = name.split('.') as [string, ...string[]];
  if (KEYS.includes(first)) return [first, ...rest];
  if ((FAULT_NAMES as readonly string[]).includes(first)) return ['links', first, ...rest];
  if ((SETTING_NAMES as readonly string[]).includes(first)) return ['settings', first, ...rest];
  const near = suggestSpelling(first, [...SETTING_NAMES, ...FAULT_NAMES, ...KEYS]);
  const advice =
    near === undefined
      ? `use a setting (see docs/settings.md), a link fault or a network file key (see docs/network-file.md); for a custom strategy parameter, use strategy.parameters.${first}`
      : `did you mean "${near}"?`;
  throw invalidRequest(`unknown parameter "${first}"; ${advice}`);
}

/** A value in a list, as the document has it and as it is written. */
interface WrittenValue {
  readonly node: Node;
  readonly text: string;
}

/**
 * The values of `0,5%` or `ring,{ file: lab.graphml }`, as in a list of YAML: a comma within brackets or quotes separates nothing. `start`: the place of the
 * list in another text, from which the places of its values count. Throws INVALID_REQUEST.
 */
export function parseValues(text: string, start = 1): readonly WrittenValue[] {
  const document = parseDocument(`${' '.repeat(start - 1)}[${text}]`);
  const [error] = document.errors;
  const problem = error?.message.split('\n')[0];
  if (problem !== undefined || !isSeq(document.contents) || /[\r\n]/.test(text))
    throw invalidRequest(
      `invalid list of values "${text}": ${problem ?? 'must be on one line'}; try quoting the values`,
    );
  const values = (document.contents.items as Node[]).map((node) => {
    const [from, to] = node.range as [number, number, number];
    return { node, text: text.slice(from - start, to - start) };
  });
  if (values.length === 0 || values.some(({ node }) => isScalar(node) && node.value === null))
    throw invalidRequest(`missing value in "${text}"`);
  return values;
}
