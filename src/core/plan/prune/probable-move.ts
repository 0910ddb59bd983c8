import type { Manifest } from "../../manifests/manifest.ts";
import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { StackRules } from "../model/snapshot.ts";
import { holdsData } from "../policy/data-loss.ts";
import { imagesKey } from "./moved-workloads.ts";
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
  const shared = oldImages.filter((each) => newImages.includes(each)).length;
  return (
    matches * 2 > (isRemoved ? Math.min(before.length, items.length) : items.length) &&
    shared === Math.min(oldImages.length, newImages.length) &&
    (shared > 0 || oldImages.length === newImages.length || newImages.length === 0)
  );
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
