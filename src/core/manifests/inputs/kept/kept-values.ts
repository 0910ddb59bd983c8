import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import type { Cryptography } from "../../../model/base/cryptography.ts";
import type { Digest } from "../../../model/base/digest.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { pathText } from "../../../model/base/text.ts";
import { formatTime, timeText } from "../../../model/base/time.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  type PathSegment,
} from "../../../model/object/json.ts";
import { annotationOf } from "../../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { Warning } from "../../manifest.ts";
import { encodeValue, fieldIdOf, findLiveValue, setField } from "../generated/generated-fields.ts";
import { keepCertificates } from "./certificates.ts";
import {
  checkInheritedHashes,
  checkNewHoles,
  fillCopies,
  holdSharedHashes,
  listKeptValues,
  propagatePasswordEdits,
  type WriterOf,
} from "./copies.ts";
import { keepHashes } from "./hashes.ts";
import { keepListItems } from "./lists.ts";
import { holdLostValues, isTask, readLiveTexts } from "./live-texts.ts";
import {
  type FixedTextsOf,
  type GeneratedText,
  type HoldReason,
  type KeptField,
  type RenderedObject,
  withValues,
} from "./rendered-strings.ts";
import { restoreRemovedValues, toSecondCopy } from "./second-copy.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly digest: Digest;
  readonly nowMs: number;
  readonly renewsSinceMs: number;
  readonly fixedTexts: FixedTextsOf;
  readonly writerOf: WriterOf;
  /** Whether the deployed Helm release has Git's chart version and values, if it has a record. */
  readonly matchesRecord: () => Promise<boolean | undefined>;
}

export interface KeptObject {
  readonly body: JsonObject;
  /** The fields whose live value must be replaced, each with that live value. */
  readonly outdated: readonly { readonly path: readonly PathSegment[]; readonly live: Json }[];
  /** The second copy of its generated values, by `fieldIdOf`. */
  readonly kept: ReadonlyMap<string, KeptField>;
  readonly isRenewal: boolean;
}

export interface KeptValues {
  readonly objects: ReadonlyMap<RenderedObject, KeptObject>;
  /** The objects to hold, because the correct value of a generated field is unknown. */
  readonly held: ReadonlyMap<ObjectKey, readonly Problem[]>;
  readonly warnings: readonly Warning[];
  /** When the next certificate is due or expires. */
  readonly renewAtMs: number;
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
  const all = objects.flatMap(readLiveTexts);
  const read = all
    .filter(({ field }) => field.pinned !== undefined)
    .map((text) => keepListItems(keepUnreadable(text, context.writerOf), context.fixedTexts))
    .map(restoreRemovedValues);
  const edited = propagatePasswordEdits(read, context.writerOf);
  const withCopies = checkNewHoles(holdLostValues(fillCopies(edited, context)), context.digest);
  const checked = await checkInheritedHashes(await holdSharedHashes(withCopies, context), context);
  const { texts: withCertificates, renewAtMs } = keepCertificates(checked, context);
  const hashed = await keepHashes(withCertificates, listKeptValues(withCertificates), context);
  const texts = [
    ...hashed.texts,
    ...holdLostValues(all.filter(({ field }) => field.pinned === undefined)),
  ];
  const textsByObject = Map.groupBy(texts, ({ object }) => object);
  const results = objects.map((object) => {
    const result = toKeptObject(object, textsByObject.get(object) ?? []);
    return [object, withHashInputs(object, result, hashed.inputHashes.get(object))] as const;
  });
  const problems = Map.groupBy(texts.flatMap(describeHoldReason), ({ key }) => key);
  return {
    objects: new Map(results),
    held: new Map([...problems].map(([key, each]) => [key, each.map(({ problem }) => problem)])),
    warnings: [
      ...texts.filter((each) => each.isUnverified).map(warnOfStaleField),
      ...texts.flatMap(warnOfExpiry),
    ],
    renewAtMs,
  };
}

/** The manifest's body with its live generated values, without checking that those are still valid. */
export function withLiveValues(object: RenderedObject): JsonObject {
  return toKeptObject(object, readLiveTexts(object)).body;
}

/** Lockstep's own text stays while its pattern does, even if it does not fit, as when `keys` chose another order. */
function keepUnreadable(text: GeneratedText, writerOf: WriterOf): GeneratedText {
  const { holdReason, livePinned, pinned } = text;
  const isOwn =
    holdReason !== undefined && isJsonEqual(livePinned, pinned) && writerOf(text) === "lockstep";
  return isOwn ? { ...withValues(text, []), holes: [], text: text.text } : text;
}

function warnOfStaleField({ object: { manifest }, path }: GeneratedText): Warning {
  const what =
    "may be stale: another tool made it, and no Helm record shows from which values. Check it, and set the live field if it is wrong";
  return {
    where: manifest.location.file,
    what: `${objectKey(manifest.id)}: ${pathText(path)} ${what}`,
  };
}

function warnOfExpiry({ expiresAtMs, object: { manifest }, path }: GeneratedText): Warning[] {
  if (expiresAtMs === undefined) return [];
  const what = `${objectKey(manifest.id)}: ${pathText(path)} belongs to a certificate that expires at ${timeText(formatTime(expiresAtMs))}. It is not renewed, because an object that contains it or its CA is not updated, such as an install hook or one in another mode than enforce`;
  return [{ where: manifest.location.file, what }];
}

const HASH_INPUTS_PATH = ["metadata", "annotations", CONTROL_KEYS.hashInputs];

function toKeptObject(
  { manifest, live }: RenderedObject,
  texts: readonly GeneratedText[],
): KeptObject {
  const inputsHash = annotationOf(live ?? {}, CONTROL_KEYS.hashInputs);
  const body = texts.reduce(
    (result, { path, field, text }) => setField(result, path, encodeValue(field, text)),
    inputsHash === undefined
      ? manifest.body
      : setField(manifest.body, HASH_INPUTS_PATH, inputsHash),
  );
  const outdated = texts.flatMap(({ path, text, live: liveText }) => {
    const value = findLiveValue(manifest.body, live, path);
    return value === undefined || text === liveText ? [] : [{ path, live: value }];
  });
  const copies = texts.flatMap((text) => {
    const id = fieldIdOf(manifest.body, text.path);
    const copy = isTask(text.object) ? undefined : toSecondCopy(text);
    return copy === undefined ? [] : [[id, copy] as const];
  });
  return { body, outdated, kept: new Map(copies), isRenewal: texts.some((each) => each.isRenewal) };
}

/**
 * Sets the annotation `lockstep.dev/hash-inputs` (see `keepHashes`). To avoid an extra write, a
 * live object that lacks the annotation gets it only together with a pending change.
 */
function withHashInputs(
  { manifest, live = {} }: RenderedObject,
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
  const path = HASH_INPUTS_PATH;
  return {
    ...kept,
    body: setField(kept.body, path, inputsHash),
    outdated: [
      ...kept.outdated,
      ...(liveInputsHash === undefined ? [] : [{ path, live: liveInputsHash }]),
    ],
  };
}

const SHARED_HASH = [
  "may be a hash of another field's generated value, and cannot be computed for the value in use",
  "the live field set to the right value, or the value set explicitly in the chart's values",
] as const;

const HOLD_REASONS: Readonly<Record<HoldReason, readonly [what: string, expected: string]>> = {
  "mixed-text": [
    "mixes a generated value with text that changed in Git or in the cluster, so its live value cannot be kept",
    "the value set explicitly in the chart's values, or the live field edited to the new form",
  ],
  "changed-input": [
    "is computed from a generated value and from text that changed, as a hash is, so its live value cannot be kept",
    "the value set explicitly in the chart's values, or the live field set to the right value, or removed to get a new one",
  ],
  "new-shared-hash": SHARED_HASH,
  "shared-hash": SHARED_HASH,
  "other-values": [
    "is a hash or encoding that Helm made from another chart version or other values than Git has",
    "the Helm release's version and values in Git until it is taken over, or the live field set to the right value",
  ],
  lost: [
    "had a generated value that is lost: it is neither in the cluster nor in a stored revision",
    "the object restored from a backup, or the value set explicitly in the chart's values. To get new values, create the object without that field, as with kubectl create secret generic, or with a value of your own if the chart reads it with lookup",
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

function explainHold(
  reason: HoldReason,
  { earlierUser }: RenderedObject,
): readonly [what: string, expected: string] {
  const [what, expected] = HOLD_REASONS[reason];
  if (reason !== "lost" || earlierUser === undefined) return [what, expected];
  const { key, kind } = earlierUser;
  if (kind === "foreign-data") {
    return [`is not generated, because ${key} may hold data that needs an earlier value`, expected];
  }
  return kind === "found"
    ? [`${what}, and ${key} is from an earlier install`, expected]
    : [
        `is not generated while it is unknown whether ${key} has used an earlier value`,
        "the cluster and Git to answer; Lockstep tries again",
      ];
}

function describeHoldReason(
  generated: GeneratedText,
): readonly { key: ObjectKey; problem: Problem }[] {
  const { access, manifest } = generated.object;
  if (generated.holdReason === undefined || access === "unknown") return [];
  const isNeverWritten =
    access === "optional" ? manifest.hook === undefined : access.endsWith("-only");
  if (isNeverWritten && !generated.holdReason.startsWith("certificate")) return [];
  const { id, location } = manifest;
  const [what, expected] = explainHold(generated.holdReason, generated.object);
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
