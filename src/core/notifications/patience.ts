import { RBAC_GROUP } from "../config/install/rbac.ts";
import { parseObjectId } from "../model/object/object-id.ts";
import { isMissingPermission } from "../report/messages/permissions.ts";
import type { BlockerStatus, ErrorStatus, StackStatus } from "../state/status/status-document.ts";
import { withoutReady } from "../state/status/status-predicates.ts";

// How long an obstacle that only a person can remove is borne before `blocked` is sent. Any other
// obstacle has until the progress deadline.

/** Long enough for a new role to take effect, and for the stacks of one commit to see each other. */
export const AT_ONCE_MS = 5_000;

/**
 * For what may be on its way already: the kubelet needs 90 seconds to deliver a rotated token, and another
 * stack of the commit may bind a tenant's account. A denied write is retried after 30 and 90 seconds.
 */
const DELIVERY_MS = 120_000;

/**
 * By the code of an error. A missing branch, tag or Secret is left out, because a promotion, a pipeline or
 * another stack may create it.
 */
const PATIENCE_MS: ReadonlyMap<string, number> = new Map([
  ["unauthorized", DELIVERY_MS],
  ["forbidden", DELIVERY_MS],
  ["unverified-commit", AT_ONCE_MS],
  ["damaged-state", AT_ONCE_MS],
  ["wrong-cluster", AT_ONCE_MS],
  ["cluster-too-old", AT_ONCE_MS],
  ["no-work-folder", AT_ONCE_MS],
  ["too-large", AT_ONCE_MS],
  ["unsupported", AT_ONCE_MS],
]);

/** @param rightsPatienceMs What `findRightsPatience` says of the stack. */
export function findErrorPatience(
  { code, message, tenant }: ErrorStatus,
  rightsPatienceMs: number | undefined,
): number | undefined {
  if (!isMissingPermission(message)) return PATIENCE_MS.get(code);
  return tenant === true && rightsPatienceMs !== undefined ? DELIVERY_MS : rightsPatienceMs;
}

export function findGatePatience({ confirm, reason }: BlockerStatus): number | undefined {
  const needsPerson = confirm !== undefined || reason === "VersionUnsatisfiable";
  return needsPerson ? AT_ONCE_MS : undefined;
}

/** For a missing right, which the commit may bring itself with a role, a binding or a Namespace. */
export function findRightsPatience({
  objects,
  refusals,
  revision,
}: StackStatus): number | undefined {
  const blockers = withoutReady(objects).flatMap((each) => each.blockers);
  // The planner holds a commit only if it cannot bring the right.
  if (blockers.some(({ reason }) => reason === "MissingRight")) return AT_ONCE_MS;
  const stoppedIds = new Set([
    ...refusals.map(({ id }) => id),
    ...blockers.flatMap(({ denied, to }) => (denied ? to : [])),
  ]);
  const grants = objects.filter(
    ({ id, mode, phase }) =>
      canBringRights(id) && mode !== "observe" && phase !== "Skipped" && !stoppedIds.has(id),
  );
  if (grants.some(({ phase }) => phase !== "Ready")) return undefined;
  return grants.some(({ appliedRevision }) => appliedRevision === revision)
    ? DELIVERY_MS
    : AT_ONCE_MS;
}

function canBringRights(id: string): boolean {
  const { group, kind } = parseObjectId(id) ?? {};
  return group === RBAC_GROUP || (group === "" && kind === "Namespace");
}
