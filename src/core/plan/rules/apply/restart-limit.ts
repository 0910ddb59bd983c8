import { compareText } from "../../../base/text.ts";
import type { Phase } from "../../../documents/status-document.ts";
import { type ObjectKey, objectKey } from "../../../object/object-id.ts";
import { readMarks } from "../../../restart/marks.ts";
import { templateOf } from "../../../restart/rules.ts";
import { sourceId } from "../../../restart/source-view.ts";
import { findSources } from "../../../restart/sources.ts";
import { restsByStrategy } from "../../../rollout/health/workloads.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { restsAsItIs, type World } from "../../context/world.ts";
import type { ObjectCase } from "../../desired/object-case.ts";
import type { ObjectPlan } from "../../model/plan.ts";
import { phaseOfRollout } from "../../result/phase.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isPlainRestart } from "./subject.ts";

/** The origin of a blocker that is a workload which rolls for a source's sake. */
const ORIGIN = "limit:secrets.rollAtOnce";

/**
 * What keeps a restart waiting: no more workloads than the config says roll at the same time for the sake of a source. Those that do
 * not come up with a content hold up the others that are to get it, too. One that is not rolled out itself waits for nobody: the new
 * content may be what it needs, and no more of them roll than before.
 */
export function checkRestartLimit(subject: GateSubject): ApplyCheck {
  const { item, world } = subject;
  if (!isPlainRestart(subject) || !restsAsItIs(item.manifest.id, world)) return PASS;
  const { rollAtOnce } = world.look.rules.restarts;
  const restarting = world.findPlans(isRestarting).map(({ ref }) => objectKey(ref.id));
  const inTheWay = [...new Set([...restarting, ...findRollingInTheWay(item, world)])]
    .toSorted(compareText)
    .flatMap((key) => world.cases.get(key) ?? []);
  if (inTheWay.length < rollAtOnce) return PASS;
  const blockers = inTheWay.slice(0, rollAtOnce).map(
    ({ manifest }): Blocker => ({
      to: manifest.id,
      gate: "rolled-out",
      origin: ORIGIN,
      reason: "RollingOut",
      want: `at most ${rollAtOnce} restarting at a time`,
      have: "it is also restarting",
    }),
  );
  return blockWith(blockers, "event");
}

function isRestarting({ step }: ObjectPlan): boolean {
  return step?.why === "restart";
}

/** The first ones by key, up to the limit. */
function findRollingInTheWay(item: ObjectCase, world: World): readonly ObjectKey[] {
  const found: ObjectKey[] = [];
  for (const [key, state] of world.shared(findRolling)) {
    if (found.length >= world.look.rules.restarts.rollAtOnce) break;
    const other = world.cases.get(key);
    if (other === undefined || key === item.key) continue;
    if (state === "moves" || sharesSource(other, item, world)) found.push(key);
  }
  return found;
}

/** Time can turn a rollout into a stall, or end the wait for a first status, but cannot start a rollout. */
function selectRolling(key: ObjectKey, world: World): true | undefined {
  const phase = phaseOfGiven(key, world);
  return phase === undefined || phase === "Ready" ? undefined : true;
}

/** The workloads that were given a content and are not rolled out. What rests until a person acts does not roll. */
function findRolling(world: World): ReadonlyMap<ObjectKey, "moves" | "stalled"> {
  return new Map(
    [...world.select(selectRolling).keys()].flatMap((key) => {
      const phase = phaseOfGiven(key, world);
      if (phase === undefined || phase === "Ready") return [];
      return [[key, phase === "Stalled" ? "stalled" : "moves"] as const];
    }),
  );
}

function phaseOfGiven(key: ObjectKey, world: World): Phase | undefined {
  const item = world.cases.get(key);
  if (item === undefined) return undefined;
  const { manager, renamedFrom, restarts } = world.look.rules;
  const { live, manifest } = item;
  const template = templateOf(manifest.id, restarts);
  const reading = world.look.readings.get(key);
  if (template === undefined || live === undefined || reading === undefined) return undefined;
  const { bySlot } = readMarks(live, { names: [manager, ...renamedFrom], template });
  const isGiven = [...bySlot.values()].some(({ content }) => content !== undefined);
  return isGiven && !restsByStrategy(live) ? phaseOfRollout(item, reading, world).phase : undefined;
}

function sharesSource(other: ObjectCase, item: ObjectCase, { look }: World): boolean {
  const template = templateOf(other.manifest.id, look.rules.restarts) ?? [];
  const { namespace } = other.manifest.id;
  const used = look.memos
    .call(findSources, other.manifest.body, template, look.rules.restarts)
    .map((source): ObjectKey => objectKey(sourceId(source, namespace)));
  return used.some((key) => item.restart.changed.includes(key));
}
