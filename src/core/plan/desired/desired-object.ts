import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { mayInfer, type OwnershipRules } from "../../drift/ownership/rules/allow-rules.ts";
import {
  declaresNoData,
  isDataKind,
  ownsData,
  readDataWriters,
} from "../../drift/ownership/rules/controller-fields.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import type { Memos } from "../../model/base/memoize.ts";
import { canonicalText, type JsonObject, objectAt } from "../../model/object/json.ts";
import { marksText, type RestartMarks, withMarks } from "../../rollout/restart/marks.ts";
import type { StackRules } from "../model/snapshot.ts";

/** A body that we apply, and the hash that tells whether two intents are the same. */
export interface DesiredObject {
  /** Without released paths: what is applied to an object that exists. */
  readonly body: JsonObject;
  /** With all that Git says: an object is created with it. */
  readonly created: JsonObject;
  /** What the object sets once `body` was applied: at released paths, what is live. */
  readonly expected: JsonObject;
  /** Over `body` but for the revision annotation: a commit that leaves the intent alone changes nothing. */
  readonly hash: string;
  /** The same over `created`: whatever is released now, a Job that ran is known by it. */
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

/** The intent of a manifest at a commit, nothing of it released: its body with our labels and the revision annotation. */
export function buildDesiredObject(
  manifest: Manifest,
  { rules, revision, digest, memos }: DesiredInputs,
): DesiredObject {
  const hashes = memos.call(hashBody, manifest.body, manifest.digest, rules, digest);
  return memos.call(stampDesiredObject, manifest, rules, revision, hashes);
}

type Hashes = Pick<DesiredObject, "hash" | "createdHash">;

function hashBody(
  body: JsonObject,
  rendered: Manifest["digest"],
  rules: StackRules,
  digest: Digest,
): Hashes {
  const hash = digest(canonicalText(labelBody(body, rules)));
  // Generated values differ after a restart, and this hash is stored where no secret may be guessed from it.
  return { hash, createdHash: rendered === undefined ? hash : digest(rendered) };
}

function stampDesiredObject(
  of: Manifest,
  rules: StackRules,
  revision: string,
  hashes: Hashes,
): DesiredObject {
  const body = stampBody(labelBody(of.body, rules), revision, of.digest);
  return { body, created: body, expected: body, ...hashes, revision };
}

/** A body with the labels by which an object is ours. */
export function labelBody(body: JsonObject, rules: StackRules): JsonObject {
  return withMetadata(withoutControlKeys(body, rules), "labels", {
    [CONTROL_KEYS.stack]: rules.name,
    [CONTROL_KEYS.partOf]: rules.applySetId,
  });
}

/** A body with the commit at which it is applied, and the digest of its manifest if it has one. */
export function stampBody(body: JsonObject, revision: string, digest?: string): JsonObject {
  const rendered = digest === undefined ? {} : { [CONTROL_KEYS.rendered]: digest };
  return withMetadata(body, "annotations", { [CONTROL_KEYS.revision]: revision, ...rendered });
}

/**
 * Without what is not for the cluster: the mode, which is Git's word to us, so that another mode alone is nothing to apply; and
 * labels with which people speak to us on live objects.
 */
function withoutControlKeys(body: JsonObject, { skipLabels }: StackRules): JsonObject {
  const bare = withoutKeys(body, "annotations", [CONTROL_KEYS.mode]);
  return withoutKeys(bare, "labels", skipLabels);
}

/** A map that is empty then goes altogether: else it would tell a manifest from the same one that never had it. */
function withoutKeys(
  body: JsonObject,
  field: "labels" | "annotations",
  keys: readonly string[],
): JsonObject {
  const metadata = objectAt(body, "metadata") ?? {};
  const present = objectAt(metadata, field) ?? {};
  const kept = Object.entries(present).filter(([key]) => !keys.includes(key));
  const isWhole = kept.length > 0 && kept.length === Object.keys(present).length;
  if (isWhole || metadata[field] === undefined) return body;
  const { [field]: _, ...rest } = metadata;
  const left = kept.length === 0 ? {} : { [field]: Object.fromEntries(kept) };
  return { ...body, metadata: { ...rest, ...left } };
}

function withMetadata(
  body: JsonObject,
  field: "labels" | "annotations",
  added: Readonly<Record<string, string>>,
): JsonObject {
  const metadata = objectAt(body, "metadata") ?? {};
  const present = objectAt(metadata, field) ?? {};
  return { ...body, metadata: { ...metadata, [field]: { ...present, ...added } } };
}

/** An intent with what its object carries about its sources. The same one when that is nothing. */
export function withRestartMarks(
  desired: DesiredObject,
  marks: RestartMarks,
  { template, digest }: { readonly template: readonly string[]; readonly digest: Digest },
): DesiredObject {
  const text = marksText(marks);
  if (text === "") return desired;
  const body = withMarks(desired.body, marks, template);
  function place(other: JsonObject): JsonObject {
    return other === desired.body ? body : withMarks(other, marks, template);
  }
  return {
    ...desired,
    body,
    created: place(desired.created),
    expected: place(desired.expected),
    hash: digest(`${desired.hash}\n${text}`),
  };
}

/** A write that would be right if nothing stood against it. */
export interface CandidateWrite {
  /** `change`: what Git wants now; `revert`: back to what was last applied. */
  readonly kind: "change" | "revert";
  readonly desired: DesiredObject;
  /** Nothing of Git is changed or taken back: a source changed (`restart`), or is noted (`record`). */
  readonly why?: "restart" | "record";
  /** The revert of one manager's changes: the intent leaves out what others changed. */
  readonly isPartial?: boolean;
}

interface DataObject {
  readonly live: JsonObject | undefined;
  readonly git: JsonObject;
  /** The last applied manifest, if it is known. */
  readonly applied: JsonObject | undefined;
}

/**
 * The programs that filled a Secret or ConfigMap before Git gave it data. Afterwards their keys would look like any other
 * addition, so the apply that brings Git's first key records their names on the object.
 */
export function findDataWriters(
  { live, git, applied }: DataObject,
  rules: OwnershipRules,
): readonly string[] {
  if (live === undefined || !isDataKind(git) || declaresNoData(git)) return [];
  const { entries } = readManagerEntries(live);
  const wasEmpty =
    applied === undefined
      ? entries.some((each) => isOwnEntry(each, rules.manager) && !ownsData(each))
      : declaresNoData(applied);
  if (!wasEmpty) return readDataWriters(live);
  const programs = entries.filter((each) => ownsData(each) && mayInfer(each, "/data", rules));
  return [...new Set(programs.map(({ manager }) => manager))].toSorted();
}

/** The hash stays the same, because the record alone is no reason to apply. */
export function withDataWriters(
  desired: DesiredObject,
  dataWriters: readonly string[],
): DesiredObject {
  if (dataWriters.length === 0) return desired;
  const record = { [CONTROL_KEYS.filledBy]: JSON.stringify(dataWriters) };
  return {
    ...desired,
    body: withMetadata(desired.body, "annotations", record),
    expected: withMetadata(desired.expected, "annotations", record),
  };
}
