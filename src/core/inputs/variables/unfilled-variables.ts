import { decodeBytes } from "../../base/encoding.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
} from "../../object/json.ts";
import { labelOf } from "../../object/live-object.ts";

const FLUX_LABEL = "kustomize.toolkit.fluxcd.io/name";

/** Variables that Flux filled in on a live object, and that applying the manifest would turn back into `${…}`. */
export function findUnfilledVariables(manifest: JsonObject, live: JsonObject): readonly string[] {
  if (labelOf(live, FLUX_LABEL) === undefined) return [];
  const literal = expressionsIn(live);
  const unfilled = expressionsIn(manifest).filter((expression) => !literal.includes(expression));
  return [...new Set(unfilled.map((expression) => expression.replace(/^\$+\{/, "")))];
}

/** The beginnings of expressions, escaped ones included: `${DOMAIN`, `$${HOME`. */
function expressionsIn(object: JsonObject): readonly string[] {
  const encoded = object["kind"] === "Secret" ? stringsIn(objectAt(object, "data") ?? {}) : [];
  const texts = [...stringsIn(object), ...encoded.map((text) => decodeBytes(text) ?? "")];
  return texts.flatMap((text) => text.match(/\$?\$\{[A-Za-z_]\w*/g) ?? []);
}

function stringsIn(value: Json): readonly string[] {
  if (isJsonList(value)) return value.flatMap(stringsIn);
  if (isJsonObject(value)) return Object.entries(value).flatMap(stringsIn);
  return typeof value === "string" ? [value] : [];
}
