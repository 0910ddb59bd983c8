// The fields in which a substituted value stays a string. Others are read as YAML, as in Flux.

import {
  isJsonObject,
  type Json,
  type PathSegment,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";

/**
 * Path suffixes at which Kubernetes types, and custom resources that embed them, accept only
 * strings. `*` stands for any map key, and `[]` for any list item.
 */
const STRING_FIELDS: readonly (readonly string[])[] = [
  "metadata.name",
  "metadata.generateName",
  "metadata.namespace",
  "labels.*",
  "annotations.*",
  "matchLabels.*",
  "nodeSelector.*",
  "spec.selector.*",
  "stringData.*",
  "env.[].name",
  "env.[].value",
  "command.[]",
  "args.[]",
  // The Secret template of an ExternalSecret or SealedSecret, and the settings of a KEDA scaler.
  "template.data.*",
  "triggers.[].metadata.*",
].map((pattern) => pattern.split("."));

/** Structured fields of a label or node selector, which `*` must not match as map keys. */
const SELECTOR_FIELDS: ReadonlySet<PathSegment> = new Set([
  "matchLabels",
  "matchExpressions",
  "nodeSelectorTerms",
]);

/**
 * Fields with free-form content, such as chart values and JSON Schemas. Key names inside them imply
 * no type.
 */
const FREE_FORM = /^(?:values|valuesObject|helmValues|openAPIV3Schema)$/;

/** Whether Kubernetes takes only a string at this path of an object. */
export function isStringField(object: Json, path: readonly PathSegment[]): boolean {
  // A whole object inside another one, such as a chart's extra ConfigMap, has its own rules.
  for (let depth = path.length - 1; depth > 0; depth -= 1) {
    const inner = valueAt(object, ...path.slice(0, depth));
    if (isJsonObject(inner) && "apiVersion" in inner && "kind" in inner) {
      return isStringField(inner, path.slice(depth));
    }
  }
  if (path.length === 2 && path[0] === "data") {
    const kind = textAt(object, "kind");
    return textAt(object, "apiVersion") === "v1" && (kind === "ConfigMap" || kind === "Secret");
  }
  if (path.slice(0, -1).some((step) => FREE_FORM.test(String(step)))) return false;
  return STRING_FIELDS.some((pattern) =>
    pattern.every((part, index) => matches(part, path.at(index - pattern.length))),
  );
}

function matches(part: string, step: PathSegment | undefined): boolean {
  if (part === "[]") return typeof step === "number";
  return part === "*" ? typeof step === "string" && !SELECTOR_FIELDS.has(step) : part === step;
}
