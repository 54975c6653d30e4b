// Generates the TypeScript client reference with TypeDoc, which is installed in docs/.
import { readFileSync } from 'node:fs';
import { runOrThrow } from '../../lib/run.mjs';
import { editProse, joinSections } from './markdown.mjs';

const OUTPUT = '.cache/typedoc';
/** Maps each file that TypeDoc writes to the title of its section. */
const MODULES = {
  'index.md': '`peerster/client`',
  'index.Namespace.faults.md': '`faults`',
  'testing.md': '`peerster/testing`',
  'testing.vitest.md': '`peerster/vitest`',
};

export async function typescriptReference() {
  await runOrThrow('docs/node_modules/.bin/typedoc', ['--options', 'docs/typedoc.json', '--out', OUTPUT]);
  return joinSections(Object.keys(MODULES).map(documentModule));
}

function documentModule(file) {
  // All modules share one page, so prefix each anchor with the module name to keep it unique.
  const anchor = (target, id) => `${target.replace(/\.md$/, '')}.${id}`;
  const body = editProse(readFileSync(`${OUTPUT}/${file}`, 'utf8'), (text) =>
    text
      .replace(/^## Namespaces\n\n(- .*\n)+/m, '')
      .replace(/^(## .*|\*\*\*|#### (Methods|Accessors|Constructors))$/gm, '')
      .replace(
        /^#+ (Parameters|Type Parameters|Returns|Throws|Examples?|Overrides|Inherited from|\w+ Signature)$/gm,
        '**$1**',
      )
      .replace(/^##### /gm, '#### ')
      .replace(/<a id="(.*?)">/g, (_, id) => `<a id="${anchor(file, id)}">`)
      .replace(/\]\(([\w.]+\.md)?#(.*?)\)/g, (_, target = file, id) => `](#${anchor(target, id)})`),
  );
  return `## ${MODULES[file]}\n\n${body}`;
}
