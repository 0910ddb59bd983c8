// The settings that a Flux repository needs for what its cluster has, or does, outside Git.

import type { StackTree } from "../children/tree.ts";
import { FLUX_SYSTEM, GROUPS } from "../compat/flux/names.ts";
import { clampPath } from "../compat/flux/sources.ts";
import { describeToolObject, type ToolObject } from "../compat/tool.ts";
import { CONFIGURABLE_SOURCE_KINDS } from "../config/schema/children.ts";
import { entryOf } from "../config/values/entries.ts";
import { ancestorsOf, type TreeEntry } from "../manifests/files/source-tree.ts";
import { setField } from "../manifests/inputs/generated/generated-fields.ts";
import { type Json, type JsonObject, objectAt, textAt } from "../model/object/json.ts";
import { labelOf } from "../model/object/live-object.ts";
import type { ObjectId } from "../model/object/object-id.ts";

/** A Flux source that objects name, and that no stack declares. */
interface MissingSource {
  readonly id: ObjectId;
  /** The folders that those objects read from it. */
  readonly paths: readonly string[];
}

/** A key of the stack's settings, with a warning that says why it is set. */
export interface Addition {
  readonly path: readonly string[];
  readonly value: Json;
  readonly warning: string;
}

export const UNSET_VARIABLES: Addition = {
  path: ["children", "allowUnsetVariables"],
  value: true,
  warning:
    "children.allowUnsetVariables is set, because a manifest has a variable without a value: it is then empty, as before kustomize-controller 1.9",
};

export function withAdditions(settings: JsonObject, additions: readonly Addition[]): JsonObject {
  return additions.reduce((result, { path, value }) => setField(result, path, value), settings);
}

export function findMissingSources({
  children,
  stacks,
  toolObjects,
}: StackTree): readonly MissingSource[] {
  const uses = stacks.flatMap((stack) =>
    (children.get(stack.name)?.declarations ?? [])
      .flatMap(({ object }) => (object && !object.problems ? readSourceUse(object) : []))
      .filter(({ id }) => toolObjects?.find(id, stack).length === 0),
  );
  return [...Map.groupBy(uses, ({ id }) => entryOf(id)).values()].flatMap((group) =>
    group.slice(0, 1).map(({ id }) => ({ id, paths: group.flatMap(({ paths }) => paths) })),
  );
}

function readSourceUse({ body, id: referrer }: ToolObject): readonly MissingSource[] {
  const spec = objectAt(body, "spec", "chart", "spec") ?? objectAt(body, "spec");
  const reference = objectAt(spec, "sourceRef") ?? objectAt(spec, "chartRef");
  const [kind = "", name = ""] = ["kind", "name"].map((key) => textAt(reference, key));
  const namespace = textAt(reference, "namespace") || referrer.namespace;
  const isImplicit = name === FLUX_SYSTEM && namespace === FLUX_SYSTEM && kind !== "HelmRepository";
  if (!CONFIGURABLE_SOURCE_KINDS.includes(kind) || name === "" || isImplicit) return [];
  const path = clampPath(textAt(spec, "path") ?? textAt(spec, "chart") ?? ".");
  return [{ id: { group: GROUPS.source, kind, namespace, name }, paths: [path] }];
}

/**
 * Copies a missing source from the cluster. Without a live one, a GitRepository is taken to be the
 * stack's own if that has at least half of its paths.
 */
export function chooseSourceEntry(
  { id, paths }: MissingSource,
  live: JsonObject | undefined,
  tree: StackTree,
  entries: readonly TreeEntry[],
): Addition | undefined {
  const path = ["children", "sources", entryOf(id)];
  const subject = `${describeToolObject(id)} is not in Git`;
  if (live !== undefined) {
    const value = copySource(live);
    if (value === undefined || isAppliedByUnreadStack(live, tree)) return undefined;
    const warning = `${subject}, so children.sources has a copy of the cluster's`;
    return { path, value, warning };
  }
  const existing = new Set(entries.flatMap((each) => ancestorsOf(each.path)));
  const folders = paths.filter((each) => each !== ".");
  const count = folders.filter((each) => existing.has(each)).length;
  if (id.kind !== "GitRepository" || count === 0 || count < folders.length / 2) return undefined;
  const warning = `${subject}; it is taken to be the stack's own repository and ref, which has its paths; if it is not, correct children.sources`;
  return { path, value: {}, warning };
}

/** A live source as an entry of `children.sources`; `undefined` if its URL has a password. */
export function copySource(live: JsonObject): JsonObject | undefined {
  const { interval: _, timeout: __, suspend, ...spec } = objectAt(live, "spec") ?? {};
  if (/^[^/]*\/\/[^/]*:[^/]*@/.test(textAt(spec, "url") ?? "")) return undefined;
  return suspend === true ? { ...spec, suspend } : spec;
}

/** Git probably has such a source after all, and a copy would hide its later changes. */
function isAppliedByUnreadStack(live: JsonObject, { children, stacks }: StackTree): boolean {
  return stacks.some(({ name, parent }) => {
    const id = parent?.invalid === undefined ? parent?.tool?.id : undefined;
    return (
      id !== undefined &&
      !children.has(name) &&
      labelOf(live, `${id.group}/name`) === id.name &&
      labelOf(live, `${id.group}/namespace`) === id.namespace
    );
  });
}
