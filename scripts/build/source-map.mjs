import { decode, encode } from '@jridgewell/sourcemap-codec';

/** Number of lines of generated code that each section of the index map covers. */
const SECTION_LINES = 50;

/**
 * Converts a source map to an index map (ECMA-426) whose sections can be decoded independently. Decoding the whole map
 * of the program would block a node for about half a second when it first logs a stack trace.
 *
 * @param {string} json A regular source map.
 * @returns {string} The index map, without symbol names.
 */
export function toIndexMap(json) {
  const { sources, mappings } = JSON.parse(json);
  const lines = decode(mappings);
  const sections = [];
  for (let line = 0; line < lines.length; line += SECTION_LINES) {
    sections.push({
      offset: { line, column: 0 },
      map: createSectionMap(lines.slice(line, line + SECTION_LINES), sources),
    });
  }
  return JSON.stringify({ version: 3, sections });
}

/**
 * @param {import('@jridgewell/sourcemap-codec').SourceMapMappings} lines
 * @param {string[]} sources
 */
function createSectionMap(lines, sources) {
  /**
   * Maps an index into the full map's `sources` to the corresponding index in this section.
   *
   * @type {Map<number, number>}
   */
  const indexes = new Map();
  for (const segments of lines) {
    for (const segment of segments) {
      if (segment.length === 1) continue;
      if (segment.length === 5) segment.pop();
      const index = indexes.get(segment[1]) ?? indexes.size;
      indexes.set(segment[1], index);
      segment[1] = index;
    }
  }
  return {
    version: 3,
    sources: [...indexes.keys()].map((index) => sources[index]),
    names: [],
    mappings: encode(lines),
  };
}
