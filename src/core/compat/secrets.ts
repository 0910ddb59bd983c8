import { findSecretFields, secretsIn } from "../manifests/inputs/secret-fields.ts";
import { SecretValues } from "../manifests/inputs/secret-values.ts";
import { formatLocation, type ParsedManifest } from "../manifests/manifest.ts";
import { SHORT_LEXEMES_MAX } from "../manifests/yaml/document.ts";
import type { PathSegment } from "../model/object/json.ts";
import type { FieldTable } from "./fields.ts";
import type { Mapping, ToolObject } from "./tool.ts";

const ARGO_CD_INPUTS = [
  "helm.values",
  "helm.valuesObject",
  "helm.parameters",
  "kustomize.commonAnnotations",
  "kustomize.commonLabels",
  "kustomize.images",
  "kustomize.patches",
];

/**
 * By kind, the fields that become inputs of a render. Inputs are stored in a Secret and masked. All
 * other settings are shown, and stored in a ConfigMap.
 */
const INPUT_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["HelmRelease", ["values", "postRenderers", "commonMetadata"]],
  ["Kustomization", ["postBuild.substitute", "patches", "images", "commonMetadata"]],
  ["ResourceSet", ["inputs", "resources", "resourcesTemplate", "commonMetadata"]],
  ["Application", ARGO_CD_INPUTS.flatMap((each) => [`source.${each}`, `sources.${each}`])],
]);

/**
 * Collects the secret values in the fields of `INPUT_FIELDS`. Reports an error for any other setting
 * that contains a secret value, or a placeholder for a variable that only the cluster knows.
 */
export function findSecretsAndProblems(
  manifest: ParsedManifest,
  table: FieldTable,
): Partial<Pick<ToolObject, "secrets" | "problems" | "findings">> {
  const { id, location, rendering } = manifest;
  const where = formatLocation(location);
  const inputs = (INPUT_FIELDS.get(id.kind) ?? []).map((each) => `spec.${each}`);
  function isInput(path: readonly PathSegment[]): boolean {
    return prefixesOf(path).some((each) => inputs.includes(each));
  }
  /**
   * The path in `table` that covers the field, or nothing if the field does not become a visible
   * setting. Messages name that path, because the field's own keys may be secret too.
   */
  function settingOf(path: readonly PathSegment[]): readonly string[] {
    if (path[0] !== "spec" || isInput(path)) return [];
    const field = prefixesOf(path).findLast((each) => Object.hasOwn(table, each)) ?? "spec";
    const status = table[field]?.status;
    return status === "no-effect" || status === "warns" ? [] : [field];
  }
  const fields = findSecretFields(manifest);
  const settingsWithSecrets = fields.flatMap((each) =>
    each.mayBeCoincidence ? [] : settingOf(each.path),
  );
  const settingsWithUnresolvedVariables = (rendering?.placeholderFields ?? []).flatMap(settingOf);
  const problems = [
    ...Array.from(new Set(settingsWithSecrets), (field) => ({
      where,
      what: `${field} of ${id.kind} ${id.name} contains a secret value`,
      expected: ["a value that may be shown", ...inputs.slice(0, 1)].join(", or the secret in "),
    })),
    ...Array.from(new Set(settingsWithUnresolvedVariables), (field) => ({
      where,
      what: `${field} of ${id.kind} ${id.name} has a variable that only the cluster knows`,
      expected: "lockstep plan, which reads it, or the variable in Git",
      needsCluster: true as const,
    })),
  ];
  // In a Kustomization, skip values that may equal a secret by coincidence, such as `postgres`.
  // If such a variable counted as secret, so would every object that it is substituted into.
  const isKustomization = id.kind === "Kustomization";
  const { secrets, hasUnreadSecret } = secretsIn(
    fields.filter(
      ({ path, mayBeCoincidence }) => isInput(path) && !(isKustomization && mayBeCoincidence),
    ),
  );
  if (hasUnreadSecret) {
    problems.push({
      where,
      what: `the secret values in ${id.kind} ${id.name} are too long to mask`,
      expected: `at most ${SHORT_LEXEMES_MAX} YAML tokens in all, or the values in a Secret that it refers to`,
    });
  }
  // If there are errors, drop the findings about unsupported fields. They quote keys, and a key may
  // contain the secret.
  return {
    ...(secrets.length > 0 && { secrets }),
    ...(problems.length > 0 && { problems, findings: [] }),
  };
}

/**
 * Masks secret values in the messages of an object's mapping. The result is invalid if the object, or
 * one that it refers to, has problems from `findSecretsAndProblems`.
 */
export function guardSecrets(
  mapping: Mapping,
  { secrets }: ToolObject,
  usedObjects: readonly ToolObject[],
): Mapping {
  // Return only these problems, because the mapping's own messages may quote the secret value.
  const problems = usedObjects.flatMap((each) => each.problems ?? []);
  if (problems.length > 0) return { type: "invalid", problems };
  if (secrets === undefined) return mapping;
  const values = new SecretValues(secrets);
  if (mapping.type !== "stack") return values.maskMessages(mapping);
  return { ...mapping, warnings: values.maskMessages(mapping.warnings ?? []) };
}

/** The dotted paths that lead to a field, shortest first and without list indexes. */
function prefixesOf(path: readonly PathSegment[]): readonly string[] {
  const keys = path.filter((step) => typeof step === "string");
  return keys.map((_, index) => keys.slice(0, index + 1).join("."));
}
