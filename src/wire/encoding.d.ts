// Declares TextDecoder and TextEncoder. Every runtime provides them, but TypeScript declares them only in libraries
// that also include DOM or Node.js globals, which the codec must not use.
declare class TextDecoder {
  constructor(label?: string, options?: { fatal?: boolean; ignoreBOM?: boolean });
  decode(input?: Uint8Array, options?: { stream?: boolean }): string;
}
declare class TextEncoder {
  encode(input?: string): Uint8Array;
  encodeInto(source: string, destination: Uint8Array): { read: number; written: number };
}
