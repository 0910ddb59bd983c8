// Whether something new in Git is something old under another name: an object within a stack, or a whole child.

import type { Manifest } from "../../manifests/manifest.ts";
import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { StackRules } from "../model/snapshot.ts";
import { holdsData } from "../policy/data-loss.ts";
import { imagesKey, listImageRepositories } from "./moved-workloads.ts";
import { isLongRunning } from "./replacing-stack.ts";

/** Objects, with the name of the Helm release from which their names may be derived. */
interface Release<Item> {
  readonly name: string;
  readonly items: readonly Item[];
}

/** The manifests that would start without data in another namespace, or under another name. */
export function listDataManifests(
  manifests: readonly Manifest[],
  rules: StackRules,
): readonly Manifest[] {
  return manifests.filter(
    ({ body, id }) =>
      id.namespace !== "" &&
      holdsData(body, rules) &&
      (kindKey(id) !== "StatefulSet.apps" || claimTemplatesOf(body).length > 0),
  );
}

/** A chart puts the release's name into the names of its objects, unless it is the chart's name. */
function variantsOf(id: ObjectId, release: string): readonly string[] {
  const names = [id.name, id.name.replace(release, "*"), id.name.replace(`${release}-`, "")];
  return names.map((each) => `${kindKey(id)}/${each}`);
}

/** Returns a function that finds the manifest with an object's kind and name. */
function indexNamesakes(
  { name, items }: Release<Manifest>,
  oldRelease: string,
): (id: ObjectId) => Manifest | undefined {
  const byName = new Map(
    items.flatMap((item) => variantsOf(item.id, name).map((each) => [each, item] as const)),
  );
  return (id) => variantsOf(id, oldRelease).flatMap((each) => byName.get(each) ?? [])[0];
}

/**
 * Whether a new child seems to be the application that the orphans were part of. Many applications
 * have a claim named `data` or the same database, so most names must match, and the images of one
 * side must be among those of the other.
 *
 * @param isRemoved Whether the orphans are a whole child. Otherwise they may be old leftovers.
 */
export function isSameApplication(
  orphans: Release<JsonObject>,
  child: Release<Manifest>,
  isRemoved: boolean,
): boolean {
  const before = orphans.items.filter((each) => idOf(each).namespace !== "");
  const items = child.items.filter(({ id, hook }) => id.namespace !== "" && hook === undefined);
  const findNamesake = indexNamesakes({ ...child, items }, orphans.name);
  const matches = new Set(before.flatMap((each) => findNamesake(idOf(each)) ?? [])).size;
  const [oldImages = [], newImages = []] = [before, items.map(({ body }) => body)].map((each) => [
    ...new Set(each.filter(isLongRunning).map(imagesKey)),
  ]);
  return (
    matches * 2 > (isRemoved ? Math.min(before.length, items.length) : items.length) &&
    (newImages.length === 0 || haveSameImages(oldImages, newImages))
  );
}

/** Whether the images of one side are among those of the other. A move may add or drop a sidecar. */
function haveSameImages(a: readonly string[], b: readonly string[]): boolean {
  const [before, after] = [new Set(a), new Set(b)];
  return !before.isDisjointFrom(after) && (before.isSubsetOf(after) || after.isSubsetOf(before));
}

/**
 * Whether a new manifest seems to take the place of an object that has left its stack. Images identify a
 * workload, and its kind a custom resource. A claim has only its name and namespace, and must keep one of them.
 */
export function isProbableSuccessor(
  { id, body }: Manifest,
  from: ObjectId,
  images: readonly string[],
): boolean {
  if (images.length > 0) return haveSameImages(images, listImageRepositories(body));
  if (kindKey(id) !== kindKey(from)) return false;
  return !isBuiltInKind(body) || id.name === from.name || id.namespace === from.namespace;
}

/** The objects whose data the child would not get, each with the manifest that would replace it. */
export function findLeftData(
  ids: Release<ObjectId>,
  dataManifests: Release<Manifest>,
): readonly { readonly from: ObjectId; readonly to: Manifest }[] {
  const findNamesake = indexNamesakes(dataManifests, ids.name);
  const keys = new Set(dataManifests.items.map(({ id }) => objectKey(id)));
  return ids.items.flatMap((from) => {
    const to = keys.has(objectKey(from)) ? undefined : findNamesake(from);
    return to === undefined ? [] : { from, to };
  });
}
