// YAML files of any shape: parsed, read by a shape, and refused with every problem at its line and column.
import { Composer, type CST, type Document, Lexer, LineCounter, type Node, Parser } from 'yaml';
import { PeersterError } from '../../../core/protocol/errors.js';
import { lineError } from '../text-rows.js';
import { type Incremental, runToCompletion } from '../topology/incremental.js';
import { type FileProblem, ParseContext } from './shape/shape.js';

/** Longer files are data, not written by hand, and belong into an edge list. */
const MOST_CHARACTERS = 8_000_000;
/** Problems of a file that are reported: further ones mostly follow from these. */
const MOST_PROBLEMS = 100;

/** A file that cannot be read: all its problems, by line. */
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

/** Makes a value of a document's contents. Undefined, or with problems in the context: it cannot be read. */
type ReadContents<T> = (contents: unknown, context: ParseContext) => Incremental<T | undefined>;

/**
 * What `read` makes of a file's text, with the notes on it. Throws YamlFileError with all that is wrong with it. `file` is only for its problems; `load`
 * gives the texts of other files that it names, by their paths from it.
 */
export function* readYamlFile<T>(
  text: string,
  file: string,
  load: (path: string) => string,
  read: ReadContents<T>,
): Incremental<{ readonly value: T; readonly notes: readonly string[] }> {
  try {
    if (text.length > MOST_CHARACTERS)
      throw lineError(1, `the file exceeds the limit of ${MOST_CHARACTERS} characters`);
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
    if (!(error instanceof PeersterError) || error instanceof YamlFileError) throw error;
    const { line = 1, description = error.message } = error.metadata;
    throw new YamlFileError(file, [{ line: Number(line), column: 1, message: description }]);
  }
}

/** What `read` makes of a short text that names no other files. Throws YamlFileError. */
export function readAlone<T>(
  text: string,
  file: string,
  read: (contents: Node, context: ParseContext) => T | undefined,
): T {
  // oxlint-disable-next-line require-yield -- long work may be sliced
  const readNow = function* (contents: unknown, context: ParseContext): Generator<never, T | undefined> {
    return read(contents as Node, context);
  };
  return runToCompletion(readYamlFile(text, file, refuseIncludes, readNow)).value;
}

/** The `load` of a text that names no other files. */
export function refuseIncludes(): never {
  throw new Error('references to other files are not allowed here');
}

function sortByPosition(problems: readonly FileProblem[]): readonly FileProblem[] {
  return problems.toSorted((a, b) => a.line - b.line || a.column - b.column).slice(0, MOST_PROBLEMS);
}

/** Lists and maps inside one another. A network file needs about ten; the composer calls itself for each. */
const MOST_LEVELS = 64;
/** Words, brackets, blanks and the like: about 125,000 names. More are data, which belong into a graph file. */
const MOST_TOKENS = 500_000;
/** Tokens read in one step of the work: a ms or two. */
const TOKENS_PER_STEP = 4_096;

/**
 * The document of a text, with its syntax errors. A key that occurs twice is none of them: comparing each with all others takes too long.
 * Throws INVALID_REQUEST with the line for a text that is too large or too deep.
 */
function* parseYaml(text: string, lines: LineCounter): Incremental<Document.Parsed> {
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  const lineNow = (): number => lines.linePos(parser.offset).line;
  let count = 0;
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > MOST_LEVELS)
      throw lineError(lineNow(), `lists and maps are nested more than ${MOST_LEVELS} levels deep`);
    if (++count > MOST_TOKENS)
      throw lineError(
        lineNow(),
        'the file is too large; use a node count instead of a list of names, and load the topology from a graph file',
      );
    if (count % TOKENS_PER_STEP === 0) yield { made: 'characters', count: parser.offset };
  }
  tokens.push(...parser.end());
  const [document, second] = new Composer({ uniqueKeys: false }).compose(tokens, true, text.length);
  if (second !== undefined)
    throw lineError(lines.linePos(second.range[0]).line, 'the file must contain only one YAML document');
  return document as Document.Parsed;
}
