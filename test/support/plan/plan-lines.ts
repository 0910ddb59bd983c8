import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { ObjectPlan, Plan, Query } from "../../../src/core/plan/model/plan.ts";
import { withoutElasticGroups } from "./graph-builders.ts";
import { codesOf } from "./message-codes.ts";

/** One line per query, or, if there are none, one per object and orphan. A hold is named by its codes. */
export function planLines(plan: Plan): readonly string[] {
  if (plan.queries.length > 0) return plan.queries.map(formatQuery);
  const orphans = plan.orphans.map(
    ({ ref, action, reason, why, step }) =>
      `${step === undefined ? action : "delete"} orphan ${withoutElasticGroups(objectKey(ref.id))}: ${withoutElasticGroups(codesOf(why) || reason)}`,
  );
  return [...plan.objects.map(formatObjectPlan), ...orphans];
}

/**
 * Formats a query as `query <type> <id>`. The type is `preflight` for the dry run of a change, and
 * `dry-run` for a drift check.
 */
export function formatQuery(query: Query): string {
  const id = withoutElasticGroups(objectKey(query.ref.id));
  const isPreflight = query.type === "dry-run" && query.key.startsWith("preflight");
  const commit = query.type === "manifest-at" ? ` ${query.commit.slice(0, 7)}` : "";
  return `query ${isPreflight ? "preflight" : query.type} ${id}${commit}`;
}

/**
 * Formats an object's plan as `<action> <id>: <detail> + <detail> [<phase>]`. A detail is a blocker
 * (`<target> <reason> have<want`), an error (`refused <code>`), a condition type, or drift
 * (`<class> <path> by <manager> <action>`). `unsettled` means that drift is unknown.
 */
function formatObjectPlan(plan: ObjectPlan): string {
  const details = [
    ...plan.blockers.map(
      ({ to, reason, have, want }) =>
        `${withoutElasticGroups(objectKey(to))} ${reason} ${have}<${want}`,
    ),
    ...(plan.error === undefined ? [] : [`refused ${plan.error.code}`]),
    ...plan.conditions
      .map(({ type }) => type)
      .filter((type) => type !== "Drifted" && type !== "Waiting"),
    ...plan.drifts.map(({ drift, action }) =>
      [drift.class, drift.path, drift.manager && `by ${drift.manager}`, action]
        .filter((part) => part !== "")
        .join(" "),
    ),
    ...(plan.takesOver.length === 0 ? [] : [`takes over from ${plan.takesOver.join(", ")}`]),
  ];
  const action = plan.isDriftUnknown ? `${formatAction(plan)}, unsettled` : formatAction(plan);
  const prefix = details.length === 0 ? action : `${action}: `;
  return `${prefix}${details.join(" + ")} [${plan.phase}]`;
}

function formatAction({ ref, action, step }: ObjectPlan): string {
  const id = withoutElasticGroups(objectKey(ref.id));
  if (step === undefined) {
    const isWriting = action === "apply" || action === "revert";
    return isWriting ? `would ${action} ${id}` : `${action} ${id}`;
  }
  const after =
    step.after.length === 0 ? "" : ` after ${step.after.map(withoutElasticGroups).join(", ")}`;
  const transfer = step.transfer.length === 0 ? "" : " with transfer";
  return action === "revert"
    ? `revert ${id}${transfer}${after}`
    : `apply ${id} ${step.why}${transfer}${after}`;
}
