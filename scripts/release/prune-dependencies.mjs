// Removes the dependencies that are used only inside the bundles from the package.json of a packed tarball.
//
// The repository lists them under "dependencies" so that `make run` can build without the test tools. The tarball is
// rewritten after packing, rather than package.json before packing, so that a failed or interrupted `npm pack` cannot
// leave the working tree modified.
//
//   node scripts/release/prune-dependencies.mjs   the postpack script
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { create, extract } from 'tar';

/** Packages that the project's requirements name. They stay listed even if only the bundles use them. */
const REQUIRED_PACKAGES = ['nice-grpc', '@grpc/grpc-js', '@grpc/proto-loader', 'ts-proto', 'winston'];

/**
 * Rewrites a tarball from `npm pack` in place, keeping only the dependencies that its files import.
 *
 * @param {string} tarball
 */
export async function pruneDependencies(tarball) {
  const cwd = mkdtempSync(join(tmpdir(), 'peerster-pack-'));
  try {
    /** @type {string[]} */
    const paths = [];
    await extract({ file: tarball, cwd, onReadEntry: ({ path }) => void paths.push(path) });
    const builtFiles = paths.filter((path) => path.startsWith('package/dist/')).map((path) => join(cwd, path));
    const needed = new Set([...REQUIRED_PACKAGES, ...(await findImportedPackages(builtFiles))]);
    const manifestPath = join(cwd, 'package/package.json');
    const manifest = JSON.parse(readFileSync(manifestPath, 'utf8'));
    manifest.dependencies = Object.fromEntries(
      Object.entries(manifest.dependencies).filter(([name]) => needed.has(name)),
    );
    writeFileSync(manifestPath, `${JSON.stringify(manifest, undefined, 2)}\n`);
    // npm uses this fixed time too, which makes the tarball reproducible.
    const mtime = new Date('1985-10-26T08:15:00Z');
    await create({ file: tarball, cwd, gzip: { level: 9 }, portable: true, mtime }, paths);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/**
 * Returns the names of the packages that JavaScript files and type declarations import.
 *
 * @param {string[]} files
 */
async function findImportedPackages(files) {
  const { metafile } = await build({
    entryPoints: files.filter((file) => /\.[cm]?js$/.test(file)),
    bundle: true,
    external: ['*'],
    platform: 'node',
    format: 'esm',
    outdir: 'unused',
    write: false,
    metafile: true,
    logLevel: 'error',
  });
  const codeImports = Object.values(metafile.inputs).flatMap(({ imports }) => imports.map(({ path }) => path));
  // esbuild discards type imports, so the declarations are searched as text.
  const typeImports = files
    .filter((file) => file.endsWith('.d.ts'))
    .flatMap((file) => readFileSync(file, 'utf8').match(/(?<=\b(?:from |import[ (])['"])[^'"]+/g) ?? []);
  return [...codeImports, ...typeImports].map((path) => path.split('/', path.startsWith('@') ? 2 : 1).join('/'));
}

const isMain = realpathSync(process.argv[1] ?? '.') === fileURLToPath(import.meta.url);
if (isMain && process.env['npm_config_dry_run'] !== 'true') {
  const { INIT_CWD = '.', npm_config_pack_destination = '.', npm_package_name, npm_package_version } = process.env;
  await pruneDependencies(
    resolve(INIT_CWD, npm_config_pack_destination, `${npm_package_name}-${npm_package_version}.tgz`),
  );
  console.error('Removed the bundled dependencies from the tarball. The checksums that npm prints predate this step.');
}
