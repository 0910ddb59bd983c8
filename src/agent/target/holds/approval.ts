import { isApprovedWithParent } from "../../../core/children/settings/holds.ts";
import type { StoredHolds } from "../../../core/state/holds/stored-holds.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import type { HoldContext } from "./context.ts";
/** Holds all writes of a manual stack, except while a request of `lockstep sync` covers it. */
export class ApprovalHold {
  /** Makes a stack that only plans show what `sync --prune` would do. */
  previewsPrune = false;
  readonly #context: HoldContext;

  constructor(context: HoldContext) {
    this.#context = context;
  }

  get hold(): StackHold | undefined {
    if (!this.isNeeded || this.#isInApprovedRollback) return undefined;
    const isRemoved = this.#context.setup.config.parent?.isRemoved === true;
    const isAwaited = this.#listApprovals().length === 0 || (isRemoved && this.awaitsPrune);
    return isAwaited ? { cause: "approval" } : undefined;
  }

  /** Whether the stack writes only in a sync: it is manual, or an ancestor has yet to apply its declaration. */
  get isNeeded(): boolean {
    const { setup, state } = this.#context;
    const { apply, name, parent: { lineage = [] } = {} } = setup.config;
    return (
      apply.manual === true ||
      lineage.some((ancestor, index) =>
        state
          .contentOf(ancestor)
          ?.heldDeclarations?.unapproved?.includes(lineage[index + 1] ?? name),
      )
    );
  }

  /** Whether a manual Application keeps its orphans, because no `sync --prune` is running. */
  get awaitsPrune(): boolean {
    const { parent } = this.#context.setup.config;
    return (
      parent?.isManualInTool === true &&
      parent.tool?.syncOptions?.prunesInEachSync !== true &&
      !this.previewsPrune &&
      !this.#listApprovals().some((each) => each.requestedPrune === each.requestedSync)
    );
  }

  /** Whether a state has a sync request for this stack's content, or for a commit that `compared` has rendered. */
  isGivenBy(content: StoredHolds | undefined, compared = this.#context.setup.config): boolean {
    const { registry, setup } = this.#context;
    const { approvedContent = [], requestedSync: commit } = content ?? {};
    if (commit === undefined) return false;
    return (
      registry.children.hasRendered(compared, commit) ||
      approvedContent.includes(registry.get(setup.config.name)?.source.contentKey ?? "")
    );
  }

  /** A rollback needs no approval, unless a parent that is not manual leads to files that the stack never ran. */
  get #isInApprovedRollback(): boolean {
    const { registry, setup, state } = this.#context;
    const { config, stacks } = setup;
    const { pin, revision } = registry.get(config.name)?.source.target ?? {};
    const { name = "", sharesCommit } = config.parent ?? {};
    if (state.lastKnown?.rollback || !sharesCommit || !pin?.rollback?.inheritedFrom) {
      return pin?.rollback !== undefined;
    }
    return (
      revision?.isSubstitute === true || isApprovedWithParent(config, stacks.current.get(name))
    );
  }

  /** The states, here or in an ancestor, whose sync request covers this stack. */
  #listApprovals(): readonly StoredHolds[] {
    const { setup, state } = this.#context;
    const approvals: StoredHolds[] = [];
    // A request counts once this stack has rendered its commit. Where a parent and its child follow
    // different repositories or refs, the parent is checked instead.
    let compared = setup.config;
    for (let stack = setup.config; ;) {
      const content = state.contentOf(stack.name);
      if (content && this.isGivenBy(content, compared)) approvals.push(content);
      const above = setup.stacks.current.get(stack.parent?.name ?? "");
      if (above === undefined || !isApprovedWithParent(stack, above)) return approvals;
      if (stack.parent?.sharesCommit !== true) compared = above;
      stack = above;
    }
  }
}
