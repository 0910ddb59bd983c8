import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import type { Cryptography } from "../../../model/base/cryptography.ts";
import type { Digest } from "../../../model/base/digest.ts";
import { annotationOf } from "../../../model/object/live-object.ts";
import type { KeptValue } from "./copies.ts";
import { type Embedded, fillEmbedded, findEmbedded, HASH } from "./embedded.ts";
import {
  chooseFrame,
  type FixedTextsOf,
  type GeneratedText,
  type HoldReason,
  type RenderedObject,
} from "./rendered-strings.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly digest: Digest;
  readonly fixedTexts: FixedTextsOf;
}

/** A string that may be the password of a hash. */
interface Candidate {
  readonly rendered: string;
  readonly value: string;
  readonly isLikely: boolean;
  readonly object?: RenderedObject;
  /** Set for a generated password whose live value could not be found. */
  readonly isUnknown?: boolean;
}

/** bcrypt reads no more than this. */
const PASSWORD_LENGTH_MAX = 72;

/** A comparison takes about 0.1 seconds, so the search ends after this many for one hash. */
const TRIES_PER_HASH_MAX = 48;

/** The most failed comparisons for all hashes of one render. */
const MISSES_MAX = 240;

const PASSWORD_KEY = /pass|pwd|secret|token/i;

/**
 * A chart's bcrypt hashes get a new salt in each render. This keeps each live hash that still matches
 * its password, and replaces the others. The password is found by testing the strings of the chart's
 * inputs and output against the rendered hash.
 *
 * @returns The fields, and `stamps`: the annotation `hashInputs` for each object with a hash whose
 * password was not found. It is a hash of all inputs, which shows later whether the password may have
 * changed.
 */
export async function keepHashes(
  texts: readonly GeneratedText[],
  values: readonly KeptValue[],
  context: Context,
): Promise<{
  readonly texts: readonly GeneratedText[];
  readonly stamps: ReadonlyMap<RenderedObject, string>;
}> {
  const search = new PasswordSearch(values, context);
  const stamps = new Map<RenderedObject, string>();
  const results: GeneratedText[] = [];
  for (const kept of texts) {
    const rendered = findEmbedded(kept.rendered, HASH);
    const hashes: string[] = [];
    let holdReason: HoldReason | undefined;
    for (const hash of rendered) {
      const subject = { kept, hash: hash.value, live: findLiveHash(kept, hash, rendered) };
      const choice = kept.other.includes(hash.value)
        ? { hash: hash.value }
        : await chooseHash(subject, search, context);
      hashes.push(choice.hash);
      holdReason ??= choice.holdReason;
      if (choice.stamp !== undefined) stamps.set(kept.object, choice.stamp);
    }
    results.push(hashes.length === 0 ? kept : withHashes(kept, hashes, holdReason));
  }
  return { texts: results, stamps };
}

function withHashes(
  kept: GeneratedText,
  hashes: readonly string[],
  holdReason: HoldReason | undefined,
): GeneratedText {
  const frame = chooseFrame(kept, HASH);
  return (holdReason ?? frame.holdReason) === undefined
    ? { ...kept, text: fillEmbedded(frame.text, HASH, hashes), holdReason }
    : { ...kept, holdReason: holdReason ?? frame.holdReason };
}

/** The live hash with the same label, such as the user name in an htpasswd file. */
function findLiveHash(
  kept: GeneratedText,
  hash: Embedded,
  rendered: readonly Embedded[],
): string | undefined {
  const [wanted = [], found = []] = [rendered, findEmbedded(kept.live ?? "", HASH)].map((hashes) =>
    hashes.filter(({ label }) => label === hash.label),
  );
  return found[wanted.indexOf(hash)]?.value;
}

interface HashField {
  readonly kept: GeneratedText;
  readonly hash: string;
  readonly live: string | undefined;
}

interface Choice {
  readonly hash: string;
  readonly holdReason?: HoldReason;
  readonly stamp?: string;
}

async function chooseHash(
  subject: HashField,
  search: PasswordSearch,
  context: Context,
): Promise<Choice> {
  const { hash, live } = subject;
  const { cryptography } = context;
  const password = await search.find(subject);
  if (password === undefined) return chooseByInputs(subject, search.hasKeptValues, context);
  if (password.isUnknown === true) return { hash, holdReason: "unknown-source" };
  if (live !== undefined && (await cryptography.matchesHash(password.value, live))) {
    return { hash: live };
  }
  if (password.value === password.rendered) return { hash };
  return { hash: await cryptography.hashWithSaltOf(password.value, hash) };
}

/**
 * Chooses a hash whose password was not found, because the template computes it. The live hash is kept
 * while the chart's inputs are unchanged. After a change the rendered hash is used, unless its password
 * may derive from a random value that a live one replaced. The object is then held.
 */
async function chooseByInputs(
  { kept, hash, live }: HashField,
  hasKeptValues: boolean,
  { cryptography, digest }: Context,
): Promise<Choice> {
  const inputs = digest(JSON.stringify(kept.field.hashInputs ?? []));
  const liveStamp = annotationOf(kept.object.live[0] ?? {}, CONTROL_KEYS.hashInputs);
  const isStale = liveStamp !== undefined && !(await cryptography.matchesHash(inputs, liveStamp));
  const salt = findEmbedded(kept.rendered, HASH)[0]?.value ?? hash;
  const stamp =
    liveStamp === undefined || isStale
      ? await cryptography.hashWithSaltOf(inputs, salt)
      : liveStamp;
  if (live !== undefined && !isStale) return { hash: live, stamp };
  return hasKeptValues ? { hash, holdReason: "hash-input" } : { hash, stamp };
}

/** Finds the passwords of the hashes of one render, in an order that is the same for each render. */
class PasswordSearch {
  readonly #values: readonly KeptValue[];
  readonly #context: Context;
  readonly #passwordByHash = new Map<string, Candidate | undefined>();
  #missCount = 0;

  constructor(values: readonly KeptValue[], context: Context) {
    this.#values = values.filter(
      ({ source, rendered }) =>
        isPassword(rendered) &&
        !source.path.includes("metadata") &&
        findEmbedded(source.rendered, HASH).every(({ value }) => !overlap(value, rendered)),
    );
    this.#context = context;
  }

  /** Whether any random value that could be part of a password is replaced by a live one. */
  get hasKeptValues(): boolean {
    return this.#values.some(({ rendered, value }) => rendered !== value);
  }

  async find({ kept, hash }: HashField): Promise<Candidate | undefined> {
    if (this.#passwordByHash.has(hash)) return this.#passwordByHash.get(hash);
    let password: Candidate | undefined;
    for (const candidate of this.#listCandidates(kept)) {
      if (this.#missCount >= MISSES_MAX) break;
      if (await this.#context.cryptography.matchesHash(candidate.rendered, hash)) {
        password = candidate;
        break;
      }
      this.#missCount += 1;
    }
    this.#passwordByHash.set(hash, password);
    return password;
  }

  #listCandidates(kept: GeneratedText): readonly Candidate[] {
    const generated = this.#values.map(({ source, rendered, value }) => ({
      rendered,
      value: source.field.isBase64 === true ? decodeUtf8(value) : value,
      isLikely: true,
      object: source.object,
      isUnknown: source.holdReason !== undefined || source.object.access === "unknown",
    }));
    const inputs = (kept.field.hashInputs ?? []).map(([key, text]) => fixedCandidate(key, text));
    const outputs = this.#context.fixedTexts().flatMap(({ object, short }) =>
      short
        .filter(({ path }) => object.manifest.id.kind === "Secret" && path[0] === "data")
        .map(({ path, rendered }) => ({
          ...fixedCandidate(path.join(), decodeUtf8(rendered)),
          object,
        })),
    );
    // Users rarely share a password, so one that was already found is tried later.
    const foundPasswords = new Set(
      [...this.#passwordByHash.values()].map((each) => each?.rendered),
    );
    function rankOf({ rendered, isLikely, object }: Candidate): number {
      return (
        (isLikely ? 0 : 4) +
        (foundPasswords.has(rendered) ? 2 : 0) +
        (object === kept.object ? 0 : 1)
      );
    }
    const seenTexts = new Set<string>();
    return [...generated, ...inputs, ...outputs]
      .filter(({ rendered }) => isPassword(rendered))
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .filter(({ rendered }) => !seenTexts.has(rendered) && seenTexts.add(rendered))
      .slice(0, TRIES_PER_HASH_MAX);
  }
}

function fixedCandidate(key: string, text: string): Candidate {
  return { rendered: text, value: text, isLikely: PASSWORD_KEY.test(key) };
}

function isPassword(text: string): boolean {
  return text.length <= PASSWORD_LENGTH_MAX && !text.trimEnd().includes("\n");
}

function overlap(a: string, b: string): boolean {
  return a.includes(b) || b.includes(a);
}

/** Reads bytes as UTF-8. Other bytes are returned as they are. */
function decodeUtf8(bytes: string): string {
  try {
    return decodeURIComponent(
      bytes.replace(/[%\u0080-\u00ff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`),
    );
  } catch {
    return bytes;
  }
}
