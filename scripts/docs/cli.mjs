// docs/cli.md, from what `peerster help` shows.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { buildSync } from 'esbuild';

/** @typedef {import('../../src/cli/io.js').Io} Io */

/** Returns what reads the help of a command: in this process, for there are forty commands. */
function helpReader() {
  const outfile = resolve('.cache/cli.cjs');
  /** @type {import('esbuild').BuildOptions} */
  const options = {
    bundle: true,
    platform: 'node',
    format: 'cjs',
    external: ['esbuild'],
    define: { PEERSTER_VERSION: '""' },
  };
  buildSync({ ...options, entryPoints: ['src/cli/main.ts'], outfile, logLevel: 'warning' });
  /** @type {typeof import('../../src/cli/main.js')} */
  const { main } = createRequire(import.meta.url)(outfile);
  return async (command) => {
    let help = '';
    /** @type {Partial<Io>} The help command uses only these members. */
    const io = { env: { NO_COLOR: '1' }, out: (text) => (help += text) };
    await main(['help', ...command], /** @type {Io} */ (io));
    return help;
  };
}

/** Returns the command names under `Commands:` or under group headings such as `Node commands:`. */
function commandsIn(help) {
  const part = [...help.matchAll(/^(?:[A-Z][a-z ]* c|C)ommands:\n((?: +\S.*\n)+)/gm)].map((match) => match[1]).join('');
  return [...part.matchAll(/^ {2}(\S+)/gm)].map((match) => match[1]).filter((name) => name !== 'help');
}

async function sections(helpOf, command) {
  const help = await helpOf(command);
  const title = ['peerster', ...command].join(' ');
  const heading = `${'#'.repeat(Math.min(command.length + 1, 4))} ${command.length === 0 ? 'The command line' : `\`${title}\``}`;
  const hint = command.length === 0 ? '[How to get the command `peerster`](README.md#the-command-peerster).\n\n' : '';
  const text = `${heading}\n\n${hint}\`\`\`text\n${help.trimEnd()}\n\`\`\`\n`;
  const below = [];
  for (const name of commandsIn(help)) below.push(...(await sections(helpOf, [...command, name])));
  return [text, ...below];
}

export async function cliReference() {
  const help = await sections(helpReader(), []);
  return ['<!-- Made by `make docs` from `peerster help …`. Edit the commands in src/cli. -->', ...help].join('\n');
}
