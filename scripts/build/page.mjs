// Builds the web UI as a single self-contained HTML file with inline styles and scripts.
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../..', import.meta.url));
const source = join(root, 'src/web');

/**
 * Writes the page to `out` and resolves to the esbuild metafiles. The `entry` module and the `stylesheet` are relative
 * to src/web.
 */
export async function buildPage({ entry, out, stylesheet = 'style.css', define = {} }) {
  /** @type {import('esbuild').Metafile[]} */
  const metafiles = [];
  const tokens = await bundle('../testbed/report/tokens.ts', metafiles);
  const { TOKENS_CSS } = await import(`data:text/javascript,${encodeURIComponent(tokens)}`);
  const style = TOKENS_CSS + (await bundle(stylesheet, metafiles));
  const worker = await bundle('network/graph/layout-worker.ts', metafiles);
  const frame = await bundle('strategy-editor/frame.ts', metafiles);
  const constants = {
    ...define,
    DOCS_URL: JSON.stringify(readDocsUrl()),
    LAYOUT_WORKER: JSON.stringify(worker),
    STRATEGY_FRAME: JSON.stringify(frame),
  };
  const script = (await bundle(entry, metafiles, constants)).replaceAll('</script', '<\\/script');
  // The Content Security Policy allows only scripts with these hashes. This prevents script injection through a message
  // or a file name.
  const hashes = [script, frame].map((text) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`);
  const policy = `default-src 'none'; script-src ${hashes.join(' ')}; style-src 'unsafe-inline'; connect-src 'self'; img-src data: blob:; worker-src blob:`;
  const head = `<meta http-equiv="Content-Security-Policy" content="${policy}"><style>${style}</style>`;
  const html = readFileSync(join(source, 'index.html'), 'utf8')
    .replace('<!--head-->', () => head)
    .replace('<!--script-->', () => `<script type="module">${script}</script>`);
  writeFileSync(out, html);
  return metafiles;
}

/** Returns the target of the header's Docs link, or an empty string if the header should have no such link. */
function readDocsUrl() {
  const url = process.env.PEERSTER_DOCS_URL ?? '';
  if (url === '' || (/^https?:/.test(url) && URL.canParse(url))) return url;
  throw new Error(`invalid PEERSTER_DOCS_URL value "${url}": must be an http:// or https:// URL`);
}

async function bundle(entry, metafiles, define = {}) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    metafile: true,
    entryPoints: [join(source, entry)],
    define,
    write: false,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    charset: 'utf8',
    logLevel: 'warning',
    legalComments: 'none',
    plugins: [withoutJson],
  });
  metafiles.push(metafile);
  return outputFiles[0].text;
}

/**
 * An esbuild plugin that replaces the protobuf JSON codec with stubs. The web UI uses only the binary encoding, and the
 * JSON codec would account for a tenth of the bundle.
 */
const withoutJson = {
  name: 'without-json',
  setup(bundler) {
    bundler.onLoad({ filter: /@bufbuild[\\/]protobuf[\\/]dist[\\/]esm[\\/](from|to)-json\.js$/ }, ({ path }) => {
      const names = [...readFileSync(path, 'utf8').matchAll(/^export function (\w+)/gm)].map(([, name]) => name);
      return {
        contents: `const refuse = () => { throw new Error('the protobuf JSON codec is not included in this build') };\nexport { ${names.map((name) => `refuse as ${name}`).join()} };`,
      };
    });
  },
};
