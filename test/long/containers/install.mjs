// Installs missing tools from Debian's packages.
import { spawnSync } from 'node:child_process';
import { runOrThrow } from '../../../scripts/lib/run.mjs';

/**
 * Installs the Debian packages that provide any missing commands. Throws if a package is needed but this process is not
 * root or apt-get is unavailable.
 *
 * @param packages The package name for each command.
 * @param extraPackages Additional packages to install if any command is missing.
 */
export async function installMissing(packages, extraPackages = []) {
  const missing = Object.keys(packages).filter((command) => spawnSync(command, ['--help']).error !== undefined);
  if (missing.length > 0) await install([...new Set(missing.map((command) => packages[command])), ...extraPackages]);
}

async function install(packages) {
  if (process.getuid?.() !== 0 || spawnSync('apt-get', ['--version']).error !== undefined)
    throw new Error(`missing packages: ${packages.join(', ')}; install them, or run this check as root on Debian`);
  console.log(`Installing ${packages.join(' ')} …`);
  await runOrThrow('apt-get', ['update', '--quiet']);
  const env = { DEBIAN_FRONTEND: 'noninteractive' };
  await runOrThrow(
    'apt-get',
    ['install', '--option=DPkg::Lock::Timeout=300', '--yes', '--quiet', '--no-install-recommends', ...packages],
    {
      env,
    },
  );
}
