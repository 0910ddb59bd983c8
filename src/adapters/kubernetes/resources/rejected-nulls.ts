import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  type PathSegment,
  textAt,
} from "../../../core/model/object/json.ts";
import { pointerOf } from "../../../core/model/object/pointer.ts";
import type { ApiResponse } from "../http/client.ts";

/** The API server names only one unknown field of a map at a time. */
const RETRIES_MAX = 20;

const UNKNOWN_FIELD = /(?:^|\s)\.(\S+): field not declared in schema|unknown field "([^"]+)"/g;

export interface ManifestSender {
  readonly send: (body: JsonObject) => Promise<ApiResponse>;
  /** Sends a JSON patch for the same object. Absent for a dry run, which then omits the emptied maps. */
  readonly patch?: ((operations: readonly JsonObject[]) => Promise<ApiResponse>) | undefined;
}

/**
 * Sends a manifest, and again without the nulls that the API server rejects. A create drops each
 * null that the CRD does not allow, but a server-side apply does not. The server's answer decides,
 * because an account may not read the CRD, and the same commit may change it.
 *
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#defaulting-and-nullable
 */
export async function sendManifest(
  manifest: JsonObject,
  sender: ManifestSender,
): Promise<ApiResponse> {
  let body = manifest;
  let response = await sender.send(body);
  for (let retry = 0; retry < RETRIES_MAX && response.status >= 400; retry += 1) {
    const nulls = findNullFields(response.body);
    const rejected = new Set([...nulls, ...findUnknownFields(response.body)]);
    if (rejected.size === 0) break;
    const members = listBlankMembers(body, []);
    const dropped = members.filter(({ path, isNull }) => isNull && rejected.has(patternOf(path)));
    const emptied = members.filter(({ path }) => nulls.has(patternOf(path)) && !path.some(isIndex));
    if (dropped.length > 0) body = withoutMembers(body, dropped);
    else if (emptied.length === 0) break;
    else if (sender.patch === undefined) body = withoutMembers(body, emptied);
    else {
      const patched = await sender.patch(emptyingPatch(body, emptied));
      if (patched.status >= 400) return patched;
      body = withResourceVersionOf(patched.body, body);
    }
    response = await sender.send(body);
  }
  return response;
}

type Path = readonly PathSegment[];

/** A key whose value is null or `{}`. */
interface BlankMember {
  readonly path: Path;
  readonly isNull: boolean;
}

function findNullFields(status: JsonObject): ReadonlySet<string> {
  return new Set(
    listAt(status, "details", "causes")
      .filter((cause) => /must be of type \S+ "null"$/.test(textAt(cause, "message") ?? ""))
      .map((cause) => withoutIndexes(textAt(cause, "field") ?? "")),
  );
}

function findUnknownFields(status: JsonObject): readonly string[] {
  return [...(textAt(status, "message") ?? "").matchAll(UNKNOWN_FIELD)].map(
    ([, ofApply, ofCreate]) => withoutIndexes(ofApply ?? ofCreate ?? ""),
  );
}

/** The server's indexes count in the merged list, and all items have one schema anyway. */
function withoutIndexes(field: string): string {
  return field.replaceAll(/\[[^\]]*\]/g, "[]");
}

function patternOf(path: Path): string {
  return path
    .map((step) => (isIndex(step) ? "[]" : `.${step}`))
    .join("")
    .slice(1);
}

function isIndex(step: PathSegment): boolean {
  return typeof step === "number";
}

function listBlankMembers(value: Json, prefix: Path): readonly BlankMember[] {
  if (isJsonList(value)) {
    return value.flatMap((item, index) => listBlankMembers(item, [...prefix, index]));
  }
  return Object.entries(objectAt(value) ?? {}).flatMap(([name, member]) => {
    const path = [...prefix, name];
    const isBlank = member === null || (isJsonObject(member) && Object.keys(member).length === 0);
    return isBlank ? [{ path, isNull: member === null }] : listBlankMembers(member, path);
  });
}

function withoutMembers(body: JsonObject, members: readonly BlankMember[]): JsonObject {
  return members.reduce((rest, { path }) => objectAt(withoutPath(rest, path)) ?? rest, body);
}

function withoutPath(value: Json, [step, ...rest]: Path): Json {
  if (isJsonList(value)) {
    return value.map((item, index) => (index === step ? withoutPath(item, rest) : item));
  }
  const entries = Object.entries(objectAt(value) ?? {})
    .filter(([name]) => name !== step || rest.length > 0)
    .map(([name, member]): [string, Json] => [
      name,
      name === step ? withoutPath(member, rest) : member,
    ]);
  return Object.fromEntries(entries);
}

/**
 * An apply that removes the last key of a map leaves a null, even if it sets the map to `{}`. That
 * happens only if no other manager has a key there, so this patch removes only what the apply would.
 */
function emptyingPatch(body: JsonObject, maps: readonly BlankMember[]): readonly JsonObject[] {
  const version = textAt(body, "metadata", "resourceVersion");
  return [
    ...(version === undefined
      ? []
      : [{ op: "replace", path: "/metadata/resourceVersion", value: version }]),
    ...maps.map(({ path }) => ({ op: "replace", path: pointerOf(path), value: {} })),
  ];
}

function withResourceVersionOf(live: JsonObject, body: JsonObject): JsonObject {
  const resourceVersion = textAt(live, "metadata", "resourceVersion") ?? "";
  return { ...body, metadata: { ...objectAt(body, "metadata"), resourceVersion } };
}
