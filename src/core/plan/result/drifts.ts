import { showText } from "../../base/masking.ts";
import { isLastApplied } from "../../documents/drift-entries.ts";
import { showPath } from "../../documents/redaction.ts";
import type { FoundDrift } from "../../drift/context.ts";
import type { Drift, DriftAction } from "../../drift/drift.ts";
import { type LeftPlaces, type ListedFight, listFights } from "../../drift/fights/summary.ts";
import { isOwnAnnotation } from "../../drift/own-annotations.ts";
import { explainFight } from "../../messages/drift.ts";
import { isJsonEqual, type Json, type JsonObject } from "../../object/json.ts";
import { valueIn } from "../../ownership/fields/resolution.ts";
import { isPersonLike } from "../../ownership/rules/field-managers.ts";
import { isLeftAlone } from "../desired/live-match.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { isToRevert } from "../drift/detection.ts";
import { missingDrift, nameDrift } from "../drift/fights.ts";
import { findLeftPlaces } from "../drift/revert.ts";
import { LOST_RACES_MAX, type Look, type ObjectMemory } from "../model/look.ts";
import {
  type Condition,
  earliest,
  isBeside,
  type PlannedDrift,
  type WriteStep,
} from "../model/plan.ts";
import { isInScope } from "../policy/revert-request.ts";
import type { Decision } from "./decision.ts";
import { rollsPods } from "./pod-replacement.ts";

/** The drifts of one object, each with what becomes of it when the decision's step succeeds. */
export function planDrifts(item: ObjectCase, decision: Decision): readonly PlannedDrift[] {
  if (item.mode.mode === "off") return [];
  const found = withRolling(
    item,
    decision.step,
    decision.drift.found
      .filter((each) => !isAdopted(each, decision, item) && !isFormerEditor(each.drift))
      .filter((each) => !isLeftByClientSideApply(each.drift))
      .filter((each) => !isOwnAnnotation(each.drift))
      .map((each) => againstGit(each, item))
      .map((each) => plannedDrift(nameDrift(each, item), actionOf(each, decision, item), item)),
  );
  const stays = [...(decision.step?.stays ?? []), ...decision.drift.ignored].map((drift) => ({
    drift,
    action: "ignored" as const,
  }));
  // What could not be read is not gone.
  const isGone = item.sighting?.kind === "absent";
  const isOver = item.ended !== undefined;
  if (!isGone || isOver || item.lastApplied.kind === "none") return [...found, ...stays];
  const missing = missingDrift(item.manifest.id);
  return [plannedDrift(missing, actionOfMissing(decision, item), item), ...found];
}

/**
 * Whoever set a value before Git adopted it keeps co-owning the field, which is not drift. A tool that applies the same
 * fields is still reported. Either way, the field is taken over when Git drops it.
 */
function isFormerEditor({ class: kind, operation, manager }: Drift): boolean {
  return kind === "coowned" && (operation === "Update" || isPersonLike(manager, []));
}

/** The write removes kubectl's annotation and takes its fields over. Neither is a difference from Git. */
function isLeftByClientSideApply({ class: kind, manager, path }: Drift): boolean {
  return isLastApplied(path) || (kind === "legacy" && manager === "kubectl-client-side-apply");
}

/**
 * Git says the live value by now: nothing is taken back. Only where the commit that says it is applied, or nothing would be: an
 * object that is held keeps what was last applied.
 */
function isAdopted(
  { drift, place, concerns }: FoundDrift,
  { step }: Decision,
  item: ObjectCase,
): boolean {
  if (concerns !== "value") return false;
  const applied = step?.why === "change" ? step.intent : undefined;
  const git = gitOfLeft(item) ?? applied;
  return git !== undefined && isJsonEqual(valueIn(git, place), drift.live);
}

/**
 * Of what nobody writes the last applied intent may be long past: what Git says by now is what the cluster differs from, and what
 * an answer in Git would change.
 */
function againstGit(found: FoundDrift, item: ObjectCase): FoundDrift {
  const git = gitOfLeft(item);
  if (found.concerns !== "value" || git === undefined) return found;
  const { drift, place } = found;
  const desired = valueIn(git, place);
  if (isJsonEqual(desired, drift.desired)) return found;
  return { ...found, drift: { ...drift, desired, class: classOf(desired, drift.live) } };
}

/** The current manifest, if drift is described against it: the object is not written, or its last applied state is unknown. */
function gitOfLeft(item: ObjectCase): JsonObject | undefined {
  if (item.lastApplied.kind === "lost") return item.wanted.body;
  return isLeftAlone(item) && item.isPending ? item.manifest.body : undefined;
}

function classOf(desired: Json | undefined, live: Json | undefined): Drift["class"] {
  if (live === undefined) return "removed";
  return desired === undefined ? "added" : "changed";
}

/** What else is taken back may decide whether pods are replaced: that a Deployment is paused, for one. */
function withRolling(
  { live }: ObjectCase,
  step: WriteStep | undefined,
  drifts: readonly PlannedDrift[],
): readonly PlannedDrift[] {
  if (live === undefined) return drifts;
  const reverted = drifts.filter(({ action }) => action === "reverted");
  const takenBack = reverted.map(({ drift }) => drift.path);
  const write = { live, intent: step?.intent, takenBack };
  return drifts.map((each) =>
    each.action === "reverted" && rollsPods(each.drift, write)
      ? { ...each, rollsPods: true }
      : each,
  );
}

/** What is only looked at says which mode it is that leaves it. */
function plannedDrift(drift: Drift, action: DriftAction, item: ObjectCase): PlannedDrift {
  const { mode } = item.mode;
  const isLeft = action === "observed" && (mode === "observe" || mode === "create-only");
  return isLeft ? { drift, action, mode } : { drift, action };
}

/** `create-only` makes again what is gone. */
function actionOfMissing(decision: Decision, item: ObjectCase): DriftAction {
  if (decision.isSkipped) return "skipped";
  if (item.mode.mode === "observe") return "observed";
  if (isContested(decision, "")) return "contested";
  return decision.step === undefined && !decision.waitsForLook ? "open" : "reverted";
}

function actionOf(found: FoundDrift, decision: Decision, item: ObjectCase): DriftAction {
  if (decision.isSkipped) return "skipped";
  if (isToRevert(found) && isContested(decision, found.drift.path)) return "contested";
  if (isTakenBack(found, decision)) return "reverted";
  if (item.mode.mode !== "enforce") return "observed";
  return isToRevert(found) ? "open" : "observed";
}

function isContested({ fight }: Decision, path: string): boolean {
  return fight?.time.contested.has(path) === true;
}

function isTakenBack(found: FoundDrift, { step, scope }: Decision): boolean {
  if (step === undefined || isBeside(step) || !isInScope(found, scope)) return false;
  return isToRevert(found) || found.moves.length > 0;
}

/** What the fights for one object mean for its plan. */
interface FightDescription {
  readonly conditions: readonly Condition[];
  /** When time alone changes something. */
  readonly lookAgainAtMs: number | undefined;
  readonly learned: ObjectMemory["fights"];
  /** What of it nobody takes back any more. */
  readonly left: LeftPlaces;
}

/**
 * Whether somebody fights for the object. Once a budget is spent the warning stays until it was quiet for a window: it does not
 * matter whether this very look finds the place taken.
 */
export function describeFight(item: ObjectCase, decision: Decision, look: Look): FightDescription {
  const { memory } = item;
  const { rules, nowMs } = look;
  const learned = decision.fight?.fights ?? memory.fights;
  const left = findLeftPlaces(item, learned, look);
  const listed = listFights(learned, { rules: rules.fights, nowMs, left });
  const contested = listed.filter((each) => each.isContested);
  const isWaiting = decision.step === undefined && decision.fight?.isHeldOff === true;
  const revertAtMs = isWaiting ? decision.fight.time.atMs : undefined;
  const messages = [...fightMessage(contested), ...raceMessage(memory)];
  return {
    conditions: messages.length === 0 ? [] : [{ type: "Contested", message: messages.join("; ") }],
    lookAgainAtMs: earliest([revertAtMs, ...contested.map(({ endsMs }) => endsMs)]),
    learned,
    left,
  };
}

function fightMessage(contested: readonly ListedFight[]): readonly string[] {
  const [first, ...others] = contested;
  if (first === undefined) return [];
  const { path, managers, count, isStopped, state } = first;
  const told = explainFight({
    path: showPath(path),
    managers: managers.map(showText),
    count,
    contested: first.isContested,
    stopped: isStopped,
    state,
  });
  return [others.length === 0 ? told : `${told}; and ${others.length} more fields`];
}

/** Nothing that is done helps, because somebody always writes between our look and our write. */
function raceMessage({ lostRaces }: ObjectMemory): readonly string[] {
  if (lostRaces < LOST_RACES_MAX) return [];
  return ["another client updates it faster than Lockstep can revert; retrying"];
}
