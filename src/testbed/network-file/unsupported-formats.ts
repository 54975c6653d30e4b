// Recognizes well-known graph and trace formats that Peerster does not read, so that the error can name them.

import { invalidRequest, type PeersterError } from '../../core/protocol/errors.js';

/** Number of leading characters that are examined to detect a file format. */
export const FORMAT_DETECTION_LENGTH = 4_096;

const SUPPORTED_GRAPH_FORMATS = 'GraphML, GML, an edge list or an adjacency list';

/** A pattern that matches near the start of a file, and the name of the file's format. */
type FormatSignature = readonly [pattern: RegExp, name: string];

const GRAPH_FORMATS: readonly FormatSignature[] = [
  [/^\s*(?:strict\s+)?(?:di)?graph\b[^[\]\n]*\{/im, 'DOT'],
  [/^\s*[{[]/, 'JSON'],
  [/:[ \t]*\n\s*- /, 'YAML'],
  [/^[ \t]*\*(?:vertices|network)/im, 'Pajek'],
  [/^\s*%%MatrixMarket/i, 'Matrix Market'],
  [/^p (?:edge|col|sp) \d/m, 'DIMACS'],
  [/<gexf\b/, 'GEXF'],
  [/^\s*LEDA\.GRAPH/, 'LEDA'],
  [/^>>(?:graph|sparse)6<</, 'graph6'],
  [/^(?:#.*\n)*\S+ \d+\n\S+ \{/, 'multiline adjacency list'],
  [/^\s*nodedef\s*>/i, 'GDF'],
  [/^\s*dl\s+n\s*=/i, 'DL'],
  [/^(?:\d+(?: \D.*)?\n)+#\n\d+ \d/, 'TGF'],
  [
    /^# \S+\n(?:[^\s\d#,;][^\s,;]*(?: [\d.]+)?(?:\n|$))+(?:# |$)|^# \d+\n[\d\s.]+# \S+\n/,
    'LGL (if the lines that start with # are comments, remove them)',
  ],
];

const TRACE_FORMATS: readonly FormatSignature[] = [
  [/^\s*</, 'XML'],
  [/^\s*[{[]/, 'JSON'],
];

/** Throws INVALID_REQUEST if the text starts with the signature of an unsupported graph format. */
export function checkGraphFormat(text: string): void {
  checkSignatures(text, GRAPH_FORMATS, SUPPORTED_GRAPH_FORMATS);
}

/** Throws INVALID_REQUEST if the text starts with the signature of a format other than a table with this header. */
export function checkTraceFormat(text: string, header: string): void {
  checkSignatures(text, TRACE_FORMATS, `the columns "${header}"`);
}

function checkSignatures(text: string, signatures: readonly FormatSignature[], supported: string): void {
  const head = text.slice(0, FORMAT_DETECTION_LENGTH).replaceAll(/\r\n?/g, '\n');
  if (/^[\d.]+ CONN \S+ \S+ (?:up|down)$/m.test(head))
    throw invalidRequest('this is a contact trace of the ONE simulator; use it as "mobility: { contacts: FILE }"');
  for (const [pattern, name] of signatures) if (pattern.test(head)) throw unsupportedFormatError(name, supported);
}

function unsupportedFormatError(name: string, supported: string): PeersterError {
  return invalidRequest(`unsupported file format: ${name}; convert the file to ${supported}`);
}
