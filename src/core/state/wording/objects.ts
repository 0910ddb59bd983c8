import { memoizeScan, once } from "../../model/base/memoize.ts";
import { kindKey, parseKind } from "../../model/object/object-id.ts";
import type { ObjectStatus, Phase, StackStatus } from "../status/status-document.ts";

/** Formats an object id for display. */
export type ObjectNamer = (id: string) => string;

/**
 * Returns a function that drops the API group from an id (`Kibana/elastic/kb`), unless the status
 * has that kind in more than one group.
 */
export function createObjectNamer(stack: StackStatus): ObjectNamer {
  // Computed on first use, because most passes format no names.
  const ambiguousKinds = once(() => findAmbiguousKinds(stack));
  return (id) => {
    const { kind, suffix } = partsOf(id);
    return ambiguousKinds().has(kind) ? id : kind + suffix;
  };
}

/** The `Kind.group` of the objects and of their blockers' targets. */
const findKinds = memoizeScan((objects: readonly ObjectStatus[]) => {
  const ids = objects.flatMap(({ id, blockers }) => [id, ...blockers.map(({ to }) => to)]);
  return [...new Set(ids.map((id) => kindKey(partsOf(id))))];
});

function findAmbiguousKinds(stack: StackStatus): ReadonlySet<string> {
  const others = [...stack.drift, ...stack.orphans, ...stack.refusals].map(({ id }) => id);
  const groups = new Map<string, Set<string>>();
  for (const id of new Set([...findKinds(stack.objects), ...others, ...stack.cycles.flat()])) {
    const { kind, group } = partsOf(id);
    groups.set(kind, (groups.get(kind) ?? new Set()).add(group));
  }
  return new Set([...groups].flatMap(([kind, { size }]) => (size > 1 ? [kind] : [])));
}

/** Splits an id into its kind, its group and the `/namespace/name` suffix. */
function partsOf(id: string): ReturnType<typeof parseKind> & { readonly suffix: string } {
  const slash = id.indexOf("/");
  const key = slash < 0 ? id : id.slice(0, slash);
  return { suffix: id.slice(key.length), ...parseKind(key) };
}

/**
 * Shows one version if Git and the cluster agree, and both otherwise. Empty if the object has no
 * version.
 *
 * @param isRollback Whether the declared version comes from a rollback instead of the tip.
 */
export function describeVersion(
  { id, mode, phase, version }: ObjectStatus,
  isRollback = false,
): string {
  const { declared, notStarted = [] } = version;
  const running = version.running.filter((each) => !notStarted.includes(each));
  const declaredText = `${isRollback ? "going back to" : "Git says"} ${declared}`;
  const runningText = running.length === 0 ? "" : `runs ${running.join(" and ")}`;
  if (declared === null) return runningText;
  // Avoid "going back to" if nothing runs, or if the rollback leaves the object as it is.
  const stays = phase === "Done" || mode === "create-only";
  if (isRollback && stays && runningText !== "") return runningText;
  // It is normal for a Job to run no pod.
  if (runningText === "" && partsOf(id).group === "batch") return `version ${declared}`;
  if (runningText === "") return isRollback ? `declares ${declared}` : declaredText;
  return running.every((each) => each === declared) ? declared : `${runningText}, ${declaredText}`;
}

/** The display name of each phase. JSON output and metric labels use the keys. */
export const PHASE_NAMES: Readonly<Record<Phase, string>> = {
  Pending: "Pending",
  DelayingChanges: "Held",
  ApplyingChanges: "Rolling out",
  Ready: "Ready",
  Stalled: "Stalled",
  Done: "Done",
  Skipped: "Skipped",
  Pruning: "Pruning",
};

export function describePhase({ activeHook, notRun, phase }: ObjectStatus): string {
  if (activeHook === true && phase === "Done") return "Active";
  return notRun === true ? "Not run" : PHASE_NAMES[phase];
}

/** The object without the conditions that an entry of these lists explains in full. */
export function withoutListedConditions(
  object: ObjectStatus,
  { drift, fights }: Pick<StackStatus, "drift" | "fights">,
): ObjectStatus {
  const conditions = object.conditions.filter(({ type }) => {
    const entries = type === "Drifted" ? drift : type === "Contested" && fights;
    return !entries || entries.every(({ id }) => id !== object.id);
  });
  return { ...object, conditions };
}

/** Objects by tier, lowest first. */
export function groupByTier(
  objects: readonly ObjectStatus[],
): readonly (readonly [tier: number, members: readonly ObjectStatus[]])[] {
  return [...Map.groupBy(objects, ({ tier }) => tier)].toSorted(([a], [b]) => a - b);
}
