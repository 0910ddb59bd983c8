import { Document, isNode, Scalar, type ToStringOptions, visit } from "yaml";
import { type ContentProblem, convertYaml } from "../../manifests/yaml/conversion.ts";
import { parseScalar, parseTaggedScalar } from "../../manifests/yaml/scalars.ts";
import type { Json, PathSegment } from "../../model/object/json.ts";

/** The most characters that the YAML aliases in one stack's Helm values may expand to. */
const ALIASED_LENGTH_MAX = 4 * 1024 * 1024;

/** Whether the path is `stacks[].helm.values`. */
export function isHelmValuesPath(path: readonly PathSegment[]): boolean {
  return path.length === 4 && path[0] === "stacks" && path[2] === "helm" && path[3] === "values";
}

/**
 * Reads a node of the configuration as Helm reads a values file. Helm uses kubectl's YAML library,
 * but holds every number as a double, so it rounds large integers.
 */
export function readHelmValues(node: unknown): {
  readonly value: Json;
  readonly problems: readonly ContentProblem[];
} {
  if (!isNode(node)) return { value: null, problems: [] };
  const copy = node.clone();
  visit(isNode(copy) ? copy : null, {
    Scalar(position, scalar) {
      // The `yaml` package parsed the scalar as YAML 1.2. Restore its text, so that it is parsed
      // again by Helm's rules.
      scalar.value = scalar.source;
      const parsed = parseTaggedScalar(scalar);
      // `rounded` is set for an integer beyond 2^53. Lockstep rejects such an integer in a
      // manifest, but Helm rounds it. Rewrite it in exponent notation, which is parsed as a float.
      if (position === "key" || parsed.kind !== "refused" || parsed.rounded === undefined) return;
      scalar.value = parsed.rounded.toExponential();
      delete scalar.tag;
      scalar.type = Scalar.PLAIN;
    },
  });
  const { value, problems } = convertYaml(copy, ALIASED_LENGTH_MAX);
  // Ignore harmless problems, such as a key that is repeated with the same value.
  return { value, problems: problems.filter(({ isHarmless }) => isHarmless !== true) };
}

/**
 * Writes configuration as YAML. It quotes every string that Helm would otherwise read as a boolean,
 * number, null or merge key.
 */
export function stringifyConfig(config: unknown, options: ToStringOptions = {}): string {
  const document = new Document(config, { compat: "yaml-1.1", aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_, scalar) {
      const { value } = scalar;
      if (typeof value === "string" && (value === "<<" || parseScalar(value).kind !== "text")) {
        scalar.type = Scalar.QUOTE_DOUBLE;
      }
    },
  });
  return document.toString(options);
}
