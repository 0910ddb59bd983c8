import { numberAt } from "../../../model/object/json.ts";
import { idOf, isTerminating } from "../../../model/object/live-object.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import {
  findJoinedBy,
  findSharedServices,
  isStopped,
  type SharedService,
  wasReplaced,
} from "../../apply/shared-service.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type ObjectSubject } from "./subject.ts";

const GATE = { gate: "exists", origin: "structure:selector", want: "one database" } as const;

/**
 * Keeps a rollback from putting two databases behind one Service. It holds the database that the rollback would
 * start, or the Service whose selector would join two that run. If a replaced database still runs, it is held
 * too, so that the rollback does not count as complete. After the rollback, it holds the one that was stopped for it.
 */
export function checkSharedService({ item, context }: ObjectSubject): ApplyCheck {
  if (item.isKeptByRollback === true) return PASS;
  const shared = findSharedServices(item, context);
  const first = shared.find(({ isSharedAfter }) => isSharedAfter) ?? shared[0];
  if (first !== undefined && isStopped(item)) return blockWith([blockerOf(first)], "event");
  const [joined] = findJoinedBy(item, context);
  if (joined !== undefined) return blockWith([blockerOf(joined)], "event");
  const running = shared
    .filter(({ isSharedNow, isSharedAfter }) => isSharedNow && isSharedAfter)
    .map((each) => ({ each, ...wasReplaced(each, context) }));
  const replaced = running.find(({ value }) => value);
  if (replaced !== undefined) return blockWith([blockerOf(replaced.each)], "event");
  return needs(running.flatMap(({ queries }) => queries));
}

function blockerOf({ service, kept, restored, isSharedAfter }: SharedService): Blocker {
  if (!isSharedAfter) {
    const have = `its selector still matches ${objectKey(idOf(kept))}`;
    return { ...GATE, to: service, reason: "TargetNotApplied", have };
  }
  const to = idOf(kept);
  if (isTerminating(kept)) return { ...GATE, to, reason: "TargetTerminating", have: "" };
  if (numberAt(kept, "spec", "replicas") === 0) {
    return { ...GATE, to, reason: "RollingOut", have: "its pods are stopping" };
  }
  const have = `${objectKey(service)} selects both it and ${restored.key}`;
  return { ...GATE, to, reason: "SharedService", have };
}
