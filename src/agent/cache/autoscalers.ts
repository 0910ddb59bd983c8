import type { AutoscalerEntry } from "../../core/catalogue/schema/integration.ts";
import {
  AUTOSCALERS,
  autoscalerEntries,
  autoscalerKindsOf,
} from "../../core/drift/unmanaged/autoscalers.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { type JsonObject, listAt, textAt } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  groupOf,
  kindKey,
  parseKind,
  versionOfApiVersion,
} from "../../core/model/object/object-id.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { KindFacts } from "../../core/rollout/rollout-status.ts";
import type { ClusterPort, ObjectSelection } from "../../ports/cluster-port.ts";
import type { KindAtVersion } from "../runtime/selections.ts";
import type { RevisionIndex } from "./revision-index.ts";
import type { Watches } from "./watches.ts";

/** Tracks every autoscaler in the namespaces of a stack's workloads, because many are not in Git. */
export class Autoscalers {
  readonly #cluster: ClusterPort;
  readonly #watches: Watches;
  /** The `apiVersion` of each autoscaler kind, or `""` if the kind is not served. */
  readonly #apiVersions = new Map<string, string>();
  #selections: readonly ObjectSelection[] = [];

  constructor(
    cluster: ClusterPort,
    watches: Watches,
    configuredEntries?: readonly AutoscalerEntry[],
  ) {
    this.#cluster = cluster;
    this.#watches = watches;
    // Catalogue and configuration entries name their version, so their watch can start before the
    // CRD is installed. That matters when the CRD is in Git too.
    for (const entry of autoscalerEntries(configuredEntries)) {
      const { group, kind } = parseKind(entry.kind);
      this.#apiVersions.set(kind, `${group}/${entry.version}`);
    }
  }

  /**
   * Returns the watches that the revision needs. A kind that was not served is looked up again only
   * if KEDA appears to be in use, because most clusters never serve KEDA's kinds.
   */
  async select({ autoscalers, kinds }: RevisionIndex): Promise<readonly ObjectSelection[]> {
    const selections: ObjectSelection[] = [];
    for (const { group, kind } of uniqueBy(autoscalers, (each) => each.kind)) {
      let apiVersion = this.#apiVersions.get(kind);
      if (apiVersion === undefined || (apiVersion === "" && this.#isKedaInUse(kinds))) {
        // With `isRarelyServed`, an unserved kind reloads discovery at most once a minute.
        const isRarelyServed = !this.#isKedaInUse(kinds);
        const servedKind = await this.#cluster.findKind({ group, kind, isRarelyServed });
        apiVersion = servedKind === undefined ? "" : apiVersionOf(servedKind);
        this.#apiVersions.set(kind, apiVersion);
      }
      if (apiVersion === "") continue;
      for (const { namespace } of autoscalers.filter((each) => each.kind === kind)) {
        selections.push({ apiVersion, kind, namespace, labelSelector: "", name: "" });
      }
    }
    this.#selections = selections;
    return selections;
  }

  /** Returns the watched autoscalers. If a list is failing, its last known objects are used. */
  read(): Snapshot["autoscalers"] {
    const live: JsonObject[] = [];
    const listErrors = new Map<string, readonly string[]>();
    for (const selection of this.#selections) {
      const state = this.#watches.stateOf(selection);
      if (state === undefined) continue;
      for (const object of state.objects.values()) live.push(object);
      const isUnsynced = state.kind === "unreadable" || state.kind === "syncing";
      // The resource version is empty until the first list has succeeded.
      if (isUnsynced && state.resourceVersion === "") {
        const { apiVersion, kind, namespace } = selection;
        const unlisted = kindKey({ group: groupOf(apiVersion), kind });
        listErrors.set(namespace, [...(listErrors.get(namespace) ?? []), unlisted]);
      }
    }
    return { live, listFailed: listErrors };
  }

  #isKedaInUse(kindsInGit: readonly KindAtVersion[]): boolean {
    return (
      kindsInGit.some(({ apiVersion }) => groupOf(apiVersion) === AUTOSCALERS.keda.group) ||
      this.read().live.some(isOwnedByKeda)
    );
  }
}

function isOwnedByKeda(object: JsonObject): boolean {
  const owners = listAt(object, "metadata", "ownerReferences");
  return owners.some(
    (owner) => groupOf(textAt(owner, "apiVersion") ?? "") === AUTOSCALERS.keda.group,
  );
}

/** Maps each kind key to the path of its replica count. @param facts Keyed by `apiVersion/kind`. */
export function indexReplicasPaths(
  facts: ReadonlyMap<string, KindFacts>,
): ReadonlyMap<string, string> {
  return new Map(
    [...facts].flatMap(([key, { replicasPath }]) => {
      if (replicasPath === undefined) return [];
      const [group = "", , kind = ""] = key.split("/");
      return [[kindKey({ group, kind }), replicasPath] as const];
    }),
  );
}

/** Lists the autoscalers that could scale a live object. For commands that start no watch. */
export async function listAutoscalers(
  cluster: ClusterPort,
  object: JsonObject,
  configuredEntries?: readonly AutoscalerEntry[],
): Promise<Snapshot["autoscalers"]> {
  const id = idOf(object);
  const { namespace } = id;
  const version = versionOfApiVersion(textAt(object, "apiVersion") ?? "");
  const replicasPath = (await cluster.findKind({ group: id.group, kind: id.kind, version }))?.facts
    .replicasPath;
  const live: JsonObject[] = [];
  const unlisted: string[] = [];
  for (const { group, kind } of autoscalerKindsOf(id, object, configuredEntries)) {
    try {
      const servedKind = await cluster.findKind({ group, kind });
      if (servedKind === undefined) continue;
      const selection = { kind, namespace, labelSelector: "", name: "" };
      live.push(...(await cluster.list({ ...selection, apiVersion: apiVersionOf(servedKind) })));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      unlisted.push(kindKey({ group, kind }));
    }
  }
  return {
    live,
    listFailed: new Map(unlisted.length === 0 ? [] : [[namespace, unlisted]]),
    replicasPaths: new Map(replicasPath === undefined ? [] : [[kindKey(id), replicasPath]]),
  };
}
