import { hasDigestVersion } from "../../core/manifests/inputs/render-digest.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { SourceError, UnfetchedFileError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { EarlierManifest } from "../../core/plan/model/snapshot.ts";
import { explainLostCommit } from "../../core/report/messages/errors.ts";
import type { RevisionStore } from "../revisions/store.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";

interface Deps {
  readonly store: Pick<RevisionStore<unknown>, "findManifests" | "readSecrets">;
  readonly inputs: Pick<StackInputs, "activeOptions" | "find" | "readHistory">;
  readonly state: Pick<StateStore, "rollouts">;
  readonly readManifests: (commit: string, inputs: InputOptions) => Promise<readonly Manifest[]>;
}

/** The digest that each object's manifest must have; `undefined` accepts any. */
type WantedDigests = ReadonlyMap<ObjectKey, string | undefined>;

/** Finds the manifests that objects were applied with: in the stored revisions, or else in Git. */
export class EarlierManifests {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  /** The manifests that had to be rendered, by commit. */
  #rendered = new Map<string, Map<ObjectKey, Manifest>>();

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /**
   * @param commit Untrusted, because it comes from an annotation.
   * @param beforeRender Called only if Git is needed.
   * @returns a result for each wanted object. @throws {ClusterError}
   */
  async read(
    commit: string,
    wanted: WantedDigests,
    beforeRender?: () => Promise<unknown>,
  ): Promise<ReadonlyMap<ObjectKey, EarlierManifest>> {
    const stored = await this.#deps.store.findManifests(commit, wanted);
    // No manifest says which withheld values it has, and the file may have other ones by now.
    const mayHaveWithheld = stored.size > 0 && this.#setup.config.withheldTexts !== undefined;
    const withheld = mayHaveWithheld ? await this.#deps.store.readSecrets() : [];
    this.#deps.inputs.activeOptions.onSecrets?.([
      ...withheld,
      ...[...stored.values()].flatMap(secretsOf),
    ]);
    const missing = new Map([...wanted].filter(([key]) => !stored.has(key)));
    if (missing.size === 0) return stored;
    await beforeRender?.();
    const rendered = await render(commit, missing, { ...this.#deps, setup: this.#setup });
    const results = new Map<ObjectKey, EarlierManifest>(stored);
    for (const key of missing.keys()) {
      results.set(key, typeof rendered === "string" ? rendered : (rendered.get(key) ?? "lost"));
    }
    if (typeof rendered !== "string") {
      this.#rendered.set(commit, new Map([...(this.#rendered.get(commit) ?? []), ...rendered]));
    }
    return results;
  }

  /** Whether a stored revision has one of the objects at this commit. @throws {ClusterError} */
  async isAnyStored(commit: string, keys: readonly ObjectKey[]): Promise<boolean> {
    const wanted = new Map(keys.map((key) => [key, undefined]));
    return (await this.#deps.store.findManifests(commit, wanted)).size > 0;
  }

  /** The manifests that the store lacked since the last call, by commit. */
  takeRendered(): ReadonlyMap<string, ReadonlyMap<ObjectKey, Manifest>> {
    const rendered = this.#rendered;
    this.#rendered = new Map();
    return rendered;
  }
}

/** The secret values that a render of the manifest would have reported for masking. */
function secretsOf({ rendering }: Manifest): readonly string[] {
  const { decrypted, secretFields = [] } = rendering ?? {};
  return [...(decrypted?.secrets ?? []), ...secretFields.flatMap(({ secrets }) => secrets)];
}

/**
 * Renders a commit with the active inputs (such as Helm values and variables), then with earlier
 * ones, until each object has the wanted digest. An object without a match is left out.
 * @returns `lost` if the commit is invalid, missing or unverified, or cannot be rendered;
 * `unreachable` if the Git server or the work folder is temporarily unavailable.
 */
async function render(
  commit: string,
  wantedDigests: WantedDigests,
  { setup, ...deps }: Deps & { readonly setup: StackSetup },
): Promise<ReadonlyMap<ObjectKey, Manifest> | "lost" | "unreachable"> {
  if (!isValidRevisionId(setup.config.source, commit)) return "lost";
  const foundManifests = new Map<ObjectKey, Manifest>();
  async function renderUntilFound(
    candidates: readonly InputOptions[],
    predatesVersion = false,
  ): Promise<void> {
    for (const inputs of candidates) {
      if (foundManifests.size === wantedDigests.size) return;
      const manifests = await deps.readManifests(commit, inputs);
      for (const [key, digest] of wantedDigests) {
        const manifest = foundManifests.has(key)
          ? undefined
          : manifests[indexOfKey(manifests, key)];
        if (manifest && isWanted(manifest, digest, predatesVersion)) {
          foundManifests.set(key, manifest);
        }
      }
    }
  }
  let hasReadTree = false;
  try {
    await setup.ports.source.readTree(commit);
    hasReadTree = true;
    const rollout = deps.state.rollouts.find((each) => each.commit === commit);
    const applied = rollout?.inputs && (await deps.inputs.find(rollout.inputs));
    await renderUntilFound(applied ? [applied] : [], true);
    await renderUntilFound([deps.inputs.activeOptions]);
    const mayNeedEarlierInputs =
      setup.config.substitute !== undefined ||
      [...wantedDigests.values()].some((digest) => digest !== undefined);
    if (!mayNeedEarlierInputs || foundManifests.size === wantedDigests.size) return foundManifests;
    await renderUntilFound(await deps.inputs.readHistory());
    return foundManifests;
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    if (!hasReadTree && (await lacksStackPath(setup, commit, error))) return "lost";
    const result = isTemporaryFailure(error, hasReadTree) ? "unreachable" : "lost";
    const cause = hasReadTree
      ? `cannot render the previously applied commit ${shortCommit(commit)}: ${error.message}`
      : explainLostCommit(commit, result);
    const message =
      error.code === "unverified-commit"
        ? `ignoring the revision annotation of live objects: ${error.message}`
        : cause;
    setup.ports.log.warn(message, {
      stack: setup.config.name,
      code: error.code,
    });
    return result;
  }
}

/**
 * A digest of patterns from before their version cannot be computed any more. A manifest that is accepted
 * for one only shows the patterns that were applied: the planner reverts nothing to it.
 */
function isWanted(
  { digest = "" }: Manifest,
  wanted: string | undefined,
  predatesVersion: boolean,
): boolean {
  if (wanted === undefined || wanted === digest) return true;
  return predatesVersion && hasDigestVersion(digest) && !hasDigestVersion(wanted);
}

/**
 * Whether the work folder cannot be written, as when the disk is full, or the Git server cannot be
 * reached. The planner blocks the affected objects until such a failure ends. Other render failures
 * do not count, because they may never end: a registry that only the earlier commit uses may be
 * gone permanently.
 */
function isTemporaryFailure(error: SourceError, hasReadTree: boolean): boolean {
  const { code, retry } = error;
  if (error instanceof UnfetchedFileError) return true;
  return code === "no-work-folder" || (retry === "after-wait" && !hasReadTree);
}

/** The revision of an OCI artifact is a SHA-256 digest, and that of a Git source is a commit id. */
function isValidRevisionId({ artifact }: StackSetup["config"]["source"], id: string): boolean {
  return (artifact === undefined ? /^[0-9a-f]{40}$/ : /^[0-9a-f]{64}$/).test(id);
}

/**
 * Whether the commit exists but lacks the stack's folder. That is normal after the folder has
 * moved, and needs no warning.
 */
async function lacksStackPath(
  { ports }: StackSetup,
  commit: string,
  { code }: SourceError,
): Promise<boolean> {
  if (code !== "not-found") return false;
  const [commitRead] = await Promise.allSettled([ports.source.readCommit(commit)]);
  return commitRead.status === "fulfilled";
}
