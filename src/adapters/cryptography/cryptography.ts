import { createHash, generateKeyPairSync } from "node:crypto";
import { compare, getRounds, getSalt, hash as hashWithSalt } from "bcryptjs";
import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import type { Cryptography } from "../../core/model/base/cryptography.ts";
import { once } from "../../core/model/base/memoize.ts";
import { isIssuedBy, issue, publicKeyOf, readCertificate } from "./certificates.ts";
import { findHashedParts } from "./hashed-parts.ts";

/** The number of results that each function remembers. */
const CACHED_RESULTS_MAX = 10_000;

/**
 * The highest bcrypt cost that is computed. Helm's hashes have cost 10, and each step doubles the
 * time. A hash with a higher cost is treated as not matching any password.
 */
const BCRYPT_COST_MAX = 12;

/** bcrypt yields only every 100 ms, so several at once would add up to one long step. */
const inTurn = pLimit(1);

/**
 * Creates the certificate and bcrypt functions. Results are cached, because each pass calls the
 * functions with the same arguments.
 */
export function createCryptography(): Cryptography {
  const cachedIsIssuedBy = cached(isIssuedBy);
  const cachedFindHashedParts = cached(findHashedParts);
  const cachedMatchesHash = cached(matchesHash);
  const cachedHashWithSaltOf = cached(hashWithSaltOf);
  return {
    readCertificate: cached(readCertificate),
    publicKeyOf: cached(publicKeyOf),
    isIssuedBy: (certificate, issuer) => cachedIsIssuedBy(certificate, issuer) === true,
    inventKey: cached(generateKey),
    issue: cached(issue),
    findHashedParts: async (...args) => cachedFindHashedParts(...args),
    matchesHash: async (password, existingHash) =>
      (await cachedMatchesHash(password, existingHash)) === true,
    hashWithSaltOf: async (password, existingHash) =>
      (await cachedHashWithSaltOf(password, existingHash)) ?? existingHash,
  };
}

/** The type and size that Helm's `genCA` uses. */
function generateKey(): string {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  return privateKey.export({ type: "pkcs8", format: "pem" });
}

async function matchesHash(password: string, hash: string): Promise<boolean> {
  return (
    getRounds(hash) <= BCRYPT_COST_MAX &&
    inTurn(async () => compare(password, hash)).catch(() => false)
  );
}

/**
 * Hashes a password with the salt and cost of `hash`. Returns `hash` itself if that is not
 * possible.
 */
async function hashWithSaltOf(password: string, hash: string): Promise<string> {
  return getRounds(hash) > BCRYPT_COST_MAX
    ? hash
    : inTurn(async () => hashWithSalt(password, getSalt(hash))).catch(() => hash);
}

/** Caches results by a digest of the arguments. If `compute` throws, the result is `undefined`. */
function cached<Args extends readonly unknown[], Result>(
  compute: (...args: Args) => Result,
): (...args: Args) => Result | undefined {
  // The cache is created on first use, because most stacks never need it. It is limited by
  // `maxSize`, because `max` would allocate room for all entries in advance.
  const getCache = once(
    () =>
      new LRUCache<string, { readonly value?: Result }>({
        maxSize: CACHED_RESULTS_MAX,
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
    const results = getCache();
    const result = results.get(key) ?? attempt(args);
    results.set(key, result);
    return result.value;
  };
}
