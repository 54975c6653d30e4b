// The part of a transcript that is shown with a violation.

import { describeDatagram } from '../../wire/explain-text.js';
import type { TranscriptEntry } from './harness/harness.js';
import { type Requirement } from './requirement.js';

/** A datagram in hexadecimal and as a human-readable summary. */
interface DescribedDatagram {
  readonly hex: string;
  readonly summary: string;
}

/** Evidence of a violation. If a specific packet was expected, `hex` and `summary` describe that packet. */
export interface CheckEvidence extends Partial<DescribedDatagram> {
  readonly expected: string;
  /** Description of the node's actual behavior, or an empty string if the transcript is sufficient. */
  readonly actual: string;
  /** Transcript entries that lead up to the violation, oldest first. */
  readonly entries: readonly EvidenceEntry[];
  /** For a passive requirement, a requirement whose check must run to reproduce the violation. */
  readonly observedDuring?: Requirement;
}

/**
 * A transcript entry in a report. A datagram has `peer`, `hex` and `summary`. An output line or client command has
 * `text`.
 */
export interface EvidenceEntry extends Pick<TranscriptEntry, 'at' | 'kind'>, Partial<DescribedDatagram> {
  readonly peer?: string;
  readonly text?: string;
}

/** Number of the latest transcript entries of each kind that evidence includes. A node can print millions of lines. */
const MAX_EVIDENCE_ENTRIES = 500;
const MAX_EVIDENCE_LINE_CHARS = 2_000;

/**
 * Creates the evidence for a violation from a transcript.
 *
 * @param bytes The expected datagram, if there is one.
 */
export function createEvidence(
  expected: string,
  entries: readonly TranscriptEntry[],
  bytes: Uint8Array | undefined,
  actual = '',
): CheckEvidence {
  const counts = { sent: 0, received: 0, line: 0, client: 0 };
  const latest = entries.toReversed().filter(({ kind }) => ++counts[kind] <= MAX_EVIDENCE_ENTRIES);
  const described = latest.toReversed().map((entry) => {
    const at = Math.round(entry.at);
    if ('bytes' in entry) return { at, kind: entry.kind, peer: entry.peer, ...describe(entry.bytes) };
    return { ...entry, at, text: entry.text.slice(0, MAX_EVIDENCE_LINE_CHARS) };
  });
  return { expected, ...(bytes && describe(bytes)), actual, entries: described };
}

function describe(datagram: Uint8Array): DescribedDatagram {
  return { hex: Buffer.from(datagram).toString('hex'), summary: describeDatagram(datagram) };
}
