import { dequal } from "dequal";
import type { ToolObject } from "../../core/compat/tool.ts";
import {
  type Declaration,
  type Declarations,
  haveSameSettings,
} from "../../core/config/children/declarations.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { memoize, memoizeScan } from "../../core/model/base/memoize.ts";
import { canonicalText } from "../../core/model/object/json.ts";
import { annotationOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Checkout } from "./checkout.ts";

/** From this many objects on, their text is kept, so that a commit serializes only what it changes. */
const KEPT_TEXT_COUNT_MIN = 500;

/** Returns the function that digests manifests. A rollout's record stores its result as `content`. */
export function createContentDigest(digest: Digest): (manifests: readonly Manifest[]) => string {
  const describeSlices = memoizeScan((slice: readonly Manifest[]) => [describeManifests(slice)]);
  return memoize((manifests: readonly Manifest[]) => {
    const isSmall = manifests.length < KEPT_TEXT_COUNT_MIN;
    const text = isSmall ? describeManifests(manifests) : describeSlices(manifests).join();
    return digest(text).slice(-16);
  });
}

function describeManifests(manifests: readonly Manifest[]): string {
  return manifests.map((each) => each.digest ?? JSON.stringify(each.body)).join();
}

/**
 * A digest of the child declarations, which a rollout's record stores as `declarations`. The digest
 * is not keyed, so it could be used to test guesses of a secret. It therefore leaves out the body
 * of any Flux or Argo CD object that may contain one.
 */
export function digestDeclarations(
  { children, toolObjects = [] }: Declarations,
  digest: Digest,
): string | undefined {
  const texts = [
    ...children.flatMap(({ name, object, spec }) => (object ? [] : name + canonicalText(spec))),
    ...toolObjects.map(
      (each) => objectKey(each.id) + (mayContainSecret(each) ? "" : canonicalText(each.body)),
    ),
  ];
  return texts.length === 0 ? undefined : digest(texts.toSorted().join()).slice(-16);
}

export function mayContainSecret({ secrets = [], problems = [] }: ToolObject): boolean {
  return secrets.length + problems.length > 0;
}

/** Whether two checkouts have the same objects and declarations, wherever in the files they are. */
export function haveSameContent(a: Checkout, b: Checkout): boolean {
  return (
    haveSameObjects(a, b) &&
    dequal(toolBodiesOf(a), toolBodiesOf(b)) &&
    findChildrenWithChangedDeclaration(a, b).length === 0
  );
}

export function haveSameObjects(a: Checkout, b: Checkout): boolean {
  const [before, after] = [a.desired.manifests, b.desired.manifests];
  return (
    before.length === after.length &&
    before.every((each, index) => isSameManifest(each, after[index]))
  );
}

/** The keys of the objects that differ, or are in only one of the checkouts. */
export function listChangedObjects(a: Checkout, b: Checkout): readonly string[] {
  const [before, after] = [manifestsByKey(a), manifestsByKey(b)];
  const changed = [...before].filter(([key, each]) => !isSameManifest(each, after.get(key)));
  return [...changed.map(([key]) => key), ...new Set(after.keys()).difference(before)];
}

export function manifestsByKey({ desired }: Checkout): ReadonlyMap<string, Manifest> {
  return new Map(desired.manifests.map((each) => [objectKey(each.id), each]));
}

/** The children whose declaration differs, or is in only one of the checkouts. */
export function findChildrenWithChangedDeclaration(a: Checkout, b: Checkout): readonly string[] {
  const [before, after] = [declarationsByName(a), declarationsByName(b)];
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => !haveSameSettings(before.get(name), after.get(name)),
  );
}

export function declarationsByName({ declarations }: Checkout): ReadonlyMap<string, Declaration> {
  return new Map(declarations?.children.map((each) => [each.name, each]));
}

function toolBodiesOf({ declarations }: Checkout): ReadonlyMap<string, ToolObject["body"]> {
  return new Map(declarations?.toolObjects?.map(({ id, body }) => [objectKey(id), body]));
}

/**
 * Compares manifests by digest if both have one, to ignore the generated values that differ in each
 * render. The digest also ignores the mode annotation, which is therefore compared separately.
 */
function isSameManifest(a: Manifest, b: Manifest | undefined): boolean {
  if (a === b || b === undefined) return a === b;
  if (a.digest === undefined || b.digest === undefined) return dequal(a.body, b.body);
  return (
    a.digest === b.digest &&
    annotationOf(a.body, CONTROL_KEYS.mode) === annotationOf(b.body, CONTROL_KEYS.mode)
  );
}
