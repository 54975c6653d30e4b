// Building blocks for self-contained HTML reports: the page layout, tables and the style sheet.
import type { Scenario } from '../../scenario/scenario.js';
import { THEME_STYLE } from '../charts/theme.js';
import { escapeMarkup } from '../format.js';

/** A section of a page. `caption` and `content` are HTML, whereas `heading` is plain text. */
export interface Section {
  readonly heading: string;
  readonly content: string;
  readonly caption?: string;
}

/** Renders an HTML page that loads no external resources. Undefined sections are skipped. */
export function htmlPage(title: string, lead: string, sections: readonly (Section | undefined)[]): string {
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>${escapeMarkup(title)}</title><style>${STYLE}</style></head>
<body><h1>${escapeMarkup(title)}</h1>
${lead}
${sections
  .filter((section) => section !== undefined)
  .map(sectionMarkup)
  .join('\n')}
</body></html>
`;
}

function sectionMarkup({ heading, content, caption }: Section): string {
  return `<section><h2>${escapeMarkup(heading)}</h2>${caption === undefined ? '' : `<p class="quiet">${caption}</p>`}\n${content}</section>`;
}

/** Renders the version and command line with which a report can be reproduced. */
export function provenanceMarkup(provenance: string): string {
  return `<p class="quiet"><code>${escapeMarkup(provenance)}</code></p>`;
}

/** Renders a table of plain-text cells. `bounds` is an optional highlighted last row that contains lower bounds. */
export function htmlTable(
  headers: readonly string[],
  rows: readonly (readonly string[])[],
  bounds?: readonly string[],
): string {
  const cells = (texts: readonly string[]): string => texts.map((text) => `<td>${escapeMarkup(text)}</td>`).join('');
  const head = `<tr>${headers.map((text) => `<th scope="col">${escapeMarkup(text)}</th>`).join('')}</tr>`;
  const last = bounds === undefined ? '' : `<tr class="bound">${cells(bounds)}</tr>`;
  const body = rows.map((row) => `<tr>${cells(row)}</tr>`).join('') + last;
  return `<div class="scroll" tabindex="0"><table><thead>${head}</thead><tbody>${body}</tbody></table></div>`;
}

/** Renders the HTML report for a scenario whose external programs failed to build or start. */
export function startupFailurePage({ name }: Scenario, reason: string): string {
  return htmlPage(`${name}: FAIL`, `<pre>${escapeMarkup(reason)}</pre>`, []);
}

/** Style sheet for reports and their charts. It supports light and dark color schemes and printing. */
const STYLE = `
${THEME_STYLE}
body{background:var(--ground);color:var(--text);font:15px/1.5 system-ui,sans-serif;max-width:780px;margin:2rem auto;padding:0 1rem}
h1{font-size:1.5rem;margin:0}h2{font-size:1.1rem;margin:2.2rem 0 .3rem}p{margin:.3rem 0}
.quiet,figcaption{color:var(--quiet);font-size:.9rem}
.outcome{font-weight:600}.passed{color:var(--good)}.failed{color:var(--bad)}
table{border-collapse:collapse;width:100%;font-variant-numeric:tabular-nums}
th,td{text-align:right;padding:.25rem .6rem;border-bottom:1px solid var(--line)}th{font-weight:600}
th:first-child,td:first-child{text-align:left;padding-left:0}tr.bound td,td.bound{color:var(--warm)}
figure{margin:.6rem 0}svg{width:100%;height:auto;font:12px system-ui,sans-serif}
.scroll{overflow-x:auto}code{font-size:.85rem;overflow-wrap:anywhere}pre{font-size:.85rem;overflow-x:auto}
.tick{fill:var(--quiet)}.ring{stroke:var(--line);fill:none}.link{stroke:var(--quiet);opacity:.35;fill:none}
.node{fill:color-mix(in srgb,var(--ink) var(--age),var(--late));stroke:var(--ink);stroke-width:.5}
.source{fill:var(--warm)}.missed{fill:none;stroke:var(--bad);stroke-width:2}
.symbol{white-space:nowrap;margin-right:1em}.symbol svg{width:.95em;height:.95em;margin-right:.35em;vertical-align:-.1em}
.key{white-space:nowrap}.key::before{content:"";display:inline-block;width:1.4em;height:.25em;margin-right:.4em;vertical-align:middle;background:var(--series)}
.amount{display:block;height:.35em;min-width:1px;margin:.15em 0 .1em auto;border-radius:2px;background:var(--series)}
.beside figure{margin:0}.best{font-weight:600}td:has(.amount){white-space:nowrap}.best::before{content:"✓ ";color:var(--good)}td .quiet{display:block}
.beside{display:grid;grid-template-columns:repeat(auto-fill,minmax(min(20rem,100%),1fr));gap:1rem}
.words :is(th,td){text-align:left;vertical-align:top}.words td:not(:last-child){white-space:nowrap}
h3{font-size:1rem;margin:1.6rem 0 .2rem}.total{font-size:1.5rem;font-weight:600}.warning{border-left:.25rem solid var(--warm);padding-left:.7rem}
pre.command,details pre{white-space:pre-wrap;overflow-wrap:anywhere}pre.command{background:var(--late);padding:.5rem .7rem;border-radius:4px}
body:has(.class){max-width:1200px}body:has(.class) figure{max-width:780px}
.class :is(th,td).text{text-align:left}.class td.text{min-width:8rem}.class tr[hidden]{display:none}.class thead th{position:sticky;top:0;background:var(--ground)}
.scroll .class td.text{min-width:0}
.window{max-height:21rem;overflow:auto}.words .amount{margin-left:0}
button{font:inherit;color:inherit;background:none;border:0;padding:0;cursor:pointer;text-align:inherit}button:hover{text-decoration:underline}
[aria-sort=ascending] button::after{content:" ↑"}[aria-sort=descending] button::after{content:" ↓"}a{color:var(--ink)}
input{font:inherit;color:inherit;background:none;border:1px solid var(--quiet);border-radius:4px;padding:.25rem .5rem;width:min(24rem,100%)}
@media print{body{margin:0;max-width:none}h2{break-after:avoid}figure{break-inside:avoid}}
`;

/** A cell of a sortable table. */
interface SortableCell {
  readonly text: string;
  /** Numeric sort key. If omitted, the cell is sorted by its text. */
  readonly value?: number;
  /** HTML to display instead of `text`. */
  readonly markup?: string;
}

export interface SortableRow {
  readonly cells: readonly SortableCell[];
  /** Additional words that the filter matches, besides the text of the cells. */
  readonly keywords: string;
}

interface Column {
  readonly name: string;
  /** Whether the column is left-aligned text. By default, columns are right-aligned numbers. */
  readonly isText?: boolean;
}

/** Renders a table with a filter field. Clicking a heading sorts by that column; clicking again reverses the order. */
export function sortableTable(columns: readonly Column[], rows: readonly SortableRow[]): string {
  const head = columns
    .map(
      ({ name, isText }) => `<th scope="col"${alignmentAttribute(isText)}><button>${escapeMarkup(name)}</button></th>`,
    )
    .join('');
  const body = rows.map(({ cells, keywords }) => {
    const markup = cells.map(({ text, value, markup: own = escapeMarkup(text) }, at) => {
      const sortedBy = value === undefined ? '' : ` data-value="${value}"`;
      return `<td${alignmentAttribute(columns[at]?.isText)}${sortedBy}>${own}</td>`;
    });
    return `<tr data-keywords="${escapeMarkup(keywords)}">${markup.join('')}</tr>`;
  });
  const field = `<p><input type="search" placeholder="Filter…" aria-label="Filter rows by keyword"> <span class="quiet" role="status"></span></p>`;
  return `<div class="class">${field}<table><thead><tr>${head}</tr></thead><tbody>${body.join('')}</tbody></table></div><script>${SCRIPT}</script>`;
}

function alignmentAttribute(isText: boolean | undefined): string {
  return isText === true ? ' class="text"' : '';
}

/** Inline script that sorts and filters the table. Any button with a `data-filter` attribute sets the filter. */
const SCRIPT = `
const [table, field, shown] = ['.class table', '.class input', '.class [role=status]'].map((each) => document.querySelector(each));
const [body] = table.tBodies, heads = [...table.tHead.rows[0].cells];
const collator = new Intl.Collator(undefined, { numeric: true });
const compareCells = ({ dataset, textContent }, other) =>
  dataset.value === undefined ? collator.compare(textContent, other.textContent) : dataset.value - other.dataset.value;
heads.forEach((head, column) => head.firstChild.addEventListener('click', () => {
  const direction = head.ariaSort === 'ascending' ? 'descending' : 'ascending';
  for (const each of heads) each.ariaSort = each === head ? direction : null;
  const sign = direction === 'ascending' ? 1 : -1;
  body.append(...[...body.rows].sort((one, other) => sign * compareCells(one.cells[column], other.cells[column])));
}));
const filter = () => {
  const words = field.value.toLowerCase().split(/\\s+/).filter(Boolean);
  for (const row of body.rows) {
    const text = (row.textContent + ' ' + row.dataset.keywords).toLowerCase();
    row.hidden = !words.every((word) => text.includes(word));
  }
  const count = [...body.rows].filter((row) => !row.hidden).length;
  shown.textContent = words.length === 0 ? '' : count + ' of ' + body.rows.length;
};
field.addEventListener('input', filter);
for (const button of document.querySelectorAll('[data-filter]')) button.addEventListener('click', () => {
  field.value = button.dataset.filter;
  filter();
  field.scrollIntoView({ block: 'center' });
});
`;
