import { rootNameOf } from "../../core/config/agent-config.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { limitDetails, limitLine } from "../../core/notifications/details.ts";
import { parseNotified, serializeNotified } from "../../core/notifications/notified.ts";
import { type StackView, StateChanges } from "../../core/notifications/state-changes.ts";
import {
  type Change,
  EVENTS_WITH_SUBJECT,
  type Notification,
  selectsStack,
} from "../../core/report/documents/notification.ts";
import type { ChildRollout } from "../../core/report/history/children.ts";
import { activeSuspension } from "../../core/state/holds/suspension.ts";
import {
  type StateConfigMap,
  type StoredState,
} from "../../core/state/objects/state-config-map.ts";
import { parseFailure } from "../../core/state/records/stored-failure.ts";
import { findChange, findRecordedChange } from "../../core/state/status/named-commit.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { DriftStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { Timer } from "../runtime/timers.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { StateStore } from "../state/store.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { PublisherContext } from "./context.ts";
import { Outbox } from "./outbox.ts";

interface Deps extends Pick<PublisherContext, "setup" | "currentStatus" | "queue"> {
  readonly state: Pick<StateStore, "current" | "read" | "write">;
  readonly source: Pick<SourceTracker, "changes" | "inputs">;
  readonly registry: Pick<StackRegistry, "get">;
  readonly rollouts: {
    readonly records: readonly RolloutRecord[];
    readonly children: readonly ChildRollout[];
  };
  readonly pullRequests: { readonly hasProposals: boolean };
  readonly failures: { explainNoRollback(status: StackStatus): string | undefined } | undefined;
}

/**
 * Sends a stack's changes of state to its receivers. The key `notified` of the state ConfigMap stores what
 * was reported, and the notifications that no receiver has accepted yet.
 */
export class Notifier {
  readonly #deps: Deps;
  readonly #stateChanges: StateChanges;
  readonly #outbox: Outbox;
  readonly #deadlineTimer: Timer;
  #notificationCount = 0;
  #isRestored = false;
  /**
   * Whether `onPassEnded` has reported an outage since the last `onPass`. Storing that report
   * needs the Lease and the API server, so other replicas may not know of it.
   */
  #mayHaveUnstoredOutage = false;
  #hasPublishedPass = false;
  #rejectedTip: { readonly commit: string; readonly subject: string } | undefined;
  #lastAttemptedWrite: string | undefined;
  #writes: Promise<void> = Promise.resolve();

  constructor(deps: Deps) {
    const { config, ports } = deps.setup;
    this.#deps = deps;
    this.#deadlineTimer = new Timer(ports.clock);
    this.#outbox = new Outbox(deps, () => this.#storeInBackground());
    const hasOwnReceiver = (config.notifications ?? []).some(
      (each) => selectsStack(each, config.name) && !selectsStack(each, rootNameOf(config)),
    );
    this.#stateChanges = new StateChanges({
      deadlineMs: config.gates.progressDeadlineMs,
      reportsRollouts: config.parent?.sharesCommit !== true || hasOwnReceiver,
      sharesCommit: config.parent?.sharesCommit === true,
      digest: ports.digest,
    });
  }

  /** The state keys to write together with the status. Empty until `notified` has been read. */
  get fieldsToStore(): Pick<StoredState, "notified"> {
    if (!this.#isRestored) return {};
    const { notified } = this.#stateChanges;
    const count = this.#notificationCount === 0 ? undefined : this.#notificationCount;
    return { notified: serializeNotified({ ...notified, count, outbox: this.#outbox.pending }) };
  }

  restore(status: StackStatus | undefined, { content }: StateConfigMap): void {
    const stored = parseNotified(content.notified);
    this.#isRestored = true;
    const { outage } = this.#stateChanges.notified;
    this.#stateChanges.restore(stored, status && this.#view(status));
    if (this.#mayHaveUnstoredOutage) {
      this.#stateChanges.restore({ ...this.#stateChanges.notified, outage });
    }
    this.#notificationCount = Math.max(this.#notificationCount, stored?.count ?? 0);
    // A command that only reads must not send what the leader is about to.
    if (this.#deps.setup.term !== undefined) this.#outbox.replace(stored?.outbox ?? []);
  }

  /** Reports a pass of the leader. @param pass `undefined` if no revision is active. */
  async onPass(pass: { readonly drift: readonly DriftStatus[] } | undefined): Promise<void> {
    const drift = pass?.drift;
    await this.#readRejectedTip();
    // A write conflict clears the cached state. Read it again, or a suspended stack would be reported as
    // resumed.
    const { state } = this.#deps;
    while (state.current === undefined) await state.read();
    this.#hasPublishedPass = true;
    this.#mayHaveUnstoredOutage = false;
    const view = this.#view();
    // A suspended stack does not revert drift, so also report the drift that is still open.
    const unreverted = view.status.drift.filter(({ action }) => action === "open");
    const isSuspended = view.status.suspended !== undefined;
    this.#send(
      this.#stateChanges.next(view, drift && isSuspended ? [...drift, ...unreverted] : drift),
    );
  }

  /** Reports a pass that `onPass` was not called for: it threw, or was incomplete. */
  onPassEnded(): void {
    const { currentStatus, setup } = this.#deps;
    const wasPublished = this.#hasPublishedPass;
    this.#hasPublishedPass = false;
    if (wasPublished) return;
    // No replica can hold the Lease while the API server is down, so a top-level stack reports the outage
    // without the Lease. A child does not.
    const isChild = setup.config.parent !== undefined;
    if (isChild && setup.term?.isValid !== true) return this.#deadlineTimer.stop();
    const status = currentStatus();
    // `refusals` are the errors in the status.
    const hasClusterError = status.refusals.some(({ service }) => service === "cluster");
    const changes = this.#stateChanges.trackOutage(this.#view(status));
    this.#mayHaveUnstoredOutage ||= changes.length > 0;
    this.#send(changes);
    if (hasClusterError) this.#storeInBackground();
  }

  /** Ends an outage that was reported without the Lease, because the next leader has no record of it. */
  endUnstoredOutage(): void {
    const summary = "recovered: the cluster is reachable";
    if (this.#mayHaveUnstoredOutage) this.#send([{ event: "recovered", summary, details: [] }]);
    this.#mayHaveUnstoredOutage = false;
    this.#stateChanges.restore(undefined);
    this.#deadlineTimer.stop();
  }

  /** Reports an action of the leader, which no later status shows. */
  announce(change: Change): void {
    this.#send([change]);
    this.#storeInBackground();
  }

  /** Sends what is pending, waits briefly for the receivers, and stores the result. */
  async settle(): Promise<void> {
    await this.#outbox.settle();
    await this.#writes;
  }

  stop(): void {
    this.#deadlineTimer.stop();
    this.#outbox.stop();
  }

  #view(status: StackStatus = this.#deps.currentStatus()): StackView {
    const { registry, rollouts, setup, source, state } = this.#deps;
    const nowMs = setup.ports.clock.now();
    const ancestorErrors = (setup.config.parent?.lineage ?? []).flatMap(
      (name) => registry.get(name)?.status.refusals.filter(({ id }) => id === "") ?? [],
    );
    // For a child with its own source, `lastChange` names a commit of another repository.
    const { lastChange: _, ...statusOfOwnSource } = status;
    return {
      status: setup.config.parent?.sharesCommit === true ? status : statusOfOwnSource,
      suspension: activeSuspension(state.current?.content, nowMs),
      rollouts: rollouts.records,
      log: source.changes.log,
      listChildren: () => rollouts.children,
      isAutomaticRollbackOn: setup.config.onFailure?.rollback === true,
      explainNoRollback: () => this.#deps.failures?.explainNoRollback(status),
      hasOnFailureActed: parseFailure(state.current?.content.failure).failure !== undefined,
      isObserveMode: ["observe", "off"].includes(setup.config.parent?.modeMax ?? setup.config.mode),
      failingAncestorServices: ancestorErrors.map(({ service }) => service),
      nowMs,
    };
  }

  #send(changes: readonly Change[]): void {
    const { queue, setup } = this.#deps;
    this.#notificationCount += changes.length;
    this.#outbox.add(changes.map((each) => this.#toNotification(each)));
    const { dueAtMs } = this.#stateChanges;
    if (dueAtMs === undefined) this.#deadlineTimer.stop();
    else this.#deadlineTimer.set(dueAtMs - setup.ports.clock.now(), () => queue.requestPass());
  }

  #toNotification(found: Change): Notification {
    const { event, commit: eventCommit, change: named, details, ...otherFields } = found;
    const { currentStatus, rollouts, setup, source } = this.#deps;
    const status = currentStatus();
    const commit = eventCommit ?? status.revision;
    const { subject = "" } =
      [...rollouts.records, this.#rejectedTip].find((each) => each?.commit === commit) ?? {};
    const { secrets } = source.inputs;
    const hasSubject = subject !== "" && EVENTS_WITH_SUBJECT.includes(event);
    const suspect = event === "blocked" ? status.suspects?.[0] : undefined;
    const change =
      named ??
      suspect ??
      findRecordedChange(rollouts.records, commit) ??
      findChange(status, commit);
    const hasOtherChange =
      change !== undefined && change.commit !== commit && !otherFields.unchanged;
    return {
      time: new Date(setup.ports.clock.now()).toISOString(),
      event,
      stack: setup.config.name,
      commit,
      ...otherFields,
      details: limitDetails(details, (text) => secrets.mask(text)),
      ...(hasSubject && { subject: limitLine(secrets.mask(subject)) }),
      ...(hasOtherChange && {
        change: {
          commit: change.commit,
          subject: secrets.mask(change.subject),
          author: change.author,
        },
      }),
    };
  }

  /**
   * Reads the subject of a rejected tip from Git, because a rejected commit has no rollout record to take
   * it from.
   */
  async #readRejectedTip(): Promise<void> {
    const { currentStatus, setup } = this.#deps;
    const { tip: commit, problems } = currentStatus();
    if (problems.length === 0 || commit === "" || commit === this.#rejectedTip?.commit) return;
    const { message } = await setup.ports.source.readCommit(commit).catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      return { message: "" };
    });
    this.#rejectedTip = { commit, subject: message.split("\n", 1).join("") };
  }

  /**
   * Writes `notified` at once, in the background. If that fails, the next status write stores it.
   */
  #storeInBackground(): void {
    this.#writes = this.#writes.then(async () => this.#write());
    this.#deps.setup.background.watch(this.#writes);
  }

  async #write(): Promise<void> {
    const { state } = this.#deps;
    const { notified = this.#lastAttemptedWrite } = this.fieldsToStore;
    if (notified === this.#lastAttemptedWrite) return;
    this.#lastAttemptedWrite = notified;
    await state.write(() => this.fieldsToStore).catch(tolerate(ClusterError));
  }
}
