// Formats message payloads for logs, the command line and the web UI.

/** Number of bytes of a binary payload that `formatPayload` shows. */
const PREVIEW_BYTES = 16;

/** Returns a text payload unchanged, and a printable summary of a binary payload such as `[binary, 2 bytes: 00ff]`. */
export function formatPayload(payload: string | Uint8Array): string {
  if (typeof payload === 'string') return payload;
  const hex = Array.from(payload.subarray(0, PREVIEW_BYTES), (byte) => byte.toString(16).padStart(2, '0')).join('');
  const size = payload.length === 1 ? '1 byte' : `${payload.length} bytes`;
  return `[binary, ${size}: ${hex}${payload.length > PREVIEW_BYTES ? '...' : ''}]`;
}
