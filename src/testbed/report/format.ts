import { formatNumber } from '../../core/format.js';

/** A measured value. Infinity stands for what was never reached, NaN for what is not known. `unit`: with a blank before it where it needs one. */
export function formatValue(value: number, unit = ''): string {
  if (Number.isNaN(value)) return 'unknown';
  return Number.isFinite(value) ? `${formatNumber(value)}${unit}` : 'never';
}

const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** A text for an element or an attribute of HTML, SVG and XML. Control characters, which XML does not allow, are left out. */
export function escapeMarkup(text: string): string {
  return text.replace(/[&<>"]/g, (character) => ESCAPES[character] as string).replace(/[^\P{Cc}\t\n\r]/gu, '');
}

/** A coordinate in pixels, to a tenth. */
export function coordinate(value: number): string {
  return String(Math.round(value * 10) / 10);
}

export function svgPicture(width: number, height: number, about: string, content: string): string {
  return `<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${escapeMarkup(about)}">${content}</svg>`;
}
