import { isSensitive } from "../../core/manifests/inputs/render-digest.ts";
import { SecretValues, type StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import type { Variables } from "../../core/manifests/inputs/variables/substitution.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import type { Capabilities } from "../../core/manifests/render/rendered-file.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { memoizeScan } from "../../core/model/base/memoize.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import type { DesiredState } from "../../core/plan/model/snapshot.ts";
import type { CheckOutOptions } from "./checkout.ts";
import { InputHistory, type Inputs, type InputsSetup } from "./input-history.ts";
import { VariableSources } from "./variable-sources.ts";

/** The maximum number of secret values that stay masked. The oldest are forgotten first. */
const SECRETS_MAX = 20_000;

/** The inputs of one checkout. */
export type InputOptions = Pick<
  CheckOutOptions,
  "helm" | "capabilities" | "variables" | "digests" | "onSecrets"
>;

interface Active {
  readonly options: InputOptions;
  /** Whether any manifest depends on the inputs. */
  readonly isUsed: boolean;
  /** The digest of a fixed text, which shows whether the key is still the same. */
  readonly keyCheck: string | undefined;
  recorded: "nothing" | "settings" | "all";
}

/** Tracks what the desired state of a stack depends on besides the commit. Async methods throw `ClusterError`. */
export class StackInputs {
  readonly #setup: InputsSetup;
  readonly #sources: VariableSources;
  readonly #history: InputHistory;
  /** The current inputs. The object is replaced whenever an input changes. */
  #current: InputOptions;
  #active: Active | undefined;
  /** The cluster's version and APIs. `undefined` until a renderer needs them. */
  #capabilities: Capabilities | undefined;
  #tip = "";
  #keyCheck: string | undefined;
  #secrets: ReadonlySet<string> = new Set();
  #secretValues: SecretValues;
  readonly #shared: StackSecrets | undefined;
  readonly #digestsOf = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.flatMap(({ digest }) => digest ?? []),
  );

  constructor(setup: InputsSetup, onChange: () => void, shared?: StackSecrets) {
    this.#shared = shared;
    this.#secretValues = new SecretValues([], shared);
    this.#setup = setup;
    this.#sources = new VariableSources(setup.config, setup.ports.cluster, onChange);
    this.#history = new InputHistory(setup);
    this.#current = this.#optionsOf({ helm: setup.config.helm });
  }

  get current(): InputOptions {
    return this.#current;
  }

  /** The inputs that the active revision was rendered with. */
  get applied(): InputOptions {
    return this.#active?.options ?? this.#current;
  }

  /** Whether the active revision was rendered with the current inputs. */
  get areActive(): boolean {
    return this.#active?.options === this.#current;
  }

  get secrets(): SecretValues {
    return this.#secretValues;
  }

  /**
   * The decrypted values and the variables from Secrets. The set is replaced when a value is added.
   */
  get secretTexts(): ReadonlySet<string> {
    return this.#secrets;
  }

  /**
   * Reads the variables and the cluster's capabilities again. @returns whether an input changed.
   */
  async refresh(tip: string): Promise<boolean> {
    const variables = await this.#sources.read();
    const before = this.#capabilities;
    if (before !== undefined) await this.#readCapabilities(tip !== this.#tip);
    this.#tip = tip;
    if (isSame(variables, this.#current.variables) && isSame(before, this.#capabilities)) {
      return false;
    }
    this.#current = {
      ...this.#optionsOf({ helm: this.#setup.config.helm, capabilities: this.#capabilities }),
      variables,
    };
    return true;
  }

  /** The inputs that the stack was applied with before, newest first. */
  async earlier(): Promise<readonly InputOptions[]> {
    return (await this.#history.read()).map((inputs) => this.#optionsOf(inputs));
  }

  /** The inputs of the last good revision, for use while the tip cannot be rendered. */
  async lastGood(): Promise<InputOptions> {
    if (this.#active !== undefined) return this.#active.options;
    const { substitute, helm } = this.#setup.config;
    const hasInputs =
      substitute !== undefined ||
      this.#capabilities !== undefined ||
      helm.valuesFiles.length + Object.keys(helm.values).length > 0;
    return (hasInputs ? (await this.earlier())[0] : undefined) ?? this.#current;
  }

  activate({ manifests }: DesiredState, options: InputOptions): void {
    const digests = this.#digestsOf(manifests);
    const keyCheck = digests.some((digest) => isSensitive(digest)) ? this.#keyCheck : undefined;
    this.#active = { options, isUsed: digests.length > 0, keyCheck, recorded: "nothing" };
  }

  /** Forgets the active inputs, because another process may have applied different ones. */
  deactivate(): void {
    this.#active = undefined;
  }

  /** Stores the active inputs before a pass writes. A change of the cluster's APIs that changes no object is not stored. */
  async record(hasWrites: boolean): Promise<void> {
    const active = this.#active;
    const wanted = hasWrites ? "all" : "settings";
    if (active?.isUsed !== true || [wanted, "all"].includes(active.recorded)) {
      return;
    }
    await this.#checkKey(active);
    const { helm, variables, capabilities } = active.options;
    const [newest] = await this.#history.read();
    const used = this.#capabilities === undefined ? newest?.capabilities : await capabilities();
    try {
      await this.#history.add({
        helm,
        variables: valueOf(variables),
        capabilities: hasWrites ? used : (newest?.capabilities ?? used),
      });
    } catch (error) {
      const isOptional =
        error instanceof ClusterError &&
        error.code === "forbidden" &&
        active.keyCheck === undefined;
      if (!isOptional) throw error;
      this.#setup.ports.log.warn(`cannot store the stack's inputs: ${error.message}`, {
        stack: this.#setup.config.name,
        code: error.code,
      });
    }
    active.recorded = wanted;
  }

  close(): void {
    this.#sources.close();
  }

  /** A secret derived from the stack's digest key, if the active revision uses that key. */
  get keySecret(): string | undefined {
    return this.#active?.keyCheck;
  }

  async #checkKey({ keyCheck }: Active): Promise<void> {
    if (keyCheck === undefined || (await this.#history.keyedDigest())("") === keyCheck) return;
    this.deactivate();
    throw new ClusterError(
      "conflict",
      "another process stored the stack's digest key; rendering again",
    );
  }

  #optionsOf({ helm, variables, capabilities }: Inputs): InputOptions {
    let known = capabilities;
    return {
      helm,
      variables: { ok: true, value: variables },
      capabilities: async () => {
        known ??= this.#capabilities ?? (await this.#readCapabilities(false));
        return known;
      },
      digests: async (needsKey) => {
        const plain = this.#setup.ports.digest;
        if (!needsKey) return { plain, keyed: plain };
        const keyed = await this.#history.keyedDigest();
        this.#keyCheck = keyed("");
        return { plain, keyed };
      },
      onSecrets: (secrets) => {
        if (secrets.every((secret) => this.#secrets.has(secret))) return;
        this.#secrets = new Set([...[...this.#secrets].slice(-SECRETS_MAX), ...secrets]);
        this.#secretValues = new SecretValues(this.#secrets, this.#shared);
      },
    };
  }

  /**
   * Reads the cluster's version and APIs. An API group whose server is down keeps its last known
   * kinds; otherwise a chart would drop objects, and they would be pruned.
   */
  async #readCapabilities(isFresh: boolean): Promise<Capabilities> {
    const {
      kubeVersion,
      apiVersions,
      unavailableGroups: silentGroups,
    } = await this.#setup.ports.cluster.readCapabilities(isFresh);
    const before =
      silentGroups.length === 0
        ? undefined
        : (this.#capabilities ?? (await this.#history.read())[0]?.capabilities);
    const kept =
      before?.apiVersions.filter((name) =>
        silentGroups.some((group) => name.startsWith(`${group}/`)),
      ) ?? [];
    this.#capabilities = {
      kubeVersion,
      apiVersions:
        kept.length === 0 ? apiVersions : [...new Set([...apiVersions, ...kept])].toSorted(),
    };
    return this.#capabilities;
  }
}

function valueOf(variables: Parsed<Variables | undefined> | undefined): Variables | undefined {
  return variables?.ok === true ? variables.value : undefined;
}

function isSame(one: unknown, other: unknown): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}
