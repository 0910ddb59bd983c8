import { isJsonList, isJsonObject, type Json, textAt, valueAt } from "../model/object/json.ts";
import type { Drift } from "./drift.ts";
import { parsePath } from "./ownership/fields/path.ts";
import { valueIn } from "./ownership/fields/resolution.ts";

/**
 * Whether a drift gives a literal value to a variable that the manifest reads from a Secret. That
 * value is a secret, whatever the variable's name.
 */
export function replacesSecretReference(
  manifest: Json,
  { path: pointer, live }: Pick<Drift, "path" | "live">,
): boolean {
  const path = parsePath(pointer);
  if (path === undefined || live === undefined) return false;
  return pointer.endsWith("/value")
    ? readsSecret(valueIn(manifest, path.slice(0, -1)))
    : hasReplacement(valueIn(manifest, path), live);
}

function readsSecret(variable: Json | undefined): boolean {
  return valueAt(variable, "valueFrom", "secretKeyRef") !== undefined;
}

/** Searches inside a value, because the lists of a custom resource often drift as a whole. */
function hasReplacement(declared: Json | undefined, live: Json): boolean {
  if (isJsonList(declared) && isJsonList(live)) {
    return live.some((item) =>
      declared.some(
        (each) => textAt(each, "name") === textAt(item, "name") && hasReplacement(each, item),
      ),
    );
  }
  if (!isJsonObject(declared) || !isJsonObject(live)) return false;
  if (readsSecret(declared)) return live["value"] !== undefined;
  return Object.entries(live).some(([key, member]) =>
    hasReplacement(valueAt(declared, key), member),
  );
}
