// VitePress sends the functions below to the browser as text, so they can use nothing outside themselves.

/**
 * Splits a text into words, and also keeps names such as `apply.force` and `--dry-run` whole. A name gets a leading
 * `=`, or the word "helm" would match every key that starts with it. A verb of two words, such as "roll back",
 * also gives its noun.
 */
function tokenize(text: string): string[] {
  const words = text.match(/[\p{L}\d]+/gu) ?? [];
  const names = text.match(/--\w[\w-]*|[a-z\d]+([./_-]\w+)+/gi) ?? [];
  const verbs = text.matchAll(/\b(roll|back|log|set)(?:s|ed|ing)? (back|out|up|in)\b/gi);
  const nouns = [...verbs].map(([, verb, particle]) => `${verb}${particle}`);
  return [...words, ...nouns, ...names.map((name) => `=${name}`)];
}

/**
 * Reduces a word to its stem, so that "deletion" finds "deleted". The index also gets the whole word, which a
 * half-typed one needs, and the stem of what users of other tools call it.
 * @param field Absent for the words of a query.
 */
function processTerm(term: string, field?: string): string[] {
  // Any question has these words, and "how do I" would outweigh its subject.
  const filler =
    /^(an?|and|are|as|be|by|can|do|does|for|from|how|i|in|into|is|it|my|of|on|or|our|that|the|to|we|what|when|why|with)$/;
  const synonyms = new Map([
    ["applic", "app"],
    ["folder", "director"],
    ["object", "resourc"],
    ["repositor", "repo"],
    ["several", "multipl"],
  ]);
  const word = term.toLowerCase();
  if (filler.test(word)) return [];
  const stem = word
    .replace(/(?<=..)(ies|ied|(?<=if)ications?)$/, "y")
    .replace(/(?<=..[^su])s$/, "")
    .replace(/(?<=.{4})(at(e|ed|ing|ion|ic|ically)|ion|ure|ally|y)$|(?<=.{3})(e|ed|ing)$/, "")
    .replace(/(?<=..)([gnpt])\1$/, "$1");
  return field === undefined ? [stem] : [...new Set([stem, word, synonyms.get(stem) ?? stem])];
}

/** Ranks the guides first, except for a key, flag or code. A long table has some words of every question. */
function boostDocument(address: string, term: string): number {
  if (/CHANGELOG|\/development\/|\/docs\/#/.test(address)) return 0.3;
  if (term.startsWith("=")) return 2;
  return /\/(reference\/|glossary)/.test(address) ? 0.65 : 1;
}

/** Forgives one typo in a long word. Short words and names are too much alike. */
function fuzzy(term: string): number {
  return term.length > 5 && !term.startsWith("=") ? 1 : 0;
}

export const SEARCH = {
  detailedView: true,
  miniSearch: {
    options: { tokenize, processTerm },
    searchOptions: { boostDocument, fuzzy, weights: { fuzzy: 0.1, prefix: 0.1 } },
  },
};
