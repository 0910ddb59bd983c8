import { memoize } from "../base/memoize.ts";
import { CATALOGUE } from "../catalogue/catalogue.ts";
import { compileExpression, compilePath } from "../catalogue/schema/entries.ts";
import type { AutoscalerEntry } from "../catalogue/schema/integration.ts";
import { evaluateExpression } from "../expression/evaluation.ts";
import { fieldAt } from "../expression/expression.ts";
import {
  canonicalText,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  textsAt,
} from "../object/json.ts";
import { namedItem } from "../ownership/fields/atomic-values.ts";
import { formatPath } from "../ownership/fields/path.ts";

const BUILT_IN = CATALOGUE.flatMap(({ ownership }) => ownership?.autoscalers ?? []);

/** The catalogue's autoscalers and the configured ones, which replace those of the same kind. */
export function autoscalerEntries(
  configured?: readonly AutoscalerEntry[],
): readonly AutoscalerEntry[] {
  return configured === undefined ? BUILT_IN : withBuiltIn(configured);
}

const withBuiltIn = memoize((configured: readonly AutoscalerEntry[]) => [
  ...configured,
  ...BUILT_IN.filter(({ kind }) => !configured.some((each) => each.kind === kind)),
]);

/** What one autoscaler asks for, and the entry that explains it. */
export interface ScalingPolicies {
  readonly entry: AutoscalerEntry;
  readonly targetName: string;
  readonly policies: readonly Json[];
}

export function readPolicies(autoscaler: JsonObject, entry: AutoscalerEntry): ScalingPolicies {
  return {
    entry,
    targetName: textAt(read(autoscaler, entry.targetName)) ?? "",
    policies:
      entry.policies === undefined ? [autoscaler] : listAt(read(autoscaler, entry.policies)),
  };
}

/** @param targets The target in Git and in the cluster, which may still run items that Git has dropped. */
export function findGovernedPaths(
  { entry, policies }: ScalingPolicies,
  targets: readonly JsonObject[],
): readonly string[] {
  const paths = targets
    .flatMap((target) => itemsOf(target, entry))
    .flatMap(({ item, prefix }) =>
      policies
        .filter((policy) => governs(policy, item, entry))
        .flatMap((policy) => governedFields(policy, entry).map((path) => `${prefix}${path}`)),
    );
  return [...new Set(paths)];
}

function itemsOf(
  target: JsonObject,
  { items }: AutoscalerEntry,
): readonly { readonly item: Json; readonly prefix: string }[] {
  if (items === undefined) return [{ item: target, prefix: "" }];
  const steps = items.split(".");
  return listAt(target, ...steps).map((item) => ({
    item,
    prefix: `/${steps.join("/")}${formatPath([namedItem(textAt(item, "name") ?? "")])}`,
  }));
}

/** An item without the field matches every policy, because assuming that it is scaled cannot remove replicas. */
function governs(policy: Json, item: Json, { match }: AutoscalerEntry): boolean {
  if (match === undefined) return true;
  const value = match.item.map((field) => read(item, field)).find((each) => each !== undefined);
  return value === undefined || setText(value) === setText(read(policy, match.policy));
}

function setText(value: Json | undefined): string {
  const names = typeof value === "string" ? value.split(",") : textsAt(value);
  return canonicalText(names.map((name) => name.trim()).toSorted());
}

function governedFields(policy: Json, { fields }: AutoscalerEntry): readonly string[] {
  return fields.flatMap(({ paths, when }) => {
    const condition = compileExpression(when);
    return condition === undefined || evaluateExpression(condition, policy) === "true" ? paths : [];
  });
}

function read(value: Json, field: string): Json | undefined {
  return fieldAt(value, compilePath(field));
}
