/** Decodes a percent-encoded name from a header or a URL. Returns malformed input unchanged. */
export function decodePercentEncoding(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
