// Source: FIPS 180-4, sections 4.2.2, 5 and 6.2.

/** The first 64 primes, from 2 to 311. */
const PRIMES = Array.from({ length: 310 }, (_, index) => index + 2).filter((number, _, all) =>
  all.every((divisor) => divisor >= number || number % divisor !== 0),
);
const INITIAL_STATE = PRIMES.slice(0, 8).map((prime) => fractionOf(Math.sqrt(prime)));
const ROUND_CONSTANTS = PRIMES.map((prime) => fractionOf(Math.cbrt(prime)));

/**
 * The SHA-256 of a short ASCII name, in hex. It is for reproducing names that another program derives from
 * such a hash. It is slow, so use an injected `Digest` for anything else.
 */
export function sha256OfName(name: string): string {
  // The padding takes at least 9 bytes: 0x80, and the length in bits. A block is 16 words.
  const wordCount = Math.ceil((name.length + 9) / 64) * 16;
  const padded = `${name}\u0080`.padEnd(wordCount * 4, "\0");
  const words = Array.from({ length: wordCount }, (_, index) =>
    [0, 1, 2, 3].reduce(
      (word, byte) => (word << 8) | (padded.codePointAt(index * 4 + byte) ?? 0),
      0,
    ),
  ).with(wordCount - 1, name.length * 8);
  let state = INITIAL_STATE;
  for (let start = 0; start < wordCount; start += 16) {
    state = compress(state, words.slice(start, start + 16));
  }
  return state.map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
}

function compress(state: readonly number[], block: readonly number[]): number[] {
  const schedule = [...block];
  let working = state;
  for (const [round, constant] of ROUND_CONSTANTS.entries()) {
    const [word = 0, x = 0] = schedule.slice(round);
    const [y = 0, z = 0] = [schedule[round + 9], schedule[round + 14]];
    schedule.push((word + (mix(x, 7, 18) ^ (x >>> 3)) + y + (mix(z, 17, 19) ^ (z >>> 10))) | 0);
    const [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = working;
    const t1 = h + mix(e, 6, 11, 25) + ((e & f) ^ (~e & g)) + constant + word;
    const t2 = mix(a, 2, 13, 22) + ((a & b) ^ (a & c) ^ (b & c));
    working = [(t1 + t2) | 0, a, b, c, (d + t1) | 0, e, f, g];
  }
  return state.map((word, index) => (word + (working[index] ?? 0)) | 0);
}

/** The XOR of the word's rotations to the right. */
function mix(word: number, ...rotations: readonly number[]): number {
  return rotations.reduce((sum, bits) => sum ^ ((word >>> bits) | (word << (32 - bits))), 0);
}

/** The first 32 bits of the number's fractional part. */
function fractionOf(number: number): number {
  return Math.floor((number % 1) * 2 ** 32);
}
