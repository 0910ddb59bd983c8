import { CONVENTIONS, type ToolName } from "../../catalogue/delivery/tool-names.ts";
import { ARGO_LABEL, ARGO_MANAGER, TRACKING_ID } from "../../catalogue/delivery/tracking.ts";
import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import { hasPath } from "../../drift/ownership/fields/field-set.ts";
import { readEntriesOf } from "../../drift/ownership/fields/manager-entry.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { wasReleased } from "../../drift/ownership/release.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import {
  type EarlierManifest,
  findStackWithKey,
  manifestAtKey,
  type ObjectHistory,
  type OwnerLabels,
  type Snapshot,
  type StackRules,
} from "../model/snapshot.ts";

/** Which stack owns an object, according to its labels. */
export type Owner =
  | { readonly kind: "ours" }
  /** The object has no stack's labels, so the first apply takes it over. */
  | { readonly kind: "nobody" }
  | ({ readonly kind: "other" } & OwnerLabels);

/**
 * Finds the owner by the part-of label, or by the stack label if part-of is missing. A take-over
 * writes both labels, so a change of only the stack label is drift, and does not change the owner.
 */
export function findOwner(live: JsonObject, rules: StackRules): Owner {
  const partOf = labelOf(live, CONTROL_KEYS.partOf);
  const stack = labelOf(live, CONTROL_KEYS.stack);
  if (partOf === undefined && stack === undefined) return { kind: "nobody" };
  const isOurs = partOf === undefined ? stack === rules.name : partOf === rules.applySetId;
  if (isOurs) return { kind: "ours" };
  return { kind: "other", name: stack ?? partOf ?? "", partOf: partOf ?? "" };
}

/** A live object with its owner and history. */
export interface OwnedObject {
  readonly live: JsonObject | undefined;
  readonly owner: Owner;
  readonly history: ObjectHistory;
}

/**
 * Whether this stack takes an object over from the stack that owns it.
 * - `already-used`: the take-over annotation has worked once, and does not work again.
 * - `awaits-removal`: the other stack has to drop the object first, and no annotation changes that.
 * - `awaits-resume`: the other stack has dropped the object, but is suspended.
 * - `needs-stack-check`: the other stack's repository has to be checked first.
 * - `needs-queries`: the manifests at these commits are needed first.
 */
export type TakeOver =
  | {
      readonly kind:
        | "not-wanted"
        | "wanted"
        | "already-used"
        | "awaits-removal"
        | "awaits-resume"
        | "needs-stack-check";
    }
  | { readonly kind: "needs-queries"; readonly commits: readonly string[] };

/**
 * Decides whether this stack takes the object over. The take-over annotation names the current
 * owner. It works once, or two stacks with the annotation would take the object from each other for
 * ever. It counts as used if the last applied manifest had it, whether this agent or another that
 * reads this repository applied that manifest. Removing the annotation resets this.
 */
export function findTakeOver(
  manifest: Manifest,
  { live, owner, history }: OwnedObject,
  snapshot: Snapshot,
): TakeOver {
  if (owner.kind !== "other") return { kind: "not-wanted" };
  const move = findMove(manifest, owner.partOf, snapshot);
  if (move !== "not-moving") return { kind: move };
  if (live === undefined || snapshot.isProtectedOwner?.(owner)) return { kind: "awaits-removal" };
  if (takeOverAnnotationOf(manifest) !== owner.name) return { kind: "not-wanted" };
  // A stack with our name belongs to another agent, which may read this same repository.
  const hasSameName = owner.name === snapshot.rules.name;
  const liveRevision = hasSameName ? (annotationOf(live, CONTROL_KEYS.revision) ?? "") : "";
  const commits = [...new Set([history.appliedRevision, liveRevision])].filter(
    (commit) => commit !== "",
  );
  const manifests = commits.map((commit) => manifestAt(manifest, commit, snapshot));
  const unreadCommits = commits.filter((_, index) => manifests[index] === undefined);
  if (unreadCommits.length > 0) return { kind: "needs-queries", commits: unreadCommits };
  const wasAnnotationUsed = manifests.some(
    (each) => typeof each === "object" && takeOverAnnotationOf(each) === owner.name,
  );
  return { kind: wasAnnotationUsed ? "already-used" : "wanted" };
}

/**
 * Whether the object moves to this stack without an annotation. It does if it carries an earlier
 * name of this stack, or if another stack of this agent owns it but no longer has it in Git. The
 * owner may not have fetched the removal yet, so its repository is checked before ruling that out.
 */
function findMove(
  { id }: Manifest,
  partOf: string,
  { rules, otherStacks, stackChecks }: Snapshot,
): "wanted" | "awaits-resume" | "needs-stack-check" | "not-moving" {
  if (rules.earlierApplySetIds.has(partOf)) return "wanted";
  // Objects of a renamed stack may still carry its earlier name.
  const otherStack = otherStacks
    .all()
    .find((each) => each.applySetId === partOf || each.earlierApplySetIds.has(partOf));
  if (otherStack === undefined) return "not-moving";
  const key = objectKey(id);
  if (otherStack.keys?.has(key) === false) {
    return otherStack.isSuspended === true ? "awaits-resume" : "wanted";
  }
  return stackChecks.has(key) ? "not-moving" : "needs-stack-check";
}

function takeOverAnnotationOf(manifest: Manifest): string | undefined {
  return annotationOf(manifest.body, CONTROL_KEYS.takeOver);
}

function manifestAt(
  manifest: Manifest,
  commit: string,
  snapshot: Snapshot,
): EarlierManifest | undefined {
  if (commit === snapshot.desired.revision) return manifest;
  return snapshot.earlierManifests.get(manifestAtKey(objectKey(manifest.id), commit));
}

/**
 * Finds the owner of an object whose labels were removed. If Lockstep applied the object but this
 * stack never did, the owner is the other stack that has it in Git. That stack will restore the
 * labels, so this one must not take the object in the meantime.
 *
 * @returns `undefined` if no owner is known.
 */
export function findUnlabelledOwner(
  object: { readonly key: ObjectKey; readonly live: JsonObject; readonly history: ObjectHistory },
  { rules, otherStacks }: Pick<Snapshot, "rules" | "otherStacks">,
): Owner | undefined {
  if (object.history.appliedRevision !== "") return undefined;
  const isApplied = [rules.manager, ...rules.renamedFrom].some(
    (name) => ownEntryOf(object.live, name) !== undefined,
  );
  if (!isApplied || isImplicitNamespace(object.live) || wasReleased(object.live)) return undefined;
  const otherStack = findStackWithKey(object.key, { otherStacks });
  return otherStack && { kind: "other", name: otherStack.name, partOf: otherStack.applySetId };
}

/**
 * The owner of a deleted object, if this stack was waiting for that owner to drop it. Whichever stack
 * recreated it first would otherwise own it.
 */
export function findOwnerOfDeleted(
  { id, hook }: Manifest,
  { awaitedOwner }: ObjectHistory,
  { otherStacks }: Snapshot,
): Owner | undefined {
  // A hook or a Job is deleted once it has run, and its name is then free.
  const isTransient = hook !== undefined || kindKey(id) === "Job.batch";
  if (awaitedOwner === undefined || isTransient) return undefined;
  const stack = otherStacks.all().find(({ applySetId }) => applySetId === awaitedOwner.partOf);
  const mayStillDeclare = stack !== undefined && stack.keys?.has(objectKey(id)) !== false;
  return mayStillDeclare ? { ...awaitedOwner, kind: "other" } : undefined;
}

/**
 * Whether `createNamespace` may have created the object. Such a Namespace has no revision annotation, and
 * belongs to no stack.
 */
function isImplicitNamespace(live: JsonObject): boolean {
  return live["kind"] === "Namespace" && annotationOf(live, CONTROL_KEYS.revision) === undefined;
}

/** Another GitOps tool that has marked the object as its own. */
interface OtherGitOpsTool {
  /** For messages: `Flux (Kustomization flux-system/apps)`. */
  readonly name: string;
  /** The command that suspends the tool; empty if the labels do not identify what to suspend. */
  readonly command: string;
}

/**
 * Finds the GitOps tool that has marked a live object as its own. A tracking label or annotation
 * that the manifest sets does not count.
 *
 * @param ignoredTools  The tools whose labels and annotations Lockstep deliberately leaves in
 * place.
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/resource_tracking/
 */
export function findOtherGitOpsTool(
  live: JsonObject,
  manifest: JsonObject,
  ignoredTools: readonly ToolName[] = [],
): OtherGitOpsTool | undefined {
  return CONVENTIONS.filter((tool) => !ignoredTools.includes(tool))
    .map((tool) => FINDERS[tool](live, manifest))
    .find((found) => found !== undefined);
}

const FINDERS: Readonly<Record<ToolName, typeof findArgo>> = {
  flux: (live, manifest) =>
    findFlux(live, manifest, "Kustomization", "kustomize") ??
    findFlux(live, manifest, "HelmRelease", "helm"),
  argocd: findArgo,
};

function findFlux(
  live: JsonObject,
  manifest: JsonObject,
  kind: string,
  group: string,
): OtherGitOpsTool | undefined {
  const key = `${group}.toolkit.fluxcd.io/name`;
  const name = labelOf(live, key);
  if (name === undefined || labelOf(manifest, key) !== undefined) return undefined;
  const namespace = labelOf(live, `${group}.toolkit.fluxcd.io/namespace`) ?? "";
  const hasSafeName = isSafeName(name) && isSafeName(namespace);
  return {
    name: hasSafeName ? `Flux (${kind} ${namespace}/${name})` : "Flux",
    command: hasSafeName ? `flux suspend ${kind.toLowerCase()} ${name} -n ${namespace}` : "",
  };
}

function findArgo(live: JsonObject, manifest: JsonObject): OtherGitOpsTool | undefined {
  const trackingId =
    annotationOf(manifest, TRACKING_ID) === undefined && annotationOf(live, TRACKING_ID);
  const application =
    typeof trackingId === "string" ? trackingId.split(":")[0] : findArgoInstanceLabel(live);
  if (application === undefined) return undefined;
  const hasSafeName = isSafeName(application);
  return {
    name: hasSafeName ? `Argo CD (Application ${application})` : "Argo CD",
    command: hasSafeName ? `argocd app set ${application} --sync-policy manual` : "",
  };
}

/** The instance label, if Argo CD's field manager owns it. Many other tools set it too. */
function findArgoInstanceLabel(live: JsonObject): string | undefined {
  const label = labelOf(live, ARGO_LABEL.key);
  if (label === undefined) return undefined;
  const path = metadataPath("labels", ARGO_LABEL.key);
  const isSetByArgo = readEntriesOf(live, [ARGO_MANAGER]).some(({ fields }) =>
    hasPath(fields, path),
  );
  return isSetByArgo ? label : undefined;
}

/** Whether untrusted text is a plain name, which is safe in a suggested command. */
function isSafeName(text: string): boolean {
  return /^[a-z0-9][a-z0-9._-]{0,252}$/.test(text);
}
