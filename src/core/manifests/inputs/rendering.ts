import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Problem } from "../../model/base/problem.ts";
import { pathText } from "../../model/base/text.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { isTriggeredOnly, TASK_KINDS } from "../hook-annotations.ts";
import type { Manifest, ParsedFile, ParsedManifest, Warning } from "../manifest.ts";
import { describeObject } from "../parsing/object.ts";
import type { RenderedFile } from "../render/rendered-file.ts";
import {
  findGeneratedFields,
  type GeneratedField,
  isPodChecksum,
  setField,
  stableTextOf,
} from "./generated/generated-fields.ts";
import { findPattern, isRandom } from "./generated/pattern.ts";
import { SecretValues } from "./secret-values.ts";

/**
 * Records on each manifest of a file whether it holds secret values, and which fields are
 * generated. A field is generated if the plain render and the pinned ones disagree on it.
 */
export function withRenderingInfo(
  file: RenderedFile,
  plain: ParsedFile,
  pinned: readonly ParsedFile[],
): ParsedFile {
  const { hasExternalInputs = false, secrets, unencryptedSecrets = [] } = file;
  if (!plain.ok || (!hasExternalInputs && secrets === undefined && pinned.length === 0)) {
    return plain;
  }
  const { manifests } = plain.value;
  const counterparts: (readonly ParsedManifest[])[] = [];
  for (const render of pinned) {
    if (!render.ok) return render;
    const matched = matchRenders(manifests, render.value.manifests);
    if (matched === undefined) {
      return { ok: false, problems: [unstableNamesError(file.path)], readableManifests: manifests };
    }
    counterparts.push(matched);
  }
  const secretValues = new SecretValues(withoutKindsAndNames(secrets ?? [], manifests));
  const markedManifests = manifests.map((manifest, index) => {
    const [stableManifest = manifest, ...stablePinned] = withStableName([
      manifest,
      ...counterparts.flatMap((each) => each[index] ?? []),
    ]);
    const generated = findGeneratedFields(
      stableManifest.body,
      stablePinned.map(({ body }) => body),
    ).map((field) => ({ ...field, hashInputs: file.hashInputs }));
    const holdsSecret =
      secrets !== undefined &&
      (file.isEncrypted === true ||
        kindKey(manifest.id) === "Secret" ||
        (file.areSecretsGenerated !== true && generated.some(mayDigestInputs)) ||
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
        ...(file.isChartCrd === true && { isChartCrd: true }),
        ...(file.crdPolicy && { crdPolicy: file.crdPolicy }),
      },
    };
  });
  return { ok: true, value: { ...plain.value, manifests: markedManifests } };
}

/** Whether the field's stable text may have an unsalted hash of a secret, so that its digest needs a key. */
function mayDigestInputs(field: GeneratedField): boolean {
  const { holes } = findPattern(field.pinned ?? ["", ""]);
  return stableTextOf(field) !== "" && !holes.every(isRandom);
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
 * if their ids differ, except in the names of Jobs, Pods and hooks that no rollout runs.
 */
function matchRenders(
  first: readonly ParsedManifest[],
  second: readonly ParsedManifest[],
): readonly ParsedManifest[] | undefined {
  const byKey = new Map(second.map((each) => [objectKey(each.id), each]));
  const counterparts = first.map(({ id, body }, index) => {
    const samePosition = second[index];
    if (samePosition === undefined || objectKey(samePosition.id) === objectKey(id)) {
      return samePosition;
    }
    const mayBeRenamed = TASK_KINDS.has(kindKey(id)) || isTriggeredOnly(body);
    return (
      byKey.get(objectKey(id)) ??
      (mayBeRenamed && samePosition.id.kind === id.kind ? samePosition : undefined)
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
function withStableName(renders: readonly ParsedManifest[]): readonly ParsedManifest[] {
  const [parts = [], ...others] = renders.map(({ id }) => id.name.split("-"));
  const randomIndex = parts.findIndex((part, index) => others.some((each) => each[index] !== part));
  if (randomIndex < 0) return renders;
  const commonPrefix = parts.slice(0, randomIndex).join("-");
  return renders.map((manifest) => {
    const name = commonPrefix.replace(/(?:-\d+)+$/, "") || manifest.id.kind.toLowerCase();
    const body = withDefaultAnnotation(
      setField(manifest.body, ["metadata", "name"], name),
      CONTROL_KEYS.recreate,
      "allowed",
    );
    const location = { ...manifest.location, object: describeObject(body) };
    return { ...manifest, id: { ...manifest.id, name }, body, location };
  });
}

/**
 * Turns on Lockstep's restarts for a workload with a generated checksum annotation. That annotation
 * keeps its live value, so it does not roll the pods when their Secret changes.
 */
function withRestarts(body: JsonObject, generated: readonly GeneratedField[]): JsonObject {
  const hasGeneratedChecksum = generated.some(isPodChecksum);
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
