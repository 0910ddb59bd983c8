import { findUnadoptable } from "../../adopt/eligibility.ts";
import type { ObjectAction } from "../../documents/status-document.ts";
import { declaredVersion } from "../../graph/declared-version.ts";
import { fileAndLine, type Manifest } from "../../manifest/manifest.ts";
import type { JsonObject } from "../../object/json.ts";
import { isTerminating, uidOf } from "../../object/live-object.ts";
import { readManagerEntries } from "../../ownership/fields/manager-entry.ts";
import { standingOf } from "../../ownership/rules/allow-rules.ts";
import { readVersions, type VersionReading } from "../../rollout/versions/running.ts";
import type { World } from "../context/world.ts";
import { rememberEnd } from "../desired/job-end.ts";
import {
  holdsSecrets,
  type ObjectCase,
  readAppliedDigest,
  readWrittenRevision,
} from "../desired/object-case.ts";
import { bodyToTry } from "../desired/request-body.ts";
import { learnReceiptKind } from "../drift/detection.ts";
import { isWritable } from "../drift/revert.ts";
import type { Look, ObjectMemory, StackRules } from "../model/look.ts";
import { modeIn } from "../model/mode.ts";
import {
  earliest,
  isBeside,
  type ObjectPlan,
  type PendingChange,
  type PlannedDrift,
  type WriteStep,
} from "../model/plan.ts";
import { findUnappliedMark } from "../policy/keep.ts";
import { describeConditions, describeStuckPod } from "./conditions.ts";
import type { Decision } from "./decision.ts";
import { describeFight, planDrifts } from "./drifts.ts";
import { choosePhase } from "./phase.ts";
import { restartsPods } from "./pod-replacement.ts";
import { describePace } from "./restarts.ts";

/** The plan of one object from what was decided on it, with its phase and what is to be remembered. */
export function describePlan(item: ObjectCase, world: World, decision: Decision): ObjectPlan {
  const { rules } = world.look;
  const made = isWritable(item) ? decision : { ...decision, step: undefined };
  const phase = choosePhase(item, made, world);
  const fight = describeFight(item, decision, world.look);
  const pace = describePace(item, world.look);
  const learned = { progress: phase.progress, fights: fight.learned, restarts: pace.learned };
  const versions = versionsOf(item, world);
  const drifts = planDrifts(item, made);
  // Also where the mode keeps it from being written: a plan says what it would do.
  const rolls = restartsPods(item, decision.step, {
    look: world.look,
    drifts: made === decision ? drifts : planDrifts(item, decision),
  });
  return {
    ref: item.ref,
    tier: item.tier,
    phase: phase.phase,
    action: chooseAction(item, decision),
    blockers: decision.blockers,
    conditions: [
      ...phase.conditions,
      ...describeStuckPod(item, phase, world.look),
      ...describeConditions(item, made, { versions, look: world.look }),
      ...fight.conditions,
      ...pace.conditions,
    ],
    drifts: drifts.map((each) =>
      markUnadoptable(markSensitive(each, item), {
        manifest: item.manifest,
        includesRights: rules.offersRights,
      }),
    ),
    restartsPods: rolls,
    pending: findPendingChange(item, decision, world.look),
    version: {
      declared: declaredVersion(item.manifest.body, rules.versionPaths),
      running: versions?.running ?? [],
    },
    appliedRevision: appliedRevisionOf(item, rules),
    takesOver: takeOverFrom(item, decision, rules),
    refusal: decision.refusal,
    cause: phase.cause,
    mode: item.mode,
    skip: item.mode.mode === "off" ? undefined : item.skipping.skip,
    step: made.step,
    answer: decision.answer,
    takesBack: made.step === undefined ? [] : (decision.fight?.takings ?? []),
    left: fight.left,
    waitsForLook: decision.waitsForLook && isWritable(item),
    isUnsettled: decision.drift.isUnsettled,
    lookAgainAtMs: earliest([decision.untilMs, findLookAgain(item, [phase, fight, pace])]),
    learned: learnLook(item, decision, learned, world.look),
  };
}

function markSensitive(planned: PlannedDrift, item: ObjectCase): PlannedDrift {
  if (!holdsSecrets(item)) return planned;
  return { ...planned, drift: { ...planned.drift, isSensitive: true } };
}

function findLookAgain(
  { restart, skipping }: ObjectCase,
  parts: readonly Pick<ObjectPlan, "lookAgainAtMs">[],
): number | undefined {
  return earliest([
    ...parts.map(({ lookAgainAtMs }) => lookAgainAtMs),
    skipping.skip?.endsAtMs,
    restart.isDue ? undefined : restart.dueAtMs,
  ]);
}

function versionsOf(item: ObjectCase, { look }: World): VersionReading | undefined {
  const reading = look.readings.get(item.key);
  if (reading === undefined) return undefined;
  return readVersions(reading, { paths: look.rules.versionPaths, trust: "status" }, look.memos);
}

/** What this look taught. */
function learnLook(
  item: ObjectCase,
  decision: Decision,
  timed: Pick<ObjectMemory, "progress" | "fights" | "restarts">,
  { rules, nowMs }: Look,
): ObjectMemory {
  const lasting = lastingOf(item);
  return {
    ...item.memory,
    ...timed,
    verified: decision.drift.verified,
    receipt: learnReceiptKind(item, decision.drift),
    uid: lasting === undefined ? item.memory.uid : uidOf(lasting),
    appliedDigest: readAppliedDigest(lasting, item.memory, rules),
    appliedRevision: appliedRevisionOf(item, rules),
    preflight: decision.preflight ?? item.memory.preflight,
    ended: rememberEnd(item),
    ownMode: modeIn(item.manifest.body) ?? "none",
    unappliedMark: item.live && findUnappliedMark(item.manifest.body, item.live),
    heardRevert: typeof item.request?.scope === "object" ? item.request.scope.manager : "",
    refused: decision.refusal === undefined ? undefined : item.memory.refused,
    sourcesChangedAtMs: findChangeTime(item, nowMs),
    notedSources: item.restart.noted,
  };
}

/** Since when sources differ from what the pods know. */
function findChangeTime({ memory, restart }: ObjectCase, nowMs: number): number | undefined {
  return restart.changed.length === 0 ? undefined : (memory.sourcesChangedAtMs ?? nowMs);
}

function chooseAction(item: ObjectCase, decision: Decision): ObjectAction {
  if (decision.isSkipped) return "skip";
  const { step } = decision;
  if (step !== undefined && !isBeside(step)) return ACTIONS[step.why];
  if (!decision.waitsForLook) return restartAfter(item) ?? actionWithoutWrite(item, decision);
  return item.restart.waitsForSource ? "apply" : "revert";
}

/** Its sources are written in this pass, and it restarts in the next. */
function restartAfter({ mode, restart }: ObjectCase): ObjectAction | undefined {
  return mode.mode === "enforce" && restart.foreseen.length > 0 ? "restart" : undefined;
}

function actionWithoutWrite(item: ObjectCase, decision: Decision): ObjectAction {
  const isHeld = decision.blockers.length > 0 || decision.refusal !== undefined;
  const isMissing = item.live === undefined && item.ended === undefined;
  return isHeld || isMissing ? "hold" : "keep";
}

const ACTIONS: Readonly<Record<WriteStep["why"], ObjectAction>> = {
  create: "apply",
  change: "apply",
  revert: "revert",
  recreate: "recreate",
  restart: "restart",
  release: "keep",
  record: "keep",
};

function appliedRevisionOf(item: ObjectCase, rules: StackRules): string {
  const live = lastingOf(item);
  const written =
    live === undefined ? undefined : readWrittenRevision(live, item.memory.appliedRevision, rules);
  // What Git does not take over is forgotten; what it took over once is not taken a second time.
  const isForgotten = item.owner.kind === "other" && item.takeOver.kind === "not-wanted";
  return written ?? (isForgotten ? "" : item.memory.appliedRevision);
}

/** The live object that is ours. One that is going teaches nothing: where we deleted it to make it anew, it is forgotten already. */
function lastingOf({ live, owner }: ObjectCase): JsonObject | undefined {
  return live === undefined || owner.kind !== "ours" || isTerminating(live) ? undefined : live;
}

/** Who owned an object that this sync writes for the first time. */
function takeOverFrom(item: ObjectCase, decision: Decision, rules: StackRules): readonly string[] {
  if (item.live === undefined || item.owner.kind === "ours" || decision.step === undefined) {
    return [];
  }
  const managers = readManagerEntries(item.live)
    .entries.filter((entry) => !["own", "apart"].includes(standingOf(entry, rules)))
    .map((entry) => entry.manager);
  return [...new Set(managers)].toSorted();
}

/** The drift with why no edit of its manifest can say it. Of what a rule lets be, and of a fault of ownership, nobody asks that. */
export function markUnadoptable(
  planned: PlannedDrift,
  { manifest, includesRights }: { readonly manifest: Manifest; readonly includesRights: boolean },
): PlannedDrift {
  if (planned.action === "ignored") return planned;
  const reason = findUnadoptable(planned.drift, { manifest, includesRights });
  if (reason === undefined || reason === "ownership") return planned;
  return { ...planned, unadoptable: { reason, where: fileAndLine(manifest.place) } };
}

/** The change that an object is about to get or waits for. A running agent needs it only while the change is held. */
function findPendingChange(
  item: ObjectCase,
  decision: Decision,
  look: Look,
): PendingChange | undefined {
  const { live, manifest, lastApplied } = item;
  const isHeld = item.isPending && (decision.blockers.length > 0 || decision.refusal !== undefined);
  if (decision.isSkipped || decision.isAsking || item.sighting?.kind === "unreadable") {
    return undefined;
  }
  const step = look.isOnlyLook === true ? changingStep(decision) : undefined;
  if (step === undefined && !(isHeld && live !== undefined)) return undefined;
  return {
    step: step && {
      ...step,
      intent: bodyToTry(item, { body: step.intent, created: step.intent, expected: step.expected }),
    },
    live,
    applied: lastApplied.kind === "known" ? lastApplied.intent.body : undefined,
    wanted: item.wanted.body,
    isSensitive: holdsSecrets(item),
    generated: manifest.rendering?.generated ?? [],
  };
}

function changingStep({ heldStep, step }: Decision): PendingChange["step"] {
  return heldStep ?? (step === undefined || isBeside(step) ? undefined : step);
}
