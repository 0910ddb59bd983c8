import { stableBodyOf } from "../../../manifests/inputs/generated/generated-fields.ts";
import type { ParsedManifest } from "../../../manifests/manifest.ts";
import {
  isEmptyValue,
  isJsonEqual,
  type Json,
  type PathSegment,
  valueAt,
} from "../../../model/object/json.ts";
import { type ObjectId, objectKey } from "../../../model/object/object-id.ts";
import type { AdoptableDrift, UnadoptedReason } from "../adoption.ts";
import { type FieldEdit, fieldEditOf, planDocumentChange } from "../changes.ts";
import { followPath } from "../paths.ts";
import { type ValueChange, withChange } from "../text/text-change.ts";

/** A drifted field of a rendered object, and the change that would give it the live value. */
export interface RenderedField extends Pick<FieldEdit, "path" | "live" | "next"> {
  readonly object: ParsedManifest;
  readonly rendered: Json | undefined;
  readonly change: ValueChange;
}

/**
 * Finds an object by id. A rendered object may omit its namespace, or have one although its kind is
 * cluster-scoped.
 */
function findObject(objects: readonly ParsedManifest[], id: ObjectId): ParsedManifest | undefined {
  const sameName = objects.filter(
    (each) => each.id.name === id.name && each.id.kind === id.kind && each.id.group === id.group,
  );
  return (
    sameName.find((each) => each.id.namespace === id.namespace) ??
    sameName.find((each) => each.id.namespace === "" || id.namespace === "")
  );
}

/**
 * Finds the drifted field in a render. Returns a reason instead if the field cannot be changed,
 * or `already` if the render has the live value.
 */
export function findRenderedField(
  objects: readonly ParsedManifest[],
  drift: AdoptableDrift,
): RenderedField | UnadoptedReason {
  const object = findObject(objects, drift.id);
  const edit = fieldEditOf(drift);
  if (object === undefined) return "no-manifest";
  if (edit === undefined) return "unclear-path";
  const { path, live, next } = edit;
  const { unresolved, value } = followPath(object.body, path);
  const rendered = unresolved.length === 0 ? value : undefined;
  // Templates often render empty values, which the server drops. So an empty value at the path of
  // an added field does not mean that Git has changed since the drift was detected.
  const isAddition = drift.class === "added" && !isEmptyValue(rendered);
  const change = planDocumentChange(object.body, [], { ...edit, isAddition });
  if (change === "not-in-file") return "already";
  return typeof change === "string" ? change : { object, path, rendered, live, next, change };
}

export interface RenderComparison<D> {
  /** The drifts whose live value is in the new render. One edit may adopt several. */
  readonly adopted: readonly D[];
  /** The renders differ only in the adopted fields. */
  readonly isExact: boolean;
}

/** Compares the renders before and after an edit. */
export function compareRenders<D extends AdoptableDrift>(
  before: readonly ParsedManifest[],
  after: readonly ParsedManifest[],
  drifts: readonly D[],
): RenderComparison<D> {
  const actualBodies = comparableBodies(after);
  const expectedBodies = comparableBodies(before);
  const adopted = drifts.filter((drift) => isAdopted(before, after, drift));
  for (const drift of adopted) {
    const driftedField = findRenderedField(before, drift);
    if (typeof driftedField === "string") continue;
    const key = objectKey(driftedField.object.id);
    const body = expectedBodies.get(key) ?? null;
    // Compute the change again, because an earlier one in this loop may have moved list items.
    const { path, live, next } = driftedField;
    const change = planDocumentChange(body, [], { path, live, next });
    if (typeof change === "string") continue;
    const removedFieldParent = change.kind === "remove" ? change.steps.slice(0, -1) : [];
    expectedBodies.set(key, withoutEmpty(withChange(body, change), removedFieldParent));
    actualBodies.set(key, withoutEmpty(actualBodies.get(key) ?? null, removedFieldParent));
  }
  const isExact =
    before.length === after.length &&
    [...expectedBodies].every(([key, body]) => isJsonEqual(body, actualBodies.get(key)));
  return { adopted, isExact };
}

function isAdopted(
  before: readonly ParsedManifest[],
  after: readonly ParsedManifest[],
  drift: AdoptableDrift,
): boolean {
  const driftedField = findRenderedField(before, drift);
  if (typeof driftedField === "string") return false;
  const { change, object } = driftedField;
  // For a reordered list, expect the rendered items in the new order. The live items would not
  // match, because they have server defaults.
  const live =
    change.kind === "reorder"
      ? valueAt(withChange(object.body, change), ...change.steps)
      : drift.live;
  return findRenderedField(after, { ...drift, live }) === "already";
}

function comparableBodies(objects: readonly ParsedManifest[]): Map<string, Json> {
  return new Map(objects.map((each) => [objectKey(each.id), stableBodyOf(each)]));
}

/**
 * Removes the value at `steps` if it is empty, and likewise each of its parents. Comparisons need
 * this, because a map that loses its last key may be rendered as `{}`, as null or not at all.
 */
function withoutEmpty(body: Json, steps: readonly PathSegment[]): Json {
  if (steps.length === 0) return body;
  const isEmpty = isEmptyValue(valueAt(body, ...steps));
  const remaining = isEmpty ? withChange(body, { kind: "remove", steps }) : body;
  return withoutEmpty(remaining, steps.slice(0, -1));
}

/** A parsed image reference. A missing tag or digest is the empty string. */
export interface Image {
  readonly name: string;
  readonly tag: string;
  readonly digest: string;
}

/** The rendered and the live image, if the field is an image. */
export function imageChangeOf(field: RenderedField): Record<"from" | "to", Image> | undefined {
  const { change, rendered, live } = field;
  return change.steps.at(-1) === "image" && typeof rendered === "string" && typeof live === "string"
    ? { from: parseImage(rendered), to: parseImage(live) }
    : undefined;
}

export function parseImage(text: string): Image {
  const [nameAndTag = "", digest = ""] = text.split("@");
  const colon = nameAndTag.lastIndexOf(":");
  // A colon before the last slash belongs to the registry's port.
  return colon > nameAndTag.lastIndexOf("/")
    ? { name: nameAndTag.slice(0, colon), tag: nameAndTag.slice(colon + 1), digest }
    : { name: nameAndTag, tag: "", digest };
}
