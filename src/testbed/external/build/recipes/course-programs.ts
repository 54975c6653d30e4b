// Language-independent heuristics that identify the node and the client in a submission to the EPFL course (CS-438),
// and derive their command lines.
//
// A node defines the flag `-gossipAddr` (or its equivalent since 2021), and a client defines `-msg`. Optional flags are
// passed only if the source code defines them.

import { COURSE_2018 } from '../../../scenario/courses/peerster.js';
import { COURSE_SINCE_2021 } from '../../../scenario/courses/since-2021.js';
import { noRecipeError, type Recipe } from './recipe.js';
import { pathDepth, type Source } from './source-tree.js';

const { programs } = COURSE_2018;

/**
 * Matches string literals, which are captured in group 1, as well as comments and Go struct tags, which are not
 * captured. Recognizes C-style comments and lines that start with `# `.
 */
export const STRING_OR_COMMENT_PATTERN =
  /`(?:json|xml|yaml):[^`]*`|("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`)|\/\/.*|\/\*[^]*?(?:\*\/|(?![^]))|^[ \t]*# .*/gm;

/**
 * Finds a flag name used as a whole string literal, an object key or a property of `argv`, and returns it with its
 * leading dashes. Mentions in comments or help texts are ignored.
 */
function findFlag(text: string, name: string): string | undefined {
  if (!text.includes(name)) return undefined;
  const code = text.replace(STRING_OR_COMMENT_PATTERN, '$1');
  const [string, key, property] = [
    `(?<=["'\`]-{0,2}${name})(?==?["'\`])`,
    `(?<=[{,\\]]\\s*${name})(?=\\s*:)`,
    `(?<=\\bargv\\.${name})`,
  ];
  return new RegExp(`-{0,2}\\b${name}\\b(?:${string}|${key}|${property})`).exec(code)?.[0];
}

/** Whether the source code defines the flags of a course node. */
export function definesNodeFlags(text: string): boolean {
  return findFlag(text, programs.identifyingFlag) !== undefined || importsNodeLibrary(text) || isSince2021(text);
}

function isSince2021(text: string): boolean {
  return findFlag(text, COURSE_SINCE_2021.programs.identifyingFlag) !== undefined;
}

/**
 * Whether the source code imports the gossipnode library (see docs/guides/node-libraries.md). Such a program supports
 * all node flags and acts as its own client.
 */
export function importsNodeLibrary(text: string): boolean {
  return /^[ \t]*(?:from|import) gossipnode\b|\/gossipnode"/m.test(text);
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
 * defined only in one of the other `sources`, selects the non-client program with the shallowest path.
 *
 * @throws PROGRAM_FAILED if the choice is ambiguous.
 */
export function findNodeProgram<T extends Source>(
  programs: readonly T[],
  sources: readonly Source[],
  what: string,
): T | undefined {
  const others = programs.filter(({ text }) => !definesClientFlags(text));
  const direct = chooseShallowestSource(others, `${what} with -gossipAddr`, ({ text }) => definesNodeFlags(text));
  return (
    direct ?? (sources.some(({ text }) => definesNodeFlags(text)) ? chooseShallowestSource(others, what) : undefined)
  );
}

/**
 * Returns the matching source with the shallowest path, or undefined if no source matches.
 *
 * @throws PROGRAM_FAILED if several matching sources are equally shallow, which makes the choice ambiguous.
 */
export function chooseShallowestSource<T extends Source>(
  sources: readonly T[],
  what: string,
  matches: (source: T) => boolean = () => true,
): T | undefined {
  const candidates = sources.filter(matches);
  const depth = Math.min(...candidates.map(({ path }) => pathDepth(path)));
  const [first, second] = candidates.filter(({ path }) => pathDepth(path) === depth);
  if (second === undefined) return first;
  const names = candidates.map(({ path }) => path || 'the top-level directory').join(', ');
  throw noRecipeError(`found more than one ${what}: ${names}`);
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
  return [
    ...(isInAnySource((text) => findFlag(text, 'UIPort') !== undefined) ? [ui] : []),
    ...Object.values(required),
    ...optional.map(([, flag]) => flag),
  ];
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
    String.raw`\.(?:\w+\(&[\w.]+,\s*|(?:addOption|DEFINE|Flag|Func|option)\w*\()"${name}"\s*,`,
    // Exclude log fields such as slog.Int("name", 1), which have no third argument for a help text.
    String.raw`\.(?:Bool|Duration|Float|Int|String|Uint)\w*\("${name}"\s*,(?!(?:"[^"]*"|\([^()]*\)|[^"(),])*\))`,
    String.raw`\{\s*"${name}",[^,]+,[^,]+,`,
  ];
  return new RegExp(forms.join('|')).test(text);
}

/** Returns a human-readable description of where the node and the client were found, for use in `Recipe.steps`. */
export function describePrograms(language: string, node: Source, client: Source | undefined): string {
  const place = ({ path }: Source): string => path || 'the top-level directory';
  const without = isSince2021(node.text) ? 'controlled over HTTP' : 'but no client';
  return `found a ${language} node in ${place(node)}, ${client === undefined ? without : `and its client in ${place(client)}`}`;
}
