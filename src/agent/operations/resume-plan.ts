import type { Declarations } from "../../core/children/declarations/declarations.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { type StoredRollback } from "../../core/state/holds/stored-rollback.ts";
import { activeSuspension } from "../../core/state/holds/suspension.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { resolveTree } from "../children/tree-walk.ts";
import { Reconciler } from "../reconcile/reconciler.ts";
import { isKnownUnchanged } from "../source/comparer.ts";
import { StackRegistry } from "../stacks/registry.ts";
import { previewStack } from "./preview.ts";

const CONCURRENT_PLANS_MAX = 8;
const PLANNED_CHILDREN_MAX = 100;

/** Why a stack has no plan, or may not follow it. */
export type ResumeCaveat =
  "suspended" | "rolled-back" | "rollback-may-end" | "manual" | "removed" | "unplanned";

export interface ResumePlan {
  readonly plans: readonly StackStatus[];
  readonly caveats: ReadonlyMap<string, ResumeCaveat>;
  /** The `contentKey` of each stack that has a plan, by name. */
  readonly contents: ReadonlyMap<string, string | undefined>;
}

/**
 * Plans the newest commit for a stack and the descendants that it declares there, and writes nothing.
 * @throws {ClusterError}
 */
export async function planResume(root: Reconciler, signal: AbortSignal): Promise<ResumePlan> {
  const { agentNamespace, config, stacks } = root.setup;
  const plans = new Map<string, StackStatus>();
  const caveats = new Map<string, ResumeCaveat>();
  const contents = new Map<string, string | undefined>();
  let childCount = 0;
  async function record(stack: Reconciler): Promise<Declarations | undefined> {
    const { name } = stack.setup.config;
    const { caveat, plan } = await planStack(stack, root);
    if (caveat) caveats.set(name, caveat);
    if (plan === undefined) return undefined;
    plans.set(name, plan);
    contents.set(name, stack.source.contentKey);
    return stack.source.active?.declarations;
  }
  async function recordChild(child: StackConfig): Promise<Declarations | undefined> {
    childCount += 1;
    if (signal.aborted || childCount > PLANNED_CHILDREN_MAX) return undefined;
    await using stack = new Reconciler(root.setup.readOnlySetupOf(child), new StackRegistry());
    return await record(stack);
  }
  const tree = await resolveTree(
    {
      configured: [config],
      agentNamespace,
      concurrency: CONCURRENT_PLANS_MAX,
      isWanted: (each) => each === config || !each.parent?.invalid,
    },
    async (each) => (each === config ? record(root) : recordChild(each)),
  );
  for (const { name, parent } of [...tree.stacks, ...stacks.current.all]) {
    if (!parent || !plans.has(parent.name) || plans.has(name) || caveats.has(name)) continue;
    // Only the leader lists the pull requests that declare environments.
    const isRemoved =
      parent.environment === undefined && tree.children.has(parent.name) && !tree.byName.has(name);
    caveats.set(name, isRemoved ? "removed" : "unplanned");
  }
  return { plans: [...plans.values()], caveats, contents };
}

/** A resume ends the root's suspension, or else its rollback. Every other hold stays. */
async function planStack(
  stack: Reconciler,
  root: Reconciler,
): Promise<{ readonly plan?: StackStatus; readonly caveat?: ResumeCaveat }> {
  const isRoot = stack === root;
  const { config, ports } = stack.setup;
  const { content } = await stack.state.read();
  const isSuspended = activeSuspension(content, ports.clock.now()) !== undefined;
  if (isSuspended && !isRoot) return { caveat: "suspended" };
  const own = findLastingRollback(stack, root);
  const status = readStatus(content.status);
  const rollback = isRoot ? isSuspended && (own ?? status?.rollback) : own;
  const plan = await previewStack(stack, { hasDiffs: true });
  if (!rollback) return { plan, ...(config.apply.manual === true && { caveat: "manual" }) };
  return own && (await mayEndRollback(stack, own, status?.tip ?? own.from))
    ? { plan, caveat: "rollback-may-end" }
    : { caveat: "rolled-back" };
}

/** The stack's stored rollback, unless it is a descendant's that ends with the root's. */
function findLastingRollback(stack: Reconciler, root: Reconciler): StoredRollback | undefined {
  const [own, ofRoot] = [stack, root].map(({ state }) => state.current?.content.rollback);
  const endsWithRoot = own?.inheritedFrom !== undefined && own.since === ofRoot?.since;
  return stack !== root && endsWithRoot ? undefined : own;
}

/**
 * `RollbackReview` also runs during a suspension, so a stored rollback has outlasted `reviewedTip`. Only a
 * change of its cause since then can end it, or one that a window holds.
 */
async function mayEndRollback(
  { source }: Reconciler,
  { awaitedFix, seen }: StoredRollback,
  reviewedTip: string,
): Promise<boolean> {
  if (seen?.isHeld === true || source.tip === "" || reviewedTip === "") return true;
  const inputs = await source.inputs.idOf(source.inputs.current);
  const change = await source.comparer.compare(
    { commit: reviewedTip, inputs: seen?.baseline?.inputs ?? inputs },
    { commit: source.tip, inputs },
    { ignoresSuffix: true, awaitedFix },
  );
  return !isKnownUnchanged(change);
}
