import { clusterSourcesOf } from "../../core/config/input-sources.ts";
import { type DataObjectId, dataOf } from "../../core/manifests/inputs/data-objects.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import { resourceVersionOf } from "../../core/model/object/live-object.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { ClusterPort, ResourceWatch } from "../../ports/cluster-port.ts";
import { lengthOf, offload } from "../../workers/pool.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import { namedSelection } from "../runtime/selections.ts";
import {
  type InputSettings,
  type PreviewLimits,
  type ResolvedInputs,
  resolveFromStates,
  type SourceState,
  type SourceStates,
} from "./resolved-inputs.ts";

/** `resolveFromStates`, which parses the texts of `helm.valuesFrom`. */
export async function resolveAsync(
  config: InputSettings,
  states?: SourceStates,
  preview?: PreviewLimits,
): Promise<ResolvedInputs> {
  const sources = [
    ...(config.parent?.dataObjects ?? []),
    ...(states ?? []).flatMap(([, each]) => (each.state === "present" ? each : [])),
  ];
  const length =
    lengthOf(sources.flatMap(({ data }) => Object.values(data))) *
    (config.helm.valuesFrom?.length ?? 0);
  return offload(length, resolveFromStates, config, states, preview);
}

interface CachedInputs {
  readonly watchVersions: string;
  readonly helm: HelmSettings;
  readonly inputs: ResolvedInputs;
}

/** Reads a stack's variables and Helm values. Reuses a valid result while watches see no change. */
export class InputSources {
  /** The resourceVersion of each readable source as last read, which is empty for an absent one. */
  readonly versions = new Map<ObjectKey, string>();
  readonly #config: InputSettings;
  readonly #cluster: ClusterPort;
  readonly #onChange: (() => void) | undefined;
  readonly #sources: readonly DataObjectId[];
  #watches: readonly ResourceWatch[] | undefined;
  #cached: CachedInputs | undefined;

  /** @param onChange If omitted, nothing is watched, and every `read` sends requests. */
  constructor(config: InputSettings, cluster: ClusterPort, onChange?: () => void) {
    this.#config = config;
    this.#cluster = cluster;
    this.#onChange = onChange;
    this.#sources = clusterSourcesOf(config);
  }

  /** @param helm The configured settings, with the version of a published chart chosen. @throws {ClusterError} */
  async read(helm: HelmSettings = this.#config.helm): Promise<ResolvedInputs> {
    const onChange = this.#onChange;
    if (onChange === undefined) return this.#resolve(helm);
    this.#watches ??= this.#sources.map((id) =>
      this.#cluster.watch(namedSelection(refOf(id)), onChange),
    );
    const states = this.#watches.map((watch) => watch.state());
    const watchVersions = states.map(({ version }) => version).join();
    const areWatchesSynced = states.every(({ kind }) => kind === "synced");
    const cached = this.#cached;
    if (
      areWatchesSynced &&
      cached?.watchVersions === watchVersions &&
      cached.helm === helm &&
      cached.inputs.variables.ok
    ) {
      return cached.inputs;
    }
    const inputs = await this.#resolve(helm);
    this.#cached = { watchVersions, helm, inputs };
    return inputs;
  }

  /**
   * Reads the inputs for an unmerged pull request. Secret Helm values become placeholders, but
   * variables keep their real values.
   * @param trustedConfigMaps The ConfigMaps that the running stack takes values from. Any other
   * ConfigMap with Helm values in the cluster is treated as a Secret.
   */
  async readUnmerged(
    helm: HelmSettings,
    trustedConfigMaps: readonly DataObjectId[],
  ): Promise<ResolvedInputs> {
    return this.#resolve(helm, trustedConfigMaps);
  }

  /** Makes the next `read` send requests, whatever the watches have seen. */
  readAgain(): void {
    this.#cached = undefined;
    this.#onChange?.();
  }

  close(): void {
    for (const watch of this.#watches ?? []) watch.stop();
  }

  async #resolve(
    helm: HelmSettings,
    trustedConfigMaps?: readonly DataObjectId[],
  ): Promise<ResolvedInputs> {
    const states: SourceStates[number][] = [];
    for (const id of this.#sources) states.push([id, await this.#readSource(id)]);
    return resolveAsync(
      { ...this.#config, helm },
      states,
      trustedConfigMaps && { trustedConfigMaps },
    );
  }

  async #readSource(id: DataObjectId): Promise<SourceState> {
    const observation = await readOrUnreadable(this.#cluster, refOf(id));
    const key = objectKey(refOf(id).id);
    const version = observation.kind === "present" ? resourceVersionOf(observation.object) : "";
    if (observation.kind === "unreadable") this.versions.delete(key);
    else this.versions.set(key, version);
    if (observation.kind === "present") {
      const { object } = observation;
      return { state: "present", data: dataOf(object, id.kind), object };
    }
    return observation.kind === "unreadable"
      ? { state: "unreadable", reason: observation.reason }
      : { state: "absent" };
  }
}

function refOf(id: DataObjectId): ObjectRef {
  return { id: { group: "", ...id }, apiVersion: "v1" };
}
