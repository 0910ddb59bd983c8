import { dequal } from "dequal";
import { isAppliedByTool } from "../../core/catalogue/delivery/tracking.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { helmRecordSettingsOf } from "../../core/config/helm-records.ts";
import type { Manifest, Warning } from "../../core/manifests/manifest.ts";
import { RenderError } from "../../core/manifests/render/error.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { AgentError, ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { canonicalText, textAt } from "../../core/model/object/json.ts";
import { createdAt, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectId } from "../../core/model/object/object-id.ts";
import { isTolerated, type Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { assessProgress } from "../../core/report/history/observation.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isHeldByUpgrade } from "../../core/state/status/status-predicates.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import type { Execution } from "../apply/executor.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { warnOfDroppedObjects } from "../source/release/helm-records.ts";
import {
  decodeRelease,
  isCurrentRecord,
  listRecords,
  type ReleaseSecret,
  readObjects,
  recordLocationOf,
  recordNameOf,
} from "../source/release/helm-storage.ts";
import type { StateStore } from "../state/store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { type AdoptionDeps, adoptRevivedObjects } from "./adoption.ts";
import { hasObjects, selectReleaseObjects } from "./content.ts";
import {
  createRecord,
  isMarkedFailedLate,
  isUnfinished,
  markFailedLate,
  markRecovered,
  type RecordWriter,
  retireRecords,
} from "./history.ts";
import { findReleaseOutcome, type ReleaseOutcome } from "./outcome.ts";
import { buildRelease, type EndedRollout } from "./release.ts";
import { deleteRecordsIfPruned } from "./removal.ts";

/** The delays after a failure that may pass by itself, and after one that someone must resolve. */
const RETRY_MS = { transient: 20_000, lasting: 300_000 };

/** How long an operation of Helm counts as running: the default of its `--timeout`. */
const HELM_TIMEOUT_MS = 300_000;

/** Every operation of Helm passes through one of these, so a watch sees it and caches nothing else. */
const RUNNING_SELECTOR =
  "owner=helm,status in (pending-install,pending-upgrade,pending-rollback,uninstalling)";

/** The most releases that a stack remembers until their objects are pruned. */
const RELEASES_MAX = 5;

interface Deps extends AdoptionDeps {
  readonly source: SourceTracker;
  readonly holds: StackHolds;
  readonly state: Pick<StateStore, "current" | "rollouts" | "write">;
  /** Newest first, and already judged for this pass. */
  readonly rollouts: { readonly records: readonly RolloutRecord[] };
  readonly queue: Pick<WorkQueue, "requestPass">;
  /** The status of this pass lacks them, and so must not say "in sync". */
  readonly onNewOrphans: () => void;
}

interface Pass {
  readonly plan: Plan;
  readonly snapshot: Snapshot;
  /** With the generated values that were applied. */
  readonly manifests: readonly Manifest[];
  /** The stack's own status. */
  readonly status: StackStatus;
  readonly results: Execution["results"];
}

/** Keeps Helm's records of a stack's release equal to what runs. A failure is only a warning. */
export class HelmRecorder {
  readonly #deps: Deps;
  readonly #digestObjects = memoize((manifests: readonly Manifest[], digest: Digest) =>
    digest(canonicalText(selectReleaseObjects(manifests).map(({ body }) => body))).slice(-16),
  );
  /** The rollout that was last compared with the records. */
  #checked: { readonly id: string; readonly outcome: ReleaseOutcome } | undefined;
  /** `what` is unset while it is not reported. */
  #failure: { readonly what: string | undefined; readonly retryAtMs: number } | undefined;
  /** What Helm did outside Lockstep. It is reported until the next rollout. */
  #manualChange: { readonly id: string; readonly what: string } | undefined;
  /** Set while Helm's newest record stays, because its changes have not been reverted. */
  #awaitsRevert = false;
  /** The last of Helm's records that brought back objects, and the orphans that were made of them. */
  #adoption: { readonly uid: string; readonly ids: readonly ObjectId[] } | undefined;
  #watch: ResourceWatch | undefined;
  /** Whether the stack has written objects since the last comparison, so that a new record is likely. */
  #hasWritten = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get warnings(): readonly Warning[] {
    return [this.#manualChange, this.#failure].flatMap((each) =>
      each?.what === undefined ? [] : { where: "helm.record", what: each.what },
    );
  }

  get requeueAtMs(): number | undefined {
    const { retryAtMs = 0 } = this.#failure ?? {};
    return retryAtMs > this.#deps.setup.ports.clock.now() ? retryAtMs : undefined;
  }

  /** Makes the next pass read the records again. */
  reset(): void {
    this.#checked = undefined;
  }

  /** Call it if the cluster may have gone back in time. */
  relist(): void {
    this.reset();
    this.#watch?.relist();
  }

  stop(): void {
    this.#watch?.stop();
  }

  /**
   * Call it in each pass of the leader, after the rollout is judged and before the status is stored.
   * @throws {ClusterError} if the records of a pruned release may still have to be deleted.
   */
  async onPass(pass: Pass): Promise<void> {
    const { holds, setup, source } = this.#deps;
    function mayWrite(): boolean {
      return holds.allowsWrites && source.isCurrent(pass.plan.revision);
    }
    if (["observe", "off"].includes(pass.snapshot.rules.mode) || !mayWrite()) return;
    // Whatever deleted an object may have deleted the records too, which no watch shows.
    if (this.#watch !== undefined && recreatesObjects(pass.plan)) this.reset();
    this.#hasWritten ||= pass.results.size > 0;
    const before = JSON.stringify(this.warnings);
    const writer = { cluster: setup.ports.cluster, mayWrite, nowMs: setup.ports.clock.now() };
    const rollout = this.#findUnrecordedRollout(pass);
    if (rollout !== undefined) await this.#tryToRecord(writer, rollout, pass);
    await this.#forgetPrunedReleases(writer, pass);
    if (JSON.stringify(this.warnings) !== before) this.#deps.queue.requestPass();
  }

  #findUnrecordedRollout(pass: Pass): EndedRollout | undefined {
    const { manifests, plan, results, snapshot, status } = pass;
    const { config, ports } = this.#deps.setup;
    const { release } = this.#deps.source.inputs;
    if (release === undefined || helmRecordSettingsOf(config).record === false) {
      this.#failure = undefined;
      return undefined;
    }
    // A record would show the held changes as deployed.
    if (isHeldByUpgrade(status)) return undefined;
    const record = this.#findRollout(snapshot);
    const progress = assessProgress(status, results);
    const outcome = findReleaseOutcome(record, progress, declaresChildren(config));
    if (outcome === undefined) return undefined;
    const content = this.#digestObjects(manifests, ports.digest);
    const rollout = {
      commit: plan.revision,
      manifests,
      origin: { revision: release.revision, key: release.key.slice(-16), content },
      isRollback: snapshot.isRollback === true,
      outcome,
    };
    const checked = this.#checked;
    const isDue =
      checked?.id !== idOf(rollout) ||
      checked.outcome !== outcome ||
      (this.#awaitsRevert && !hasDrift(plan)) ||
      (this.#failure !== undefined && this.requeueAtMs === undefined);
    return isDue ? rollout : undefined;
  }

  /** The newest rollout, if it is of the active revision's objects. */
  #findRollout({ desired }: Snapshot): RolloutRecord | undefined {
    const { rollouts, source } = this.#deps;
    const [newest] = rollouts.records;
    return newest?.content === source.loader.digestContent(desired) ? newest : undefined;
  }

  async #tryToRecord(writer: RecordWriter, rollout: EndedRollout, pass: Pass): Promise<void> {
    const { config, ports } = this.#deps.setup;
    const id = idOf(rollout);
    this.#checked = { id, outcome: rollout.outcome };
    this.#awaitsRevert = false;
    if (this.#manualChange?.id !== id) this.#manualChange = undefined;
    try {
      await this.#record(writer, rollout, pass);
      this.#failure = undefined;
    } catch (error) {
      if (!(error instanceof AgentError || error instanceof RenderError)) throw error;
      const { what } = this.#deps.source.inputs.secrets.maskMessages({ what: explain(error) });
      const isTransient = error instanceof AgentError && error.retry === "after-wait";
      // A newer commit or a running `helm` interrupts a first attempt, and the retry makes up for that.
      const isReported = !isTransient || this.#failure !== undefined;
      if (isReported && what !== this.#failure?.what) ports.log.warn(what, { stack: config.name });
      const retryAtMs = writer.nowMs + (isTransient ? RETRY_MS.transient : RETRY_MS.lasting);
      this.#failure = { what: isReported ? what : undefined, retryAtMs };
    }
  }

  async #record(writer: RecordWriter, rollout: EndedRollout, pass: Pass): Promise<void> {
    const { config } = this.#deps.setup;
    const location = recordLocationOf(config);
    // The history can be large, and only a new record needs it.
    const which = this.#hasWritten && this.#expectsRecords ? "all" : "current";
    this.#hasWritten = false;
    const listed = await this.#listIfRecorded(writer, which);
    if (listed === undefined) return;
    const current = listed.filter(isCurrentRecord);
    this.#watchHelm();
    const isLate = rollout.outcome === "failed-late";
    if (current.length === 1 && !isLate && (await this.#isRecordOf(current[0], rollout))) return;
    const records = which === "all" ? listed : await listRecords(writer.cluster, location, "all");
    const [newest] = records;
    if (newest !== undefined && (await this.#mustWaitFor(newest, rollout, pass.plan))) return;
    // Helm's record stays the newest for one more pass, so that a crash meanwhile repeats the search.
    if (await this.#adopt(writer, records, pass.snapshot)) return this.reset();
    await this.#write(writer, rollout, records);
  }

  /** @param records All of the release's, newest first. */
  async #write(
    writer: RecordWriter,
    rollout: EndedRollout,
    records: readonly ReleaseSecret[],
  ): Promise<void> {
    const { config } = this.#deps.setup;
    const [newest, ...earlier] = records;
    const countMax = helmRecordSettingsOf(config).maxHistory;
    const isDeployed = rollout.outcome === "deployed";
    if (newest !== undefined && dequal(newest.origin, rollout.origin)) {
      if (rollout.outcome === "failed-late" && newest.status === "deployed") {
        return markFailedLate(writer, newest, earlier);
      }
      if (isDeployed && isMarkedFailedLate(newest)) {
        await markRecovered(writer, newest);
        return retireRecords(writer, earlier, { isNewestDeployed: true, countMax });
      }
    }
    const isRecorded = await this.#isRecordOf(newest, rollout);
    if (!isRecorded) {
      const release = await buildRelease(this.#deps, rollout, records);
      await createRecord(writer, recordLocationOf(config), release, rollout.origin);
    }
    await retireRecords(writer, records.slice(isRecorded ? 1 : 0), {
      isNewestDeployed: isRecorded ? newest?.status === "deployed" : isDeployed,
      countMax,
    });
  }

  /** @returns whether it made any orphans. */
  async #adopt(
    writer: RecordWriter,
    records: readonly ReleaseSecret[],
    snapshot: Snapshot,
  ): Promise<boolean> {
    const uid = uidOf(records[0]?.secret ?? {});
    if (uid === this.#adoption?.uid) return false;
    const ids = await adoptRevivedObjects(this.#deps, writer, records, snapshot);
    if (ids.length === 0) return false;
    this.#adoption = { uid, ids };
    this.#deps.onNewOrphans();
    this.#deps.queue.requestPass();
    return true;
  }

  get #expectsRecords(): boolean {
    const isRequired = helmRecordSettingsOf(this.#deps.setup.config).record === true;
    return isRequired || this.#releases.includes(this.#location);
  }

  /** `undefined` if `helm.record` is unset, and the release has no current record. */
  async #listIfRecorded(
    writer: RecordWriter,
    which: "all" | "current",
  ): Promise<readonly ReleaseSecret[] | undefined> {
    const { config } = this.#deps.setup;
    const isRequired = helmRecordSettingsOf(config).record === true;
    const isKnown = this.#releases.includes(this.#location);
    const listing = listRecords(writer.cluster, recordLocationOf(config), which);
    const records = await (this.#expectsRecords
      ? listing
      : listing.catch(tolerate(ClusterError, "forbidden")));
    if (!isRequired && records?.some(isCurrentRecord) !== true) return undefined;
    if (!isKnown) await this.#storeReleases(writer, [...this.#releases, this.#location]);
    return records;
  }

  /** Helm's own record counts after a take-over that changed nothing. Flux can then resume without an upgrade. */
  async #isRecordOf(record: ReleaseSecret | undefined, rollout: EndedRollout): Promise<boolean> {
    const { manifests, origin, outcome } = rollout;
    const statuses = outcome === "deployed" ? ["deployed"] : ["deployed", "failed"];
    if (record === undefined || !statuses.includes(record.status)) return false;
    if (record.origin !== undefined) return dequal(record.origin, origin);
    return (
      record.number === origin.revision &&
      !this.#isManual(record) &&
      hasObjects(decodeRelease(record), selectReleaseObjects(manifests))
    );
  }

  /**
   * Reports a record that Helm made after the take-over.
   * @returns whether it stays the newest, because its changes are still live.
   * @throws {ClusterError} while Helm is running.
   */
  async #mustWaitFor(record: ReleaseSecret, rollout: EndedRollout, plan: Plan): Promise<boolean> {
    if (!this.#isManual(record)) return false;
    const { config, ports } = this.#deps.setup;
    const adopted = this.#adoption?.ids.map((id) => ({ id })) ?? [];
    const what = describeManualChange(record);
    if (!this.#manualChange?.what.startsWith(what)) ports.log.warn(what, { stack: config.name });
    const ids = (await readObjects(decodeRelease(record))).map(({ id }) => id);
    const dropped = warnOfDroppedObjects(ids, [...rollout.manifests, ...adopted]);
    const sentences = [what, ...dropped.map((each) => each.what)];
    this.#manualChange = { id: idOf(rollout), what: sentences.join(". ") };
    const ageMs = ports.clock.now() - Date.parse(createdAt(record.secret));
    if (isUnfinished(record) && ageMs < HELM_TIMEOUT_MS) {
      throw new ClusterError("conflict", `Helm revision ${record.number} is ${record.status}`);
    }
    this.#awaitsRevert = hasDrift(plan) && this.#isAfterRollout(record, 0);
    return this.#awaitsRevert;
  }

  /** Whether someone made it with Helm after the take-over. Flux makes its own while it runs the stack. */
  #isManual(record: ReleaseSecret): boolean {
    const { origin, secret } = record;
    return origin === undefined && !isAppliedByTool(secret) && this.#isAfterRollout(record, -1);
  }

  /** @param index Of the rollout: 0 is the newest, and -1 the oldest. */
  #isAfterRollout({ secret }: ReleaseSecret, index: number): boolean {
    const { start = "" } = this.#deps.state.rollouts.at(index) ?? {};
    return Date.parse(createdAt(secret)) > Date.parse(start);
  }

  #watchHelm(): void {
    if (this.#watch !== undefined) return;
    const { queue, setup } = this.#deps;
    const { namespace, name } = recordLocationOf(setup.config);
    const selection = { apiVersion: "v1", kind: "Secret", namespace, name: "", isOptional: true };
    let hasListed = false;
    this.#watch = setup.ports.cluster.watch(
      { ...selection, labelSelector: RUNNING_SELECTOR },
      (key) => {
        // A watch that had to list again may have missed an operation.
        const isSynced = this.#watch?.state().kind === "synced";
        const mayHaveChanged =
          key?.includes(`/${recordNameOf(name, "")}`) ?? (isSynced && hasListed);
        hasListed ||= isSynced;
        if (!mayHaveChanged) return;
        this.reset();
        queue.requestPass();
      },
    );
    hasListed = this.#watch.state().kind === "synced";
  }

  async #forgetPrunedReleases(
    writer: RecordWriter,
    { plan, snapshot, status }: Pass,
  ): Promise<void> {
    const { setup, source } = this.#deps;
    const former = this.#releases.filter(
      (each) => !source.inputs.release || each !== this.#location,
    );
    const isPruned =
      (status.inSync || status.rollout === "complete") &&
      snapshot.rules.prune.isEnabled &&
      plan.orphans.every(({ action }) => action === "keep" && snapshot.isRollback !== true);
    if (former.length === 0 || !isPruned) return;
    for (const [namespace = "", name = ""] of former.map((each) => each.split("/"))) {
      await deleteRecordsIfPruned(writer, { namespace, name }, plan).catch((error: unknown) => {
        if (!(error instanceof ClusterError) || error.retry === "after-wait") throw error;
        const message = `Helm's records of ${namespace}/${name} stay: ${error.message}`;
        setup.ports.log.warn(message, { stack: setup.config.name });
      });
    }
    this.reset();
    await this.#storeReleases(
      writer,
      this.#releases.filter((each) => !former.includes(each)),
    );
  }

  /** The releases whose records the stack has kept, as `namespace/name`. */
  get #releases(): readonly string[] {
    return this.#deps.state.current?.content.helmRecords ?? [];
  }

  get #location(): string {
    const { namespace, name } = recordLocationOf(this.#deps.setup.config);
    return `${namespace}/${name}`;
  }

  async #storeReleases({ mayWrite }: RecordWriter, releases: readonly string[]): Promise<void> {
    const helmRecords = releases.length === 0 ? undefined : releases.slice(-RELEASES_MAX);
    await this.#deps.state.write(() => (mayWrite() ? { helmRecords } : {}));
  }
}

function idOf({ origin }: EndedRollout): string {
  return `${origin.revision} ${origin.key} ${origin.content}`;
}

function recreatesObjects({ active }: Plan): boolean {
  return active.some(({ drifts }) =>
    drifts.some(({ action, drift }) => action === "reverted" && drift.class === "missing"),
  );
}

/** Whether a live value differs from Git. Helm's share in the ownership of a field does not count. */
function hasDrift({ active }: Plan): boolean {
  return active
    .flatMap(({ drifts }) => drifts)
    .some((each) => !isTolerated(each) && !["coowned", "legacy"].includes(each.drift.class));
}

function describeManualChange(record: ReleaseSecret): string {
  const release = decodeRelease(record);
  const isRollback = textAt(release, "info", "description")?.startsWith("Rollback") === true;
  const upgrade = record.status.startsWith("uninstall") ? "uninstall" : "upgrade";
  const command = isRollback || record.status === "pending-rollback" ? "rollback" : upgrade;
  return `helm ${command} was run outside Git (Helm revision ${record.number} in helm history), and its changes are drift`;
}

function explain(error: Error): string {
  const advice =
    error instanceof ClusterError && error.code === "forbidden" && !error.isPolicyDenial
      ? "; run lockstep check, and grant what it lists"
      : "";
  return `Helm's record is not written, so helm may not show what runs: ${error.message}${advice}`;
}
