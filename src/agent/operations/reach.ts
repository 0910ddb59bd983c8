import { dequal } from "dequal";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { findRolloutBefore } from "../../core/target/inheritance.ts";
import { readChanges } from "../children/affected-children.ts";
import { type DeclaredFamily, resolveTree } from "../children/tree-walk.ts";
import { Reconciler } from "../reconcile/reconciler.ts";
import { StackRegistry } from "../stacks/registry.ts";
import { StackCheckout } from "../stacks/stack-checkout.ts";

const CONCURRENT_RENDERS_MAX = 4;

export interface Move {
  /** Opened apart from the running stack. For a rollback, it has planned the target. */
  readonly stack: Reconciler;
  /** A standby has none. */
  readonly running: Pick<StackRegistry, "get">;
  /** The present tree of stacks, and what it was built from. */
  readonly family: DeclaredFamily;
  /** Empty if the tip is wanted, and cannot be read. */
  readonly commit: string;
  readonly signal: AbortSignal;
}

interface Declared {
  readonly commit: string;
  /** Unset if they stay as they are. */
  readonly declarations?: Declarations | undefined;
}

/**
 * The stacks that would be below a stack if it ran another commit. A stack that exists is also listed with its
 * present settings.
 * @returns `undefined` if they are unknown, because a parent cannot be rendered.
 * @throws {ClusterError}
 */
export async function readReach(move: Move): Promise<readonly StackConfig[] | undefined> {
  const { agentNamespace, config: top } = move.stack.setup;
  const { previous } = move.family;
  const results = new Map<string, Declared | undefined>();
  const tree = await resolveTree(
    {
      configured: previous.stacks.filter(({ parent }) => parent === undefined),
      agentNamespace,
      ...move.family,
      concurrency: CONCURRENT_RENDERS_MAX,
      isWanted: (each) =>
        descendsFrom(each, top.name)
          ? declaresChildren(each) && (each.parent?.isRemoved ?? each.parent?.invalid) === undefined
          : each.name === top.name || descendsFrom(top, each.name),
    },
    async (config) => {
      const { name, parent } = config;
      if (descendsFrom(top, name)) return undefined;
      const inherited = parent?.sharesCommit ? results.get(parent.name)?.commit : undefined;
      const commit = name === top.name ? move.commit : inherited;
      results.set(name, move.signal.aborted ? undefined : await readDeclared(config, commit, move));
      return results.get(name)?.declarations;
    },
  );
  if ([...results.values()].includes(undefined)) return undefined;
  return tree.stacks
    .filter((each) => descendsFrom(each, top.name))
    .flatMap((each) => [each, previous.byName.get(each.name) ?? each]);
}

/** @param commit Unset for a stack that follows a ref of its own. */
async function readDeclared(
  config: StackConfig,
  commit: string | undefined,
  move: Move,
): Promise<Declared | undefined> {
  const { setup, source } = move.stack;
  if (config.name === setup.config.name && source.desired?.revision === move.commit) {
    return { commit: move.commit, declarations: source.active?.declarations };
  }
  const unchanged = await readIfUnchanged(config, commit, move);
  if (unchanged !== undefined) return unchanged;
  const reader = new StackCheckout(setup, config, { collect: () => undefined });
  const repository = setup.openOtherSource(config);
  try {
    await reader.refresh(() => repository, commit);
  } finally {
    await repository.close();
  }
  const checkout = reader.checkout ?? (await readWithoutRender(config, move));
  if (checkout !== undefined) {
    return { commit: commit ?? reader.tip, declarations: checkout.declarations };
  }
  // A running stack keeps its children when it rejects a commit.
  const active = move.running.get(config.name)?.source.desired;
  const isRejected = reader.fault === "InvalidCommit";
  return active && isRejected ? { commit: active.revision } : undefined;
}

/** Saves a render if the stack runs with these settings, and the commit changes none of its files. */
async function readIfUnchanged(
  config: StackConfig,
  commit: string | undefined,
  { running }: Move,
): Promise<Declared | undefined> {
  const stack = running.get(config.name);
  if (stack?.source.active === undefined || !dequal(stack.setup.config, config)) return undefined;
  const { desired, footprint = ["."] } = stack.source.active;
  if (commit === undefined || commit === desired.revision) return { commit: desired.revision };
  // With `children.folders`, any new folder may declare a child.
  if (commit === "" || (config.children?.folders.length ?? 0) > 0) return undefined;
  const changes = await readChanges(desired.revision, commit, stack.setup.ports.source);
  return changes?.files.touches(footprint) === false ? { commit } : undefined;
}

/** What the agent would run while Git is down: in a rollback a stored revision, or else the last tip that it read. */
async function readWithoutRender(
  config: StackConfig,
  { commit, running, stack: { setup, source } }: Move,
): Promise<Pick<Declared, "declarations"> | undefined> {
  const current = running.get(config.name)?.source;
  if (current === undefined) return undefined;
  if (commit === "") return current.target.kind === "pinned" ? current.tipRevision : current.active;
  const { history } = source.target.pin;
  const rollout = history && findRolloutBefore(history, current.loader.history.rollouts);
  if (rollout === undefined) return undefined;
  const copy = new Reconciler({ ...setup.readOnlySetupOf(config), config }, new StackRegistry());
  try {
    await copy.state.read();
    return (await copy.source.loader.load(rollout, true).catch(tolerate(SourceError)))?.checkout;
  } finally {
    await copy.close();
  }
}
