// Source: `ExtractIgnoreDifferencesFromAnnotations` in util/argo/diff/ignore.go of github.com/argoproj/argo-cd.

import { IGNORE_FIELDS_KEY } from "../../catalogue/protections/tool-keys.ts";
import { formatLocation, type ParsedManifest, type Warning } from "../../manifests/manifest.ts";
import { parseShortYaml } from "../../manifests/yaml/parser.ts";
import { maskedExcerpt } from "../../model/base/masking.ts";
import { isJsonList, isJsonObject, type JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { IgnoreRule } from "./unmanaged-path.ts";

/** How a stack treats the fields in a manifest's annotation. With `drift`, a change in Git is still applied. */
export type IgnoreMarkScope = "drift" | "drift-and-git";

interface IgnoreMark {
  readonly pointers: readonly string[];
  /** What has no effect, as a phrase that follows the annotation's name. */
  readonly fault?: string;
}

/** The ignore rules that a manifest has for itself. */
export function readIgnoreMarkRules(
  body: JsonObject,
  scope: IgnoreMarkScope | undefined,
): readonly IgnoreRule[] {
  if (scope === undefined) return [];
  return (readMark(body)?.pointers ?? []).map((path) => ({
    kinds: [],
    names: [],
    path,
    isPointer: true,
    driftOnly: scope === "drift",
    manager: undefined,
    untilMs: undefined,
  }));
}

/** Warns of the annotations, or their parts, that ignore nothing. */
export function warnOfIgnoreMarks(
  manifests: readonly ParsedManifest[],
  { allowSkip }: { readonly allowSkip: boolean },
): readonly Warning[] {
  return manifests.flatMap(({ body, location }) => {
    const mark = readMark(body);
    const fault =
      mark &&
      (allowSkip ? mark.fault : "has no effect, because skipping is disabled (allowSkip: false)");
    if (fault === undefined) return [];
    return { where: formatLocation(location), what: `annotation ${IGNORE_FIELDS_KEY} ${fault}` };
  });
}

function readMark(body: JsonObject): IgnoreMark | undefined {
  const text = annotationOf(body, IGNORE_FIELDS_KEY) ?? "";
  if (text.trim() === "") return undefined;
  const [document] = parseShortYaml(text, 1);
  const isBroken = document?.problems.some(
    ({ isHarmless, repeatedKey }) => isHarmless !== true && repeatedKey === undefined,
  );
  const mapping = isBroken === false && isJsonObject(document?.value) ? document.value : {};
  // Go matches the name of a field in any case.
  const key = Object.keys(mapping).findLast((each) => each.toLowerCase() === "jsonpointers") ?? "";
  const items = mapping[key];
  if (!isJsonList(items) || !items.every((each) => typeof each === "string")) {
    return {
      pointers: [],
      fault: "has no effect; expected YAML such as jsonPointers: [/spec/replicas]",
    };
  }
  const pointers = items.filter((each) => each.startsWith("/"));
  const skipped = [
    ...Object.keys(mapping).filter((each) => each !== key),
    ...items.filter((each) => !each.startsWith("/")),
  ];
  if (skipped.length === 0) return { pointers };
  return {
    pointers,
    fault: `has "${maskedExcerpt(skipped.join(", "))}", which is ignored; only jsonPointers that start with / count`,
  };
}
