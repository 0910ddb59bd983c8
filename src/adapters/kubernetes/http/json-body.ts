// A CRD of up to a megabyte arrives in the response to our write, in its echo on the watch, and with each change of
// its status. Its `spec` is the same each time, so that is recognised by a digest of its bytes, and parsed once.

import { hash } from "node:crypto";
import { WeakValues } from "../../../core/model/base/collections.ts";
import { withSharedSchemas } from "../../../core/model/object/crd-schemas.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  parseJson,
} from "../../../core/model/object/json.ts";

/** A smaller body is not worth the search. */
const LARGE_BYTES_MIN = 16 * 1024;

// The API server writes the kind first, and ends with `spec` and `status`. These texts cannot be inside a
// string, where quotes are escaped.
const KIND = '"kind":"CustomResourceDefinition"';
const KIND_END_MAX = 128;
const SPEC_KEY = ',"spec":';
const STATUS_START = ',"status":{';

/** The specs by digest, for as long as anything else keeps them. */
const specs = new WeakValues<JsonObject>();

/** Parses a response or a watch event. `undefined` if it is not valid JSON. */
export function parseJsonBody(bytes: Buffer): Json | undefined {
  const isLargeCrd =
    bytes.length >= LARGE_BYTES_MIN && bytes.subarray(0, KIND_END_MAX).includes(KIND);
  return (isLargeCrd ? parseAroundSpec(bytes) : undefined) ?? parseJson(bytes.toString());
}

/** `undefined` if the text has another layout. */
function parseAroundSpec(bytes: Buffer): JsonObject | undefined {
  const keyStart = bytes.indexOf(SPEC_KEY);
  const end = bytes.lastIndexOf(STATUS_START);
  if (keyStart < 0 || end < keyStart) return undefined;
  const start = keyStart + SPEC_KEY.length;
  const body = parseJson(`${bytes.toString("utf8", 0, start)}null${bytes.toString("utf8", end)}`);
  if (!isJsonObject(body)) return undefined;
  const crd = objectAt(body, "object") ?? body;
  const spec = crd["spec"] === null ? parseSpec(bytes.subarray(start, end), crd) : undefined;
  if (spec === undefined) return undefined;
  return crd === body ? { ...crd, spec } : { ...body, object: { ...crd, spec } };
}

function parseSpec(bytes: Buffer, crd: JsonObject): JsonObject | undefined {
  const digest = hash("sha256", bytes, "base64");
  const known = specs.get(digest);
  if (known !== undefined) return known;
  const parsed = { ...crd, spec: parseJson(bytes.toString()) ?? null };
  const spec = objectAt(withSharedSchemas(parsed, "sorted"), "spec");
  if (spec === undefined) return undefined;
  // Frozen, so that `shareEqualParts` leaves it as it is.
  specs.set(digest, Object.freeze(spec));
  return spec;
}
