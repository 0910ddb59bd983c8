import type { Manifest } from "../../manifests/manifest.ts";
import { objectKey } from "../../model/object/object-id.ts";
import {
  coverageOf,
  HELD_KEYS_MAX,
  type StoredUpgradeHold,
} from "../../state/holds/upgrade-record.ts";
import { findRefused } from "../../state/migration/unfinished-work.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { hasUpgradeHold } from "../../state/status/status-predicates.ts";
import type { ObjectPlan, Plan } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { StepResult } from "../model/step-result.ts";

/** A pass on the revision whose changes the hold has released. */
export interface ReviewedPass {
  readonly plan: Plan;
  readonly results: ReadonlyMap<string, StepResult>;
  readonly status: StackStatus;
  readonly snapshot: Pick<Snapshot, "desired" | "listFailed">;
}

export function listHooks(manifests: readonly Manifest[]): readonly string[] {
  return manifests.flatMap(({ hook, id }) => (hook === undefined ? [] : objectKey(id)));
}

export function withReleased(hold: StoredUpgradeHold, keys: Iterable<string>): StoredUpgradeHold {
  const covers = coverageOf(hold);
  return { ...hold, released: [...hold.released, ...new Set([...keys].filter(covers))] };
}

/** Limits a hold to the objects that still differ. `undefined` if none does, and each child has its own hold. */
export function narrowHold(
  stored: StoredUpgradeHold,
  pass: ReviewedPass,
): StoredUpgradeHold | undefined {
  const { plan, snapshot, status } = pass;
  const hooks = new Set(listHooks(snapshot.desired.manifests));
  const unsettled = new Set(listUnsettled(plan, hooks));
  const refusedAgain = findRefused(status).intersection(new Set(stored.refused));
  const hold = {
    ...withReleased(stored, [...refusedAgain, ...listAwaited(stored, plan)]),
    differing: [...new Set([...stored.differing, ...listUnknown(plan)])]
      .filter((key) => unsettled.has(key) && !wasChanged(key, pass))
      .slice(0, HELD_KEYS_MAX),
    ...((status.children?.progressing ?? 0) === 0 && { busyChildren: "all" as const }),
  };
  const open = hold.only ? unsettled.intersection(new Set(hold.only)) : unsettled;
  // A failed list may hide orphans.
  if (snapshot.listFailed.size > 0 || open.size > HELD_KEYS_MAX) return hold;
  if (open.size + hold.differing.length === 0 && hold.busyChildren === "all") return undefined;
  // The content that makes a hook due includes the held objects.
  const only = open.union(hold.only ? hooks.intersection(new Set(hold.only)) : hooks);
  return { ...hold, only: [...only], released: hold.released.filter((key) => only.has(key)) };
}

function listUnsettled({ objects, orphans }: Plan, hooks: ReadonlySet<string>): readonly string[] {
  return [
    ...objects.filter(
      (each) =>
        hasUpgradeHold(each) ||
        !(each.isAppliedAsDeclared || each.phase === "Done" || hooks.has(keyOf(each))),
    ),
    ...orphans.filter(({ action, keptAs }) => action !== "keep" || keptAs === "held"),
  ].map(keyOf);
}

/** The held objects that do not exist yet, and that a released change waits for. */
function listAwaited(hold: StoredUpgradeHold, { objects }: Plan): readonly string[] {
  const covers = coverageOf(hold);
  const awaited = new Set<string>(
    objects.flatMap((each) =>
      covers(keyOf(each)) ? [] : each.blockers.map(({ to }) => objectKey(to)),
    ),
  );
  return objects
    .filter((each) => each.appliedRevision === "" && hasUpgradeHold(each))
    .map(keyOf)
    .filter((key) => awaited.has(key) && !hold.done.includes(key));
}

/** Without a stored revision, only the ownership of a field shows a difference, and an edit would hide that. */
function listUnknown({ objects }: Plan): readonly string[] {
  return objects
    .filter((each) => hasUpgradeHold(each) && each.pending?.live && !each.pending.applied)
    .filter(({ nextHistory }) => nextHistory.appliedDigest === undefined)
    .map(keyOf);
}

function wasChanged(key: string, { plan, results }: ReviewedPass): boolean {
  const { step } = plan.active.find((each) => keyOf(each) === key) ?? {};
  const isChange = step !== undefined && ["change", "create"].includes(step.why);
  return isChange && results.get(key)?.kind === "written";
}

function keyOf({ ref }: Pick<ObjectPlan, "ref">): string {
  return objectKey(ref.id);
}
