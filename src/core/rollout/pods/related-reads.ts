import {
  claimNameOf,
  claimTemplatesOf,
  findPodOfClaim,
} from "../../model/object/claim-templates.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { idOf, uidOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { isVersionInPods, type VersionPaths, versionRuleOf } from "../graph/declared-version.ts";
import { OWNED_KINDS, OwnerIndex } from "./owner-index.ts";

const STORAGE_CLASS = { apiVersion: "storage.k8s.io/v1", kind: "StorageClass", namespace: "" };
const JOBS = { apiVersion: "batch/v1", kind: "Job", name: "" };

/** Other objects that are needed to assess one object. */
export interface RelatedReads {
  /** What to read. An empty `name` means every object of the kind in the namespace. */
  readonly sources: readonly {
    readonly apiVersion: string;
    readonly kind: string;
    readonly namespace: string;
    readonly name: string;
    /** The other reads are still useful if this one fails. */
    readonly isOptional?: boolean;
    /** A missing permission is not reported as an error of the stack. */
    readonly isDenialSilent?: boolean;
  }[];
  /** Picks the related objects from the combined results of the reads. */
  readonly pick: (objects: readonly JsonObject[]) => readonly JsonObject[];
}

/**
 * The extra reads that an object's health or version needs, if any.
 *
 * @param isVersionGated Whether a gate needs the object's version (`findVersionCheckedKeys`). If
 * not, a custom resource's pods are not read here, so their image tag need not match its spec.
 */
export function findRelatedReads(
  object: JsonObject,
  versionPaths: VersionPaths,
  isVersionGated: boolean,
): RelatedReads | undefined {
  const id = idOf(object);
  if (kindKey(id) === "PersistentVolumeClaim") {
    const className = textAt(object, "spec", "storageClassName") ?? "";
    if (className === "" || textAt(object, "status", "phase") !== "Pending") return undefined;
    return { sources: [{ ...STORAGE_CLASS, name: className }], pick: (classes) => classes };
  }
  if (claimTemplatesOf(object).length > 0) return claimReadsOf(object);
  if (isVersionGated && kindKey(id) === "CronJob.batch") {
    return { sources: [{ ...JOBS, namespace: id.namespace }], pick: (jobs) => jobs };
  }
  const needsPods = isVersionGated && id.namespace !== "" && isVersionInPods(object, versionPaths);
  // Pods with a `podLabel` are already listed through `podSelectionOf`.
  if (!needsPods || versionRuleOf(object, versionPaths).podLabel !== undefined) return undefined;
  return {
    sources: OWNED_KINDS.map((kind) => ({ ...kind, namespace: id.namespace, name: "" })),
    pick: (objects) => findDescendantPods(object, objects),
  };
}

/**
 * The claims of a StatefulSet's pods, and the StorageClasses, which determine whether a claim can
 * grow.
 */
function claimReadsOf(statefulSet: JsonObject): RelatedReads {
  const { namespace } = idOf(statefulSet);
  const templates = claimTemplatesOf(statefulSet);
  return {
    sources: [
      { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name: "" },
      { ...STORAGE_CLASS, name: "", isOptional: true },
    ],
    pick: (objects) =>
      objects.filter(
        (each) =>
          each["kind"] === STORAGE_CLASS.kind ||
          templates.some((template) => findPodOfClaim(statefulSet, template, claimNameOf(each))),
      ),
  };
}

function findDescendantPods(
  root: JsonObject,
  objects: readonly JsonObject[],
): readonly JsonObject[] {
  const index = new OwnerIndex();
  for (const each of objects) index.set(objectKey(idOf(each)), each);
  return index.findDescendants(uidOf(root)).filter((each) => each["kind"] === "Pod");
}
