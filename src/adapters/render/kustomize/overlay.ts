import { posix } from "node:path";
import type {
  KustomizeFields,
  KustomizeSettings,
  StackOverlay,
} from "../../../core/manifests/files/overlay.ts";
import { folderOf } from "../../../core/manifests/files/source-tree.ts";
import { isJsonObject, type Json, type JsonObject } from "../../../core/model/object/json.ts";
import type { Tree } from "../build/tree.ts";
import { stringsAt, valuesAt, withField } from "./references.ts";

/**
 * The kustomization for a folder that has none. A component in the folder is not also a resource.
 *
 * @param where The path of the generated kustomization.
 */
export async function generateKustomization(
  { settings, resources = [] }: StackOverlay,
  tree: Tree,
  where: string,
): Promise<JsonObject> {
  const folder = folderOf(where);
  const components = new Set<string>();
  for (const entry of settings.components) {
    components.add((await tree.get(folder, entry, "kustomize.components")).path);
  }
  return {
    resources: resources
      .filter((path) => !components.has(path))
      .map((path) => `./${posix.relative(`/${folder}`, `/${path}`)}`),
  };
}

/**
 * Adds `stacks[].kustomize` to a kustomization, as Flux adds the fields of its Kustomization.
 *
 * @see https://github.com/fluxcd/pkg/blob/main/kustomize/kustomize_generator.go
 */
export function withSettings(kustomization: JsonObject, settings: KustomizeSettings): JsonObject {
  const patches = settings.patches.map(({ patch, target }) => ({
    patch,
    ...(target && { target: toEntry(target) }),
  }));
  const fields = {
    ...(settings.namespace !== undefined && { namespace: settings.namespace }),
    components: [...listOf(kustomization, "components"), ...settings.components],
    patches: [...listOf(kustomization, "patches"), ...patches],
    images: settings.images.map(toEntry).reduce(withImage, listOf(kustomization, "images")),
  };
  return Object.entries(fields).reduce(
    (result, [field, value]) => withField(result, field, value),
    kustomization,
  );
}

function toEntry(fields: KustomizeFields): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
}

function listOf(kustomization: JsonObject, field: string): readonly Json[] {
  return valuesAt(kustomization, field).filter((each) => each !== null);
}

/** Merges an image into the entry of the same name. A tag or digest replaces both of the entry's. */
function withImage(images: readonly Json[], image: JsonObject): readonly Json[] {
  const index = images.findIndex((each) => stringsAt(each, "name")[0] === image["name"]);
  const entry = images[index];
  if (!isJsonObject(entry)) return [...images, image];
  const hasVersion = "newTag" in image || "digest" in image;
  const merged = Object.entries({ ...(hasVersion && { newTag: "", digest: "" }), ...image }).reduce(
    (result, [field, value]) => withField(result, field, value),
    entry,
  );
  return images.with(index, merged);
}
