import type { Cryptography } from "../../../model/base/cryptography.ts";
import type { Digest } from "../../../model/base/digest.ts";
import { base64Of, decodeBase64Bytes, encodeBase64Bytes } from "../../../model/base/encoding.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import { TASK_KINDS } from "../../hook-annotations.ts";
import { isPodMetadata } from "../generated/generated-fields.ts";
import { fillPattern, findPattern, isBlock, isRandom, readPattern } from "../generated/pattern.ts";
import {
  type FilledHole,
  findFixedTexts,
  type GeneratedText,
  type HoldReason,
  type ObjectText,
  withHold,
  withValues,
} from "./rendered-strings.ts";
import { findSecondCopy } from "./second-copy.ts";

/** A generated value of the render, and the value that is applied in its place. */
export interface KeptValue {
  readonly source: GeneratedText;
  readonly rendered: string;
  readonly value: string;
}

/** Who owns the live value of a field: only `other` field managers, only `lockstep`, or `both`. */
export type WriterOf = (
  field: Pick<ObjectText, "object" | "path">,
) => "other" | "both" | "lockstep";

/**
 * Pairs each generated value in the fields with the value to apply. Values that are a whole field come
 * first.
 */
export function listKeptValues(texts: readonly GeneratedText[]): readonly KeptValue[] {
  const values = texts.flatMap((source) =>
    source.holes.map(({ rendered, value = rendered }) => ({ source, rendered, value })),
  );
  return values.toSorted((a, b) => Number(isWholeField(b)) - Number(isWholeField(a)));
}

function isWholeField({ source, rendered }: KeptValue): boolean {
  return rendered === source.rendered;
}

/** The shortest generated value that identifies its copies. Shorter ones may be equal by chance. */
const COPY_LENGTH_MIN = 5;

/** What a hole must hold, because the render has the same random value in another field. */
interface Copy {
  readonly value: string;
  /** Whether it is the base64 or the checksum of that value. */
  readonly isEncoded: boolean;
}

/** The copies of the values that were read from the cluster, by their rendered text. */
function indexCopies(texts: readonly GeneratedText[], digest: Digest): ReadonlyMap<string, Copy> {
  const known = listKeptValues(texts.filter(({ holdReason }) => holdReason === undefined))
    .filter(
      ({ source, rendered }) =>
        rendered.length >= COPY_LENGTH_MIN &&
        !isBlock(rendered) &&
        source.holes.some((hole) => hole.rendered === rendered && hole.value !== undefined),
    )
    .toReversed();
  return new Map(
    [String, base64Of, digest].flatMap((encode) =>
      known.map(
        ({ rendered, value }) =>
          [encode(rendered), { value: encode(value), isEncoded: encode !== String }] as const,
      ),
    ),
  );
}

/** Also finds copies inside base64, as in the header `Authorization: Basic …`. */
function findCopy(hole: FilledHole, copies: ReadonlyMap<string, Copy>): Copy | undefined {
  const [rendered = "", low = "", high = ""] = [hole.rendered, ...hole.pinned].map(
    decodeBase64Bytes,
  );
  const pattern = findPattern([low, high]);
  const values = readPattern(pattern, rendered)?.map((each) => copies.get(each)?.value) ?? [];
  return values.length > 0 && values.every((each) => each !== undefined)
    ? { value: encodeBase64Bytes(fillPattern(pattern, values)), isEncoded: true }
    : copies.get(hole.rendered);
}

/**
 * Gives a hole the kept value of another field that has the same random value in the render: as plain
 * text, in base64 or as a checksum. That ends a hold if the live text has the value too.
 */
export function fillCopies(
  texts: readonly GeneratedText[],
  { digest, writerOf }: { readonly digest: Digest; readonly writerOf: WriterOf },
): readonly GeneratedText[] {
  const copies = indexCopies(texts, digest);
  return texts.map((field) => {
    const { holdReason, holes, live } = field;
    if (holdReason === "list-order" || (live !== undefined && isPodMetadata(field.field))) {
      return field;
    }
    const values = holes.map((hole) => {
      const copy = findCopy(hole, copies);
      if (copy === undefined || copy.value === hole.value) return hole.value;
      if (copy.isEncoded) {
        return hole.value !== undefined && writerOf(field) === "other" ? hole.value : copy.value;
      }
      const isUsable = holdReason === undefined || live?.includes(copy.value) === true;
      return hole.value ?? (isUsable ? copy.value : undefined);
    });
    const isUnchanged = values.every((value, index) => value === holes[index]?.value);
    const isStillHeld = holdReason !== undefined && values.includes(undefined);
    return isUnchanged || isStillHeld ? field : withValues(field, values);
  });
}

/**
 * Checks the new holes, which get their rendered value. One that contains a rendered value of another
 * field gets the kept one in its place, or is held if that is unknown.
 */
export function checkNewHoles(
  texts: readonly GeneratedText[],
  digest: Digest,
): readonly GeneratedText[] {
  const replaced = listKeptValues(texts).filter(
    ({ source, rendered, value }) =>
      rendered.length >= COPY_LENGTH_MIN &&
      !isBlock(rendered) &&
      (rendered !== value || isUnknown(source)),
  );
  return texts.map((field) => {
    const newHoles = field.holes.filter(({ value }) => value === undefined);
    if (newHoles.length === 0 || isUnknown(field)) return field;
    const replacements = replaced.flatMap(({ source, rendered, value }) =>
      [String, base64Of, digest]
        .map((encode) => ({ source, from: encode(rendered), to: encode(value) }))
        .filter(({ from }) => newHoles.some((hole) => hole.rendered.includes(from))),
    );
    if (replacements.some(({ source }) => isUnknown(source))) {
      return withHold(field, "unknown-source");
    }
    const text = replacements.reduce(
      (result, { from, to }) => result.replaceAll(from, () => to),
      field.text,
    );
    return { ...field, text };
  });
}

/**
 * A hash of several parts may include another field's password. So a new one is held if that password differs
 * from the render's, and a live one once it is rotated. If the parts are not found, every password counts.
 */
export async function holdSharedHashes(
  texts: readonly GeneratedText[],
  { cryptography, digest }: { readonly cryptography: Cryptography; readonly digest: Digest },
): Promise<readonly GeneratedText[]> {
  const passwords = texts.flatMap((field) =>
    field.holes.flatMap(({ pinned, rendered, value = rendered }) =>
      isRandom(pinned) && !isPodMetadata(field.field) ? { field, rendered, value } : [],
    ),
  );
  const replaced = passwords.filter(({ rendered, value }) => value !== rendered);
  const rotated = replaced.filter(
    ({ field, value }) =>
      field.live?.includes(value) === true && findSecondCopy(field)?.text.includes(value) === false,
  );
  async function mayInclude(
    field: GeneratedText,
    hole: FilledHole,
    suspects: typeof passwords,
  ): Promise<boolean> {
    if (suspects.length === 0 || !isHashOfParts(hole.pinned[0], digest)) return false;
    const candidates = [...new Set(passwords.map(({ rendered }) => rendered))];
    const parts = await cryptography.findHashedParts(
      hole.rendered,
      candidates,
      listFixedParts(field),
    );
    return suspects.some(({ rendered }) => parts?.includes(rendered) ?? true);
  }
  async function isNewAndWrong(field: GeneratedText, hole: FilledHole): Promise<boolean> {
    const isNew = hole.value === undefined && field.text.includes(hole.rendered);
    return isNew && mayInclude(field, hole, replaced);
  }
  /** Only one pass sees a rotation, so the second copy remembers the hold. */
  async function isOutdated(field: GeneratedText, hole: FilledHole): Promise<boolean> {
    const kept = findSecondCopy(field);
    if (hole.value === undefined || kept?.text !== field.text) return false;
    return kept.heldFor === "shared-hash"
      ? isHashOfParts(hole.pinned[0], digest)
      : mayInclude(field, hole, rotated);
  }
  const results: GeneratedText[] = [];
  for (const field of texts) {
    const checked = await holdIfAny(field, isNewAndWrong, "new-shared-hash");
    results.push(await holdIfAny(checked, isOutdated, "shared-hash"));
  }
  return results;
}

async function holdIfAny(
  field: GeneratedText,
  isWrong: (field: GeneratedText, hole: FilledHole) => Promise<boolean>,
  reason: HoldReason,
): Promise<GeneratedText> {
  const isChecksum = field.path.includes("metadata");
  for (const hole of isChecksum ? [] : field.holes) {
    if (await isWrong(field, hole)) return withHold(field, reason);
  }
  return field;
}

/** The strings of the field's object and chart that a hash may include, such as a user name. */
function listFixedParts({ field, object }: GeneratedText): readonly string[] {
  const own = findFixedTexts(object.manifest).short.map(({ rendered }) => rendered);
  return [...new Set([...own, ...(field.hashInputs ?? []).map(([, text]) => text)])];
}

/**
 * Nothing in a hash that another tool wrote shows what it was made from. It is held if Helm's record has other
 * values than Git, and marked as unverified if there is no record.
 */
export async function checkInheritedHashes(
  texts: readonly GeneratedText[],
  context: { readonly digest: Digest; readonly matchesRecord: () => Promise<boolean | undefined> },
): Promise<readonly GeneratedText[]> {
  const inherited = texts.filter((field) => {
    const kept = findSecondCopy(field);
    const isAnswer = kept?.heldFor !== undefined && kept.text !== field.live;
    const isFirstSight =
      field.object.applied === "none" && field.livePinned === undefined && !isAnswer;
    return (
      isFirstSight &&
      !isUnknown(field) &&
      field.text === field.live &&
      !field.path.includes("metadata") &&
      field.holes.some(
        ({ pinned }) =>
          isHashOfParts(pinned[0], context.digest) ||
          (!isRandom(pinned) && decodeBase64Bytes(pinned[0])?.includes("qqqq")),
      )
    );
  });
  const matches = inherited.length === 0 || (await context.matchesRecord());
  return texts.map((field) => {
    const kept = findSecondCopy(field);
    const isInherited = inherited.includes(field);
    if (isInherited && matches === false) return withHold(field, "other-values");
    const isUnverified = isInherited
      ? matches === undefined
      : kept?.isUnverified && kept.text === field.text;
    return isUnverified ? { ...field, isUnverified } : field;
  });
}

/** The longest random string whose hash is recognised. */
const HASHED_LENGTH_MAX = 256;

/** Whether a pinned word is a hash or ciphertext, other than the SHA-256 of one random string. */
function isHashOfParts(low: string, digest: Digest): boolean {
  if (!/^(?:[0-9a-f]{32,}|q[0-9a-f]{51}q)$/.test(low) || /^(.)\1+$/.test(low)) return false;
  const markers = Array.from({ length: HASHED_LENGTH_MAX }, (_, index) => "q".repeat(index + 1));
  return !markers.some((marker) => digest(marker).startsWith(low));
}

function isUnknown({ holdReason, object }: GeneratedText): boolean {
  return holdReason !== undefined || object.access === "unknown";
}

/** Matches a value that is too long to occur twice by chance, and is not a date or time. */
const PASSWORD = /^(?![\d\W]*(?:T[\d\W]*Z?)?$)\S{8,}$/;

const NEEDS_NO_ESCAPING = /^[\w.~-]+$/;

/**
 * Copies a generated password that a user edited to the URLs and files that embed it. Other
 * differing copies are held, unless the user edited several copies to different values.
 */
export function propagatePasswordEdits(
  texts: readonly GeneratedText[],
  writerOf: WriterOf,
): readonly GeneratedText[] {
  const values = listKeptValues(texts).filter(
    ({ source, rendered, value }) =>
      !isUnknown(source) &&
      !isPodMetadata(source.field) &&
      !TASK_KINDS.has(kindKey(source.object.manifest.id)) &&
      source.live?.includes(value) === true &&
      PASSWORD.test(rendered) &&
      !isBlock(rendered),
  );
  const results = new Map<GeneratedText, GeneratedText>();
  for (const copies of Map.groupBy(values, ({ rendered }) => rendered).values()) {
    if (new Set(copies.map(({ value }) => value)).size === 1) continue;
    const copiesByWriter = Map.groupBy(copies, ({ source }) => writerOf(source));
    const edits = copiesByWriter.get("other") ?? copiesByWriter.get("both") ?? [];
    // A user who edited several copies may have meant them to differ, as with an escaped password.
    if (new Set(edits.map(({ value }) => value)).size > 1) continue;
    const edit = edits.find(isWholeField) ?? edits[0];
    for (const copy of copies.filter(({ value }) => value !== edit?.value)) {
      results.set(
        copy.source,
        withEditedPassword(results.get(copy.source) ?? copy.source, copy, edit),
      );
    }
  }
  return texts.map((field) => results.get(field) ?? field);
}

/**
 * Puts the edited password into one copy, or holds the copy with the reason `copies-differ`. A
 * Secret's field that holds only the password may be the original, so an edit elsewhere never replaces it.
 */
function withEditedPassword(
  field: GeneratedText,
  copy: KeptValue,
  edit: KeptValue | undefined,
): GeneratedText {
  const [isOriginal, mayBeOriginal] = [edit, copy].map(
    (each) =>
      each !== undefined && isWholeField(each) && each.source.object.manifest.id.kind === "Secret",
  );
  const { value = "" } = edit ?? {};
  if (!isOriginal || mayBeOriginal || !NEEDS_NO_ESCAPING.test(value) || isUnknown(field)) {
    return withHold(field, "copies-differ");
  }
  return withValues(
    field,
    field.holes.map((hole) => (hole.rendered === copy.rendered ? value : hole.value)),
  );
}
