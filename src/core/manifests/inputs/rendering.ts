import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Problem } from "../../model/base/problem.ts";
import { pathText } from "../../model/base/text.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { TASK_KINDS } from "../hook-annotations.ts";
import type { Manifest, ParsedFile, ParsedManifest, Warning } from "../manifest.ts";
import { describeObject } from "../parsing/object.ts";
import type { RenderedFile } from "../render/rendered-file.ts";
import {
  findGeneratedFields,
  type GeneratedField,
  setField,
} from "./generated/generated-fields.ts";
import { SecretValues } from "./secret-values.ts";

/**
 * Records on each manifest of a file whether it holds secret values, and which fields are
 * generated. A field is generated if it differs between the two renders.
 */
export function withRenderingInfo(
  file: RenderedFile,
  firstRender: ParsedFile,
  secondRender: ParsedFile,
): ParsedFile {
  const { hasExternalInputs = false, secrets, unencryptedSecrets = [], secondText } = file;
  if (
    !firstRender.ok ||
    (!hasExternalInputs && secrets === undefined && secondText === undefined)
  ) {
    return firstRender;
  }
  if (!secondRender.ok) return secondRender;
  const { manifests } = firstRender.value;
  const counterparts = matchRenders(manifests, secondRender.value.manifests);
  if (counterparts === undefined) {
    return { ok: false, problems: [unstableNamesError(file.path)], readableManifests: manifests };
  }
  const secretValues = new SecretValues(withoutKindsAndNames(secrets ?? [], manifests));
  const markedManifests = manifests.map((manifest, index) => {
    const counterpart = counterparts[index] ?? manifest;
    const stableManifest = withStableName(manifest, counterpart);
    const generated = findGeneratedFields(
      stableManifest.body,
      withStableName(counterpart, manifest).body,
    ).map((field) => ({ ...field, hashInputs: file.hashInputs }));
    const holdsSecret =
      secrets !== undefined &&
      (file.isEncrypted === true ||
        kindKey(manifest.id) === "Secret" ||
        secretValues.occursIn(manifest.body, file.areSecretsGenerated !== true));
    const isSensitive = holdsSecret || manifest.rendering?.isSensitive === true;
    return {
      ...stableManifest,
      body: withRestarts(stableManifest.body, generated),
      rendering: {
        ...manifest.rendering,
        generated,
        isSensitive,
        ...(holdsSecret && { decrypted: { secrets, unencryptedSecrets } }),
        isBuilt: file.isBuilt === true,
        ...(file.isInRelease === true && { isInRelease: true }),
        ...(file.isRevisionTracked === true && { isRevisionTracked: true }),
        ...(file.isChartCrd === true && { isChartCrd: true }),
        ...(file.crdPolicy && { crdPolicy: file.crdPolicy }),
      },
    };
  });
  return { ok: true, value: { ...firstRender.value, manifests: markedManifests } };
}

/**
 * Removes kinds, names and namespaces from a list of decrypted values. SOPS may encrypt them, but
 * they appear in every output.
 */
export function withoutKindsAndNames(
  secrets: readonly string[],
  manifests: readonly ParsedManifest[],
): readonly string[] {
  if (secrets.length === 0) return secrets;
  const remainingSecrets = new Set(secrets);
  for (const { id, apiVersion } of manifests) {
    for (const identity of [apiVersion, id.kind, id.namespace, id.name]) {
      remainingSecrets.delete(identity);
    }
  }
  return [...remainingSecrets];
}

/**
 * Matches each object of the first render with its counterpart in the second. Returns `undefined`
 * if their ids differ, except in the names of Jobs and Pods.
 */
function matchRenders(
  first: readonly ParsedManifest[],
  second: readonly ParsedManifest[],
): readonly ParsedManifest[] | undefined {
  const byKey = new Map(second.map((each) => [objectKey(each.id), each]));
  const counterparts = first.map(({ id }, index) => {
    const samePosition = second[index];
    if (samePosition === undefined || objectKey(samePosition.id) === objectKey(id)) {
      return samePosition;
    }
    return (
      byKey.get(objectKey(id)) ??
      (TASK_KINDS.has(kindKey(id)) && samePosition.id.kind === id.kind ? samePosition : undefined)
    );
  });
  return first.length === second.length && counterparts.every((each) => each !== undefined)
    ? counterparts
    : undefined;
}

function unstableNamesError(where: string): Problem {
  return {
    where,
    what: "the objects have different names on each render, so each render would replace them",
    expected: "names without random or time-based parts",
  };
}

/**
 * Removes the random suffix that a chart gives a Job or Pod to rerun it, and allows recreation by
 * default. The Job or Pod then reruns only when it changes.
 */
function withStableName(manifest: ParsedManifest, counterpart: ParsedManifest): ParsedManifest {
  if (manifest.id.name === counterpart.id.name) return manifest;
  const parts = manifest.id.name.split("-");
  const counterpartParts = counterpart.id.name.split("-");
  const commonPrefix = parts
    .slice(
      0,
      parts.findIndex((part, index) => part !== counterpartParts[index]),
    )
    .join("-");
  const name = commonPrefix.replace(/(?:-\d+)+$/, "") || manifest.id.kind.toLowerCase();
  const body = withDefaultAnnotation(
    setField(manifest.body, ["metadata", "name"], name),
    CONTROL_KEYS.recreate,
    "allowed",
  );
  const location = { ...manifest.location, object: describeObject(body) };
  return { ...manifest, id: { ...manifest.id, name }, body, location };
}

/**
 * Turns on Lockstep's restarts for a workload with a generated checksum annotation. That annotation
 * keeps its live value, so it does not roll the pods when their Secret changes.
 */
function withRestarts(body: JsonObject, generated: readonly GeneratedField[]): JsonObject {
  const hasGeneratedChecksum = generated.some(({ path }) =>
    /^spec\.template\.metadata\.annotations\..*(?:checksum|hash)/i.test(path.join(".")),
  );
  return hasGeneratedChecksum ? withDefaultAnnotation(body, CONTROL_KEYS.restart, "on") : body;
}

function withDefaultAnnotation(body: JsonObject, annotation: string, value: string): JsonObject {
  return setField(
    body,
    ["metadata", "annotations", annotation],
    annotationOf(body, annotation) ?? value,
  );
}

/** A warning that lists the manifest's generated fields, if it has any. */
export function warnOfGeneratedFields({ id, location, rendering }: Manifest): readonly Warning[] {
  const paths = rendering?.generated.map(({ path }) => pathText(path)) ?? [];
  if (paths.length === 0) return [];
  return [
    {
      where: location.file,
      what: `${objectKey(id)}: live values are kept for the fields generated on each render: ${paths.join(", ")}`,
    },
  ];
}
