// Reads the package mirrors from the user's configuration files, which are not visible in the sandbox.
//
// The settings can contain credentials. They become environment variables of the command that fetches with the same
// package manager, which runs no submitted code.
// cspell:ignore cafile noproxy globalconfig userconfig
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { queryTool } from '../supervisor/toolchains.js';

export interface MirrorSettings {
  readonly env: Readonly<Record<string, string>>;
  /** The certificates and package directories that the settings name, which the sandbox must mount. */
  readonly readable: readonly string[];
}

/** Returns a path that is also valid in the sandbox, and adds it to `readable`. Returns any other value unchanged. */
type Mount = (value: string) => string;

const READERS = { pip: readPipSettings, npm: readNpmSettings, cargo: readCargoSettings } as const;

/** Starting a package manager is slow, so each reader runs once. */
const cache = new Map<string, MirrorSettings>();

/** Returns the settings for the package manager that a fetch command runs. */
export function findMirrorSettings(command: string): MirrorSettings {
  // The command also contains names that the submission has chosen, but those are quoted or contain no spaces.
  const tool = /(?:-m|&&) (pip|npm|cargo) /.exec(command.replaceAll(/\\'|'[^']*'/g, ''))?.[1];
  if (tool === undefined) return { env: {}, readable: [] };
  const settings = cache.get(tool) ?? readMirrorSettings(tool);
  cache.set(tool, settings);
  return settings;
}

function readMirrorSettings(tool: string): MirrorSettings {
  const readable: string[] = [];
  const mount: Mount = (value) => {
    const [, scheme = '', path = ''] = /^(file:\/\/)?(.*)/.exec(value) ?? [];
    if (!isAbsolute(path) || !existsSync(path)) return value;
    readable.push(realpathSync(path));
    return scheme + realpathSync(path);
  };
  return { env: READERS[tool as keyof typeof READERS](mount), readable };
}

/** Matches a line of `pip config list` that configures the indexes or the connection. The value is a Python string. */
const PIP_SETTING =
  /^(global|install|:env:)\.((?:extra-)?index-url|no-index|find-links|trusted-host|proxy|cert)=['"](.+)['"]$/;

function readPipSettings(mount: Mount): Record<string, string> {
  const list = (...flags: string[]) =>
    queryTool('python3', '-I', '-m', 'pip', 'config', 'list', ...flags)?.split('\n') ?? [];
  // Later lines take precedence. The full list is sorted by file name, so it only adds the lines of PIP_CONFIG_FILE.
  const scoped = ['--global', '--user', '--site'].flatMap((scope) => list(scope));
  const lines = [...scoped, ...list().filter((line) => !scoped.includes(line))];
  const settings = ['global', 'install', ':env:'].flatMap((section) =>
    lines.map((line) => PIP_SETTING.exec(line) ?? []).filter(([, each]) => each === section),
  );
  const variables = settings.map(([, , key = '', literal = '']) => {
    const value = literal.replaceAll(/\\(.)/g, (_, escaped: string) => ('nt'.includes(escaped) ? ' ' : escaped));
    const words = key === 'cert' ? [value.replace(/^~(?=\/)/, homedir)] : value.trim().split(/ +/);
    return [`PIP_${key.toUpperCase().replaceAll('-', '_')}`, words] as const;
  });
  return Object.fromEntries([...new Map(variables)].map(([name, words]) => [name, words.map(mount).join(' ')]));
}

/**
 * Matches a line of .npmrc that configures the default registry, the connection, or the credentials for a host. Outside
 * quotes, an unescaped `#` or `;` starts a comment.
 */
const NPM_SETTING =
  /^[ \t]*(registry|(?:https-|no)?proxy|cafile|strict-ssl|\/\/\S+:\w+)[ \t]*=[ \t]*(?:(["'])(.*)\2|((?:\\.|[^#;\r\n])*))/gm;

function readNpmSettings(mount: Mount): Record<string, string> {
  // `npm config` prints no credentials, so it only locates the files. The user's file comes last and takes precedence.
  const files = queryTool('npm', 'config', 'get', 'globalconfig', 'userconfig')?.match(/(?<==).+/g) ?? [];
  const text = files.map(readIfPossible).join('\n');
  const settings = [...text.matchAll(NPM_SETTING)].map(([, key = '', , quoted, plain = '']) => {
    const value = expandVariables(quoted ?? plain.trim().replaceAll(/\\([#;\\])/g, '$1'));
    const name = key.startsWith('/') ? expandVariables(key) : key.replace('-', '_');
    return [`npm_config_${name}`, key === 'cafile' ? mount(value) : value];
  });
  const isOverridden = (name = '') => (process.env[name] || process.env[name.toUpperCase()]) !== undefined;
  return Object.fromEntries(settings.filter(([name]) => !isOverridden(name))) as Record<string, string>;
}

function expandVariables(text: string): string {
  return text.replaceAll(/\$\{(\w+)\??\}/g, (_, name: string) => process.env[name] ?? '');
}

type CargoTables = Record<string, Record<string, string> | undefined>;

/** Returns the index that replaces crates.io. The Rust recipe passes it on, because Cargo has no variable for it. */
function readCargoSettings(): Record<string, string> {
  const text = readIfPossible(join(process.env['CARGO_HOME'] || join(homedir(), '.cargo'), 'config.toml'));
  const { source = {}, registries = {} } = parseToml(text) as { source?: CargoTables; registries?: CargoTables };
  // A replacement can itself be replaced, at most once for each source.
  const name = Object.keys(source).reduce((each) => source[each]?.['replace-with'] ?? each, 'crates-io');
  const index = source[name]?.['registry'] ?? registries[name]?.['index'];
  if (index === undefined) return {};
  if (!/^https?:/.test(index)) return { PEERSTER_CRATES_INDEX: index };
  // The index is a Git repository. Git applies the longest matching prefix, so every other URL gets a forbidden protocol.
  const { href } = new URL(index);
  return {
    ...{ PEERSTER_CRATES_INDEX: href, GIT_ALLOW_PROTOCOL: 'http:https', GIT_CONFIG_COUNT: '2' },
    ...{ GIT_CONFIG_KEY_0: 'url.forbidden://.insteadOf', GIT_CONFIG_VALUE_0: '' },
    ...{ GIT_CONFIG_KEY_1: `url.${href}.insteadOf`, GIT_CONFIG_VALUE_1: href },
  };
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
