import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { base64Of, decodeBase64Bytes } from "../../model/base/encoding.ts";
import { PrefixFilter } from "../../model/masking/prefix-filter.ts";
import { maskValue } from "../../model/object/credentials.ts";
import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";

/**
 * The shortest value that is masked for the stack that owns it. Shorter ones occur in ordinary
 * words. It is also the length of the keys in `#lengthsByPrefix`.
 */
const OWN_LENGTH_MIN = 4;

/**
 * The shortest value that is masked for other stacks and in messages. Shorter ones are mostly words
 * such as `admin`.
 */
const SHARED_LENGTH_MIN = 8;

/**
 * Longer values are truncated to this length. It is a multiple of four, so that base64 stays valid.
 */
const VALUE_LENGTH_MAX = 64 * 1024;

/** The limit on all values together, in characters. The oldest are evicted first. */
const TOTAL_LENGTH_MAX = 16 * 1024 * 1024;

/** The characters that delimit a value in a URL or a configuration file. */
const DELIMITERS = /[\s"'=:@,;&<>]+/;

/**
 * The values of all Secrets and SOPS files that a process has seen, even after a rotation. Unlike
 * `SecretValues`, it matches whole values only, because certificates and configuration files share
 * long runs of text with harmless values.
 */
export class KnownSecrets {
  /** The stacks that each value or encoding belongs to, oldest entry first. */
  readonly #stacksByValue = new Map<string, readonly string[]>();
  /** For each prefix, the lengths of the values that start with it. */
  readonly #lengthsByPrefix = new Map<string, Set<number>>();
  readonly #filter = new PrefixFilter();
  readonly #addedSourcesByStack = new Map<string, WeakSet<object>>();
  #totalLength = 0;
  #version = 0;

  /** Increases with each value that is new to a stack. */
  get version(): number {
    return this.#version;
  }

  /** Adds a Secret from Git or the cluster. Adding the same object again costs one lookup. */
  addSecret(stack: string, secret: JsonObject): void {
    if (!this.#markAsAdded(stack, secret)) return;
    // A service account token Secret also holds the namespace and the cluster's CA, which are
    // public.
    const isToken = textAt(secret, "type") === "kubernetes.io/service-account-token";
    for (const [key, value] of Object.entries(objectAt(secret, "data") ?? {})) {
      if (typeof value !== "string" || (isToken && key !== "token")) continue;
      this.#addValue(
        stack,
        decodeSecretValue(value.replaceAll(/\s/g, "").slice(0, VALUE_LENGTH_MAX)),
      );
    }
    for (const value of Object.values(objectAt(secret, "stringData") ?? {})) {
      if (typeof value === "string") this.#addValue(stack, value);
    }
  }

  /** Adds decrypted values and variables from Secrets. */
  addValues(stack: string, values: ReadonlySet<string>): void {
    if (!this.#markAsAdded(stack, values)) return;
    for (const value of values) this.#addValue(stack, value);
  }

  /** The secret values in a text that must be masked in this stack's output. */
  findIn(text: string, stack: string): readonly string[] {
    const matches: string[] = [];
    for (const start of this.#filter.findStarts(text)) {
      for (const length of this.#lengthsByPrefix.get(text.slice(start, start + OWN_LENGTH_MIN)) ??
        []) {
        if (start + length > text.length) continue;
        const value = text.slice(start, start + length);
        const stacks = this.#stacksByValue.get(value);
        if (stacks && (length >= SHARED_LENGTH_MIN || stacks.includes(stack))) matches.push(value);
      }
    }
    return matches;
  }

  /**
   * Masks the secret values in a message. A lower-case word inside a longer name is not masked, so
   * `shop/postgres-0` stays even if a Secret holds `postgres`.
   */
  maskMessage(text: string, mask: string = SECRET_MASK): string {
    return [...new Set(this.findIn(text, ""))]
      .toSorted((a, b) => b.length - a.length)
      .reduce(
        (masked, value) =>
          masked.replaceAll(value, (_, at: number) => {
            const adjacentCharacters = masked.charAt(at - 1) + masked.charAt(at + value.length);
            return /[\w/-]/.test(adjacentCharacters) && /^[a-z-]+$/.test(value) ? value : mask;
          }),
        text,
      );
  }

  /** Records that a Secret or set of values was added for the stack. False if it already was. */
  #markAsAdded(stack: string, source: object): boolean {
    const added = this.#addedSourcesByStack.get(stack) ?? new WeakSet();
    if (added.has(source)) return false;
    this.#addedSourcesByStack.set(stack, added.add(source));
    return true;
  }

  #addValue(stack: string, fullValue: string): void {
    const value = fullValue.slice(0, VALUE_LENGTH_MAX).trim();
    if (value.length < OWN_LENGTH_MIN || /^(?:true|false|null)$/.test(value)) return;
    const encoded = value.length < SHARED_LENGTH_MIN ? [] : encodingsOf(value);
    for (const variant of new Set([value, ...encoded, ...credentialsIn(value)])) {
      this.#addVariant(stack, variant);
    }
  }

  #addVariant(stack: string, variant: string): void {
    const stacks = this.#stacksByValue.get(variant) ?? [];
    if (!this.#stacksByValue.delete(variant)) this.#totalLength += variant.length;
    if (!stacks.includes(stack)) this.#version += 1;
    this.#stacksByValue.set(variant, stacks.includes(stack) ? stacks : [...stacks, stack]);
    this.#index(variant);
    if (this.#totalLength > TOTAL_LENGTH_MAX) this.#evictOldest();
  }

  #index(variant: string): void {
    const prefix = variant.slice(0, OWN_LENGTH_MIN);
    this.#filter.add(prefix);
    this.#lengthsByPrefix.set(
      prefix,
      (this.#lengthsByPrefix.get(prefix) ?? new Set<number>()).add(variant.length),
    );
  }

  #evictOldest(): void {
    this.#lengthsByPrefix.clear();
    this.#filter.clear();
    for (const variant of this.#stacksByValue.keys()) {
      if (this.#totalLength <= TOTAL_LENGTH_MAX * 0.75) this.#index(variant);
      else {
        this.#stacksByValue.delete(variant);
        this.#totalLength -= variant.length;
      }
    }
  }
}

/**
 * Decodes a Secret's base64 value. Binary data stays in base64, which is how a user would paste it.
 */
function decodeSecretValue(encoded: string): string {
  const bytes = decodeBase64Bytes(encoded);
  if (bytes === undefined) return encoded;
  const escaped = bytes.replaceAll(
    /[%\u0080-\u00ff]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16)}`,
  );
  try {
    return decodeURIComponent(escaped);
  } catch {
    return encoded;
  }
}

/**
 * The value's base64, URL and JSON encodings. Padded base64 loses its padding and last character,
 * which would differ if more text followed the value.
 */
function encodingsOf(value: string): readonly string[] {
  return [
    base64Of(value).replace(/.=+$/, ""),
    encodeURIComponent(value.replaceAll(/\p{Cs}/gu, "")),
    JSON.stringify(value).slice(1, -1),
    // A server's message is put on one line like this.
    value
      .split("\n")
      .map((line) => line.trim())
      .filter((line) => line !== "")
      .join(" "),
  ];
}

/** The credentials inside a URL or configuration file, which users may paste on their own. */
function credentialsIn(value: string): readonly string[] {
  const masked = maskValue("", value);
  if (masked === value || typeof masked !== "string") return [];
  const unmaskedParts = new Set(masked.split(DELIMITERS));
  return value
    .split(DELIMITERS)
    .filter((part) => part.length >= SHARED_LENGTH_MIN && !unmaskedParts.has(part))
    .filter((part) => !part.includes("-----"));
}
