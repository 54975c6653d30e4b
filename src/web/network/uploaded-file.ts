// Generates the network file for a graph or a trace that the user uploads on its own. The server reads the upload, so
// this file only proposes its kind, and the user can choose another kind.

export interface UploadedFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

type FileKind = 'Graph' | 'Movement' | 'Contacts';

/** Number of leading bytes from which the kind is proposed. */
const HEAD_BYTES = 4_096;
/** Matches a time, a node and two numbers, with which the rows of the ONE's format and of BonnMotion start. */
const MOVEMENT_ROW = /^[\d.]+[\s,;]+[^\s,;]+(?:[\s,;]+-?[\d.]+){2}/;

/** Returns a network file for each kind that the upload may have. The link delays make packets visible. */
export function networkFilesFor({ name, bytes }: UploadedFile): Record<FileKind, string> {
  const path = JSON.stringify(name);
  const hasDelays = /delay|latency/i.test(new TextDecoder().decode(bytes));
  return {
    Graph: `topology: { file: ${path} }\n${hasDelays ? '' : 'links: { delay: 100-300 ms }\n'}`,
    Movement: `mobility:\n  range: 100  # radio range\n  move: { positions: ${path} }\nlinks: { delay: 20-30 ms }\n`,
    Contacts: `mobility: { contacts: ${path} }\nlinks: { delay: 20-30 ms }\n`,
  };
}

/** Proposes a kind from the signature of a well-known format, the names in a header, or the shape of the rows. */
export function guessKind({ bytes }: UploadedFile): FileKind {
  const head = new TextDecoder().decode(bytes.subarray(0, HEAD_BYTES));
  if (/<fcd-export|<timestep |\$node_\(/.test(head)) return 'Movement';
  if (/^\s*(?:<|graph\s*\[)/im.test(head)) return 'Graph';
  const lines = head.match(/^[^#\s].*/gm)?.slice(0, 10) ?? [];
  const hasHeader = (...columns: RegExp[]): boolean =>
    lines.some((line) => columns.every((column) => column.test(line.replaceAll('_', ' '))));
  if (hasHeader(/\b(?:time|t\b)/i, /\bx\b/i, /\by\b/i)) return 'Movement';
  const isContactTable = hasHeader(/\b(?:start|begin)/i, /\b(?:end|stop)/i) || hasHeader(/\btime/i, /\bnode ?1\b/i);
  if (isContactTable || /^\S+\s+CONN\s/m.test(head)) return 'Contacts';
  return lines.length > 0 && lines.every((line) => MOVEMENT_ROW.test(line)) ? 'Movement' : 'Graph';
}
