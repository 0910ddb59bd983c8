import type { FoundDrift } from "../../drift/analysis.ts";
import { classOf } from "../../drift/changes.ts";
import { WITHOUT_GIT } from "../../drift/disclosure/rule.ts";
import { type Drift, type DriftAction, HOOK_PAUSE_RULE, HOTFIX_RULE } from "../../drift/drift.ts";
import { type ListedFight, listFights, type UnenforcedPaths } from "../../drift/fights/summary.ts";
import { findUser, readLastEdit } from "../../drift/last-edit.ts";
import { isOwnAnnotation } from "../../drift/own-annotations.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { RELEASE_MARKER_MANAGER } from "../../drift/ownership/release.ts";
import { isPersonLike } from "../../drift/ownership/rules/field-managers.ts";
import { findUnmanaged } from "../../drift/unmanaged/unmanaged-path.ts";
import { attributeFromWatch } from "../../drift/watched-edits.ts";
import { maskedName } from "../../model/base/masking.ts";
import { once } from "../../model/base/memoize.ts";
import { redactPath } from "../../model/masking/redaction.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import { isLastAppliedAnnotationPath } from "../../state/status/drift-entries.ts";
import { explainFight } from "../../state/wording/fights.ts";
import { revertRollsPods } from "../apply/pod-replacement.ts";
import { isLiveAsRendered, isObservedOrSkipped } from "../desired/live-match.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { isToolManager } from "../desired/tool-content.ts";
import { needsRevert } from "../drift/detection.ts";
import { attributeDrift, missingDrift } from "../drift/fights.ts";
import { findUnenforcedPaths, isPaused, leavesDrift } from "../drift/revert.ts";
import { NO_SELF_HEAL } from "../model/mode.ts";
import {
  type Condition,
  earliest,
  isBookkeeping,
  type PlannedDrift,
  type WriteStep,
} from "../model/plan.ts";
import { CONFLICTS_MAX, type ObjectHistory, type Snapshot } from "../model/snapshot.ts";
import { isInRevertScope } from "../policy/revert-request.ts";
import type { Sharing } from "../policy/shared-namespace.ts";
import type { Decision } from "./decision.ts";

/** The drifts of one object, each with what happens to it if the step succeeds. */
export function planDrifts(item: ObjectState, decision: Decision): readonly PlannedDrift[] {
  if (item.mode.mode === "off") return [];
  const { kept: hotfixEdits, ended: endedHotfixEdits } = decision.hotfix;
  // The mark may stay on an object that has no drift, so it is parsed only when needed.
  const lastEdit = once(() => item.live && readLastEdit(item.live, item.watchedEdits.ownManager));
  const found = markPodReplacements(
    item,
    decision.step,
    [...decision.drift.found, ...hotfixEdits]
      .filter((each) => !isAdopted(each, decision, item) && !isCoownedByEdit(each.drift))
      .filter((each) => !isLeftByClientSideApply(each.drift) && !isAwaitingTool(each, item))
      .filter((each) => !isOwnAnnotation(each.drift) && !isReleaseMarker(each, item))
      .map((each): PlannedDrift => {
        const comparedDrift = compareWithGit(each, item);
        const user = findUser(each, lastEdit());
        const drift = { ...attributeDrift(comparedDrift, item), ...(user && { user }) };
        if (hotfixEdits.includes(each)) return { drift, action: "hotfix" };
        const rule = endedHotfixEdits.includes(each) && { rule: HOTFIX_RULE };
        return plannedDrift({ ...drift, ...rule }, actionOf(comparedDrift, decision, item), item);
      }),
  );
  const leftInPlace = decision.drift.leftInPlace
    .filter((each) => !isAdopted(each, decision, item))
    .map((each): PlannedDrift => {
      const user = findUser(each, lastEdit());
      const drift = { ...attributeFromWatch(each.drift, item.watchedEdits), ...(user && { user }) };
      return { ...plannedDrift(drift, "observed", item), leftInPlace: true };
    });
  const ignored = [...(decision.step?.retainedFields ?? []), ...decision.drift.ignored];
  const ignoredDrifts = ignored.map((drift): PlannedDrift => ({ drift, action: "ignored" }));
  // An unreadable object does not count as deleted.
  const isAbsent = item.observation?.kind === "absent";
  const hasJobEnded = item.jobOutcome !== undefined;
  if (!isAbsent || hasJobEnded || item.lastApplied.kind === "none") {
    return [...found, ...leftInPlace, ...ignoredDrifts, ...planKeptEdit(item)];
  }
  const missing = missingDrift(item.manifest.id);
  return [plannedDrift(missing, actionOfMissing(decision, item), item), ...found];
}

/** The drift check does not find this difference, and only a person can end it. */
function planKeptEdit(item: ObjectState): readonly PlannedDrift[] {
  const edit = findKeptEdit(item);
  if (edit === undefined) return [];
  return [plannedDrift(edit.drift, item.skipStatus.skip ? "skipped" : "observed", item)];
}

/** The manual edit of a chart's CRD, unless a rule ignores it. */
export function findKeptEdit({ sharing, unmanaged }: ObjectState): Sharing["keptEdit"] {
  const edit = sharing?.keptEdit;
  if (edit === undefined || unmanaged.ignoresAllDrift === true) return undefined;
  return findUnmanaged(unmanaged.paths, edit.drift.path) === undefined ? edit : undefined;
}

/**
 * Whether the drift is only ownership shared with an `Update` or a person, as after a manual edit
 * is adopted into Git. Such drift is not reported, unlike ownership shared with a tool that applies
 * the same fields. In both cases Lockstep takes the field over when Git drops it.
 */
function isCoownedByEdit({ class: kind, operation, manager }: Drift): boolean {
  return kind === "coowned" && (operation === "Update" || isPersonLike(manager, []));
}

/**
 * Whether the drift is a leftover of a client-side `kubectl apply`: its annotation, or field
 * ownership that predates Lockstep (`legacy`). The write cleans up both, and neither is a
 * difference from Git.
 */
function isLeftByClientSideApply({ class: kind, manager, path }: Drift): boolean {
  return (
    isLastAppliedAnnotationPath(path) ||
    (kind === "legacy" && manager === "kubectl-client-side-apply")
  );
}

/**
 * Whether the value is what Flux or Argo CD applied from an earlier commit. The object's pending change
 * shows that difference.
 */
function isAwaitingTool({ category, drift }: FoundDrift, item: ObjectState): boolean {
  const isToolInCharge = item.lastApplied.kind === "none" || item.mode.mode === "observe";
  if (!item.isSharedWithTool || !isToolInCharge || !item.isPending) return false;
  return category === "value" && isToolManager(drift.manager) && !isLiveAsRendered(item);
}

/**
 * Whether the difference is the `managedFields` entry that marks an object as released. On an
 * object that is back in Git, that is not drift.
 */
function isReleaseMarker({ category, drift }: FoundDrift, { lastApplied }: ObjectState): boolean {
  return (
    category === "lost" && drift.manager === RELEASE_MARKER_MANAGER && lastApplied.kind === "none"
  );
}

/**
 * Whether Git now has the live value, so that it is no longer drift. Git counts only if its change
 * is being applied or `findGitBaseline` returns it: a held object is still reverted to the last
 * applied state.
 */
export function isAdopted(
  { drift, parsedPath: path, category }: FoundDrift,
  { step }: Decision,
  item: ObjectState,
): boolean {
  if (category !== "value") return false;
  const applied = step?.why === "change" ? step.desired : undefined;
  const gitBody = findGitBaseline(item) ?? applied;
  return gitBody !== undefined && isJsonEqual(valueIn(gitBody, path), drift.live);
}

/**
 * Describes drift against the current manifest if `findGitBaseline` returns one. The last applied
 * state may be long outdated, and the manifest is what adopting the drift would edit.
 */
export function compareWithGit(found: FoundDrift, item: ObjectState): FoundDrift {
  const gitBody = findGitBaseline(item);
  if (found.category !== "value" || gitBody === undefined) return found;
  const { drift, parsedPath: path } = found;
  const desired = valueIn(gitBody, path);
  if (isJsonEqual(desired, drift.desired)) return found;
  return { ...found, drift: { ...drift, desired, class: classOf(drift.live, desired) } };
}

/**
 * The current manifest, if drift is described against it instead of the last applied state. That
 * applies if the last applied state is lost, or if an observed or skipped object has a pending
 * change.
 */
function findGitBaseline(item: ObjectState): JsonObject | undefined {
  if (item.lastApplied.kind === "lost") return item.wanted.body;
  return isObservedOrSkipped(item) && item.isPending ? item.manifest.body : undefined;
}

/**
 * Marks the reverts that replace pods. That may depend on other reverted fields, such as a
 * Deployment's `paused`.
 */
function markPodReplacements(
  { live }: ObjectState,
  step: WriteStep | undefined,
  drifts: readonly PlannedDrift[],
): readonly PlannedDrift[] {
  if (live === undefined) return drifts;
  const reverted = drifts.filter(({ action }) => action === "reverted");
  const revertedPaths = reverted.map(({ drift }) => drift.path);
  const write = { live, desired: step?.desired, revertedPaths };
  return drifts.map((each) =>
    each.action === "reverted" && revertRollsPods(each.drift, write)
      ? { ...each, rollsPods: true }
      : each,
  );
}

/**
 * Pairs a drift with its action. If the action is `observed` (reported, but not reverted), the result
 * also names the mode or rule that prevents the revert.
 */
function plannedDrift(drift: Drift, action: DriftAction, item: ObjectState): PlannedDrift {
  const { mode } = item.mode;
  const isSelfHealOff =
    drift.class === "missing"
      ? item.mode.mark === NO_SELF_HEAL
      : mode === "enforce" && item.selfHeals === false && leavesDrift(item);
  if (action === "observed" && isSelfHealOff) {
    return { drift: { ...drift, rule: NO_SELF_HEAL }, action };
  }
  const isUnenforced =
    action === "observed" &&
    (mode === "observe" || (mode === "create-only" && drift.class !== "missing"));
  if (isUnenforced) return { drift, action, mode };
  const mayBeFromHook =
    item.hookPause?.isDrifted === true && drift.class !== "coowned" && drift.class !== "legacy";
  return { drift: mayBeFromHook ? { rule: HOOK_PAUSE_RULE, ...drift } : drift, action };
}

/**
 * What happens to a deleted object. Mode `create-only` recreates it too. The empty path is the
 * whole object, and `open` means not reverted yet.
 */
function actionOfMissing(decision: Decision, item: ObjectState): DriftAction {
  if (decision.isSkipped) return "skipped";
  if (item.mode.mode === "observe") return "observed";
  if (isPaused(item) && decision.step === undefined) return "observed";
  if (isContested(decision, "")) return "contested";
  return decision.step === undefined && !decision.waitsForNextPass ? "open" : "reverted";
}

function actionOf(found: FoundDrift, decision: Decision, item: ObjectState): DriftAction {
  if (decision.isSkipped) return "skipped";
  if (needsRevert(found) && isContested(decision, found.drift.path)) return "contested";
  if (isReverted(found, decision)) return "reverted";
  if (item.mode.mode !== "enforce" || leavesDrift(item)) return "observed";
  return needsRevert(found) ? "open" : "observed";
}

function isContested({ fight }: Decision, path: string): boolean {
  return fight?.time.contested.has(path) === true;
}

function isReverted(found: FoundDrift, { step, scope }: Decision): boolean {
  if (step === undefined || isBookkeeping(step) || !isInRevertScope(found, scope)) return false;
  return needsRevert(found) || found.transfers.length > 0;
}

/** What the fights over one object add to its plan. */
interface FightDescription {
  readonly conditions: readonly Condition[];
  /** When to plan again, because a timer expires. */
  readonly requeueAtMs: number | undefined;
  readonly nextHistory: ObjectHistory["fights"];
  /** The paths that are no longer reverted. */
  readonly unenforced: UnenforcedPaths;
}

/**
 * Reports the fights over an object. Once its reverts are rate-limited, the warning stays until a whole
 * rate-limit window passes without a foreign change, even if this pass finds no drift.
 */
export function describeFight(
  item: ObjectState,
  decision: Decision,
  snapshot: Snapshot,
): FightDescription {
  const { history } = item;
  const { rules, nowMs } = snapshot;
  const nextHistory = decision.fight?.fights ?? history.fights;
  const unenforced = findUnenforcedPaths(item, nextHistory, snapshot);
  const fights = listFights(nextHistory, { rules: rules.fights, nowMs, unenforced });
  const contested = fights.filter((each) => each.isContested);
  const isWaiting = decision.step === undefined && decision.fight?.isDeferred === true;
  const revertAtMs = isWaiting ? decision.fight.time.atMs : undefined;
  const messages = [...fightMessage(item, contested), ...conflictMessage(history)];
  return {
    conditions: messages.length === 0 ? [] : [{ type: "Contested", message: messages.join("; ") }],
    requeueAtMs: earliest([revertAtMs, ...contested.map(({ endsMs }) => endsMs)]),
    nextHistory,
    unenforced,
  };
}

function fightMessage(
  { manifest }: ObjectState,
  contested: readonly ListedFight[],
): readonly string[] {
  const [first, ...others] = contested;
  if (first === undefined) return [];
  const { path, managers, count, isStopped, state } = first;
  const text = explainFight({
    path: redactPath(WITHOUT_GIT.showPath({ id: manifest.id, path })),
    managers: managers.map(maskedName),
    count,
    contested: first.isContested,
    stopped: isStopped,
    state,
  });
  return [others.length === 0 ? text : `${text}; and ${others.length} more fields`];
}

/** Reports that another client repeatedly writes between our read and our write. */
function conflictMessage({ conflictCount }: ObjectHistory): readonly string[] {
  if (conflictCount < CONFLICTS_MAX) return [];
  return ["another client updates it faster than Lockstep can revert; retrying"];
}
