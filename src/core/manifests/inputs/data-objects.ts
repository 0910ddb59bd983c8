import { base64Of, decodeBase64Utf8 } from "../../model/base/encoding.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import type { ParsedManifest } from "../manifest.ts";
import { isPlaceholder } from "./placeholders.ts";
import { findSecretFields, secretsIn } from "./secret-fields.ts";

/** A ConfigMap or Secret that a stack takes variables or values from. */
export type DataObjectId = Omit<ObjectId, "group">;

export interface DataObject extends DataObjectId {
  readonly data: Readonly<Record<string, string>>;
  /** For a ConfigMap from Git: the secret values that went into it. */
  readonly secrets?: readonly string[];
  /** `secrets` may be incomplete, so all of the content counts as secret. */
  readonly hasUnreadSecret?: true;
  /**
   * Set if Git alone does not determine the content. The live object then `adds` keys to those in
   * Git, or `replaces` them all.
   */
  readonly live?: "adds" | "replaces";
  /** For a Secret: its `type` and encoded `data`, as the API server will store them. */
  readonly stored?: JsonObject;
}

/**
 * If this annotation has any value but `override`, Flux lets other clients change the content, so
 * the content in Git may be outdated.
 */
const FLUX_APPLY_POLICY = "kustomize.toolkit.fluxcd.io/ssa";

export function isSameDataObject(a: DataObjectId, b: DataObjectId): boolean {
  return a.kind === b.kind && a.namespace === b.namespace && a.name === b.name;
}

/** The decoded content of a ConfigMap or Secret. */
export function dataOf(object: JsonObject, kind: string): DataObject["data"] {
  const entries = textEntriesOf(object, "data");
  if (kind !== "Secret") return Object.fromEntries(entries);
  return Object.fromEntries([
    ...entries.map(([key, value]) => [key, decodeBase64(value)] as const),
    ...textEntriesOf(object, "stringData"),
  ]);
}

/**
 * Reads a ConfigMap or Secret from its manifest. Returns `undefined` if Git does not have the
 * content: a controller may fill in an empty object, and generated fields keep their live values.
 */
export function readDataObject(
  manifest: ParsedManifest,
  defaultNamespace: string,
): DataObject | undefined {
  const { id, body, rendering } = manifest;
  if (!isDataObject(manifest) || (rendering?.generated.length ?? 0) > 0) return undefined;
  // Without a cluster, a copy has only those keys of its source that are in Git.
  const isCopy = annotationOf(body, "fluxcd.controlplane.io/copyFrom") !== undefined;
  const policy =
    annotationOf(body, FLUX_APPLY_POLICY)?.toLowerCase() ?? (isCopy ? "merge" : "override");
  const data = dataOf(body, id.kind);
  if (Object.values(data).every((each) => each === "")) return undefined;
  const namespace = id.namespace || defaultNamespace;
  return {
    kind: id.kind,
    namespace,
    name: id.name,
    data,
    ...(id.kind === "Secret" ? { stored: toStoredSecret(body) } : findSecretsInData(manifest)),
    ...(policy !== "override" && { live: policy === "merge" ? "adds" : "replaces" }),
  };
}

function findSecretsInData(
  manifest: ParsedManifest,
): Pick<DataObject, "secrets" | "hasUnreadSecret"> {
  const { secrets, hasUnreadSecret } = secretsIn(
    findSecretFields(manifest).filter((each) => each.path[0] === "data" && !each.mayBeCoincidence),
  );
  return { ...(secrets.length > 0 && { secrets }), ...(hasUnreadSecret && { hasUnreadSecret }) };
}

function toStoredSecret(body: JsonObject): JsonObject {
  const added = textEntriesOf(body, "stringData").map(
    ([key, value]) => [key, isPlaceholder(value) ? value : base64Of(value)] as const,
  );
  const data = { ...objectAt(body, "data"), ...Object.fromEntries(added) };
  return { type: body["type"] ?? "Opaque", data };
}

export function isDataObject({ id }: ParsedManifest): boolean {
  return id.group === "" && (id.kind === "ConfigMap" || id.kind === "Secret");
}

function textEntriesOf(object: JsonObject, field: string): readonly (readonly [string, string])[] {
  return Object.entries(objectAt(object, field) ?? {}).map(([key, value]) => [
    key,
    typeof value === "string" ? value : "",
  ]);
}

/** Does not decode a placeholder for a secret, so that `isPlaceholder` still recognizes it. */
function decodeBase64(encoded: string): string {
  if (isPlaceholder(encoded)) return encoded;
  return decodeBase64Utf8(encoded.replaceAll(/\s/g, "")) ?? encoded;
}
