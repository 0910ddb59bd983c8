/** All randomness of a scenario, determined by its seed. */
export interface Random {
  /** An integer from 0 up to, but excluding, `below`. */
  int(below: number): number;
  chance(probability: number): boolean;
  pick<Item>(items: readonly [Item, ...Item[]]): Item;
}

/** A xorshift generator: small, fast, and the same on every machine. @see https://www.jstatsoft.org/article/view/v008i14 */
export function seededRandom(seed: number): Random {
  // Spreads neighbouring seeds apart, and avoids zero, where the generator would stay.
  let state = Math.imul(seed + 1, 0x9e3779b1) || 1;
  function next(): number {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) / 2 ** 32;
  }
  // Discards the first numbers, which are similar for neighbouring seeds.
  for (let round = 0; round < 8; round += 1) next();
  return {
    int: (below) => Math.floor(next() * below),
    chance: (probability) => next() < probability,
    pick: (items) => items[Math.floor(next() * items.length)] ?? items[0],
  };
}
