import type { Manifest } from "../../manifests/manifest.ts";
import type { Snapshot, StackRules } from "../model/snapshot.ts";
import type { Owner } from "../policy/owner.ts";

/**
 * The rules with the labels of a child's former name, if the object is still to move from there. Its
 * last applied state has those labels, so that drift is reverted while the move is held.
 */
export function findFormerRules(
  manifest: Manifest,
  owner: Owner,
  { memos, otherStacks, rules }: Snapshot,
): StackRules | undefined {
  if (owner.kind !== "other" || !isRevertibleInMove(manifest)) return undefined;
  const former = otherStacks.all().find(({ applySetId }) => applySetId === owner.partOf);
  if (former?.isFormerName !== true || former.isSuspended === true) return undefined;
  return memos.call(withIdentity, rules, former.name, former.applySetId);
}

/** Only a member's applied manifest gets its live generated values, and hooks move by their own rules. */
export function isRevertibleInMove({ hook, rendering }: Manifest): boolean {
  return hook === undefined && (rendering?.generated.length ?? 0) === 0;
}

function withIdentity(rules: StackRules, name: string, applySetId: string): StackRules {
  return { ...rules, name, applySetId };
}
