import type { JsonObject } from "../object/json.ts";
import { annotationOf, idOf } from "../object/live-object.ts";
import { kindKey, type ObjectId } from "../object/object-id.ts";
import { leavesOf } from "../ownership/fields/field-set.ts";
import { readManagerEntries } from "../ownership/fields/manager-entry.ts";
import { formatPath } from "../ownership/fields/path.ts";
import { matchesPattern } from "../ownership/fields/pattern.ts";
import { resolvePath } from "../ownership/fields/resolution.ts";
import { mayInfer, type OwnershipRules } from "../ownership/rules/allow-rules.ts";
import { givesNoData, isPlaceholder, readFillers } from "../ownership/rules/controller-fields.ts";
import { BUNDLES } from "../ownership/rules/never-touched.ts";
import type { ReleasedPath } from "./released-path.ts";

export interface FilledObject {
  /** As Git wants it. */
  readonly body: JsonObject;
  readonly live: JsonObject | undefined;
  /** The programs that filled it before Git gave it data. By default, those that the live object records. */
  readonly fillers?: readonly string[];
}

/** The CA bundles, and the keys of a Secret that has or had no data, that are blank in Git and that a program has filled. */
export function findFilledPlaceholders(
  { body, live, fillers = readFillers(live) }: FilledObject,
  rules: OwnershipRules | undefined,
): readonly ReleasedPath[] {
  const kind = kindKey(idOf(body));
  const isShared = kind === "Secret" && fillers.length > 0 && !givesNoData(body);
  const pattern = isShared || givesNoData(body) ? "/data/*" : BUNDLES.get(kind);
  if (pattern === undefined || live === undefined || rules === undefined) return [];
  const entries = readManagerEntries(live).entries.filter(
    ({ manager }) => !isShared || fillers.includes(manager),
  );
  return entries.flatMap((entry) =>
    leavesOf(entry.fields).flatMap((place): readonly ReleasedPath[] => {
      const path = formatPath(place);
      if (!matchesPattern(pattern, path) || !mayInfer(entry, path, rules)) return [];
      const wanted = resolvePath(body, place);
      if (wanted.kind === "missing" || !isPlaceholder(wanted.value)) return [];
      return [{ kind: "place", path, by: "controller", holder: "a program", isPlaceholder: true }];
    }),
  );
}

/**
 * Annotations by which a manifest asks the CA injector of cert-manager for a certificate. Many charts write a placeholder beside
 * them: taking the real one back would cut the API server off from the webhook.
 * @see https://cert-manager.io/docs/concepts/ca-injector/
 */
const ASKING: readonly string[] = [
  "cert-manager.io/inject-apiserver-ca",
  "cert-manager.io/inject-ca-from",
  "cert-manager.io/inject-ca-from-secret",
];

/** What the CA injector sets on an object that asks for it in Git. */
export function findInjectedPaths(id: ObjectId, body: JsonObject): readonly ReleasedPath[] {
  const path = BUNDLES.get(kindKey(id));
  if (path === undefined || ASKING.every((key) => annotationOf(body, key) === undefined)) {
    return [];
  }
  return [{ kind: "pattern", path, by: "controller", holder: "the CA injector of cert-manager" }];
}
