import { createHmac, hash, randomBytes, timingSafeEqual } from "node:crypto";
import { isJsonObject, type JsonObject, objectAt, textAt } from "../../core/model/object/json.ts";
import type { ReadKeys } from "../../core/rollout/restart/keys.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import type { ContentKeysPort } from "../../ports/content-keys-port.ts";

/** The size of a new key. An existing key may be as short as `KEY_BYTES_MIN`. */
const KEY_BYTES = 32;
const KEY_BYTES_MIN = 16;
/** Only this many of the newest keys are used. */
const KEYS_MAX = 16;
/** Digests are truncated to this size, which still rules out accidental collisions. */
const DIGEST_BYTES = 16;

/** An HMAC key from the Secret `lockstep-digest-keys`. */
interface Key {
  /**
   * The key's name and fingerprint. The fingerprint differs when a lost Secret is recreated with
   * the same key names.
   */
  readonly id: string;
  /** Not a Buffer, which would keep 8 KiB of Node's pool for each stack. */
  readonly bytes: Uint8Array;
  /** The number in the key's name. Higher numbers are newer. */
  readonly number: number;
}

const KEY_NAME = /^k([1-9][0-9]{0,8})$/;
const FINGERPRINT_BYTES = 4;

/**
 * Reads and generates the keys for content digests. A digest is an HMAC-SHA-256 over the kind, type
 * and sorted data of a Secret or ConfigMap. Each part is length-prefixed, so that parts cannot be
 * confused. The key prevents guessing the contents from a digest.
 */
export const contentKeys: ContentKeysPort = {
  open(secret) {
    const [newest, ...older] = readValidKeys(secret);
    return newest === undefined ? undefined : new KeyRing(newest, older);
  },
  generate: () => ({ k1: randomBytes(KEY_BYTES).toString("base64") }),
};

/** The valid keys of the Secret, newest first: `k2` before `k1`. */
function readValidKeys(secret: JsonObject): readonly Key[] {
  return Object.entries(objectAt(secret, "data") ?? {})
    .flatMap(([name, value]): Key[] => {
      const [, number] = KEY_NAME.exec(name) ?? [];
      const bytes = new Uint8Array(Buffer.from(typeof value === "string" ? value : "", "base64"));
      if (number === undefined || bytes.length < KEY_BYTES_MIN) return [];
      return [{ id: `${name}-${fingerprint(bytes)}`, bytes, number: Number(number) }];
    })
    .toSorted((a, b) => b.number - a.number)
    .slice(0, KEYS_MAX);
}

function fingerprint(bytes: Uint8Array): string {
  return createHmac("sha256", bytes)
    .update("id")
    .digest()
    .subarray(0, FINGERPRINT_BYTES)
    .toString("hex");
}

class KeyRing implements ContentDigester {
  readonly #newestKey: Key;
  readonly #olderKeys: readonly Key[];
  /** Caches each object's digests under the newest key, by the keys that they cover. */
  readonly #cachedDigests = new WeakMap<JsonObject, Map<string | undefined, string>>();

  constructor(newest: Key, older: readonly Key[]) {
    this.#newestKey = newest;
    this.#olderKeys = older;
  }

  digest(object: JsonObject, readKeys?: ReadKeys): string {
    const cached = this.#cachedDigests.getOrInsertComputed(object, () => new Map());
    return cached.getOrInsertComputed(readKeys?.join(), () =>
      digestWithKey(this.#newestKey, object, readKeys),
    );
  }

  isSame(object: JsonObject, digest: string): boolean | undefined {
    const [keyId] = digest.split(".", 1);
    const readKeys = digest.split(":")[1]?.split(",");
    if (keyId === this.#newestKey.id) {
      return isEqualConstantTime(this.digest(object, readKeys), digest);
    }
    const key = this.#olderKeys.find((each) => each.id === keyId);
    return key === undefined
      ? undefined
      : isEqualConstantTime(digestWithKey(key, object, readKeys), digest);
  }
}

function isEqualConstantTime(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}

function digestWithKey({ id, bytes }: Key, object: JsonObject, readKeys: ReadKeys): string {
  const hmac = createHmac("sha256", bytes);
  for (const part of contentParts(object, readKeys)) {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(part.length);
    hmac.update(length).update(part);
  }
  const digest = `${id}.${hmac.digest().subarray(0, DIGEST_BYTES).toString("hex")}`;
  return readKeys === undefined ? digest : `${digest}:${readKeys.join()}`;
}

/** The hashed parts. Metadata is left out, and `data` is kept apart from `binaryData`. */
function contentParts(object: JsonObject, readKeys: ReadKeys): readonly Buffer[] {
  const kind = textAt(object, "kind") ?? "";
  const encoding = kind === "Secret" ? "base64" : "utf8";
  return [
    Buffer.from(kind),
    Buffer.from(textAt(object, "type") ?? (kind === "Secret" ? "Opaque" : "")),
    ...dataParts(object["data"], encoding, readKeys),
    Buffer.from("binaryData"),
    ...dataParts(object["binaryData"], "base64", readKeys),
  ];
}

function dataParts(
  data: unknown,
  encoding: "base64" | "utf8",
  readKeys: ReadKeys,
): readonly Buffer[] {
  if (!isJsonObject(data)) return [Buffer.from("0")];
  const keys = Object.keys(data)
    .filter((key) => readKeys?.includes(key) !== false)
    .toSorted();
  return [
    Buffer.from(String(keys.length)),
    ...keys.flatMap((key) => {
      const value = data[key];
      return [Buffer.from(key), Buffer.from(typeof value === "string" ? value : "", encoding)];
    }),
  ];
}

/** The hash functions that `core` and `agent` receive. */
export const digests = {
  contentKeys,
  digest: sha256Hex,
} as const;

/** SHA-256 in lower-case hexadecimal. */
export function sha256Hex(content: string | Uint8Array): string {
  return hash("sha256", content, "hex");
}

/** SHA-256 of a text in base64url without padding. */
export function sha256Base64Url(text: string): string {
  return hash("sha256", text, "base64url");
}
