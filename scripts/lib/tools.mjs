// External tools that some tests need, with the commands that detect and install them.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const GO_CLIENT = fileURLToPath(new URL('../../clients/go', import.meta.url));
const UNSHARE = ['unshare', '--map-root-user', '--net', '--pid', '--fork', '--mount-proc', 'true'];

/**
 * The external tools that tests may need. `testCommand` is a command that succeeds if the tool is installed, and
 * `packages` lists the Debian or Ubuntu packages that provide it. If those packages are too old, `url` is the download page.
 */
const TOOLS = {
  cargo: { name: 'Cargo', testCommand: ['cargo', '--version'], packages: 'cargo' },
  curl: { name: 'curl', testCommand: ['curl', '--version'], packages: 'curl' },
  firefox: { name: 'Firefox', testCommand: ['firefox', '--version'], packages: 'firefox-esr' },
  git: { name: 'Git', testCommand: ['git', '--version'], packages: 'git' },
  go: { name: 'Go 1.27 or newer', testCommand: ['go', 'list', '-C', GO_CLIENT, '-m'], url: 'https://go.dev/dl/' },
  ip: { name: 'iproute2', testCommand: ['ip', '-V'], packages: 'iproute2' },
  javac: { name: 'The JDK', testCommand: ['javac', '-version'], packages: 'default-jdk-headless' },
  make: { name: 'Make', testCommand: ['make', '--version'], packages: 'make' },
  perl: { name: 'Perl', testCommand: ['perl', '-e', '1'], packages: 'perl' },
  python: {
    name: 'Python 3.15 or newer with venv',
    testCommand: ['python3', '-c', 'import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 15))'],
    url: 'https://www.python.org/downloads/',
  },
  serf: { name: 'Serf', testCommand: ['serf', 'version'], packages: 'serf' },
  unshare: {
    name: 'unshare with permission to create user namespaces',
    testCommand: UNSHARE,
    packages: 'util-linux',
  },
};

/** @typedef {keyof typeof TOOLS} Tool */

/**
 * Returns a message with the install command if a tool is missing, or undefined if the tool works.
 *
 * @param {Tool} tool
 * @returns {string | undefined}
 */
export function checkTool(tool) {
  const entry = TOOLS[tool];
  const [program = '', ...args] = entry.testCommand;
  if (spawnSync(program, args).status === 0) return undefined;
  if ('url' in entry) return `${entry.name} is not available. Install it from ${entry.url}`;
  return describeMissingTool(entry.name, entry.packages);
}

/** Returns the client languages that are not installed. */
export function findMissingLanguages() {
  return /** @type {const} */ (['python', 'go']).filter((language) => checkTool(language) !== undefined);
}

/**
 * @param {string} name
 * @param {string} packages
 */
export function describeMissingTool(name, packages) {
  return spawnSync('apt-get', ['--version']).status === 0
    ? `${name} is not available. Install it with: sudo apt-get install ${packages}`
    : `${name} is not available. Install it with your package manager`;
}
