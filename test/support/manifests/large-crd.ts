import type { JsonObject } from "../../../src/core/model/object/json.ts";

/** A CRD of about 40 KB, whose schema has sorted keys, as generators write it. */
export function largeCrd(group: string, description: string): JsonObject {
  const fields = Array.from({ length: 500 }, (_, n) => [
    `field${1_000 + n}`,
    { description: `What field ${n} is for, in a few words.`, type: "string" },
  ]);
  const openAPIV3Schema = { description, properties: Object.fromEntries(fields), type: "object" };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `boats.${group}` },
    spec: {
      group,
      names: { kind: "Boat", listKind: "BoatList", plural: "boats", singular: "boat" },
      scope: "Namespaced",
      versions: [{ name: "v1", schema: { openAPIV3Schema }, served: true, storage: true }],
    },
  };
}
