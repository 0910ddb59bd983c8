import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { activeSuspension, type StoredState } from "../../core/plan/inventory/state-config-map.ts";
import { parseFailure } from "../../core/plan/inventory/stored-failure.ts";
import type { Change, Notification } from "../../core/report/documents/notification.ts";
import type { RolloutRecord } from "../../core/report/documents/rollout-record.ts";
import type { DriftStatus, StackStatus } from "../../core/report/documents/status-document.ts";
import { limitDetails, limitLine } from "../../core/report/notifications/details.ts";
import { parseNotified, serializeNotified } from "../../core/report/notifications/notified.ts";
import { type StackView, StateChanges } from "../../core/report/notifications/state-changes.ts";
import { Timer } from "../runtime/timers.ts";
import type { SourceTracker } from "../source/tracker.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { LeaderElector } from "../state/leader-elector.ts";
import type { StateStore } from "../state/store.ts";
import type { PublisherContext } from "./context.ts";
import { Outbox } from "./outbox.ts";

/** The events whose message names the commit's subject. */
const ABOUT_A_COMMIT: readonly Notification["event"][] = [
  "rolled-out",
  "stalled",
  "commit-rejected",
  "blocked",
  "recovered",
  "rollback",
];

interface Parts extends Pick<PublisherContext, "setup" | "currentStatus" | "queue"> {
  readonly elector: Pick<LeaderElector, "isLeader" | "otherHolder" | "term">;
  readonly state: Pick<StateStore, "current" | "read" | "write">;
  readonly source: Pick<SourceTracker, "inputs">;
  readonly registry: Pick<StackRegistry, "get">;
  readonly rollouts: { readonly records: readonly RolloutRecord[] };
}

/**
 * Sends a stack's changes of state to its receivers. What was reported, and what no receiver has
 * accepted yet, is in the state key `notified`.
 */
export class Notifier {
  readonly #parts: Parts;
  readonly #changes: StateChanges;
  readonly #outbox: Outbox;
  readonly #deadline: Timer;
  #count = 0;
  /** The leadership term in which `notified` was read. */
  #restoredTerm: number | undefined;
  /** Whether it reported an outage without the Lease, which no other replica can know of. */
  #hasUnstoredOutage = false;
  #isPassRecorded = false;
  #rejectedTip: { readonly commit: string; readonly subject: string } | undefined;
  #lastAttemptedText: string | undefined;
  #writes: Promise<void> = Promise.resolve();

  constructor(parts: Parts) {
    const { config, ports } = parts.setup;
    this.#parts = parts;
    this.#deadline = new Timer(ports.clock);
    this.#outbox = new Outbox(parts, () => this.#store());
    this.#changes = new StateChanges({
      deadlineMs: config.gates.progressDeadlineMs,
      reportsRollouts: config.parent?.sharesCommit !== true,
      digest: ports.digest,
    });
  }

  /** To be written together with the status. Empty while another process's value is not read. */
  get storedFields(): Pick<StoredState, "notified"> {
    if (!this.#hasReceivers) return { notified: "" };
    if (this.#restoredTerm !== this.#parts.elector.term) return {};
    const { notified } = this.#changes;
    const count = this.#count === 0 ? undefined : this.#count;
    return { notified: serializeNotified({ ...notified, count, outbox: this.#outbox.pending }) };
  }

  restore(content: StoredState, status: StackStatus | undefined): void {
    const { elector } = this.#parts;
    if (!this.#hasReceivers || !elector.isLeader) return;
    const stored = parseNotified(content.notified);
    // After a lost connection, this process knows more than it could store, unless another has led.
    const isAhead = this.#restoredTerm !== undefined && this.#count >= (stored?.count ?? 0);
    this.#restoredTerm = elector.term;
    if (isAhead) return;
    const { outage } = this.#changes.notified;
    this.#changes.restore(stored, status && this.#view(status));
    if (this.#hasUnstoredOutage) this.#changes.restore({ ...this.#changes.notified, outage });
    this.#count = Math.max(this.#count, stored?.count ?? 0);
    this.#outbox.replace(stored?.outbox ?? []);
  }

  /** Reports a pass of the leader. @param drift `undefined` if no revision is active. */
  async publish(drift: readonly DriftStatus[] | undefined): Promise<void> {
    if (!this.#hasReceivers) return;
    await this.#readRejectedTip();
    // A conflict drops the cached state, which would look like the end of a suspension.
    const { elector, state } = this.#parts;
    while (state.current === undefined) await state.read();
    if (!elector.isLeader) return;
    this.#isPassRecorded = true;
    this.#hasUnstoredOutage = false;
    const view = this.#view();
    // A suspended stack skips its reverts, so its passes leave the drift to the next one.
    const unreverted = view.status.drift.filter(({ action }) => action === "open");
    const isSuspended = view.status.suspended !== undefined;
    this.#send(this.#changes.next(view, drift && isSuspended ? [...drift, ...unreverted] : drift));
  }

  /** Reports a pass that `publish` was not called for: it threw, was incomplete, or had no Lease. */
  onPassEnded(): void {
    const { currentStatus, elector, setup } = this.#parts;
    const wasRecorded = this.#isPassRecorded;
    this.#isPassRecorded = false;
    if (wasRecorded || !this.#hasReceivers) return;
    if (elector.otherHolder !== undefined) return this.#standBy();
    // No replica can hold the Lease while the API server is down, so the last leader speaks.
    if (!elector.isLeader && setup.config.parent !== undefined) return this.#deadline.stop();
    const status = currentStatus();
    const hasError = status.refusals.some(({ service }) => service === "cluster");
    const noLease = { id: "", code: "no-lease", message: "cannot acquire the stack's Lease" };
    const view = this.#view(
      elector.isLeader || hasError ? status : { ...status, refusals: [noLease] },
    );
    const changes = this.#changes.nextOutage(view);
    this.#hasUnstoredOutage ||= changes.length > 0;
    this.#send(changes);
    if (hasError) this.#store();
  }

  /** Sends what is pending, waits briefly for the receivers, and stores the result. */
  async settle(): Promise<void> {
    await this.#outbox.settle();
    await this.#writes;
  }

  stop(): void {
    this.#deadline.stop();
    this.#outbox.stop();
  }

  get #hasReceivers(): boolean {
    return (this.#parts.setup.ports.receivers?.length ?? 0) > 0;
  }

  #standBy(): void {
    const summary = "recovered: the cluster is reachable, and another replica leads";
    if (this.#hasUnstoredOutage) this.#send([{ event: "recovered", summary, details: [] }]);
    this.#hasUnstoredOutage = false;
    this.#restoredTerm = undefined;
    this.#changes.restore(undefined);
    this.#deadline.stop();
  }

  #view(status = this.#parts.currentStatus()): StackView {
    const { registry, rollouts, setup, state } = this.#parts;
    const nowMs = setup.ports.clock.now();
    const errorsAbove = (setup.config.parent?.lineage ?? []).flatMap(
      (name) => registry.get(name)?.status.refusals.filter(({ id }) => id === "") ?? [],
    );
    return {
      status,
      suspension: activeSuspension(state.current?.content, nowMs),
      rollouts: rollouts.records,
      rollsBack: setup.config.onFailure?.rollback === true,
      hasFailed: parseFailure(state.current?.content.failure).failure !== undefined,
      isObserved: ["observe", "off"].includes(setup.config.parent?.modeMax ?? setup.config.mode),
      failingAbove: errorsAbove.map(({ service }) => service),
      nowMs,
    };
  }

  #send(changes: readonly Change[]): void {
    const { queue, setup } = this.#parts;
    this.#count += changes.length;
    this.#outbox.add(changes.map((each) => this.#describe(each)));
    const { dueAtMs } = this.#changes;
    if (dueAtMs === undefined) this.#deadline.stop();
    else this.#deadline.set(dueAtMs - setup.ports.clock.now(), () => queue.requestPass());
  }

  #describe({ event, commit: ownCommit, details, ...others }: Change): Notification {
    const { currentStatus, rollouts, setup, source } = this.#parts;
    const commit = ownCommit ?? currentStatus().revision;
    const { subject = "" } =
      [...rollouts.records, this.#rejectedTip].find((each) => each?.commit === commit) ?? {};
    const { secrets } = source.inputs;
    const hasSubject = subject !== "" && ABOUT_A_COMMIT.includes(event);
    return {
      time: new Date(setup.ports.clock.now()).toISOString(),
      event,
      stack: setup.config.name,
      commit,
      ...others,
      details: limitDetails(details, (text) => secrets.mask(text)),
      ...(hasSubject && { subject: limitLine(secrets.mask(subject)) }),
    };
  }

  /** A rejected commit has no rollout to take its subject from. */
  async #readRejectedTip(): Promise<void> {
    const { currentStatus, setup } = this.#parts;
    const { tip: commit, problems } = currentStatus();
    if (problems.length === 0 || commit === "" || commit === this.#rejectedTip?.commit) return;
    const { message } = await setup.ports.source.readCommit(commit).catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      return { message: "" };
    });
    this.#rejectedTip = { commit, subject: message.split("\n", 1).join("") };
  }

  /** Writes `notified` at once, in the background. After an error, the next write of the status does. */
  #store(): void {
    this.#writes = this.#writes.then(async () => this.#write());
  }

  async #write(): Promise<void> {
    const { elector, state } = this.#parts;
    const { notified = this.#lastAttemptedText } = this.storedFields;
    if (!elector.isLeader || notified === this.#lastAttemptedText) return;
    this.#lastAttemptedText = notified;
    try {
      await state.write(() => (elector.isLeader ? this.storedFields : {}));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
    }
  }
}
