import { dequal } from "dequal";
import { base64Of, decodeBytes } from "../base/encoding.ts";
import { memoize } from "../base/memoize.ts";
import { isJsonList, isJsonObject, type Json } from "../object/json.ts";

/** Any run of this many characters of a secret counts: templates split values, and servers truncate what they quote. */
const FRAGMENT_LENGTH = 12;

/** Shorter secrets occur inside ordinary words, so they count only as a whole word. */
const SUBSTRING_LENGTH_MIN = 4;

/** A checksum of a secret lets a reader test guesses. */
const CHECKSUM = /^[0-9a-f]{40,128}$/;

/** Fields of problems, lints and status that hold free text. */
const MESSAGE_FIELDS: ReadonlySet<string> = new Set([
  "what",
  "expected",
  "fault",
  "message",
  "want",
  "have",
  "note",
  "declared",
  "running",
]);

/** Recognizes decrypted values, and variables from Secrets, in objects and messages. */
export class SecretValues {
  readonly #fragments = new Set<string>();
  readonly #lengths = new Set<number>();
  readonly #words = new Set<string>();

  constructor(secrets: Iterable<string>) {
    for (const secret of new Set(secrets)) {
      const trimmed = secret.trim();
      if (trimmed.length >= SUBSTRING_LENGTH_MIN) {
        for (const spelling of spellingsOf(trimmed)) this.#add(spelling);
      } else if (trimmed !== "") this.#words.add(trimmed);
    }
  }

  /** Whether a value holds a secret: as it is, in base64, or possibly as a checksum. */
  occursIn(value: Json): boolean {
    if (isJsonList(value)) return value.some((item) => this.occursIn(item));
    if (isJsonObject(value)) return this.occursIn(Object.values(value));
    const text = String(value);
    return CHECKSUM.test(text) || this.#isIn(text) || this.#isIn(decodeBytes(text) ?? "");
  }

  /** Masks a live value into which a secret was pasted. To mask what Git shows would reveal that it is also a secret. */
  maskPasted(live: Json | undefined, desired: Json | undefined): Json | undefined {
    if (this.#fragments.size === 0) return live;
    const inGit = textsOf(desired);
    const isPasted = textsOf(live).some(
      (text) => !inGit.includes(text) && this.mask(text) !== text,
    );
    return isPasted ? "(secret)" : live;
  }

  mask(text: string): string {
    let masked = "";
    let hiddenUntil = 0;
    for (let index = 0; index < text.length; index += 1) {
      const length = this.#matchAt(text, index);
      if (index >= hiddenUntil) masked += length > 0 ? "(secret)" : text.charAt(index);
      hiddenUntil = Math.max(hiddenUntil, index + length);
    }
    return masked;
  }

  /** A copy of plain data with its free texts masked. Ids and codes stay. */
  maskMessages<Data extends object>(data: Data): Data {
    if (this.#fragments.size === 0) return data;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only strings are replaced, by strings
    return this.#maskField(data, "") as Data;
  }

  /** Like `maskMessages`, but an unchanged item or list gives the same result as before, without being read again. */
  maskEach<Item extends object>(items: readonly Item[]): readonly Item[] {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- masking keeps the type of each item
    return this.#fragments.size === 0 ? items : (this.#maskList(items) as readonly Item[]);
  }

  readonly #maskList = memoize((items: readonly object[]): readonly object[] =>
    items.map((each) => this.#maskItem(each)),
  );

  readonly #maskItem = memoize((item: object) => {
    const masked = this.maskMessages(item);
    return dequal(masked, item) ? item : masked;
  });

  #maskField(value: unknown, field: string): unknown {
    if (typeof value === "string") return MESSAGE_FIELDS.has(field) ? this.mask(value) : value;
    if (isJsonList(value)) return value.map((item) => this.#maskField(item, field));
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, member]) => [key, this.#maskField(member, key)]),
    );
  }

  #isIn(text: string): boolean {
    return (
      this.mask(text) !== text || [text, ...text.split(/\W/)].some((word) => this.#words.has(word))
    );
  }

  #add(spelling: string): void {
    const length = Math.min(spelling.length, FRAGMENT_LENGTH);
    this.#lengths.add(length);
    for (let start = 0; start + length <= spelling.length; start += 1) {
      this.#fragments.add(spelling.slice(start, start + length).toLowerCase());
    }
  }

  #matchAt(text: string, index: number): number {
    let longest = 0;
    for (const length of this.#lengths) {
      if (
        length > longest &&
        this.#fragments.has(text.slice(index, index + length).toLowerCase())
      ) {
        longest = length;
      }
    }
    return longest;
  }
}

/** The strings and numbers in a value. */
export function textsOf(value: Json | undefined): readonly string[] {
  if (value === undefined || value === null || typeof value === "boolean") return [];
  return typeof value === "object" ? Object.values(value).flatMap(textsOf) : [String(value)];
}

function spellingsOf(secret: string): ReadonlySet<string> {
  const encoded = base64Of(secret);
  const bytes = decodeBytes(encoded) ?? "";
  const inUrl = bytes.replace(
    /[^\w.~-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
  const spellings = [
    secret,
    encoded,
    bytes,
    inUrl,
    inUrl.replaceAll("%20", "+"),
    JSON.stringify(secret).slice(1, -1),
    decodeBytes(secret) ?? "",
  ];
  return new Set(spellings.filter(({ length }) => length >= SUBSTRING_LENGTH_MIN));
}
