import { lacksPatterns } from "../../core/manifests/inputs/render-digest.ts";
import { seesSameCapabilities } from "../../core/manifests/render/api-use.ts";
import type { Checkout } from "../../core/revisions/checkout.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import { digestRenderInputs } from "../revisions/render-digest.ts";
import type { RestoreOptions, StoredRevision } from "../revisions/restoration.ts";
import type { RevisionStore } from "../revisions/store.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Inputs } from "./input-history.ts";
import { type InputOptions, type StackInputs, settingsOf } from "./inputs.ts";
import type { ReleaseRenderer } from "./release-renderer.ts";
import type { LoadedRevision } from "./revision.ts";

interface Deps {
  readonly store: Pick<RevisionStore<Inputs>, "list" | "load">;
  readonly inputs: Pick<StackInputs, "current" | "idIfUsedBy" | "restore">;
  readonly renderer: Pick<ReleaseRenderer, "reopen">;
  readonly options: () => RestoreOptions;
}

export interface Restored {
  readonly revision: LoadedRevision;
  /** Whether the cluster has changed what a render would give. The revision is then the second choice. */
  readonly isOutdated: boolean;
}

/**
 * Checks stored revisions against the cluster, and turns them into ones that can be activated. Methods
 * throw `ClusterError` and `SourceError`.
 */
export class RevisionRestorer {
  readonly #setup: StackSetup;
  readonly #deps: Deps;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** Newest first. A removed child has none, because its objects must not come back. */
  async list(): Promise<readonly RevisionEntry[]> {
    return this.#setup.config.parent?.isRemoved === true ? [] : this.#deps.store.list();
  }

  async read(entry: RevisionEntry): Promise<StoredRevision<Inputs> | undefined> {
    const { inputs, options, store } = this.#deps;
    return store.load(entry, { ...options(), ...inputs.current });
  }

  /** @param options.commit The commit that the revision stands for, if it is not the entry's. */
  async restore(
    entry: RevisionEntry,
    {
      commit = entry.commit,
      isRollback,
    }: { readonly commit?: string; readonly isRollback: boolean },
  ): Promise<Restored | undefined> {
    const stored = await this.read(entry);
    if (stored === undefined) return undefined;
    const inputs = this.#deps.inputs.restore(stored.inputs);
    const revision = atCommit(stored, commit, "");
    return this.#check(revision, inputs, isRollback ? "rollback" : "applied");
  }

  /**
   * The stored revision that a render of this commit and these inputs would repeat. Outside a
   * rollback, only the newest counts.
   * @param options.known A revision that was read before.
   */
  async findUnchanged(
    commit: string,
    inputs: InputOptions,
    options: { readonly isRollback: boolean; readonly known: StoredRevision<Inputs> | undefined },
  ): Promise<LoadedRevision | undefined> {
    const { isRollback, known } = options;
    for (const entry of (await this.list()).slice(0, isRollback ? undefined : 1)) {
      const digest = await digestRenderInputs(
        this.#setup,
        commit,
        entry.footprint,
        settingsOf(inputs),
      );
      if (digest === undefined || digest !== entry.renderDigest) continue;
      const stored = known?.renderDigest === digest ? known : await this.read(entry);
      if (stored === undefined) return undefined;
      const { capabilities } = stored.inputs;
      const { apiUses } = stored.checkout;
      if (
        capabilities &&
        !seesSameCapabilities(apiUses, capabilities, await inputs.capabilities())
      ) {
        return undefined;
      }
      const { message } = await this.#setup.ports.source.readCommit(commit);
      const inputsId = await this.#deps.inputs.idIfUsedBy(inputs, stored.checkout);
      const revision = { ...atCommit(stored, commit, message), inputsId };
      const restored = await this.#check(revision, inputs, isRollback ? "rollback" : "tip");
      return restored?.isOutdated === false ? restored.revision : undefined;
    }
    return undefined;
  }

  /** The kinds that were unknown when a checkout was rendered, and are served now. */
  async findServedKinds({ unknownKinds }: Checkout): Promise<readonly { isNamespaced: boolean }[]> {
    const { cluster } = this.#setup.ports;
    const kinds = await Promise.all(unknownKinds.map(async (each) => cluster.findKind(each)));
    return kinds.filter((each) => each !== undefined);
  }

  async #check(
    stored: StoredRevision<Inputs>,
    inputs: InputOptions,
    purpose: "tip" | "applied" | "rollback",
  ): Promise<Restored | undefined> {
    const { commit, checkout, inputsId, location, secrets } = stored;
    const kinds = await this.findServedKinds(checkout);
    // The render assumed that these kinds are namespaced.
    if (kinds.some((each) => !each.isNamespaced)) return undefined;
    const { release } = stored.inputs;
    const reopened = release
      ? await this.#deps.renderer.reopen(release, inputs, purpose)
      : { release: undefined, isOutdated: false };
    const revision = { commit, checkout, inputs, inputsId, location, secrets, stored };
    return {
      revision: { ...revision, release: reopened.release },
      isOutdated:
        reopened.isOutdated || kinds.length > 0 || checkout.desired.manifests.some(lacksPatterns),
    };
  }
}

function atCommit(
  stored: StoredRevision<Inputs>,
  commit: string,
  message: string,
): StoredRevision<Inputs> {
  if (commit === stored.commit) return stored;
  const desired = { ...stored.checkout.desired, revision: commit };
  return { ...stored, commit, checkout: { ...stored.checkout, desired, message } };
}
