import { CONTROL_KEYS } from "../../core/base/control-keys.ts";
import { ClusterError } from "../../core/base/errors.ts";
import { Memos } from "../../core/base/memoize.ts";
import type { Problem } from "../../core/base/problem.ts";
import type { Blame } from "../../core/documents/blame.ts";
import type { RefusalStatus } from "../../core/documents/status-document.ts";
import { keepLiveValues } from "../../core/inputs/generated/generated-fields.ts";
import { appliedDigestOf } from "../../core/inputs/render-digest.ts";
import { isMember } from "../../core/inventory/membership.ts";
import type { Manifest } from "../../core/manifest/manifest.ts";
import type { JsonObject } from "../../core/object/json.ts";
import { annotationOf } from "../../core/object/live-object.ts";
import {
  apiVersionOf,
  type ObjectId,
  type ObjectRef,
  objectKey,
} from "../../core/object/object-id.ts";
import { buildIntent } from "../../core/plan/desired/intent.ts";
import { findReleaseGrounds } from "../../core/plan/desired/released-paths.ts";
import { findReleased } from "../../core/released/releases.ts";
import { type BlameInput, describeBlame } from "../../core/status/blame.ts";
import { listAutoscalers } from "../cache/autoscalers.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** One stack's result for the object that `blame` names. */
export type BlameAnswer =
  | { readonly kind: "found"; readonly blame: Blame }
  /** The object is in Git, but not in the cluster. */
  | { readonly kind: "missing"; readonly id: string; readonly stack: string }
  /** The object exists, but this stack does not manage it. */
  | { readonly kind: "unmanaged"; readonly id: string }
  | { readonly kind: "unreadable"; readonly id: string; readonly reason: string }
  /** The object is neither in Git nor in the cluster, or Git cannot be read. */
  | UnknownAnswer;

export interface UnknownAnswer {
  readonly kind: "unknown";
  readonly problems: readonly Problem[];
  readonly refusal: RefusalStatus | undefined;
}

/**
 * Reads one object and describes who owns each of its fields. Writes nothing.
 *
 * @param requested Without a namespace, the only matching object in Git is used, or else the
 * stack's namespace.
 * @throws {ClusterError}
 */
export async function blameObject(stack: Reconciler, asked: ObjectId): Promise<BlameAnswer> {
  await stack.source.fetch();
  await stack.source.activate();
  const manifest = findManifest(stack.source.desired?.manifests ?? [], asked);
  const ref = await findRef(stack, asked, manifest);
  if (ref === undefined) return unknownAnswer(stack);
  const id = objectKey(ref.id);
  const sighting = await stack.setup.ports.cluster.read(ref);
  if (sighting.kind === "present") return blameLive(stack, ref.id, sighting.object, manifest);
  if (sighting.kind === "unreadable") return { kind: "unreadable", id, reason: sighting.reason };
  return manifest === undefined
    ? unknownAnswer(stack)
    : { kind: "missing", id, stack: stack.setup.config.name };
}

async function blameLive(
  stack: Reconciler,
  id: ObjectId,
  live: JsonObject,
  manifest: Manifest | undefined,
): Promise<BlameAnswer> {
  const { rules } = stack.setup;
  const isOurs = manifest !== undefined || isMember(live, rules);
  if (!isOurs) return { kind: "unmanaged", id: objectKey(id) };
  const git = manifest === undefined ? undefined : await readGit(stack, live, manifest);
  const input = { id, live, manifest, git, rules, secrets: stack.source.inputs.secrets };
  const { fields } = describeBlame(input);
  if (fields.some((each) => !each.setByGit || each.desired !== undefined)) await readSecrets(stack);
  return { kind: "found", blame: describeBlame(input) };
}

/**
 * Collects secret values for masking. A value that is not from Git may have been pasted from any
 * Secret that the agent watches.
 */
async function readSecrets({ cache, otherStacks, source: { active } }: Reconciler): Promise<void> {
  try {
    if (active !== undefined) {
      const { desired, unknownKinds } = active;
      await cache.observe(desired, { unknownKinds, unmanaged: [], mayWrite: false });
    }
  } catch (error) {
    // A user who may read only this object still gets a result.
    if (!(error instanceof ClusterError)) throw error;
  }
  await otherStacks.readSecrets();
}

/**
 * The desired object and its unmanaged paths. As for drift, the baseline is the commit that the
 * object was last applied from.
 */
async function readGit(
  stack: Reconciler,
  live: JsonObject,
  manifest: Manifest,
): Promise<BlameInput["git"]> {
  const { ports, rules } = stack.setup;
  const { applied, revision } = await readApplied(stack, live, manifest);
  const autoscalers = await listAutoscalers(ports.cluster, live, rules.autoscalers);
  const desired = { manifests: stack.source.desired?.manifests ?? [] };
  const grounds = findReleaseGrounds({ autoscalers, desired, nowMs: ports.clock.now(), rules });
  const fields = applied.rendering?.generated ?? [];
  const { body } = keepLiveValues({ body: applied.body, fields, live: [live] }, new Map());
  const stamp = { rules, revision, digest: ports.digest, memos: new Memos() };
  return {
    intent: buildIntent({ ...applied, body }, stamp).body,
    revision,
    released: findReleased({ id: manifest.id, body: manifest.body, live }, grounds).paths,
  };
}

/**
 * The manifest that was last applied. Falls back to the newest one if the object is not a member
 * yet, or the earlier commit cannot be read.
 */
async function readApplied(
  stack: Reconciler,
  live: JsonObject,
  manifest: Manifest,
): Promise<{ readonly applied: Manifest; readonly revision: string }> {
  const newest = { applied: manifest, revision: stack.source.desired?.revision ?? "" };
  const revision = annotationOf(live, CONTROL_KEYS.revision) ?? "";
  const digest = appliedDigestOf(live);
  const isNewest = revision === "" || (revision === newest.revision && digest === manifest.digest);
  if (isNewest || !isMember(live, stack.setup.rules)) return newest;
  const earlier = await stack.source.readEarlier(
    revision,
    new Map([[objectKey(manifest.id), digest]]),
  );
  if (typeof earlier === "string") return newest;
  const applied = earlier.get(objectKey(manifest.id));
  return applied?.apiVersion === manifest.apiVersion ? { applied, revision } : newest;
}

function findManifest(manifests: readonly Manifest[], asked: ObjectId): Manifest | undefined {
  const exact = manifests.find(({ id }) => objectKey(id) === objectKey(asked));
  if (exact !== undefined || asked.namespace !== "") return exact;
  const alike = manifests.filter(
    ({ id }) => objectKey({ ...id, namespace: "" }) === objectKey(asked),
  );
  return alike.length === 1 ? alike[0] : undefined;
}

/** Returns `undefined` if the object is not in Git and the cluster does not serve its kind. */
async function findRef(
  stack: Reconciler,
  asked: ObjectId,
  manifest: Manifest | undefined,
): Promise<ObjectRef | undefined> {
  if (manifest !== undefined) return { id: manifest.id, apiVersion: manifest.apiVersion };
  const { group, kind } = asked;
  const served = await stack.setup.ports.cluster.findKind({ group, kind });
  if (served === undefined) return undefined;
  const home = asked.namespace === "" ? stack.setup.config.namespace : asked.namespace;
  const namespace = served.isNamespaced ? home : "";
  const apiVersion = apiVersionOf({ group, version: served.version });
  return { id: { ...asked, namespace }, apiVersion };
}

export function unknownAnswer(stack: Reconciler): UnknownAnswer {
  const problems = stack.source.desired === undefined ? stack.source.problems : [];
  return { kind: "unknown", problems, refusal: stack.errors.get("source") };
}
