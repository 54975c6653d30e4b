// Converts the output of the documentation generators to Markdown for the documentation site.

const FENCED_CODE = /^( *```.*\n[\s\S]*?^ *```$)/m;

/** Applies `edit` to all text outside fenced code blocks. */
export function editProse(markdown, edit) {
  return markdown
    .split(FENCED_CODE)
    .map((part, index) => (index % 2 === 0 ? edit(part) : part))
    .join('');
}

/** Joins the sections of a page. Links to symbols that are not documented on the page are replaced with plain text. */
export function joinSections(sections) {
  const body = sections.join('\n\n');
  const anchors = new Set([...body.matchAll(/<a id="([^"]+)">/g)].map(([, id]) => id));
  return editProse(body, (text) =>
    text.replace(/\[((?:\\.|[^[\]\\])*)\]\(#([^)]*)\)/g, (link, label, id) => (anchors.has(id) ? link : label)),
  );
}
