import { type ObjectExemptions } from "../../core/drift/ownership/rules/allow-rules.ts";
import { findUnmanagedPaths } from "../../core/drift/unmanaged/detection.ts";
import { withSharedItems } from "../../core/drift/unmanaged/platform-objects.ts";
import { withLiveValues } from "../../core/manifests/inputs/kept/kept-values.ts";
import { appliedDigestOf } from "../../core/manifests/inputs/render-digest.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { annotationOf } from "../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  type ObjectId,
  type ObjectRef,
  objectKey,
} from "../../core/model/object/object-id.ts";
import { buildDesiredObject } from "../../core/plan/desired/desired-object.ts";
import { findUnmanagedPathInputs } from "../../core/plan/desired/unmanaged-paths.ts";
import type { Blame } from "../../core/report/documents/blame.ts";
import { type BlameInput, describeBlame } from "../../core/report/status/blame.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import { listAutoscalers } from "../cache/autoscalers.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** One stack's result for the object that `blame` names. */
export type BlameResult =
  /** With `isGitUnreadable`, the object may be in Git although `blame.inGit` is false. */
  | { readonly kind: "found"; readonly blame: Blame; readonly isGitUnreadable: boolean }
  /** The object is in Git, but not in the cluster. */
  | { readonly kind: "missing"; readonly id: string; readonly stack: string }
  /** The object exists, but this stack does not manage it. */
  | { readonly kind: "unmanaged"; readonly id: string }
  | { readonly kind: "unreadable"; readonly id: string; readonly reason: string }
  /** The object is neither in Git nor in the cluster, or Git cannot be read. */
  | UnknownResult;

export interface UnknownResult {
  readonly kind: "unknown";
  readonly problems: readonly Problem[];
  readonly error: ErrorStatus | undefined;
}

/**
 * Reads one object and describes who owns each of its fields. Writes nothing.
 *
 * @param requestedId A missing namespace is taken from Git if exactly one object there matches.
 * Otherwise the stack's namespace is used.
 * @throws {ClusterError}
 */
export async function blameObject(stack: Reconciler, requestedId: ObjectId): Promise<BlameResult> {
  await stack.source.fetch();
  await stack.source.activate();
  const manifest = findManifest(stack.source.desired?.manifests ?? [], requestedId);
  const ref = await findRef(stack, requestedId, manifest);
  if (ref === undefined) return unknownResultWithGitErrors(stack);
  const id = objectKey(ref.id);
  const observation = await readOrUnreadable(stack.setup.ports.cluster, ref);
  if (observation.kind === "present") return blameLive(stack, ref.id, observation.object, manifest);
  if (observation.kind === "unreadable") {
    return { kind: "unreadable", id, reason: observation.reason };
  }
  return manifest === undefined
    ? unknownResultWithGitErrors(stack)
    : { kind: "missing", id, stack: stack.setup.config.name };
}

async function blameLive(
  stack: Reconciler,
  id: ObjectId,
  live: JsonObject,
  manifest: Manifest | undefined,
): Promise<BlameResult> {
  const { rules } = stack.setup;
  const unknown = unknownResultWithGitErrors(stack);
  const isGitUnreadable = manifest === undefined && hasGitErrors(unknown);
  const isManaged = manifest !== undefined || isMember(live, rules);
  if (!isManaged) return isGitUnreadable ? unknown : { kind: "unmanaged", id: objectKey(id) };
  const git = manifest && (await readDesired(stack, live, manifest));
  const input = {
    id,
    live,
    manifest,
    git,
    rules: { ...rules, ...git?.exemptions },
    secrets: stack.source.inputs.secrets,
  };
  // Describe once to learn whether any value needs masking, and again once the secrets are known.
  const { fields } = describeBlame(input);
  if (fields.some((each) => !each.setByGit || each.desired !== undefined)) {
    await collectSecretValues(stack);
  }
  return { kind: "found", blame: describeBlame(input), isGitUnreadable };
}

/**
 * Collects secret values for masking. A value that is not from Git may have been pasted from any
 * Secret that the agent watches.
 */
async function collectSecretValues({ cache, otherStacks, source }: Reconciler): Promise<void> {
  const { active } = source;
  if (active !== undefined) {
    const options = { unknownKinds: active.unknownKinds, watchByName: [], mayWrite: false };
    // Ignore API errors, so that a user who may read only this object still gets a result.
    await cache.observe(active.desired, options).catch(tolerate(ClusterError));
  }
  await otherStacks.readSecrets();
}

/**
 * The desired object and its unmanaged paths. Like drift detection, it uses the commit that the
 * object was last applied from.
 */
async function readDesired(
  stack: Reconciler,
  live: JsonObject,
  manifest: Manifest,
): Promise<BlameInput["git"] & { readonly exemptions: ObjectExemptions | undefined }> {
  const { ports, rules } = stack.setup;
  const { applied, revision } = await readApplied(stack, live, manifest);
  const autoscalers = await listAutoscalers(ports.cluster, live, rules.autoscalers);
  const desired = { manifests: stack.source.desired?.manifests ?? [] };
  const inputs = findUnmanagedPathInputs({ autoscalers, desired, nowMs: ports.clock.now(), rules });
  const past = { applied, kept: new Map() };
  const body = withLiveValues({ manifest: applied, live, access: "frozen", ...past });
  const { paths, exemptions, sharedList } = findUnmanagedPaths(
    { id: manifest.id, body: manifest.body, live },
    inputs,
  );
  const buildOptions = { rules, revision, digest: ports.digest, memos: new Memos() };
  return {
    desired: withSharedItems(
      buildDesiredObject({ ...applied, body }, buildOptions).body,
      sharedList,
    ),
    revision,
    unmanaged: paths,
    exemptions,
  };
}

/**
 * The manifest that was last applied. Falls back to the active revision's if the object is not a
 * member of the stack yet, or the earlier manifest is unavailable.
 */
async function readApplied(
  stack: Reconciler,
  live: JsonObject,
  manifest: Manifest,
): Promise<{ readonly applied: Manifest; readonly revision: string }> {
  const active = { applied: manifest, revision: stack.source.desired?.revision ?? "" };
  const revision = annotationOf(live, CONTROL_KEYS.revision) ?? "";
  const digest = appliedDigestOf(live);
  const useActive = revision === "" || (revision === active.revision && digest === manifest.digest);
  if (useActive || !isMember(live, stack.setup.rules)) return active;
  const key = objectKey(manifest.id);
  const applied = (
    await stack.source.earlierManifests.read(revision, new Map([[key, digest]]))
  ).get(key);
  const isUsable = typeof applied === "object" && applied.apiVersion === manifest.apiVersion;
  return isUsable ? { applied, revision } : active;
}

function findManifest(manifests: readonly Manifest[], requestedId: ObjectId): Manifest | undefined {
  const exactMatch = manifests.find(({ id }) => objectKey(id) === objectKey(requestedId));
  if (exactMatch !== undefined || requestedId.namespace !== "") return exactMatch;
  const nameMatches = manifests.filter(
    ({ id }) => objectKey({ ...id, namespace: "" }) === objectKey(requestedId),
  );
  return nameMatches.length === 1 ? nameMatches[0] : undefined;
}

/** The reference to read, or `undefined` if the object is not in Git and its kind is not served. */
async function findRef(
  stack: Reconciler,
  requestedId: ObjectId,
  manifest: Manifest | undefined,
): Promise<ObjectRef | undefined> {
  if (manifest !== undefined) return { id: manifest.id, apiVersion: manifest.apiVersion };
  const { group, kind } = requestedId;
  const servedKind = await stack.setup.ports.cluster.findKind({ group, kind });
  if (servedKind === undefined) return undefined;
  const id = servedKind.isNamespaced
    ? withDefaultNamespace(requestedId, stack.setup)
    : { ...requestedId, namespace: "" };
  return { id, apiVersion: apiVersionOf({ group, version: servedKind.version }) };
}

export function unknownResultWithGitErrors(stack: Reconciler): UnknownResult {
  const problems = stack.source.desired === undefined ? stack.source.problems : [];
  return { kind: "unknown", problems, error: stack.errors.get("source") };
}

export function hasGitErrors({ error, problems }: UnknownResult): boolean {
  return error !== undefined || problems.length > 0;
}

/** An id that a user has typed. Without a namespace, it gets the stack's. */
export function withDefaultNamespace(id: ObjectId, { config }: StackSetup): ObjectId {
  return { ...id, namespace: id.namespace || config.namespace };
}
