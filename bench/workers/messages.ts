// Generates the numbered messages that the benchmarks use.

/** Payload size of every benchmark message. */
const MESSAGE_BYTES = 100;

/** Returns the unique 100-byte payload of the message with the given index. */
export function createPayload(messageIndex: number): string {
  return `message ${messageIndex} `.padEnd(MESSAGE_BYTES, 'x');
}
