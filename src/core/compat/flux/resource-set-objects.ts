// Source: internal/builder/resourceset.go in github.com/controlplaneio-fluxcd/flux-operator.

import { formatLocation, type ParsedManifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Parsed } from "../../model/base/problem.ts";
import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { GROUPS } from "./names.ts";

const PREFIX = `${GROUPS.operator}/`;
/** The operator fills in such a ConfigMap. Applying it as it is written would remove that data. */
const CONVERT_KUBECONFIG = `${PREFIX}convertKubeConfigFrom`;

export function isMarked(body: JsonObject, name: string, value: string): boolean {
  return annotationOf(body, PREFIX + name)?.toLowerCase() === value;
}

/** The rendered objects that the operator would apply. The first of an id wins. */
export function selectObjects(manifests: readonly ParsedManifest[]): readonly ParsedManifest[] {
  const enabled = manifests.filter(({ body }) => !isMarked(body, "reconcile", "disabled"));
  return [...Map.groupBy(enabled, ({ id }) => objectKey(id)).values()].flatMap((all) =>
    all.slice(0, 1),
  );
}

/** The key in `copies` of the object that a ConfigMap or Secret takes its content from. */
export function copySourceOf({ id, body }: ParsedManifest): string | undefined {
  const source = annotationOf(body, `${PREFIX}copyFrom`);
  const canCopy = id.group === "" && (id.kind === "ConfigMap" || id.kind === "Secret");
  return canCopy && source !== undefined ? `${id.kind}/${source}` : undefined;
}

/** The content of a ConfigMap or Secret that an annotation names. @param sources See `withCopies`. */
export function findSource(
  annotation: "copyFrom" | "checksumFrom",
  key: string,
  sources: JsonObject,
  where: string,
): Parsed<JsonObject> {
  const value = objectAt(sources, key);
  if (value === undefined) {
    const form =
      annotation === "copyFrom"
        ? "namespace/name"
        : "ConfigMap/namespace/name or Secret/namespace/name";
    return fail(
      where,
      `${annotation} cannot name ${key}`,
      `${form}, with no template action but << inputs.name >>`,
    );
  }
  const fault = textAt(value, "fault");
  if (fault === undefined) return { ok: true, value };
  return fail(
    where,
    `${annotation}: ${key} ${fault}`,
    "an object that the stack may get, list and watch",
  );
}

function fail(where: string, what: string, expected: string): Parsed<never> {
  return { ok: false, problems: [{ where, what, expected }] };
}

/** Acts on the operator's annotations of one object. @param copies See `withCopies`. */
export function completeObject(manifest: ParsedManifest, copies: JsonObject): Parsed<JsonObject> {
  const { id, body, location } = manifest;
  const where = formatLocation(location);
  if (id.kind === "ConfigMap" && annotationOf(body, CONVERT_KUBECONFIG) !== undefined) {
    return fail(where, `the annotation ${CONVERT_KUBECONFIG} is not supported`, "it to be removed");
  }
  const source = copySourceOf(manifest);
  const found = source === undefined ? undefined : findSource("copyFrom", source, copies, where);
  if (found?.ok === false) return found;
  const copy = found?.value ?? {};
  const annotations = {
    [CONTROL_KEYS.recreate]: "allowed",
    ...objectAt(body, "metadata", "annotations"),
  };
  const metadata = {
    ...objectAt(body, "metadata"),
    ...(isMarked(body, "force", "enabled") && { annotations }),
  };
  const { stringData: _, ...withoutStrings } = body;
  // The operator keeps a Secret's own type, and those of its `data` keys that the source lacks.
  const secretKeys = source?.startsWith("Secret/") === true && {
    type: body["type"] ?? copy["type"] ?? "Opaque",
    data: { ...objectAt(body, "data"), ...objectAt(copy, "data") },
  };
  return {
    ok: true,
    value: { ...(secretKeys ? withoutStrings : body), ...copy, ...secretKeys, metadata },
  };
}
