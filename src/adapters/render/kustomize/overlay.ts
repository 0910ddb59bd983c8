import { posix } from "node:path";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { StackOverlay } from "../../../core/manifests/files/overlay.ts";
import { folderOf } from "../../../core/manifests/files/source-tree.ts";
import { compareUtf16 } from "../../../core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../core/model/object/json.ts";
import type { CommitFileSystem } from "../build/tree.ts";
import { stringsAt, valuesAt, withField } from "./references.ts";

/**
 * `includeTemplates` covers this field in kustomize 5.8.1, but not in 5.8.3. The field is immutable, so
 * it must not depend on the version.
 */
const CLAIM_LABELS = {
  group: "apps",
  kind: "StatefulSet",
  path: "spec/volumeClaimTemplates[]/metadata/labels",
  create: true,
};

/**
 * Generates a kustomization for a folder that has none. Folders in `kustomize.components` are left
 * out of `resources`.
 *
 * @param where The path of the generated kustomization.
 */
export async function generateKustomization(
  { settings, resources = [] }: StackOverlay,
  tree: CommitFileSystem,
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
 * Flux reads and rewrites the top kustomization, so that may be empty, or have a number as a tag. Flux
 * also drops unknown keys. They stay an error here, because a typo in `resources` would prune its objects.
 */
export function readAsFlux(kustomization: JsonObject): JsonObject {
  const { images } = kustomization;
  const isEmpty = Object.entries(kustomization).every(
    ([key, value]) => value === null || key === "apiVersion" || key === "kind",
  );
  if (isEmpty) return withField(kustomization, "resources", []);
  return isJsonList(images) ? { ...kustomization, images: images.map(withTextTag) } : kustomization;
}

/** Leaves a number that Flux would write with other digits, such as 1.10, for kustomize to refuse. */
function withTextTag(image: Json): Json {
  const [newTag = ""] = stringsAt(image, "newTag");
  const isExact = /^(?:[1-9]\d{0,17}|0|(?=.{3,7}$)[1-9]\d*\.\d*[1-9])$/.test(newTag);
  return isExact && isJsonObject(image) && "newTag" in image ? { ...image, newTag } : image;
}

/** Applies `kustomize.ignoreMissingComponents`. */
export async function withoutMissingComponents(
  overlay: StackOverlay,
  tree: CommitFileSystem,
  folder: string,
): Promise<StackOverlay> {
  const { settings } = overlay;
  if (settings.ignoreMissingComponents !== true) return overlay;
  const components: string[] = [];
  for (const entry of settings.components) {
    if (await tree.find(folder, entry, "kustomize.components")) components.push(entry);
  }
  return { ...overlay, settings: { ...settings, components } };
}

/**
 * Adds `stacks[].kustomize` to a kustomization, as Flux adds the fields of its Kustomization. With
 * the `argocd` conventions, images and repeated components are handled as by `kustomize edit`,
 * which Argo CD runs.
 *
 * @see https://github.com/fluxcd/pkg/blob/main/kustomize/kustomize_generator.go
 */
export function withStackOverlay(
  kustomization: JsonObject,
  { settings, conventions }: StackOverlay,
): JsonObject {
  const { namespace, namePrefix, nameSuffix, commonAnnotations } = settings;
  const { labels = [], replicas = [] } = settings;
  const usesKustomizeEdit = hasTrait(conventions, "usesKustomizeEdit");
  const components = [...listOf(kustomization, "components"), ...settings.components];
  const patches = settings.patches.map(({ patch, target, options }) =>
    withoutUndefined({
      patch,
      target: target && withoutUndefined(target),
      options: options && withoutUndefined(options),
    }),
  );
  // kustomize applies `commonLabels` after `labels`. So selector labels go into `commonLabels`,
  // where they can override the kustomization's own.
  const selectorLabels = labels.filter((each) => each.includeSelectors).map(({ pairs }) => pairs);
  const otherLabels = labels
    .filter((each) => !each.includeSelectors)
    .map((each) =>
      withoutUndefined({ ...each, fields: each.includeTemplates ? [CLAIM_LABELS] : undefined }),
    );
  const fields = withoutUndefined({
    namespace,
    namePrefix,
    nameSuffix,
    components: usesKustomizeEdit ? [...new Set(components)] : components,
    patches: [...listOf(kustomization, "patches"), ...patches],
    images: settings.images
      .map(withoutUndefined)
      .reduce(
        usesKustomizeEdit ? withReplacedImage : withMergedImage,
        listOf(kustomization, "images"),
      ),
    replicas: [...listOf(kustomization, "replicas"), ...replicas],
    labels: [...listOf(kustomization, "labels"), ...otherLabels],
    commonLabels: mergeMaps(kustomization, "commonLabels", selectorLabels),
    commonAnnotations: mergeMaps(kustomization, "commonAnnotations", [commonAnnotations ?? {}]),
  });
  return Object.entries(fields).reduce(
    (result, [field, value]) => withField(result, field, value),
    kustomization,
  );
}

function withoutUndefined(fields: Readonly<Record<string, Json | undefined>>): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
}

/** Merges `added` over the kustomization's map in `field`. Returns `undefined` if nothing is added. */
function mergeMaps(
  kustomization: JsonObject,
  field: string,
  added: readonly JsonObject[],
): JsonObject | undefined {
  const entries = added.flatMap((each) => Object.entries(each));
  const existingEntries = valuesAt(kustomization, field)
    .filter(isJsonObject)
    .flatMap((each) => Object.entries(each));
  return entries.length === 0 ? undefined : Object.fromEntries([...existingEntries, ...entries]);
}

function listOf(kustomization: JsonObject, field: string): readonly Json[] {
  return valuesAt(kustomization, field).filter((each) => each !== null);
}

/**
 * Merges an image into the entry of the same name, or appends it. If the image has a tag or a
 * digest, the entry's own tag and digest are both dropped.
 */
function withMergedImage(images: readonly Json[], image: JsonObject): readonly Json[] {
  const index = images.findIndex((each) => nameOf(each) === nameOf(image));
  const entry = images[index];
  if (!isJsonObject(entry)) return [...images, image];
  const hasVersion = "newTag" in image || "digest" in image;
  const merged = Object.entries({ ...(hasVersion && { newTag: "", digest: "" }), ...image }).reduce(
    (result, [field, value]) => withField(result, field, value),
    entry,
  );
  return images.with(index, merged);
}

/** As `kustomize edit set image`: replaces the entry of the same name, and sorts the entries. */
function withReplacedImage(images: readonly Json[], image: JsonObject): readonly Json[] {
  return [...images.filter((each) => nameOf(each) !== nameOf(image)), image].toSorted((a, b) =>
    compareUtf16(nameOf(a), nameOf(b)),
  );
}

function nameOf(image: Json): string {
  return stringsAt(image, "name")[0] ?? "";
}
