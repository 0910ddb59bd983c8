import { isJsonEqual, valueAt } from "../../../model/object/json.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import { TASK_KINDS } from "../../hook-annotations.ts";
import { findPemBlocks } from "../generated/embedded.ts";
import {
  decodeValue,
  fieldIdOf,
  findLiveValue,
  type GeneratedField,
  isPodChecksum,
  isPodMetadata,
} from "../generated/generated-fields.ts";
import {
  findPattern,
  isBlock,
  isRandom,
  isWhole,
  readPattern,
  wholePattern,
} from "../generated/pattern.ts";
import { appliedDigestOf, hasDigestVersion } from "../render-digest.ts";
import { matchHoles } from "./holes.ts";
import { findFittingPattern, keepLiveValues } from "./reading.ts";
import {
  type GeneratedText,
  type RenderedObject,
  withHold,
  withValues,
} from "./rendered-strings.ts";
import { findSecondCopy } from "./second-copy.ts";

/** The generated fields of an object, each with the values of its own live text or second copy. */
export function readLiveTexts(object: RenderedObject): readonly GeneratedText[] {
  const { body, rendering } = object.manifest;
  return (rendering?.generated ?? []).map((field) => {
    const { path, pinned = ["", ""], encoding } = field;
    const rendered = decodeValue(field, valueAt(body, ...path) ?? null);
    const pattern =
      encoding === "json" ? wholePattern(pinned) : findFittingPattern(pinned, rendered);
    const renderedValues = readPattern(pattern, rendered) ?? [];
    const holes = pattern.holes.map((hole, index) => ({
      pinned: hole,
      rendered: renderedValues[index] ?? "",
      value: undefined,
    }));
    const text = { object, path, field, pinned, pattern, holes, rendered, text: rendered };
    return chooseValues({ ...text, ...findLiveText(object, field) });
  });
}

/** The same field in the applied manifest. An unnamed list item, such as an argument, may have moved. */
function findAppliedField(
  { manifest, applied }: RenderedObject,
  field: GeneratedField,
): GeneratedField | undefined {
  if (typeof applied !== "object") return undefined;
  if (applied === manifest) return field;
  const fields = applied.rendering?.generated ?? [];
  const id = fieldIdOf(manifest.body, field.path);
  const [siblings = [], appliedSiblings = []] = [manifest.rendering?.generated ?? [], fields].map(
    (all) => all.filter(({ path }) => path.slice(0, -1).join() === field.path.slice(0, -1).join()),
  );
  const isOnlyItem =
    typeof field.path.at(-1) === "number" && siblings.length === 1 && appliedSiblings.length === 1;
  const moved = appliedSiblings.find(
    ({ pinned }) => isOnlyItem && isJsonEqual(pinned, field.pinned),
  );
  return fields.find(({ path }) => fieldIdOf(applied.body, path) === id) ?? moved;
}

function findLiveText(
  object: RenderedObject,
  field: GeneratedField,
): Pick<GeneratedText, "live" | "livePinned"> {
  const { manifest, applied } = object;
  const appliedBody = typeof applied === "object" ? applied.body : undefined;
  const appliedField = findAppliedField(object, field);
  const [live, fixed] = (
    appliedField
      ? [findLiveValue(appliedBody, object.live, appliedField.path)]
      : [object.live, appliedBody].map((each) => findLiveValue(manifest.body, each, field.path))
  ).map((value) => ((value ?? "") === "" ? undefined : decodeValue(field, value ?? null)));
  const { text, pinned } = findSecondCopy({ object, path: field.path }) ?? {};
  if (text === live && fixed === undefined && pinned !== undefined) {
    return { live, livePinned: pinned };
  }
  // The chart generates what was set explicitly or looked up before.
  if (fixed !== undefined) return { live: live ?? fixed, livePinned: "fixed" };
  if (live === undefined) return { live: text, livePinned: pinned };
  const isUnknown = hasLostPatterns(object) && !isJsonEqual(pinned, field.pinned);
  return { live, livePinned: isUnknown ? "unknown" : appliedField?.pinned };
}

function hasLostPatterns({ applied, live }: RenderedObject): boolean {
  return applied === "unknown" && hasDigestVersion(appliedDigestOf(live) ?? "");
}

function chooseValues(field: GeneratedText): GeneratedText {
  const { live, object, pattern } = field;
  if (live === undefined) return field;
  if (field.field.pinned === undefined) return keepWithoutPattern(field, live);
  if (isPodChecksum(field.field) && isWhole(pattern)) return withValues(field, [live]);
  const result = withSecondCopy(keepLiveValues(field));
  if (result.holdReason === undefined) return result;
  // Nothing depends on these values, so a new one does no harm.
  const isDisposable =
    isTask(object) ||
    isPodMetadata(field.field) ||
    (object.applied === "none" && object.live === undefined);
  return isDisposable || wasRemovedToReplace(field) ? { ...field, live: undefined } : result;
}

/** Without a pattern, the live text is right only for the manifest that it was made from, or if all of it is random. */
function keepWithoutPattern(field: GeneratedText, live: string): GeneratedText {
  const { livePinned, object } = field;
  const isUsable =
    object.applied === object.manifest || (typeof livePinned === "object" && isRandom(livePinned));
  return isUsable ? withValues(field, [live]) : withHold(field, "mixed-text");
}

/** Reads a live text whose fixed parts were edited, with the help of the values that it had before. */
function withSecondCopy(field: GeneratedText): GeneratedText {
  const { live = "", pattern } = field;
  const kept = findSecondCopy(field);
  if (field.holdReason === undefined || kept === undefined) return field;
  // A hash that was edited while it was held is the user's answer to the hold.
  const isAnswer =
    field.holdReason === "changed-input" && kept.heldFor !== undefined && kept.text !== live;
  const answer = isAnswer ? readPattern(pattern, live) : undefined;
  if (answer !== undefined) return withValues(field, answer);
  const earlier = keepLiveValues({
    ...withValues(field, []),
    live: kept.text,
    livePinned: kept.pinned,
  });
  const values = field.holes.map(({ value }, index) => {
    const candidate = earlier.holes[index]?.value;
    const lineStart = pattern.fixed[index]?.split("\n").at(-1) ?? "";
    const isLineDeleted = kept.text.trimEnd().includes("\n") && !live.includes(lineStart);
    return value ?? (isLineDeleted || live.includes(candidate ?? "") ? candidate : undefined);
  });
  return earlier.holdReason !== undefined || values.includes(undefined)
    ? field
    : withValues(field, values);
}

export function isTask({ manifest }: RenderedObject): boolean {
  return TASK_KINDS.has(kindKey(manifest.id));
}

/** Whether the user has removed a held field from its object, which asks for a new value. */
function wasRemovedToReplace({ object, field, pattern }: GeneratedText): boolean {
  const { live, manifest } = object;
  const { pinned } = findAppliedField(object, field) ?? {};
  if (live === undefined || findLiveValue(manifest.body, live, field.path) !== undefined) {
    return false;
  }
  return (
    pinned === undefined ||
    (!isJsonEqual(pinned, field.pinned) && !matchHoles(findPattern(pinned), pattern))
  );
}

/** Nothing is locked with an annotation, or with a time in a ConfigMap. */
function mayBeCredential({ object, path, holes }: GeneratedText): boolean {
  return (
    !path.includes("metadata") &&
    (object.manifest.id.kind === "Secret" || holes.some(({ pinned }) => isRandom(pinned)))
  );
}

/** Holds each field that was applied before, and whose value is neither in the cluster nor in a second copy. */
export function holdLostValues(texts: readonly GeneratedText[]): readonly GeneratedText[] {
  function isLost({ rendered, value }: GeneratedText["holes"][number]): boolean {
    if (!isBlock(rendered)) return value === undefined;
    // A certificate or a hash can be made again, but a private key cannot.
    const [block = ""] = findPemBlocks(rendered);
    return (
      block.includes("PRIVATE KEY") &&
      !texts.some((each) => each.live !== undefined && findPemBlocks(each.rendered).includes(block))
    );
  }
  return texts.map((text) => {
    const { object, field } = text;
    if (text.live !== undefined || isTask(object) || isPodMetadata(field)) return text;
    const wasApplied =
      findAppliedField(object, field) !== undefined ||
      (object.earlierUser !== undefined && mayBeCredential(text)) ||
      (object.applied === "unknown" && object.live === undefined);
    return wasApplied && !wasRemovedToReplace(text) && text.holes.some(isLost)
      ? withHold(text, "lost")
      : text;
  });
}
