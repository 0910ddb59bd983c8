import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  forbidden,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { fieldOf, requiredErrors } from "../syntax/field-checks.ts";
import { clientErrors } from "./webhook-checks.ts";

const COLUMN_TYPES = ["boolean", "date", "integer", "number", "string"];

const COLUMN_FORMATS = [
  "byte",
  "date",
  "date-time",
  "double",
  "float",
  "int32",
  "int64",
  "password",
];

const SELECTABLE_TYPES = ["string", "boolean", "integer"];

/** Dotted field names, with optional indices. */
const SIMPLE_PATH = /^(?:\.[^.[\]]+(?:\[[^\]]*\])*)+$/;

/**
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#scale-subresource
 */
export function scaleErrors(scale: JsonObject | undefined, at: string): readonly FieldError[] {
  if (scale === undefined) return [];
  const selector = textAt(scale, "labelSelectorPath") ?? "";
  return [
    ...pathErrors(scale, `${at}.specReplicasPath`, [".spec"]),
    ...pathErrors(scale, `${at}.statusReplicasPath`, [".status"]),
    ...(selector === "" ? [] : pathErrors(scale, `${at}.labelSelectorPath`, [".status", ".spec"])),
  ];
}

/** Validates `additionalPrinterColumns`. */
export function columnErrors(columns: Json, at: string): readonly FieldError[] {
  return listAt(columns)
    .filter(isJsonObject)
    .flatMap((column, index) => columnError(column, `${at}[${index}]`));
}

/** Validates `selectableFields`. */
export function selectableErrors(version: JsonObject, at: string): readonly FieldError[] {
  const schema = objectAt(version, "schema", "openAPIV3Schema") ?? {};
  const seen = new Set<string>();
  return listAt(version, "selectableFields").flatMap((each, index) => {
    const path = textAt(each, "jsonPath") ?? "";
    const field = `${at}[${index}].jsonPath`;
    if (path === "") return [required(field)];
    if (seen.has(path)) return [duplicate(field, path)];
    seen.add(path);
    return selectedErrors(path, field, schema);
  });
}

/** Validates the conversion settings. Conversion webhooks are never called. */
export function conversionErrors(conversion: JsonObject, at: string): readonly FieldError[] {
  const strategy = textAt(conversion, "strategy") ?? "";
  const webhook = objectAt(conversion, "webhook");
  const client = objectAt(webhook, "clientConfig");
  const versions = listAt(webhook, "conversionReviewVersions");
  switch (strategy) {
    case "":
      return [required(`${at}.strategy`)];
    case "Webhook":
      return [
        ...(client === undefined
          ? [required(`${at}.webhookClientConfig`, "required when strategy is set to Webhook")]
          : clientErrors(client, `${at}.webhookClientConfig`)),
        ...(versions.length === 0 ? [required(`${at}.conversionReviewVersions`)] : []),
      ];
    case "None":
      return unusedErrors({ client, versions }, at);
    default:
      return [notSupported(`${at}.strategy`, strategy, ["None", "Webhook"])];
  }
}

function unusedErrors(
  { client, versions }: { client: JsonObject | undefined; versions: readonly Json[] },
  at: string,
): readonly FieldError[] {
  const text = "should not be set when strategy is not set to Webhook";
  return [
    ...(client === undefined ? [] : [forbidden(`${at}.webhookClientConfig`, text)]),
    ...(versions.length === 0 ? [] : [forbidden(`${at}.conversionReviewVersions`, text)]),
  ];
}

function pathErrors(
  scale: JsonObject,
  at: string,
  roots: readonly string[],
): readonly FieldError[] {
  const path = textAt(scale, fieldOf(at)) ?? "";
  if (path === "") return [required(at)];
  if (!SIMPLE_PATH.test(path)) {
    return [invalid(at, path, "must be a simple json path starting with .")];
  }
  const isBelow = roots.some((root) => path.startsWith(`${root}.`));
  return isBelow ? [] : [invalid(at, path, `should be a json path under ${roots.join(" or ")}`)];
}

function columnError(column: JsonObject, at: string): readonly FieldError[] {
  const path = textAt(column, "jsonPath") ?? "";
  const simple = "must be a simple json path starting with .";
  return [
    ...requiredErrors(column, `${at}.name`),
    ...columnTypeErrors(textAt(column, "type") ?? "", `${at}.type`),
    ...columnFormatErrors(textAt(column, "format") ?? "", `${at}.format`),
    ...(path === "" ? [required(`${at}.JSONPath`)] : []),
    ...(path === "" || path.startsWith(".") ? [] : [invalid(`${at}.JSONPath`, path, simple)]),
  ];
}

function columnTypeErrors(type: string, at: string): readonly FieldError[] {
  const known = `must be one of ${COLUMN_TYPES.join(",")}`;
  if (type === "") return [required(at, known)];
  return COLUMN_TYPES.includes(type) ? [] : [invalid(at, type, known)];
}

function columnFormatErrors(format: string, at: string): readonly FieldError[] {
  if (format === "" || COLUMN_FORMATS.includes(format)) return [];
  return [invalid(at, format, `must be one of ${COLUMN_FORMATS.join(",")}`)];
}

function selectedErrors(path: string, at: string, schema: JsonObject): readonly FieldError[] {
  const names = path.split(".").slice(1);
  const isMetadata = names[0] === "metadata";
  let here: JsonObject | undefined = schema;
  for (const name of names) here = objectAt(here, "properties", name);
  if (here === undefined || isMetadata || !path.startsWith(".")) {
    return [invalid(at, path, "is an invalid path: does not refer to a valid field")];
  }
  const text =
    "must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.";
  return SELECTABLE_TYPES.includes(textAt(here, "type") ?? "") ? [] : [invalid(at, path, text)];
}
