import type { Digest } from "../../model/base/digest.ts";
import { haveSameItems } from "../../model/base/memoize.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../model/object/json.ts";
import { mayDeclareVersion, podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import { compareVersions, parseVersion } from "./version.ts";

/** What a workload, a pod or a custom resource runs. */
export interface ImageSet {
  /** The declared version, as written. */
  readonly version: string | undefined;
  /** By container: the image without its registry and path, which a mirroring webhook may rewrite. */
  readonly images: ReadonlyMap<string, string>;
}

/** What Lockstep has replaced in one object. It gives an order to tags that have none, such as hashes. */
export interface ImageHistory {
  /**
   * Short digests of its versions and images, in the order in which each first came. A return
   * leaves the order as it is, so the revert of a revert goes forward.
   */
  readonly order: readonly string[];
  /** When an entry was last added, in epoch milliseconds. */
  readonly changedAtMs: number;
  /** A container whose image changed while the version stayed. `entry` is the digest of the two. */
  readonly unversioned?: { readonly container: string; readonly entry: string } | undefined;
}

/** The most entries of `order`. A release usually adds two: its version and its image. */
const ORDER_MAX = 40;

const NOTHING: ImageSet = { version: undefined, images: new Map() };

export function imageSetOf(body: JsonObject, paths: VersionPaths): ImageSet {
  if (!mayDeclareVersion(kindKey(idOf(body)))) return NOTHING;
  return { version: declaredVersion(body, paths), images: imagesByPlace(body) };
}

/** The images in an object's spec, without their registry and path. */
export function listImages(body: JsonObject): readonly string[] {
  return mayDeclareVersion(kindKey(idOf(body))) ? [...imagesByPlace(body).values()] : [];
}

function imagesByPlace(body: JsonObject): ReadonlyMap<string, string> {
  const { spec } = podTemplateOrPodOf(body) ?? body;
  return new Map(findImages(spec, ""));
}

/** Finds the fields named `image`. A custom resource may have them anywhere. */
function findImages(value: Json | undefined, name: string): readonly (readonly [string, string])[] {
  if (isJsonList(value)) {
    return value.flatMap((item, index) => findImages(item, textAt(item, "name") ?? name + index));
  }
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([key, child]) =>
    typeof child === "string" && key === "image"
      ? [[name, child.slice(child.lastIndexOf("/") + 1)] as const]
      : findImages(child, `${name}.${key}`),
  );
}

export function entryOf(text: string, digest: Digest): string {
  return digest(text).slice(0, 8);
}

function entriesOf({ version, images }: ImageSet, digest: Digest): readonly string[] {
  return [version ?? [], ...images.values()].flat().map((text) => entryOf(text, digest));
}

/**
 * Begins a history with what an object ran before `current`, under another tool or an earlier Lockstep. Once
 * the history has one of those images, it has seen them come, and the others were manual edits.
 * @param templates What it has run, oldest first.
 */
export function withEarlierImages(
  history: ImageHistory | undefined,
  { current, templates }: { readonly current: ImageSet; readonly templates: readonly ImageSet[] },
  digest: Digest,
): ImageHistory | undefined {
  const { order = [], changedAtMs = 0 } = history ?? {};
  const own = entriesOf(current, digest);
  const index = templates.findIndex((each) => haveSameItems(entriesOf(each, digest), own));
  const earlier = templates.slice(0, Math.max(index, 0));
  const images = earlier.flatMap((each) => entriesOf({ ...each, version: undefined }, digest));
  if (earlier.length === 0 || images.some((each) => order.includes(each))) return history;
  const known = new Set([...order, ...own]);
  const added = earlier
    .flatMap((each) => entriesOf(each, digest))
    .filter((each) => !known.has(each));
  return { ...history, changedAtMs, order: [...new Set(added), ...order] };
}

/** A change of what an object runs. */
export interface ImageChange {
  readonly from: ImageSet;
  readonly to: ImageSet;
}

/**
 * Whether a change returns to something that came earlier. The version decides if it changes, and otherwise
 * all images that change must return. Versions that can be compared overrule the order in which they came.
 */
export function goesBack(
  change: ImageChange,
  history: ImageHistory | undefined,
  digest: Digest,
): boolean {
  if (history === undefined) return false;
  const { order } = history;
  function rankOf(text: string): number {
    const index = order.indexOf(entryOf(text, digest));
    return index < 0 ? Infinity : index;
  }
  const [from, to] = [change.from.version, change.to.version];
  if (from === undefined || to === undefined || from === to) {
    const images = listChangedImages(change);
    return images.length > 0 && images.every(({ before, after }) => rankOf(after) < rankOf(before));
  }
  const [before, after] = [parseVersion(from), parseVersion(to)];
  const byVersion = before && after ? compareVersions(after, before, "full") : 0;
  return byVersion <= 0 && rankOf(to) < (byVersion < 0 ? Infinity : rankOf(from));
}

/** The containers that both sides have, with different images. */
export function listChangedImages({ from, to }: ImageChange): readonly {
  readonly container: string;
  readonly before: string;
  readonly after: string;
}[] {
  return [...to.images].flatMap(([container, after]) => {
    const before = from.images.get(container) ?? after;
    return before === after ? [] : { container, before, after };
  });
}

/**
 * Adds what a change is about to replace. The new images need no entry yet, because whatever has
 * none counts as the latest.
 */
export function recordChange(
  history: ImageHistory | undefined,
  change: ImageChange,
  { digest, nowMs }: { readonly digest: Digest; readonly nowMs: number },
): ImageHistory | undefined {
  const { from, to } = change;
  if (from.version === to.version && listChangedImages(change).length === 0) return history;
  const order = [...new Set([...(history?.order ?? []), ...entriesOf(from, digest)])];
  if (order.length === (history?.order.length ?? 0)) return history;
  // An image that is still in use must keep its place, or it would return as the latest.
  const inUse = new Set([from, to].flatMap((each) => entriesOf(each, digest)));
  const excess = Math.max(order.length - ORDER_MAX, 0);
  const dropped = order.filter((each) => !inUse.has(each)).slice(0, excess);
  const kept = order.filter((each) => !dropped.includes(each));
  return { ...history, order: kept, changedAtMs: nowMs };
}
