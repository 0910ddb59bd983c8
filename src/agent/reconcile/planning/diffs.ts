import pLimit from "p-limit";
import type { DisclosureRule } from "../../../core/drift/disclosure/rule.ts";
import type { SecretValues } from "../../../core/manifests/inputs/secret-values.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import { type ObjectPlan } from "../../../core/plan/model/plan.ts";
import { preflightKey } from "../../../core/plan/model/snapshot.ts";
import { diffChange } from "../../../core/report/diff/change.ts";
import { withCalls } from "../../../core/report/status/calls.ts";
import { type ObjectStatus, type StackStatus } from "../../../core/state/status/status-document.ts";
import { type StackSetup } from "../../runtime/setup.ts";
import { dryRun } from "./cluster-queries.ts";
import { type PlannedPass } from "./planner-state.ts";

/** Adds field diffs and calls to a preview's status. Dry-runs any update that the plan did not. */
export async function addDiffs(
  status: StackStatus,
  { plan, snapshot }: PlannedPass,
  { ports, rules, concurrency }: StackSetup,
  values: { readonly rule: DisclosureRule; readonly secrets: SecretValues },
): Promise<StackStatus> {
  async function diffObject({ ref, pending }: ObjectPlan): Promise<Partial<ObjectStatus>> {
    if (pending?.step === undefined) return {};
    const { step, live } = pending;
    const result =
      live &&
      (snapshot.dryRuns.get(preflightKey(objectKey(ref.id), step.desiredHash)) ??
        (await dryRun({ ref, body: step.desired }, ports.cluster)));
    return diffChange(
      { ...pending, step },
      result?.kind === "accepted" ? result.object : undefined,
      { manager: rules.manager, ...values },
    );
  }
  const diffsById = new Map<string, Partial<ObjectStatus>>(
    await pLimit(concurrency).map(
      plan.active,
      async (each) => [objectKey(each.ref.id), await diffObject(each)] as const,
    ),
  );
  const objects = status.objects.map((each) => ({
    ...each,
    ...diffsById.get(each.id),
    ...(each.restartsPods === true ? { restartsPods: true } : {}),
  }));
  return withCalls({ ...status, objects }, snapshot.desired.graph.calls.edges);
}
