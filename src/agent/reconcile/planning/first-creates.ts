// A dry run says whether it would create its object, so a new stack needs no GET before it. To learn which
// dry runs to send, the stack is planned once as if its objects were absent. Nothing else of that plan is used.

import {
  kindKey,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../../core/model/object/object-id.ts";
import type { Plan } from "../../../core/plan/model/plan.ts";
import type { Snapshot } from "../../../core/plan/model/snapshot.ts";
import type { QueryResult } from "./cluster-queries.ts";
import { ofType, type QueryRunner } from "./query-runner.ts";

/** With fewer objects, the added plan costs more than it saves. With more, lists replace most of their GETs. */
const OBJECT_COUNTS = { min: 4, max: 100 };

interface Deps {
  readonly queries: Pick<QueryRunner, "run" | "dryRunIfAbsent">;
  readonly addResults: (results: readonly QueryResult[], slowKeys: readonly ObjectKey[]) => void;
  readonly planAsAbsent: (keys: readonly ObjectKey[]) => Promise<Plan>;
}

/** Adds the query results that a stack's first plan would only ask for. @param refs The objects in Git. */
export async function prepareFirstPlan(
  refs: ReadonlyMap<ObjectKey, ObjectRef>,
  snapshot: Snapshot,
  deps: Deps,
): Promise<void> {
  await preflightFirstCreates(refs, snapshot, deps);
  await readUnobserved(snapshot, deps);
}

/**
 * Adds the dry runs that would create an object, each with that object's absence. The planner asks for all
 * other dry runs as usual.
 */
async function preflightFirstCreates(
  refs: ReadonlyMap<ObjectKey, ObjectRef>,
  { members, observations, rules }: Snapshot,
  { queries, addResults, planAsAbsent }: Deps,
): Promise<void> {
  if (members.size > 0 || !rules.isPreflighted || refs.size > OBJECT_COUNTS.max) return;
  const unread = [...refs].filter(([key]) => !observations.has(key));
  // The objects in a new Namespace get no dry run.
  if (unread.some(([, { id }]) => kindKey(id) === "Namespace")) return;
  const [sample] = unread;
  if (sample === undefined || unread.length < OBJECT_COUNTS.min) return;
  // In a take-over the objects exist, and each of these dry runs would be wasted.
  const read = await queries.run([{ type: "object", ref: sample[1] }]);
  addResults(read.queryResults, read.slowKeys);
  if (observations.get(sample[0])?.kind !== "absent") return;
  const plan = await planAsAbsent(unread.slice(1).map(([key]) => key));
  const unreadKeys = new Set(unread.map(([key]) => key));
  const { queryResults, slowKeys } = await queries.dryRunIfAbsent(
    ofType(plan.queries, "dry-run").filter(({ ref }) => unreadKeys.has(objectKey(ref.id))),
  );
  addResults(queryResults, slowKeys);
}

/** Reads the objects that no watch shows. A plan without them would only ask for these reads. */
async function readUnobserved(
  { desired, observations }: Snapshot,
  { queries, addResults }: Deps,
): Promise<void> {
  const reads = desired.manifests
    .filter(({ id, hook }) => hook === undefined && !observations.has(objectKey(id)))
    .map(({ id, apiVersion }) => ({ type: "object", ref: { id, apiVersion } }) as const);
  if (reads.length === 0) return;
  const { queryResults, slowKeys } = await queries.run(reads);
  addResults(queryResults, slowKeys);
}
