import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { findConfigReferences } from "./config-references.ts";

/** The configured pod template paths of custom kinds, by `Kind.group`. */
export type PodTemplatePaths = ReadonlyMap<string, readonly string[]>;

/**
 * Finds the pod specs in an object: a Pod's own, those at the usual template paths or the
 * configured one, and those under `spec.*.podTemplate` or `spec.*[].podTemplate`.
 */
export function findPodSpecs(
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
  templatePaths: PodTemplatePaths,
): readonly JsonObject[] {
  const usualSpecs =
    id.group === "" && id.kind === "Pod" ? [objectAt(body, "spec")] : findUsualSpecs(body);
  const templatePath = templatePaths.get(kindKey(id));
  const specs =
    templatePath === undefined
      ? usualSpecs
      : [...usualSpecs, objectAt(body, ...templatePath, "spec")];
  return [...new Set(specs.filter(isJsonObject))];
}

function findUsualSpecs(body: JsonObject): readonly (JsonObject | undefined)[] {
  return [
    ...TEMPLATE_PATHS.map((templatePath) => objectAt(body, "spec", ...templatePath, "spec")),
    ...Object.values(objectAt(body, "spec") ?? {})
      .flatMap((each) => (isJsonList(each) ? each : [each]))
      .map((part) => objectAt(part, "podTemplate", "spec")),
  ];
}

const TEMPLATE_PATHS = [
  ["template"],
  ["jobTemplate", "spec", "template"],
  ["podTemplate"],
] as const;

/** An object that a pod spec references, in the pod's namespace or cluster-wide. */
export interface PodReference {
  readonly group: string;
  readonly kind: string;
  readonly name: string;
  readonly isNamespaced: boolean;
}

/**
 * Every object that a pod spec references, possibly with duplicates. Optional references count too,
 * so that their targets are applied first.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/
 */
export function findPodReferences(spec: JsonObject): readonly PodReference[] {
  return [
    ...findConfigReferences(spec).map(({ kind, name }) => namespaced(kind, name)),
    ...listAt(spec, "volumes").flatMap(volumeReferences),
    // A pod that names no account runs as its namespace's `default`; `serviceAccount` is the deprecated spelling.
    namespaced(
      "ServiceAccount",
      textAt(spec, "serviceAccountName") ?? textAt(spec, "serviceAccount") ?? "default",
    ),
    clusterWide("scheduling.k8s.io", "PriorityClass", textAt(spec, "priorityClassName")),
  ].filter(({ name }) => name !== "");
}

function volumeReferences(volume: Json): readonly PodReference[] {
  return [
    namespaced("PersistentVolumeClaim", textAt(volume, "persistentVolumeClaim", "claimName")),
    storageClassReference(
      textAt(volume, "ephemeral", "volumeClaimTemplate", "spec", "storageClassName"),
    ),
  ];
}

/** The StorageClass that a claim names. */
export function storageClassReference(name: string | undefined): PodReference {
  return clusterWide("storage.k8s.io", "StorageClass", name);
}

function namespaced(kind: string, name = ""): PodReference {
  return { group: "", kind, name, isNamespaced: true };
}

function clusterWide(group: string, kind: string, name = ""): PodReference {
  return { group, kind, name, isNamespaced: false };
}
