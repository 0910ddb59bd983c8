import { isJsonList, isJsonObject, type Json } from "../../../core/object/json.ts";

/** The values at a dotted path, through lists. Field names match in any case, as they do for kustomize. */
export function valuesAt(value: Json, path: string): readonly Json[] {
  let values: readonly Json[] = [value];
  for (const field of path.split(".").map(foldCase)) {
    values = values
      .filter(isJsonObject)
      .flatMap((each) => Object.entries(each).filter(([key]) => foldCase(key) === field))
      .flatMap(([, child]) => (isJsonList(child) ? child : [child]));
  }
  return values;
}

export function stringsAt(value: Json, ...paths: readonly string[]): readonly string[] {
  return paths
    .flatMap((path) => valuesAt(value, path))
    .flatMap((each) => (typeof each === "string" && each !== "" ? [each] : []));
}

/** The files that a kustomization names, other than resources, plugins and Helm values. */
export function kustomizationFiles(kustomization: Json): readonly string[] {
  const generators = ["configMapGenerator", "secretGenerator"].flatMap((field) =>
    valuesAt(kustomization, field),
  );
  return [
    ...stringsAt(kustomization, "crds", "configurations", "openapi.path", "replacements.path"),
    ...stringsAt(
      kustomization,
      "patches",
      "patches.path",
      "patchesJson6902.path",
      "patchesStrategicMerge",
    ),
    ...generators.flatMap(generatorFiles),
  ].filter((entry) => !isInline(entry));
}

/** The files that the configuration of a built-in generator or transformer names. */
export function pluginFiles(plugin: Json): readonly string[] {
  return [
    ...stringsAt(plugin, "path", "paths", "replacements.path", "targetFilePath"),
    ...generatorFiles(plugin),
  ].filter((entry) => !isInline(entry));
}

/** Some fields take either a file name or YAML. */
export function isInline(entry: string): boolean {
  return entry.includes("\n") || entry.startsWith("{");
}

function generatorFiles(generator: Json): readonly string[] {
  const files = stringsAt(generator, "files").map((entry) => entry.replace(/^[^=]*=/, ""));
  return [...files, ...stringsAt(generator, "envs", "env")];
}

function foldCase(key: string): string {
  return key.toUpperCase().toLowerCase();
}
