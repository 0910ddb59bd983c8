import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  podTemplateOf,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import { isSelected } from "../../kinds/syntax/selector.ts";
import { type AdoptableKind, type ClusterView, generatedName } from "../runtime/controller.ts";
import { controllerOf, isControlledBy, newControllerRef, ownersOf } from "../runtime/ownership.ts";
import { create, mergePatch, normalEvent, remove, type Write } from "../runtime/writes.ts";

/** The metadata that a pod gets in addition to its template's. */
interface PodExtras {
  readonly name: string;
  readonly generateName?: string;
  readonly labels?: JsonObject;
  readonly finalizers?: readonly string[];
}

/** Builds a pod of `owner` from a pod template. */
export function podFromTemplate(
  owner: JsonObject,
  template: JsonObject,
  extras: PodExtras,
): JsonObject {
  const labels = { ...objectAt(template, "metadata", "labels"), ...extras.labels };
  const annotations = objectAt(template, "metadata", "annotations") ?? {};
  const finalizers = [...listAt(template, "metadata", "finalizers"), ...(extras.finalizers ?? [])];
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: omitUndefined({
      name: extras.name,
      generateName: extras.generateName,
      namespace: idOf(owner).namespace,
      labels: omitEmpty(labels),
      annotations: omitEmpty(annotations),
      finalizers: finalizers.length === 0 ? undefined : finalizers,
      ownerReferences: [newControllerRef(owner)],
    }),
    spec: objectAt(template, "spec") ?? {},
  };
}

/** Returns `undefined` for an empty object, so that the field is omitted as with Go's `omitempty`. */
export function omitEmpty(object: JsonObject): JsonObject | undefined {
  return Object.keys(object).length === 0 ? undefined : object;
}

/** Deletes a pod, and records the Event on its owner. */
export function deletePod(owner: JsonObject, pod: JsonObject): readonly Write[] {
  return [remove(pod), normalEvent(owner, "SuccessfulDelete", `Deleted pod: ${idOf(pod).name}`)];
}

/** Creates a pod with a generated name from the owner's template, and records the Event. */
export function createPod(
  owner: JsonObject,
  view: ClusterView,
  finalizers: readonly string[] = [],
): readonly Write[] {
  const generateName = `${idOf(owner).name}-`;
  const name = generatedName(generateName, view);
  const pod = podFromTemplate(owner, podTemplateOf(owner) ?? {}, {
    name,
    generateName,
    finalizers,
  });
  return [create(pod), normalEvent(owner, "SuccessfulCreate", `Created pod: ${name}`)];
}

/**
 * Makes `owner` the controller of the objects that match its selector and have no controller, such as
 * those left by a delete with the Orphan policy. It also removes its owner reference from objects that
 * no longer match.
 */
export function claimObjects(
  owner: JsonObject,
  kind: AdoptableKind,
  view: ClusterView,
): readonly Write[] {
  const selector = selectorOf(owner);
  if (isTerminating(owner) || selector === undefined) return [];
  const ownedObjects = view.ownedBy(uidOf(owner)).filter((each) => idOf(each).kind === kind);
  const unownedObjects = view.withoutController(kind, idOf(owner).namespace);
  return [...unownedObjects, ...ownedObjects]
    .filter((each) => !isTerminating(each))
    .flatMap((each) => {
      const matchesSelector = isSelected(each, selector);
      if (matchesSelector && controllerOf(each) === undefined) {
        return [patchOwnerReferences(each, [...ownersOf(each), newControllerRef(owner)])];
      }
      if (!matchesSelector && isControlledBy(each, owner)) {
        const remainingOwners = ownersOf(each).filter(
          (reference) => textAt(reference, "uid") !== uidOf(owner),
        );
        return [patchOwnerReferences(each, remainingOwners)];
      }
      return [];
    });
}

/**
 * Patches the owner references, with the resourceVersion as a precondition. A merge patch replaces
 * the whole list, so without the precondition it could overwrite a concurrent change.
 */
function patchOwnerReferences(object: JsonObject, owners: ReturnType<typeof ownersOf>): Write {
  const resourceVersion = textAt(object, "metadata", "resourceVersion") ?? "";
  return mergePatch(object, {
    metadata: { resourceVersion, ownerReferences: owners.length === 0 ? null : owners },
  });
}

/**
 * The label selector of a workload. A ReplicationController's plain labels become `matchLabels`.
 */
function selectorOf(owner: JsonObject): JsonObject | undefined {
  const selector = objectAt(owner, "spec", "selector");
  if (selector === undefined || Object.keys(selector).length === 0) return undefined;
  return owner["kind"] === "ReplicationController" ? { matchLabels: selector } : selector;
}
