import { helmRenderKeys } from "../../core/config/schema/render.ts";
import { isAnyDigestSensitive } from "../../core/manifests/inputs/render-digest.ts";
import { SecretValues, type StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import type { Variables } from "../../core/manifests/inputs/variables/substitution.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import {
  type ApiUse,
  type Capabilities,
  mayDependOnCrds,
  seesSameCapabilities,
} from "../../core/manifests/render/api-use.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { memoizeScan } from "../../core/model/base/memoize.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import type { CheckOutOptions, Checkout } from "./checkout.ts";
import {
  InputHistory,
  type Inputs,
  type InputsSetup,
  RECENT_ENTRIES_MAX,
} from "./input-history.ts";
import { InputSources, resolveAsync } from "./input-sources.ts";
import { LookupReader } from "./release/lookup-reader.ts";
import { type ReleaseRevision, releaseIdOf, toStoredRelease } from "./release/release.ts";
import { HelmRevisions } from "./release/revisions.ts";

/** How many earlier secret values stay masked when new ones are found. The newest are kept. */
const SECRETS_MAX = 20_000;

/** The inputs of one checkout: everything that it depends on besides the commit. */
export type InputOptions = Pick<
  CheckOutOptions,
  | "helm"
  | "kustomize"
  | "commonMetadata"
  | "capabilities"
  | "variables"
  | "digests"
  | "secrets"
  | "onSecrets"
  | "onUnpinned"
  | "isDeferrable"
  | "release"
  | "suffixCommit"
>;

/** A valid checkout, and what it was rendered with. */
export interface RenderedInputs {
  readonly checkout: Checkout;
  readonly inputs: InputOptions;
  /** See `StackInputs.idIfUsedBy`. */
  readonly inputsId: string | undefined;
  readonly release: ReleaseRevision | undefined;
}

interface ActiveInputs {
  readonly id: string | undefined;
  readonly options: InputOptions;
  readonly release: ReleaseRevision | undefined;
  /** `options`, with the charts rendered at `release`. */
  readonly optionsAtRelease: InputOptions;
  /**
   * The keyed digest of a fixed text, which shows whether the stack's digest key has changed. `undefined`
   * if no manifest has a keyed digest.
   */
  readonly keyFingerprint: string | undefined;
  /**
   * How much of these inputs is stored in the history. `settings` is everything except a change of
   * the cluster's capabilities (its version and APIs).
   */
  recordedLevel: "nothing" | "settings" | "all";
}

interface Deps {
  readonly onChange?: () => void;
  readonly sharedSecrets?: StackSecrets;
  readonly currentState?: () => StoredState | undefined;
}

/** Tracks what the desired state of a stack depends on besides the commit. Async methods throw `ClusterError`. */
export class StackInputs {
  readonly revisions: HelmRevisions;
  /** The `InputSources.versions` that `current` comes from. */
  sourceVersions: ReadonlyMap<string, string> = new Map();
  readonly #setup: InputsSetup;
  readonly #sources: InputSources;
  readonly #history: InputHistory;
  /** The current inputs. The object is replaced whenever an input changes. */
  #current: InputOptions;
  #active: ActiveInputs | undefined;
  /** The cluster's version and APIs. `undefined` until a renderer needs them. */
  #capabilities: Capabilities | undefined;
  #storedRelease: ReleaseRevision | undefined;
  #lastRefreshedTip = "";
  #keyFingerprint: string | undefined;
  #secretStrings: ReadonlySet<string> = new Set();
  #secretValues: SecretValues;
  readonly #sharedSecrets: StackSecrets | undefined;
  readonly #digestsOf = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.flatMap(({ digest }) => digest ?? []),
  );

  constructor(setup: InputsSetup, { onChange, sharedSecrets, currentState }: Deps = {}) {
    this.#sharedSecrets = sharedSecrets;
    this.#secretValues = new SecretValues([], sharedSecrets);
    this.#setup = setup;
    this.#sources = new InputSources(setup.config, setup.ports.cluster, onChange);
    this.#history = new InputHistory(setup, currentState);
    const reader = new LookupReader(setup.config, setup.ports.cluster);
    this.revisions = new HelmRevisions(setup.config, reader);
    const { helm, kustomize, commonMetadata } = setup.config;
    this.#current = this.#optionsOf({ helm, kustomize, commonMetadata });
  }

  get current(): InputOptions {
    return this.#current;
  }

  /** The inputs that the active revision was rendered with. */
  get activeOptions(): InputOptions {
    return this.#active?.optionsAtRelease ?? this.#current;
  }

  /** The Helm release of the active revision. */
  get release(): ReleaseRevision | undefined {
    return this.#active?.release;
  }

  /** The Helm release of the active revision, once it is stored. */
  get storedRelease(): ReleaseRevision | undefined {
    return this.#storedRelease;
  }

  /** Whether the inputs of a revision have been activated, and not deactivated since. */
  get isActive(): boolean {
    return this.#active !== undefined;
  }

  /** The id of the active revision's inputs, if it depends on any. */
  get activeId(): string | undefined {
    return this.#active?.id;
  }

  /**
   * The id of a checkout's inputs, which reveals no secret. `undefined` if the commit alone determines the
   * checkout.
   */
  async idIfUsedBy(options: InputOptions, checkout: Checkout): Promise<string | undefined> {
    const { children = [], toolObjects = [] } = checkout.declarations ?? {};
    const dependsOnInputs =
      this.#digestsOf(checkout.desired.manifests).length > 0 ||
      (children.length + toolObjects.length > 0 && hasSettings(options));
    return dependsOnInputs ? this.idOf(options) : undefined;
  }

  /** The id of the inputs. It ignores the cluster's capabilities and the Helm revision. */
  async idOf(options: InputOptions): Promise<string> {
    return this.#history.identify(settingsOf(options));
  }

  /**
   * An id for the inputs that Git and the configuration declare, with what unpinned ones resolve to.
   * It ignores the values in the cluster's ConfigMaps and Secrets.
   */
  async idOfDeclared(): Promise<string> {
    const { config, ports } = this.#setup;
    const { kustomize, commonMetadata } = config;
    const offline = await resolveAsync(config);
    const id = await this.idOf({
      ...this.#current,
      ...offline,
      helm: { ...offline.helm, unpinned: this.#current.helm.unpinned },
      kustomize,
      commonMetadata,
    });
    return ports
      .digest(JSON.stringify([id, config.helm.valuesFrom, config.substitute?.from]))
      .slice(-id.length);
  }

  /** Stores inputs that were not applied, so that `find` returns them after a restart. */
  async storeUnapplied(options: InputOptions): Promise<void> {
    await this.#history.addUnapplied(settingsOf(options));
  }

  /** The options that a stored revision was rendered with. */
  restore(inputs: Inputs): InputOptions {
    return this.#optionsOf({ ...inputs, release: undefined });
  }

  /** The cluster's capabilities in these options. `undefined` unless a renderer has needed any. */
  async readUsedCapabilities(options: InputOptions): Promise<Capabilities | undefined> {
    return this.#capabilities && options.capabilities();
  }

  /** Whether the stack has charts, and a CRD that comes or goes may change these builds. */
  dependsOnCrds(uses: readonly ApiUse[] | undefined): boolean {
    return this.#capabilities !== undefined && mayDependOnCrds(uses);
  }

  /** Asks the cluster whether its capabilities have changed for these builds. `refresh` then gets the answer. */
  async haveCapabilitiesChanged(uses: readonly ApiUse[] | undefined): Promise<boolean> {
    const latest = await this.#setup.ports.cluster.readCapabilities(true);
    return !seesSameCapabilities(uses, latest, this.#capabilities);
  }

  /** The inputs with this id, with the cluster's current capabilities. `undefined` if they are not stored. */
  async find(id: string | undefined): Promise<InputOptions | undefined> {
    const current = this.#current;
    // Without an id, the commit alone determined the checkout: no chart version, variables or patches.
    if (id === undefined) return this.#optionsOf({ helm: { ...current.helm, chart: undefined } });
    if (current.variables?.ok !== false && id === (await this.idOf(current))) return current;
    const stored = await this.#history.find(id);
    return stored && this.#optionsOf({ ...stored, capabilities: undefined, release: undefined });
  }

  get secrets(): SecretValues {
    return this.#secretValues;
  }

  /** The secret values that went into checkouts. The set is replaced when a value is added. */
  get secretStrings(): ReadonlySet<string> {
    return this.#secretStrings;
  }

  /**
   * Reads the variables, the values and the cluster's capabilities again. @returns whether an input changed.
   * @param helm The configured settings, with the version of a published chart chosen.
   */
  async refresh(tip: string, helm: HelmSettings): Promise<boolean> {
    this.#history.expire();
    const { variables, ...resolved } = await this.#sources.read(helm);
    const previousCapabilities = this.#capabilities;
    if (previousCapabilities !== undefined) {
      await this.#readCapabilities(tip !== this.#lastRefreshedTip);
    }
    this.#lastRefreshedTip = tip;
    this.sourceVersions = new Map(this.#sources.versions);
    if (
      isSame(resolved.helm, this.#current.helm) &&
      isSame(resolved.secrets, this.#current.secrets) &&
      isSame(variables, this.#current.variables) &&
      isSame(previousCapabilities, this.#capabilities)
    ) {
      return false;
    }
    this.#current = {
      ...this.#optionsOf({
        ...resolved,
        kustomize: this.#setup.config.kustomize,
        commonMetadata: this.#setup.config.commonMetadata,
        capabilities: this.#capabilities,
      }),
      variables,
    };
    return true;
  }

  /** Requests a pass that reads the variables and values from the API server. */
  readAgain(): void {
    this.#sources.readAgain();
  }

  /** The recent inputs in the history, newest first. */
  async readHistory(): Promise<readonly InputOptions[]> {
    const entries = (await this.#history.read()).slice(0, RECENT_ENTRIES_MAX);
    return entries.map((inputs) => this.#optionsOf(inputs));
  }

  /** The inputs that the stack was last applied with. */
  async readLastApplied(): Promise<
    (Pick<Inputs, "release"> & { readonly options: InputOptions }) | undefined
  > {
    const [newest] = await this.#history.read();
    return newest && { release: newest.release, options: this.#optionsOf(newest) };
  }

  /** The chart and the unpinned inputs of the active revision, or else those that were last applied. */
  async readAppliedHelm(): Promise<HelmSettings | undefined> {
    return (this.#active?.options ?? (await this.#history.read())[0])?.helm;
  }

  /** The inputs of the last good revision, for use while the tip cannot be rendered. */
  async readLastGood(): Promise<InputOptions> {
    if (this.#active !== undefined) return this.#active.options;
    const { substitute, helm, kustomize, commonMetadata, parent, remotes } = this.#setup.config;
    // `partial`: a child with an invalid declaration was restored without its values, variables and
    // patches, which only the history has.
    const mayHaveInputs =
      parent?.invalid?.restored === "partial" ||
      substitute !== undefined ||
      (kustomize ?? commonMetadata) !== undefined ||
      Object.keys(helm).some((key) => key in helmRenderKeys) ||
      (helm.chart ?? helm.valuesFrom ?? remotes.allowUnpinned) !== undefined ||
      this.#capabilities !== undefined ||
      helm.valuesFiles.length + Object.keys(helm.values).length > 0;
    return (mayHaveInputs ? (await this.readHistory())[0] : undefined) ?? this.#current;
  }

  activate({ checkout, inputs: options, inputsId: id, release }: RenderedInputs): void {
    const digests = this.#digestsOf(checkout.desired.manifests);
    const keyFingerprint = digests.some((digest) => isAnyDigestSensitive(digest))
      ? this.#keyFingerprint
      : undefined;
    this.#storedRelease = undefined;
    this.#active = {
      options,
      release,
      optionsAtRelease:
        release === undefined ? options : { ...options, release: async () => release },
      id,
      keyFingerprint,
      recordedLevel: "nothing",
    };
  }

  /** Forgets the active inputs. */
  deactivate(): void {
    this.#active = undefined;
    this.#storedRelease = undefined;
  }

  /**
   * Stores the active inputs before a pass writes. A change of the cluster's capabilities is stored
   * only if the pass has objects to write.
   */
  async storeActive(hasWrites: boolean): Promise<void> {
    const active = this.#active;
    const requiredLevel = hasWrites ? "all" : "settings";
    if (active?.id === undefined || [requiredLevel, "all"].includes(active.recordedLevel)) {
      return;
    }
    const [newest] = await this.#history.readUnlessAbsent();
    this.#checkDigestKeyUnchanged(active);
    const usedCapabilities =
      (await this.readUsedCapabilities(active.options)) ?? newest?.capabilities;
    const release = this.#releaseToStore(active, newest, hasWrites);
    try {
      await this.#history.add({
        release,
        ...settingsOf(active.options),
        capabilities: hasWrites ? usedCapabilities : (newest?.capabilities ?? usedCapabilities),
      });
    } catch (error) {
      // Keyed digests must not be applied unless their key is stored.
      const mayContinueWithoutStoring =
        error instanceof ClusterError &&
        error.code === "forbidden" &&
        active.keyFingerprint === undefined;
      if (!mayContinueWithoutStoring) throw error;
      this.#setup.ports.log.warn(`cannot store the stack's inputs: ${error.message}`, {
        stack: this.#setup.config.name,
        code: error.code,
      });
    }
    active.recordedLevel = requiredLevel;
    this.#markStored(active.release, release);
  }

  #markStored(release: ReleaseRevision | undefined, stored: Inputs["release"]): void {
    if (release === undefined || !isSameRelease(stored, release)) return;
    this.#storedRelease = release;
    this.revisions.reset(release);
  }

  /**
   * The Helm revision to store. The first is stored only once a pass has objects to write. Later
   * ones are stored even without writes, unless the mode is `observe` or `off`.
   * @returns `null` for a chart that has not been applied yet, and `undefined` without a chart.
   */
  #releaseToStore(
    { release, options }: ActiveInputs,
    newest: Inputs | undefined,
    hasWrites: boolean,
  ): Inputs["release"] {
    if (release === undefined) return undefined;
    const stored = newest?.release;
    if (isSameRelease(stored, release)) return stored;
    const isReadOnlyMode = ["observe", "off"].includes(this.#setup.config.mode);
    const id = releaseIdOf(this.#setup.config.namespace, options.helm);
    return hasWrites || (stored && !isReadOnlyMode)
      ? toStoredRelease({ ...release, id })
      : (stored ?? null);
  }

  close(): void {
    this.#sources.close();
  }

  /**
   * The secret that authenticates receipts. It is derived from the stack's digest key, and is
   * `undefined` unless the active revision uses that key.
   */
  get receiptSecret(): string | undefined {
    return this.#active?.keyFingerprint;
  }

  /** Call it just after a read of the history. */
  #checkDigestKeyUnchanged({ keyFingerprint }: ActiveInputs): void {
    if (keyFingerprint === undefined || this.#history.keyedDigest()("") === keyFingerprint) return;
    this.deactivate();
    throw new ClusterError(
      "conflict",
      "another process stored the stack's digest key; rendering again",
    );
  }

  #optionsOf(inputs: Inputs): InputOptions {
    const { helm, kustomize, commonMetadata, variables, secrets, capabilities, release } = inputs;
    let cachedCapabilities = capabilities;
    return {
      helm,
      kustomize,
      commonMetadata,
      ...(release && { release: async () => this.revisions.restore(release) }),
      variables: { ok: true, value: variables },
      secrets,
      capabilities: async () => {
        cachedCapabilities ??= this.#capabilities ?? (await this.#readCapabilities(false));
        return cachedCapabilities;
      },
      digests: async (needsKey) => {
        const plain = this.#setup.ports.digest;
        if (!needsKey) return { plain, keyed: plain };
        await this.#history.readUnlessAbsent();
        const keyed = this.#history.keyedDigest();
        this.#keyFingerprint = keyed("");
        return { plain, keyed };
      },
      onSecrets: (foundSecrets) => {
        if (foundSecrets.every((secret) => this.#secretStrings.has(secret))) return;
        this.#secretStrings = new Set([
          ...[...this.#secretStrings].slice(-SECRETS_MAX),
          ...foundSecrets,
        ]);
        this.#secretValues = new SecretValues(this.#secretStrings, this.#sharedSecrets);
      },
    };
  }

  /**
   * Reads the cluster's version and APIs. An API group whose server is down keeps its last known
   * kinds; otherwise a chart would drop objects, and they would be pruned.
   */
  async #readCapabilities(isFresh: boolean): Promise<Capabilities> {
    const { kubeVersion, apiVersions, unavailableGroups } =
      await this.#setup.ports.cluster.readCapabilities(isFresh);
    const previousCapabilities =
      unavailableGroups.length === 0
        ? undefined
        : (this.#capabilities ?? (await this.#history.read())[0]?.capabilities);
    const retainedApiVersions =
      previousCapabilities?.apiVersions.filter((name) =>
        unavailableGroups.some((group) => name.startsWith(`${group}/`)),
      ) ?? [];
    this.#capabilities = {
      kubeVersion,
      apiVersions:
        retainedApiVersions.length === 0
          ? apiVersions
          : [...new Set([...apiVersions, ...retainedApiVersions])].toSorted(),
    };
    return this.#capabilities;
  }
}

/** The inputs as data, without the cluster's capabilities and the Helm revision. */
export function settingsOf(options: InputOptions): Inputs {
  const { helm, kustomize, commonMetadata, variables, secrets } = options;
  return { helm, kustomize, commonMetadata, variables: valueOf(variables), secrets };
}

function hasSettings({ helm, kustomize, commonMetadata, variables }: InputOptions): boolean {
  return (
    (kustomize ?? commonMetadata ?? valueOf(variables) ?? helm.chart ?? helm.unpinned) !==
      undefined || helm.valuesFiles.length + Object.keys(helm.values).length > 0
  );
}

function valueOf(variables: Parsed<Variables | undefined> | undefined): Variables | undefined {
  return variables?.ok === true ? variables.value : undefined;
}

function isSameRelease(stored: Inputs["release"], release: ReleaseRevision): boolean {
  const fields = ["revision", "key", "outputDigest"] as const;
  return fields.every((field) => stored?.[field] === release[field]);
}

function isSame(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
