/**
 * Runs code that ends streams or sessions after the current input has been parsed. On Node.js 20, doing so from within the
 * parser can free the stream that it is working on, which corrupts the heap.
 */
export function runAfterParsing(action: () => void): void {
  setImmediate(action);
}
