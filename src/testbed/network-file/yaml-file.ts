// Parses YAML files with limits on their size and depth, and reports every problem with its line and column.
import { Composer, type CST, type Document, Lexer, LineCounter, type Node, Parser } from 'yaml';
import { isOverBudgetError, PeersterError } from '../../core/protocol/errors.js';
import { checkInputLimit, INPUT_LIMITS } from '../../text/input-limits.js';
import { type Incremental, runToCompletion } from '../scenario/topology/incremental.js';
import { type FileProblem, ParseContext } from './schema/shape.js';
import { lineError } from './text-rows.js';

/** Maximum number of problems that are reported for a file. Further problems are usually caused by the earlier ones. */
const MAX_PROBLEMS = 100;

/** Error that lists all problems in an invalid YAML file, with their positions. */
export class YamlFileError extends PeersterError {
  constructor(
    readonly file: string,
    readonly problems: readonly FileProblem[],
  ) {
    super(
      'INVALID_REQUEST',
      problems.map(({ line, column, message }) => `${file}:${line}:${column}: ${message}`).join('\n'),
    );
  }
}

/**
 * Converts the contents of a YAML document into a value. Returning undefined or adding a problem to the context
 * indicates failure.
 */
type ReadContents<T> = (contents: unknown, context: ParseContext) => Incremental<T | undefined>;

/**
 * Parses a YAML file, converts its contents with `read`, and returns the value together with any notes.
 *
 * @param file File name to show in error messages.
 * @param load Returns the contents of a referenced file, given its path relative to this file.
 * @throws YamlFileError with all problems in the file.
 */
export function* readYamlFile<T>(
  text: string,
  file: string,
  load: (path: string) => string,
  read: ReadContents<T>,
): Incremental<{ readonly value: T; readonly notes: readonly string[] }> {
  try {
    checkInputLimit('yamlFile', text.length);
    const lines = new LineCounter();
    const document = yield* parseYaml(text, lines);
    const context = new ParseContext(text, document, lines, load);
    for (const { pos, code, message } of document.errors)
      context.addProblemAt(
        pos[0],
        message.replaceAll('\n', ' ') + (code === 'BAD_ALIAS' ? '; if this is a node pattern, put it in quotes' : ''),
      );
    const value = document.errors.length === 0 ? yield* read(document.contents, context) : undefined;
    if (value === undefined || context.problems.length > 0)
      throw new YamlFileError(file, sortByPosition(context.problems));
    return { value, notes: context.notes };
  } catch (error) {
    if (!(error instanceof PeersterError) || error instanceof YamlFileError || isOverBudgetError(error)) throw error;
    const { line = 1, description = error.message } = error.metadata;
    throw new YamlFileError(file, [{ line: Number(line), column: 1, message: description }]);
  }
}

/**
 * Synchronously parses a short YAML text that cannot refer to other files. Throws YamlFileError if the text is invalid.
 */
export function readYamlSnippet<T>(
  text: string,
  file: string,
  read: (contents: Node, context: ParseContext) => T | undefined,
): T {
  // oxlint-disable-next-line require-yield -- long work may be sliced
  const readNow = function* (contents: unknown, context: ParseContext): Generator<never, T | undefined> {
    return read(contents as Node, context);
  };
  return runToCompletion(readYamlFile(text, file, rejectIncludes, readNow)).value;
}

/** A `load` callback that rejects all references to other files. */
export function rejectIncludes(): never {
  throw new Error('references to other files are not allowed here');
}

function sortByPosition(problems: readonly FileProblem[]): readonly FileProblem[] {
  return problems.toSorted((a, b) => a.line - b.line || a.column - b.column).slice(0, MAX_PROBLEMS);
}

/** Number of tokens to parse between yields, which takes 1 to 2 ms. */
const TOKENS_PER_STEP = 4_096;

/**
 * Parses YAML into a document that records its syntax errors. Duplicate keys are not detected here, because the
 * library's check takes quadratic time. Throws INVALID_REQUEST with the line number if the text is too large or too
 * deeply nested.
 */
function* parseYaml(text: string, lines: LineCounter): Incremental<Document.Parsed> {
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  const lineNow = (): number => lines.linePos(parser.offset).line;
  let count = 0;
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > INPUT_LIMITS.yamlDepth.max)
      throw lineError(lineNow(), `lists and maps are nested more than ${INPUT_LIMITS.yamlDepth.max} levels deep`);
    if (++count > INPUT_LIMITS.yamlTokens.max)
      throw lineError(
        lineNow(),
        'the file is too large; use a node count instead of a list of names, and load the topology from a graph file',
      );
    if (count % TOKENS_PER_STEP === 0) yield { unit: 'characters', count: parser.offset };
  }
  tokens.push(...parser.end());
  const [document, second] = new Composer({ uniqueKeys: false }).compose(tokens, true, text.length);
  if (second !== undefined)
    throw lineError(lines.linePos(second.range[0]).line, 'the file must contain only one YAML document');
  return document as Document.Parsed;
}
