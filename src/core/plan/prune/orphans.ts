import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { annotationOf, refOf, uidOf } from "../../model/object/live-object.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import {
  findEarlierManifest,
  joinQueried,
  type PlanContext,
  type Queried,
  selectOrphan,
  withoutQueries,
} from "../context/plan-context.ts";
import {
  type ChosenMode,
  chooseMode,
  type ModeRules,
  modeInManifest,
  originText,
} from "../model/mode.ts";
import type { KeepReason } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { findKeepReason } from "../policy/keep.ts";
import type { Orphan } from "./dependents.ts";
import { explainKeptByClosing, keepPasswords } from "./removal.ts";
import { keepRollbackData } from "./rollback.ts";
import { explainHandover } from "./secret-successors.ts";

/** The members of the stack that Git no longer has, each with the reason to keep it, if there is one. */
export function findOrphans(context: PlanContext): Queried<readonly Orphan[]> {
  const orphanCandidates = [...context.select(selectOrphan)];
  if (orphanCandidates.length === 0) return withoutQueries([]);
  const uidsInGit = context.snapshot.memos.call(toSet, context.select(selectUidInGit));
  const stackHold = explainStackHold(context.snapshot);
  const found = orphanCandidates.flatMap(([key, object]): Queried<readonly Orphan[]>[] => {
    // Git has the same object under another API group.
    if (uidsInGit.has(uidOf(object))) return [];
    const orphan = { key, ref: refOf(object), object };
    const protection = findKeepReason(object, context.snapshot) ?? explainUnproven(orphan, context);
    const { value: keepReason = stackHold, queries } =
      protection === undefined
        ? explainKeptUnprotected(orphan, context)
        : withoutQueries(protection);
    if (keepReason !== undefined) return [{ value: [{ ...orphan, keepReason }], queries }];
    const handover = explainHandover(orphan, context);
    return [{ value: [{ ...orphan, keepReason: handover.value }], queries: handover.queries }];
  });
  const { value: orphans, queries } = joinQueried(found);
  return { value: keepRollbackData(keepPasswords(orphans, context), context), queries };
}

function explainKeptUnprotected(
  orphan: Omit<Orphan, "keepReason">,
  context: PlanContext,
): Queried<KeepReason | undefined> {
  const byClosing = explainKeptByClosing(orphan, context.snapshot);
  return byClosing.value === undefined ? explainKeptByMode(orphan, context) : byClosing;
}

function explainUnproven(
  { key, object }: Omit<Orphan, "keepReason">,
  { snapshot }: PlanContext,
): KeepReason | undefined {
  if (snapshot.unprovenOrphans?.has(key) !== true) return undefined;
  const commit = annotationOf(object, CONTROL_KEYS.revision)?.slice(0, 10) ?? "";
  const reason = `it may be a copy: its commit ${commit} cannot be read from the repository`;
  return { reason, keptAs: "held" };
}

/** Why the stack prunes nothing for now. */
function explainStackHold({ awaitsPrune, rules }: Snapshot): KeepReason | undefined {
  const request = `a manual Application deletes it only with: lockstep sync --stack ${rules.name} --prune`;
  const reason = rules.modeOverride?.reason ?? (awaitsPrune === true ? request : undefined);
  return reason === undefined ? undefined : { reason, keptAs: "held" };
}

function selectUidInGit(key: ObjectKey, { states }: PlanContext): string | undefined {
  const live = states.get(key)?.live;
  return live && uidOf(live);
}

function toSet(uids: ReadonlyMap<ObjectKey, string>): ReadonlySet<string> {
  return new Set(uids.values());
}

/**
 * Why the orphan's mode forbids pruning; `undefined` in mode `enforce`. The orphan's manifest is
 * gone from Git, so its mode annotation comes from the `ObjectHistory`. If that has no record, both
 * the configured mode and the mode at the last applied commit must be `enforce`.
 */
function explainKeptByMode(
  orphan: Omit<Orphan, "keepReason">,
  context: PlanContext,
): Queried<KeepReason | undefined> {
  const { history } = context.snapshot;
  const rules = configuredModesOf(context);
  const recordedMode = history.get(orphan.key)?.ownMode;
  const mode = chooseMode(orphan.ref.id, recordedMode === "none" ? undefined : recordedMode, rules);
  const isSettled = recordedMode !== undefined || mode.mode !== "enforce";
  return isSettled
    ? withoutQueries(explainMode(mode))
    : explainModeAtAppliedCommit(orphan, context);
}

function explainModeAtAppliedCommit(
  { ref, object }: Omit<Orphan, "keepReason">,
  context: PlanContext,
): Queried<KeepReason | undefined> {
  const commit = annotationOf(object, CONTROL_KEYS.revision);
  if (commit === undefined) return withoutQueries(undefined);
  const { value: manifest, queries } = findEarlierManifest(ref, commit, context);
  if (manifest === undefined || manifest === "unreachable") {
    const reason = `its mode at commit ${commit.slice(0, 10)} cannot be read from the repository`;
    return { value: { reason, keptAs: "held" }, queries };
  }
  // `lost`: the commit is gone or lacks the object.
  if (manifest === "lost") return withoutQueries(undefined);
  return withoutQueries(
    explainMode(chooseMode(ref.id, modeInManifest(manifest.body), configuredModesOf(context))),
  );
}

/** The configured modes, even while Flux or Argo CD limits the stack to observing. */
function configuredModesOf({ snapshot: { rules } }: PlanContext): ModeRules {
  return rules.modeOverride?.configuredModes ?? rules;
}

function explainMode(chosen: ChosenMode): KeepReason | undefined {
  if (chosen.mode === "enforce") return undefined;
  return { reason: `mode ${chosen.mode}${originText(chosen)} disables pruning` };
}

/** Selects the applied objects that cannot be read, with the reason. */
export function selectUnreadable(
  key: ObjectKey,
  { states, snapshot }: PlanContext,
): string | undefined {
  const observation = snapshot.observations.get(key);
  if (observation?.kind !== "unreadable") return undefined;
  const wasApplied = snapshot.members.has(key) || (states.get(key)?.history.uid ?? "") !== "";
  return wasApplied ? observation.reason : undefined;
}
