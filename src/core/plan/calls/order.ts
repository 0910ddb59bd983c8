import type { PodChange } from "../../state/status/pod-change.ts";

/** Whether the caller's change waits for the callee's. */
export function waitsForCallee(caller: PodChange, callee: PodChange): boolean {
  return isSameRelease(caller, callee) && !isRevert(caller, callee);
}

/** Whether the callee's change waits for the caller's. A caller that is stuck may need the callee to go first. */
export function waitsForCaller(callee: PodChange, caller: PodChange): boolean {
  return isSameRelease(callee, caller) && isRevert(caller, callee) && !caller.isStuck;
}

/** A change waits only for one that came with it or since, so an earlier release never holds a later one. */
function isSameRelease(held: PodChange, { last }: PodChange): boolean {
  return !held.isApplied && (last.commit === held.first.commit || last.atMs >= held.first.atMs);
}

function isRevert(...changes: readonly PodChange[]): boolean {
  const directions = new Set(changes.map(({ direction }) => direction));
  return directions.has("back") && !directions.has("forward");
}
