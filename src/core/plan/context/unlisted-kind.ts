import { type Blocker, requirementOf } from "../../rollout/verdict.ts";
import type { UnlistedKind } from "../model/snapshot.ts";

/**
 * The origin of a blocker for a kind that cannot be listed. The blocker's target has the name `*`.
 */
const UNLISTED_KIND_ORIGIN = "structure:dependents";

/**
 * The blocker that holds an object's downgrade to `version` while a kind cannot be listed, because
 * objects of that kind may depend on it.
 */
export function unlistedKindBlocker(failure: UnlistedKind, version: string | undefined): Blocker {
  const { group, kind, reason, isForbidden } = failure;
  const requirement = requirementOf(version);
  const help = isForbidden
    ? "; grant the agent get, list and watch on this kind in all namespaces"
    : "; will retry";
  return {
    to: { group, kind, namespace: "", name: "*" },
    gate: "lockstep",
    origin: UNLISTED_KIND_ORIGIN,
    reason: "Unreadable",
    ...requirement,
    have: `its objects cannot be listed (${reason}), so a dependent may still run a version above ${requirement.want}${help}`,
    ...(isForbidden && { denied: true }),
  };
}

/** Whether the blocker is for a kind that cannot be listed. */
export function isUnlistedKindBlocker({ origin }: Pick<Blocker, "origin">): boolean {
  return origin === UNLISTED_KIND_ORIGIN;
}
