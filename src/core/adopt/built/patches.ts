import { escapePathComponent } from "fast-json-patch";
import { isJsonObject, type Json, type JsonObject, type Step, valueAt } from "../../object/json.ts";
import { nest } from "../changes.ts";
import { openText } from "../text/document.ts";
import { withChange } from "../text/text-change.ts";
import type { FieldGoal } from "./proof.ts";

/** The value that a strategic merge patch has at the goal's path. */
export function mergeValueOf({ path, live }: FieldGoal): Json {
  if (live !== undefined) return live;
  const last = path.at(-1);
  return last?.kind === "key" ? { ...Object.fromEntries(last.keys), $patch: "delete" } : null;
}

export function mergePatchOf(goal: FieldGoal, name: string): JsonObject | undefined {
  const fields = nest(goal.path, mergeValueOf(goal));
  if (!isJsonObject(fields)) return undefined;
  const { metadata, ...rest } = fields;
  const { apiVersion, id } = goal.object;
  return {
    apiVersion,
    kind: id.kind,
    metadata: { name, ...(isJsonObject(metadata) ? metadata : {}) },
    ...rest,
  };
}

/** A JSON patch addresses list items by position, so it tests their keys first: the base may reorder them later. */
export function jsonPatchOf({ object: { body }, path, change }: FieldGoal): readonly JsonObject[] {
  const { steps } = change;
  const tests = path.slice(0, steps.length).flatMap((element, depth) => {
    const item = steps.slice(0, depth + 1);
    const keys =
      element.kind === "key" ? [...element.keys.keys()].map((key) => [...item, key]) : [];
    return (element.kind === "value" ? [item] : keys).flatMap((key) => {
      const value = valueAt(body, ...key);
      return value === undefined ? [] : [{ op: "test", path: pointerOf(key), value }];
    });
  });
  if (change.kind === "remove") return [...tests, { op: "remove", path: pointerOf(steps) }];
  const value = valueAt(withChange(body, change), ...steps) ?? null;
  if (valueAt(body, ...steps) !== undefined) {
    return [...tests, { op: "replace", path: pointerOf(steps), value }];
  }
  const place = typeof steps.at(-1) === "number" ? [...steps.slice(0, -1), "-"] : steps;
  return [...tests, { op: "add", path: pointerOf(place), value }];
}

/** kustomize trims an inline patch, which would drop the final line break of a block of text at its end. */
export function inlinePatch(text: string): string {
  const isAtRisk =
    endsInLineBreak(openText(text)?.documents.at(-1)?.value) && !/\n#.*\n$/.test(text);
  return isAtRisk ? `${text}# kustomize needs this line to keep the final line break.\n` : text;
}

function endsInLineBreak(value: Json | undefined): boolean {
  if (typeof value === "string") return value.endsWith("\n");
  return (
    typeof value === "object" && value !== null && endsInLineBreak(Object.values(value).at(-1))
  );
}

export function pointerOf(steps: readonly Step[]): string {
  return steps.map((step) => `/${escapePathComponent(String(step))}`).join("");
}
