import { z } from "zod";
import { kustomizeConfig } from "../../core/config/schema/kustomize.ts";
import { commonMetadataConfig, helmRenderKeys } from "../../core/config/schema/render.ts";
import type { KustomizeSettings } from "../../core/manifests/files/overlay.ts";
import type { CommonMetadata } from "../../core/manifests/inputs/common-metadata.ts";
import type { Variables } from "../../core/manifests/inputs/variables/substitution.ts";
import type { Capabilities } from "../../core/manifests/render/api-use.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { takeFitting } from "../../core/model/base/encoding.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import {
  canonicalText,
  isJsonEqual,
  type JsonObject,
  objectAt,
  textAt,
} from "../../core/model/object/json.ts";
import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import type { Observation } from "../../core/model/object/observation.ts";
import { withPreconditions } from "../../core/plan/desired/request-body.ts";
import {
  INPUTS_LABEL,
  inputsSecretId,
  isInputsSecret,
} from "../../core/state/objects/inputs-secret.ts";
import { type StoredState, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { CHILD_LABELS } from "../../core/state/records/child-record.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { createAgentNamespace } from "../state/store.ts";
import { releaseSchema, type StoredRelease } from "./release/release.ts";

/** Everything besides the commit that a render depends on. */
export interface Inputs {
  readonly helm: HelmSettings;
  readonly kustomize?: KustomizeSettings | undefined;
  readonly commonMetadata?: CommonMetadata | undefined;
  readonly variables?: Variables | undefined;
  /** The secret values in the settings. */
  readonly secrets?: readonly string[] | undefined;
  readonly capabilities?: Capabilities | undefined;
  /**
   * The revision of the stack's Helm release. `null` if none has been applied. Absent if the stack
   * has no chart, or if the entry is from a version of Lockstep that rendered only installs.
   */
  readonly release?: StoredRelease | null | undefined;
}

/** How many of the newest entries are kept even if no rollout refers to them. */
export const RECENT_ENTRIES_MAX = 10;

/** The maximum number of entries: the recent ones, one for each stored rollout, and three for a rollback. */
const ENTRIES_MAX = 33;

const ID_LENGTH = 20;

/** The maximum size of the history. It is stored in a Secret, which holds at most 1 MiB. */
const BYTES_MAX = 900_000;

const HISTORY_KEY = "inputs.json";

const resolvedInputSchema = z.object({
  kind: z.enum(["chart", "base", "file"]),
  repository: z.string(),
  name: z.string(),
  range: z.string(),
  version: z.string(),
});

const historySchema = z.array(
  z.object({
    helm: z.object({
      chart: z.object({ repository: z.string(), name: z.string(), version: z.string() }).optional(),
      unpinned: z.array(resolvedInputSchema).optional(),
      releaseName: z.string(),
      versionSuffix: z.enum(["digest", "commit"]).optional(),
      valuesFiles: z.array(z.string()),
      values: z.record(z.string(), z.json()),
      skipCrds: z.boolean().optional(),
      ...helmRenderKeys,
    }),
    kustomize: kustomizeConfig.optional(),
    commonMetadata: commonMetadataConfig.optional(),
    variables: z
      .object({ values: z.record(z.string(), z.string()), secretNames: z.array(z.string()) })
      .optional(),
    secrets: z.array(z.string()).optional(),
    capabilities: z
      .object({ kubeVersion: z.string(), apiVersions: z.array(z.string()) })
      .optional(),
    release: releaseSchema.nullish(),
  }),
);

export type InputsSetup = Pick<StackSetup, "config" | "stateId" | "earlierStateIds" | "ports">;

/**
 * A Secret with the inputs that a stack was applied with, newest first. The Secret also holds
 * the key for digests of secret values. Methods throw `ClusterError`.
 */
export class InputHistory {
  readonly #setup: InputsSetup;
  #entries: readonly Inputs[] = [];
  /**
   * The digest key in base64, stored as `k1` in the Secret. A new key is stored before the first
   * object is written.
   */
  #digestKey: string | undefined;
  /** As it was last read or created, but with a digest in place of the history. */
  #secret: JsonObject | undefined;
  #accessError: ClusterError | undefined;
  /** Whether a read since `expire` has found no Secret, and none has been created since. */
  #isKnownAbsent = false;
  readonly #currentState: (() => StoredState | undefined) | undefined;

  constructor(setup: InputsSetup, currentState?: () => StoredState | undefined) {
    this.#setup = setup;
    this.#currentState = currentState;
  }

  /** Reads the history. Without access to the Secret, it returns only what this process applied. */
  async read(): Promise<readonly Inputs[]> {
    const id = inputsSecretId(this.#setup.stateId);
    const observation = await this.#readSecret(id);
    const secret = observation.kind === "present" ? observation.object : undefined;
    this.#secret = secret && this.#withDigest(secret);
    if (observation.kind === "unreadable") {
      this.#accessError = new ClusterError(
        "forbidden",
        `${observation.reason}; a stack with charts, variables or SOPS needs get, create and patch on this Secret`,
      );
    } else if (secret === undefined) this.#accessError = await this.#loadEarlierNames();
    else if (isInputsSecret(secret)) {
      this.#accessError = undefined;
      this.#load(secret);
    } else {
      this.#accessError = new ClusterError(
        "not-ours",
        `${objectKey(id)} was not created by Lockstep; rename it or the stack`,
      );
    }
    this.#isKnownAbsent = this.#secret === undefined && this.#accessError === undefined;
    return this.#entries;
  }

  /**
   * Like `read`, but trusts a recent read that found no Secret. If another process has created it since, `add`
   * fails with a conflict.
   */
  async readUnlessAbsent(): Promise<readonly Inputs[]> {
    return this.#isKnownAbsent ? this.#entries : this.read();
  }

  /** Makes `readUnlessAbsent` read again. */
  expire(): void {
    this.#isKnownAbsent = false;
  }

  async #readSecret(id: ObjectId): Promise<Observation> {
    return readOrUnreadable(this.#setup.ports.agentCluster, { id, apiVersion: "v1" });
  }

  /**
   * Loads the history of a renamed stack.
   * @returns a denial. A new history must not replace one that may exist, with its key and release.
   */
  async #loadEarlierNames(): Promise<ClusterError | undefined> {
    const { config, stateId, earlierStateIds } = this.#setup;
    const { formerName } = config.parent ?? {};
    const ids =
      formerName === undefined
        ? earlierStateIds
        : [stateConfigMapId(formerName, stateId.namespace)];
    const secrets = await Promise.all(ids.map(async (id) => this.#readSecret(inputsSecretId(id))));
    for (const secret of secrets) {
      if (secret.kind === "unreadable") {
        const message = `${secret.reason}; it may hold the inputs of the stack under its earlier name`;
        return new ClusterError("forbidden", message);
      }
      if (secret.kind === "present" && isInputsSecret(secret.object)) this.#load(secret.object);
    }
    return undefined;
  }

  /** Returns a digest function that uses the stack's key, as of the last `read`. */
  keyedDigest(): Digest {
    if (this.#accessError !== undefined) throw this.#accessError;
    return this.#openKeyedDigest();
  }

  /** An id for the settings and variables. It ignores the cluster's capabilities and the Helm revision. */
  async identify(inputs: Inputs): Promise<string> {
    if (hasSecrets(inputs) && this.#secret === undefined) await this.readUnlessAbsent();
    return this.#idOf(inputs);
  }

  async find(id: string): Promise<Inputs | undefined> {
    return (await this.read()).find((each) => this.#idOf(each) === id);
  }

  #idOf(inputs: Inputs): string {
    const { helm, kustomize, commonMetadata, variables } = inputs;
    // Normalize the inputs to their stored form, so that the id is the same after they are read again.
    const stored = historySchema.element.parse({ helm, kustomize, commonMetadata, variables });
    const text = canonicalText(z.json().parse(JSON.parse(JSON.stringify(stored))));
    const digest = hasSecrets(inputs) ? this.#openKeyedDigest() : this.#setup.ports.digest;
    return digest(text).slice(-ID_LENGTH);
  }

  /**
   * Selects the entries that fit in the Secret, and keeps their order. The priority is: the newest,
   * those that a current or future rollback needs, the recent ones, and those of older rollouts.
   */
  #selectEntriesToKeep(entries: readonly Inputs[], unappliedId?: string): readonly Inputs[] {
    const state = this.#currentState?.();
    const rollouts = parseRollouts(state?.rollouts);
    const rollback = state?.rollback;
    const ids = entries.map((each) => this.#idOf(each));
    function entriesOf(wanted: readonly (string | undefined)[]): readonly Inputs[] {
      return wanted.flatMap((id) => entries[ids.indexOf(id ?? "")] ?? []);
    }
    const lastSuccessfulRollouts = rollouts
      .filter((each) => each.outcome === "succeeded" && !each.doubt)
      .slice(0, 2);
    const byPriority = new Set([
      ...entries.slice(0, 1),
      ...entriesOf([
        rollback?.toInputs,
        ...lastSuccessfulRollouts.map(({ inputs }) => inputs),
        rollback?.fromInputs,
      ]),
      ...entriesOf([unappliedId ?? rollback?.seen?.baseline?.inputs]),
      ...entries.slice(0, RECENT_ENTRIES_MAX),
      ...entriesOf(rollouts.map(({ inputs }) => inputs)),
    ]);
    const kept = new Set(takeFitting([...byPriority].slice(0, ENTRIES_MAX), BYTES_MAX));
    return entries.filter((each) => kept.has(each));
  }

  #openKeyedDigest(): Digest {
    const keys = this.#setup.ports.contentKeys.open({ data: { k1: this.#getOrCreateKey() } });
    if (keys === undefined) {
      const name = objectKey(inputsSecretId(this.#setup.stateId));
      throw new ClusterError(
        "invalid",
        `${name}: the key k1 is shorter than 16 bytes; delete the Secret and restart the agent`,
      );
    }
    return (text) => keys.digest({ data: { text } });
  }

  /**
   * Makes these inputs the newest entry, unless they already are. Call `read` first: the
   * resourceVersion that it saw guards the write.
   */
  async add(inputs: Inputs): Promise<void> {
    const text = JSON.stringify(historySchema.element.parse(inputs));
    const olderEntries = this.#entries.filter((each) => JSON.stringify(each) !== text);
    const entries = parseEntries([inputs, ...olderEntries]);
    const retained = this.#selectEntriesToKeep(entries);
    // If the entry is too large to store, keep it in memory until `read` next loads the Secret.
    this.#entries = retained.length > 0 ? retained : entries.slice(0, RECENT_ENTRIES_MAX);
    if (this.#accessError !== undefined) throw this.#accessError;
    await this.#store(retained);
  }

  /** Adds inputs as the oldest entry, because they were not applied. */
  async addUnapplied(inputs: Inputs): Promise<void> {
    const entries = await this.read();
    const id = this.#idOf(inputs);
    // Do not add to an empty history, because the first entry counts as the applied one.
    if (entries.length === 0 || entries.some((each) => this.#idOf(each) === id)) return;
    this.#entries = this.#selectEntriesToKeep(parseEntries([...entries, inputs]), id);
    if (this.#accessError === undefined) await this.#store(this.#entries);
  }

  async #store(retained: readonly Inputs[]): Promise<void> {
    const history = Buffer.from(JSON.stringify(retained)).toString("base64");
    const data = { k1: this.#getOrCreateKey(), [HISTORY_KEY]: history };
    const wanted = this.#withDigest({ data });
    const isStored = Object.keys(data).every(
      (key) => textAt(this.#secret, "data", key) === textAt(wanted, "data", key),
    );
    if (!isStored) await this.#write(data);
  }

  #withDigest(secret: JsonObject): JsonObject {
    const digest = this.#setup.ports.digest(textAt(secret, "data", HISTORY_KEY) ?? "");
    return { ...secret, data: { ...objectAt(secret, "data"), [HISTORY_KEY]: digest } };
  }

  async #write(data: JsonObject): Promise<void> {
    const { config, stateId, ports } = this.#setup;
    const cluster = ports.agentCluster;
    const ref = { id: inputsSecretId(stateId), apiVersion: "v1" };
    const metadata = {
      name: ref.id.name,
      namespace: ref.id.namespace,
      labels: {
        [INPUTS_LABEL]: config.name,
        ...(config.parent && { [CHILD_LABELS.parent]: config.parent.name }),
      },
    };
    const body = { apiVersion: "v1", kind: "Secret", metadata, type: "Opaque", data };
    this.expire();
    try {
      if (this.#secret === undefined) {
        this.#secret = this.#withDigest(await cluster.create({ ref, body }));
      } else {
        await cluster.apply({
          ref,
          body: withPreconditions(body, this.#secret),
          isDryRun: false,
        });
      }
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "missing-namespace") throw error;
      await createAgentNamespace(cluster, ref.id.namespace);
      await cluster.create({ ref, body });
    }
  }

  #getOrCreateKey(): string {
    this.#digestKey ??= textAt(this.#setup.ports.contentKeys.generate(), "k1") ?? "";
    return this.#digestKey;
  }

  #load(secret: JsonObject): void {
    this.#digestKey = textAt(secret, "data", "k1") ?? this.#digestKey;
    const text = Buffer.from(textAt(secret, "data", HISTORY_KEY) ?? "", "base64").toString();
    this.#entries = parseInputHistory(text);
  }
}

/**
 * Parses a stored history, or returns an empty one if it is damaged. An object then shows as a
 * pending change if its last applied state cannot be rendered without the lost inputs.
 */
export function parseInputHistory(text: string): readonly Inputs[] {
  try {
    return parseEntries(JSON.parse(text)).slice(0, ENTRIES_MAX);
  } catch {
    return [];
  }
}

/** Neighbours share equal capabilities, which list every kind of the cluster and are most of an entry. */
function parseEntries(value: unknown): readonly Inputs[] {
  const entries = historySchema.parse(value);
  for (const [index, entry] of entries.entries()) {
    const newer = entries[index - 1]?.capabilities;
    if (newer !== undefined && isJsonEqual(newer, entry.capabilities)) entry.capabilities = newer;
  }
  return entries;
}

function hasSecrets({ secrets = [], variables }: Inputs): boolean {
  return secrets.length + (variables?.secretNames.length ?? 0) > 0;
}
