import { type JsonObject, listAt, objectAt } from "../../../core/object/json.ts";
import { idOf, podTemplateOf } from "../../../core/object/live-object.ts";
import { definedOnly } from "../../base/fields.ts";
import { type ClusterView, generatedName } from "../runtime/controller.ts";
import { controlledBy } from "../runtime/owner-reference.ts";
import { create, remove, tell, type Write } from "../runtime/writes.ts";

/** What a pod gets beyond its template. */
interface PodExtras {
  /** The whole name. */
  readonly name: string;
  readonly generateName?: string;
  readonly labels?: JsonObject;
  readonly finalizers?: readonly string[];
}

/** A new pod of `owner` made from `template` (`metadata` and `spec`). */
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
    metadata: definedOnly({
      name: extras.name,
      generateName: extras.generateName,
      namespace: idOf(owner).namespace,
      labels: someOf(labels),
      annotations: someOf(annotations),
      finalizers: finalizers.length === 0 ? undefined : finalizers,
      ownerReferences: [controlledBy(owner)],
    }),
    spec: objectAt(template, "spec") ?? {},
  };
}

/** The object, unless it is empty. */
export function someOf(object: JsonObject): JsonObject | undefined {
  return Object.keys(object).length === 0 ? undefined : object;
}

/** Deletes a pod that its owner does not want any more, and says so of the owner. */
export function deletePod(owner: JsonObject, pod: JsonObject): readonly Write[] {
  return [remove(pod), tell(owner, "SuccessfulDelete", `Deleted pod: ${idOf(pod).name}`)];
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
  return [create(pod), tell(owner, "SuccessfulCreate", `Created pod: ${name}`)];
}
