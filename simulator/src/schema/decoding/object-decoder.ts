import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { isPrunableNull } from "../default-values.ts";
import { childPath, type Schema } from "../schema.ts";
import { cannotUnmarshal, kindOf } from "./decode-error.ts";
import { type DecodedObject } from "./decoded-object.ts";
import { decodeTyped } from "./typed-decoder.ts";

/** Decodes an object as the real server does, before defaulting. Idempotent. */
export function decodeObject(object: JsonObject, schema: Schema): DecodedObject {
  return schema.go === undefined ? decodeCustom(object, schema) : decodeTyped(object, schema);
}

const TYPE_FIELDS: ReadonlySet<string> = new Set(["apiVersion", "kind"]);

/** Collects unknown fields and errors during the walk. */
interface Findings {
  readonly pruned: string[];
  /** Unknown fields of the object's own `metadata`, reported first. */
  readonly metadata: string[];
  /** Unknown metadata fields of embedded objects, reported last. */
  readonly embedded: string[];
  readonly wrong: string[];
}

/**
 * Decodes a custom object. It prunes unknown fields and non-nullable nulls, and decodes `metadata`
 * as for any kind. Type mismatches are left to validation.
 *
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#field-pruning
 */
export function decodeCustom(object: JsonObject, schema: Schema): DecodedObject {
  const findings: Findings = { pruned: [], metadata: [], embedded: [], wrong: [] };
  const decoded = pruneObject(object, { schema, path: "", isWhole: true, findings });
  const { metadata, pruned, embedded } = findings;
  return {
    object: decoded,
    unknownFields: [...metadata, ...pruned.toSorted(), ...embedded],
    wrong: findings.wrong[0],
    patchDecodeError: undefined,
  };
}

interface Walk {
  readonly schema: Schema;
  readonly path: string;
  /** Whether it is a resource with apiVersion, kind and metadata. */
  readonly isWhole: boolean;
  readonly findings: Findings;
}

function pruneObject(object: JsonObject, walk: Walk): JsonObject {
  return mapFields(object, (value, name) => pruneField(name, value, walk));
}

/** @returns `undefined` for a pruned field. */
function pruneField(name: string, value: Json, walk: Walk): Json | undefined {
  const { schema, findings, isWhole: isResource } = walk;
  const path = childPath(walk.path, name);
  if (isResource && name === "metadata") return decodeMetadata(value, walk);
  if (isResource && TYPE_FIELDS.has(name)) return checkTypeField(value, path, findings);
  const inner = schema.properties.get(name) ?? schema.values;
  if (inner !== undefined) {
    const isGone = isPrunableNull(value, inner) && inner.defaultValue === undefined;
    return isGone ? undefined : pruneValue(value, { ...walk, schema: inner, path });
  }
  if (schema.isOpen) return value;
  findings.pruned.push(path);
  return undefined;
}

function pruneValue(value: Json, walk: Walk): Json {
  const { schema, path } = walk;
  if (isJsonObject(value)) return pruneObject(value, { ...walk, isWhole: schema.isEmbeddedObject });
  const { items } = schema;
  if (!isJsonList(value) || (items === undefined && schema.isOpen)) return value;
  const each = items ?? schema;
  return value.map((item, index) =>
    pruneValue(item, { ...walk, schema: each, path: `${path}[${index}]` }),
  );
}

function decodeMetadata(value: Json, { schema, path, findings }: Walk): Json | undefined {
  const type = schema.properties.get("metadata");
  if (type === undefined || value === null) return undefined;
  const own = childPath(path, "metadata");
  const {
    object,
    unknownFields,
    wrong: decodeError,
  } = isJsonObject(value)
    ? decodeTyped(value, type, own)
    : {
        object: {},
        unknownFields: [],
        wrong: cannotUnmarshal(kindOf(value), "v1.ObjectMeta", { struct: "", goPath: "", path }),
      };
  (path === "" ? findings.metadata : findings.embedded).push(...unknownFields);
  if (decodeError !== undefined) {
    findings.wrong.push(
      path === "" ? decodeError : `${own}: Invalid value: ${JSON.stringify(value)}: ${decodeError}`,
    );
  }
  return object;
}

function checkTypeField(value: Json, path: string, findings: Findings): Json {
  if (typeof value !== "string") {
    findings.wrong.push(`${path}: Invalid value: ${JSON.stringify(value)}: must be a string`);
  }
  return value;
}
