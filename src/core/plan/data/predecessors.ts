import type { Manifest } from "../../manifests/manifest.ts";
import { CLAIM, claimKey } from "../../model/object/claims.ts";
import { type ObjectId, objectKey, parseObjectId } from "../../model/object/object-id.ts";
import type { DataRecord, DataUse } from "../../state/records/stored-data.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { findStackWithKey } from "../model/snapshot.ts";
import { hasClaim } from "../policy/claimed-data.ts";
import { holdsData } from "../policy/data-loss.ts";
import { isProbableSuccessor } from "../prune/probable-move.ts";
import { mergeUses, selectDataUse } from "./uses.ts";

/** A rename may take two commits. A similar object that arrives later than this is a new one. */
const RENAME_MS_MAX = 7 * 24 * 3_600_000;

export interface Predecessor {
  readonly id: ObjectId;
  /** Set if it was in another stack. */
  readonly stack?: string | undefined;
  readonly use: DataUse;
}

export function collectUses(context: PlanContext): DataRecord["uses"] {
  return mergeUses(context.snapshot.data?.record.uses ?? new Map(), context.select(selectDataUse));
}

/**
 * The object itself as it ran, or else the similar ones that have lately left Git, in any stack.
 * @param item The object whose write waits for the answer.
 */
export function listPredecessors(
  manifest: Manifest,
  item: ObjectState,
  context: PlanContext,
): Queried<readonly Predecessor[]> {
  const { snapshot } = context;
  const { id, body } = manifest;
  const uses = context.computeOncePerPlan(collectUses);
  const own = uses.get(objectKey(id));
  if (own !== undefined) return withoutQueries(own.state === "given-up" ? [] : [{ id, use: own }]);
  if (!hasClaim(body) && !holdsData(body, snapshot.rules)) return withoutQueries([]);
  const { otherData = new Map<string, never>() } = snapshot;
  if (otherData === "unread") {
    return { value: [], queries: [{ type: "other-data", ref: item.ref }] };
  }
  // Unrelated stacks often run the same database, so images alone say too little.
  const foreign = [...otherData]
    .flatMap(([stack, each]) =>
      listSimilar(manifest, each, context).map((found) => ({ ...found, stack })),
    )
    .filter(({ id: from }) => from.name === id.name || from.namespace === id.namespace);
  // The other stack may not have fetched the commit that drops its object.
  if (foreign.length > 0 && !snapshot.stackChecks.has(item.key)) {
    return { value: [], queries: [{ type: "other-stacks", ref: item.ref }] };
  }
  const similar = [...listSimilar(manifest, uses, context), ...foreign];
  return withoutQueries(similar.filter((each) => hasLeftGit(each, context)));
}

/** Those of one stack's objects that the manifest may replace. */
function listSimilar(
  manifest: Manifest,
  uses: DataRecord["uses"],
  { snapshot, states }: PlanContext,
): readonly Predecessor[] {
  const all = [...uses].flatMap(([key, use]) => {
    const id = parseObjectId(key);
    return id === undefined ? [] : { id, use };
  });
  // A claim that had a workload moves with it, and not to a claim that has none.
  const mounted = new Set(
    all.flatMap(({ id, use }) =>
      id.kind === CLAIM ? [] : use.claims.map(([name]) => claimKey(id.namespace, name)),
    ),
  );
  // A hold that has begun does not run out.
  const sinceMs = (snapshot.data?.record.heldSinceMs ?? snapshot.nowMs) - RENAME_MS_MAX;
  return all.filter(({ id, use: { images, leftAtMs = Infinity, state } }) => {
    const key = objectKey(id);
    if (state === "given-up" || leftAtMs < sinceMs || mounted.has(key) || states.has(key)) {
      return false;
    }
    return isProbableSuccessor(manifest, id, images);
  });
}

/** A stack whose Git cannot be read still has its objects, unless it has recorded otherwise. */
function hasLeftGit({ id, stack, use }: Predecessor, { snapshot }: PlanContext): boolean {
  if (findStackWithKey(objectKey(id), snapshot) !== undefined) return false;
  if (stack === undefined || use.leftAtMs !== undefined) return true;
  return snapshot.otherStacks.all().some(({ name, keys }) => name === stack && keys !== undefined);
}
