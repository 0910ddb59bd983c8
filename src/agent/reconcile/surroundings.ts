import { sortedUnique } from "../../core/model/base/collections.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { findLive, type Snapshot } from "../../core/plan/model/snapshot.ts";
import { type NearbyStack } from "../../core/release/judgement/bystanders.ts";
import { listCalledNamespaces } from "../../core/release/judgement/callers.ts";
import { listReadSources } from "../../core/release/judgement/changes.ts";
import {
  type EmptyService,
  findEmptyServices,
} from "../../core/release/judgement/empty-services.ts";
import { mayRunPods } from "../../core/release/judgement/kinds.ts";
import { isWithin, type JudgementRules } from "../../core/release/judgement/observation.ts";
import type { ReadSource } from "../../core/release/judgement/source-changes.ts";
import { listReleases } from "../../core/release/judgement/suspects.ts";
import { type DesiredState } from "../../core/revisions/desired-state.ts";
import type { RolloutStatus } from "../../core/rollout/rollout-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "../stacks/registry.ts";

/** The most ConfigMaps and Secrets that are read for one stack's troubles. */
const READS_MAX = 50;

/** The most further stacks in which a Service that a workload names is looked for. */
const FURTHER_STACKS_MAX = 100;

/** The most namespaces whose Services are listed for one stack's troubles, and how long a list is used. */
const NAMESPACES_MAX = 10;
const SERVICES_TTL_MS = 10_000;

interface Deps {
  readonly setup: StackSetup;
  readonly registry: StackRegistry;
}

interface ServiceList {
  readonly atMs: number;
  /** Absent if the namespace's Services could not be listed. */
  readonly empty: readonly EmptyService[] | undefined;
}

/** Gathers what else may explain a failing workload: other stacks, Services, and the writes to what it reads. */
export class ReleaseSurroundings {
  readonly #deps: Deps;
  /** By workload and the start of its trouble. Only earlier writes matter, so each is read once. */
  #sources = new Map<string, readonly ReadSource[]>();
  /** By namespace. */
  #services = new Map<string, ServiceList>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The stack itself, those that it depends on, those with workloads in its namespaces, and some with a workload in trouble or a recent rollout. */
  listViews(
    snapshot: Snapshot,
    status: StackStatus,
    rules: JudgementRules,
  ): readonly NearbyStack[] {
    const { registry, setup } = this.#deps;
    const { config, stacks } = setup;
    const { desired, nowMs, rollouts } = snapshot;
    const namespaces = registry.memos.call(listWorkloadNamespaces, desired);
    const dependencies = new Set(stacks.current.withDependencies([config]).map(({ name }) => name));
    function releasesOf(name: string): NearbyStack["releases"] {
      return listReleases(registry.get(name)?.rollouts.history ?? [], nowMs);
    }
    function watchedOf(name: string): NearbyStack["watched"] {
      return registry.get(name)?.rollouts.history[0]?.watch?.workloads ?? [];
    }
    const names = stacks.current.all.map(({ name }) => name);
    const further = new Set(
      [
        ...names.filter((name) => hasTrouble(registry.get(name)?.ownStatus)),
        ...names.filter((name) => releasesOf(name).length > 0),
      ].slice(0, FURTHER_STACKS_MAX),
    );
    const others = stacks.current.all.flatMap((other): NearbyStack | [] => {
      const stack = other.name === config.name ? undefined : registry.get(other.name);
      if (stack === undefined) return [];
      const [theirs, theirDesired] = [stack.cache.rollouts, stack.source.desired];
      if (theirs === undefined || theirDesired === undefined) return [];
      const isDependency = dependencies.has(other.name);
      const theirNamespaces = registry.memos.call(listWorkloadNamespaces, theirDesired);
      const isNear = isDependency || theirNamespaces.some((each) => namespaces.includes(each));
      if (!isNear && !further.has(other.name)) return [];
      if (stacks.current.withDependencies([other]).some(({ name }) => name === config.name)) {
        return [];
      }
      const watched = watchedOf(other.name);
      const changed = watched.filter(
        ({ endedAt }) => endedAt === undefined || isWithin(nowMs, endedAt, rules),
      );
      const { objects } = stack.ownStatus;
      const members = new Set(objects.map(({ id }) => id));
      return {
        relation: isDependency ? "dependency" : "other",
        edges: theirDesired.graph.edges,
        rollouts: new Map([...theirs].filter(([id]) => members.has(id))),
        objects,
        manifests: theirDesired.manifests,
        watched,
        changed: new Set(changed.map(({ id }) => id)),
        releases: releasesOf(other.name),
      };
    });
    const own: NearbyStack = {
      relation: "own",
      edges: desired.graph.edges,
      rollouts,
      objects: status.objects,
      manifests: desired.manifests,
      watched: watchedOf(config.name),
      changed: new Set(),
      releases: releasesOf(config.name),
    };
    return [...others, own];
  }

  /**
   * The ConfigMaps and Secrets of some workloads. One that cannot be read is left out.
   * @param onsets By workload: when its trouble began.
   */
  async readSources(
    onsets: ReadonlyMap<string, string>,
    snapshot: Snapshot,
  ): Promise<ReadonlyMap<string, readonly ReadSource[]>> {
    const rollouts: ReadonlyMap<string, RolloutStatus> = snapshot.rollouts;
    const [known, result] = [this.#sources, new Map<string, readonly ReadSource[]>()];
    const reads = new Map<string, Promise<ReadSource | undefined>>();
    const read = async (id: string): Promise<ReadSource | undefined> => {
      if (!reads.has(id) && reads.size < READS_MAX) reads.set(id, this.#read(id, snapshot));
      return reads.get(id);
    };
    this.#sources = new Map();
    for (const [id, onset] of onsets) {
      const rollout = rollouts.get(id);
      const ids = rollout === undefined ? [] : [...listReadSources(rollout).keys()];
      const sources =
        known.get(`${id} ${onset}`) ??
        (await Promise.all(ids.map(read))).filter((each) => each !== undefined);
      this.#sources.set(`${id} ${onset}`, sources);
      result.set(id, sources);
    }
    return result;
  }

  /** The Services without a ready endpoint, in the namespaces that some workloads may call. */
  async readEmptyServices(
    ids: readonly string[],
    { nowMs, rollouts }: Snapshot,
  ): Promise<readonly EmptyService[]> {
    const namespaces = new Set(ids.flatMap((id) => listCalledNamespaces(id, rollouts)));
    const lists = [...namespaces].slice(0, NAMESPACES_MAX).map(async (namespace) => {
      const known = this.#services.get(namespace);
      if (known && nowMs < known.atMs + SERVICES_TTL_MS) return [namespace, known] as const;
      const listed = await this.#listEmptyServices(namespace).catch(tolerate(ClusterError));
      return [namespace, { atMs: nowMs, empty: listed ?? known?.empty }] as const;
    });
    this.#services = new Map(await Promise.all(lists));
    return [...this.#services.values()].flatMap(({ empty = [] }) => empty);
  }

  /** The namespaces without a workload of this agent that a workload calls, and `readEmptyServices` could not list. */
  listUnreadNamespaces(id: string, { rollouts }: Snapshot): readonly string[] {
    const { registry, setup } = this.#deps;
    const unread = listCalledNamespaces(id, rollouts).filter(
      (each) => this.#services.has(each) && this.#services.get(each)?.empty === undefined,
    );
    if (unread.length === 0) return [];
    const seen = setup.stacks.current.all.flatMap(({ name }) => {
      const desired = registry.get(name)?.source.desired;
      return desired ? registry.memos.call(listWorkloadNamespaces, desired) : [];
    });
    return unread.filter((each) => !seen.includes(each));
  }

  /** @throws {ClusterError} */
  async #listEmptyServices(namespace: string): Promise<readonly EmptyService[]> {
    const { cluster } = this.#deps.setup.ports;
    const all = { namespace, name: "", labelSelector: "" };
    return findEmptyServices(
      await cluster.list({ ...all, apiVersion: "v1", kind: "Service" }),
      await cluster.list({ ...all, apiVersion: "discovery.k8s.io/v1", kind: "EndpointSlice" }),
    );
  }

  async #read(key: string, snapshot: Snapshot): Promise<ReadSource | undefined> {
    const id = parseObjectId(key);
    if (id === undefined) return undefined;
    const { config, ports } = this.#deps.setup;
    const cached =
      findLive(objectKey(id), snapshot) ?? snapshot.sources?.watched.get(objectKey(id));
    const ownManager = snapshot.members.has(objectKey(id)) ? snapshot.rules.manager : undefined;
    if (cached !== undefined) return { object: cached, ownManager };
    if (config.secrets.watch === "off") return undefined;
    const presence = await ports.cluster
      .read({ id, apiVersion: "v1" })
      .catch(tolerate(ClusterError));
    if (presence?.kind !== "present") return undefined;
    return { object: pickMetadata(presence.object), ownManager };
  }
}

function hasTrouble(status: StackStatus | undefined): boolean {
  return status !== undefined && withoutReady(status.objects).some(({ id }) => mayRunPods(id));
}

function listWorkloadNamespaces({ manifests }: DesiredState): readonly string[] {
  return sortedUnique(
    manifests.flatMap(({ id }) => (mayRunPods(objectKey(id)) && id.namespace) || []),
  );
}

/** The values of a Secret are not needed, so they are not kept. */
function pickMetadata({ apiVersion = "", kind = "", metadata }: JsonObject): JsonObject {
  const { annotations: _, ...rest } = objectAt(metadata) ?? {};
  return { apiVersion, kind, metadata: rest };
}
