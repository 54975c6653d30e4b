import {
  type Alias,
  type Document,
  isAlias,
  isNode,
  type LineCounter,
  type Node,
  type Pair,
  stringify,
  visit,
} from 'yaml';
import { invalidRequest } from '../../../../core/protocol/errors.js';
import type { AddNote, WallClock } from '../../text-rows.js';

/** A JSON schema, draft 2020-12. */
export type JsonSchema = { readonly [keyword: string]: unknown };

/** The syntax of one part of a file: it reads the part and makes its schema. */
export interface Shape<T> {
  /** In a sentence after "must be": `a duration, as 20 ms`. */
  readonly title: string;
  readonly schema: JsonSchema;
  /** Undefined where it cannot be read; the reason is noted then. */
  read(node: Node, context: ParseContext): T | undefined;
}

/** Values read through aliases and without them. A file has fewer, unless aliases of aliases repeat it without end. */
const MOST_VALUES = 500_000;

/** A problem at a place in a file. Lines and columns count from 1. */
export interface FileProblem {
  readonly line: number;
  readonly column: number;
  /** One line, with what to do instead. */
  readonly message: string;
}

/** The text of a file, by its path from the file or directory that it belongs to. */
export interface TextFile {
  readonly path: string;
  readonly text: string;
}

/** The state of parsing a document: its problems, and the part of the file that each value came from. */
export class ParseContext {
  readonly problems: FileProblem[] = [];
  /** What was left out of other files or taken for granted. */
  readonly notes: string[] = [];
  /** In the order in which they were read. */
  readonly includedFiles: TextFile[] = [];
  private readonly clock: WallClock = {};
  private readonly sources = new WeakMap<object, Node>();
  private targets: ReadonlyMap<Alias, Node> | undefined;
  private values = 0;

  /** `load`: the text of another file, by its path from this one; throws where there is none. */
  constructor(
    private readonly text: string,
    private readonly document: Document,
    private readonly lines: LineCounter,
    readonly load: (path: string) => string,
  ) {}

  /**
   * What `parse` makes of another file's text. Adds a problem at `where` for a file that cannot be read or parsed. `ifMissing`: for a file that need not
   * be there yet; then a note says that it is not.
   */
  include<T>(
    path: string,
    where: Node,
    parse: (text: string, addNote: AddNote, clock: WallClock) => T,
    ifMissing?: T,
  ): T | undefined {
    try {
      const text = this.load(path);
      this.includedFiles.push({ path, text });
      return parse(text, (message) => this.notes.push(`${path}: ${message}`), this.clock);
    } catch (error) {
      const { message, cause } = error as Error & { readonly cause?: { readonly code?: string } };
      if (ifMissing === undefined || cause?.code !== 'ENOENT') return this.addProblem(where, `${path}: ${message}`);
      this.notes.push(`${path}: ${message}`);
      return ifMissing;
    }
  }

  /**
   * The node that an alias stands for; one without an anchor stands for itself, so that it is refused at its place. To be asked for every value of a list or
   * map: throws INVALID_REQUEST for too many.
   */
  resolve(node: Node | null | undefined): Node | undefined {
    if (++this.values > MOST_VALUES) throw invalidRequest('aliases expand to too many values; use fewer aliases');
    if (!isAlias(node)) return node ?? undefined;
    this.targets ??= targetsOf(this.document);
    return this.targets.get(node) ?? node;
  }

  /** Finds what aliases stand for now: before the document is changed, and after each change. One whose anchor has gone keeps its value. */
  findTargets(): void {
    this.targets = new Map([...(this.targets ?? []), ...targetsOf(this.document)]);
  }

  /** A part of the document as if it stood alone, and as it is written: 007 stays so. Where it uses what stands elsewhere, as its data. */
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
    const { line, col: column } = this.lines.linePos(offset);
    this.problems.push({ line, column, message });
  }

  /** Remembers where a value was read. */
  withSource<T extends object>(value: T, node: Node): T {
    this.sources.set(value, node);
    return value;
  }

  /** Adds a problem where a value was read, or for the whole file where it was not. */
  addProblemOf(value: object, message: string): void {
    this.addProblemAt(this.sources.get(value)?.range?.[0] ?? 0, message);
  }
}

/** For each alias the last node before it that has its anchor. */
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
