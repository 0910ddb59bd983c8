import { isApprovedAlone } from "../../core/children/settings/holds.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { isTolerated, type ObjectPlan, type Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { NO_SYNC_REQUEST } from "../../core/state/holds/sync-request.ts";
import { findConfirmation } from "../../core/state/status/actions.ts";
import type { OrphanStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { currentStatusOf } from "../children/child-stacks.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { RegisteredStack, StackRegistry } from "../stacks/registry.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { PlannedPass } from "./planning/planner-state.ts";
import type { Recorder } from "./recorder.ts";

/**
 * How long a stack that is not in sync must make no progress before its manual sync ends. A child that
 * waited for another child needs a moment to notice that it may continue.
 */
const QUIET_MS = 5_000;

/** The most stacks of one sync whose approval outlasts its commit. */
export const APPROVED_STACKS_MAX = 1_000;

interface Deps {
  readonly setup: StackSetup;
  readonly currentStatus: () => StackStatus;
  readonly registry: Pick<StackRegistry, "children" | "get" | "isInTransition">;
  readonly holds: StackHolds;
  readonly state: Pick<InheritingStateStore, "current" | "write">;
  readonly source: Pick<SourceTracker, "contentKey" | "fetch" | "isNewest" | "tip" | "unchanged">;
  readonly recorder: Pick<Recorder, "flush">;
}

interface Progress {
  readonly planned: Pick<PlannedPass, "plan" | "snapshot">;
  /** Whether the stack and its children will make no more progress by themselves. */
  readonly isSettled: () => boolean;
}

/** Tracks the request that `lockstep sync` stores for a stack with `apply.manual`, and removes it when done. */
export class ManualSync {
  readonly #deps: Deps;
  #quietEndsAtMs: number | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Whether a sync was requested for the stack's current commit, or for its or a descendant's content. */
  get isRunning(): boolean {
    const { holds, state } = this.#deps;
    const content = state.current?.content;
    if (holds.approval.isGivenBy(content)) return true;
    const keys = new Set(content?.approvedContent);
    return (
      keys.size > 0 && this.#listMembers().some((each) => keys.has(each?.source.contentKey ?? ""))
    );
  }

  get retryAtMs(): number | undefined {
    const nowMs = this.#deps.setup.ports.clock.now();
    return (this.#quietEndsAtMs ?? 0) > nowMs ? this.#quietEndsAtMs : undefined;
  }

  /**
   * Removes the sync request once the stack has settled. Call it after each complete pass.
   * @returns whether the status is outdated, as after the request was removed.
   * @throws {ClusterError}
   */
  async onPassEnded({ planned, isSettled }: Progress): Promise<boolean> {
    const { currentStatus, recorder, registry, setup, state } = this.#deps;
    await this.#deps.holds.declarations.onPassEnded(isObserved(setup.config, currentStatus()));
    this.#requeuePausedAncestors();
    if ((await this.#approveTakeOver(planned)) || (await this.#continueIfConfirmed())) return true;
    const commit = state.current?.content.requestedSync;
    const isChanged = commit !== undefined && (await this.#reviewContent(commit));
    const { isRunning } = this;
    if (isRunning) registry.children.requeueAwaitingSync(setup.config.name);
    const mayEnd = commit !== undefined && !isChanged && isSettled();
    if (!mayEnd || !(isRunning || (await this.#isOutdated(commit)))) {
      this.#quietEndsAtMs = undefined;
      return isChanged;
    }
    const nowMs = setup.ports.clock.now();
    this.#quietEndsAtMs ??= nowMs + QUIET_MS;
    if (!currentStatus().inSync && nowMs < this.#quietEndsAtMs) return false;
    this.#quietEndsAtMs = undefined;
    // Store the status first, because `lockstep sync` prints it as soon as the request is removed.
    await recorder.flush();
    const stacks = this.#listUnconfirmed();
    return state.write(({ requestedSync, requestedPrune, approvedContent }) => {
      if (requestedSync !== commit) return {};
      const request = { requestedSync, requestedPrune, approvedContent };
      const pausedSync = stacks.length > 0 ? { request, stacks } : undefined;
      return { ...NO_SYNC_REQUEST, pausedSync };
    });
  }

  /** The stacks that the running request covers, and whose prunes wait for a confirmation. */
  #listUnconfirmed(): readonly string[] {
    return this.#listMembers()
      .filter((each) => each !== undefined)
      .filter(
        ({ holds, status }) => !holds.has("approval") && findConfirmation(status)?.kind === "prune",
      )
      .map(({ setup }) => setup.config.name)
      .slice(0, APPROVED_STACKS_MAX);
  }

  /** Brings back a paused request once a prune lacks only the approval. It covers no more than it did before. */
  async #continueIfConfirmed(): Promise<boolean> {
    const { holds, registry, state } = this.#deps;
    const { pausedSync, requestedSync } = state.current?.content ?? {};
    const paused = requestedSync === undefined ? pausedSync : undefined;
    if (paused === undefined || holds.suspension !== undefined) return false;
    const orphans = paused.stacks.flatMap((name) => registry.get(name)?.status.orphans ?? []);
    if (!orphans.some(lacksOnlyApproval)) return false;
    return state.write((newest) =>
      newest.requestedSync === undefined ? { ...paused.request, pausedSync: undefined } : {},
    );
  }

  /** A parent sees its child wait for approval both before and after the confirmation, so it would not notice. */
  #requeuePausedAncestors(): void {
    const { currentStatus, holds, registry, setup } = this.#deps;
    if (!holds.has("approval") || !currentStatus().orphans.some(lacksOnlyApproval)) return;
    for (const name of setup.config.parent?.lineage ?? []) {
      const ancestor = registry.get(name);
      if (ancestor?.state.current?.content.pausedSync !== undefined) ancestor.queue.requestPass();
    }
  }

  /** A manual Application that Argo CD has synced only gets Lockstep's marks, which needs no approval. */
  async #approveTakeOver({ plan, snapshot }: Progress["planned"]): Promise<boolean> {
    const { holds, setup, source, state } = this.#deps;
    if (!isApprovedAlone(setup.config) || !holds.has("approval")) return false;
    if (holds.suspension !== undefined || !source.isNewest(plan.revision)) return false;
    if (!onlyAddsMarks(plan, snapshot) || holds.declarations.hold?.changes.length) return false;
    const approvedContent = [source.contentKey ?? ""];
    return state.write(({ requestedSync }) =>
      requestedSync === undefined ? { requestedSync: plan.revision, approvedContent } : {},
    );
  }

  /**
   * Lists the content of each stack that the request covers, so that a commit to another stack does not end
   * its approval. Removes content that no stack has any more, or a commit that restores it would be applied
   * without an approval.
   * @returns whether another pass is needed.
   */
  async #reviewContent(commit: string): Promise<boolean> {
    const { registry, setup, source, state } = this.#deps;
    const { approvedContent = [] } = state.current?.content ?? {};
    const isCurrent = registry.children.hasRendered(setup.config, commit);
    const keys = await this.#findCovered(commit, approvedContent, isCurrent);
    const listed = [...keys].slice(0, APPROVED_STACKS_MAX);
    const isReduced = approvedContent.some((each) => !keys.has(each));
    if (!isReduced && listed.length === approvedContent.length) return false;
    // A command may have fetched the approved commit first.
    if (isReduced && (await source.fetch())) return true;
    await state.write(({ requestedSync }) =>
      requestedSync === commit ? { approvedContent: listed.length > 0 ? listed : undefined } : {},
    );
    return !isCurrent && listed.some((each) => !approvedContent.includes(each));
  }

  async #findCovered(
    commit: string,
    known: readonly string[],
    isCurrent: boolean,
  ): Promise<ReadonlySet<string>> {
    const members = this.#listMembers();
    const isDecided = members.every((each) => each && each.source.target.state !== "pending");
    const keys = new Set(isCurrent || !isDecided ? known : []);
    for (const { holds, source } of members.filter((each) => each !== undefined)) {
      const key = source.contentKey;
      if (key === undefined) continue;
      const isApproved = known.includes(key) || (isCurrent && !holds.has("approval"));
      if (isApproved || (await source.unchanged.findCommit(commit))) keys.add(key);
    }
    return keys;
  }

  /** The stack, and its descendants that have work left. `undefined` stands for one that is starting. */
  #listMembers(): readonly (RegisteredStack | undefined)[] {
    const { registry, setup } = this.#deps;
    const { name } = setup.config;
    const stacks = declaresChildren(setup.config) ? registry.children.tree.stacks : [];
    const descendants = stacks.flatMap((each) => {
      if (!descendsFrom(each, name)) return [];
      const stack = registry.get(each.name);
      if (stack === undefined) return registry.isInTransition(each.name) ? [undefined] : [];
      return currentStatusOf(stack)?.inSync === true ? [] : [stack];
    });
    return [registry.get(name), ...descendants];
  }

  /** Whether the request is for an earlier commit, and not for one that is still to be fetched. */
  async #isOutdated(commit: string): Promise<boolean> {
    const { holds, source } = this.#deps;
    // Whether it covers the tip shows only once the rollback has ended.
    if (holds.rollback.requested !== undefined) return false;
    return (await source.unchanged.readRecent(source.tip)).slice(1).some(({ id }) => id === commit);
  }
}

function lacksOnlyApproval({ action, terminating, why }: OrphanStatus): boolean {
  return (action === "prune" && terminating !== true) || why?.code === "RemovalUnapproved";
}

/** A suspension in Git also sets the mode `observe`, but then the tool applies nothing either. */
function isObserved({ parent }: StackConfig, { otherAgent }: StackStatus): boolean {
  return otherAgent !== undefined || parent?.modeMax === "observe";
}

function onlyAddsMarks({ objects }: Plan, { members, rules }: Snapshot): boolean {
  const isUntouched = members.size === 0 && rules.mode === "enforce";
  return (
    isUntouched && objects.some(({ action }) => action === "apply") && objects.every(changesNothing)
  );
}

/** A drift of the classes `coowned` and `legacy` only concerns the owners of a field. */
function changesNothing({ action, drifts, isAdoptable, isDriftUnknown }: ObjectPlan): boolean {
  const hasEdits = drifts.some(
    (each) => !isTolerated(each) && !["coowned", "legacy"].includes(each.drift.class),
  );
  const isIdle = action === "keep" || action === "skip";
  return !isDriftUnknown && (isIdle || (isAdoptable === true && !hasEdits));
}
