// Helpers that read positions and text from rendered charts.
import { DOMParser } from 'linkedom';
import { SaxesParser } from 'saxes';

interface ChartElement {
  readonly parentElement: ChartElement | null;
  readonly textContent: string;
  getAttribute(name: string): string | null;
}

function select(markup: string, selector: string): ChartElement[] {
  return Array.from(new DOMParser().parseFromString(markup, 'text/html').querySelectorAll(selector));
}

/** Returns the text of each matching element, except for empty elements. */
export function textsOf(markup: string, selector: string): string[] {
  return select(markup, selector)
    .map(({ textContent }) => textContent)
    .filter((text) => text !== '');
}

/** Returns the position of each matching element in pixels, including the offset of its group. */
export function positionsOf(markup: string, selector: string): { x: number; y: number }[] {
  return select(markup, selector).map((element) => {
    const [own, group] = [translationOf(element), translationOf(element.parentElement)];
    const [cx, cy] = [Number(element.getAttribute('cx')), Number(element.getAttribute('cy'))];
    return { x: cx + own.x + group.x, y: cy + own.y + group.y };
  });
}

function translationOf(element: ChartElement | null): { x: number; y: number } {
  const [, x = 0, y = 0] = /translate\(([^,]+),([^)]+)\)/.exec(element?.getAttribute('transform') ?? '') ?? [];
  return { x: Number(x), y: Number(y) };
}

/** Throws if the markup is not well-formed XML. */
export function assertWellFormed(markup: string): void {
  new SaxesParser().write(markup).close();
}
