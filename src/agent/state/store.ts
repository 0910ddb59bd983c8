import { appliedSettingsKey, chooseRecord } from "../../core/children/settings/record.ts";
import { describeSourcePath } from "../../core/config/agent-config.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import { ClusterError, type ClusterErrorCode } from "../../core/model/base/errors.ts";
import { intern } from "../../core/model/base/text.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import {
  type ObjectId,
  type ObjectRef,
  objectKey,
  parseKind,
} from "../../core/model/object/object-id.ts";
import { withPreconditions } from "../../core/plan/desired/request-body.ts";
import type { JobResults } from "../../core/plan/model/snapshot.ts";
import { markRollback } from "../../core/state/holds/stored-rollback.ts";
import {
  ANY_KIND,
  type ApplySetScope,
  isWithinScope,
  unionScopes,
} from "../../core/state/inventory/apply-set.ts";
import { requireClusterName } from "../../core/state/objects/cluster-name.ts";
import { maskStoredState } from "../../core/state/objects/masked-state.ts";
import {
  EMPTY_STORED_STATE,
  findDamage,
  hasInventory,
  isForeignApplySet,
  isSameStoredState,
  isStateConfigMapOf,
  readStoredState,
  renderStateConfigMap,
  type StateConfigMap,
  type StoredState,
  stateConfigMapId,
  withRevision,
} from "../../core/state/objects/state-config-map.ts";
import { type ParsedRollouts, reparseRollouts } from "../../core/state/records/rollout-history.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { ClusterPort, WatchState } from "../../ports/cluster-port.ts";
import { CONFLICTS_MAX } from "../runtime/errors.ts";
import { readOrElse } from "../runtime/reads.ts";
import { hasCaughtUp, isNewer, memberLabelSelector } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { checkNameOfChild } from "./child-name.ts";
import { ControlsCopy, deleteControls } from "./controls-copy.ts";
import { stateReadersOf } from "./state-reader.ts";

const WRITE_AHEAD_KEYS = ["hooks", "release", "rollouts", "images", "podChanges"] as const;

/** What `writeAhead` stores: the revisions, the inventory (`scope`), hook outcomes and rollouts. */
interface WriteAhead
  extends Partial<Record<(typeof WRITE_AHEAD_KEYS)[number], string | undefined>> {
  readonly revision: string;
  readonly scope: ApplySetScope | undefined;
  /** The outcomes of the Jobs that are about to be deleted, by object key. */
  readonly jobs?: ReadonlyMap<string, JobResults>;
}

export type StateChange = (newest: StoredState) => Partial<StoredState>;

/** The errors with which the API server refuses a write of the state until someone acts. */
const REFUSALS: ReadonlySet<ClusterErrorCode> = new Set([
  "forbidden",
  "immutable",
  "invalid",
  "quota",
  "terminating",
  "too-large",
  "webhook-failed",
]);

export function isRefusal(error: unknown): error is ClusterError {
  return error instanceof ClusterError && REFUSALS.has(error.code);
}

/** The shortest time between two attempts to write a state that is refused. */
const REFUSED_RETRY_MS = 4_000;

/** How a store is connected to its stack. */
export interface StateHooks {
  /** A read has found the ConfigMap missing although no watch reported its deletion, as after a cluster restore. */
  readonly onVanished?: () => void;
  /** A write was refused, or has succeeded after that. */
  readonly onRefusal?: (refusal: ClusterError | undefined) => void;
  readonly isProvisional?: () => boolean;
  /** Whether this commit is the tip, and waits for `--confirm-reset`. */
  readonly needsReset?: (commit: string) => boolean;
}

/** Reads, caches and writes a stack's state ConfigMap. Async methods throw `ClusterError`. */
export class StateStore {
  readonly ref: ObjectRef;
  /**
   * Whether the stack's declaration may yet turn out to be invalid. An invalid stack returns to the recorded
   * revision and settings, so they stay as they are meanwhile.
   */
  readonly isProvisional: () => boolean;
  readonly #setup: StackSetup;
  readonly #copy: ControlsCopy;
  #current: StateConfigMap | undefined;
  /** Counts invalidations, so that a response from before an invalidation is not cached. */
  #epoch = 0;
  /** Whether the stack was renamed, and state or members may remain under an earlier name. */
  #hasEarlierNames: boolean;
  /** Whether the ConfigMap was there when it was last seen. */
  #exists = false;
  /** The last content of a ConfigMap that has existed. It outlasts an invalidation and a deletion. */
  #lastStored: StoredState | undefined;
  #refusal: { readonly error: ClusterError; readonly retryAtMs: number } | undefined;
  #isReleased = false;
  #writeAheadCount = 0;
  #rollouts: ParsedRollouts = { text: "", records: [] };
  #expectedRollouts: ParsedRollouts | undefined;
  #lastKnownRollouts = this.#rollouts.records;
  readonly #hooks: StateHooks;

  constructor(setup: StackSetup, hooks: StateHooks = {}) {
    this.isProvisional = hooks.isProvisional ?? (() => false);
    this.#setup = setup;
    this.#hooks = hooks;
    this.#copy = new ControlsCopy(setup);
    this.ref = { id: setup.stateId, apiVersion: "v1" };
    this.#hasEarlierNames = setup.earlierStateIds.length > 0;
  }

  /** The cached ConfigMap. `undefined` until it is read. */
  get current(): StateConfigMap | undefined {
    return this.#current;
  }

  /** The ApplySets whose objects are members: the stack's own, then those of its earlier names. */
  get applySetIds(): readonly string[] {
    const { applySetId, earlierApplySetIds } = this.#setup.rules;
    return this.#hasEarlierNames ? [applySetId, ...earlierApplySetIds] : [applySetId];
  }

  /**
   * The stored rollouts, newest first. Empty until the ConfigMap is first read. While it is read again they
   * are the last known ones, because a pass would take none for a new stack, and drop its history.
   */
  get rollouts(): readonly RolloutRecord[] {
    return this.#current ? this.rolloutsOf(this.#current.content) : this.#lastKnownRollouts;
  }

  protected rolloutsOf(content: StoredState | undefined): readonly RolloutRecord[] {
    const text = content?.rollouts ?? "";
    const expected = this.#expectedRollouts;
    this.#rollouts = expected?.text === text ? expected : reparseRollouts(this.#rollouts, text);
    return this.#rollouts.records;
  }

  /** Saves parsing a history again once it is stored. Its newest rollout may list hundreds of workloads. */
  expectRollouts(parsed: ParsedRollouts): void {
    this.#expectedRollouts = parsed;
  }

  /** Why the API server refused the last write. */
  get refusal(): ClusterError | undefined {
    return this.#refusal?.error;
  }

  /** The stack whose `refusal` keeps this one from recording a change. */
  get refusedStack(): string | undefined {
    return this.#refusal && this.#setup.config.name;
  }

  /**
   * Whether the stack is off, and has neither a state nor members, as after `lockstep release`. It then stores
   * nothing and needs no Lease. False until the ConfigMap is read.
   */
  get isReleased(): boolean {
    return this.#isReleased && this.#current?.live === undefined;
  }

  /** How often `writeAhead` has had to write. */
  get writeAheadCount(): number {
    return this.#writeAheadCount;
  }

  invalidate(): void {
    this.#lastKnownRollouts = this.rollouts;
    if (this.#current?.live !== undefined) this.#lastStored = this.#current.content;
    this.#current = undefined;
    this.#epoch += 1;
  }

  async read(): Promise<StateConfigMap> {
    while (this.#current === undefined) {
      const epoch = this.#epoch;
      const fetchedState = await this.#fetch();
      if (epoch === this.#epoch) this.#current ??= fetchedState;
    }
    return this.#current;
  }

  async readStatus(): Promise<StackStatus | undefined> {
    const storedStatus = readStatus((await this.read()).content.status);
    return storedStatus?.name === this.#setup.config.name ? storedStatus : undefined;
  }

  /** Whether the stack was opened for a term, and has a state to write. */
  get isWritable(): boolean {
    return this.#setup.term !== undefined && !this.isReleased;
  }

  /**
   * Applies a change to the newest content. The status may change while the request is queued, so `change` is
   * called again just before it is sent.
   * @returns false if nothing had to be written, the store has no term, or there is a `refusal`.
   */
  async write(change: StateChange): Promise<boolean> {
    return this.#refusal === undefined && this.#writeAsLeader(change, false);
  }

  /** Like `write`, for a caller that must not go on after a `refusal`. */
  async writeOrThrow(change: StateChange): Promise<void> {
    await this.write(change);
    if (this.#refusal !== undefined) throw this.#refusal.error;
  }

  /**
   * Finds out whether the state can be written, by a write that is sent even if it changes nothing. Only this
   * ends a `refusal`, so that no plan is sent after a write that it relies on was left out.
   */
  async retry(change: StateChange = ({ status }) => ({ status })): Promise<boolean> {
    const before = this.#refusal;
    if (this.#setup.ports.clock.now() < (before?.retryAtMs ?? 0)) return false;
    const isWritten = await this.#writeAsLeader(change, true);
    // Not `isWritten`: a released stack has nothing left to store.
    if (before !== undefined && this.#refusal === before) this.setRefusal(undefined);
    return isWritten;
  }

  async #writeAsLeader(change: StateChange, isForced: boolean): Promise<boolean> {
    try {
      const { agentCluster } = this.#setup.ports;
      return this.isWritable && (await this.update(change, agentCluster, isForced));
    } catch (error) {
      // Without `current`, it is the read that has failed, and the stack may be suspended.
      if (!isRefusal(error) || this.#current === undefined) throw error;
      const message = `only reverts go on until the state can be written again: ${error.message}`;
      this.setRefusal(new ClusterError("state-refused", message, { cause: error }));
      return false;
    }
  }

  protected setRefusal(error: ClusterError | undefined): void {
    this.#refusal = error && { error, retryAtMs: this.#setup.ports.clock.now() + REFUSED_RETRY_MS };
    this.#hooks.onRefusal?.(error);
  }

  /** Like `write`, for what a user asks of the leader. It needs no term. */
  async request(change: StateChange): Promise<boolean> {
    try {
      return await this.update(change, this.#setup.userPortsFor(this.#setup.config).agentCluster);
    } catch (error) {
      // The usual advice for these codes is about a manifest. That for a missing permission fits.
      if (!isRefusal(error) || error.code === "forbidden") throw error;
      const message = `the request cannot be stored until the API server accepts the state ConfigMap again: ${error.message}`;
      throw new ClusterError("state-refused", message, { cause: error });
    }
  }

  #withChanges(stored: StoredState, changes: Partial<StoredState>): StoredState {
    const { config } = this.#setup;
    const child = chooseRecord(config, stored.child);
    const firstPath = stored.firstPath ?? describeSourcePath(config);
    const content = { ...stored, ...changes, child, target: stored.target, firstPath };
    if (this.isProvisional()) {
      return { ...content, child: stored.child ?? child, revision: stored.revision };
    }
    if (changes.revision === undefined) return content;
    return { ...content, target: appliedSettingsKey(config) || undefined };
  }

  protected async update(
    change: StateChange,
    cluster: ClusterPort,
    isForced = false,
  ): Promise<boolean> {
    const isWritten = await this.#writeChange(change, cluster, isForced);
    const { content, live } = this.#current ?? {};
    const stored = live === undefined ? isWritten && this.#lastStored : content;
    if (stored) await this.#copy.follow(stored, isWritten);
    return isWritten;
  }

  async #writeChange(
    change: StateChange,
    cluster: ClusterPort,
    isForced: boolean,
  ): Promise<boolean> {
    for (let attempt = 0; attempt < CONFLICTS_MAX; attempt += 1) {
      const current = await this.read();
      if (current.live === undefined && !this.#mayCreate(() => change(current.content))) {
        return false;
      }
      const changes = change(current.content);
      const content = this.#withChanges(current.content, changes);
      const maySkip = !isForced && current.live !== undefined;
      if (maySkip && isSameStoredState(content, current.content)) return false;
      if (Object.keys(changes).length === 0) return false;
      const epoch = this.#epoch;
      const live = await this.#tryApply(cluster, { live: current.live, content }, () => {
        const latest = change(current.content);
        return Object.keys(latest).length > 0 && latest.status === changes.status;
      });
      if (live !== undefined) {
        this.#exists = true;
        this.#lastStored = content;
        if (epoch === this.#epoch) this.#current = { live, content };
        return true;
      }
      this.invalidate();
    }
    throw new ClusterError(
      "conflict",
      `${objectKey(this.ref.id)}: another client keeps updating the state ConfigMap; check for a second agent running without a Lease`,
    );
  }

  /**
   * Before a plan's steps, stores what must survive a crash:
   * - the inventory, so that no object escapes pruning;
   * - hook outcomes, because the hook objects may be deleted;
   * - the revision, so that no later leader starts from an older one;
   * - the revision of the Helm release, for the same reason;
   * - the rollout that the steps belong to, so that it is known to have begun;
   * - the images that they replace, so that a return to them is recognized;
   * - the workloads whose pods they change, so that their callers go on waiting.
   * @returns false if a write was needed but not allowed. A `refusal` shows in `refusedStack`.
   */
  async writeAhead(
    { revision, scope, jobs = new Map(), ...given }: WriteAhead,
    mayWrite: () => boolean,
  ): Promise<boolean> {
    const { content } = await this.read();
    const areScopeAndRevisionStored =
      scope === undefined || (isWithinScope(scope, content.scope) && content.revision === revision);
    const areOtherFieldsStored =
      WRITE_AHEAD_KEYS.every((key) => (given[key] ?? content[key]) === content[key]) &&
      (jobs.size === 0 ||
        isSameStoredState(content, { ...content, ...withJobResults(content, jobs) }));
    if (areScopeAndRevisionStored && areOtherFieldsStored) return true;
    let isAllowed = false;
    await this.write((newest) => {
      isAllowed = mayWrite();
      if (!isAllowed) return {};
      return {
        ...this.withRevision(newest, revision),
        ...withJobResults(newest, jobs),
        ...Object.fromEntries(WRITE_AHEAD_KEYS.map((key) => [key, given[key] ?? newest[key]])),
        scope: unionScopes(newest.scope, scope ?? newest.scope),
      };
    });
    this.#writeAheadCount += 1;
    return isAllowed;
  }

  /** The fields that record a pass's revision. None if a user has confirmed a reset during the pass. */
  withRevision(newest: StoredState, revision: string): Partial<StoredState> {
    return this.#hooks.needsReset?.(newest.revision) ? {} : withRevision(newest, revision);
  }

  /** Adds kinds that may have members. The next write stores them. */
  addKinds(kinds: readonly string[]): void {
    if (this.#current === undefined) return;
    const { live, content } = this.#current;
    const scope = unionScopes(content.scope, { kinds, namespaces: [] });
    this.#current = { live, content: { ...content, scope } };
  }

  /** Adds fields that may be lost until another write stores them. */
  addToNextWrite(fields: Pick<StoredState, "renewsSinceMs">): void {
    if (this.#current === undefined) return;
    this.#current = { ...this.#current, content: { ...this.#current.content, ...fields } };
  }

  /**
   * Applies an update from the watch, such as a suspension. It is ignored before the first read,
   * because a watch may lag.
   */
  onWatchUpdate(live: JsonObject): void {
    const cached = this.#current;
    if (cached === undefined || (cached.live !== undefined && !isNewer(live, cached.live))) return;
    const isUsable =
      !isForeignApplySet(live, this.#setup.rules.applySetId) &&
      hasInventory(live) &&
      findDamage(live) === undefined;
    if (isUsable) this.#current = { live, content: readStoredState(live) };
    else this.invalidate();
  }

  /** Marks the ConfigMap as deleted, unless it is missing only because the watch lags. */
  onWatchAbsence(watch: WatchState): void {
    const cached = this.#current;
    if (cached?.live === undefined || !hasCaughtUp(watch, cached.live)) return;
    // Only a read can tell a release from a lost state.
    if (this.#setup.config.mode === "off") this.invalidate();
    else this.#current = this.#keepAfterDeletion(cached.content);
  }

  /** The next write recreates the ConfigMap with this content, so that no suspension or rollback ends. */
  #keepAfterDeletion(content: StoredState): StateConfigMap {
    if (this.#exists) this.#warn("was deleted, and is restored from the agent's memory");
    this.#copy.forget();
    this.#exists = false;
    this.#lastStored = content;
    return { live: undefined, content };
  }

  #warn(what: string): void {
    const { config, ports, term } = this.#setup;
    // A removed child deletes its own state.
    if (term === undefined || config.parent?.isRemoved === true) return;
    ports.log.warn(`${objectKey(this.ref.id)}: the state ConfigMap ${what}`, {
      stack: config.name,
    });
  }

  /**
   * Deletes the ConfigMaps of earlier names. Call it once no member is labelled with an earlier
   * name.
   */
  async deleteEarlierStates(mayWrite: () => boolean): Promise<void> {
    for (const live of await this.#readEarlierStates()) {
      if (!mayWrite()) return;
      await deleteControls(this.#setup.ports.agentCluster, idOf(live));
      await this.#setup.ports.agentCluster.delete({
        ref: { id: idOf(live), apiVersion: "v1" },
        uid: uidOf(live),
        resourceVersion: resourceVersionOf(live),
      });
    }
    this.#hasEarlierNames = false;
  }

  #mayCreate(findChanges: () => Partial<StoredState>): boolean {
    // A removed child deletes its state as its last step.
    if (this.#setup.config.parent?.isRemoved === true) return false;
    // A suspension must still hold when the stack is turned on.
    return !this.#isReleased || findChanges().suspension !== undefined;
  }

  /** Writes the ConfigMap. Returns `undefined` if the caller must read it again and retry. */
  async #tryApply(
    cluster: ClusterPort,
    { live, content }: StateConfigMap,
    mayWrite: () => boolean,
  ): Promise<JsonObject | undefined> {
    const { config, stateId, mask, rules, version } = this.#setup;
    const body = renderStateConfigMap(maskStoredState(content, mask), {
      id: stateId,
      stack: config.name,
      applySetId: rules.applySetId,
      version,
    });
    try {
      const guardedBody = live === undefined ? body : withPreconditions(body, live);
      const request = { ref: this.ref, body: guardedBody, isDryRun: false, mayWrite };
      const { object } = await cluster.apply(request);
      // The watches hold the same text.
      intern(textAt(object, "data", "status.json") ?? "");
      return object;
    } catch (error) {
      if (error instanceof ClusterError && error.code === "conflict") return undefined;
      if (!(error instanceof ClusterError) || error.code !== "missing-namespace") throw error;
      await createAgentNamespace(cluster, stateId.namespace);
      return undefined;
    }
  }

  async #fetch(): Promise<StateConfigMap> {
    const { agentCluster } = this.#setup.ports;
    const live = await stateReadersOf(agentCluster).configMaps.read(this.ref.id, async () =>
      readStateObject(agentCluster, this.ref.id),
    );
    if (this.#exists && live === undefined) this.#hooks.onVanished?.();
    await checkNameOfChild(this.#setup, live);
    if (live === undefined) return this.#replaceMissing();
    this.#exists = true;
    this.#isReleased = false;
    if (isForeignApplySet(live, this.#setup.rules.applySetId)) {
      throw new ClusterError(
        "not-ours",
        `${objectKey(this.ref.id)}: this ConfigMap is the ApplySet parent of another tool; rename the stack`,
      );
    }
    const content = readIntactState(live);
    requireClusterName(this.#setup.config.name, content, this.#setup.clusterNames);
    // Merge the inventories of earlier names even though this ConfigMap exists: the stack may have
    // run under its new name before `renamedFrom` was set.
    const earlierStates = this.#hasEarlierNames ? await this.#readEarlierStates() : [];
    const scopes = earlierStates.map((each) => readStoredState(each).scope);
    if (![live, ...earlierStates].every(hasInventory)) scopes.push(await this.#searchScope([]));
    return { live, content: { ...content, scope: scopes.reduce(unionScopes, content.scope) } };
  }

  /** What a missing ConfigMap holds: what its leader remembers, or else what the cluster shows. */
  async #replaceMissing(): Promise<StateConfigMap> {
    const { config, term } = this.#setup;
    const remembered = term === undefined ? undefined : this.#lastStored;
    if (remembered && config.mode !== "off") return this.#keepAfterDeletion(remembered);
    const content = await this.#rebuildContent();
    const controls = await this.#copy.read();
    const hasMembers = content.scope.kinds.length > 0;
    this.#isReleased = config.mode === "off" && !hasMembers && controls === undefined;
    if (remembered && hasMembers) return this.#keepAfterDeletion(remembered);
    this.#exists = false;
    this.#lastStored = undefined;
    if (controls !== undefined) {
      this.#warn("is missing; the stack keeps its suspension or rollback, but its history is lost");
    } else if (hasMembers && content.revision === "") {
      this.#warn("is missing; if the stack has run before, its history is lost");
    }
    return { live: undefined, content: { ...content, ...controls } };
  }

  /** Rebuilds a missing ConfigMap's content. */
  async #rebuildContent(): Promise<StoredState> {
    const earlierStates = await this.#readEarlierStates();
    const scope = await this.#searchScope(earlierStates);
    const [earlierState] = earlierStates;
    const content =
      earlierState === undefined
        ? await this.#inheritFromFormerName()
        : readIntactState(earlierState);
    requireClusterName(this.#setup.config.name, content, this.#setup.clusterNames);
    return { ...content, scope };
  }

  /** Rebuilds the inventory by searching the cluster for kinds that have members. */
  async #searchScope(earlierStates: readonly JsonObject[]): Promise<ApplySetScope> {
    const searchResult = await this.#setup.ports.cluster.findKindsOf(
      memberLabelSelector(...this.applySetIds),
    );
    const unavailableKinds = searchResult.unavailableKinds.filter(
      (kind) => parseKind(kind).kind !== ANY_KIND,
    );
    // If the search finds no trace of the stack, it is new. Kinds that Lockstep is forbidden to
    // list are then assumed to have no members.
    const isNew = searchResult.kinds.length + unavailableKinds.length + earlierStates.length === 0;
    // After a rename, the earlier inventory already records which forbidden kinds have members.
    const forbiddenKinds = earlierStates.some(hasInventory) ? [] : searchResult.forbiddenKinds;
    const kinds = isNew
      ? []
      : [...searchResult.kinds, ...forbiddenKinds, ...searchResult.unavailableKinds];
    return earlierStates
      .map((each) => readStoredState(each).scope)
      .reduce(unionScopes, { kinds, namespaces: [] });
  }

  /**
   * The initial state of a stack. A renamed child keeps its history and its rollback, unless its
   * repository or path has also changed, because the earlier commits may then lack its files.
   */
  async #inheritFromFormerName(): Promise<StoredState> {
    const { agentNamespace, config, ports, stacks } = this.#setup;
    const former = stacks.current.get(config.parent?.formerName ?? "");
    const { url, path } = config.source;
    if (former?.source.url !== url || former.source.path !== path) return EMPTY_STORED_STATE;
    const id = stateConfigMapId(former.name, agentNamespace);
    const live = await readStateObject(ports.agentCluster, id);
    const state = readIntactState(live ?? {});
    const { answeredRollback, keptRollbacks, rollback } = state;
    const { rollouts, reportedRollouts, images, failure, target } = state;
    const copiedRollback = markRollback(former.name, rollback);
    const copied = { images, rollback, copiedRollback, answeredRollback, keptRollbacks };
    return { ...EMPTY_STORED_STATE, ...copied, rollouts, reportedRollouts, failure, target };
  }

  async #readEarlierStates(): Promise<readonly JsonObject[]> {
    const { earlierStateIds, ports, rules } = this.#setup;
    const states = await Promise.all(
      earlierStateIds.map(async (id) => readStateObject(ports.agentCluster, id)),
    );
    return states.flatMap((live) =>
      live !== undefined && isStateConfigMapOf(live, rules.earlierApplySetIds) ? [live] : [],
    );
  }
}

/** Parses a state that the stack will act on. @throws {ClusterError} if it is damaged. */
export function readIntactState(live: JsonObject): StoredState {
  const damage = findDamage(live);
  if (damage === undefined) return readStoredState(live);
  throw new ClusterError("damaged-state", `${objectKey(idOf(live))}: ${damage}`);
}

/** A fresh read of any stack's state ConfigMap. @throws {ClusterError} */
export async function readStateObject(
  cluster: ClusterPort,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  function denied({ message }: ClusterError): never {
    const prefix = `${objectKey(id)}: cannot read the state ConfigMap: `;
    throw new ClusterError("forbidden", prefix + message);
  }
  const state = await readOrElse(cluster, { id, apiVersion: "v1" }, { denied });
  return state.kind === "present" ? state.object : undefined;
}

/** @throws {ClusterError} */
export async function createAgentNamespace(cluster: ClusterPort, name: string): Promise<void> {
  const id = { group: "", kind: "Namespace", namespace: "", name };
  await cluster.apply({
    ref: { id, apiVersion: "v1" },
    body: { apiVersion: "v1", kind: "Namespace", metadata: { name } },
    isDryRun: false,
  });
}

function withJobResults(
  stored: StoredState,
  jobs: ReadonlyMap<string, JobResults>,
): Pick<StoredState, "endedJobs" | "undoneJobs"> {
  const [endedJobs, undoneJobs] = [new Map(stored.endedJobs), new Map(stored.undoneJobs)];
  for (const [key, { ended, undone }] of jobs) {
    setOrDelete(endedJobs, key, ended);
    setOrDelete(undoneJobs, key, undone);
  }
  return { endedJobs, undoneJobs };
}
