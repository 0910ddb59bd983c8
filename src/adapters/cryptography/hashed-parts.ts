import { createHash } from "node:crypto";
import { takeTurn } from "../clock/system-clock.ts";

/** The search for one hash ends after this many tries, which take a few tenths of a second. */
const TRIES_MAX = 100_000;

/** The search yields after this many tries. */
const STEP_TRIES = 2_000;

const PARTS_MAX = 3;
const SEPARATORS = ["", ":", "-", " ", "/", ".", "_", "@", "|", ","];

/** By the length in hexadecimal. A shortened hash is taken for SHA-256. */
const ALGORITHMS: ReadonlyMap<number, string> = new Map([
  [40, "sha1"],
  [128, "sha512"],
]);

/** See `Cryptography.findHashedParts`. A text may also be the format of a `printf` that joins the parts. */
export async function findHashedParts(
  hash: string,
  passwords: readonly string[],
  texts: readonly string[],
): Promise<readonly string[] | undefined> {
  const algorithm = ALGORITHMS.get(hash.length) ?? "sha256";
  const formats = texts.map((text) => text.split(/%[svd]/));
  let tryCount = 0;
  for (let count = 1; count <= PARTS_MAX; count += 1) {
    const layouts = [
      ...formats.filter(({ length }) => length === count + 1),
      ...SEPARATORS.map((each) => ["", ...Array.from({ length: count - 1 }, () => each), ""]),
    ];
    for (const parts of listParts(count, passwords, texts)) {
      for (const gaps of layouts) {
        const input = gaps.map((gap, index) => gap + (parts[index] ?? "")).join("");
        if (createHash(algorithm).update(input).digest("hex").startsWith(hash)) return parts;
      }
      tryCount += layouts.length;
      if (tryCount >= TRIES_MAX) return undefined;
      if (tryCount % STEP_TRIES < layouts.length) await takeTurn();
    }
  }
  return undefined;
}

/** Every sequence of this length that has a password. */
function* listParts(
  count: number,
  passwords: readonly string[],
  texts: readonly string[],
): Generator<readonly string[]> {
  if (count === 1) {
    for (const password of passwords) yield [password];
    return;
  }
  for (const added of [...passwords, ...texts]) {
    for (const parts of listParts(count - 1, passwords, texts)) {
      yield [...parts, added];
      yield [added, ...parts];
    }
  }
}
