import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { isPrunableNull } from "../default-values.ts";
import { childPath, type Schema } from "../schema.ts";
import { cannotUnmarshal, jsonTypeName } from "./decode-error.ts";
import { type DecodedObject } from "./decoded-object.ts";
import { decodeTyped } from "./typed-decoder.ts";

/** Decodes an object as the real server does, before defaulting. Idempotent. */
export function decodeObject(object: JsonObject, schema: Schema): DecodedObject {
  return schema.go === undefined ? decodeCustom(object, schema) : decodeTyped(object, schema);
}

const TYPE_META_FIELDS: ReadonlySet<string> = new Set(["apiVersion", "kind"]);

/** Collects unknown fields and errors during the walk. */
interface DecodeFindings {
  readonly prunedFields: string[];
  /** Unknown fields of the object's own `metadata`, reported first. */
  readonly unknownMetadataFields: string[];
  /** Unknown metadata fields of embedded objects, reported last. */
  readonly unknownEmbeddedMetadataFields: string[];
  readonly errors: string[];
}

/**
 * Decodes a custom object. It prunes unknown fields and non-nullable nulls, and decodes `metadata`
 * as for any kind. Type mismatches are left to validation.
 *
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#field-pruning
 */
export function decodeCustom(object: JsonObject, schema: Schema): DecodedObject {
  const findings: DecodeFindings = {
    prunedFields: [],
    unknownMetadataFields: [],
    unknownEmbeddedMetadataFields: [],
    errors: [],
  };
  const decoded = pruneObject(object, { schema, path: "", isResource: true, findings });
  const { unknownMetadataFields, prunedFields, unknownEmbeddedMetadataFields } = findings;
  return {
    object: decoded,
    unknownFields: [
      ...unknownMetadataFields,
      ...prunedFields.toSorted(),
      ...unknownEmbeddedMetadataFields,
    ],
    decodeError: findings.errors[0],
    patchDecodeError: undefined,
  };
}

interface WalkContext {
  readonly schema: Schema;
  readonly path: string;
  /**
   * Whether the current value is a whole Kubernetes object, with apiVersion, kind and metadata. That is
   * the root, or an embedded resource.
   */
  readonly isResource: boolean;
  readonly findings: DecodeFindings;
}

function pruneObject(object: JsonObject, walk: WalkContext): JsonObject {
  return mapFields(object, (value, name) => pruneField(name, value, walk));
}

/** @returns `undefined` for a pruned field. */
function pruneField(name: string, value: Json, walk: WalkContext): Json | undefined {
  const { schema, findings, isResource } = walk;
  const path = childPath(walk.path, name);
  if (isResource && name === "metadata") return decodeMetadata(value, walk);
  if (isResource && TYPE_META_FIELDS.has(name)) return checkTypeMetaField(value, path, findings);
  const fieldSchema = schema.properties.get(name) ?? schema.values;
  if (fieldSchema !== undefined) {
    const isPruned = isPrunableNull(value, fieldSchema) && fieldSchema.defaultValue === undefined;
    return isPruned ? undefined : pruneValue(value, { ...walk, schema: fieldSchema, path });
  }
  if (schema.preservesUnknownFields) return value;
  findings.prunedFields.push(path);
  return undefined;
}

function pruneValue(value: Json, walk: WalkContext): Json {
  const { schema, path } = walk;
  if (isJsonObject(value)) {
    return pruneObject(value, { ...walk, isResource: schema.isEmbeddedObject });
  }
  const { items } = schema;
  if (!isJsonList(value) || (items === undefined && schema.preservesUnknownFields)) return value;
  const itemSchema = items ?? schema;
  return value.map((item, index) =>
    pruneValue(item, { ...walk, schema: itemSchema, path: `${path}[${index}]` }),
  );
}

function decodeMetadata(value: Json, { schema, path, findings }: WalkContext): Json | undefined {
  const metadataSchema = schema.properties.get("metadata");
  if (metadataSchema === undefined || value === null) return undefined;
  const metadataPath = childPath(path, "metadata");
  const { object, unknownFields, decodeError } = isJsonObject(value)
    ? decodeTyped(value, metadataSchema, metadataPath)
    : {
        object: {},
        unknownFields: [],
        decodeError: cannotUnmarshal(jsonTypeName(value), "v1.ObjectMeta", {
          struct: "",
          goPath: "",
          path,
        }),
      };
  (path === "" ? findings.unknownMetadataFields : findings.unknownEmbeddedMetadataFields).push(
    ...unknownFields,
  );
  if (decodeError !== undefined) {
    findings.errors.push(
      path === ""
        ? decodeError
        : `${metadataPath}: Invalid value: ${JSON.stringify(value)}: ${decodeError}`,
    );
  }
  return object;
}

function checkTypeMetaField(value: Json, path: string, findings: DecodeFindings): Json {
  if (typeof value !== "string") {
    findings.errors.push(`${path}: Invalid value: ${JSON.stringify(value)}: must be a string`);
  }
  return value;
}
