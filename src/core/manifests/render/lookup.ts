import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";

/** The arguments of Helm's template function `lookup`. */
export interface LookupRequest {
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty for all namespaces, or for a cluster-scoped kind. */
  readonly namespace: string;
  /** Empty for a list. */
  readonly name: string;
}

/** A request with its response. */
export interface Lookup extends LookupRequest {
  readonly objects: readonly JsonObject[];
  /** Why the request was denied. A tolerated denial is treated as finding nothing. */
  readonly denial?: string | undefined;
}

/** The request as a template writes it: `lookup "v1" "Secret" "shop" "db"`. */
export function describeLookup({ apiVersion, kind, namespace, name }: LookupRequest): string {
  const texts = [apiVersion, kind, namespace, name].map((each) => JSON.stringify(each));
  return `lookup ${texts.join(" ")}`;
}

/** The entries of a Secret's or ConfigMap's `data`. */
export function dataEntriesOf(object: JsonObject): readonly (readonly [string, string])[] {
  return Object.keys(objectAt(object, "data") ?? {}).map((key) => [
    key,
    textAt(object, "data", key) ?? "",
  ]);
}
