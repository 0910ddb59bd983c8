import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { TreeChanges } from "../../core/manifests/files/footprint.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { readStoredState } from "../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import type { Target } from "../../core/target/target.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import { type Family, findUntouched, listAffected, readChanges } from "./affected-children.ts";
import { AheadTracker } from "./ahead.ts";
import { AnnouncedRollouts } from "./announced-rollouts.ts";
import {
  commitFor,
  comparePins,
  explainHold,
  FIRST_RECORD,
  holdFor,
  isNewCommit,
  isPinnedChild,
  nextRecord,
  type ParentRecord,
  type ParentTarget,
  targetForChildren,
} from "./parent-record.ts";
import type { RunningStack } from "./running-stack.ts";
import { updateWindowOverrides } from "./window-overrides.ts";
import { WokenChildren } from "./woken-children.ts";

/** How long a child waits for its parent's fetch before it reports `held-by-parent`. */
const FETCH_WAIT_MS = 120_000;

/**
 * How long a parent may take to publish a commit before its descendants count as waiting. It
 * usually takes much less, and then no pass is needed to report the wait.
 */
const DELAY_MS = 2_000;

interface PublishOptions {
  /** Whether a child may need `changedSinceUpgrade`, which costs a render. */
  readonly isUpgradeAwaited: boolean;
  /** Searches the changed files for AppProjects. It is awaited before any child gets the commit. */
  readonly searchChanges: (files: TreeChanges) => Promise<void>;
}

/**
 * Holds a parent's newest record. Only the parent replaces it. A child that needs a newer one wakes a loop of
 * the parent, and waits.
 */
export class ParentFeed {
  readonly announcedRollouts = new AnnouncedRollouts();
  readonly woken = new WokenChildren();
  readonly #name: string;
  readonly #family: Family;
  readonly #onDeclarationsChanged: (previous: ParentRecord) => void;
  readonly #ahead = new AheadTracker();
  #record = FIRST_RECORD;
  /** The tip at which provisional declarations were last withdrawn. */
  #withdrawnAt: string | undefined;
  /** The limits under which the parent last accepted or rejected a tip. */
  #limits: StackConfig["allow"];
  /** The children that were refused a commit. */
  readonly #heldChildren = new Set<string>();
  /** The descendants that wait for a commit which the parent has fetched, but not published. */
  #delayed: Set<string> | undefined;
  /** By child: a commit of its own, and a later one of the parent that still did not concern it. */
  #unchanged: ReadonlyMap<string, { readonly from: string; readonly through: string }> = new Map();
  /** Set while the parent's fetch loop runs. */
  #requestFetch: (() => Promise<ParentRecord | undefined>) | undefined;

  /** @param onDeclarationsChanged Starts and stops children. Then `running` no longer finds the stopped ones. */
  constructor(
    name: string,
    family: Family,
    onDeclarationsChanged: (previous: ParentRecord) => void,
  ) {
    this.#name = name;
    this.#family = family;
    this.#onDeclarationsChanged = onDeclarationsChanged;
  }

  /** It is kept when the parent restarts. */
  get record(): ParentRecord {
    return this.#record;
  }

  /** Whether the parent has run in this process, so that its children need not fetch. */
  get isServed(): boolean {
    return this.#requestFetch !== undefined;
  }

  /** Whether the children have been offered the parent's tip, or the commit at which it holds them. */
  get hasPassedOn(): boolean {
    const { commit, state } = this.#target ?? {};
    return state === "reached" && commit === this.#record.commit;
  }

  /** Like `hasPassedOn`, but the commit is valid too, so that it declares no other children. */
  get isAtTip(): boolean {
    const isRejected = this.#record.isAhead && this.#target?.tip.state === "invalid";
    return this.hasPassedOn && isRejected !== true;
  }

  /** Whether the parent may have a tip that it has not published. False while it is pinned. */
  get isBehind(): boolean {
    const target = this.#target;
    if (target?.kind === "pinned") return false;
    const { commit, rejectedTip } = this.#record;
    return !target?.commit || ![commit, rejectedTip].includes(target.commit);
  }

  /** Whether `tip` is the child's commit for the parent's tip or pin. */
  isCurrent(child: string, tip: string): boolean {
    return this.hasPassedOn && commitFor(this.#record, child, tip) === tip;
  }

  /** The newest commit of the parent at which the child is known to be as it was at `commit`. */
  findUnchangedThrough(child: string, commit: string): string {
    const unchanged = this.#unchanged.get(child);
    return unchanged?.from === commit ? unchanged.through : commit;
  }

  isDelayed(descendant: string): boolean {
    return this.#delayed?.has(descendant) === true;
  }

  /**
   * The record after a fetch that begins later than this call, so that a new leader gets no older commit
   * than its predecessor applied. `undefined` if the parent is not running, or takes too long.
   */
  async requestFetch(): Promise<ParentRecord | undefined> {
    return this.#requestFetch?.();
  }

  /** @throws {SourceError} while the parent has no commit to give. */
  async findTip(child: string): Promise<string> {
    const hold = holdFor((await this.requestFetch()) ?? FIRST_RECORD, child);
    const commit = commitFor(this.#record, child, this.#family.running(child)?.source.tip ?? "");
    if (hold !== undefined || commit === undefined) {
      this.#heldChildren.add(child);
      const cause = hold ?? "has no valid newest commit that declares it";
      throw new SourceError("held-by-parent", `its parent, stack ${this.#name}, ${cause}`);
    }
    this.#heldChildren.delete(child);
    return commit;
  }

  /**
   * Returns the function with which the parent's loop fetches until `signal` aborts. If a record was
   * requested, it also activates the tip, because the parent's pass may be waiting for that child.
   */
  serve(parent: RunningStack, clock: ClockPort, signal: AbortSignal): () => Promise<void> {
    let next: { readonly answered: AbortController; readonly wait: Promise<void> } | undefined;
    this.#requestFetch = async () => {
      if (signal.aborted) return undefined;
      const answered = next?.answered ?? new AbortController();
      next ??= {
        answered,
        wait: pause(clock, FETCH_WAIT_MS, AbortSignal.any([answered.signal, signal])),
      };
      parent.source.fetchTrigger.fire();
      await next.wait;
      return answered.signal.aborted ? this.#record : undefined;
    };
    return async () => {
      const request = next;
      next = undefined;
      await parent.source.fetch();
      if (request === undefined || signal.aborted) return;
      // The parent's own pass reports API errors.
      await parent.source.activate().catch(tolerate(ClusterError));
      const target = targetForChildren(parent.source.target, this.#record.isAhead === true);
      const hold = this.hasPassedOn ? undefined : explainHold(target);
      this.#record = { ...this.#record, hold };
      request.answered.abort();
    };
  }

  /** A child that still runs at the commit where it stayed has not got a new declaration either. */
  #recordUnchanged(previous: ParentRecord, { commit }: ParentRecord): void {
    if (["", commit].includes(previous.commit) || previous.declarations === undefined) return;
    const entries = previous.declarations.children.flatMap(({ name }) => {
      const from = previous.staysAt.get(name);
      const entry =
        from !== undefined && from === this.#family.running(name)?.source.tip
          ? { from, through: previous.commit }
          : this.#unchanged.get(name);
      return entry === undefined ? [] : [[name, entry] as const];
    });
    this.#unchanged = new Map(entries);
  }

  /** Call it after each activation of the parent. Calls must not overlap. */
  async publish(
    parent: RunningStack,
    { source }: StackSetup["ports"],
    { isUpgradeAwaited, searchChanges }: PublishOptions,
  ): Promise<void> {
    const { active, holds } = parent.source;
    const { target: own } = parent.source;
    const withdrawal = this.#findWithdrawal(parent);
    const ahead = await this.#ahead.update(parent, { ...this.#given, ...withdrawal });
    const target = targetForChildren(own, ahead !== undefined);
    const { commit } = target;
    const previous = this.#record;
    const isNew = isNewCommit(previous, target);
    const changes = isNew ? await readChanges(previous.commit, commit, source) : undefined;
    if (changes !== undefined) await searchChanges(changes.files);
    const changedSinceUpgrade =
      active && (await holds.upgrade.findChangedChildren(active, isUpgradeAwaited));
    const overrides = await updateWindowOverrides(this.#name, parent, this.#family, !!ahead);
    if (this.#family.running(this.#name) !== parent || parent.source.active !== active) return;
    const untouched = isNew ? findUntouched(this.#name, changes, this.#family) : undefined;
    const record = nextRecord(
      { ...previous, ...withdrawal },
      {
        target,
        declarations: parent.holds.declarations.hold?.declarations ?? active?.declarations,
        environments: parent.environments?.publish(previous.declarations),
        staysAt: untouched ?? previous.staysAt,
        ahead,
        ownCommit: own.commit,
        overrides,
      },
    );
    this.#recordUnchanged(previous, record);
    this.#recordVerdict(own.tip, parent.setup.config, withdrawal !== undefined);
    const isProvisional = withdrawal === undefined && this.#checkProject(parent, record);
    this.#record = {
      ...record,
      isProvisional,
      changedSinceUpgrade,
      exemptFromUpgradeHold: holds.upgrade.exemptChildren,
      state: this.#record.state,
    };
    const keys = ["declarations", "hasFirstResult", "isStalled"] as const;
    if (keys.some((key) => record[key] !== previous[key])) this.#onDeclarationsChanged(previous);
    this.#wakeChildren(previous, untouched);
    this.#endDelay(parent);
  }

  /** Call it when the parent's project has admitted it. @returns whether the record was provisional. */
  confirm(): boolean {
    if (this.#record.isProvisional !== true) return false;
    this.#record = { ...this.#record, isProvisional: false };
    return true;
  }

  /** @returns whether the parent's project has yet to admit the record's declarations. */
  #checkProject(parent: RunningStack, { declarations }: ParentRecord): boolean {
    const { children = [], toolObjects = [] } = declarations ?? {};
    const hasChildren = this.#family.tree().children.get(this.#name)?.stacks.length;
    if (children.length + toolObjects.length === 0 && !hasChildren) return false;
    const isHeld = parent.holds.project.check() !== undefined && !hasInvalidDeclaration(parent);
    const isNew = declarations !== this.#record.declarations;
    return (isHeld && isNew) || this.#record.isProvisional === true;
  }

  /**
   * If new limits reject an Application or its commit, it returns to the declarations of its recorded revision. It
   * does so once for each tip, because the project that rejects it may go with them.
   */
  #findWithdrawal(parent: RunningStack): { readonly declarations: undefined } | undefined {
    if (this.#record.isProvisional !== true) return undefined;
    const { setup, source } = parent;
    const isRejected =
      hasInvalidDeclaration(parent) ||
      (source.target.tip.state === "invalid" && !dequal(setup.config.allow, this.#limits));
    const isFirstTime = this.#withdrawnAt !== source.tip;
    return isRejected && isFirstTime ? { declarations: undefined } : undefined;
  }

  #recordVerdict(tip: Target<unknown>["tip"], { allow }: StackConfig, isWithdrawn: boolean): void {
    if (isWithdrawn) this.#withdrawnAt = tip.commit;
    if (tip.state === "valid" || tip.state === "invalid") this.#limits = allow;
  }

  get #given(): Parameters<AheadTracker["update"]>[1] {
    const { parent, windows = [] } = this.#family.tree().byName.get(this.#name) ?? {};
    return {
      declarations: this.#record.declarations,
      hasOnlySyncWindows: parent?.tool !== undefined && !windows.some((each) => each.inheritedFrom),
      rolloutsOf: (name) =>
        parseRollouts(readStoredState(this.#family.stateConfigMapOf(name) ?? {}).rollouts),
    };
  }

  #endDelay({ source }: RunningStack): void {
    if (this.isBehind || isComparing(source.target)) return;
    this.#requeue(this.#delayed ?? []);
    this.#delayed = undefined;
  }

  /** It does not wait for an activation, because a suspension must stop the children's next write. */
  publishState(state: ParentRecord["state"]): void {
    if (state?.content !== this.#record.state?.content) this.#record = { ...this.#record, state };
  }

  /** Call it if the parent's first fetch is slow, and it has no stored revision to go on with. */
  onStalled(): void {
    if (this.#record.declarations !== undefined) return;
    this.#record = { ...this.#record, isStalled: true };
    this.#onDeclarationsChanged(this.#record);
  }

  /** Publishing can be slow, because it needs renders and the API server. Waiting stacks are not in sync. */
  onTipMoved(
    parent: RunningStack,
    { background, ports: { clock, source } }: Pick<StackSetup, "background" | "ports">,
  ): void {
    const delayed = this.#delayed ?? new Set();
    this.#delayed = delayed;
    const { tip } = parent.source;
    clock.after(DELAY_MS, () => {
      if (this.#delayed !== delayed || this.#family.running(this.#name) !== parent) return;
      background.watch(this.#addDelayed(delayed, parent.source.tip || tip, source));
    });
  }

  get #target(): ParentTarget | undefined {
    const parent = this.#family.running(this.#name);
    return parent && targetForChildren(parent.source.target, this.#record.isAhead === true);
  }

  async #addDelayed(delayed: Set<string>, tip: string, source: SourcePort): Promise<void> {
    const changes = await readChanges(this.#record.commit, tip, source);
    for (const name of listAffected(this.#name, changes, this.#family)) delayed.add(name);
    this.#requeue(delayed);
  }

  /** @param untouched Set if the parent has activated or rejected a new commit. */
  #wakeChildren(previous: ParentRecord, untouched: ParentRecord["staysAt"] | undefined): void {
    const record = this.#record;
    if (previous.changedSinceUpgrade === "unknown" && record.changedSinceUpgrade !== "unknown") {
      this.#requeue(listAffected(this.#name, undefined, this.#family));
    }
    this.#requeue(listRelabelled(previous, record));
    const hasPinChanged = comparePins(previous, record);
    /** A pin that ends before Git has been read leaves its children at a commit that is not the tip. */
    function isOutdated(name: string): boolean {
      const wasPinned = holdFor(previous, name) === undefined && record.pin.isSourceUnread === true;
      return untouched?.has(name) === false || wasPinned || isPinnedChild(previous, name);
    }
    for (const { name, parent } of this.#family.tree().children.get(this.#name)?.stacks ?? []) {
      const child = this.#family.running(name);
      if (child === undefined) continue;
      if (hasPinChanged(name)) child.queue.requestPass();
      if (!parent.sharesCommit) continue;
      if (holdFor(record, name) === undefined) this.#giveCommit(name, child);
      // The fetch fails with `held-by-parent`, which the child then reports.
      else if (isOutdated(name) && !this.#heldChildren.has(name)) {
        child.source.fetchTrigger.fire();
      }
    }
  }

  #giveCommit(name: string, { source }: RunningStack): void {
    const commit = commitFor(this.#record, name, source.tip);
    if (commit === undefined) return;
    // A child without a tip takes only the answer to its own request.
    if (!["", commit].includes(source.tip)) {
      source.observeTip(commit);
      this.woken.add(name);
    }
    if (this.#heldChildren.has(name) && (this.hasPassedOn || isPinnedChild(this.#record, name))) {
      this.#heldChildren.delete(name);
      source.fetchTrigger.fire();
    }
  }

  #requeue(stacks: Iterable<string>): void {
    for (const name of stacks) this.#family.running(name)?.queue.requestPass();
  }
}

function hasInvalidDeclaration({ setup }: RunningStack): boolean {
  return setup.config.parent?.invalid !== undefined;
}

/** Labels are no setting of a child, so nothing else makes it update them in its status. */
function listRelabelled(previous: ParentRecord, { declarations }: ParentRecord): readonly string[] {
  if (previous.declarations === declarations) return [];
  const earlier = new Map(previous.declarations?.children.map((each) => [each.name, each.labels]));
  return (declarations?.children ?? []).flatMap(({ name, labels }) =>
    dequal(earlier.get(name), labels) ? [] : name,
  );
}

/** Whether a pinned parent does not know yet which children its tip changes. */
function isComparing({ freshness, kind, tip }: Target<unknown>): boolean {
  return (
    kind === "pinned" && (freshness === "deciding" || ["new", "rendering"].includes(tip.state))
  );
}
