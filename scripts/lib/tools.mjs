// External tools that some tests need, with the commands that detect and install them.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const GO_CLIENT = fileURLToPath(new URL('../../clients/go', import.meta.url));
const UNSHARE = ['unshare', '--map-root-user', '--net', '--pid', '--fork', '--mount-proc', 'true'];

/**
 * The external tools that tests may need. `probe` is a command that succeeds if the tool is installed, and `packages`
 * lists the Debian or Ubuntu packages that provide it.
 */
const TOOLS = {
  cargo: { name: 'Cargo', probe: ['cargo', '--version'], packages: 'cargo' },
  curl: { name: 'curl', probe: ['curl', '--version'], packages: 'curl' },
  firefox: { name: 'Firefox', probe: ['firefox', '--version'], packages: 'firefox-esr' },
  git: { name: 'Git', probe: ['git', '--version'], packages: 'git' },
  go: { name: 'Go 1.26 or newer', probe: ['go', 'list', '-C', GO_CLIENT, '-m'], packages: 'golang-go' },
  ip: { name: 'iproute2', probe: ['ip', '-V'], packages: 'iproute2' },
  javac: { name: 'The JDK', probe: ['javac', '-version'], packages: 'default-jdk-headless' },
  make: { name: 'Make', probe: ['make', '--version'], packages: 'make' },
  perl: { name: 'Perl', probe: ['perl', '-e', '1'], packages: 'perl' },
  python: {
    name: 'Python 3.10 or newer with venv',
    probe: ['python3', '-c', 'import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 10))'],
    packages: 'python3 python3-venv',
  },
  serf: { name: 'Serf', probe: ['serf', 'version'], packages: 'serf' },
  unshare: {
    name: 'unshare with permission to create user namespaces',
    probe: UNSHARE,
    packages: 'util-linux',
  },
  wine: { name: 'Wine', probe: ['wine', '--version'], packages: 'wine wine64' },
};

/** @typedef {keyof typeof TOOLS} Tool */

/**
 * Returns a message with the install command if a tool is missing, or undefined if the tool works.
 *
 * @param {Tool} tool
 * @returns {string | undefined}
 */
export function checkTool(tool) {
  const { name, probe, packages } = TOOLS[tool];
  const [program = '', ...args] = probe;
  return spawnSync(program, args).status === 0 ? undefined : describeMissingTool(name, packages);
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
