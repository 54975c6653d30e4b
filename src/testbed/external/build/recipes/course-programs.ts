import { COURSE_2018 } from '../../../scenario/courses/peerster.js';
import { COURSE_SINCE_2021 } from '../../../scenario/courses/since-2021.js';
import { noRecipe, type Recipe } from './recipe.js';
import { depthOf, type Source } from './source-tree.js';

const { programs } = COURSE_2018;

/** Strings, which stay, and comments, in the languages that have `//`; in the others a line that begins with `# `. Names that Go gives fields in data are no strings. */
export const WORDS =
  /`(?:json|xml|yaml):[^`]*`|("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`)|\/\/.*|\/\*[^]*?(?:\*\/|(?![^]))|^[ \t]*# .*/gm;

/** The flag with its dashes where a text names it: as a whole string, a key of an object, or a property of `argv`. Undefined: only words and comments speak of it. */
function findFlag(text: string, name: string): string | undefined {
  if (!text.includes(name)) return undefined;
  const code = text.replace(WORDS, '$1');
  const [string, key, property] = [
    `(?<=["'\`]-{0,2}${name})(?==?["'\`])`,
    `(?<=[{,\\]]\\s*${name})(?=\\s*:)`,
    `(?<=\\bargv\\.${name})`,
  ];
  return new RegExp(`-{0,2}\\b${name}\\b(?:${string}|${key}|${property})`).exec(code)?.[0];
}

/** Whether a text has the flags of a node of the course. */
export function isNode(text: string): boolean {
  return findFlag(text, programs.identifyingFlag) !== undefined || usesGossipnode(text) || isSince2021(text);
}

function isSince2021(text: string): boolean {
  return findFlag(text, COURSE_SINCE_2021.programs.identifyingFlag) !== undefined;
}

/** Whether a text imports the library of docs/writing-nodes.md. Such a program has all flags of a node, and is its own client. */
export function usesGossipnode(text: string): boolean {
  return /^[ \t]*(?:from|import) gossipnode\b|\/gossipnode"/m.test(text);
}

/** Whether a text has the flags of a client of the course. It may share the definition of its port with the node. */
export function isClient(text: string): boolean {
  return (
    !isNode(text) &&
    findFlag(text, 'msg') !== undefined &&
    (findFlag(text, 'UIPort') !== undefined || definesFlag(text, 'msg'))
  );
}

/** The node among programs: the one with its flags, or the outermost where another source reads them. Throws PROGRAM_FAILED. */
export function findNode<T extends Source>(
  programs: readonly T[],
  sources: readonly Source[],
  what: string,
): T | undefined {
  const others = programs.filter(({ text }) => !isClient(text));
  const direct = chooseOutermost(others, `${what} with -gossipAddr`, ({ text }) => isNode(text));
  return direct ?? (sources.some(({ text }) => isNode(text)) ? chooseOutermost(others, what) : undefined);
}

/** The outermost source that `isOne`. Throws PROGRAM_FAILED where two are equally far out: nobody can know which one is meant. */
export function chooseOutermost<T extends Source>(
  sources: readonly T[],
  what: string,
  isOne: (source: T) => boolean = () => true,
): T | undefined {
  const candidates = sources.filter(isOne);
  const depth = Math.min(...candidates.map(({ path }) => depthOf(path)));
  const [first, second] = candidates.filter(({ path }) => depthOf(path) === depth);
  if (second === undefined) return first;
  const names = candidates.map(({ path }) => path || 'the top-level directory').join(', ');
  throw noRecipe(`found more than one ${what}: ${names}`);
}

/**
 * How a built program is started as a node, with the flags that any of its sources defines. Of those with -gossipAddr only the first one counts: others are of other nodes.
 * A client has its own. `dashes`: those before a flag where that source shows none.
 */
export function nodeCommand(
  program: string,
  sources: readonly Pick<Source, 'text'>[],
  dashes = '-',
): Pick<Recipe, 'node' | 'interface'> {
  const { environment, nodeFlags } = COURSE_SINCE_2021.programs;
  const own = sources.find(({ text }) => isNode(text))?.text ?? '';
  if (isSince2021(own))
    return { node: `${environment}${program} ${Object.values(nodeFlags).join(' ')}`, interface: 'http' };
  const texts = [own, ...sources.map(({ text }) => text).filter((text) => !isNode(text) && !isClient(text))];
  return { node: `${program} ${withDashes(flagsOf(texts), own, dashes)}` };
}

function flagsOf(texts: readonly string[]): readonly string[] {
  const { ui, ...required } = programs.nodeFlags;
  const isInOne = (isIn: (text: string) => boolean): boolean =>
    texts.some((text) => usesGossipnode(text) || isIn(text));
  const optional = Object.entries(programs.optionalFlags).filter(([name]) =>
    isInOne((text) => definesFlag(text, name)),
  );
  return [
    ...(isInOne((text) => findFlag(text, 'UIPort') !== undefined) ? [ui] : []),
    ...Object.values(required),
    ...optional.map(([, flag]) => flag),
  ];
}

/** The flags of a client. Those without a value are left out of a call, so none of them needs to exist. */
export function clientFlags(text: string, dashes = '-'): string {
  return withDashes(Object.values(programs.clientFlags), text, dashes);
}

function withDashes(flags: readonly string[], text: string, dashes: string): string {
  const [style = ''] =
    /^-*/.exec(findFlag(text, 'gossipAddr') ?? findFlag(text, 'UIPort') ?? findFlag(text, 'msg') ?? '') ?? [];
  const isPutBefore = /\b(?:add_argument|add_option|option)\(\s*f?["'`]-(?:["'`]\s*\+|[{$%])/.test(text); // `option("-" + name)` for a list of names
  const usual = /"github\.com\/spf13\/|\bgetopt_long\(/.test(text) ? '--' : dashes; // these take one dash for flags of one letter
  return flags.map((flag) => flag.replace(/^-/, style || (isPutBefore ? '-' : usual))).join(' ');
}

/** Whether a text defines a flag: `"-name"`, or `"name"` where a package for flags has it. An unknown flag would end the node. */
function definesFlag(text: string, name: string): boolean {
  const forms = [
    String.raw`["']--?${name}["'= ]|long\s*=\s*"${name}"`,
    String.raw`\.(?:\w+\(&[\w.]+,\s*|(?:addOption|DEFINE|Flag|Func|option)\w*\()"${name}"\s*,`,
    // Not a field of a log, as slog.Int("name", 1): that ends after the value, where a flag has its help.
    String.raw`\.(?:Bool|Duration|Float|Int|String|Uint)\w*\("${name}"\s*,(?!(?:"[^"]*"|\([^()]*\)|[^"(),])*\))`,
    String.raw`\{\s*"${name}",[^,]+,[^,]+,`,
  ];
  return new RegExp(forms.join('|')).test(text);
}

/** The step that says where the programs are. An empty path is the directory itself. */
export function describePrograms(language: string, node: Source, client: Source | undefined): string {
  const place = ({ path }: Source): string => path || 'the top-level directory';
  const without = isSince2021(node.text) ? 'controlled over HTTP' : 'but no client';
  return `found a ${language} node in ${place(node)}, ${client === undefined ? without : `and its client in ${place(client)}`}`;
}
