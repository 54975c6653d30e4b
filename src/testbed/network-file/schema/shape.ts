// The core of a small schema library for YAML files.
//
// A `YamlSchema` parses one kind of value and also describes that value as a JSON Schema, so the parser
// and the published JSON Schema share one definition. Schemas do not throw on invalid input. They add a problem with a
// line and column to the `ParseContext` and return undefined, so that all problems in a file can be reported together.

import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type LineCounter,
  type Node,
  type Pair,
  stringify,
  visit,
} from 'yaml';
import { invalidRequest, isOverBudgetError } from '../../../core/protocol/errors.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { AddNote, SourceKey } from '../../scenario/checks/problem.js';
import { checkFitsInHeap } from '../heap-limit.js';
import type { TraceTimeOrigin } from '../text-rows.js';

/** A JSON Schema (draft 2020-12). */
export type JsonSchema = { readonly [keyword: string]: unknown };

/** A schema for one kind of value in a YAML file. It provides a parser and the equivalent JSON Schema. */
export interface YamlSchema<T> {
  /** Noun phrase that follows "must be" in error messages, for example `a node name`. */
  readonly title: string;
  readonly schema: JsonSchema;
  /** Parses a YAML node. If the node is invalid, adds a problem to `context` and returns undefined. */
  read(node: Node, context: ParseContext): T | undefined;
}

/** Total length of the problems after which further messages are replaced. Aliases can repeat a long invalid value. */
const MAX_PROBLEM_CHARACTERS = 1_000_000;

/** An error at a position in a file. Lines and columns start at 1. */
export interface FileProblem {
  readonly line: number;
  readonly column: number;
  /** One-line description of the problem and how to fix it. */
  readonly message: string;
}

/** The contents of a file, with its path relative to the file or directory that refers to it. */
export interface TextFile {
  readonly path: string;
  readonly text: string;
}

/** The state of parsing one YAML document: the problems found so far and the source position of each parsed value. */
export class ParseContext {
  readonly problems: FileProblem[] = [];
  /** Notes about input that was ignored and assumptions that were made. */
  readonly notes: string[] = [];
  /** The referenced files, in the order in which they were loaded. */
  readonly includedFiles: TextFile[] = [];
  private readonly clock: TraceTimeOrigin = {};
  private readonly sources = new WeakMap<object, Node>();
  private targets: ReadonlyMap<Alias, Node> | undefined;
  private values = 0;
  private includedBytes = 0;
  private problemCharacters = 0;

  /**
   * @param load Returns the contents of a file, given its path relative to this document. Throws if the file cannot be
   *   read.
   */
  constructor(
    private readonly text: string,
    private readonly document: Document,
    private readonly lines: LineCounter,
    readonly load: (path: string) => string,
  ) {}

  /**
   * Loads a referenced file and parses it with `parse`. Adds a problem at `where` if the file cannot be read or parsed.
   *
   * @param ifMissing Value to return if the file does not exist. If this value is set, a missing file adds a note
   *   instead of a problem.
   */
  include<T>(
    path: string,
    where: Node,
    parse: (text: string, addNote: AddNote, clock: TraceTimeOrigin) => T,
    ifMissing?: T,
  ): T | undefined {
    try {
      const text = this.load(path);
      this.includedFiles.push({ path, text });
      return parse(text, (message) => this.notes.push(`${path}: ${message}`), this.clock);
    } catch (error) {
      if (isOverBudgetError(error)) throw error;
      const { message, cause } = error as Error & { readonly cause?: { readonly code?: string } };
      if (ifMissing === undefined || cause?.code !== 'ENOENT') return this.addProblem(where, `${path}: ${message}`);
      this.notes.push(`${path}: ${message}`);
      return ifMissing;
    }
  }

  /** Throws INVALID_REQUEST unless the heap has room to parse a referenced file in addition to the earlier ones. */
  reserveHeap(bytes: number): void {
    checkFitsInHeap('reading the data', (this.includedBytes += bytes));
  }

  /**
   * Resolves an alias to its target. An alias without an anchor is returned unchanged, so that the error points to the
   * alias. Schemas must call this method for every list item and map value.
   *
   * @throws INVALID_REQUEST if the document expands to too many values.
   */
  resolve(node: Node | null | undefined): Node | undefined {
    if (++this.values > INPUT_LIMITS.yamlValues.max)
      throw invalidRequest('aliases expand to too many values; use fewer aliases');
    if (!isAlias(node)) return node ?? undefined;
    this.targets ??= targetsOf(this.document);
    return this.targets.get(node) ?? node;
  }

  /**
   * Updates the targets of all aliases. Call this before modifying the document and after each modification. An alias
   * whose anchor was removed keeps its previous target.
   */
  refreshAliases(): void {
    this.targets = new Map([...(this.targets ?? []), ...targetsOf(this.document)]);
  }

  /**
   * Returns a part of the document as standalone YAML. The source text is preserved, so `007` stays `007`, unless the
   * part contains aliases and must be serialized again.
   */
  textOf(node: Node): string {
    const [begin = 0, end = 0] = node.range ?? [];
    let isWhole = true;
    visit(node, { Alias: () => void (isWhole = false) });
    if (!isWhole) return stringify(node.toJS(this.document));
    const indent = ' '.repeat(this.lines.linePos(begin).col - 1);
    return `${this.text.slice(begin, end).replaceAll(`\n${indent}`, '\n').trimEnd()}\n`;
  }

  addProblem(where: Node | Pair, message: string): undefined {
    const node = isNode(where) ? where : (where.key as Node);
    const cause = isAlias(node)
      ? `alias *${node.source} has no matching anchor; if this is a node pattern, put it in quotes`
      : message;
    this.addProblemAt(node.range?.[0] ?? 0, cause);
  }

  addProblemAt(offset: number, message: string): void {
    // Record the problem in any case, because schemas detect failures by counting the problems.
    const isOverLimit = this.problemCharacters > MAX_PROBLEM_CHARACTERS;
    this.problemCharacters += message.length;
    const { line, col: column } = this.lines.linePos(offset);
    this.problems.push({ line, column, message: isOverLimit ? 'invalid value; fix the other errors first' : message });
  }

  /** Records the YAML node from which a value was parsed, and returns the value. */
  withSource<T extends object>(value: T, node: Node): T {
    this.sources.set(value, node);
    return value;
  }

  /**
   * Adds a problem at the source position of a parsed value.
   *
   * @param keys Keys or list indexes within the value. The problem is placed at the first of them that the file has.
   * @param parent The node to use if the position of the value is unknown. Defaults to the whole document.
   */
  addProblemOf(value: object, message: string, keys: readonly SourceKey[] = [], parent = this.document.contents): void {
    const source = this.sources.get(value) ?? parent;
    const found = keys.map((key) => findKey([source], key)).find(isNode);
    this.addProblemAt((found ?? source)?.range?.[0] ?? 0, message);
  }
}

/** Returns the list item with an index, or the least deeply nested key with a name. */
function findKey(nodes: readonly unknown[], key: SourceKey): unknown {
  if (typeof key === 'number') return nodes.find(isSeq)?.items[key];
  const pairs = nodes.filter(isMap).flatMap(({ items }) => items);
  if (pairs.length === 0) return undefined;
  const nested = pairs.map(({ value }) => value);
  return pairs.find((pair) => isScalar(pair.key) && pair.key.value === key)?.key ?? findKey(nested, key);
}

/** Maps each alias to the closest preceding node that has a matching anchor. */
function targetsOf(document: Document): ReadonlyMap<Alias, Node> {
  const anchored = new Map<string, Node>();
  const targets = new Map<Alias, Node>();
  visit(document, {
    Alias: (_key, alias) => {
      const target = anchored.get(alias.source);
      if (target !== undefined) targets.set(alias, target);
    },
    Value: (_key, node) => {
      if (node.anchor !== undefined) anchored.set(node.anchor, node);
    },
  });
  return targets;
}
