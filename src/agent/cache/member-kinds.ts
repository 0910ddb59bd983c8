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
import { ANY_KIND } from "../../core/plan/inventory/apply-set.ts";
import { isMember } from "../../core/plan/inventory/membership.ts";
import type { Snapshot, StackRules } from "../../core/plan/model/snapshot.ts";
import type { ClusterPort, Selection, WatchState } from "../../ports/cluster-port.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import {
  type KindAtVersion,
  kindKeyOf,
  memberLabel,
  memberSelection,
} from "../runtime/selections.ts";
import type { StackPorts } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { RevisionIndex } from "./revision-index.ts";
import type { Watches } from "./watches.ts";

/** Backoff for looking up a kind that is not served: an aggregated API server may stay down. */
const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 60_000 };

/** The groups of CRDs and APIServices. */
const API_GROUPS: ReadonlySet<string> = new Set(["apiextensions.k8s.io", "apiregistration.k8s.io"]);

const NOT_SERVED = "the cluster does not currently serve it";

type State = Pick<StateStore, "read" | "addKinds" | "memberSets">;

/** The kinds that may have members: those in Git, and those that the state ConfigMap records, where orphans are found. */
export class MemberKinds {
  readonly #ports: StackPorts;
  readonly #state: State;
  readonly #watches: Watches;
  readonly #backoff = new Map<string, { readonly untilMs: number; readonly count: number }>();
  /**
   * The combined state versions of the CRD and APIService watches. A change clears all backoffs.
   */
  #apiVersions = "";
  #inGit: readonly string[] = [];
  #watched: KindAtVersion[] = [];
  #unserved: string[] = [];
  #removed = new Set<string>();

  constructor(ports: StackPorts, state: State, watches: Watches) {
    this.#ports = ports;
    this.#state = state;
    this.#watches = watches;
  }

  /** Recorded kinds that no longer exist. */
  get gone(): ReadonlySet<string> {
    return this.#removed;
  }

  /**
   * Returns the member watches for the revision and the inventory.
   * @param unknownKinds Kinds that were not served at checkout, so it is unknown whether they are
   * namespaced.
   */
  async select(
    index: RevisionIndex,
    unknown: readonly Pick<ObjectId, "group" | "kind">[],
  ): Promise<readonly Selection[]> {
    const apiVersions = this.#watches.all
      .filter(({ selection }) => API_GROUPS.has(groupOf(selection.apiVersion)))
      .map((each) => each.state().version)
      .join();
    if (apiVersions !== this.#apiVersions) this.#backoff.clear();
    this.#apiVersions = apiVersions;
    this.#inGit = index.kinds.map(kindKeyOf);
    this.#watched = [...index.kinds];
    this.#unserved = unknown.map(kindKey);
    this.#removed = new Set();
    for (const text of await this.#readRecorded()) {
      if (this.#inGit.includes(text)) continue;
      const kind = parseKind(text);
      const served =
        kind.kind !== ANY_KIND && this.#isDue(text)
          ? await this.#ports.cluster.findKind(kind)
          : undefined;
      if (served === undefined) {
        this.#unserved.push(text);
        continue;
      }
      this.#backoff.delete(text);
      this.#watched.push({ apiVersion: apiVersionOf(served), kind: served.kind });
    }
    return this.#selections();
  }

  /** Finds out which of the unserved kinds were removed from the cluster. */
  async findRemoved(): Promise<void> {
    for (const [kind, reason] of this.findListFailures().listFailed) {
      if (reason !== NOT_SERVED || this.#inGit.includes(kind) || !this.#isDue(kind)) continue;
      if (await isKindRemoved(this.#ports.ownCluster, kind)) {
        this.#removed.add(kind);
        continue;
      }
      const count = (this.#backoff.get(kind)?.count ?? 0) + 1;
      const untilMs = nextAttemptAtMs(BACKOFF, { atMs: this.#ports.clock.now(), count });
      this.#backoff.set(kind, { untilMs, count });
    }
  }

  /**
   * Returns the kinds whose members may not all be visible. Call it when reading the members,
   * because a watch can fail at any time.
   */
  findListFailures(): Pick<Snapshot, "listFailed" | "listForbidden"> {
    const listFailed = new Map(this.#unserved.map((kind) => [kind, NOT_SERVED]));
    const listForbidden = new Map<string, string>();
    for (const selection of this.#selections()) {
      const kind = kindKeyOf(selection);
      const state = this.#watches.stateOf(selection);
      const reason = explainListFailure(state);
      const isForbidden =
        state?.kind === "unreadable" && state.code === "forbidden" && !this.#inGit.includes(kind);
      if (reason !== undefined) (isForbidden ? listForbidden : listFailed).set(kind, reason);
    }
    for (const kind of this.#removed) {
      if (listFailed.get(kind) === NOT_SERVED) listFailed.delete(kind);
    }
    return { listFailed, listForbidden };
  }

  /**
   * Warns about kinds in Git whose watch failed after a successful list. Their cached objects may
   * be out of date.
   */
  findStale(): readonly Warning[] {
    return this.#selections().flatMap((selection) => {
      const where = kindKeyOf(selection);
      const state = this.#watches.stateOf(selection);
      const isStale =
        state?.kind === "unreadable" && // A watch over several namespaces has no single resource version.
        (state.resourceVersion !== "" || state.objects.size > 0) &&
        this.#inGit.includes(where);
      return isStale
        ? [{ where, what: `drift is unknown until the watch recovers: ${state.reason}` }]
        : [];
    });
  }

  #selections(): readonly Selection[] {
    return this.#watched.flatMap((kind) =>
      this.#state.memberSets.map((set) => memberSelection(kind, set)),
    );
  }

  /**
   * Returns the kinds in the inventory. An API group that was down when the state was rebuilt is
   * recorded as a wildcard, which is replaced here once the group responds.
   */
  async #readRecorded(): Promise<ReadonlySet<string>> {
    const kinds = new Set((await this.#state.read()).content.scope.kinds);
    for (const text of kinds) {
      const { group, kind } = parseKind(text);
      if (kind !== ANY_KIND || !this.#isDue(text)) continue;
      const found = await this.#ports.cluster.findKindsOf(
        memberLabel(...this.#state.memberSets),
        group,
      );
      if (found.unanswered.length > 0) continue;
      const replacements = [...found.kinds, ...found.unknown];
      this.#state.addKinds(replacements);
      this.#removed.add(text);
      for (const each of replacements) kinds.add(each);
      kinds.delete(text);
    }
    return kinds;
  }

  #isDue(kind: string): boolean {
    return this.#ports.clock.now() >= (this.#backoff.get(kind)?.untilMs ?? 0);
  }
}

function explainListFailure(state: WatchState | undefined): string | undefined {
  if (state?.kind === "synced") return undefined;
  if (state?.kind === "not-served") return NOT_SERVED;
  return state?.reason || "the initial list is still in progress";
}

/**
 * Whether no CRD defines the kind and no aggregated API server has its group. A CRD is deleted only
 * after its last object, so no members remain.
 */
async function isKindRemoved(cluster: ClusterPort, kindText: string): Promise<boolean> {
  const { group, kind } = parseKind(kindText);
  try {
    const services = await cluster.list(
      clusterWideSelection("apiregistration.k8s.io/v1", "APIService"),
    );
    const isAggregated = services.some(
      (each) =>
        textAt(each, "spec", "group") === group && objectAt(each, "spec", "service") !== undefined,
    );
    if (isAggregated) return false;
    const definitions = await cluster.list(
      clusterWideSelection("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    );
    return !definitions.some(
      (each) =>
        textAt(each, "spec", "group") === group && textAt(each, "spec", "names", "kind") === kind,
    );
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return false;
  }
}

function clusterWideSelection(apiVersion: string, kind: string): Selection {
  return { apiVersion, kind, namespace: "", labelSelector: "", name: "" };
}

/** The members of one kind, from a fresh LIST. @throws {ClusterError} `unknown-kind` if it is not served. */
export async function listMembers(
  cluster: Pick<ClusterPort, "findKind" | "list">,
  rules: Parameters<typeof isMember>[1] & Pick<StackRules, "applySetId" | "earlierSets">,
  kindText: string,
): Promise<readonly ObjectRef[]> {
  const { group, kind } = parseKind(kindText);
  const served = await cluster.findKind({ group, kind });
  if (served === undefined) {
    const message = `${kindText}: the cluster does not currently serve this kind, so the stack's objects of this kind cannot be listed`;
    throw new ClusterError("unknown-kind", message);
  }
  const apiVersion = apiVersionOf(served);
  const lists = await Promise.all(
    [rules.applySetId, ...rules.earlierSets].map(async (set) =>
      cluster.list(memberSelection({ apiVersion, kind }, set)),
    ),
  );
  return lists
    .flat()
    .filter((live) => isMember({ ...live, apiVersion, kind }, rules))
    .map((live) => ({ id: idOf({ ...live, apiVersion, kind }), apiVersion }));
}
