import { ClusterError, SourceError } from "../../../core/model/base/errors.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { pause } from "../../runtime/timers.ts";
import { hasSourceFailed, type RunningStack } from "../running-stack.ts";
import { type Family, findUntouched, listAffected, readChanges } from "./affected.ts";
import { areSamePins, commitFor, FIRST_RECORD, nextRecord, type ParentRecord } from "./record.ts";

/** How long a child waits for its parent's fetch before it reports `held-by-parent`. */
const FETCH_WAIT_MS = 120_000;

/**
 * How long a parent may take to publish a commit before its descendants count as waiting. It
 * usually takes much less, and then no pass is needed to report the wait.
 */
const DELAY_MS = 5_000;

/** Holds a parent's newest record. Only the parent replaces it. Children read it, and may ask for a newer one. */
export class ParentFeed {
  readonly #name: string;
  readonly #family: Family;
  readonly #onDeclarationsChanged: () => void;
  #record = FIRST_RECORD;
  /** The children that were refused a commit. */
  readonly #heldChildren = new Set<string>();
  /** The descendants that wait for a commit which the parent has fetched, but not published. */
  #delayed: Set<string> | undefined;
  /** Set while the parent's fetch loop runs. */
  #requestFetch: (() => Promise<ParentRecord | undefined>) | undefined;

  /** @param onDeclarationsChanged Starts and stops children. Then `running` no longer finds the stopped ones. */
  constructor(name: string, family: Family, onDeclarationsChanged: () => void) {
    this.#name = name;
    this.#family = family;
    this.#onDeclarationsChanged = onDeclarationsChanged;
  }

  /** It is kept when the parent restarts. */
  get record(): ParentRecord {
    return this.#record;
  }

  /** Whether the record is that of the parent's tip, or of its pin. */
  get isAtTip(): boolean {
    const parent = this.#family.running(this.#name);
    return parent?.source.wantedCommit === this.#record.commit && explainHold(parent) === undefined;
  }

  /** Whether the parent may have a tip that it has not published. False while it is pinned. */
  get isBehind(): boolean {
    const source = this.#family.running(this.#name)?.source;
    if (source === undefined) return true;
    if (source.pins.isPinned) return false;
    const { commit, rejectedTip } = this.#record;
    return source.tip === "" || ![commit, rejectedTip].includes(source.tip);
  }

  /** Whether `tip` is the child's commit for the parent's tip or pin. */
  isCurrent(child: string, tip: string): boolean {
    return this.isAtTip && commitFor(this.#record, child, tip) === tip;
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
    const { hold } = (await this.requestFetch()) ?? FIRST_RECORD;
    if (hold !== undefined) {
      this.#heldChildren.add(child);
      throw new SourceError("held-by-parent", `its parent, stack ${this.#name}, ${hold}`);
    }
    this.#heldChildren.delete(child);
    return commitFor(this.#record, child, this.#family.running(child)?.source.tip ?? "");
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
      await parent.source.activate().catch((error: unknown) => {
        // The parent's own pass reports API errors.
        if (!(error instanceof ClusterError)) throw error;
      });
      const hold = this.isAtTip ? undefined : (explainHold(parent) ?? FIRST_RECORD.hold);
      this.#record = { ...this.#record, hold };
      request.answered.abort();
    };
  }

  /** Call it after each activation of the parent. Calls must not overlap. */
  async publish(parent: RunningStack, { source }: StackSetup["ports"]): Promise<void> {
    const { active, pins, wantedCommit: commit } = parent.source;
    const [hold, hasFailed] = [explainHold(parent), hasSourceFailed(parent)];
    const previous = this.#record;
    const isNewlyRejected = hasFailed && !["", previous.rejectedTip].includes(commit);
    const isNew = commit !== previous.commit && (hold === undefined || isNewlyRejected);
    const changes = isNew ? await readChanges(previous.commit, commit, source) : undefined;
    if (this.#family.running(this.#name) !== parent || parent.source.active !== active) return;
    const untouched = isNew ? findUntouched(this.#name, changes, this.#family) : undefined;
    const { declarations } = active ?? {};
    const facts = { commit, hold, hasFailed, declarations, pin: pins.pinForChildren };
    const record = nextRecord(previous, facts, untouched ?? previous.staysAt);
    this.#record = record;
    const keys = ["declarations", "hasFirstResult"] as const;
    if (keys.some((key) => record[key] !== previous[key])) this.#onDeclarationsChanged();
    this.#wakeChildren(previous, untouched);
    if (this.isBehind) return;
    this.#requeue(this.#delayed ?? []);
    this.#delayed = undefined;
  }

  /** Publishing can be slow, because it needs a render and the API server. Waiting stacks are not in sync. */
  onTipMoved(parent: RunningStack, { clock, source }: StackSetup["ports"]): void {
    const delayed = this.#delayed ?? new Set();
    this.#delayed = delayed;
    clock.after(DELAY_MS, () => {
      if (this.#delayed !== delayed || this.#family.running(this.#name) !== parent) return;
      void this.#addDelayed(delayed, parent.source.lastSeenTip, source);
    });
  }

  async #addDelayed(delayed: Set<string>, tip: string, source: SourcePort): Promise<void> {
    if (!this.isBehind || tip === "") return;
    const changes = await readChanges(this.#record.commit, tip, source);
    for (const name of listAffected(this.#name, changes, this.#family)) delayed.add(name);
    this.#requeue(delayed);
  }

  /** @param untouched Set if the parent has activated or rejected a new commit. */
  #wakeChildren(previous: ParentRecord, untouched: ParentRecord["staysAt"] | undefined): void {
    const record = this.#record;
    const hasPinChanged = !areSamePins(previous.pin, record.pin);
    for (const { name, parent } of this.#family.tree().children.get(this.#name)?.stacks ?? []) {
      const { queue, source } = this.#family.running(name) ?? {};
      if (hasPinChanged) queue?.requestPass();
      if (source === undefined || !parent.sharesCommit) continue;
      if (record.hold !== undefined) {
        // The fetch fails with `held-by-parent`, which the child then reports.
        if (untouched?.has(name) === false) source.fetchTrigger.fire();
        continue;
      }
      const commit = commitFor(record, name, source.tip);
      // A child without a tip takes only the answer to its own request.
      if (!["", commit].includes(source.tip)) source.observeTip(commit);
      if (this.isAtTip && this.#heldChildren.delete(name)) source.fetchTrigger.fire();
    }
  }

  #requeue(stacks: Iterable<string>): void {
    for (const name of stacks) this.#family.running(name)?.queue.requestPass();
  }
}

/** Why the commit that a parent should be at is not active; `undefined` if it is. */
function explainHold({ source, errors }: RunningStack): string | undefined {
  const isActive = source.isCurrent(source.wantedCommit);
  if (source.pins.isPinned) return isActive ? undefined : "has no revision that it may apply";
  if (errors.has("source")) return "cannot read its repository";
  if (source.tip !== "" && source.isTipRejected) return `rejects commit ${shortCommit(source.tip)}`;
  return isActive ? undefined : FIRST_RECORD.hold;
}
