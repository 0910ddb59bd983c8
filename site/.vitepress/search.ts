// VitePress sends the functions below to the browser as text, so they can use nothing outside themselves.

/** Drops the words that any question has. Otherwise "how do I" would outweigh the subject. */
function processTerm(term: string): string | undefined {
  const word = term.toLowerCase();
  return /^(a|an|are|can|do|does|for|how|i|in|is|it|my|of|on|the|to|what|when|why|with)$/.test(word)
    ? undefined
    : word;
}

/** Ranks the manual above the changelog and the pages for contributors. */
function boostDocument(address: string): number {
  return /CHANGELOG|\/development\//.test(address) ? 0.3 : 1;
}

export const SEARCH = {
  detailedView: true,
  miniSearch: { options: { processTerm }, searchOptions: { boostDocument } },
};
