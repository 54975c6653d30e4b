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

/** Prints the options of `pip install`. `pip config list` does not show which file's value takes precedence. */
const PRINT_PIP_OPTIONS = `import json
from pip._internal.commands import create_command
print(json.dumps(vars(create_command("install").parse_args([])[0]), default=str))`;

/** Maps pip's options to their environment variables. */
const PIP_VARIABLES = {
  index_url: 'PIP_INDEX_URL',
  extra_index_urls: 'PIP_EXTRA_INDEX_URL',
  no_index: 'PIP_NO_INDEX',
  find_links: 'PIP_FIND_LINKS',
  trusted_hosts: 'PIP_TRUSTED_HOST',
  proxy: 'PIP_PROXY',
  cert: 'PIP_CERT',
} as const;

function readPipSettings(mount: Mount): Record<string, string> {
  const output = queryTool('python3', '-I', '-c', PRINT_PIP_OPTIONS);
  const options = JSON.parse(output ?? '{}') as Record<string, string | number | readonly string[] | null>;
  const variables = Object.entries(PIP_VARIABLES).map(([option, name]) => {
    const values = [options[option] || []].flat();
    return [name, values.map((value) => mount(String(value))).join(' ')] as const;
  });
  return Object.fromEntries(variables.filter(([, value]) => value !== ''));
}

/** Matches a line of .npmrc that configures the default registry, the connection, or the credentials for a host. */
const NPM_SETTING = /^[ \t]*(registry|(?:https-|no)?proxy|cafile|strict-ssl|\/\/\S+:\w+)[ \t]*=[ \t]*"?([^"\r\n]*)/gm;

function readNpmSettings(mount: Mount): Record<string, string> {
  // `npm config` prints no credentials, so it only locates the files. The user's file comes last and takes precedence.
  const files = queryTool('npm', 'config', 'get', 'globalconfig', 'userconfig')?.match(/(?<==).+/g) ?? [];
  const text = files.map(readIfPossible).join('\n');
  const expanded = text.replaceAll(/\$\{(\w+)\??\}/g, (_, name: string) => process.env[name] ?? '');
  const settings = [...expanded.matchAll(NPM_SETTING)].map(([, key = '', value = '']) => [
    `npm_config_${key.startsWith('/') ? key : key.replace('-', '_')}`,
    key === 'cafile' ? mount(value.trim()) : value.trim(),
  ]);
  const isOverridden = (name = '') => (process.env[name] || process.env[name.toUpperCase()]) !== undefined;
  return Object.fromEntries(settings.filter(([name]) => !isOverridden(name))) as Record<string, string>;
}

/** Returns the index that replaces crates.io. The Rust recipe passes it on, because Cargo has no variable for it. */
function readCargoSettings(): Record<string, string> {
  const text = readIfPossible(join(process.env['CARGO_HOME'] || join(homedir(), '.cargo'), 'config.toml'));
  const { source = {} } = parseToml(text) as { source?: Record<string, Record<string, string> | undefined> };
  const index = source[source['crates-io']?.['replace-with'] ?? '']?.['registry'];
  return index === undefined ? {} : { PEERSTER_CRATES_INDEX: index };
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
