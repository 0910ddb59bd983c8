import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { base64Of, decodeBase64Bytes } from "../../model/base/encoding.ts";
import { once } from "../../model/base/memoize.ts";
import { KnownCredentials } from "../../model/masking/known-credentials.ts";
import { type Masked, OutputMask } from "../../model/masking/output-mask.ts";
import {
  type DriftValues,
  maskSetItem,
  redactStored,
  shownValues,
  withoutDiff,
} from "../../model/masking/redaction.ts";
import { isJsonList, isJsonObject, type Json } from "../../model/object/json.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import { Fragments } from "./fragments.ts";
import type { KnownSecrets } from "./known-secrets.ts";
import type { WithheldQuotes } from "./withheld-quotes.ts";

/**
 * The shortest secret that is matched as a substring. Shorter ones occur inside ordinary words, so
 * `occursIn` matches them only as whole words, and `mask` ignores them.
 */
const SUBSTRING_LENGTH_MIN = 4;

/** Matches a checksum. It is treated as secret, because a reader could use it to test guesses. */
const CHECKSUM = /^[0-9a-f]{40,128}$/;

/** The names of the fields that hold free text in errors, warnings and blockers. */
const MESSAGE_FIELDS: ReadonlySet<string> = new Set([
  "what",
  "expected",
  "fault",
  "message",
  "want",
  "have",
  "note",
]);

const VERSION_FIELDS: ReadonlySet<string> = new Set(["declared", "running", "notStarted"]);

/** The secrets known to the whole process, and the stack whose output is masked. */
export interface StackSecrets {
  readonly known: KnownSecrets;
  readonly credentials: KnownCredentials;
  readonly stack: string;
  /** The stack's live values that are not known to be harmless. */
  readonly quotes?: WithheldQuotes;
}

/** Recognizes decrypted values, and variables from Secrets, in objects and messages. */
export class SecretValues {
  readonly #longSecrets: string[] = [];
  /** Built at the first search, because most instances never have a text to search. */
  readonly #fragments = once(() => new Fragments(this.#longSecrets.flatMap(encodingsOf)));
  readonly #shortSecrets = new Set<string>();
  readonly #processSecrets: StackSecrets | undefined;
  readonly #output: OutputMask;

  /** @param processSecrets The secrets of all stacks. They are masked only in live values and messages. */
  constructor(secrets: Iterable<string>, processSecrets?: StackSecrets) {
    this.#processSecrets = processSecrets;
    this.#output = new OutputMask(
      processSecrets?.credentials ?? new KnownCredentials(),
      (text, field) => this.#maskField(text, field),
    );
    for (const secret of new Set(secrets)) {
      const trimmed = secret.trim();
      if (trimmed.length >= SUBSTRING_LENGTH_MIN) this.#longSecrets.push(trimmed);
      else if (trimmed !== "") this.#shortSecrets.add(trimmed);
    }
  }

  /** Increases with each secret that the process learns. Until then, a search has the same result. */
  get version(): number {
    const { known, credentials } = this.#processSecrets ?? {};
    return (known?.version ?? 0) + (credentials?.version ?? 0);
  }

  get quotes(): WithheldQuotes | undefined {
    return this.#processSecrets?.quotes;
  }

  /** Whether a value holds a secret, plain or encoded. By default, any checksum counts as one. */
  occursIn(value: Json, countsChecksums = true): boolean {
    // Each value is searched once, because the schema of a CRD repeats most of itself.
    const values = new Set([value]);
    for (const each of values) {
      if (typeof each === "object" && each !== null) {
        for (const member of Object.values(each)) values.add(member);
        continue;
      }
      const text = String(each);
      const isSecret =
        (countsChecksums && CHECKSUM.test(text)) ||
        this.#containsSecret(text) ||
        this.#containsSecret(decodeBase64Bytes(text) ?? "");
      if (isSecret) return true;
    }
    return false;
  }

  /**
   * Whether a string in `live` contains a secret and is not one of the strings in `desired`. A
   * secret from `processSecrets` does not count if `desired` contains it, because masking it would
   * reveal that this text in Git is also a secret.
   */
  isPasted(live: Json | undefined, desired: Json | undefined): boolean {
    const inGit = scalarStringsOf(desired);
    const keysInGit = keysOf(desired);
    if (keysOf(live).some((key) => !keysInGit.includes(key) && this.containsCredential(key))) {
      return true;
    }
    return scalarStringsOf(live).some(
      (text) =>
        !inGit.includes(text) &&
        (this.mask(text) !== text ||
          this.#findProcessSecrets(text).some(
            (secret) => !inGit.some((each) => each.includes(secret)),
          )),
    );
  }

  /** Whether a text contains one of the agent's credentials, other than a common word. */
  containsCredential(text: string): boolean {
    return (this.#processSecrets?.credentials.mask(text) ?? text) !== text;
  }

  /** Masks a live value into which a secret was pasted. */
  maskPasted(live: Json | undefined, desired: Json | undefined): Json | undefined {
    return this.isPasted(live, desired) ? SECRET_MASK : live;
  }

  /**
   * Removes a secret from a path. The path to an item of a set-type list includes the item's value:
   * `[=value]`.
   */
  maskPath(pointer: string): string {
    const item = pointerSegments(pointer).find((segment) => segment.startsWith("[="));
    return this.isPasted(item, undefined) ? maskSetItem(pointer) : pointer;
  }

  /**
   * Masks a pasted secret in a status or report entry. An entry without one is returned as the same
   * object.
   */
  maskEntry<Entry extends DriftValues>(entry: Entry): Entry {
    const { live, desired } = shownValues(entry);
    if (!this.isPasted(live, desired)) return entry;
    return {
      ...withoutDiff(entry),
      path: maskSetItem(entry.path),
      live: redactStored(SECRET_MASK),
    };
  }

  /** Masks the secrets of all stacks in a live text. */
  maskValue(text: string): string {
    const secrets = this.#findProcessSecrets(text).toSorted((a, b) => b.length - a.length);
    // A secret that was found in an encoded or wrapped text cannot be replaced in it.
    if (secrets.some((secret) => !text.includes(secret))) return SECRET_MASK;
    return this.mask(
      secrets.reduce((partlyMasked, secret) => partlyMasked.replaceAll(secret, SECRET_MASK), text),
    );
  }

  #findProcessSecrets(text: string): readonly string[] {
    if (this.#processSecrets === undefined) return [];
    const { known, credentials, stack } = this.#processSecrets;
    return [...known.findIn(text, stack), ...credentials.findIn(text)];
  }

  mask(text: string): string {
    if (this.#longSecrets.length === 0) return text;
    let masked = "";
    let hiddenUntil = 0;
    for (let index = 0; index < text.length; index += 1) {
      const length = this.#fragments().matchLengthAt(text, index);
      if (length === 0) continue;
      if (index >= hiddenUntil) masked += text.slice(hiddenUntil, index) + SECRET_MASK;
      hiddenUntil = Math.max(hiddenUntil, index + length);
    }
    return masked + text.slice(hiddenUntil);
  }

  /** Masks plain data for output. The stack's secrets are masked in its messages and diffs. */
  maskMessages<Data extends object>(data: Data): Masked<Data> {
    return this.#output.apply(data);
  }

  #maskField(text: string, field: string): string {
    // A value of `withheldValuesFile` marks no manifest as sensitive, so a diff may have it.
    if (field === "before" || field === "after") return this.mask(text);
    if (!MESSAGE_FIELDS.has(field) && !VERSION_FIELDS.has(field)) return text;
    const { known, quotes } = this.#processSecrets ?? {};
    const masked = this.mask(known?.maskMessage(text) ?? text);
    return quotes && MESSAGE_FIELDS.has(field) ? quotes.mask(masked) : masked;
  }

  #containsSecret(text: string): boolean {
    const fragments = this.#fragments();
    for (let index = 0; index < text.length; index += 1) {
      if (fragments.matchLengthAt(text, index) > 0) return true;
    }
    return (
      this.#shortSecrets.size > 0 &&
      [text, ...text.split(/\W/)].some((word) => this.#shortSecrets.has(word))
    );
  }
}

/** The strings and numbers in a value. */
export function scalarStringsOf(value: Json | undefined): readonly string[] {
  const texts: string[] = [];
  function collect(each: Json | undefined): void {
    if (typeof each === "string" || typeof each === "number") texts.push(String(each));
    if (typeof each !== "object" || each === null) return;
    for (const member of Object.values(each)) collect(member);
  }
  collect(value);
  return texts;
}

function keysOf(value: Json | undefined): readonly string[] {
  if (isJsonList(value)) return value.flatMap(keysOf);
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([key, member]) => [key, ...keysOf(member)]);
}

function encodingsOf(secret: string): readonly string[] {
  const encoded = base64Of(secret);
  const bytes = decodeBase64Bytes(encoded) ?? "";
  // `encodeURIComponent` rejects lone surrogates, and leaves five reserved characters as they are.
  const inUrl = encodeURIComponent(secret.toWellFormed()).replaceAll(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16)}`,
  );
  const encodings = [
    secret,
    encoded,
    bytes,
    inUrl,
    inUrl.replaceAll("%20", "+"),
    JSON.stringify(secret).slice(1, -1),
    decodeBase64Bytes(secret) ?? "",
  ];
  return [...new Set(encodings)].filter(({ length }) => length >= SUBSTRING_LENGTH_MIN);
}
