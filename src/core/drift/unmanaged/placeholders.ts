import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { leavesOf } from "../ownership/fields/field-set.ts";
import { readManagerEntries } from "../ownership/fields/manager-entry.ts";
import { formatPath } from "../ownership/fields/path.ts";
import { matchesPattern } from "../ownership/fields/pattern.ts";
import { valueIn } from "../ownership/fields/resolution.ts";
import { mayInferAllowance, type OwnershipRules } from "../ownership/rules/allow-rules.ts";
import {
  declaresNoData,
  isBlankBase64,
  readDataWriters,
} from "../ownership/rules/controller-fields.ts";
import { CA_BUNDLE_PATHS } from "../ownership/rules/preserved-paths.ts";
import { controllerPath, type UnmanagedPath } from "./unmanaged-path.ts";

export interface DesiredAndLive {
  /** The desired object. */
  readonly body: JsonObject;
  readonly live: JsonObject | undefined;
  /**
   * The field managers that wrote the Secret's data before Git set any. Defaults to those in the live
   * object's `filled-by` annotation.
   */
  readonly dataWriters?: readonly string[];
}

/**
 * Finds blank values in Git that a program has filled in the cluster: CA bundles, and the keys of a
 * Secret without data in Git. Once Git sets some data, only keys filled by `dataWriters` count.
 */
export function findFilledPlaceholders(
  { body, live, dataWriters = readDataWriters(live) }: DesiredAndLive,
  rules: OwnershipRules | undefined,
): readonly UnmanagedPath[] {
  const kind = kindKey(idOf(body));
  const wasFilledBeforeGitSetData =
    kind === "Secret" && dataWriters.length > 0 && !declaresNoData(body);
  const pattern =
    wasFilledBeforeGitSetData || declaresNoData(body) ? "/data/*" : CA_BUNDLE_PATHS.get(kind);
  if (pattern === undefined || live === undefined || rules === undefined) return [];
  const entries = readManagerEntries(live).entries.filter(
    ({ manager }) => !wasFilledBeforeGitSetData || dataWriters.includes(manager),
  );
  return entries.flatMap((entry) =>
    leavesOf(entry.fields).flatMap((leaf): readonly UnmanagedPath[] => {
      const path = formatPath(leaf);
      if (!matchesPattern(pattern, path) || !mayInferAllowance(entry, path, rules)) return [];
      const gitValue = valueIn(body, leaf);
      if (gitValue === undefined || !isBlankBase64(gitValue)) return [];
      return [{ ...controllerPath(path, "a program"), isPlaceholder: true }];
    }),
  );
}

/**
 * The annotations that request a CA bundle from cert-manager's injector. Many charts also set a
 * placeholder bundle, and reverting to it would make the webhook unreachable.
 * @see https://cert-manager.io/docs/concepts/ca-injector/
 */
const INJECT_ANNOTATIONS: readonly string[] = [
  "cert-manager.io/inject-apiserver-ca",
  "cert-manager.io/inject-ca-from",
  "cert-manager.io/inject-ca-from-secret",
];

/** The path that the CA injector sets, if the manifest requests injection. */
export function findInjectedCaPaths(id: ObjectId, body: JsonObject): readonly UnmanagedPath[] {
  const path = CA_BUNDLE_PATHS.get(kindKey(id));
  if (
    path === undefined ||
    INJECT_ANNOTATIONS.every((key) => annotationOf(body, key) === undefined)
  ) {
    return [];
  }
  return [{ ...controllerPath(path, "the CA injector of cert-manager"), kind: "pattern" }];
}
