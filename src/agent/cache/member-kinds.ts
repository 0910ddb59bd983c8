import type { Warning } from "../../core/manifests/manifest.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { objectAt, textAt } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  groupOf,
  kindKey,
  type ObjectId,
  type ObjectRef,
  parseKind,
} from "../../core/model/object/object-id.ts";
import type { Snapshot, StackRules } from "../../core/plan/model/snapshot.ts";
import { ANY_KIND } from "../../core/state/inventory/apply-set.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import type { ClusterPort, ObjectSelection } from "../../ports/cluster-port.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import {
  type KindAtVersion,
  kindKeyOf,
  memberLabelSelector,
  memberSelection,
  selectAll,
} from "../runtime/selections.ts";
import type { StackPorts } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { RevisionIndex } from "./revision-index.ts";
import type { Watches } from "./watches.ts";

/** Backoff for looking up a kind that is not served: an aggregated API server may stay down. */
const LOOKUP_BACKOFF: Backoff = { firstMs: 1_000, maxMs: 60_000 };

/** The groups of CRDs and APIServices. */
const API_DEFINITION_GROUPS: ReadonlySet<string> = new Set([
  "apiextensions.k8s.io",
  "apiregistration.k8s.io",
]);

const NOT_SERVED = "the cluster does not currently serve it";

interface ListFailures extends Pick<Snapshot, "listFailed" | "listForbidden"> {
  /** The kinds in `listFailed` that the cluster does not serve. */
  readonly unservedKinds: ReadonlySet<string>;
}

type State = Pick<StateStore, "read" | "addKinds" | "applySetIds">;

/**
 * The kinds that may have members (objects with the stack's ApplySet label). They are the kinds in
 * Git, and the kinds that the state ConfigMap records, which may still have orphans.
 */
export class MemberKinds {
  readonly #ports: StackPorts;
  readonly #state: State;
  readonly #watches: Watches;
  readonly #backoffByKind = new Map<string, { readonly untilMs: number; readonly count: number }>();
  /**
   * The combined state versions of the CRD and APIService watches. A change clears all backoffs,
   * because the cluster may serve new kinds.
   */
  #apiWatchVersions = "";
  #kindsInGit: readonly string[] = [];
  #testKinds: ReadonlySet<string> = new Set();
  #watchedKinds: KindAtVersion[] = [];
  #unservedKinds: string[] = [];
  #removedKinds = new Set<string>();

  constructor(ports: StackPorts, state: State, watches: Watches) {
    this.#ports = ports;
    this.#state = state;
    this.#watches = watches;
  }

  /** Kinds in the inventory that no longer exist, and wildcards that were replaced with real kinds. */
  get removedKinds(): ReadonlySet<string> {
    return this.#removedKinds;
  }

  /** See `RevisionIndex.testKinds`. */
  get testKinds(): ReadonlySet<string> {
    return this.#testKinds;
  }

  /**
   * Returns the member watches for the revision and the inventory.
   * @param unknownKinds Kinds that were not served at checkout, so it is unknown whether they are
   * namespaced.
   */
  async select(
    index: Pick<RevisionIndex, "kinds" | "testKinds">,
    unknownKinds: readonly Pick<ObjectId, "group" | "kind">[],
  ): Promise<readonly ObjectSelection[]> {
    const apiWatchVersions = this.#watches.all
      .filter(({ selection }) => API_DEFINITION_GROUPS.has(groupOf(selection.apiVersion)))
      .map((each) => each.state().version)
      .join();
    if (apiWatchVersions !== this.#apiWatchVersions) this.#backoffByKind.clear();
    this.#apiWatchVersions = apiWatchVersions;
    this.#kindsInGit = index.kinds.map(kindKeyOf);
    this.#testKinds = index.testKinds;
    this.#watchedKinds = [...index.kinds];
    this.#unservedKinds = unknownKinds.map(kindKey);
    this.#removedKinds = new Set();
    for (const recordedKind of await this.#readRecordedKinds()) {
      if (this.#kindsInGit.includes(recordedKind)) continue;
      const kind = parseKind(recordedKind);
      const servedKind =
        kind.kind !== ANY_KIND && this.#isLookupDue(recordedKind)
          ? await this.#ports.cluster.findKind(kind)
          : undefined;
      if (servedKind === undefined) {
        this.#unservedKinds.push(recordedKind);
        continue;
      }
      this.#backoffByKind.delete(recordedKind);
      this.#watchedKinds.push({ apiVersion: apiVersionOf(servedKind), kind: servedKind.kind });
    }
    return this.#selections();
  }

  /** Finds out which of the unserved kinds were removed from the cluster. */
  async detectRemovedKinds(): Promise<void> {
    for (const kind of this.findListFailures().unservedKinds) {
      if (this.#kindsInGit.includes(kind) || !this.#isLookupDue(kind)) continue;
      if (await isKindRemoved(this.#ports.agentCluster, kind)) {
        this.#removedKinds.add(kind);
        continue;
      }
      const count = (this.#backoffByKind.get(kind)?.count ?? 0) + 1;
      const untilMs = nextAttemptAtMs(LOOKUP_BACKOFF, { atMs: this.#ports.clock.now(), count });
      this.#backoffByKind.set(kind, { untilMs, count });
    }
  }

  /**
   * Returns the kinds whose members may not all be visible. A watch can fail at any time, so call
   * this and read the members without an `await` in between.
   */
  findListFailures(): ListFailures {
    const unservedKinds = new Set(this.#unservedKinds);
    const listFailed = new Map<string, string>();
    const listForbidden = new Map<string, string>();
    for (const selection of this.#selections()) {
      const kind = kindKeyOf(selection);
      const state = this.#watches.stateOf(selection);
      if (state?.kind === "synced") continue;
      if (state?.kind === "not-served") {
        unservedKinds.add(kind);
        continue;
      }
      const reason = state?.reason || "the initial list is still in progress";
      const isForbiddenAndNotInGit =
        state?.kind === "unreadable" &&
        state.code === "forbidden" &&
        (!this.#kindsInGit.includes(kind) || this.#testKinds.has(kind));
      (isForbiddenAndNotInGit ? listForbidden : listFailed).set(kind, reason);
    }
    for (const kind of [...this.#removedKinds, ...listFailed.keys()]) unservedKinds.delete(kind);
    for (const kind of unservedKinds) listFailed.set(kind, NOT_SERVED);
    return { listFailed, listForbidden, unservedKinds };
  }

  /**
   * Warns about kinds in Git whose watch has failed or is reconnecting after a successful list. Their
   * cached objects may be out of date.
   */
  findStaleWatchWarnings(): readonly Warning[] {
    return this.#selections().flatMap((selection) => {
      const kindName = kindKeyOf(selection);
      const state = this.#watches.stateOf(selection);
      const isStale =
        (state?.kind === "unreadable" || state?.kind === "syncing") &&
        // A watch over several namespaces has no resource version. If it has objects, a list must
        // have succeeded.
        (state.resourceVersion !== "" || state.objects.size > 0) &&
        this.#kindsInGit.includes(kindName);
      return isStale
        ? [{ where: kindName, what: `drift is unknown until the watch recovers: ${state.reason}` }]
        : [];
    });
  }

  /**
   * Warns about the kinds in a snapshot's `listFailed` that have left Git, and so may have unseen
   * orphans. Kinds that are not served are left out, because their API may never return.
   */
  findUnseenOrphanWarnings({ listFailed, rules }: Snapshot): readonly Warning[] {
    if (listFailed.size === 0 || !rules.prune.isEnabled) return [];
    const { unservedKinds } = this.findListFailures();
    return [...listFailed]
      .filter(([kind]) => !this.#kindsInGit.includes(kind) && !unservedKinds.has(kind))
      .map(([kind, reason]) => ({
        where: kind,
        what: `orphans are unknown until the kind can be listed: ${reason}`,
      }));
  }

  #selections(): readonly ObjectSelection[] {
    return this.#watchedKinds.flatMap((kind) =>
      this.#state.applySetIds.map((applySetId) => memberSelection(kind, applySetId)),
    );
  }

  /**
   * Returns the kinds in the inventory. An API group that was down when the state was rebuilt is
   * recorded as a wildcard. This replaces the wildcard once no kind of the group is unavailable.
   */
  async #readRecordedKinds(): Promise<ReadonlySet<string>> {
    const kinds = new Set((await this.#state.read()).content.scope.kinds);
    for (const recordedKind of kinds) {
      const { group, kind } = parseKind(recordedKind);
      if (kind !== ANY_KIND || !this.#isLookupDue(recordedKind)) continue;
      const searchResult = await this.#ports.cluster.findKindsOf(
        memberLabelSelector(...this.#state.applySetIds),
        group,
      );
      if (searchResult.unavailableKinds.length > 0) continue;
      const replacements = [...searchResult.kinds, ...searchResult.forbiddenKinds];
      this.#state.addKinds(replacements);
      this.#removedKinds.add(recordedKind);
      for (const each of replacements) kinds.add(each);
      kinds.delete(recordedKind);
    }
    return kinds;
  }

  #isLookupDue(kind: string): boolean {
    return this.#ports.clock.now() >= (this.#backoffByKind.get(kind)?.untilMs ?? 0);
  }
}

/**
 * Leaves the kinds that are not served out of a revision's inventory. Otherwise a misspelled kind
 * would be recorded, and would hold every prune until it is known not to exist.
 */
export function withoutUnservedKinds(
  index: RevisionIndex,
  unservedKinds: ReadonlySet<string>,
): RevisionIndex {
  const kinds = index.scope.kinds.filter((kind) => !unservedKinds.has(kind));
  const isSame = kinds.length === index.scope.kinds.length;
  return isSame ? index : { ...index, scope: { ...index.scope, kinds } };
}

/**
 * Whether no CRD defines the kind and no aggregated API server has its group. A CRD is deleted only
 * after its last object, so no members remain. A wildcard is removed only if no CRD or APIService
 * has its group. False if a list fails.
 */
async function isKindRemoved(cluster: ClusterPort, kindName: string): Promise<boolean> {
  const { group, kind } = parseKind(kindName);
  const isWildcard = kind === ANY_KIND;
  try {
    const apiServices = await cluster.list(selectAll("apiregistration.k8s.io/v1", "APIService"));
    const groupServices = apiServices.filter((each) => textAt(each, "spec", "group") === group);
    const isAggregated = groupServices.some(
      (each) => objectAt(each, "spec", "service") !== undefined,
    );
    if (isAggregated || (isWildcard && groupServices.length > 0)) return false;
    const crds = await cluster.list(
      selectAll("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    );
    return !crds.some(
      (each) =>
        textAt(each, "spec", "group") === group &&
        (isWildcard || textAt(each, "spec", "names", "kind") === kind),
    );
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return false;
  }
}

/** The members of one kind, from a fresh LIST. @throws {ClusterError} `unknown-kind` if it is not served. */
export async function listMembers(
  cluster: Pick<ClusterPort, "findKind" | "list">,
  rules: Parameters<typeof isMember>[1] & Pick<StackRules, "applySetId" | "earlierApplySetIds">,
  kindName: string,
): Promise<readonly ObjectRef[]> {
  const { group, kind } = parseKind(kindName);
  const servedKind = await cluster.findKind({ group, kind });
  if (servedKind === undefined) {
    const message = `${kindName}: the cluster does not currently serve this kind, so the stack's objects of this kind cannot be listed`;
    throw new ClusterError("unknown-kind", message);
  }
  const apiVersion = apiVersionOf(servedKind);
  const lists = await Promise.all(
    [rules.applySetId, ...rules.earlierApplySetIds].map(async (applySetId) =>
      cluster.list(memberSelection({ apiVersion, kind }, applySetId)),
    ),
  );
  return lists
    .flat()
    .filter((live) => isMember({ ...live, apiVersion, kind }, rules))
    .map((live) => ({ id: idOf({ ...live, apiVersion, kind }), apiVersion }));
}
