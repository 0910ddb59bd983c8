import { resolveCatalogue } from "../../graph/associations/catalogue.ts";
import { isJsonEqual, objectAt } from "../../object/json.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";
import { decideMarks, type MarkDecision, type Source } from "../../restart/decision.ts";
import {
  ABSENT,
  asFirstSight,
  marksText,
  type RestartMarks,
  readMarks,
} from "../../restart/marks.ts";
import { findPutOff, paceRules } from "../../restart/rate-limit.ts";
import { restartChoice, templateOf } from "../../restart/rules.ts";
import { sourceId } from "../../restart/source-view.ts";
import { findOperatorSources, findSources, sourceFieldsOf } from "../../restart/sources.ts";
import { restsByStrategy } from "../../rollout/health/workloads.ts";
import type { World } from "../context/world.ts";
import { type Intent, markIntent } from "../desired/intent.ts";
import {
  isCarrying,
  isOtherThan,
  type LastApplied,
  type ObjectCase,
  type RestartCase,
} from "../desired/object-case.ts";
import type { NotedSources } from "../model/look.ts";
import { phaseOfRollout } from "../result/phase.ts";
import { findSource, type SeenSource } from "./sources.ts";

/**
 * A workload with what its Secrets and ConfigMaps mean for it: its intents carry the contents that its pods know, the wanted one
 * the new contents once changes that come together are over, or as soon as Git changes it anyway.
 */
export function markCase(item: ObjectCase, world: World): ObjectCase {
  const { manifest, live } = item;
  const { memos, rules } = world.look;
  const { associations, manager, renamedFrom, restarts } = rules;
  const podTemplate = templateOf(manifest.id, restarts);
  const catalogue = memos.call(resolveCatalogue, associations);
  const hasSources = podTemplate !== undefined || sourceFieldsOf(manifest.id, catalogue).length > 0;
  if (!hasSources || item.mode.mode === "off") return item;
  const template = podTemplate ?? [];
  const present = live && readMarks(live, { names: [manager, ...renamedFrom], template });
  const user = { item, mark: present };
  const ofPods =
    podTemplate === undefined ? [] : memos.call(findSources, manifest.body, podTemplate, restarts);
  const seen = ofPods.map((used) => findSource(used, user, world));
  const labelOnly = memos
    .call(findOperatorSources, manifest, catalogue)
    .map((used) => findSource(used, user, world).now);
  if (seen.length + labelOnly.length === 0 && (present === undefined || isUnmarked(present))) {
    return item;
  }
  return placeDecision({ item, template, present, seen, labelOnly }, world);
}

function isUnmarked({ bySlot, uids }: RestartMarks): boolean {
  return bySlot.size === 0 && uids.size === 0;
}

interface Marking {
  readonly item: ObjectCase;
  readonly template: readonly string[];
  /** `undefined`: it is not there. */
  readonly present: RestartMarks | undefined;
  readonly seen: readonly SeenSource[];
  readonly labelOnly: readonly Source[];
}

function placeDecision(marking: Marking, world: World): ObjectCase {
  const { item, template, present } = marking;
  const timing = findTiming(marking, world);
  const { recorded, restarted } = timing.decided;
  const observed = observeSources(marking, timing, world);
  const how = { template, digest: world.look.digest };
  const wanted = markIntent(item.wanted, timing.isDue ? restarted : recorded, how);
  const lastApplied = markLast(item.lastApplied, present ?? recorded, how);
  const noted = markLast(item.lastApplied, recorded, how);
  return {
    ...item,
    wanted,
    lastApplied,
    isPending:
      item.ended === undefined &&
      isOtherThan(wanted, { live: item.live, lastApplied: noted, mode: item.mode }),
    restart: {
      ...describeTiming(marking, timing, world),
      changed: keysOf(item, observed.changed),
      record: findRecord(lastApplied, noted),
      noted: noteSources(observed.recorded, present),
    },
  };
}

/**
 * What another content means to a workload that Git has and that was never applied: nothing for its first apply, which restarts
 * nothing. Where nothing is written, it is told all the same what changed since it was seen first.
 */
function observeSources(marking: Marking, { decided }: Timing, world: World): MarkDecision {
  const { item, seen } = marking;
  if (item.lastApplied.kind === "known" || item.mode.mode === "enforce") return decided;
  const known = recallSources(item.memory.notedSources, marking.present);
  const sources = seen.map(({ now }) => now);
  return decide(marking, sources, known, world);
}

interface Timing extends Pick<RestartCase, "isAlone" | keyof typeof NOT_DUE> {
  readonly decided: MarkDecision;
}

const NOT_DUE = {
  dueAtMs: undefined,
  isDue: false,
  waitsForRollout: false,
  putOffUntilMs: undefined,
} as const;

/** What Git changes takes the contents along, as this pass makes them; else changes that come together are waited for. */
function findTiming(marking: Marking, world: World): Timing {
  const { item, seen } = marking;
  const isAlone = isGitUnchanged(item);
  const sources = seen.map(({ now, foreseen }) => (isAlone ? now : (foreseen ?? now)));
  const decided = decide(marking, sources, findKnown(marking), world);
  const { isOnlyLook = false, nowMs, rules } = world.look;
  const known = { decided, isAlone, ...NOT_DUE };
  if (decided.changed.length === 0) return known;
  const dueAtMs = (item.memory.sourcesChangedAtMs ?? nowMs) + rules.restarts.windowMs;
  const isOver = isOnlyLook || nowMs >= dueAtMs;
  if (!isAlone) return { ...known, dueAtMs, isDue: true };
  if (!isOver || isMoving(seen)) return { ...known, dueAtMs };
  const putOffUntilMs = findPutOffRestart(item, keysOf(item, decided.changed), world);
  if (putOffUntilMs !== undefined) return { ...known, dueAtMs: putOffUntilMs, putOffUntilMs };
  const waitsForRollout = isToWaitForRollout(item, world);
  return { ...known, isDue: !waitsForRollout, waitsForRollout };
}

function findPutOffRestart(
  { memory }: ObjectCase,
  changed: readonly ObjectKey[],
  { look: { nowMs, rules } }: World,
): number | undefined {
  const at = { rules: paceRules(rules.restarts, rules.fights), nowMs };
  return findPutOff(memory.restarts, changed, at);
}

/** What was never applied gets what its sources hold by then: nothing that was noted before counts. */
function findKnown({ item, present }: Marking): RestartMarks | undefined {
  if (item.lastApplied.kind === "known") return recallSources(item.memory.notedSources, present);
  return item.lastApplied.kind === "none" ? present && asFirstSight(present) : present;
}

/** This very pass writes a source: what it takes back was never meant, and what it changes comes together with the rest. */
function isMoving(seen: readonly SeenSource[]): boolean {
  return seen.some(({ foreseen, isOpen }) => isOpen || foreseen !== undefined);
}

function describeTiming(
  marking: Marking,
  { decided, ...timing }: Timing,
  world: World,
): Omit<RestartCase, "changed" | "record" | "noted"> {
  const { item, seen } = marking;
  return {
    live: decided.changed.flatMap((source) =>
      source.state.kind === "present" && source.state.isLive ? [idOf(item, source)] : [],
    ),
    missing:
      timing.isDue || isTemplateChanging(item, marking.template)
        ? findMissing(marking, world).map((source) => idOf(item, source))
        : [],
    foreseen: timing.isAlone ? findForeseen(marking, world) : [],
    ...timing,
    waitsForSource: !timing.isAlone && seen.some(({ isOpen }) => isOpen),
  };
}

function findRecord(last: LastApplied, noted: LastApplied): Intent | undefined {
  if (last.kind !== "known" || noted.kind !== "known") return undefined;
  return last.intent.hash === noted.intent.hash ? undefined : noted.intent;
}

function decide(
  { item, template, labelOnly }: Marking,
  sources: readonly Source[],
  known: RestartMarks | undefined,
  { look }: World,
): MarkDecision {
  return decideMarks(sources, {
    present: known,
    labelOnly,
    keys: look.sources?.keys,
    isTemplateChanging: isTemplateChanging(item, template),
  });
}

/** Sources that count as absent. A list by label shows none that came without its label. */
function findMissing({ item, present, seen }: Marking, { look }: World): readonly Source[] {
  const isByLabel = look.rules.restarts.watch === "labelled";
  if (!isByLabel || restartChoice(item.manifest.body) === "on") return [];
  return seen.flatMap(({ now }) => {
    const isAbsent = present?.bySlot.get(now.slot)?.baseline === ABSENT;
    const isSilent = now.state.kind === "absent" || now.state.kind === "unknown";
    return isAbsent && isSilent ? [now] : [];
  });
}

/** Sources that change with this very pass, of a workload that nothing else changes. */
function findForeseen(marking: Marking, world: World): readonly ObjectKey[] {
  const ahead = marking.seen.flatMap(({ foreseen }) => foreseen ?? []);
  if (ahead.length === 0) return [];
  const { changed } = decide(marking, ahead, findKnown(marking), world);
  return keysOf(marking.item, changed);
}

function keysOf(item: ObjectCase, sources: readonly Source[]): readonly ObjectKey[] {
  return sources.map((source) => objectKey(idOf(item, source)));
}

function idOf({ manifest }: ObjectCase, source: Source): ObjectId {
  return sourceId(source, manifest.id.namespace);
}

function markLast(
  last: LastApplied,
  marks: RestartMarks,
  how: Parameters<typeof markIntent>[2],
): LastApplied {
  return last.kind === "known" ? { ...last, intent: markIntent(last.intent, marks, how) } : last;
}

function isGitUnchanged({ lastApplied, live, wanted }: ObjectCase): boolean {
  return live !== undefined && isCarrying(lastApplied, wanted);
}

function isTemplateChanging(item: ObjectCase, template: readonly string[]): boolean {
  if (item.lastApplied.kind !== "known" || isGitUnchanged(item)) return false;
  const before = objectAt(item.lastApplied.intent.body, ...template);
  return !isJsonEqual(before, objectAt(item.wanted.body, ...template));
}

/**
 * Whether the config lets the rollout of a workload end before its pods restart for a source's sake. One that stands still is not
 * waited for: the new content may be what it needs; nor is one that rests until a person acts.
 */
function isToWaitForRollout(item: ObjectCase, world: World): boolean {
  const { readings, rules } = world.look;
  const reading = readings.get(item.key);
  if (rules.restarts.duringRollout !== "wait" || reading === undefined) return false;
  if (item.live === undefined || restsByStrategy(item.live)) return false;
  return phaseOfRollout(item, reading, world).phase === "ApplyingChanges";
}

/** What counts as known: what was noted on top of what the workload carries, else that. */
function recallSources(
  noted: NotedSources | undefined,
  present: RestartMarks | undefined,
): RestartMarks | undefined {
  if (noted === undefined || present === undefined) return present;
  return noted.carried === marksText(present) ? noted.marks : present;
}

/** What is to be remembered, since the workload does not carry it; `undefined`: it carries all. */
function noteSources(
  marks: RestartMarks,
  present: RestartMarks | undefined,
): NotedSources | undefined {
  if (present === undefined) return undefined;
  const carried = marksText(present);
  return carried === marksText(marks) ? undefined : { carried, marks };
}
