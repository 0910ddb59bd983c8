import { listText, shortCommit } from "../../../core/model/base/text.ts";
import { type StoredRollback } from "../../../core/state/holds/stored-rollback.ts";
import { NO_SYNC_REQUEST } from "../../../core/state/holds/sync-request.ts";
import type { ActivationFacts } from "../../../core/target/facts.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import { findHold } from "../../../core/target/holds.ts";
import { NOTICE } from "../../../ports/log-port.ts";
import { isKnownChanged, isKnownUnchanged } from "../../source/comparer.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import type { HoldContext } from "./context.ts";
import { ParentRollbackFollower } from "./parent-rollback.ts";
import { RollbackReview } from "./rollback-review.ts";

const PINNED_SHOWN_MAX = 5;

/**
 * Keeps a stack at the target of the rollback that a user, `onFailure` or its parent has asked for.
 * Async methods throw `ClusterError`.
 */
export class RollbackHold {
  isPreview = false;
  /** What a preview plans. It need not be stored. */
  previewed: StoredRollback | undefined;
  readonly ofParent: ParentRollbackFollower;
  readonly #context: HoldContext;
  readonly #review: RollbackReview;

  constructor(context: HoldContext) {
    this.#context = context;
    this.ofParent = new ParentRollbackFollower(context);
    this.#review = new RollbackReview(context);
  }

  /** A removed child has none, because it has no revision to return to. */
  get requested(): StoredRollback | undefined {
    const { setup, state } = this.#context;
    if (this.isPreview) return this.previewed;
    return setup.config.parent?.isRemoved === true ? undefined : state.lastKnown?.rollback;
  }

  get hold(): StackHold | undefined {
    const { requested: rollback } = this;
    if (rollback === undefined) return undefined;
    const pinned = this.#pinnedChildren ?? [];
    const what = `it undoes the addition, removal or move of ${listText(pinned, PINNED_SHOWN_MAX)}, until Git changes that child`;
    const texts = [...this.#review.explainDoubts(rollback), ...(pinned.length === 0 ? [] : [what])];
    return {
      cause: "rollback",
      rollback,
      at: { commit: rollback.to, inputs: rollback.toInputs },
      isUndecided: this.#review.hasComparisonFailed,
      warnings: texts.map((each) => ({ where: "rollback", what: each })),
    };
  }

  /** Whether a rollback was requested or has ended since these facts were read. */
  hasChangedSince({ holds, parent }: ActivationFacts<unknown>): boolean {
    const asked = this.ofParent.openRequest?.rollback;
    const isNewRequest = asked !== undefined && !isSameRollback(asked, parent?.request?.rollback);
    return isNewRequest || !isSameRollback(this.requested, findHold(holds, "rollback")?.rollback);
  }

  /**
   * Ends the stored rollback if the tip has changed its cause since it began. The first call
   * stores that cause, and the tip as `seen`, for later calls to compare with.
   * @param rendered The tip's checkout, if it is valid.
   * @returns whether to activate again: the rollback has ended, or a window holds (or held) the commit
   * that would end it.
   */
  async endIfSuperseded(
    tip: string,
    rendered: LoadedRevision | undefined,
    isHeldByWindow: () => Promise<boolean>,
  ): Promise<boolean> {
    const rollback = this.requested;
    if (rollback === undefined) return false;
    if (rollback.seen && this.#context.hasOpenRequest()) return false;
    if (await this.#unpinChangedChildren(rollback, rendered)) return true;
    const reviewed = await this.#withoutInvalidTip(rollback, rendered);
    const updatedRollback = await this.#review.assess(reviewed, tip, rendered, {
      onlyChildren: await this.#findPinnedScope(rollback),
      isHeldByWindow,
    });
    if (updatedRollback === rollback) return false;
    const isWritten = await this.#context.state.write(({ keptRollbacks = [], ...latestState }) => {
      if (!isSameRollback(latestState.rollback, rollback)) return {};
      // A sync that was still running must not deploy the undone change again after a resume.
      const endedSync = !rollback.seen && NO_SYNC_REQUEST;
      if (updatedRollback) return { ...endedSync, rollback: updatedRollback };
      const kept = [...keptRollbacks, rollback.since].filter(this.#context.isKeptByChild);
      return { rollback: undefined, keptRollbacks: kept.length > 0 ? kept : undefined };
    });
    if (!isWritten) return false;
    if (updatedRollback !== undefined) {
      return updatedRollback.seen?.isHeld === true || rollback.seen?.isHeld === true;
    }
    const rest = this.#context.isKeptByChild(rollback.since)
      ? ", but not those of its children"
      : "";
    this.#context.setup.ports.log.info(`commit ${shortCommit(tip)} ends the rollback${rest}`, {
      ...NOTICE,
      stack: this.#context.setup.config.name,
      commit: tip,
    });
    return true;
  }

  /**
   * The children's commit that a rollback undoes may be invalid for their parent, and so shows no change of a
   * pinned child. The repair then takes its place as the tip that was seen, unless it ends the rollback itself.
   */
  async #withoutInvalidTip(
    rollback: StoredRollback,
    tip: LoadedRevision | undefined,
  ): Promise<StoredRollback> {
    const { seen, ...unseen } = rollback;
    const { awaitedFix, from, fromInputs, span } = rollback;
    const pinned = this.#pinnedChildren ?? [];
    if (!tip || !span || !seen || seen.isHeld !== undefined || pinned.length === 0) return rollback;
    const difference = await this.#context.comparer.compare(
      { commit: from, inputs: fromInputs },
      { commit: tip.commit, inputs: tip.inputsId },
      { awaitedFix, ignoresSuffix: true, onlyChildren: [] },
    );
    return isKnownChanged(difference) ? rollback : unseen;
  }

  /** The children that go back to this stack's commit. `undefined` until its children have been divided. */
  get #pinnedChildren(): readonly string[] | undefined {
    return this.#context.state.current?.content.childrenAhead?.rollback?.pinned;
  }

  /** Lets each pinned child follow the tip again once Git has changed it. @returns whether there was one. */
  async #unpinChangedChildren(
    { seen }: StoredRollback,
    rendered: LoadedRevision | undefined,
  ): Promise<boolean> {
    const { comparer, inputs: stackInputs, queue, state } = this.#context;
    const ahead = state.current?.content.childrenAhead;
    const { rollback } = ahead ?? {};
    if (!ahead || !rollback || rollback.pinned.length === 0 || !seen || !rendered) return false;
    const inputs = await stackInputs.idOf(rendered.inputs);
    const changed = await comparer.compare(
      { commit: seen.commit, inputs },
      { commit: rendered.commit, inputs },
      { ignoresSuffix: true, onlyChildren: rollback.pinned },
    );
    const pinned = rollback.pinned.filter(
      (name) => typeof changed === "string" || !changed.has(name),
    );
    if (pinned.length === rollback.pinned.length) return false;
    queue.requestPass();
    const unpinned = [
      rollback.unpinned ?? [],
      rollback.pinned.filter((name) => !pinned.includes(name)),
    ].flat();
    const childrenAhead = { ...ahead, rollback: { ...rollback, pinned, unpinned } };
    return state.write(() => ({ childrenAhead }));
  }

  /**
   * A parent's rollback holds its own objects and its pinned children, so only their change ends it. If it
   * holds neither, the next change of any child does, and the tree's history goes on.
   */
  async #findPinnedScope(rollback: StoredRollback): Promise<readonly string[] | undefined> {
    const pinned = this.#pinnedChildren;
    if (pinned === undefined || pinned.length > 0) return pinned;
    const difference = await this.#context.comparer.compare(
      { commit: rollback.to, inputs: rollback.toInputs },
      { commit: rollback.from, inputs: rollback.fromInputs },
      { ignoresSuffix: true, onlyChildren: [] },
    );
    return isKnownUnchanged(difference) ? undefined : [];
  }
}

const ROLLBACK_IDENTITY = ["to", "toInputs", "since", "allowsDowngrade"] as const;
type RollbackIdentity = Pick<StoredRollback, (typeof ROLLBACK_IDENTITY)[number]>;

function isSameRollback(a: RollbackIdentity | undefined, b: RollbackIdentity | undefined): boolean {
  return ROLLBACK_IDENTITY.every((key) => a?.[key] === b?.[key]);
}
