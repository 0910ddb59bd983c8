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
import { lastFieldName, requiredStringErrors } from "../syntax/field-checks.ts";
import { clientConfigErrors } from "./webhook-checks.ts";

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

/** Matches a JSON path of dotted field names with optional indices, such as `.spec.items[0].count`. */
const SIMPLE_PATH = /^(?:\.[^.[\]]+(?:\[[^\]]*\])*)+$/;

/**
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#scale-subresource
 */
export function scaleErrors(
  scale: JsonObject | undefined,
  fieldPath: string,
): readonly FieldError[] {
  if (scale === undefined) return [];
  const selectorPath = textAt(scale, "labelSelectorPath") ?? "";
  return [
    ...scalePathErrors(scale, `${fieldPath}.specReplicasPath`, [".spec"]),
    ...scalePathErrors(scale, `${fieldPath}.statusReplicasPath`, [".status"]),
    ...(selectorPath === ""
      ? []
      : scalePathErrors(scale, `${fieldPath}.labelSelectorPath`, [".status", ".spec"])),
  ];
}

/** Validates `additionalPrinterColumns`. */
export function columnErrors(columns: Json, fieldPath: string): readonly FieldError[] {
  return listAt(columns)
    .filter(isJsonObject)
    .flatMap((column, index) => printerColumnErrors(column, `${fieldPath}[${index}]`));
}

/** Validates `selectableFields`. */
export function selectableFieldErrors(
  version: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const schema = objectAt(version, "schema", "openAPIV3Schema") ?? {};
  const seenPaths = new Set<string>();
  return listAt(version, "selectableFields").flatMap((each, index) => {
    const jsonPath = textAt(each, "jsonPath") ?? "";
    const field = `${fieldPath}[${index}].jsonPath`;
    if (jsonPath === "") return [required(field)];
    if (seenPaths.has(jsonPath)) return [duplicate(field, jsonPath)];
    seenPaths.add(jsonPath);
    return selectablePathErrors(jsonPath, field, schema);
  });
}

/** Validates the conversion settings. Conversion webhooks are never called. */
export function conversionErrors(conversion: JsonObject, fieldPath: string): readonly FieldError[] {
  const strategy = textAt(conversion, "strategy") ?? "";
  const webhook = objectAt(conversion, "webhook");
  const clientConfig = objectAt(webhook, "clientConfig");
  const reviewVersions = listAt(webhook, "conversionReviewVersions");
  switch (strategy) {
    case "":
      return [required(`${fieldPath}.strategy`)];
    case "Webhook":
      return [
        ...(clientConfig === undefined
          ? [
              required(
                `${fieldPath}.webhookClientConfig`,
                "required when strategy is set to Webhook",
              ),
            ]
          : clientConfigErrors(clientConfig, `${fieldPath}.webhookClientConfig`)),
        ...(reviewVersions.length === 0 ? [required(`${fieldPath}.conversionReviewVersions`)] : []),
      ];
    case "None":
      return unusedWebhookErrors({ clientConfig, reviewVersions }, fieldPath);
    default:
      return [notSupported(`${fieldPath}.strategy`, strategy, ["None", "Webhook"])];
  }
}

function unusedWebhookErrors(
  {
    clientConfig,
    reviewVersions,
  }: { clientConfig: JsonObject | undefined; reviewVersions: readonly Json[] },
  fieldPath: string,
): readonly FieldError[] {
  const detail = "should not be set when strategy is not set to Webhook";
  return [
    ...(clientConfig === undefined ? [] : [forbidden(`${fieldPath}.webhookClientConfig`, detail)]),
    ...(reviewVersions.length === 0
      ? []
      : [forbidden(`${fieldPath}.conversionReviewVersions`, detail)]),
  ];
}

function scalePathErrors(
  scale: JsonObject,
  fieldPath: string,
  roots: readonly string[],
): readonly FieldError[] {
  const jsonPath = textAt(scale, lastFieldName(fieldPath)) ?? "";
  if (jsonPath === "") return [required(fieldPath)];
  if (!SIMPLE_PATH.test(jsonPath)) {
    return [invalid(fieldPath, jsonPath, "must be a simple json path starting with .")];
  }
  const isUnderRoot = roots.some((root) => jsonPath.startsWith(`${root}.`));
  return isUnderRoot
    ? []
    : [invalid(fieldPath, jsonPath, `should be a json path under ${roots.join(" or ")}`)];
}

function printerColumnErrors(column: JsonObject, fieldPath: string): readonly FieldError[] {
  const jsonPath = textAt(column, "jsonPath") ?? "";
  const simplePathMessage = "must be a simple json path starting with .";
  return [
    ...requiredStringErrors(column, `${fieldPath}.name`),
    ...columnTypeErrors(textAt(column, "type") ?? "", `${fieldPath}.type`),
    ...columnFormatErrors(textAt(column, "format") ?? "", `${fieldPath}.format`),
    ...(jsonPath === "" ? [required(`${fieldPath}.JSONPath`)] : []),
    ...(jsonPath === "" || jsonPath.startsWith(".")
      ? []
      : [invalid(`${fieldPath}.JSONPath`, jsonPath, simplePathMessage)]),
  ];
}

function columnTypeErrors(type: string, fieldPath: string): readonly FieldError[] {
  const detail = `must be one of ${COLUMN_TYPES.join(",")}`;
  if (type === "") return [required(fieldPath, detail)];
  return COLUMN_TYPES.includes(type) ? [] : [invalid(fieldPath, type, detail)];
}

function columnFormatErrors(format: string, fieldPath: string): readonly FieldError[] {
  if (format === "" || COLUMN_FORMATS.includes(format)) return [];
  return [invalid(fieldPath, format, `must be one of ${COLUMN_FORMATS.join(",")}`)];
}

function selectablePathErrors(
  jsonPath: string,
  fieldPath: string,
  schema: JsonObject,
): readonly FieldError[] {
  const names = jsonPath.split(".").slice(1);
  const isMetadata = names[0] === "metadata";
  let fieldSchema: JsonObject | undefined = schema;
  for (const name of names) fieldSchema = objectAt(fieldSchema, "properties", name);
  if (fieldSchema === undefined || isMetadata || !jsonPath.startsWith(".")) {
    return [invalid(fieldPath, jsonPath, "is an invalid path: does not refer to a valid field")];
  }
  const detail =
    "must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.";
  return SELECTABLE_TYPES.includes(textAt(fieldSchema, "type") ?? "")
    ? []
    : [invalid(fieldPath, jsonPath, detail)];
}
