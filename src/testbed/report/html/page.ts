// Building blocks for self-contained HTML reports: the page layout, key figures, status badges and tables.
//
// A page has a header, a lead with the outcome and the key figures, a table of contents, and a grid of cards.

import { escapeMarkup } from '../../../text/escape.js';
import type { Outcome } from '../../checker/result.js';
import type { Scenario } from '../../scenario/scenario.js';
import { STYLE } from './style.js';

/** A card on a page. `caption` and `content` are HTML, whereas `heading` is plain text. */
export interface Section {
  readonly heading: string;
  readonly content: string;
  readonly caption?: string;
  /** Whether the card may share its row with another card. */
  readonly isHalf?: boolean;
}

interface Page {
  /** The kind of report, for example `Run report`. */
  readonly kind: string;
  readonly title: string;
  readonly outcome?: Outcome | undefined;
  /** Plain text below the title. */
  readonly subtitle?: string;
  /** HTML that precedes the cards, usually notices and key figures. */
  readonly lead: string;
  /** Undefined sections are skipped. */
  readonly sections: readonly (Section | undefined)[];
  /** Plain text below the cards. */
  readonly footnote?: string;
  /** The version and command line with which the report can be reproduced. */
  readonly provenance?: string;
}

/** The footnote of the pages that show the figures of runs. */
export const FIGURES_FOOTNOTE = 'See docs/reference/figures.md for the definition of each figure.';

/** Pages with fewer sections than this have no table of contents. */
const MIN_LISTED_SECTIONS = 4;

/** Renders an HTML page that loads no external resources. */
export function htmlPage({ kind, title, outcome, subtitle = '', lead, sections, footnote, provenance }: Page): string {
  const cards = withIds(sections.filter((section) => section !== undefined));
  const links = cards.map(({ id, heading }) => `<li><a href="#${id}">${escapeMarkup(heading)}</a></li>`).join('');
  const contents = `<nav aria-label="Contents"><p>Contents</p><ul>${links}</ul></nav>`;
  const note = footnote === undefined ? '' : `<p class="quiet">${escapeMarkup(footnote)}</p>`;
  const footer = provenance === undefined ? '' : `<p class="quiet"><code>${escapeMarkup(provenance)}</code></p>`;
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>${escapeMarkup(title)}</title><style>${STYLE}</style></head>
<body><header><div><p class="quiet">Peerster · ${kind}</p>
<div class="title"><h1>${escapeMarkup(title)}</h1>${outcome === undefined ? '' : badge(outcome)}</div>
<p class="quiet">${escapeMarkup(subtitle)}</p></div></header>
<main class="layout"><div class="lead">${lead}</div>
${cards.length < MIN_LISTED_SECTIONS ? '' : contents}
<div class="cards">${cards.map(sectionMarkup).join('\n')}${note}${footer}</div></main>
</body></html>
`;
}

/** Derives a unique fragment identifier from the heading of each section. */
function withIds(sections: readonly Section[]): (Section & { readonly id: string })[] {
  const taken = new Set<string>();
  return sections.map((section) => {
    let id = section.heading.toLowerCase().replace(/[^a-z\d]+/g, '-');
    while (taken.has(id)) id += '-';
    taken.add(id);
    return { ...section, id };
  });
}

function sectionMarkup({ id, heading, content, caption, isHalf }: Section & { readonly id: string }): string {
  const intro = `<h2>${escapeMarkup(heading)}</h2>${caption ? `<p class="quiet">${caption}</p>` : ''}`;
  return `<section id="${id}"${isHalf === true ? ' class="half"' : ''}>${intro}\n${content}</section>`;
}

/** The CSS class that sets the colors and the icon of each outcome. */
const TONES = { PASS: 'passed', FAIL: 'failed', INVALID: 'warning' } as const;

/** Renders an outcome as a badge with an icon and a word. */
export function badge(outcome: Outcome, text: string = outcome): string {
  return `<span class="badge ${TONES[outcome]}">${escapeMarkup(text)}</span>`;
}

/** Renders a highlighted statement, followed by a list of details. All arguments are plain text. */
export function notice(outcome: Outcome, statement: string, details: readonly string[] = []): string {
  const list =
    details.length === 0 ? '' : `<ul>${details.map((each) => `<li>${escapeMarkup(each)}</li>`).join('')}</ul>`;
  return `<div class="notice ${TONES[outcome]}"><p class="outcome">${escapeMarkup(statement)}</p>${list}</div>`;
}

/** A command line that repeats a failed run. */
export interface Reproduction {
  /** Plain text that introduces the command, for example `to reproduce the first failure, run`. */
  readonly instruction: string;
  readonly command: string;
}

/** Renders a command that a single click selects. Returns an empty string if there is no command. */
export function reproductionMarkup(reproduction: Reproduction | undefined): string {
  if (reproduction === undefined) return '';
  const { instruction, command } = reproduction;
  return `<div class="reproduction"><p>${escapeMarkup(instruction)}:</p><pre>${escapeMarkup(command)}</pre></div>`;
}

/** A number at the top of a page. `value` is HTML, whereas `name` and `note` are plain text. */
export type KeyFigure = readonly [name: string, value: string, note?: string];

export function keyFigures(figures: readonly KeyFigure[]): string {
  const tiles = figures.map(([name, value, note]) => {
    const remark = note === undefined ? '' : `<dd class="quiet">${escapeMarkup(note)}</dd>`;
    return `<div><dt>${escapeMarkup(name)}</dt><dd class="value">${value}</dd>${remark}</div>`;
  });
  return `<dl class="figures">${tiles.join('')}</dl>`;
}

/** A table cell: either plain text or HTML. */
type Cell = string | { readonly markup: string };

/** Renders a table. `bounds` is an optional highlighted last row that contains lower bounds. */
export function htmlTable(
  headers: readonly string[],
  rows: readonly (readonly Cell[])[],
  bounds?: readonly string[],
): string {
  const cells = (row: readonly Cell[]): string =>
    row.map((cell) => `<td>${typeof cell === 'string' ? escapeMarkup(cell) : cell.markup}</td>`).join('');
  const head = `<tr>${headers.map((text) => `<th scope="col">${escapeMarkup(text)}</th>`).join('')}</tr>`;
  const last = bounds === undefined ? '' : `<tr class="bound">${cells(bounds)}</tr>`;
  const body = rows.map((row) => `<tr>${cells(row)}</tr>`).join('') + last;
  return `<div class="scroll" tabindex="0"><table><thead>${head}</thead><tbody>${body}</tbody></table></div>`;
}

/** Renders the HTML report for a scenario whose external programs failed to build or start. */
export function startupFailurePage({ name }: Scenario, reason: string, reproduction?: Reproduction): string {
  return htmlPage({
    kind: 'Run report',
    title: name,
    outcome: 'FAIL',
    lead: notice('FAIL', 'FAIL: the nodes could not be built or started.') + reproductionMarkup(reproduction),
    sections: [{ heading: 'Error', content: `<pre>${escapeMarkup(reason)}</pre>` }],
  });
}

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
  return `<div class="class">${field}<div class="scroll" tabindex="0"><table><thead><tr>${head}</tr></thead><tbody>${body.join('')}</tbody></table></div></div><script>{${SCRIPT}}</script>`;
}

function alignmentAttribute(isText: boolean | undefined): string {
  return isText === true ? ' class="text"' : '';
}

/**
 * Inline script that sorts and filters the preceding table. Any button with a `data-filter` attribute sets the filter.
 * A page may have several tables, so each copy of the script must be enclosed in its own block.
 */
const SCRIPT = `
const [table, field, shown] = ['table', 'input', '[role=status]'].map((each) => document.currentScript.previousElementSibling.querySelector(each));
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
