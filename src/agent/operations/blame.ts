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

/** What one stack knows of an object that somebody asks about. */
export type BlameAnswer =
  | { readonly kind: "found"; readonly blame: Blame }
  /** Git has it, the cluster does not. */
  | { readonly kind: "missing"; readonly id: string; readonly stack: string }
  /** It is there, and this stack has nothing to do with it. */
  | { readonly kind: "unmanaged"; readonly id: string }
  | { readonly kind: "unreadable"; readonly id: string; readonly reason: string }
  /** Neither Git nor the cluster has it; or nobody knows what Git has. */
  | UnknownAnswer;

export interface UnknownAnswer {
  readonly kind: "unknown";
  readonly problems: readonly Problem[];
  readonly refusal: RefusalStatus | undefined;
}

/**
 * Reads one object freshly and says who owns what of it. Writes nothing.
 *
 * @param asked As typed: the namespace may be left out, then it is that of Git's only such object, or of the stack.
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

/** A value that is not from Git may be pasted from any Secret that the agent would watch. */
async function readSecrets({ cache, otherStacks, source: { active } }: Reconciler): Promise<void> {
  try {
    if (active !== undefined) {
      const { desired, unknownKinds } = active;
      await cache.observe(desired, { unknownKinds, unmanaged: [], mayWrite: false });
    }
  } catch (error) {
    // A user who may read only this object still gets an answer.
    if (!(error instanceof ClusterError)) throw error;
  }
  await otherStacks.readSecrets();
}

/** What the object is judged by: the commit that it was last applied at, as drift is; and what is given up of it. */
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

/** What is not ours yet, and what the repository cannot tell, is judged by Git's newest. */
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

/** `undefined` when the cluster serves no such kind, and Git does not have it either. */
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
