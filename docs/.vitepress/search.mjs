// Options for the local search. VitePress sends these functions to the browser as source text, so each one must be
// self-contained.

/** Splits a text into words, but keeps identifiers such as `add_peer` whole. */
function tokenize(text) {
  return text.match(/[\p{L}\p{N}_]+/gu) ?? [];
}

/** Drops the filler words of a question and strips common suffixes, so that "partitions" matches "partitioned". */
function processTerm(term) {
  const word = term.toLowerCase();
  if (/^(a|an|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|the|to|what|which|why|with)$/.test(word)) return null;
  return word.replace(/(?<=.{3}[^s])s$/, '').replace(/(?<=.{4})(ing|ed|ion|e)$/, '');
}

/** Ranks the task pages first. The generated references mention almost every term, often in a heading. */
function boostDocument(id) {
  if (/\/reference\/(\w+-client|vectors)\./.test(id)) return 0.15;
  if (/\/(design|studies)\/|\/reference\/(api|cli)[./]/.test(id)) return 0.3;
  if (/\/(reference|write-a-node)\/|\/epfl-course/.test(id)) return 0.6;
  return 1;
}

export const search = {
  provider: 'local',
  options: {
    detailedView: true,
    miniSearch: {
      options: { tokenize, processTerm },
      searchOptions: {
        boostDocument,
        prefix: (term) => term.length > 2,
        fuzzy: (term) => (term.length > 5 ? 0.15 : false),
      },
    },
  },
};
