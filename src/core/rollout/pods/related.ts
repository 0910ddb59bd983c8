import { isVersionInPods, type VersionPaths, versionRuleOf } from "../../graph/declared-version.ts";
import { claimNameOf, claimTemplatesOf, findPodOfClaim } from "../../object/claim-templates.ts";
import { type Json, type JsonObject, listAt, textAt } from "../../object/json.ts";
import { idOf, uidOf } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";

/** Other objects that are needed to judge one object. */
export interface Related {
  /** What to read. An empty `name` means every object of the kind in the namespace. */
  readonly sources: readonly {
    readonly apiVersion: string;
    readonly kind: string;
    readonly namespace: string;
    readonly name: string;
    /** The other sources are of use even if this one cannot be read. */
    readonly isOptional?: boolean;
  }[];
  /** Picks the related objects from the content of the sources, given in their order. */
  readonly pick: (objects: readonly JsonObject[]) => readonly JsonObject[];
}

/** Owners come before what they own. Jobs are left out, because their pods are not part of a rollout. */
const OWNED_KINDS = ["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Pod"];

/** @param isVersionGated Pods are only traced for the objects of `findVersionGated`, because that reads a whole namespace. */
export function findRelated(
  object: JsonObject,
  paths: VersionPaths,
  isVersionGated: boolean,
): Related | undefined {
  const id = idOf(object);
  if (kindKey(id) === "PersistentVolumeClaim") {
    const name = textAt(object, "spec", "storageClassName") ?? "";
    if (name === "" || textAt(object, "status", "phase") !== "Pending") return undefined;
    return {
      sources: [{ apiVersion: "storage.k8s.io/v1", kind: "StorageClass", namespace: "", name }],
      pick: (classes) => classes,
    };
  }
  if (claimTemplatesOf(object).length > 0) return relatedToClaims(object);
  const isTraced = isVersionGated && id.namespace !== "" && isVersionInPods(object, paths);
  if (!isTraced || versionRuleOf(object, paths).podLabel !== undefined) return undefined;
  return {
    sources: OWNED_KINDS.map((kind) => ({
      apiVersion: kind === "Pod" ? "v1" : "apps/v1",
      kind,
      namespace: id.namespace,
      name: "",
    })),
    pick: (objects) => tracePods(object, objects),
  };
}

/** The claims of a StatefulSet's pods, and the StorageClasses, which say whether a claim can grow. */
function relatedToClaims(set: JsonObject): Related {
  const { namespace } = idOf(set);
  const classes = { apiVersion: "storage.k8s.io/v1", kind: "StorageClass", namespace: "" };
  const templates = claimTemplatesOf(set);
  return {
    sources: [
      { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name: "" },
      { ...classes, name: "", isOptional: true },
    ],
    pick: (objects) =>
      objects.filter(
        (each) =>
          each["kind"] === classes.kind ||
          templates.some((template) => findPodOfClaim(set, template, claimNameOf(each))),
      ),
  };
}

function tracePods(root: JsonObject, objects: readonly JsonObject[]): readonly JsonObject[] {
  const uids = new Set([uidOf(root)]);
  const deployments = new Set<string>();
  // A ReplicaSet can be deleted while its last pods still terminate. Its name tells the Deployment.
  function isOwn(owner: Json): boolean {
    const name = textAt(owner, "name") ?? "";
    return (
      uids.has(textAt(owner, "uid") ?? "") ||
      (textAt(owner, "kind") === "ReplicaSet" &&
        deployments.has(name.slice(0, name.lastIndexOf("-"))))
    );
  }
  const pods: JsonObject[] = [];
  for (const object of objects) {
    if (!listAt(object, "metadata", "ownerReferences").some(isOwn)) continue;
    const { kind, name } = idOf(object);
    if (kind === "Pod") pods.push(object);
    else uids.add(uidOf(object));
    if (kind === "Deployment") deployments.add(name);
  }
  return pods;
}
