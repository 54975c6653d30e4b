// markdown-it plugins that adapt Markdown written for GitHub to the site's layout.

/** Inline code longer than this many characters may wrap after punctuation. */
const MAX_UNBROKEN_CODE_LENGTH = 20;
/** A table counts as prose if a cell has more than this many characters. */
const MAX_DATA_CELL_LENGTH = 50;

/** Uses a leading `<a id="…"></a>` as the ID of its heading, so that the permalink is stable if the text repeats. */
export function explicitHeadingIds(md) {
  md.core.ruler.after('block', 'explicit-heading-ids', ({ tokens }) => {
    for (const [index, token] of tokens.entries()) {
      if (token.type !== 'heading_open') continue;
      const [, id, text] = /^<a id="([^"]+)"><\/a>(.+)$/.exec(tokens[index + 1].content) ?? [];
      if (id === undefined) continue;
      token.attrSet('id', id);
      tokens[index + 1].content = text;
    }
  });
}

/** Lets long inline code wrap, and keeps Vue from evaluating `{{ }}` in it. */
export function inlineCode(md) {
  md.renderer.rules.code_inline = (tokens, index) => {
    const { content } = tokens[index];
    const parts = content.length > MAX_UNBROKEN_CODE_LENGTH ? content.split(/(?<=\w[/_.,=])(?=\w)/) : [content];
    return `<code v-pre>${parts.map(md.utils.escapeHtml).join('<wbr>')}</code>`;
  };
}

/** Labels each cell of a table of prose with its column heading. On phones, the theme stacks labeled cells. */
export function labelTableCells(md) {
  md.core.ruler.push('label-table-cells', ({ tokens }) => {
    const textAfter = (index) => tokens[index + 1].children.map(({ content }) => content).join('');
    let [labels, cells] = [[], []];
    for (const [index, token] of tokens.entries()) {
      if (token.type === 'th_open') labels.push(textAfter(index));
      if (token.type === 'td_open') cells.push({ token, text: textAfter(index) });
      if (token.type !== 'table_close') continue;
      if (cells.some(({ text }) => text.length > MAX_DATA_CELL_LENGTH))
        for (const [position, cell] of cells.entries())
          cell.token.attrs = [['data-label', labels[position % labels.length]]].concat(cell.token.attrs ?? []);
      [labels, cells] = [[], []];
    }
  });
}
