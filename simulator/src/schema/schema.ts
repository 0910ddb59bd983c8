import type { Json, JsonObject } from "../../../src/core/model/object/json.ts";

/**
 * The type of a value, from the OpenAPI document of the built-in kinds or from a CRD. It determines how
 * values are validated, defaulted, merged and owned. Schemas can be cyclic: the type of a CRD's
 * `openAPIV3Schema` contains itself. Recursive code must therefore follow a value, and never the schema
 * alone.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy
 */
export interface Schema {
  readonly type:
    | "object"
    | "array"
    | "string"
    | "integer"
    | "number"
    | "boolean"
    /** An integer or a string, such as a port. */
    | "int-or-string"
    /** Any JSON value, as in `RawExtension`, or `x-kubernetes-preserve-unknown-fields` without a type. */
    | "any";
  /** OpenAPI's `format` (`int32`, `date-time`, `byte`, `quantity` …), empty for none. */
  readonly format: string;
  /**
   * The name in the OpenAPI document, such as `io.k8s.api.apps.v1.DeploymentSpec`. Empty for an
   * inline type.
   */
  readonly typeName: string;
  /** Declared fields of an object. */
  readonly properties: ReadonlyMap<string, Schema>;
  readonly required: readonly string[];
  /** The type of a map's values, or `undefined` if only `properties` are allowed. */
  readonly values: Schema | undefined;
  /** Type of the items of a list. */
  readonly items: Schema | undefined;
  readonly listType: "atomic" | "set" | "map";
  /** If `listType` is `map`: the names of the fields that identify an item. */
  readonly mapKeys: readonly string[];
  /** Whether one manager owns this map or struct as a whole (`x-kubernetes-map-type: atomic`). */
  readonly isAtomic: boolean;
  /**
   * How a strategic merge patch treats the field: `merge`, `replace` or `retainKeys`. Empty if none is
   * declared.
   */
  readonly patchStrategies: readonly string[];
  readonly patchMergeKey: string | undefined;
  readonly defaultValue: Json | undefined;
  /** Whether unknown fields are kept (`x-kubernetes-preserve-unknown-fields`). */
  readonly preservesUnknownFields: boolean;
  /**
   * Whether the value is a whole object with apiVersion, kind and metadata
   * (`x-kubernetes-embedded-resource`).
   */
  readonly isEmbeddedObject: boolean;
  readonly isNullable: boolean;
  /**
   * The validation keywords of a CRD's schema, such as `enum`, `minimum`, `pattern` and `oneOf`,
   * unparsed. Empty for built-in kinds.
   */
  readonly rules: JsonObject;
  /**
   * How the real server's Go struct treats the field. It is set only for built-in types, so code also
   * uses it to tell them from a CRD's types.
   */
  readonly go?: GoField;
}

/** How the real server's Go struct treats a field. */
export interface GoField {
  /** Go's name of the type without the pointer, for error texts: `int32`, `[]v1.Container`. */
  readonly type: string;
  /**
   * How a zero value ("", 0, false, or an empty list or map) is serialized. `dropped`: it is omitted.
   * `kept`: it is present if it was sent. `shown`: it is always present. `null`: like `kept`, but a
   * missing field or an empty list or map becomes null.
   */
  readonly zero: "dropped" | "kept" | "shown" | "null";
}

const BASIC_TYPES = ["object", "array", "string", "integer", "number", "boolean"] as const;

const EMPTY_SCHEMA: Schema = {
  type: "any",
  format: "",
  typeName: "",
  properties: new Map(),
  required: [],
  values: undefined,
  items: undefined,
  listType: "atomic",
  mapKeys: [],
  isAtomic: false,
  patchStrategies: [],
  patchMergeKey: undefined,
  defaultValue: undefined,
  preservesUnknownFields: false,
  isEmbeddedObject: false,
  isNullable: false,
  rules: {},
};

/** Builds a schema. Each field that is not given is empty, false or `undefined`, and a list is atomic. */
export function createSchema(fields: Partial<Schema> & Pick<Schema, "type">): Schema {
  return { ...EMPTY_SCHEMA, ...fields };
}

/** The declared type, or `any`. */
export function basicTypeOf(type: string | undefined): Schema["type"] {
  return BASIC_TYPES.find((each) => each === type) ?? "any";
}

/** The declared list type, or `atomic`. */
export function listTypeOf(type: string | undefined): Schema["listType"] {
  return type === "map" || type === "set" ? type : "atomic";
}

/** Appends a field name to a dotted path, which may be empty. */
export function childPath(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}
