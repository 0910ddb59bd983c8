import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  invalidOrAbsent,
  notSupported,
  required,
} from "../../base/field-error.ts";

const SCALAR_TYPES = ["string", "integer", "number", "boolean"];

const LIST_TYPE = "x-kubernetes-list-type";

const LIST_MAP_KEYS = "x-kubernetes-list-map-keys";

const MAP_TYPE = "x-kubernetes-map-type";

/**
 * Validates the list and map types of a CRD's schema.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy
 */
export function listTypeErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const listType = textAt(schema, LIST_TYPE);
  const mapType = textAt(schema, MAP_TYPE);
  return [
    ...(listType === undefined ? [] : listErrors(schema, fieldPath, listType)),
    ...(listAt(schema, LIST_MAP_KEYS).length > 0 && listType !== "map"
      ? [required(`${fieldPath}.${LIST_TYPE}`, `must be map if ${LIST_MAP_KEYS} is non-empty`)]
      : []),
    ...(mapType !== undefined && type !== "object"
      ? [invalid(`${fieldPath}.type`, type, `must be object if ${MAP_TYPE} is specified`)]
      : []),
    ...(mapType === undefined || mapType === "atomic" || mapType === "granular"
      ? []
      : [notSupported(`${fieldPath}.${MAP_TYPE}`, mapType, ["atomic", "granular"])]),
  ];
}

function listErrors(
  schema: JsonObject,
  fieldPath: string,
  listType: string,
): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const typeErrors =
    type === "array"
      ? []
      : [invalid(`${fieldPath}.type`, type, `must be array if ${LIST_TYPE} is specified`)];
  switch (listType) {
    case "atomic":
      return typeErrors;
    case "set":
      return [...typeErrors, ...setItemErrors(objectAt(schema, "items"), `${fieldPath}.items`)];
    case "map":
      return [...typeErrors, ...mapListErrors(schema, fieldPath)];
    default:
      return [
        ...typeErrors,
        notSupported(`${fieldPath}.${LIST_TYPE}`, listType, ["atomic", "set", "map"]),
      ];
  }
}

/**
 * Validates the items of a list with `x-kubernetes-list-type: set`. They must be scalars, or atomic
 * lists or maps.
 */
function setItemErrors(items: JsonObject | undefined, fieldPath: string): readonly FieldError[] {
  if (items === undefined) return [];
  const type = textAt(items, "type") ?? "";
  const isGranularObject = type === "object" && textAt(items, MAP_TYPE) !== "atomic";
  const isGranularList = type === "array" && textAt(items, LIST_TYPE) !== "atomic";
  const detail = `must be atomic as item of a list with ${LIST_TYPE}=set`;
  return [
    ...(items["nullable"] === true
      ? [forbidden(`${fieldPath}.nullable`, `cannot be nullable when ${LIST_TYPE} is set`)]
      : []),
    ...(isGranularObject
      ? [invalidOrAbsent(`${fieldPath}.${MAP_TYPE}`, items[MAP_TYPE], detail)]
      : []),
    ...(isGranularList
      ? [invalidOrAbsent(`${fieldPath}.${LIST_TYPE}`, items[LIST_TYPE], detail)]
      : []),
  ];
}

/** The keys of a map list must be scalar properties that are required or have a default. */
function mapListErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const keys = listAt(schema, LIST_MAP_KEYS).map((each) => (typeof each === "string" ? each : ""));
  const items = objectAt(schema, "items");
  const type = textAt(items, "type") ?? "";
  const properties = objectAt(items, "properties") ?? {};
  const requiredNames = listAt(items, "required");
  const hasUnknownKey = keys.some((key) => objectAt(properties, key) === undefined);
  return [
    ...(keys.length === 0
      ? [required(`${fieldPath}.${LIST_MAP_KEYS}`, `must not be empty if ${LIST_TYPE} is map`)]
      : []),
    ...(items !== undefined && type !== "object"
      ? [
          invalid(
            `${fieldPath}.items.type`,
            type,
            `must be object if parent array's ${LIST_TYPE} is map`,
          ),
        ]
      : []),
    ...(hasUnknownKey && type === "object"
      ? [
          invalid(
            `${fieldPath}.${LIST_MAP_KEYS}`,
            keys,
            "entries must all be names of item properties",
          ),
        ]
      : []),
    ...keys.flatMap((key) => {
      const property = objectAt(properties, key);
      if (property === undefined) return [];
      return keyPropertyErrors(property, `${fieldPath}.items.properties[${key}]`, {
        isRequired: requiredNames.includes(key),
      });
    }),
  ];
}

function keyPropertyErrors(
  property: JsonObject,
  fieldPath: string,
  { isRequired }: { readonly isRequired: boolean },
): readonly FieldError[] {
  const type = textAt(property, "type") ?? "";
  return [
    ...(isRequired || property["default"] !== undefined
      ? []
      : [
          required(
            `${fieldPath}.default`,
            `this property is in ${LIST_MAP_KEYS}, so it must have a default or be a required property`,
          ),
        ]),
    ...(SCALAR_TYPES.includes(type)
      ? []
      : [
          invalid(
            `${fieldPath}.type`,
            type,
            `must be a scalar type if parent array's ${LIST_TYPE} is map`,
          ),
        ]),
  ];
}
