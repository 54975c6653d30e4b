// Language-independent heuristics that identify the node and the client in a submission to the EPFL course (CS-438),
// and derive their command lines.
//
// A node defines the flag `-gossipAddr` (or its equivalent since 2021), and a client defines `-msg`. Optional flags are
// passed only if the source code defines them.
//
// Both programs can be in any subdirectory. Comments and help texts that mention a flag do not count, and neither do
// hidden files and directories such as `.history`. If several programs qualify, the one whose directory contains the
// others is used, or a Go client in a directory named `client`. If the node defines `-rtimer` or `-antiEntropy`, these
// flags get the intervals of the network file.

import { COURSE_2018 } from '../../scenario/programs/courses/peerster.js';
import { COURSE_SINCE_2021 } from '../../scenario/programs/courses/since-2021.js';
import { noRecipeError, type Recipe } from './recipe.js';
import { directoryOf, isInside, joinPath, type Source } from './source-tree.js';

const { programs } = COURSE_2018;

/** Matches the path of a candidate that is a single file. A Go candidate is a directory instead. */
const SOURCE_FILE = /\.(?:py|java|rs|[cm]?[jt]s)$/;

/**
 * Matches string literals, which are captured in group 1, as well as comments, Python docstrings and Go struct tags,
 * which are not captured. A `#` starts a comment unless it starts a Rust attribute, a shebang or a C macro. An
 * escaped character starts nothing, which also keeps the time linear for an unterminated literal. `&'a` is a lifetime.
 */
export const STRING_OR_COMMENT_PATTERN =
  /`(?:json|xml|yaml):[^`]*`|"""[^]*?"""|'{3}[^]*?'{3}|(?<!\\)("(?:[^"\\\n]|\\.)*"|(?<![&<])'(?:[^'\\\n]|\\.)*'|`[^`]*`)|(?<!\\)\/\/.*|(?<!\\)\/\*[^]*?(?:\*\/|(?![^]))|(?<![.\w"])#(?![[!]|define\b).*/gm;

/** Matches a string literal that consists of one flag, such as `"msg"`, `"-msg="` or `"-m, --msg <text>"`. */
const FLAG_LITERAL = /^.(?:-\w, ?)?-{0,2}\w+(?:=(?:%\w+)?| [<[][\w:.]+[>\]])?.$/;

/**
 * Matches the code before a literal that is only text: a help text or a default value, an argument of a call that
 * prints, or an argument that follows the name of another flag.
 */
const BEFORE_TEXT_LITERAL =
  /(?:(?:help|usage|description|default|metavar)\s*[:=(]\s*|(?:print\w*|\b(?:log|fatal|panic|error|warn|debug|info)(?:f|ln)?)!?\([^()]*|\.(?:Bool|Duration|Float|Int|String|Uint|Var)\w*\([^()"]*"\w{2,}"[^()]*)$/i;

/** Matches the code before a literal that is an argument for another program, as in a script that starts nodes. */
const BEFORE_COMMAND_ARGUMENT =
  /(?:\b(?:Popen|subprocess\.\w+|exec\.Command\w*|spawn|ProcessBuilder)\(|\[\s*(?:sys\.executable|["']python3?["'])\s*,)(?:[^()\]]|\([^()]*\))*$/;

/** Number of characters before a literal that are inspected to classify it. */
const CONTEXT_CHARS = 200;

/** Removes the comments from source code, and empties the string literals that merely mention a flag. */
function removeMentions(text: string, name: string): string {
  if (!text.includes(name)) return '';
  return text.replace(STRING_OR_COMMENT_PATTERN, (_, literal: string | undefined, at: number) => {
    if (!literal?.includes(name)) return literal ?? '';
    const before = text.slice(Math.max(0, at - CONTEXT_CHARS), at);
    const isMention = !FLAG_LITERAL.test(literal) || BEFORE_TEXT_LITERAL.test(before);
    return isMention || BEFORE_COMMAND_ARGUMENT.test(before) ? '""' : literal.replaceAll('`', '"');
  });
}

/**
 * Finds a flag name used as a whole string literal, an object key or a property of `argv`, and returns it with its
 * leading dashes. This is weaker evidence than `definesFlag`, but also covers constants and handwritten parsers.
 */
function findFlag(text: string, name: string): string | undefined {
  const [string, key, property] = [
    `(?<=(?:["'\`]|, ?-)-{0,2}${name})(?==?["'\`]| [<[])`,
    `(?<=[{,\\]]\\s*${name})(?=\\s*:)`,
    `(?<=\\bargv\\.${name})`,
  ];
  return new RegExp(`-{0,2}\\b${name}\\b(?:${string}|${key}|${property})`).exec(removeMentions(text, name))?.[0];
}

/** Whether the source code defines the flags of a course node. */
export function definesNodeFlags(text: string): boolean {
  if (importsNodeLibrary(text) || isSince2021(text)) return true;
  const name = programs.identifyingFlag;
  // A program that defines -msg is a client, unless it clearly defines the node's flag as well.
  return findFlag(text, name) !== undefined && (definesFlag(text, name) || !definesFlag(text, 'msg'));
}

function isSince2021(text: string): boolean {
  return findFlag(text, COURSE_SINCE_2021.programs.identifyingFlag) !== undefined;
}

/**
 * Whether the source code imports the gossipnode library (see docs/guides/node-libraries.md). Such a program supports
 * all node flags and acts as its own client.
 */
export function importsNodeLibrary(text: string): boolean {
  const code = text.includes('gossipnode') ? text.replace(STRING_OR_COMMENT_PATTERN, '$1') : '';
  return /^[ \t]*(?:lazy )?(?:from|import) gossipnode\b|\/gossipnode"/m.test(code);
}

/**
 * Whether the source code defines the flags of a course client. `-UIPort` may be defined in a file shared with the
 * node.
 */
export function definesClientFlags(text: string): boolean {
  return (
    !definesNodeFlags(text) &&
    findFlag(text, 'msg') !== undefined &&
    (findFlag(text, 'UIPort') !== undefined || definesFlag(text, 'msg'))
  );
}

/**
 * Selects the program that implements the node. Prefers a program that defines the node flags itself. If the flags are
 * defined only in one of the other `sources`, selects the outermost program that is not a client.
 *
 * @throws PROGRAM_FAILED if the choice is ambiguous.
 */
export function findNodeProgram<T extends Source>(
  programs: readonly T[],
  sources: readonly Source[],
  what: string,
): T | undefined {
  const others = programs.filter(({ text }) => !definesClientFlags(text));
  const direct = others.filter(({ text }) => definesNodeFlags(text));
  if (direct.length > 0) return chooseNode(direct, `${what} with -gossipAddr`);
  return sources.some(({ text }) => definesNodeFlags(text)) ? chooseNode(others, what) : undefined;
}

/**
 * Returns the node among the candidates, or undefined if there are no candidates.
 *
 * @throws PROGRAM_FAILED if the choice is ambiguous.
 */
export function chooseNode<T extends Source>(candidates: readonly T[], what: string): T | undefined {
  const node = chooseProgram(candidates, programs.identifyingFlag);
  if (node !== undefined || candidates.length === 0) return node;
  const names = candidates.map(({ path }) => path || 'the top-level directory').join(', ');
  const { path } = candidates[0] as T;
  const command = path.endsWith('.py') ? `python3 ${path}` : `./${joinPath(path, 'Peerster')}`;
  // Suggest a `node` command only for a Python script or a Go package, because only those recipes use the command to
  // choose among several programs.
  const isSelectable = path.endsWith('.py') || !SOURCE_FILE.test(path);
  throw noRecipeError(
    `found more than one ${what}: ${names}`,
    isSelectable ? `node: ${JSON.stringify(command)}` : undefined,
  );
}

/**
 * Returns the client among the candidates, or undefined if there is none or the choice is ambiguous. Ambiguity is not
 * an error here, because the user may have specified the client or may not need one.
 */
export function chooseClient<T extends Source>(candidates: readonly T[]): T | undefined {
  return chooseProgram(candidates, 'msg');
}

/**
 * Returns the only candidate whose directory contains all other candidates, such as a program with an old copy of
 * itself in a subdirectory. If some candidates clearly define `flag`, the others are not considered.
 */
function chooseProgram<T extends Source>(candidates: readonly T[], flag: string): T | undefined {
  const defining = candidates.filter(({ text }) => definesFlag(text, flag));
  const best = defining.length > 0 ? defining : candidates;
  const homeOf = ({ path }: Source) => (SOURCE_FILE.test(path) ? directoryOf(path) : path);
  const outermost = best.filter((outer) => best.every((inner) => isInside(inner.path, homeOf(outer))));
  return outermost.length === 1 ? outermost[0] : undefined;
}

/**
 * Returns the command that starts a built program as a node, including any optional flags that its sources define. If
 * several sources define `-gossipAddr`, only the first is used, because the others belong to different node programs.
 * Client sources are ignored.
 *
 * @param dashes The flag prefix to use if it cannot be determined from the node's source code.
 */
export function nodeCommand(
  program: string,
  sources: readonly Pick<Source, 'text'>[],
  dashes = '-',
): Pick<Recipe, 'node' | 'interface'> {
  const { environment, nodeFlags } = COURSE_SINCE_2021.programs;
  const own = sources.find(({ text }) => definesNodeFlags(text))?.text ?? '';
  if (isSince2021(own))
    return { node: `${environment}${program} ${Object.values(nodeFlags).join(' ')}`, interface: 'http' };
  const texts = [
    own,
    ...sources.map(({ text }) => text).filter((text) => !definesNodeFlags(text) && !definesClientFlags(text)),
  ];
  return { node: `${program} ${withDashes(flagsOf(texts), own, dashes)}` };
}

function flagsOf(texts: readonly string[]): readonly string[] {
  const { ui, ...required } = programs.nodeFlags;
  const isInAnySource = (isIn: (text: string) => boolean): boolean =>
    texts.some((text) => importsNodeLibrary(text) || isIn(text));
  const optional = Object.entries(programs.optionalFlags).filter(([name]) =>
    isInAnySource((text) => definesFlag(text, name)),
  );
  // Pass -UIPort if any source has that name in quotes. A node that does not accept the flag prints a clear error,
  // whereas a node that needs the flag and does not get it only appears unresponsive.
  const hasUi = isInAnySource((text) => /["'`]-{0,2}UIPort["'`]/.test(text) || findFlag(text, 'UIPort') !== undefined);
  return [...(hasUi ? [ui] : []), ...Object.values(required), ...optional.map(([, flag]) => flag)];
}

/**
 * Returns the flag template for a client. Flags without a value are omitted from each call, so the client need not
 * define all of them.
 */
export function clientFlags(text: string, dashes = '-'): string {
  return withDashes(Object.values(programs.clientFlags), text, dashes);
}

function withDashes(flags: readonly string[], text: string, dashes: string): string {
  const [style = ''] =
    /^-*/.exec(findFlag(text, 'gossipAddr') ?? findFlag(text, 'UIPort') ?? findFlag(text, 'msg') ?? '') ?? [];
  // Detects code that adds a single dash to each name in a list, for example `option("-" + name)`.
  const prependsDash = /\b(?:add_argument|add_option|option)\(\s*f?["'`]-(?:["'`]\s*\+|[{$%])/.test(text);
  // The spf13 packages and getopt_long require two dashes, except for one-letter flags.
  const defaultDashes = /"github\.com\/spf13\/|\bgetopt_long\(/.test(text) ? '--' : dashes;
  return flags.map((flag) => flag.replace(/^-/, style || (prependsDash ? '-' : defaultDashes))).join(' ');
}

/**
 * Whether the source code defines a flag, either as `"-name"` or as `"name"` in a call to a flag library. False
 * positives must be avoided, because an unknown flag makes the node exit.
 */
function definesFlag(text: string, name: string): boolean {
  const forms = [
    String.raw`["']--?${name}["'= ]|long\s*=\s*"${name}"`,
    String.raw`\.(?:\w+\(\s*&[\w.]+,|(?:addOption|DEFINE|Flag|Func|option)\w*\()\s*"${name}"\s*,`,
    // A helper such as intFlag("name"), a urfave/cli struct, the options of parseArgs, and clap's two styles.
    String.raw`(?:[a-z](?:Flag|Arg)|\.long)\(\s*["']${name}["']|Flag\{\s*Name:\s*"${name}"`,
    String.raw`\b${name}["']?:\s*\{\s*type:\s*["'](?:string|boolean)["']`,
    String.raw`[(,]\s*long\s*(?:,[^\]]{0,200}|\))\]\s*(?:pub\s+)?${name}:`,
    // Exclude log fields such as slog.Int("name", 1), which have no third argument for a help text.
    String.raw`\.(?:Bool|Duration|Float|Int|String|Uint)\w*\(\s*"${name}"\s*,(?!(?:"[^"]*"|\([^()]*\)|[^"(),])*\))`,
    String.raw`\{\s*"${name}",[^,]+,[^,]+,`,
  ];
  const code = removeMentions(text, name);
  // Substitute the name for a constant that holds it.
  const constant = new RegExp(String.raw`\b(\w+)(?: string)?\s*=\s*"${name}"`).exec(code)?.[1];
  const inlined = constant ? code.replaceAll(new RegExp(String.raw`\b${constant}(?=,)`, 'g'), `"${name}"`) : code;
  return new RegExp(forms.join('|')).test(inlined);
}

/** Returns a human-readable description of where the node and the client were found, for use in `Recipe.steps`. */
export function describePrograms(language: string, node: Source, client: Source | undefined): string {
  const place = ({ path }: Source): string => path || 'the top-level directory';
  const without = isSince2021(node.text) ? 'controlled over HTTP' : 'but no client';
  return `found a ${language} node in ${place(node)}, ${client === undefined ? without : `and its client in ${place(client)}`}`;
}
