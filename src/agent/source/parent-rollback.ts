import { findChildTarget, listUndoneInChild } from "../../core/plan/inventory/child-rollback.ts";
import {
  parseRollback,
  rollbackKeyOf,
  type StoredRollback,
} from "../../core/plan/inventory/stored-rollback.ts";
import type { RolloutRecord } from "../../core/report/documents/rollout-record.ts";
import type { CommitWithInputs, ParentRollback, PinForChildren } from "../../core/target/facts.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import { type Comparer, isKnownUnchanged } from "./comparer.ts";
import type { LoadedRevision } from "./revision.ts";
import type { RevisionLoader } from "./revision-loader.ts";

export interface ParentRollbackDeps {
  readonly state: Pick<InheritingStateStore, "current" | "rollouts" | "hasResumed" | "write">;
  readonly parentPin: () => PinForChildren | undefined;
}

interface Deps extends ParentRollbackDeps {
  readonly comparer: Pick<Comparer, "compareCommits">;
  readonly loader: Pick<RevisionLoader, "digestContent">;
}

/**
 * Turns a parent's rollback into an ordinary one of this child, if it has changed since the parent's target.
 * Git ends that like any other, and so does `lockstep resume` of the parent.
 */
export class ParentRollbackFollower {
  readonly #setup: Pick<StackSetup, "config">;
  readonly #deps: Deps;

  constructor(setup: Pick<StackSetup, "config">, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** The parent's rollback, until this child has stored its answer. */
  get openRequest(): ParentRollback | undefined {
    const { request } = this.#deps.parentPin() ?? {};
    if (request === undefined || this.#setup.config.parent?.isRemoved === true) return undefined;
    const answered = this.#deps.state.current?.content.answeredRollback;
    return answered === rollbackKeyOf(request.rollback) ? undefined : request;
  }

  /** Whether the child has found that it need not follow the rollback that began at `since`. */
  staysOutOf(since: string): boolean {
    const { answeredRollback = "", rollback } = this.#deps.state.current?.content ?? {};
    return answeredRollback.startsWith(`${since} `) && parseRollback(rollback)?.since !== since;
  }

  /**
   * @param newest The child's newest valid revision.
   * @returns whether the state has changed.
   * @throws {ClusterError}
   */
  async update(newest: LoadedRevision | undefined): Promise<boolean> {
    const { state } = this.#deps;
    const request = this.openRequest;
    const text = state.current?.content.rollback;
    const stored = parseRollback(text);
    const isResumed = stored !== undefined && state.hasResumed(stored);
    if (request === undefined && !isResumed) return false;
    const answer = request && (await this.#answer(request, stored, isResumed, newest));
    const rollback = answer === undefined ? "" : JSON.stringify(answer);
    const mark = request && { answeredRollback: rollbackKeyOf(request.rollback) };
    return state.write((latest) => (latest.rollback === text ? { ...mark, rollback } : {}));
  }

  /** @param isReplaced Whether `stored` answered an earlier request, which this one replaces. */
  async #answer(
    request: ParentRollback,
    stored: StoredRollback | undefined,
    isReplaced: boolean,
    newest: LoadedRevision | undefined,
  ): Promise<StoredRollback | undefined> {
    const { rollouts } = this.#deps.state;
    const current = isReplaced ? undefined : stored;
    const [last] = rollouts;
    const first = rollouts.findIndex(({ inheritedFrom }) => inheritedFrom === undefined);
    const ownRollouts = rollouts.slice(Math.max(0, first));
    // Earlier versions of the agent took a child back to the parent's commit, and stored nothing.
    const isBack = last?.inheritedFrom !== undefined && last.commit === request.rollback.to;
    if (isBack && stored === undefined)
      return this.#rollbackOf(request, last, ownRollouts[0] ?? last);
    const records = isReplaced ? ownRollouts : rollouts;
    const undone = this.#listUndone(request, records);
    const target = findChildTarget(records, undone) ?? this.#findForgottenTarget(request);
    const [from] = records;
    if (target === undefined || from === undefined) return current;
    if (current !== undefined) {
      const isFarEnough = !undone.some(({ commit }) => commit === current.to);
      const { toInputs: _, ...own } = current;
      return isFarEnough ? current : { ...own, ...targetFieldsOf(target) };
    }
    if (undone.length > 0) return this.#rollbackOf(request, target, from);
    const isWaiting = newest !== undefined && (await this.#isUndoneWaiting(request, newest, from));
    return isWaiting
      ? this.#rollbackOf(request, target, { commit: newest.commit, inputs: newest.inputsId })
      : undefined;
  }

  #listUndone(
    { history, isDeclarationChanged }: ParentRollback,
    records: readonly RolloutRecord[],
  ): readonly RolloutRecord[] {
    const [target] = history?.kept ?? [];
    if (history === undefined || target === undefined) return [];
    const child = { hasOwnSource: !this.#sharesCommit, isDeclarationChanged };
    return listUndoneInChild(records, { target, undone: history.undone }, child);
  }

  /** If the child's history no longer reaches back so far, the parent's commit has its files. */
  #findForgottenTarget({ rollback }: ParentRollback): CommitWithInputs | undefined {
    const isTruncated = (this.#deps.state.rollouts.at(-1)?.number ?? 1) > 1;
    return isTruncated && this.#sharesCommit ? { commit: rollback.to } : undefined;
  }

  /** Whether an undone commit has a change that the child has not begun, as behind a gate. It must not follow. */
  async #isUndoneWaiting(
    { isDeclarationChanged, rollback }: ParentRollback,
    { checkout, commit }: LoadedRevision,
    last: RolloutRecord,
  ): Promise<boolean> {
    const { comparer, loader } = this.#deps;
    const isLeaf = (checkout.declarations?.children.length ?? 0) === 0;
    if (isLeaf && last.content === loader.digestContent(checkout.desired)) return false;
    if (isDeclarationChanged || !this.#sharesCommit) return isDeclarationChanged;
    const options = { ignoresSuffix: true };
    return !isKnownUnchanged(await comparer.compareCommits(rollback.to, commit, options));
  }

  #rollbackOf(
    { rollback }: ParentRollback,
    target: CommitWithInputs,
    from: CommitWithInputs,
  ): StoredRollback {
    const { automatic, reason, requestedBy, since } = rollback;
    return {
      ...targetFieldsOf(target),
      from: from.commit,
      ...(from.inputs !== undefined && { fromInputs: from.inputs }),
      since,
      reason,
      ...(requestedBy !== undefined && { requestedBy }),
      ...(automatic && { automatic }),
      inheritedFrom: rollback.inheritedFrom ?? this.#setup.config.parent?.name ?? "",
    };
  }

  get #sharesCommit(): boolean {
    return this.#setup.config.parent?.sharesCommit === true;
  }
}

function targetFieldsOf({
  commit,
  inputs,
}: CommitWithInputs): Pick<StoredRollback, "to" | "toInputs"> {
  return { to: commit, ...(inputs !== undefined && { toInputs: inputs }) };
}
