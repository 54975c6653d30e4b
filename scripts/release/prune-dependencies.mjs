// Edits the package.json inside a packed tarball to remove dependencies that are already bundled.
//
// The repository lists these packages under "dependencies" so that `make run` can build without the development
// dependencies. The script rewrites the tarball after packing instead of editing package.json beforehand, so a failed
// or interrupted `npm pack` cannot leave the working tree modified.
//
//   node scripts/release/prune-dependencies.mjs   runs as the postpack script
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { create, extract } from 'tar';

/** Libraries that the project is required to use. They remain in "dependencies" even if they are bundled. */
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
    const manifestPath = join(cwd, 'package/package.json');
    const manifest = JSON.parse(readFileSync(manifestPath, 'utf8'));
    const typeEntries = Object.values(manifest.exports).flatMap(({ types }) =>
      types ? join(cwd, 'package', types) : [],
    );
    const imports = [...(await findCodeImports(builtFiles)), ...findTypeImports(typeEntries)];
    const needed = new Set([...REQUIRED_PACKAGES, ...imports.map(toPackageName)]);
    manifest.dependencies = Object.fromEntries(
      Object.entries(manifest.dependencies).filter(([name]) => needed.has(name)),
    );
    writeFileSync(manifestPath, `${JSON.stringify(manifest, undefined, 2)}\n`);
    // Use the same fixed timestamp as npm, so that the tarball is reproducible.
    const mtime = new Date('1985-10-26T08:15:00Z');
    await create({ file: tarball, cwd, gzip: { level: 9 }, portable: true, mtime }, paths);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/**
 * Returns the import specifiers in the JavaScript files among `files`.
 *
 * @param {string[]} files
 */
async function findCodeImports(files) {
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
  return Object.values(metafile.inputs).flatMap(({ imports }) => imports.map(({ path }) => path));
}

/**
 * Returns the packages imported by the type declarations that are reachable from `entries`. The compiler also emits
 * declarations for internal modules, but users never load those, so their imports are ignored.
 *
 * @param {string[]} entries
 */
function findTypeImports(entries) {
  const files = new Set(entries);
  const specifiers = [];
  for (const file of files) {
    // The file can be missing if the package was packed without types, or if the import was matched inside a comment.
    if (!existsSync(file)) continue;
    // Find imports with a regular expression, because esbuild discards type-only imports.
    for (const specifier of readFileSync(file, 'utf8').match(/(?<=\b(?:from |import[ (])['"])[^'"]+/g) ?? []) {
      if (specifier.startsWith('.')) files.add(join(dirname(file), specifier.replace(/\.js$/, '.d.ts')));
      else specifiers.push(specifier);
    }
  }
  return specifiers;
}

/** @param {string} specifier */
function toPackageName(specifier) {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}

const isMain = realpathSync(process.argv[1] ?? '.') === fileURLToPath(import.meta.url);
if (isMain && process.env['npm_config_dry_run'] !== 'true') {
  const { INIT_CWD = '.', npm_config_pack_destination = '.', npm_package_name, npm_package_version } = process.env;
  await pruneDependencies(
    resolve(INIT_CWD, npm_config_pack_destination, `${npm_package_name}-${npm_package_version}.tgz`),
  );
  console.error('Removed the bundled dependencies from the tarball. The checksums that npm prints predate this step.');
}
