import {
  canonicalText,
  isJsonEqual,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, podTemplateOf } from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import type { ClusterView } from "../runtime/controller.ts";
import { controlledObjects, newControllerRef } from "../runtime/ownership.ts";
import { create, remove, replace, type Write } from "../runtime/writes.ts";

/** The ControllerRevisions of a StatefulSet or DaemonSet. */
export interface RevisionHistory {
  /** Oldest first. */
  readonly revisions: readonly JsonObject[];
  /** The revision of the current template. `undefined` until it has been created or renumbered. */
  readonly updateRevision: JsonObject | undefined;
  /** The writes that create or renumber `updateRevision`. */
  readonly writes: readonly Write[];
}

/**
 * The hash label and annotations of a revision, which differ between StatefulSets and DaemonSets.
 */
interface RevisionMetadata {
  readonly hashLabel: string;
  readonly annotations?: JsonObject;
}

/**
 * Finds the ControllerRevision of the owner's current pod template. If an older revision has that
 * template, as after a rollback, the returned writes give it the highest number. If none has it, they
 * create a new revision.
 */
export function syncRevisionHistory(
  owner: JsonObject,
  view: ClusterView,
  revisionMetadata: RevisionMetadata,
): RevisionHistory {
  const revisions = controlledObjects(owner, "ControllerRevision", view).toSorted(
    (a, b) => revisionNumber(a) - revisionNumber(b),
  );
  const data = revisionData(owner);
  const latestRevision = revisions.at(-1);
  const matchingRevision = revisions.findLast((each) => isJsonEqual(each["data"], data));
  if (matchingRevision !== undefined && matchingRevision === latestRevision) {
    return { revisions, updateRevision: matchingRevision, writes: [] };
  }
  const nextNumber = (latestRevision === undefined ? 0 : revisionNumber(latestRevision)) + 1;
  if (matchingRevision !== undefined) {
    return {
      revisions,
      updateRevision: undefined,
      writes: [replace({ ...matchingRevision, revision: nextNumber })],
    };
  }
  return {
    revisions,
    updateRevision: undefined,
    writes: [create(newRevision(owner, nextNumber, revisionMetadata))],
  };
}

/**
 * Deletes the oldest ControllerRevisions beyond `revisionHistoryLimit`. Those in `namesInUse` are kept,
 * and do not count towards the limit.
 */
export function trimHistory(
  owner: JsonObject,
  { revisions }: RevisionHistory,
  namesInUse: ReadonlySet<string>,
): readonly Write[] {
  const limit = numberAt(owner, "spec", "revisionHistoryLimit") ?? 10;
  const unusedRevisions = revisions.filter((each) => !namesInUse.has(idOf(each).name));
  return unusedRevisions
    .slice(0, Math.max(0, unusedRevisions.length - limit))
    .map((each) => remove(each));
}

/** The pod template stored in a revision. */
export function templateOfRevision(revision: JsonObject | undefined): JsonObject | undefined {
  const template = objectAt(revision, "data", "spec", "template");
  if (template === undefined) return undefined;
  const { $patch: _, ...podTemplate } = template;
  return podTemplate;
}

function revisionNumber(revision: JsonObject): number {
  return numberAt(revision, "revision") ?? 0;
}

/** A strategic merge patch that restores the template, as used by `kubectl rollout undo`. */
function revisionData(owner: JsonObject): JsonObject {
  return { spec: { template: { ...podTemplateOf(owner), $patch: "replace" } } };
}

function newRevision(
  owner: JsonObject,
  revision: number,
  revisionMetadata: RevisionMetadata,
): JsonObject {
  const { namespace, name } = idOf(owner);
  const template = podTemplateOf(owner) ?? {};
  const hash = templateHash(template, numberAt(owner, "status", "collisionCount") ?? 0);
  return {
    apiVersion: "apps/v1",
    kind: "ControllerRevision",
    metadata: omitUndefined({
      name: `${name}-${hash}`,
      namespace,
      labels: { ...objectAt(template, "metadata", "labels"), [revisionMetadata.hashLabel]: hash },
      annotations: revisionMetadata.annotations,
      ownerReferences: [newControllerRef(owner)],
    }),
    data: revisionData(owner),
    revision,
  };
}

/** The hash label of a revision. */
export function hashOf(
  revision: JsonObject | undefined,
  revisionMetadata: RevisionMetadata,
): string {
  return textAt(revision, "metadata", "labels", revisionMetadata.hashLabel) ?? "";
}

/**
 * The characters that replace the digits 0 to 9 in hashes, as in Kubernetes'
 * `rand.SafeEncodeString`.
 */
const SAFE_DIGITS = "456789bcdf";

/**
 * The hash for `pod-template-hash` and revision names. It is a 32-bit FNV-1a like the real one, but
 * its value differs, because Kubernetes hashes a dump of its Go structs.
 */
export function templateHash(template: JsonObject, collisionCount: number): string {
  const hashInput = canonicalText(template) + (collisionCount === 0 ? "" : `${collisionCount}`);
  let hash = 0x811c9dc5;
  for (const byte of Buffer.from(hashInput)) {
    hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  }
  return String(hash).replaceAll(/\d/g, (digit) => SAFE_DIGITS[Number(digit)] ?? "");
}
