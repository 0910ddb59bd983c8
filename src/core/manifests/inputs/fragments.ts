/**
 * Any part of a secret with this length counts as a match, because templates split values and
 * servers truncate what they quote.
 */
const FRAGMENT_LENGTH = 12;

/** The most slots that one fragment tries, so that colliding hashes cannot make the work quadratic. */
const PROBES_MAX = 8;

/** The lower case of İ, Σ and half a surrogate pair depends on where a fragment is cut. */
const IRREGULAR_CASE = /[\u0130\u03A3\uD800-\uDFFF]/g;

const NOT_ASCII = -1;

/** An odd number whose bits look random: 2^32 divided by the golden ratio. */
const MULTIPLIER = 0x9e_37_79_b1;

/** The factor of the first character in `hashAt`. */
const FIRST_FACTOR = hashAt("\u0001".padEnd(FRAGMENT_LENGTH, "\0"), 0);

/** The marks of prefixes have at most this many entries, so that they stay in the processor's cache. */
const PREFIXES_MAX = 2 ** 18;
/** The table of prefixes is kept sparse, because each false match in it costs several substrings. */
const PREFIXES_PER_SLOT = 64;

/**
 * The fragments of some texts, without regard to case. A hash table holds their positions, because a
 * string for each takes many times the time and memory.
 */
export class Fragments {
  /** The lower case of all texts. */
  readonly #text: string;
  /** One more than a fragment's position in `#text`. Zero marks a free slot. */
  readonly #slots: Int32Array;
  /** Turns a hash into an index of `#slots`. */
  readonly #shift: number;
  /** Marks the `prefixAt` of each fragment. Most positions of a text match none, and need no substring. */
  readonly #prefixes: Uint8Array;
  /** The fragments that are short, have an irregular case, or found no free slot. */
  readonly #strings = new Set<string>();
  readonly #lengths = new Set<number>();

  /** @param texts Each has at least three characters. */
  constructor(texts: readonly string[]) {
    // The placeholder keeps all positions as they are.
    this.#text = texts.join("").replaceAll(IRREGULAR_CASE, "?").toLowerCase();
    this.#shift = Math.clz32(Math.max(2 * this.#text.length, 255));
    this.#slots = new Int32Array(2 ** (32 - this.#shift));
    this.#prefixes = new Uint8Array(Math.min(PREFIXES_PER_SLOT * this.#slots.length, PREFIXES_MAX));
    let offset = 0;
    for (const text of texts) {
      this.#add(text, offset);
      offset += text.length;
    }
  }

  /** The number of fragments that take a string of their own. */
  get stringCount(): number {
    return this.#strings.size;
  }

  /** The length of the longest fragment at this position of a text, or zero. */
  matchLengthAt(text: string, index: number): number {
    const prefix = prefixAt(text, index);
    if (prefix !== NOT_ASCII && this.#prefixes[this.#prefixIndexOf(prefix)] === 0) return 0;
    let longest = 0;
    for (const length of this.#lengths) {
      if (length <= longest) continue;
      if (this.#has(text.slice(index, index + length).toLowerCase())) longest = length;
    }
    return longest;
  }

  #has(fragment: string): boolean {
    const slot =
      fragment.length === FRAGMENT_LENGTH
        ? this.#findSlot(fragment, 0, hashAt(fragment, 0))
        : undefined;
    return (slot !== undefined && this.#slots[slot] !== 0) || this.#strings.has(fragment);
  }

  /** @param offset The position of `text` in `#text`. */
  #add(text: string, offset: number): void {
    const length = Math.min(text.length, FRAGMENT_LENGTH);
    this.#lengths.add(length);
    const irregulars = text.matchAll(IRREGULAR_CASE);
    let irregularAt = -1;
    const all = this.#text;
    let hash = hashAt(all, offset);
    for (let start = 0; start + length <= text.length; start += 1) {
      if (irregularAt < start) irregularAt = irregulars.next().value?.index ?? text.length;
      const isRegular = start + FRAGMENT_LENGTH <= irregularAt;
      const position = offset + start;
      const slot = isRegular ? this.#findSlot(all, position, hash) : undefined;
      if (slot === undefined) {
        const fragment = text.slice(start, start + length).toLowerCase();
        this.#strings.add(fragment);
        this.#prefixes[this.#prefixIndexOf(prefixAt(fragment, 0))] = 1;
      } else {
        this.#slots[slot] = position + 1;
        this.#prefixes[this.#prefixIndexOf(prefixAt(all, position))] = 1;
      }
      const rest = (hash - Math.imul(all.charCodeAt(position), FIRST_FACTOR)) | 0;
      hash = (Math.imul(rest, MULTIPLIER) + all.charCodeAt(position + FRAGMENT_LENGTH)) | 0;
    }
  }

  /** The slot that holds the fragment at `start`, or else a free one for it. */
  #findSlot(text: string, start: number, hash: number): number | undefined {
    const first = Math.imul(hash ^ (hash >>> 15), MULTIPLIER) >>> this.#shift;
    for (let probe = 0; probe < PROBES_MAX; probe += 1) {
      const slot = (first + probe) & (this.#slots.length - 1);
      const position = (this.#slots[slot] ?? 0) - 1;
      if (position < 0 || isSameFragment(this.#text, position, text, start)) return slot;
    }
    return undefined;
  }

  #prefixIndexOf(prefix: number): number {
    return Math.imul(prefix, MULTIPLIER) >>> Math.clz32(this.#prefixes.length - 1);
  }
}

/** A rolling hash: that of the next fragment follows from it and two characters. */
function hashAt(text: string, start: number): number {
  let hash = 0;
  for (let index = start; index < start + FRAGMENT_LENGTH; index += 1) {
    hash = (Math.imul(hash, MULTIPLIER) + text.charCodeAt(index)) | 0;
  }
  return hash;
}

function isSameFragment(a: string, startInA: number, b: string, startInB: number): boolean {
  for (let index = 0; index < FRAGMENT_LENGTH; index += 1) {
    if (a.charCodeAt(startInA + index) !== b.charCodeAt(startInB + index)) return false;
  }
  return true;
}

/** Three characters as a number that ignores their case. */
function prefixAt(text: string, index: number): number {
  const first = text.charCodeAt(index);
  const second = text.charCodeAt(index + 1);
  const third = text.charCodeAt(index + 2);
  return (first | second | third) > 0x7f
    ? NOT_ASCII
    : (first << 16) | (second << 8) | third | 0x20_20_20;
}
