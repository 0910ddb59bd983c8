import { dequal } from "dequal";
import pLimit from "p-limit";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Declarations } from "../../core/config/children/declarations.ts";
import { TreeChanges } from "../../core/manifests/files/footprint.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Checkout } from "../source/checkout.ts";
import type { ChangedStacks, CompareOptions } from "../source/comparer.ts";
import type { PinForChildren } from "../source/pins.ts";
import { compareChildren } from "./comparison.ts";
import type { RunningStack } from "./running-stack.ts";

/** Matches a Lockstep trailer. A trailer may apply to a child whose files did not change. */
const HAS_TRAILER = /^Lockstep-[\w-]+[ \t]*:/im;

interface RelayDeps {
  /** `undefined` unless the stack runs in this process with its current settings. */
  readonly running: (name: string) => RunningStack | undefined;
  /** The children that get their commits from the parent. */
  readonly sameCommitChildren: () => readonly StackConfig[];
  readonly allChildren: () => readonly StackConfig[];
  /** Whether this process is starting, restarting or stopping the stack. */
  readonly isInTransition: (name: string) => boolean;
  /** `undefined` for a stack that has not declared children. */
  readonly relayOf: (name: string) => CommitRelay | undefined;
  /** Starts, restarts and stops children. When it returns, `running` no longer finds the stopped ones. */
  readonly onDeclarationsChanged: () => void;
}

/** What one commit changes for the children. */
interface CommitChanges {
  readonly commit: string;
  /** `undefined` if the commits cannot be compared. */
  readonly changes: TreeChanges | undefined;
  /** Also true if Git could not be read. */
  readonly hasTrailer: boolean;
}

/**
 * Passes a parent's commits on to its children, together with the declarations of the same commit.
 * A child stays at the last commit that touched it, so other commits cause no work and no write for
 * it.
 */
export class CommitRelay {
  readonly #parentName: string;
  readonly #deps: RelayDeps;
  #declarations: Declarations | undefined;
  /**
   * The parent's pinned commit, or its newest valid tip. It is never an older revision that the parent fell
   * back to, because a child may already be ahead of that revision.
   */
  #parentCommit = "";
  #pin: PinForChildren = {};
  /** The commit of each child that has called `findTip`. */
  readonly #commitsByChild = new Map<string, string>();
  /** The children that wait for the parent to have a valid tip. */
  readonly #heldChildren = new Set<string>();
  /** The last invalid or unreadable tip that the children were notified of. */
  #rejectedTip = "";
  readonly #oneRefreshAtATime = pLimit(1);
  #queuedRefresh: Promise<void> | undefined;
  #hasFirstResult = false;

  constructor(parentName: string, deps: RelayDeps) {
    this.#parentName = parentName;
    this.#deps = deps;
  }

  /** The declarations that were last passed on. They are kept when the parent restarts. */
  get declarations(): Declarations | undefined {
    return this.#declarations;
  }

  /** Whether the parent has read a commit, or has failed to. */
  get hasFirstResult(): boolean {
    return this.#hasFirstResult;
  }

  /** Whether the declarations and the children's commits are those of the parent's tip, or of its pin. */
  get isAtTip(): boolean {
    const parent = this.#deps.running(this.#parentName);
    return (
      parent !== undefined &&
      isWantedCommitActive(parent) &&
      parent.source.wantedCommit === this.#parentCommit
    );
  }

  /**
   * Whether the parent may have a tip that it has not passed on to the children yet. False while a
   * rollback or a closed deployment window pins the parent to a commit.
   */
  get isBehind(): boolean {
    const source = this.#deps.running(this.#parentName)?.source;
    if (source === undefined) return true;
    if (source.pins.isPinned) return false;
    return source.tip === "" || ![this.#parentCommit, this.#rejectedTip].includes(source.tip);
  }

  /** The pin that was last passed on to the children. */
  get pin(): PinForChildren {
    return this.#pin;
  }

  /** The children whose content differs between two commits of the parent. @throws {SourceError} */
  async compare(
    before: string,
    after: Checkout,
    options: CompareOptions,
    source: SourcePort,
  ): Promise<ChangedStacks> {
    const { running, sameCommitChildren } = this.#deps;
    const active = running(this.#parentName)?.source.active;
    return compareChildren({ ...options, before, after, active }, sameCommitChildren(), {
      ...this.#deps,
      source,
    });
  }

  /** The commit that a child should be at. `undefined` until the child has called `findTip`. */
  commitOf(child: string): string | undefined {
    return this.#commitsByChild.get(child);
  }

  /**
   * Passes the parent's declarations, commit and pin on to its children. Call it whenever the parent may
   * have activated or rejected a commit. Calls must not overlap.
   */
  async forwardToChildren(parent: RunningStack, source: SourcePort): Promise<void> {
    const { active, wantedCommit: commit } = parent.source;
    const isCommitActive = isWantedCommitActive(parent);
    const isNew = commit !== "" && commit !== this.#parentCommit && commit !== this.#rejectedTip;
    const commitChanges =
      (isCommitActive && commit !== this.#parentCommit) || (hasSourceFailed(parent) && isNew)
        ? await this.readChanges(commit, source)
        : undefined;
    if (this.#deps.running(this.#parentName) !== parent || parent.source.active !== active) return;
    if (isCommitActive) [this.#parentCommit, this.#rejectedTip] = [commit, ""];
    // A restarted parent may fall back to an older revision, whose declarations must not replace the
    // current ones.
    const takesActiveDeclarations =
      active !== undefined && (isCommitActive || this.#declarations === undefined);
    this.#updateDeclarations(
      takesActiveDeclarations ? active.declarations : this.#declarations,
      hasSourceFailed(parent),
    );
    if (commitChanges !== undefined) this.#forwardCommit(commitChanges, isCommitActive);
    if (this.isAtTip) this.#requeueHeldChildren();
    this.#forwardPin(parent.source.pins.pinForChildren, isCommitActive);
  }

  /**
   * Passes the parent's pin on to the children, and requeues them if it changed. Until the parent
   * has activated its commit, the children keep their commit and their pin. Only the end of a
   * rollback reaches them at once.
   */
  #forwardPin(parentPin: PinForChildren, isCommitActive: boolean): void {
    const previous = this.#pin;
    const rollback = parentPin.rollback && previous.rollback;
    this.#pin = isCommitActive ? parentPin : { ...previous, rollback };
    const keys = ["rolledBackAt", "rollback", "window", "overrodeWindow"] as const;
    if (keys.every((key) => dequal(previous[key] || undefined, this.#pin[key] || undefined))) {
      return;
    }
    for (const { name } of this.#deps.allChildren()) {
      this.#deps.running(name)?.queue.requestPass();
    }
  }

  /**
   * The commit for a child, after the parent has fetched. The fetch ensures that a new leader gets
   * no older commit than its predecessor applied.
   *
   * @throws {SourceError} while the parent has no valid tip.
   */
  async findTip(child: string): Promise<string> {
    await this.refreshParent();
    if (!this.isAtTip) {
      this.#heldChildren.add(child);
      throw this.#explainHold();
    }
    this.#heldChildren.delete(child);
    // A child without a tip has just started or become the leader, and may have missed commits.
    const hasTip = (this.#deps.running(child)?.source.tip ?? "") !== "";
    const tip = (hasTip ? this.#commitsByChild.get(child) : undefined) ?? this.#parentCommit;
    this.#commitsByChild.set(child, tip);
    return tip;
  }

  /**
   * Makes the parent fetch and activate its tip. Concurrent callers share one queued fetch, but never one
   * that has already begun, which could miss a newer commit.
   */
  async refreshParent(): Promise<void> {
    this.#queuedRefresh ??= this.#oneRefreshAtATime(async () => {
      this.#queuedRefresh = undefined;
      const parent = this.#deps.running(this.#parentName);
      await parent?.source.fetch();
      if (this.#deps.running(this.#parentName) !== parent) return;
      await parent?.source.activate().catch((error: unknown) => {
        // The parent's own pass reports API errors.
        if (!(error instanceof ClusterError)) throw error;
      });
    });
    return this.#queuedRefresh;
  }

  /** What has changed since the commit that was last passed on. */
  async readChanges(commit: string, source: SourcePort): Promise<CommitChanges> {
    try {
      const hasTrailer = HAS_TRAILER.test((await source.readCommit(commit)).message);
      if (this.#parentCommit === "") return { commit, changes: undefined, hasTrailer };
      const before = await source.readRepositoryTree(this.#parentCommit);
      const changes = new TreeChanges(before, await source.readRepositoryTree(commit));
      return { commit, changes, hasTrailer };
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      return { commit, changes: undefined, hasTrailer: true };
    }
  }

  #updateDeclarations(declarations: Declarations | undefined, hasParentFailed: boolean): void {
    const isFirstResult = !this.#hasFirstResult && (declarations !== undefined || hasParentFailed);
    if (!isFirstResult && areSameDeclarations(this.#declarations, declarations)) return;
    this.#hasFirstResult = true;
    this.#declarations = declarations;
    this.#deps.onDeclarationsChanged();
  }

  /**
   * Gives a commit to the children that it touches. If the parent rejected it or cannot read it,
   * they are made to fetch instead, so that they fail with `held-by-parent` and report that.
   */
  #forwardCommit(commitChanges: CommitChanges, isCommitActive: boolean): void {
    if (!isCommitActive) this.#rejectedTip = commitChanges.commit;
    const sameCommitChildren = new Map(
      this.#deps.sameCommitChildren().map((each) => [each.name, each]),
    );
    for (const name of this.#commitsByChild.keys()) {
      const config = sameCommitChildren.get(name);
      const child = this.#deps.running(name);
      if (config === undefined || child === undefined) this.#commitsByChild.delete(name);
      else if (!this.#isTouched(config, commitChanges)) continue;
      else if (isCommitActive) {
        this.#commitsByChild.set(name, commitChanges.commit);
        child.source.observeTip(commitChanges.commit);
      } else child.source.fetchTrigger.fire();
    }
  }

  /**
   * Whether a commit concerns a child or one of its descendants, which get their commits through the child.
   */
  #isTouched({ name, children }: StackConfig, commitChanges: CommitChanges): boolean {
    const child = this.#deps.running(name);
    const active = child?.source.active;
    // Until the child has rendered its tip, it is unknown which files it depends on.
    if (child === undefined || active === undefined) return true;
    if (active.desired.revision !== this.#commitsByChild.get(name)) return true;
    if (commitChanges.changes?.touches(active.footprint ?? ["."]) !== false) return true;
    if (needsCommit(child, commitChanges)) return true;
    // With `children.folders`, a new folder declares a new descendant.
    if ((children?.folders.length ?? 0) > 0) return true;
    const relay = this.#deps.relayOf(name);
    if (relay === undefined) return false;
    return relay.#deps.sameCommitChildren().some((each) => relay.#isTouched(each, commitChanges));
  }

  #requeueHeldChildren(): void {
    for (const name of this.#heldChildren) this.#deps.running(name)?.source.fetchTrigger.fire();
    this.#heldChildren.clear();
  }

  #explainHold(): SourceError {
    const parent = this.#deps.running(this.#parentName);
    const tip = parent?.source.tip ?? "";
    let cause = "has not read its newest commit yet";
    if (parent?.source.pins.isPinned === true) cause = "has no revision that it may apply";
    else if (parent?.errors.has("source") === true) cause = "cannot read its repository";
    else if (tip !== "" && parent?.source.isTipRejected === true) {
      cause = `rejects commit ${shortCommit(tip)}`;
    }
    return new SourceError("held-by-parent", `its parent, stack ${this.#parentName}, ${cause}`);
  }
}

/**
 * Whether a child needs a commit that changes none of its files. It needs:
 * - every commit while it has orphans to prune or move (a confirmation names the parent's tip);
 * - a commit with a Lockstep trailer while it is out of sync;
 * - the commit for which a manual sync was requested.
 */
function needsCommit({ state, status }: RunningStack, commitChanges: CommitChanges): boolean {
  return (
    status.orphans.some((each) => each.action !== "keep" || each.movingTo !== undefined) ||
    (commitChanges.hasTrailer && !status.inSync) ||
    state.current?.content.requestedSync === commitChanges.commit
  );
}

function areSameDeclarations(a: Declarations | undefined, b: Declarations | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.isComplete === b.isComplete &&
    a.defaultBranch === b.defaultBranch &&
    dequal([a.unparsed, a.problems], [b.unparsed, b.problems]) &&
    haveSameItems(a.toolObjects ?? [], b.toolObjects ?? []) &&
    haveSameItems(a.dataObjects ?? [], b.dataObjects ?? []) &&
    haveSameItems(a.children, b.children)
  );
}

/** Whether the stack has rejected its newest commit, or cannot read it. */
export function hasSourceFailed({ source, errors }: RunningStack): boolean {
  return (source.tip !== "" && source.isTipRejected) || errors.has("source");
}

function isWantedCommitActive({ source, errors }: RunningStack): boolean {
  if (source.pins.isPinned) return source.isCurrent(source.wantedCommit);
  return source.isCurrent(source.tip) && !source.isTipRejected && !errors.has("source");
}
