import { isDeepStrictEqual } from "node:util";
import type { Warning } from "../../core/manifests/manifest.ts";
import { setMembership, setOrDelete } from "../../core/model/base/collections.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../core/model/object/object-id.ts";
import type { Observation } from "../../core/model/object/observation.ts";
import { mayHaveReferences } from "../../core/plan/context/live-edges.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { hasSameRollout } from "../../core/rollout/gates/status-update.ts";
import {
  type AssociationIndex,
  indexAssociations,
} from "../../core/rollout/graph/associations/association-index.ts";
import { findWorkloadNamespaces } from "../../core/rollout/owned/scope.ts";
import { findRelatedReads, type RelatedReads } from "../../core/rollout/pods/related-reads.ts";
import type { ConfigSourceRead } from "../../core/rollout/restart/source-view.ts";
import type { OwnedResources, RolloutStatus } from "../../core/rollout/rollout-status.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { isForbidden } from "../runtime/access/fallback-watch.ts";
import { reuseIfEqual } from "../runtime/reuse.ts";
import {
  isMemberSelection,
  isNewer,
  kindAndNamespaceOf,
  namedSelection,
} from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Watchdog } from "../runtime/watchdog.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StateStore } from "../state/store.ts";
import { Autoscalers, indexReplicasPaths } from "./autoscalers.ts";
import { findCopiedSourceReads } from "./copied-sources.ts";
import { DigestKeys } from "./digest-keys.ts";
import { KindFactsCache } from "./kind-facts.ts";
import { MemberKinds, withoutUnservedKinds } from "./member-kinds.ts";
import type { ObservedState } from "./observed-state.ts";
import { OperatorWatches } from "./operator-watches.ts";
import { type OwnedLists } from "./owned-lists.ts";
import { OwnedObjects } from "./owned-objects.ts";
import { PodIndex, podSelectionsOfRef } from "./pod-index.ts";
import { ReferencedObjects } from "./referenced-objects.ts";
import { RelatedObjects } from "./related-objects.ts";
import { RemainingMembers } from "./remaining-members.ts";
import { ResponseCache } from "./response-cache.ts";
import { haveSameIndex, indexRevision, type RevisionIndex } from "./revision-index.ts";
import { RolloutStatuses } from "./rollout-statuses.ts";
import { WatchedPast } from "./watched-past.ts";
import { Watches } from "./watches.ts";

/**
 * The maximum number of objects watched by name, such as dependencies outside the stack, and
 * objects in Git that do not have the stack's ApplySet label yet.
 */
const NAMED_WATCHES_MAX = 500;

/**
 * The maximum length of an ownerReference chain that one pass follows. Each level may need a new
 * watch, and a longer chain continues in the next pass.
 */
const OWNER_DEPTH_MAX = 8;

/** More scripts than this wait for a pass, which stops reporting "in sync" if they take long. */
const SCRIPTS_BETWEEN_PASSES_MAX = 16;

interface ObserveOptions {
  /** Kinds in Git that the cluster did not serve when the revision was checked out. */
  readonly unknownKinds: readonly Pick<ObjectId, "group" | "kind">[];
  /** Objects to watch by name. */
  readonly watchByName: readonly ObjectRef[];
  /** Whether to create the Secret `lockstep-digest-keys` if it is missing. */
  readonly mayWrite: boolean;
  /** Gets the objects that have the stack's marks and are not in Git. Returns those that are no members. */
  readonly findCopies?: (
    marked: ReadonlyMap<ObjectKey, JsonObject>,
  ) => Promise<ReadonlySet<ObjectKey>>;
}

/**
 * The observed state of one stack. The cost of `observe` is proportional to the number of queued
 * keys.
 */
export class ClusterCache {
  readonly watches: Watches;
  readonly kinds: MemberKinds;
  readonly remainingMembers: RemainingMembers;
  /**
   * Watches that use the agent's identity instead of the stack's. They are kept separate so that a
   * tenant's manifests cannot use them to read objects that the stack may not read.
   */
  readonly #agentWatches: Watches;
  readonly #setup: StackSetup;
  readonly #state: StateStore;
  readonly #queue: WorkQueue;
  readonly #autoscalers: Autoscalers;
  readonly #operators: OperatorWatches;
  readonly #referencedObjects: ReferencedObjects;
  readonly #digestKeys: DigestKeys;
  readonly #relatedObjects: RelatedObjects;
  readonly #copiedSources: RelatedObjects;
  readonly #ownedObjects: OwnedObjects;
  readonly #associations: AssociationIndex;
  readonly #responses = new ResponseCache();
  readonly #podIndex: PodIndex;
  readonly #observations = new Map<ObjectKey, Observation>();
  readonly #statuses: RolloutStatuses;
  readonly #referringKeys = new Set<ObjectKey>();
  readonly #past = new WatchedPast();
  readonly #members = new Set<ObjectKey>();
  readonly #orphans = new Set<ObjectKey>();
  readonly #markedOutsideGit = new Map<ObjectKey, JsonObject>();
  readonly #copies = new Set<ObjectKey>();
  readonly #kindFacts: KindFactsCache;
  /**
   * Keys to refresh at the next observation. Unlike the work queue, adding a key requests no pass.
   */
  readonly #dirtyKeys = new Set<ObjectKey>();
  /** The keys whose entries have changed since the last observation. */
  #changedKeys = new Set<ObjectKey>();
  #namedRefs: ReadonlyMap<ObjectKey, ObjectRef> = new Map();
  #revision: { readonly desired: DesiredState; readonly index: RevisionIndex } | undefined;
  #needsFullRefresh = true;
  #version = 0;

  constructor(setup: StackSetup, state: StateStore, queue: WorkQueue, watchdog: Watchdog) {
    this.#setup = setup;
    this.#state = state;
    this.#queue = queue;
    this.watches = new Watches(setup.ports, queue, setup.rules.manager);
    this.#agentWatches = new Watches({ ...setup.ports, cluster: setup.ports.agentCluster }, queue);
    this.kinds = new MemberKinds(setup.ports, state, this.watches);
    const { kinds, watches } = this;
    this.#podIndex = new PodIndex(watches);
    const known = { members: this.#members, copies: this.#copies, responses: this.#responses };
    this.remainingMembers = new RemainingMembers({ setup, watches, kinds, ...known });
    this.#autoscalers = new Autoscalers(setup.ports.cluster, this.watches, setup.rules.autoscalers);
    this.#operators = new OperatorWatches(setup, this.watches, known);
    this.#referencedObjects = new ReferencedObjects(setup, this.watches);
    this.#relatedObjects = new RelatedObjects(this.watches);
    this.#copiedSources = new RelatedObjects(this.watches);
    this.#ownedObjects = new OwnedObjects(setup.ports, queue);
    this.#statuses = new RolloutStatuses(setup, queue, watchdog);
    this.#kindFacts = new KindFactsCache(setup.ports.cluster);
    this.#digestKeys = new DigestKeys(setup);
    this.#associations = indexAssociations(setup.rules.associations);
  }

  /** The rollout status of each object. `undefined` before the first observation. */
  get rollouts(): Snapshot["rollouts"] | undefined {
    return this.#version === 0 ? undefined : this.#statuses.all;
  }

  /** The objects that may refer to objects of other stacks. */
  get crossStackReferrerKeys(): ReadonlySet<ObjectKey> {
    return this.#referringKeys;
  }

  /**
   * Whether a watch event waits for a pass. That of the stack's own write to its state does not count: in a busy
   * agent, it would clear "in sync", which is written to the state, and so on without end.
   */
  get hasQueuedChange(): boolean {
    const { ref, current } = this.#state;
    const key = objectKey(ref.id);
    const watched = this.#agentWatches.stateOf(namedSelection(ref))?.objects.get(key);
    const isKnown = watched && current?.live && !isNewer(watched, current.live);
    const changeCount = this.#queue.size + this.#statuses.unassessedCount;
    return changeCount > Number(isKnown === true && this.#queue.has(key));
  }

  /** Members that are not in Git. */
  get orphans(): ReadonlySet<ObjectKey> {
    return this.#orphans;
  }

  /** A counter that increases with each observation that finds a change. */
  get version(): number {
    return this.#version;
  }

  /**
   * Updates the cache from the watches. It sends requests only for what is missing, such as a new
   * watch or an unknown kind. @throws {ClusterError}
   */
  async observe(desired: DesiredState, options: ObserveOptions): Promise<ObservedState> {
    const index = this.#updateIndex(desired);
    await this.#updateWatches(index, options);
    const stateWatch = this.#agentWatches.stateOf(namedSelection(this.#state.ref));
    const stateConfigMap = stateWatch?.objects.get(objectKey(this.#state.ref.id));
    if (stateConfigMap !== undefined) this.#state.onWatchUpdate(stateConfigMap);
    else if (stateWatch !== undefined) this.#state.onWatchAbsence(stateWatch);
    await this.kinds.detectRemovedKinds();
    const digestKeys =
      index.configSources.length === 0
        ? undefined
        : await this.#digestKeys.read(this.#agentWatches, options.mayWrite);
    // A refresh follows every `await` below that starts a watch or reads, so the result is consistent.
    this.#refresh(index);
    await this.#setCopiesAside(options);
    this.#refresh(index);
    for (let depth = 0; this.#needsWatchUpdate && depth < OWNER_DEPTH_MAX; depth += 1) {
      await (this.#needsNewWatch ? this.#addWatches() : this.#ownedObjects.updateWatches());
      this.#refresh(index);
    }
    if (this.#needsWatchUpdate) this.#queue.requestPass();
    if (this.#statuses.unassessedCount > 0) await this.#statuses.runScripts();
    const changedKeys = this.#changedKeys;
    this.#changedKeys = new Set();
    if (changedKeys.size > 0 || this.#version === 0) this.#version += 1;
    const { unservedKinds, ...listFailures } = this.kinds.findListFailures();
    return {
      index: withoutUnservedKinds(index, unservedKinds),
      changedKeys,
      observations: this.#observations,
      rollouts: this.#statuses.all,
      deletedJobs: this.#past.deletedJobs,
      edits: this.#past.edits,
      members: this.#members,
      autoscalers: {
        ...this.#autoscalers.read(),
        replicasPaths: indexReplicasPaths(this.#kindFacts.all),
      },
      operatorResources: this.#operators.read(),
      ...listFailures,
      ...(digestKeys === undefined ? {} : { sources: this.#referencedObjects.view(digestKeys) }),
    };
  }

  /**
   * Takes in the queued status writes between two passes, and requests a pass only if they change
   * the health or the versions of an object.
   */
  async absorbStatusWrites(): Promise<void> {
    if (this.#revision === undefined) return this.#queue.requestPass();
    const { health, versionPaths } = this.#setup.rules;
    const replaced = new Map<ObjectKey, RolloutStatus | undefined>();
    const keys = this.#refresh(this.#revision.index, replaced);
    if (this.#statuses.unassessedCount > SCRIPTS_BETWEEN_PASSES_MAX) this.#queue.requestPass();
    else if (this.#statuses.unassessedCount > 0) await this.#statuses.runScripts();
    for (const key of keys) {
      const [before, after] = [replaced.get(key), this.#statuses.all.get(key)];
      const rule = after && health.get(kindKey(idOf(after.object)));
      const isSame =
        before && after && hasSameRollout({ ...before, rule }, { ...after, rule }, versionPaths);
      if (isSame !== true) this.#queue.add(key);
    }
    if (this.#needsWatchUpdate) this.#queue.requestPass();
  }

  /**
   * Returns an error for each forbidden watch that is needed to detect drift or health, or to see
   * changes to the state ConfigMap, such as a suspension.
   */
  findErrors(): readonly ErrorStatus[] {
    const errors = this.#setup.ports.cluster
      .findErrors()
      .filter(({ id }) => !this.kinds.testKinds.has(id));
    const stateWatch = this.#agentWatches.stateOf(namedSelection(this.#state.ref));
    if (stateWatch === undefined || !isForbidden(stateWatch)) return errors;
    return [
      ...errors,
      { id: objectKey(this.#state.ref.id), code: "forbidden", message: stateWatch.reason },
    ];
  }

  /** Returns warnings about objects that the stack lacks the permission to see. */
  findWarnings(): readonly Warning[] {
    return this.#ownedObjects.findWarnings();
  }

  /** Frees the responses to writes that the watches have caught up with. */
  forgetConfirmedWrites(): void {
    for (const key of this.#responses.writtenObjects.keys()) {
      this.#dirtyKeys.add(key);
      const watches = this.watches.covering(key);
      this.#responses.findNewest(
        key,
        watches.filter(({ selection }) => isMemberSelection(selection)),
      );
    }
  }

  relist(): void {
    this.#ownedObjects.relist();
    for (const watch of [...this.watches.all, ...this.#agentWatches.all]) watch.relist();
  }

  /** Call it only before `close`. Returns none if they may lag behind the stack's own writes or prunes. */
  detachWatches(): readonly ResourceWatch[] {
    this.forgetConfirmedWrites();
    if (this.#responses.writtenObjects.size + this.#orphans.size > 0) return [];
    return [...this.watches.detach(), ...this.#agentWatches.detach()];
  }

  close(): void {
    this.#ownedObjects.close();
    this.#statuses.close();
    this.watches.set([]);
    this.#agentWatches.set([]);
  }

  /**
   * The other objects that are needed to assess an object's rollout, under the last observed
   * revision.
   */
  relatedReadsOf(key: ObjectKey, object: JsonObject): RelatedReads | undefined {
    const isGated = this.#revision?.index.versionGatedKeys.has(key) === true;
    // A CronJob that this stack does not watch is a dependent whose gate is in another stack.
    const isForeignCronJob = key.startsWith("CronJob.batch/") && !this.#observations.has(key);
    return findRelatedReads(object, this.#setup.rules.versionPaths, isGated || isForeignCronJob);
  }

  /** The resource whose primary serves in place of a workload, as of the last observation. */
  servedBy(key: ObjectKey): RolloutStatus | undefined {
    return this.#statuses.all.get(key)?.servedBy;
  }

  /** What the health scripts of its kind say about a freshly read object; `undefined` if it has none. */
  readonly runScriptsOn: RolloutStatuses["runScriptsOn"] = async (...read) =>
    this.#statuses.runScriptsOn(...read);

  /** Lists what a freshly read custom resource owns. */
  async readOwned(object: JsonObject, lists: OwnedLists): Promise<OwnedResources | undefined> {
    const { namespace } = idOf(object);
    const cachedStatus = this.#statuses.all.get(objectKey(idOf(object)));
    // For a cluster-scoped resource, search only the namespaces known to have its workloads,
    // because listing all would take too long.
    const usedNamespaces = new Set(
      cachedStatus?.owned?.objects.map((each) => idOf(each).namespace),
    );
    const selections = this.#namespacesOf(object)
      .filter((each) => each === namespace || usedNamespaces.has(each))
      .flatMap((each) => this.#ownedObjects.selectionsIn(each));
    return selections.length === 0 ? undefined : lists.read(object, selections, cachedStatus);
  }

  /** The namespaces to search for an object's workloads. */
  #namespacesOf(object: JsonObject): readonly string[] {
    const stackNamespaces = this.#revision?.index.namespaces ?? [];
    return findWorkloadNamespaces(object, stackNamespaces, this.#setup.rules.health);
  }

  recordWrite(key: ObjectKey, object: JsonObject): void {
    this.#responses.recordWrite(key, object);
  }

  recordDelete(key: ObjectKey): void {
    this.#responses.recordDelete(key);
  }

  recordAbsence(key: ObjectKey): void {
    this.#responses.recordAbsence(key);
    this.#dirtyKeys.add(key);
  }

  /**
   * Records a fresh read of a referenced Secret or ConfigMap. `undefined` means that the read is
   * still running.
   */
  recordReferenceRead(key: ObjectKey, sourceRead: ConfigSourceRead | undefined): void {
    this.#referencedObjects.recordRead(key, sourceRead);
    this.#dirtyKeys.add(key);
  }

  get #needsNewWatch(): boolean {
    const trackers = [this.#relatedObjects, this.#copiedSources, this.#operators];
    return trackers.some((each) => each.needsNewWatch);
  }

  get #needsWatchUpdate(): boolean {
    return this.#needsNewWatch || this.#ownedObjects.needsWatchUpdate;
  }

  /** Starts the watches that depend on the live objects. */
  async #addWatches(): Promise<void> {
    this.watches.set([
      ...this.watches.all.map(({ selection }) => selection),
      ...[this.#relatedObjects, this.#copiedSources].flatMap(({ selections }) => selections),
      ...(await this.#operators.select()),
    ]);
    await this.watches.waitForInitialLists();
  }

  #updateIndex(desired: DesiredState): RevisionIndex {
    const previous = this.#revision;
    const isSame = previous !== undefined && haveSameIndex(previous.desired, desired, this.#setup);
    const index = isSame ? previous.index : indexRevision(desired, this.#setup);
    this.#revision = { desired, index };
    if (!isSame) {
      this.#setup.ports.cluster.setDesired(index.refs.values());
      this.#referencedObjects.select(index);
      this.#needsFullRefresh = true;
    }
    return index;
  }

  async #updateWatches(
    index: RevisionIndex,
    { unknownKinds, watchByName }: ObserveOptions,
  ): Promise<void> {
    this.#setup.ports.cluster.setRecordedNamespaces(
      (await this.#state.read()).content.scope.namespaces,
    );
    const memberSelections = await this.kinds.select(index, unknownKinds);
    const targets: ObjectRef[] = [];
    for (const id of index.unmanagedTargets) {
      const { group, kind } = id;
      const servedKind = await this.#setup.ports.cluster.findKind({ group, kind });
      targets.push({
        id,
        apiVersion: apiVersionOf(servedKind ?? { group: id.group, version: "v1" }),
      });
    }
    const namedRefs = reuseIfEqual(
      this.#namedRefs,
      new Map([...targets, ...watchByName].map((ref) => [objectKey(ref.id), ref])),
    );
    this.#needsFullRefresh ||= namedRefs !== this.#namedRefs;
    this.#namedRefs = namedRefs;
    const refs = [...namedRefs.values()];
    this.watches.set([
      ...memberSelections,
      ...refs.slice(0, NAMED_WATCHES_MAX).map(namedSelection),
      ...index.podSelections,
      ...refs.flatMap((ref) => podSelectionsOfRef(ref, this.#setup.rules.versionPaths)),
      ...[this.#relatedObjects, this.#copiedSources].flatMap(({ selections }) => selections),
      ...(await this.#autoscalers.select(index)),
      ...(await this.#operators.select()),
      ...this.#referencedObjects.selections,
    ]);
    this.#agentWatches.set([
      namedSelection(this.#state.ref),
      ...(index.configSources.length === 0 ? [] : [this.#digestKeys.selection]),
    ]);
    await Promise.all([
      this.watches.waitForInitialLists(),
      this.#agentWatches.waitForInitialLists(),
    ]);
    this.#agentWatches.takeResync();
    await this.#kindFacts.update([...memberSelections, ...targets.map(namedSelection)], () => {
      this.#needsFullRefresh = true;
    });
  }

  /**
   * Copies the state of all queued and dirty keys from the watches. Returns the keys that changed.
   * @param replaced Receives the earlier rollout status of each key.
   */
  #refresh(
    index: RevisionIndex,
    replaced?: Map<ObjectKey, RolloutStatus | undefined>,
  ): Set<ObjectKey> {
    const { writtenObjects } = this.#responses;
    const keySets: Iterable<ObjectKey>[] = [
      this.#dirtyKeys,
      writtenObjects.keys(),
      this.#past.deletedJobs.keys(),
      this.#referencedObjects.expiringKeys,
      this.#statuses.findExpiredKeys(),
      this.#ownedObjects.takeResync(),
    ];
    if (this.watches.takeResync() || this.#needsFullRefresh) {
      keySets.push(
        index.refs.keys(),
        this.#namedRefs.keys(),
        this.#observations.keys(),
        this.#copies,
        this.#past.edits.keys(),
        this.#podIndex.keys,
        this.#referencedObjects.keys,
      );
      for (const watch of this.watches.all) {
        keySets.push(watch.state().objects.keys(), watch.state().deletedJobs.keys());
      }
    }
    const keys = this.#queue.take();
    for (const keySet of keySets) for (const key of keySet) keys.add(key);
    this.#dirtyKeys.clear();
    this.#needsFullRefresh = false;
    for (const key of keys) {
      for (const workload of this.#podIndex.update(key)) keys.add(workload);
      for (const dependent of this.#relatedObjects.dependentsOf(key)) keys.add(dependent);
      for (const dependent of this.#copiedSources.dependentsOf(key)) keys.add(dependent);
    }
    for (const key of keys) {
      const watches = this.watches.covering(key);
      replaced?.set(key, this.#statuses.all.get(key));
      const changes = [
        this.#referencedObjects.update(key, writtenObjects.get(key)),
        this.#refreshObject(key, index.refs.get(key), watches),
        this.#refreshRolloutStatus(key),
        this.#past.update(key, watches),
      ];
      if (!changes.includes(true)) keys.delete(key);
    }
    // The loop above may have refreshed a status before an object that it includes.
    this.#statuses.propagate(keys, this.#findDependents, (key) => {
      if (replaced?.has(key) === false) replaced.set(key, this.#statuses.all.get(key));
      return this.#refreshRolloutStatus(key);
    });
    for (const key of keys) this.#changedKeys.add(key);
    return keys;
  }

  /** The resources whose rollout status includes an object. */
  readonly #findDependents = (key: ObjectKey): readonly ObjectKey[] => [
    ...this.#ownedObjects.dependentsOf(key),
    ...this.#operators.resourcesOf(key),
    ...this.#copiedSources.dependentsOf(key),
  ];

  #refreshObject(
    key: ObjectKey,
    gitRef: ObjectRef | undefined,
    watches: readonly ResourceWatch[],
  ): boolean {
    const memberWatches = watches.filter(({ selection }) => isMemberSelection(selection));
    // Only the Namespace of `createNamespace` is in Git without a member watch. The role `admin` may
    // read its own Namespace but not watch it, so that is left to a GET.
    const needsNoWatch = gitRef !== undefined && memberWatches.length === 0;
    const usable = needsNoWatch ? watches.filter((each) => !isForbidden(each.state())) : watches;
    const namedWatches = usable.filter(({ selection }) => selection.name !== "");
    const ref = gitRef ?? this.#namedRefs.get(key);
    const observed =
      ref &&
      this.#responses.observe(
        key,
        [...memberWatches, ...namedWatches].filter(
          ({ selection }) => selection.apiVersion === ref.apiVersion,
        ),
      );
    const member = this.#trackMember(key, gitRef !== undefined, memberWatches);
    const isOrphan = member !== undefined && gitRef === undefined;
    const observation: Observation | undefined = isOrphan
      ? { kind: "present", object: member }
      : observed;
    if (observation === undefined) this.#responses.forget(key);
    this.#setOrphan(key, isOrphan);
    const previous = this.#observations.get(key);
    const isSame =
      previous?.kind === "present" && observation?.kind === "present"
        ? previous.object === observation.object
        : isDeepStrictEqual(previous, observation);
    if (!isSame) setOrDelete(this.#observations, key, observation);
    return setMembership(this.#members, key, member !== undefined) || !isSame;
  }

  #setOrphan(key: ObjectKey, isOrphan: boolean): void {
    if (!setMembership(this.#orphans, key, isOrphan)) return;
    for (const workload of this.#statuses.workloadsOf(key)) this.#dirtyKeys.add(workload);
  }

  async #setCopiesAside(options: ObserveOptions): Promise<void> {
    const copies = (await options.findCopies?.(new Map(this.#markedOutsideGit))) ?? this.#copies;
    for (const key of [...this.#copies, ...copies]) {
      if (setMembership(this.#copies, key, copies.has(key))) this.#dirtyKeys.add(key);
    }
  }

  #trackMember(
    key: ObjectKey,
    isInGit: boolean,
    memberWatches: readonly ResourceWatch[],
  ): JsonObject | undefined {
    const marked = this.#findMarked(key, memberWatches);
    setOrDelete(this.#markedOutsideGit, key, isInGit ? undefined : marked);
    return isInGit || !this.#copies.has(key) ? marked : undefined;
  }

  #findMarked(key: ObjectKey, memberWatches: readonly ResourceWatch[]): JsonObject | undefined {
    if (this.kinds.removedKinds.has(kindAndNamespaceOf(key).kind)) return undefined;
    const object = this.#responses.findNewest(key, memberWatches);
    const { rules, workingSet } = this.#setup;
    return object !== undefined && workingSet.call(isMember, object, rules) ? object : undefined;
  }

  readonly #findLive = (key: ObjectKey): JsonObject | undefined => {
    const observation = this.#observations.get(key);
    return observation?.kind === "present" ? observation.object : undefined;
  };

  #refreshRolloutStatus(key: ObjectKey): boolean {
    const live = this.#findLive(key);
    this.#operators.track(key, live);
    const object = live ?? this.#operators.findServingResource(key);
    const pods = this.#podIndex.track(key, object, this.#setup.rules.versionPaths);
    const related = this.#relatedObjects.track(key, object && this.relatedReadsOf(key, object));
    const resource = object && { object, namespaces: this.#namespacesOf(object) };
    const owned = this.#ownedObjects.track(key, resource, this.#findLive);
    const sourceReads = object && findCopiedSourceReads({ object, owned }, this.#findLive);
    const copiedSources = this.#copiedSources.track(key, sourceReads);
    setMembership(
      this.#referringKeys,
      key,
      live !== undefined && mayHaveReferences(live, this.#associations),
    );
    const parts = { ...pods, related, owned, copiedSources };
    // An orphan does not serve for a workload, because its prune waits for that workload.
    return this.#statuses.update(
      key,
      object && { object, facts: this.#kindFacts.factsOf(object), ...parts },
      [...this.#ownedObjects.dependentsOf(key)].filter((each) => !this.#orphans.has(each)),
    );
  }
}
