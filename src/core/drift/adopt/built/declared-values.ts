import type { ParsedManifest } from "../../../manifests/manifest.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import type { ObjectId } from "../../../model/object/object-id.ts";
import { type ValueChange, withChange } from "../text/text-change.ts";
import { toValuesFileChanges } from "./helm-values.ts";
import { newPatchEdits, patchEdits } from "./overlay.ts";
import { editSource, parseSourceText, type SourceEdits, type SourceText } from "./source-edit.ts";

/** The Helm values in a rendered HelmRelease or Application. */
export interface InlineValues {
  readonly object: ParsedManifest;
  /**
   * The path of the values in the object. It leads to a map, or to a string of YAML that holds one.
   */
  readonly steps: readonly PathSegment[];
  readonly values: JsonObject;
}

/**
 * Whether a change of the values would overwrite or copy a field that was substituted from a
 * variable.
 */
export function overlapsVariable({ object, steps }: InlineValues, change: ValueChange): boolean {
  const path = [...steps, ...change.steps];
  return (
    change.kind !== "insert" &&
    (object.rendering?.substituted ?? []).some((field) =>
      field.slice(0, path.length).every((step, depth) => step === path[depth]),
    )
  );
}

/**
 * Candidate edits that change the inline Helm values, in the order to try them:
 *
 * 1. edits of the documents and inline patches that already set the value;
 * 2. edits of the object's other documents and inline patches;
 * 3. a new patch in the kustomization `overlay`.
 */
export function* inlineValuesEdits(
  inline: InlineValues,
  change: ValueChange,
  files: readonly SourceText[],
  overlay: SourceText | undefined,
): SourceEdits {
  const { object, steps } = inline;
  for (const alreadySetsValue of [true, false]) {
    for (const file of files) {
      yield* patchEdits(file, [file], (document) =>
        mayDefine(document, object.id) &&
        alreadySetsValue === (valueAt(document, ...steps, ...change.steps) !== undefined)
          ? documentChanges(inline, change, document)
          : [],
      );
    }
  }
  if (overlay === undefined) return;
  const { kind, name } = object.id;
  const emptyPatch = { apiVersion: object.apiVersion, kind, metadata: { name } };
  for (const each of documentChanges(inline, change, emptyPatch)) {
    yield* newPatchEdits(overlay, { kind, name }, withChange(emptyPatch, each));
  }
}

/**
 * Whether a document may define or patch the object. Names are matched loosely, because a kustomize
 * build may add a prefix or suffix, or substitute variables.
 */
function mayDefine(document: Json, { kind, name }: ObjectId): boolean {
  const parts = textAt(document, "metadata", "name")?.split(/\$\{[^}]*\}/);
  return textAt(document, "kind") === kind && parts?.every((part) => name.includes(part)) === true;
}

/** Translates a change of the rendered values into candidate changes of a manifest or patch. */
function* documentChanges(
  inline: InlineValues,
  change: ValueChange,
  document: Json,
): Generator<ValueChange> {
  const { object, steps, values } = inline;
  const listDepth = steps.findIndex((step) => typeof step === "number");
  if (listDepth >= 0 && valueAt(document, ...steps.slice(0, listDepth + 1)) === undefined) {
    return;
  }
  const valuesInFile = valueAt(document, ...steps);
  if (typeof valueAt(object.body, ...steps) === "string") {
    const yaml = typeof valuesInFile === "string" ? parseSourceText("", valuesInFile) : undefined;
    const parsedValues = yaml?.documents[0]?.value ?? {};
    const edits = yaml && isJsonEqual(parsedValues, values) ? editSource(yaml, change) : [];
    for (const edit of edits) yield { kind: "set", steps, value: edit.text };
    return;
  }
  const hasSecrets = object.rendering?.isSensitive === true;
  // Like a values file, a patch replaces a list as a whole, so `toValuesFileChanges` fits both.
  const changes = haveSameListLengths(valuesInFile, values, change.steps)
    ? [change]
    : toValuesFileChanges(change, valuesInFile ?? null, { merged: values, hasSecrets });
  yield* changes
    .filter((each) => !overlapsVariable(inline, each))
    .map((each) => ({ ...each, steps: [...steps, ...each.steps] }));
}

/**
 * Whether the path goes through at least one list, and each list has the same length in the file as
 * in the rendered values, so that the indexes mean the same. Items are not compared, because
 * variables may make them differ.
 */
function haveSameListLengths(
  valuesInFile: Json | undefined,
  values: Json,
  steps: readonly PathSegment[],
): boolean {
  const lists = steps.flatMap((step, depth) =>
    typeof step === "number" ? [steps.slice(0, depth)] : [],
  );
  return (
    lists.length > 0 &&
    lists.every((list) => listAt(valuesInFile, ...list).length === listAt(values, ...list).length)
  );
}
