import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { ADD_LABEL, emptyObject, type ObjectTemplate } from "./object-templates.ts";

/** A Namespace in Git. */
export function namespaceObject(name: string): ObjectTemplate {
  return {
    body: { apiVersion: "v1", kind: "Namespace", metadata: { name, labels: { team: "one" } } },
    next: teamLabelPatch("two"),
    refused: teamLabelPatch("not a label value"),
    edits: { change: teamLabelPatch("9"), add: ADD_LABEL, remove: teamLabelPatch(null) },
  };
}

function teamLabelPatch(value: string | null): JsonObject {
  return { metadata: { labels: { team: value } } };
}

/** A CRD and a custom resource for the same commit. The kind has no status subresource. */
export function customKind(group: string): {
  readonly crd: ObjectTemplate;
  readonly object: ObjectTemplate;
} {
  const names = { plural: "parcels", singular: "parcel", kind: "Parcel", listKind: "ParcelList" };
  const spec = { type: "object", properties: { size: { type: "integer" } } };
  const openAPIV3Schema = { type: "object", properties: { spec } };
  const version = { name: "v1", served: true, storage: true, schema: { openAPIV3Schema } };
  const crd = {
    ...emptyObject("apiextensions.k8s.io/v1", "CustomResourceDefinition", `parcels.${group}`),
    spec: { group, names, scope: "Namespaced", versions: [version] },
  };
  return {
    crd: templateWithoutGitChange(crd),
    object: {
      body: { ...emptyObject(`${group}/v1`, "Parcel", "parcel"), spec: { size: 1 } },
      next: { spec: { size: 2 } },
      refused: { spec: { size: "large" } },
      edits: { change: { spec: { size: 9 } }, add: ADD_LABEL, remove: { spec: { size: null } } },
    },
  };
}

/**
 * An admission policy and its binding. In one namespace, they reject ConfigMaps with `mode: "2"`,
 * which the ConfigMap template in `object-templates.ts` sets in a test's second commit.
 */
export function admissionPolicy(namespace: string): readonly ObjectTemplate[] {
  const apiVersion = "admissionregistration.k8s.io/v1";
  const resources = { apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"] };
  const resourceRules = [{ ...resources, operations: ["CREATE", "UPDATE"] }];
  const matchLabels = { "kubernetes.io/metadata.name": namespace };
  return [
    {
      ...emptyObject(apiVersion, "ValidatingAdmissionPolicy", namespace),
      spec: {
        matchConstraints: { resourceRules, namespaceSelector: { matchLabels } },
        validations: [{ expression: "object.?data.?mode.orValue('') != '2'" }],
      },
    },
    {
      ...emptyObject(apiVersion, "ValidatingAdmissionPolicyBinding", namespace),
      spec: { policyName: namespace, validationActions: ["Deny"] },
    },
  ].map(templateWithoutGitChange);
}

function templateWithoutGitChange(body: JsonObject): ObjectTemplate {
  const edits = { change: ADD_LABEL, add: ADD_LABEL, remove: ADD_LABEL };
  return { body, next: {}, refused: {}, edits };
}
