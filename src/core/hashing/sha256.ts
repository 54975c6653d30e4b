// Portable SHA-256 for code that also runs in the browser, such as the emulator. Nodes on real sockets use the faster
// native implementation in src/system/sha256.ts.
export { sha256 } from '@noble/hashes/sha2.js';
