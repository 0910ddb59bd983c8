import { createHash } from "node:crypto";
import { compare, getRounds, getSalt, hash as hashWithSalt } from "bcryptjs";
import { LRUCache } from "lru-cache";
import type { Cryptography } from "../../core/model/base/cryptography.ts";
import { once } from "../../core/model/base/memoize.ts";
import { isIssuedBy, issue, publicKeyOf, readCertificate } from "./certificates.ts";

/** The number of results that each function remembers. */
const RESULTS_MAX = 10_000;

/** Helm's hashes have cost 10. Each step doubles the time, so a costlier one counts as a mismatch. */
const COST_MAX = 12;

/** Each pass asks the same questions again, so all answers are cached. */
export function createCryptography(): Cryptography {
  const verify = cached(isIssuedBy);
  const matches = cached(matchesHash);
  const hash = cached(hashLike);
  return {
    readCertificate: cached(readCertificate),
    publicKeyOf: cached(publicKeyOf),
    isIssuedBy: (certificate, issuer) => verify(certificate, issuer) === true,
    issue: cached(issue),
    matchesHash: async (password, other) => (await matches(password, other)) === true,
    hashLike: async (password, other) => (await hash(password, other)) ?? other,
  };
}

async function matchesHash(password: string, hash: string): Promise<boolean> {
  return getRounds(hash) <= COST_MAX && compare(password, hash).catch(() => false);
}

async function hashLike(password: string, hash: string): Promise<string> {
  return getRounds(hash) > COST_MAX
    ? hash
    : hashWithSalt(password, getSalt(hash)).catch(() => hash);
}

/** Caches a function by a digest of its arguments. Input that it cannot parse gives `undefined`. */
function cached<Args extends readonly unknown[], Result>(
  compute: (...args: Args) => Result,
): (...args: Args) => Result | undefined {
  // Most stacks never need it. `max` would allocate room for all entries in advance.
  const openCache = once(
    () =>
      new LRUCache<string, { readonly value?: Result }>({
        maxSize: RESULTS_MAX,
        sizeCalculation: () => 1,
      }),
  );
  function attempt(args: Args): { readonly value?: Result } {
    try {
      return { value: compute(...args) };
    } catch {
      return {};
    }
  }
  return (...args) => {
    const key = createHash("sha256").update(JSON.stringify(args)).digest("base64");
    const results = openCache();
    const result = results.get(key) ?? attempt(args);
    results.set(key, result);
    return result.value;
  };
}
