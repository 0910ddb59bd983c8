import type { Digest } from "../../../model/base/digest.ts";
import { base64Of } from "../../../model/base/encoding.ts";
import { groupBy } from "../../../model/base/group-by.ts";
import { extractGeneratedValues, generatedValues } from "../generated/generated-text.ts";
import { containsPemOrHash } from "./embedded.ts";
import { pairItems } from "./lists.ts";
import type { GeneratedText, ObjectText } from "./rendered-strings.ts";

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
  const values = texts.flatMap((source) => {
    const { pattern = [] } = source.field;
    const [keptValues, otherValues] = [source.text, source.other].map(
      (text) => extractGeneratedValues(pattern, text) ?? [],
    );
    const pairs = generatedValues(pattern).flatMap((rendered, index) => {
      const value = keptValues?.[index] ?? rendered;
      const items = pairItems({ rendered, other: otherValues?.[index] ?? "" }, value);
      return [[unquote(rendered), unquote(value)] as const, ...items];
    });
    return [...new Map([...pairs, ...pairItems(source, source.text)])].map(([rendered, value]) => ({
      source,
      rendered,
      value,
    }));
  });
  return values.toSorted((a, b) => Number(isWholeField(b)) - Number(isWholeField(a)));
}

function isWholeField({ source, rendered }: KeptValue): boolean {
  return rendered === source.rendered;
}

function unquote(value: string): string {
  return value.replace(/^(["'])(.*)\1,?$/, "$2");
}

/**
 * The shortest generated value that is replaced in other fields. Shorter ones may occur there by
 * chance.
 */
const PROPAGATED_LENGTH_MIN = 5;

/**
 * Replaces a rendered random value with the kept one wherever a new or changed field repeats it: as
 * plain text, in base64 or as a checksum. If the value to keep is unknown, that field is held.
 */
export function propagateKeptValues(
  texts: readonly GeneratedText[],
  digest: Digest,
): readonly GeneratedText[] {
  const replacedValues = listKeptValues(texts).filter(
    ({ source, rendered, value }) =>
      rendered.length >= PROPAGATED_LENGTH_MIN &&
      (rendered !== value || source.object.access === "unknown"),
  );
  const replacements = replacedValues.flatMap(({ source, rendered, value }) =>
    [String, base64Of, digest].map((encode) => ({
      source,
      from: encode(rendered),
      to: encode(value),
    })),
  );
  return texts.map((field) => {
    if (field.text === field.live || field.object.access === "unknown") return field;
    return replacements.reduce((result, { source, from, to }): GeneratedText => {
      if (!result.text.includes(from) || field.live?.includes(from) === true) return result;
      return source.object.access === "unknown" || source.holdReason !== undefined
        ? { ...result, holdReason: "unknown-source" }
        : { ...result, text: result.text.replaceAll(from, () => to) };
    }, field);
  });
}

/** Matches a value that is too long to occur twice by chance, and is not a date or time. */
const PASSWORD = /^(?![\d\W]*(?:T[\d\W]*Z?)?$)\S{8,}$/;

const NEEDS_NO_ESCAPING = /^[\w.~-]+$/;

/**
 * Copies a generated password that a user edited in a Secret to the URLs and files that embed it.
 * Other differing copies are held, unless the user edited several copies to different values.
 */
export function propagatePasswordEdits(
  texts: readonly GeneratedText[],
  writerOf: WriterOf,
): readonly GeneratedText[] {
  const values = listKeptValues(texts).filter(
    ({ source: { object, path, live, holdReason, rendered: text }, rendered, value }) =>
      object.manifest.id.kind === "Secret" &&
      object.access !== "unknown" &&
      path[0] === "data" &&
      holdReason === undefined &&
      live?.includes(value) === true &&
      PASSWORD.test(rendered) &&
      !containsPemOrHash(text),
  );
  const results = new Map<GeneratedText, GeneratedText>();
  for (const copies of groupBy(values, ({ rendered }) => rendered).values()) {
    if (new Set(copies.map(({ value }) => value)).size === 1) continue;
    const copiesByWriter = groupBy(copies, ({ source }) => writerOf(source));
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
 * field that holds only the password may be the original, so an edit elsewhere never replaces it.
 */
function withEditedPassword(
  field: GeneratedText,
  copy: KeptValue,
  edit: KeptValue | undefined,
): GeneratedText {
  const parts = field.text.split(copy.value);
  const canApplyEdit =
    edit !== undefined &&
    isWholeField(edit) &&
    !isWholeField(copy) &&
    NEEDS_NO_ESCAPING.test(edit.value) &&
    parts.length === field.rendered.split(copy.rendered).length;
  return canApplyEdit
    ? { ...field, text: parts.join(edit.value) }
    : { ...field, holdReason: "copies-differ" };
}
