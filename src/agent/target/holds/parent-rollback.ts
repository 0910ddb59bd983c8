import { dequal } from "dequal";
import {
  keepsRollback,
  rollbackKeyOf,
  type StoredRollback,
} from "../../../core/state/holds/stored-rollback.ts";
import { findChildTarget, listUndoneInChild } from "../../../core/state/rollback/child-rollback.ts";
import { findEnds, storeRollback } from "../../../core/state/rollback/rollback-target.ts";
import { withChildrenOnly } from "../../../core/state/rollback/tree-history.ts";
import type { CommitWithInputs, RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import type { ParentRollback } from "../../../core/target/facts.ts";
import { isKnownUnchanged } from "../../source/comparer.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import type { HoldContext } from "./context.ts";

interface ChildTip {
  /** Empty if the child has got none since the agent started. */
  readonly commit: string;
  /** Its newest valid revision. */
  readonly newest: LoadedRevision | undefined;
}

/**
 * Turns a parent's rollback into an ordinary one of this child, if it has changed since the parent's target.
 * Git ends that like any other, and so does `lockstep resume` of the parent.
 */
export class ParentRollbackFollower {
  readonly #context: HoldContext;
  /** The request for which the child has found nothing to undo, as far as it can tell without Git. */
  #postponed: string | undefined;

  constructor(context: HoldContext) {
    this.#context = context;
  }

  /** The parent's rollback, until this child has stored its answer. */
  get openRequest(): ParentRollback | undefined {
    const { request } = this.#context.parentPin() ?? {};
    if (request === undefined || this.#context.setup.config.parent?.isRemoved === true) {
      return undefined;
    }
    const answered = this.#context.state.current?.content.answeredRollback;
    return answered === keyOf(request) ? undefined : request;
  }

  /** Whether the child's next pass may begin a rollback. */
  get isAboutToAnswer(): boolean {
    const request = this.openRequest;
    if (request === undefined) return false;
    return !request.isTipMissing || this.#postponed !== keyOf(request);
  }

  /** Whether the child has found that it need not follow the rollback that began at `since`. */
  staysOutOf(since: string): boolean {
    const { answeredRollback = "", rollback } = this.#context.state.current?.content ?? {};
    return answeredRollback.startsWith(`${since} `) && rollback?.since !== since;
  }

  /**
   * @returns whether the state has changed.
   * @throws {ClusterError}
   */
  async update(tip: ChildTip): Promise<boolean> {
    const { state } = this.#context;
    const request = this.openRequest;
    const stored = state.current?.content.rollback;
    const isResumed = stored !== undefined && this.#isResumed(stored);
    if (request === undefined && !isResumed) return false;
    const answer = request && (await this.#answer(request, stored, isResumed, tip));
    // A comparison may take long enough for the parent to be resumed.
    const key = keyOf(request);
    if (key !== keyOf(this.openRequest)) return false;
    if (request && this.#mayPostpone(request) && (answer ?? stored) === undefined) {
      this.#postponed = key;
      return false;
    }
    const mark = key !== undefined && { answeredRollback: key };
    return state.write((latest) => {
      if (!dequal(latest.rollback, stored)) return {};
      return {
        ...mark,
        rollback: undefined,
        ...(answer && storeRollback(answer, this.#rollouts, latest)),
      };
    });
  }

  /** Whether an ancestor asked for this rollback, and a user has since resumed or replaced that one. */
  #isResumed({ inheritedFrom = "", since }: StoredRollback): boolean {
    const { setup, state } = this.#context;
    const { lineage = [] } = setup.config.parent ?? {};
    const index = lineage.indexOf(inheritedFrom);
    return (index < 0 ? [] : lineage.slice(index)).some((name) => {
      const content = state.contentOf(name);
      return content !== undefined && !keepsRollback(content, since);
    });
  }

  /** Whether a child that finds nothing to undo looks again once Git can be read. */
  #mayPostpone({ isTipMissing }: ParentRollback): boolean {
    return isTipMissing && this.#sharesCommit;
  }

  /** @param isReplaced Whether `stored` answered an earlier request, which this one replaces. */
  async #answer(
    request: ParentRollback,
    stored: StoredRollback | undefined,
    isReplaced: boolean,
    tip: ChildTip,
  ): Promise<StoredRollback | undefined> {
    const rollouts = this.#rollouts;
    const current = isReplaced ? undefined : stored;
    const first = rollouts.findIndex(({ inheritedFrom }) => inheritedFrom === undefined);
    const ownRollouts = rollouts.slice(Math.max(0, first));
    const answer = await this.#choose(request, isReplaced ? ownRollouts : rollouts, current, tip);
    const { allowsDowngrade, since } = request.rollback;
    return allowsDowngrade && answer?.since === since ? { ...answer, allowsDowngrade } : answer;
  }

  /** @param current A rollback that the child is in already. It stays, but may have to go further back. */
  async #choose(
    request: ParentRollback,
    records: readonly RolloutRecord[],
    current: StoredRollback | undefined,
    tip: ChildTip,
  ): Promise<StoredRollback | undefined> {
    const undone = this.#listUndone(request, records);
    const target =
      findChildTarget(records, undone, request.rollback) ?? this.#findForgottenTarget(request);
    const [from] = records;
    if (target === undefined || from === undefined) return current;
    if (current !== undefined) {
      const ends = findEnds(this.#rollouts, { target, from }, current);
      return extendRollback(current, ends, undone, request.rollback.since);
    }
    if (undone.length === 0) {
      const waiting = await this.#findUndoneWaiting(request, tip, from);
      return waiting && this.#rollbackOf(request, target, waiting);
    }
    return this.#rollbackOf(request, target, from);
  }

  #listUndone(
    { history, isDeclarationChanged, rollback }: ParentRollback,
    records: readonly RolloutRecord[],
  ): readonly RolloutRecord[] {
    const [target] = history?.kept ?? [];
    if (history === undefined || target === undefined) return [];
    const child = { hasOwnSource: !this.#sharesCommit, isDeclarationChanged };
    return listUndoneInChild(records, { rollback, target, undone: history.undone }, child);
  }

  /** If the child's history no longer reaches back so far, the parent's commit has its files. */
  #findForgottenTarget({ rollback }: ParentRollback): CommitWithInputs | undefined {
    const isTruncated = (this.#context.state.rollouts.at(-1)?.number ?? 1) > 1;
    return isTruncated && this.#sharesCommit ? { commit: rollback.to } : undefined;
  }

  /** The tip, if an undone commit has a change that the child has not begun, as behind a gate. */
  async #findUndoneWaiting(
    request: ParentRollback,
    { commit: tip, newest }: ChildTip,
    last: RolloutRecord,
  ): Promise<CommitWithInputs | undefined> {
    const { loader } = this.#context;
    if (newest === undefined) return undefined;
    const { declarations, desired } = newest.checkout;
    const commit = tip || newest.commit;
    // A child that looks again later can go by an older revision than its tip.
    const isNewEnough = commit === newest.commit || this.#mayPostpone(request);
    const isLeaf = (declarations?.children.length ?? 0) === 0;
    if (isNewEnough && isLeaf && last.content === loader.digestContent(desired)) return undefined;
    return (await this.#hasChanged(request, commit))
      ? { commit, inputs: newest.inputsId }
      : undefined;
  }

  /** Whether Git may have changed the child between the parent's target and `commit`. */
  async #hasChanged(
    { history, isDeclarationChanged, rollback }: ParentRollback,
    commit: string,
  ): Promise<boolean> {
    if (isDeclarationChanged || !this.#sharesCommit) return isDeclarationChanged;
    const options = { ignoresSuffix: true, cannotWait: true };
    const target = history?.kept[0]?.commit ?? rollback.to;
    return !isKnownUnchanged(await this.#context.comparer.compareCommits(target, commit, options));
  }

  #rollbackOf(
    { rollback }: ParentRollback,
    target: CommitWithInputs,
    from: CommitWithInputs,
  ): StoredRollback {
    const { automatic, oneStep, reason, requestedBy, since } = rollback;
    return {
      ...findEnds(this.#rollouts, { target, from }),
      since,
      reason,
      ...(requestedBy !== undefined && { requestedBy }),
      ...(automatic && { automatic }),
      ...(oneStep && { oneStep }),
      inheritedFrom: rollback.inheritedFrom ?? this.#context.setup.config.parent?.name ?? "",
    };
  }

  get #rollouts(): readonly RolloutRecord[] {
    const { current, rollouts } = this.#context.state;
    return withChildrenOnly(rollouts, current?.content.childRollouts);
  }

  get #sharesCommit(): boolean {
    return this.#context.setup.config.parent?.sharesCommit === true;
  }
}

/** A child answers again if a person allows downgrades later. */
function keyOf(request: ParentRollback | undefined): string | undefined {
  const suffix = request?.rollback.allowsDowngrade ? " downgrade" : "";
  return request && rollbackKeyOf(request.rollback) + suffix;
}

/** Takes a stack's own rollback as far back as its parent's request, which began at `since`, needs it. */
function extendRollback(
  current: StoredRollback,
  ends: ReturnType<typeof findEnds>,
  undone: readonly RolloutRecord[],
  since: string,
): StoredRollback {
  const { seen, awaitedFix: _, span: __, toInputs: ___, ...own } = current;
  // A new start time makes the children that have released since answer the request again.
  if (undone[0]?.childrenOnly === true) return { ...own, ...ends, since };
  const isFarEnough = !undone.some(({ commit }) => commit === current.to);
  return isFarEnough ? current : { ...own, ...ends, ...(seen && { seen }) };
}
