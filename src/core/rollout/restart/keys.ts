import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { type ConfigReference, findConfigReferences } from "../references/config-references.ts";

/** Keys of a Secret or ConfigMap, sorted. `undefined` stands for every key, including later ones. */
export type ReadKeys = readonly string[] | undefined;

export type KeyReference = Pick<ConfigReference, "kind" | "name" | "keys">;

/** The keys that at least one of the references reads. */
export function unionOfKeys(references: readonly KeyReference[]): ReadKeys {
  if (references.some(({ keys }) => keys === undefined)) return undefined;
  return [...new Set(references.flatMap(({ keys = [] }) => keys))].toSorted();
}

/**
 * What the containers read only when they start: their environment, and files that are mounted with a
 * `subPath`. The kubelet keeps other mounts up to date.
 * @see https://kubernetes.io/docs/concepts/storage/volumes/#configmap
 */
export function findStartReferences(podSpec: JsonObject): readonly KeyReference[] {
  const containers = [...listAt(podSpec, "initContainers"), ...listAt(podSpec, "containers")];
  const mounted = containers
    .flatMap((container) => listAt(container, "volumeMounts"))
    .filter((mount) => textAt(mount, "subPath") || textAt(mount, "subPathExpr"))
    .flatMap((mount) =>
      listAt(podSpec, "volumes")
        .filter((volume) => textAt(volume, "name") === textAt(mount, "name"))
        .flatMap(listProjections)
        .map(({ kind, projection }) => ({
          kind,
          name: textAt(projection, "name") ?? textAt(projection, "secretName") ?? "",
          ...selectMountedKeys(mount, listAt(projection, "items")),
        })),
    );
  return [...findConfigReferences({ containers }), ...mounted];
}

/** The volumes that only init containers mount, which have ended before the kubelet updates them. */
export function findInitReferences(podSpec: JsonObject): readonly KeyReference[] {
  const initContainers = listAt(podSpec, "initContainers");
  const sidecars = initContainers.filter((each) => textAt(each, "restartPolicy") === "Always");
  const names = listMountedVolumes(initContainers).difference(
    listMountedVolumes([...sidecars, ...listAt(podSpec, "containers")]),
  );
  const volumes = listAt(podSpec, "volumes").filter((each) => names.has(textAt(each, "name")));
  return findConfigReferences({ volumes });
}

function listMountedVolumes(containers: readonly Json[]): ReadonlySet<string | undefined> {
  const mounts = containers.flatMap((each) => listAt(each, "volumeMounts"));
  return new Set(mounts.map((mount) => textAt(mount, "name")));
}

function listProjections(
  volume: Json,
): readonly { readonly kind: KeyReference["kind"]; readonly projection: Json | undefined }[] {
  return [volume, ...listAt(volume, "projected", "sources")].flatMap((each) => [
    { kind: "Secret", projection: valueAt(each, "secret") },
    { kind: "ConfigMap", projection: valueAt(each, "configMap") },
  ]);
}

/** A `subPathExpr` with a variable may name any file of the volume. */
function selectMountedKeys(mount: Json, items: readonly Json[]): Pick<KeyReference, "keys"> {
  const subPath = textAt(mount, "subPath") || (textAt(mount, "subPathExpr") ?? "");
  const mounted = subPath.includes("$(") ? [] : segmentsOf(subPath);
  if (items.length === 0) return mounted.length === 0 ? {} : { keys: mounted.slice(0, 1) };
  const keys = items.flatMap((item) => {
    const path = segmentsOf(textAt(item, "path") ?? "");
    return mounted.every((each, index) => each === path[index]) ? (textAt(item, "key") ?? []) : [];
  });
  return { keys };
}

function segmentsOf(path: string): string[] {
  return path.split("/").filter((each) => each !== "" && each !== ".");
}

/** Those of the keys that the object has, each with the field that holds it. */
export function listEntries(
  source: JsonObject,
  keys: ReadKeys,
): readonly (readonly [field: string, key: string])[] {
  return ["data", "binaryData"].flatMap((field) =>
    Object.keys(objectAt(source, field) ?? {})
      .filter((key) => keys?.includes(key) !== false)
      .map((key) => [field, key] as const),
  );
}
