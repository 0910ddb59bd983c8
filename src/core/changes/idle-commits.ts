import { changeOf } from "../state/status/named-commit.ts";
import { type RolloutRecord, STACK_PREFIX } from "../state/status/rollout-record.ts";
import { type ChangeLog, isMadeBy, type LoggedChange } from "./log.ts";
import { haveSameResult } from "./remains.ts";

/** Finds the log of a descendant. `undefined` if it is not known. */
export type LogOf = (stack: string) => ChangeLog | undefined;

/**
 * Whether a change gave the stack and its children nothing to roll out. That is one which its own push took back,
 * or one that touched only such files of a child as its README. Only the child's log can tell the latter.
 */
export function isIdle(change: LoggedChange, log: ChangeLog, logOf?: LogOf): boolean {
  if (change.only !== "children") return isUndoneByItsPush(change, log);
  const since = log.changes.slice(0, log.changes.indexOf(change) + 1);
  const tips = [log.through, ...since.flatMap(({ arrival, through }) => [arrival, through])];
  return (change.objects ?? []).every(({ id }) => {
    const child = logOf?.(id.slice(STACK_PREFIX.length));
    if (child === undefined || !tips.includes(child.through)) return false;
    return child.changes.every((it) => !isMadeBy(it, change.commit) || isIdle(it, child, logOf));
  });
}

function isUndoneByItsPush(change: LoggedChange, { changes }: ChangeLog): boolean {
  const own = changes.filter(({ only }) => only !== "children");
  const pushed = own.filter((it) => it.arrival === change.arrival && it.seenAt === change.seenAt);
  const previous = own[own.findLastIndex((each) => pushed.includes(each)) + 1];
  return pushed.length > 1 && haveSameResult(pushed[0], previous);
}

/** A parent's rollout begins with that of its first child, when the others may not have examined the push yet. */
export function withoutIdleCommits(
  records: readonly RolloutRecord[],
  { log, logOf }: { readonly log: ChangeLog | undefined; readonly logOf: LogOf },
): readonly RolloutRecord[] {
  const [record] = records;
  if (record?.outcome !== "in-progress" || log === undefined) return records;
  const { earlier = [], incomplete, ...newest } = changeOf(record);
  if (earlier.length === 0) return records;
  const idle = log.changes.filter((each) => isIdle(each, log, logOf));
  const [first, ...rest] = [newest, ...earlier].filter(({ commit }) =>
    idle.every((each) => each.commit !== commit),
  );
  if (first === undefined || rest.length === earlier.length) return records;
  const others = { ...(rest.length > 0 && { earlier: rest }), ...(incomplete && { incomplete }) };
  return records.with(0, { ...record, change: { ...first, ...others } });
}
