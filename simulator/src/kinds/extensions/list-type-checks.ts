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

const SCALARS = ["string", "integer", "number", "boolean"];

const LIST = "x-kubernetes-list-type";

const KEYS = "x-kubernetes-list-map-keys";

const MAP = "x-kubernetes-map-type";

/**
 * Validates the list and map types of a CRD's schema.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy
 */
export function listTypeErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const listType = textAt(schema, LIST);
  const mapType = textAt(schema, MAP);
  return [
    ...(listType === undefined ? [] : listErrors(schema, at, listType)),
    ...(listAt(schema, KEYS).length > 0 && listType !== "map"
      ? [required(`${at}.${LIST}`, `must be map if ${KEYS} is non-empty`)]
      : []),
    ...(mapType !== undefined && type !== "object"
      ? [invalid(`${at}.type`, type, `must be object if ${MAP} is specified`)]
      : []),
    ...(mapType === undefined || mapType === "atomic" || mapType === "granular"
      ? []
      : [notSupported(`${at}.${MAP}`, mapType, ["atomic", "granular"])]),
  ];
}

function listErrors(schema: JsonObject, at: string, listType: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const wrongType =
    type === "array" ? [] : [invalid(`${at}.type`, type, `must be array if ${LIST} is specified`)];
  switch (listType) {
    case "atomic":
      return wrongType;
    case "set":
      return [...wrongType, ...setErrors(objectAt(schema, "items"), `${at}.items`)];
    case "map":
      return [...wrongType, ...mapErrors(schema, at)];
    default:
      return [...wrongType, notSupported(`${at}.${LIST}`, listType, ["atomic", "set", "map"])];
  }
}

/** The items of a set must be atomic. */
function setErrors(items: JsonObject | undefined, at: string): readonly FieldError[] {
  if (items === undefined) return [];
  const type = textAt(items, "type") ?? "";
  const isLoose = type === "object" && textAt(items, MAP) !== "atomic";
  const isLooseList = type === "array" && textAt(items, LIST) !== "atomic";
  const text = `must be atomic as item of a list with ${LIST}=set`;
  return [
    ...(items["nullable"] === true
      ? [forbidden(`${at}.nullable`, `cannot be nullable when ${LIST} is set`)]
      : []),
    ...(isLoose ? [invalidOrAbsent(`${at}.${MAP}`, items[MAP], text)] : []),
    ...(isLooseList ? [invalidOrAbsent(`${at}.${LIST}`, items[LIST], text)] : []),
  ];
}

/** The keys of a map list must be scalar properties that are required or have a default. */
function mapErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const keys = listAt(schema, KEYS).map((each) => (typeof each === "string" ? each : ""));
  const items = objectAt(schema, "items");
  const type = textAt(items, "type") ?? "";
  const properties = objectAt(items, "properties") ?? {};
  const needed = listAt(items, "required");
  const isUnknown = keys.some((key) => objectAt(properties, key) === undefined);
  return [
    ...(keys.length === 0
      ? [required(`${at}.${KEYS}`, `must not be empty if ${LIST} is map`)]
      : []),
    ...(items !== undefined && type !== "object"
      ? [invalid(`${at}.items.type`, type, `must be object if parent array's ${LIST} is map`)]
      : []),
    ...(isUnknown && type === "object"
      ? [invalid(`${at}.${KEYS}`, keys, "entries must all be names of item properties")]
      : []),
    ...keys.flatMap((key) => {
      const property = objectAt(properties, key);
      if (property === undefined) return [];
      return keyErrors(property, `${at}.items.properties[${key}]`, {
        isRequired: needed.includes(key),
      });
    }),
  ];
}

function keyErrors(
  property: JsonObject,
  at: string,
  { isRequired }: { readonly isRequired: boolean },
): readonly FieldError[] {
  const type = textAt(property, "type") ?? "";
  return [
    ...(isRequired || property["default"] !== undefined
      ? []
      : [
          required(
            `${at}.default`,
            `this property is in ${KEYS}, so it must have a default or be a required property`,
          ),
        ]),
    ...(SCALARS.includes(type)
      ? []
      : [invalid(`${at}.type`, type, `must be a scalar type if parent array's ${LIST} is map`)]),
  ];
}
