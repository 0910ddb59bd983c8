import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { mayInferAllowance, type OwnershipRules } from "../../drift/ownership/rules/allow-rules.ts";
import {
  declaresNoData,
  isDataKind,
  ownsData,
  readDataWriters,
} from "../../drift/ownership/rules/controller-fields.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { type Memos, memoize } from "../../model/base/memoize.ts";
import { canonicalText, type JsonObject, objectAt } from "../../model/object/json.ts";
import { formatMarks, type RestartMarks, withMarks } from "../../rollout/restart/marks.ts";
import type { StackRules } from "../model/snapshot.ts";

/** An object as Lockstep applies it, with a hash for comparison. */
export interface DesiredObject {
  /** The body to apply to an existing object. It omits unmanaged paths: fields left to others. */
  readonly body: JsonObject;
  /** The body of a create, with everything that Git sets. */
  readonly created: JsonObject;
  /** `body` plus the live values at unmanaged paths: what the object holds after the apply. */
  readonly expected: JsonObject;
  /**
   * The hash of `body`. It ignores annotations such as the revision, so that an unrelated commit
   * changes nothing.
   */
  readonly hash: string;
  /** A hash of the whole manifest, including unmanaged paths. It is stored with a Job's outcome. */
  readonly createdHash: string;
  /** The commit in the revision annotation. */
  readonly revision: string;
}

export interface DesiredInputs {
  readonly rules: StackRules;
  readonly revision: string;
  readonly digest: Digest;
  readonly memos: Memos;
}

/**
 * A manifest at a commit, with Lockstep's labels and the revision annotation. Unmanaged paths are
 * still included.
 */
export function buildDesiredObject(
  manifest: Manifest,
  { rules, revision, digest, memos }: DesiredInputs,
): DesiredObject {
  const hash = memos.call(createHasher, digest, rules.name, rules.applySetId, ...rules.skipLabels);
  return memos.call(
    toDesiredObject,
    manifest,
    rules,
    revision,
    hash(manifest.body, manifest.digest),
  );
}

type LabelRules = Pick<StackRules, "name" | "applySetId" | "skipLabels">;

/** Takes the rules by value, so that its results outlast a change of other settings, such as Helm values. */
function createHasher(
  digest: Digest,
  name: string,
  applySetId: string,
  ...skipLabels: readonly string[]
): (body: JsonObject, manifestDigest: Manifest["digest"]) => Hashes {
  const rules = { name, applySetId, skipLabels };
  return memoize((body, manifestDigest) => hashBody(body, manifestDigest, rules, digest));
}

type Hashes = Pick<DesiredObject, "hash" | "createdHash">;

export function hashBody(
  body: JsonObject,
  manifestDigest: Manifest["digest"],
  rules: LabelRules,
  digest: Digest,
): Hashes {
  const hash = digest(canonicalText(withStackLabels(body, rules)));
  // `createdHash` is stored, so it uses the manifest's digest if there is one. The body may hold
  // secrets, or generated values that differ after the agent restarts.
  return { hash, createdHash: manifestDigest === undefined ? hash : digest(manifestDigest) };
}

function toDesiredObject(
  manifest: Manifest,
  rules: StackRules,
  revision: string,
  hashes: Hashes,
): DesiredObject {
  // The implicit Namespace of `createNamespace` belongs to no stack, so it is not labelled.
  const body =
    manifest.isImplicit === true
      ? manifest.body
      : withRevisionAnnotations(withStackLabels(manifest.body, rules), revision, manifest.digest);
  return { body, created: body, expected: body, ...hashes, revision };
}

/** Adds the labels that mark an object as a member of the stack. */
export function withStackLabels(body: JsonObject, rules: LabelRules): JsonObject {
  return withMetadata(withoutControlKeys(body, rules), "labels", {
    [CONTROL_KEYS.stack]: rules.name,
    [CONTROL_KEYS.partOf]: rules.applySetId,
  });
}

/** Adds the annotations for the commit, and for the manifest's digest if it has one. */
export function withRevisionAnnotations(
  body: JsonObject,
  revision: string,
  digest?: string,
): JsonObject {
  const rendered = digest === undefined ? {} : { [CONTROL_KEYS.rendered]: digest };
  return withMetadata(body, "annotations", { [CONTROL_KEYS.revision]: revision, ...rendered });
}

/**
 * Removes the mode annotation, so that changing only the mode causes no apply, and the skip labels,
 * which count only on live objects.
 */
function withoutControlKeys(body: JsonObject, { skipLabels }: LabelRules): JsonObject {
  const withoutMode = withoutKeys(body, "annotations", [CONTROL_KEYS.mode]);
  return withoutKeys(withoutMode, "labels", skipLabels);
}

/**
 * Removes labels or annotations. A map that becomes empty is removed, so that the result equals a
 * manifest that never had it.
 */
export function withoutKeys(
  body: JsonObject,
  field: "labels" | "annotations",
  keys: readonly string[],
): JsonObject {
  const metadata = objectAt(body, "metadata") ?? {};
  const entries = objectAt(metadata, field) ?? {};
  const keptEntries = Object.entries(entries).filter(([key]) => !keys.includes(key));
  const isUnchanged = keptEntries.length > 0 && keptEntries.length === Object.keys(entries).length;
  if (isUnchanged || metadata[field] === undefined) return body;
  const { [field]: _, ...otherMetadata } = metadata;
  const remainingField =
    keptEntries.length === 0 ? {} : { [field]: Object.fromEntries(keptEntries) };
  return { ...body, metadata: { ...otherMetadata, ...remainingField } };
}

export function withMetadata(
  body: JsonObject,
  field: "labels" | "annotations",
  added: Readonly<Record<string, string>>,
): JsonObject {
  const metadata = objectAt(body, "metadata") ?? {};
  const entries = objectAt(metadata, field) ?? {};
  return { ...body, metadata: { ...metadata, [field]: { ...entries, ...added } } };
}

/**
 * Adds the restart marks, which record the content of the workload's Secrets and ConfigMaps.
 * Without marks, returns `desired` unchanged.
 */
export function withRestartMarks(
  desired: DesiredObject,
  marks: RestartMarks,
  { template, digest }: { readonly template: readonly string[]; readonly digest: Digest },
): DesiredObject {
  const marksText = formatMarks(marks);
  if (marksText === "") return desired;
  const body = withMarks(desired.body, marks, template);
  function addMarks(unmarked: JsonObject): JsonObject {
    return unmarked === desired.body ? body : withMarks(unmarked, marks, template);
  }
  return {
    ...desired,
    body,
    created: addMarks(desired.created),
    expected: addMarks(desired.expected),
    hash: digest(`${desired.hash}\n${marksText}`),
  };
}

/** A write that is planned unless a rule holds it. */
export interface CandidateWrite {
  /** `change`: what Git wants now; `revert`: back to what was last applied. */
  readonly kind: "change" | "revert";
  readonly desired: DesiredObject;
  /**
   * Set if the write neither applies a change from Git nor reverts drift. `restart`: a Secret or
   * ConfigMap changed. `record`: only restart marks are written.
   */
  readonly why?: "restart" | "record";
  /** Some drift stays: the write reverts only one manager's changes, or keeps a hot-fix. */
  readonly isPartial?: boolean;
}

interface DataObject {
  readonly live: JsonObject | undefined;
  readonly manifestBody: JsonObject;
  /** The last applied manifest, if it is known. */
  readonly applied: JsonObject | undefined;
}

/**
 * The field managers that wrote data to a Secret or ConfigMap while its manifest had no data. The
 * first apply with data records them on the object, so that their keys do not become drift.
 */
export function findDataWriters(
  { live, manifestBody, applied }: DataObject,
  rules: OwnershipRules,
): readonly string[] {
  if (live === undefined || !isDataKind(manifestBody) || declaresNoData(manifestBody)) return [];
  const { entries } = readManagerEntries(live);
  const wasEmpty =
    applied === undefined
      ? entries.some((each) => isOwnEntry(each, rules.manager) && !ownsData(each))
      : declaresNoData(applied);
  if (!wasEmpty) return readDataWriters(live);
  const writerEntries = entries.filter(
    (each) => ownsData(each) && mayInferAllowance(each, "/data", rules),
  );
  return [...new Set(writerEntries.map(({ manager }) => manager))].toSorted();
}

/** Adds the annotation that names the data writers. */
export function withDataWriters(
  desired: DesiredObject,
  dataWriters: readonly string[],
): DesiredObject {
  if (dataWriters.length === 0) return desired;
  return withUnhashedAnnotations(desired, { [CONTROL_KEYS.filledBy]: JSON.stringify(dataWriters) });
}

/** Adds the annotation of a CRD that someone else installed. */
export function withSharedMark(desired: DesiredObject, isMarked: boolean): DesiredObject {
  return isMarked ? withUnhashedAnnotations(desired, { [CONTROL_KEYS.shared]: "true" }) : desired;
}

/** Adds annotations without changing the hash, so that they alone cause no apply. */
function withUnhashedAnnotations(
  desired: DesiredObject,
  annotations: Readonly<Record<string, string>>,
): DesiredObject {
  return {
    ...desired,
    body: withMetadata(desired.body, "annotations", annotations),
    expected: withMetadata(desired.expected, "annotations", annotations),
  };
}
