import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import type { Cryptography } from "../../../model/base/cryptography.ts";
import type { Digest } from "../../../model/base/digest.ts";
import { encodeBase64Bytes } from "../../../model/base/encoding.ts";
import { groupBy } from "../../../model/base/group-by.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { pathText } from "../../../model/base/text.ts";
import { type JsonObject, type PathSegment, textAt } from "../../../model/object/json.ts";
import { annotationOf } from "../../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { Manifest } from "../../manifest.ts";
import {
  findLiveField,
  type GeneratedObject,
  keepLiveValues,
  setField,
} from "../generated/generated-fields.ts";
import {
  extractGeneratedValues,
  fillPattern,
  hasOneGeneratedValue,
  keepsRemovedText,
} from "../generated/generated-text.ts";
import { appliedDigestOf } from "../render-digest.ts";
import { keepCertificates } from "./certificates.ts";
import {
  listKeptValues,
  propagateKeptValues,
  propagatePasswordEdits,
  type WriterOf,
} from "./copies.ts";
import { containsPemOrHash } from "./embedded.ts";
import { keepHashes } from "./hashes.ts";
import { keepListItems } from "./lists.ts";
import {
  decodeField,
  type FixedTextsOf,
  type GeneratedText,
  type HoldReason,
  type RenderedObject,
} from "./rendered-strings.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly digest: Digest;
  readonly nowMs: number;
  readonly fixedTexts: FixedTextsOf;
  readonly writerOf: WriterOf;
  /** The last applied manifests of changed objects. The planner reads them before any write. */
  readonly earlierManifests: readonly Manifest[];
}

export interface KeptObject {
  readonly body: JsonObject;
  /** The fields whose live value must be replaced, each with that live value. */
  readonly outdated: readonly { readonly path: readonly PathSegment[]; readonly live: string }[];
}

export interface KeptValues {
  readonly objects: ReadonlyMap<RenderedObject, KeptObject>;
  /** The objects to hold, because the correct value of a generated field is unknown. */
  readonly held: ReadonlyMap<ObjectKey, readonly Problem[]>;
}

/**
 * Chooses the value to apply for each field that a chart generates differently in each render. Random
 * values keep their live value. Certificates, hashes and copies are updated only if their inputs
 * changed.
 */
export async function chooseGeneratedValues(
  objects: readonly RenderedObject[],
  context: Context,
): Promise<KeptValues> {
  const withLiveValues = new Map(objects.map((each) => [each, keepLiveValues(toGenerated(each))]));
  const withListItems = [...withLiveValues]
    .flatMap(([object, result]) => toTexts(object, result))
    .map((text) =>
      containsPemOrHash(text.rendered)
        ? text
        : keepListItems(withoutRemovedText(text, context.earlierManifests), context.fixedTexts),
    );
  const withSharedValues = propagateKeptValues(
    propagatePasswordEdits(withListItems, context.writerOf),
    context.digest,
  );
  const withCertificates = keepCertificates(withSharedValues, context);
  const { texts, inputHashes } = await keepHashes(
    withCertificates,
    listKeptValues(withCertificates),
    context,
  );
  const textsByObject = groupBy(texts, ({ object }) => object);
  const results = [...withLiveValues].map(([object, { body }]) => {
    const result = toKeptObject(body, textsByObject.get(object) ?? []);
    return [object, withHashInputs(object, result, inputHashes.get(object))] as const;
  });
  const problems = groupBy(texts.flatMap(describeHoldReason), ({ key }) => key);
  return {
    objects: new Map(results),
    held: new Map([...problems].map(([key, each]) => [key, each.map(({ problem }) => problem)])),
  };
}

export function toGenerated({ manifest, live }: Omit<RenderedObject, "access">): GeneratedObject {
  return { body: manifest.body, fields: manifest.rendering?.generated ?? [], live };
}

function toTexts(
  object: RenderedObject,
  { body, conflicts }: ReturnType<typeof keepLiveValues>,
): readonly GeneratedText[] {
  const generated = toGenerated(object);
  return generated.fields.flatMap((field) => {
    const { path, other } = field;
    if (other === undefined) return [];
    const [rendered = "", text = "", live] = [
      textAt(generated.body, ...path),
      textAt(body, ...path),
      textAt(findLiveField(generated, field)),
    ].map((value) => (field.isBase64 === true ? value && decodeField(body, path, value) : value));
    const holdReason = conflicts.includes(field) ? "mixed-text" : undefined;
    return { object, path, field, rendered, other, live, text, holdReason };
  });
}

/**
 * Drops fixed text that Git has removed but that would survive as part of a kept value. Only the
 * last applied manifest can distinguish such text from a longer password. A field with several
 * generated values is held instead, because they may not correspond to the applied ones.
 */
function withoutRemovedText(
  text: GeneratedText,
  earlierManifests: readonly Manifest[],
): GeneratedText {
  const { object, field, live } = text;
  const appliedDigest = appliedDigestOf(object.live[0]);
  if (object.access !== "writable" || live === undefined || appliedDigest === undefined) {
    return text;
  }
  const manifest = earlierManifests.find(({ digest }) => digest === appliedDigest);
  if (manifest === undefined) return text;
  const applied = toGenerated({ manifest, live: object.live });
  // List items may have moved, so the field is found by its live value instead of its path.
  const liveField = findLiveField(toGenerated(object), field);
  const appliedField = applied.fields.find((each) => findLiveField(applied, each) === liveField);
  const [pattern, appliedPattern] = [field.pattern ?? [], appliedField?.pattern ?? []];
  if (!keepsRemovedText(pattern, appliedPattern, live)) return text;
  const values = extractGeneratedValues(appliedPattern, live);
  const isSingleValue = [pattern, appliedPattern].every(hasOneGeneratedValue);
  if (!isSingleValue || values === undefined) return { ...text, holdReason: "mixed-text" };
  // Later steps extract the generated value from `live` again, so it is corrected too.
  const corrected = fillPattern(pattern, values);
  return { ...text, text: corrected, live: corrected };
}

function toKeptObject(withLiveValues: JsonObject, texts: readonly GeneratedText[]): KeptObject {
  const textsToApply = texts.filter(({ holdReason }) => holdReason === undefined);
  const body = textsToApply.reduce(
    (result, { path, field, text }) =>
      setField(result, path, field.isBase64 === true ? encodeBase64Bytes(text) : text),
    withLiveValues,
  );
  const outdated = textsToApply.flatMap(({ path, live: liveText }) => {
    const live = textAt(withLiveValues, ...path) ?? "";
    return liveText === undefined || live === textAt(body, ...path) ? [] : [{ path, live }];
  });
  return { body, outdated };
}

/**
 * Sets the annotation `lockstep.dev/hash-inputs` (see `keepHashes`). To avoid an extra write, a
 * live object that lacks the annotation gets it only together with a pending change.
 */
function withHashInputs(
  { manifest, live: [live = {}] }: RenderedObject,
  kept: KeptObject,
  inputsHash: string | undefined,
): KeptObject {
  const liveInputsHash = annotationOf(live, CONTROL_KEYS.hashInputs);
  const isPending = annotationOf(live, CONTROL_KEYS.rendered) !== manifest.digest;
  if (
    inputsHash === undefined ||
    inputsHash === liveInputsHash ||
    (liveInputsHash === undefined && !isPending)
  ) {
    return kept;
  }
  const path = ["metadata", "annotations", CONTROL_KEYS.hashInputs];
  return {
    body: setField(kept.body, path, inputsHash),
    outdated: [
      ...kept.outdated,
      ...(liveInputsHash === undefined ? [] : [{ path, live: liveInputsHash }]),
    ],
  };
}

const HOLD_REASONS: Readonly<Record<HoldReason, readonly [what: string, expected: string]>> = {
  "mixed-text": [
    "mixes a generated value with text that changed, so its live value cannot be kept",
    "the value set explicitly in the chart's values, or the live field edited to the new form",
  ],
  "list-order": [
    "is a list of generated values whose items may have moved, so it is unknown which to keep",
    "the values set explicitly in the chart's values, or the live list and the list of names that it belongs to, such as user names, reordered to match Git",
  ],
  "copies-differ": [
    "shares a generated value with another field, but their live values differ",
    "the wrong live field edited to the right value, or the value set explicitly in the chart's values",
  ],
  "certificate-issuer": [
    "needs a new certificate, and the key of its CA is not available",
    "a change of the chart's values that renders it again, or the certificate set explicitly in them",
  ],
  "certificate-holder": [
    "needs a new certificate together with an object that is not updated",
    "mode enforce for every object that contains the certificate or its CA, or those objects deleted, or the certificate set explicitly in the chart's values",
  ],
  "hash-input": [
    "is a salted hash of a password that the template computes, and that password may have changed",
    `the hash set explicitly in the chart's values, or the annotation ${CONTROL_KEYS.hashInputs} removed to keep the live one`,
  ],
  "unknown-source": [
    "depends on a generated value of an object that is held or unreadable",
    "the error of that object fixed",
  ],
};

function describeHoldReason(
  generated: GeneratedText,
): readonly { key: ObjectKey; problem: Problem }[] {
  if (generated.holdReason === undefined || generated.object.access === "unknown") return [];
  const { id, location } = generated.object.manifest;
  const [what, expected] = HOLD_REASONS[generated.holdReason];
  const evidence = generated.evidence ?? [];
  const evidenceFields = evidence.map(
    ({ object, path }) => `${objectKey(object.manifest.id)} ${pathText(path)}`,
  );
  const suffix =
    evidenceFields.length === 0 ? "" : ` (the names are in ${evidenceFields.join(", ")})`;
  const problem = {
    where: location.file,
    what: `${objectKey(id)}: ${pathText(generated.path)} ${what}${suffix}`,
    expected,
  };
  const keys = new Set([generated, ...evidence].map(({ object }) => objectKey(object.manifest.id)));
  return [...keys].map((key) => ({ key, problem }));
}
