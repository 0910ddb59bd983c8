import { hasPath } from "../../drift/ownership/fields/field-set.ts";
import { readEntriesOf } from "../../drift/ownership/fields/manager-entry.ts";
import { wasReleased } from "../../drift/ownership/release.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { metadataPath, ownEntryOf } from "../inventory/membership.ts";
import {
  type EarlierManifest,
  manifestAtKey,
  type ObjectHistory,
  type Snapshot,
  type StackRules,
} from "../model/snapshot.ts";

/** Whose object this is, by its labels. */
export type Owner =
  | { readonly kind: "ours" }
  /** No stack's labels: it is taken over by the first apply. */
  | { readonly kind: "nobody" }
  | { readonly kind: "other"; readonly name: string; readonly partOf: string };

/**
 * Reads the owner from the live object's labels. The part-of label decides: whoever takes an object over writes both, so the
 * name alone was changed by somebody who would end its protection.
 */
export function findOwner(live: JsonObject, rules: StackRules): Owner {
  const partOf = labelOf(live, CONTROL_KEYS.partOf);
  const stack = labelOf(live, CONTROL_KEYS.stack);
  if (partOf === undefined && stack === undefined) return { kind: "nobody" };
  const isOurs = partOf === undefined ? stack === rules.name : partOf === rules.applySetId;
  if (isOurs) return { kind: "ours" };
  return { kind: "other", name: stack ?? partOf ?? "", partOf: partOf ?? "" };
}

/** An object as it is seen and remembered, with its owner. */
export interface OwnedObject {
  readonly live: JsonObject | undefined;
  readonly owner: Owner;
  readonly memory: ObjectHistory;
}

/**
 * Whether Git takes an object over from the stack that owns it now. `asking`: these commits have to be known first; `unheard`:
 * whether that stack still has it.
 */
export type TakeOver =
  | { readonly kind: "not-wanted" | "wanted" | "done" | "unheard" }
  | { readonly kind: "asking"; readonly commits: readonly string[] };

/**
 * The annotation names the present owner, and moves the object once: a commit that was applied with it, by us or by
 * another agent of this repository, has used it up. Else two owners that both say "take over" would take it from each
 * other for ever. Without the annotation the memory of it ends, so that it can be asked for anew.
 */
export function findTakeOver(
  manifest: Manifest,
  { live, owner, memory: history }: OwnedObject,
  snapshot: Snapshot,
): TakeOver {
  if (live === undefined || owner.kind !== "other") return { kind: "not-wanted" };
  const move = findMove(manifest, owner.partOf, snapshot);
  if (move !== "stays") return { kind: move };
  if (takeOverIn(manifest) !== owner.name) return { kind: "not-wanted" };
  // A stack of our name is that of another agent, which may read this very repository.
  const hasSameName = owner.name === snapshot.rules.name;
  const theirs = hasSameName ? (annotationOf(live, CONTROL_KEYS.revision) ?? "") : "";
  const commits = [...new Set([history.appliedRevision, theirs])].filter((commit) => commit !== "");
  const manifests = commits.map((commit) => manifestAt(manifest, commit, snapshot));
  const unknown = commits.filter((_, index) => manifests[index] === undefined);
  if (unknown.length > 0) return { kind: "asking", commits: unknown };
  const isUsed = manifests.some(
    (each) => typeof each === "object" && takeOverIn(each) === owner.name,
  );
  return { kind: isUsed ? "done" : "wanted" };
}

/**
 * Whether it moves here: it carries an earlier name of ours, or another stack of this agent has it in the cluster and no longer in
 * Git. That one may have dropped it in this very commit, and not have looked since.
 */
function findMove(
  { id }: Manifest,
  partOf: string,
  { rules, siblings: otherStacks, heard }: Snapshot,
): "wanted" | "unheard" | "stays" {
  if (rules.earlierSets.has(partOf)) return "wanted";
  // Objects of a stack that was renamed may carry its earlier name still.
  const otherStack = otherStacks.find(
    (each) => each.applySetId === partOf || each.earlierSets.has(partOf),
  );
  if (otherStack === undefined) return "stays";
  const key = objectKey(id);
  if (otherStack.keys?.has(key) === false) return "wanted";
  return heard.has(key) ? "stays" : "unheard";
}

function takeOverIn(manifest: Manifest): string | undefined {
  return annotationOf(manifest.body, CONTROL_KEYS.takeOver);
}

function manifestAt(
  manifest: Manifest,
  commit: string,
  snapshot: Snapshot,
): EarlierManifest | undefined {
  if (commit === snapshot.desired.revision) return manifest;
  return snapshot.earlier.get(manifestAtKey(objectKey(manifest.id), commit));
}

/**
 * Who owns an object whose labels somebody took off, as far as that can be told: an agent applied it, this stack never did, and another
 * stack of the configuration has it in Git. It puts its labels back; whoever took the object meanwhile would keep it.
 *
 * @returns `undefined`: nobody is known to.
 */
export function findUnlabelledOwner(
  seen: { readonly key: ObjectKey; readonly live: JsonObject; readonly memory: ObjectHistory },
  { rules, siblings: otherStacks }: Pick<Snapshot, "rules" | "siblings">,
): Owner | undefined {
  if (seen.memory.appliedRevision !== "") return undefined;
  const otherStack = otherStacks.find(({ keys }) => keys?.has(seen.key) === true);
  if (otherStack === undefined) return undefined;
  const isApplied = [rules.manager, ...rules.renamedFrom].some(
    (name) => ownEntryOf(seen.live, name) !== undefined,
  );
  if (!isApplied || wasReleased(seen.live)) return undefined;
  return { kind: "other", name: otherStack.name, partOf: otherStack.applySetId };
}

/** A tool that syncs objects by itself, and whose mark is on this one. */
interface OtherAgent {
  /** In words: `Flux (Kustomization flux-system/apps)`. */
  readonly name: string;
  /** What ends that, as a command; empty where the mark does not say enough. */
  readonly command: string;
}

/**
 * Finds the agent that says on a live object that the object is its own. A mark that Git sets says nothing.
 *
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/resource_tracking/
 */
export function findOtherAgent(live: JsonObject, manifest: JsonObject): OtherAgent | undefined {
  return (
    findFlux(live, manifest, { kind: "Kustomization", group: "kustomize" }) ??
    findFlux(live, manifest, { kind: "HelmRelease", group: "helm" }) ??
    findArgo(live, manifest)
  );
}

function findFlux(
  live: JsonObject,
  manifest: JsonObject,
  { kind, group }: { readonly kind: string; readonly group: string },
): OtherAgent | undefined {
  const key = `${group}.toolkit.fluxcd.io/name`;
  const name = labelOf(live, key);
  if (name === undefined || labelOf(manifest, key) !== undefined) return undefined;
  const namespace = labelOf(live, `${group}.toolkit.fluxcd.io/namespace`) ?? "";
  const isNamed = isName(name) && isName(namespace);
  return {
    name: isNamed ? `Flux (${kind} ${namespace}/${name})` : "Flux",
    command: isNamed ? `flux suspend ${kind.toLowerCase()} ${name} -n ${namespace}` : "",
  };
}

const TRACKING = "argocd.argoproj.io/tracking-id";
const INSTANCE = "app.kubernetes.io/instance";

function findArgo(live: JsonObject, manifest: JsonObject): OtherAgent | undefined {
  const tracked = annotationOf(manifest, TRACKING) === undefined && annotationOf(live, TRACKING);
  const application =
    typeof tracked === "string" ? tracked.split(":")[0] : findArgoInstanceLabel(live);
  if (application === undefined) return undefined;
  const isNamed = isName(application);
  return {
    name: isNamed ? `Argo CD (Application ${application})` : "Argo CD",
    command: isNamed ? `argocd app set ${application} --sync-policy manual` : "",
  };
}

/** Many tools set that label: only Argo CD's own tells of it. */
function findArgoInstanceLabel(live: JsonObject): string | undefined {
  const label = labelOf(live, INSTANCE);
  if (label === undefined) return undefined;
  const path = metadataPath("labels", INSTANCE);
  const isSetByArgo = readEntriesOf(live, ["argocd-controller"]).some(({ fields }) =>
    hasPath(fields, path),
  );
  return isSetByArgo ? label : undefined;
}

/** Other people's text: only a plain name goes into a command. */
function isName(text: string): boolean {
  return /^[a-z0-9][a-z0-9._-]{0,252}$/.test(text);
}
