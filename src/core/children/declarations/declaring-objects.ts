import type { StackConfig } from "../../config/agent-config.ts";
import type { ParsedManifest } from "../../manifests/manifest.ts";
import { isJsonList, isJsonObject, type Json, textAt } from "../../model/object/json.ts";

/** A reference to a YAML document. An empty namespace matches any. */
export interface DocumentRef {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** Keys whose contents are not searched for references: a `kind` and `name` there do not name an input. */
const UNRELATED_KEYS: ReadonlySet<string> = new Set([
  "dependsOn",
  "healthChecks",
  "ignore",
  "ignoreDifferences",
  "patches",
  "postRenderers",
  "values",
  "valuesObject",
]);

export function declarationRefOf({ name, parent }: StackConfig): DocumentRef {
  return parent?.tool?.id ?? { kind: "Stack", namespace: "", name };
}

/**
 * Finds the documents that `refs` name and, recursively, their inputs, such as a HelmRelease's
 * source and the ConfigMaps with its values. `missing` lists the references that match none of
 * `documents`. Their targets may be in another stack.
 */
export function findDeclaringDocuments(
  refs: readonly DocumentRef[],
  documents: readonly ParsedManifest[],
): { readonly found: readonly ParsedManifest[]; readonly missing: readonly DocumentRef[] } {
  const found = new Set<ParsedManifest>();
  const missing: DocumentRef[] = [];
  const unvisitedRefs = [...refs];
  for (let ref = unvisitedRefs.pop(); ref !== undefined; ref = unvisitedRefs.pop()) {
    const matches = documents.filter(matcherOf(ref));
    if (matches.length === 0) missing.push(ref);
    for (const each of matches.filter((match) => !found.has(match))) {
      found.add(each);
      unvisitedRefs.push(...findRefs(each.body["spec"] ?? null, each.id.namespace));
    }
  }
  return { found: [...found], missing };
}

function matcherOf({ kind, namespace, name }: DocumentRef): (each: ParsedManifest) => boolean {
  return ({ id }) =>
    id.kind === kind &&
    id.name === name &&
    (id.namespace === namespace || id.namespace === "" || namespace === "");
}

function findRefs(value: Json, namespace: string): readonly DocumentRef[] {
  if (isJsonList(value)) return value.flatMap((each) => findRefs(each, namespace));
  if (!isJsonObject(value)) return [];
  const [kind, name] = [textAt(value, "kind"), textAt(value, "name")];
  if (kind !== undefined && name !== undefined) {
    return [{ kind, name, namespace: textAt(value, "namespace") ?? namespace }];
  }
  return Object.entries(value).flatMap(([key, each]) =>
    UNRELATED_KEYS.has(key) ? [] : findRefs(each, namespace),
  );
}
