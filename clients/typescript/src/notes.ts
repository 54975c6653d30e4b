// Shows the notes of a response, which report input that has no effect or messages that may be lost.

export function warnAbout(notes: readonly string[]): void {
  for (const note of notes) console.warn(`peerster: ${note}`);
}
