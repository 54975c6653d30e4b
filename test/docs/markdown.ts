// Reads the headings and anchors of Markdown pages.

export const withoutCodeBlocks = (page: string) => page.replaceAll(/^ *(```|~~~).*?^ *\1$/gms, '');

export function headingsOf(page: string): readonly string[] {
  return [...withoutCodeBlocks(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) => heading);
}

/** Returns the explicit anchors of a page and those that GitHub derives from its headings. */
export function anchorsOf(page: string): readonly string[] {
  const slugs = headingsOf(page).map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return [...slugs, ...[...page.matchAll(/<a id="([^"]+)">/g)].map(([, id = '']) => id)];
}
