import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { labelOf } from "../../../model/object/live-object.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import { mayLowerMaxVersion } from "../../../rollout/gates/dependent-skew.ts";
import { gateOfVerdict } from "../../../rollout/gates/result.ts";
import { type Edge, isReversible } from "../../../rollout/graph/model/edge.ts";
import { reasonInfo } from "../../../rollout/reasons.ts";
import { findForeignWorkloadEdges, leadsOutOfStack } from "../../gates/foreign-services.ts";
import { isReturning } from "../../images/change.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/** How often the target's stack is asked again. Not every end of the wait is an event. */
export const POLL_MS = 2_000;

/**
 * Holds a change while another stack has yet to roll out a target whose old state opens the gate. A
 * dependent that goes back waits only for what is under way, because the target may be waiting for it.
 */
export function checkTargetStacks(subject: GateSubject): ApplyCheck {
  const { item, write, edges, context } = subject;
  const { snapshot, states } = context;
  const isFromGit =
    write.kind === "change" && (item.restart.isFromCommit || !isRestartOnlyWrite(subject));
  if (!isFromGit || snapshot.isRollback === true) return PASS;
  const services = edges.targets.filter(
    ({ edge }) => isOrdered(edge) && leadsOutOfStack(edge, context),
  );
  // The stack of the workloads may not have been read yet.
  if (services.length > 0 && !snapshot.stackChecks.has(item.key)) {
    return needs([{ type: "other-stacks", ref: item.ref }]);
  }
  const workloads = services.flatMap(({ edge, endpoint }) =>
    findForeignWorkloadEdges(edge, context).map((each) => ({
      edge: each,
      endpoint: { ...endpoint, id: each.target, stall: undefined },
    })),
  );
  const answers = [...edges.targets, ...workloads].flatMap((target) => {
    const { edge, endpoint } = target;
    const key = objectKey(edge.target);
    if (!isOrdered(edge) || states.has(key) || endpoint.rollout === undefined) return [];
    const isDowngrade =
      edge.gate.kind === "lockstep" &&
      mayLowerMaxVersion({ self: edges.self, ...write }, snapshot.rules.versionPaths);
    const owner =
      snapshot.foreign?.find(key)?.stack ?? labelOf(endpoint.rollout.object, CONTROL_KEYS.stack);
    if (isDowngrade || owner === undefined) return [];
    return { target, owner, answer: snapshot.foreign?.findPendingChange?.(key, owner, item.key) };
  });
  if (answers.some(({ answer }) => answer === "unread")) {
    return needs([{ type: "stacks", ref: item.ref }]);
  }
  const blockers = answers
    .flatMap(({ target, answer }) =>
      typeof answer === "object" ? gateOfVerdict(target, answer, "rolled out").blockers : [],
    )
    .filter(
      ({ reason }) => reasonInfo(reason).endsBy === "progress" || !isReturning(item, snapshot),
    );
  return blockWith(blockers, snapshot.nowMs + POLL_MS);
}

function isOrdered(edge: Edge): boolean {
  return !edge.informational && isReversible(edge);
}
