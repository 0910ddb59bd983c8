import { dequal } from "dequal";
import { createContentDigest } from "../../core/changes/content.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { type Manifest, withoutSideHooks } from "../../core/manifests/manifest.ts";
import { type ResolvedInput, unpinnedKeyOf } from "../../core/manifests/render/unpinned.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { describeValidationError } from "../../core/model/base/problem.ts";
import { withEditedValues } from "../../core/plan/desired/live-release.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import type { CommitWithInputs } from "../../core/state/status/rollout-record.ts";
import type { PinForChildren } from "../../core/target/facts.ts";
import { findRolloutBefore } from "../../core/target/inheritance.ts";
import {
  findEntry,
  findRecordedEntry,
  type RolloutHistory,
} from "../../core/target/stored-revisions.ts";
import type { StoredRevision } from "../revisions/restoration.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { Checkout } from "./checkout.ts";
import { findFallbackInputs, mayRunLastGood } from "./fallback.ts";
import type { Inputs } from "./input-history.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import type { ReleaseRenderer } from "./release-renderer.ts";
import { type LoadedRevision, type LoadResult, locationOf } from "./revision.ts";
import type { Restored, RevisionRestorer } from "./revision-restorer.ts";

interface Deps {
  readonly state: Pick<StateStore, "read" | "rollouts">;
  readonly inputs: StackInputs;
  readonly renderer: ReleaseRenderer;
  readonly restorer: RevisionRestorer;
  readonly parentPin: () => PinForChildren | undefined;
}

/**
 * Loads a stack's revisions from the store, and renders those that it lacks. Async methods throw
 * `ClusterError` and `SourceError`.
 */
export class RevisionLoader {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #digestWithoutTests: (manifests: readonly Manifest[]) => string | undefined;
  /** Once this process has rendered the tip, its cache of files is cheaper than the store. */
  hasRenderedTip = false;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
    this.#digestWithoutTests = memoize((manifests: readonly Manifest[]) => {
      const others = withoutSideHooks(manifests);
      return others === manifests ? undefined : createContentDigest(setup.ports.digest)(others);
    });
  }

  get history(): RolloutHistory {
    const comparesContent = !declaresChildren(this.#setup.config);
    return { rollouts: this.#deps.state.rollouts, comparesContent };
  }

  /** The `content` of a rollout without manifests, such as that of a removed child. */
  get emptyContent(): string {
    return this.#setup.digestManifests([]);
  }

  /** The digest that a rollout's record stores as `content`. */
  digestContent({ manifests }: DesiredState): string {
    // A rollout that was recorded without its tests keeps its content.
    const untested = this.#digestWithoutTests(manifests);
    const isRecorded = untested !== undefined && untested === this.#deps.state.rollouts[0]?.content;
    return isRecorded ? untested : this.#setup.digestManifests(manifests);
  }

  /**
   * The tip. It is not rendered if a stored revision was rendered from the same files and inputs.
   * @param newest Saves reading the store again, if it came from there.
   */
  async loadTip(
    commit: string,
    inputs: InputOptions,
    newest: LoadedRevision | undefined,
  ): Promise<LoadResult> {
    const { rollback, rolledBackAt, history } = this.#deps.parentPin() ?? {};
    const isRollback = rolledBackAt !== undefined;
    // A force-push may have removed the commit that the parent was rolled back to.
    const followsParent = history !== undefined && this.#setup.config.parent?.sharesCommit === true;
    const isRecheck = newest?.commit === commit && newest.inputs === inputs;
    const rollout = followsParent ? findRolloutBefore(history, this.history.rollouts) : undefined;
    const findSubstitute = async (): Promise<LoadedRevision | undefined> => {
      const restored = rollout && (await this.#restore(rollout, { commit, isRollback }));
      return restored && { ...restored.revision, inputs, isSubstitute: true };
    };
    // The commit's files may never have been approved.
    const value = rollback && this.#setup.config.apply.manual && (await findSubstitute());
    if (value) return { ok: true, value };
    const options = { isRollback, known: newest?.stored };
    return orElse(this.#reuseOrRender(isRecheck, commit, inputs, options), findSubstitute);
  }

  /**
   * The revision that the cluster records, for use while the tip cannot be.
   * @param tip A commit that has just failed with the current inputs.
   */
  async loadLastGood(tip: string): Promise<LoadResult | undefined> {
    const { inputs, restorer, state } = this.#deps;
    const { content } = await state.read();
    if (!mayRunLastGood(this.#setup.config, content)) return undefined;
    const entry = await this.findLastGood();
    const restored = entry && (await restorer.restore(entry, { isRollback: false }));
    if (restored?.isOutdated === false) return { ok: true, value: restored.revision };
    const options = await findFallbackInputs(this.#setup.config, content, { inputs, tip });
    return orElse(options && this.render(content.revision, options, "applied"), async () => {
      // No change has been written since the newest rollout, so its revision is what runs.
      const [rollout] = this.history.rollouts;
      return (restored ?? (rollout && (await this.#restore(rollout, { isRollback: false }))))
        ?.revision;
    });
  }

  /** Whether the revision that the cluster records is stored. */
  async hasLastGood(): Promise<boolean> {
    return (await this.findLastGood()) !== undefined;
  }

  /** An earlier revision. As with `helm rollback`, a rollback gives the release a new Helm revision. */
  async load(at: CommitWithInputs, isRollback: boolean): Promise<LoadedRevision> {
    const { parent } = this.#setup.config;
    if (parent?.invalid?.isParentUnread) {
      const message = `its parent, stack ${parent.name}, has not read its declaration`;
      throw new SourceError("held-by-parent", message);
    }
    const restored = await this.#restore(at, { commit: at.commit, isRollback });
    if (restored?.isOutdated === false) return restored.revision;
    const result = await orElse(
      this.#renderEarlier(at, isRollback),
      async () => restored?.revision,
    );
    if (result.ok) return result.value;
    const detail = result.problems.slice(0, 1).map((each) => describeValidationError(each));
    throw new SourceError("not-found", `it is no longer valid: ${detail.join("")}`);
  }

  /**
   * The revision with the values that a user has edited and that its chart preserves with `lookup`.
   * `undefined` if that changes nothing.
   */
  async withLiveEdits(
    revision: LoadedRevision,
    snapshot: Snapshot,
  ): Promise<LoadedRevision | undefined> {
    const { renderer } = this.#deps;
    const { checkout, inputs, release, stored } = revision;
    const lookups = release && renderer.findLiveEdits(release, snapshot);
    if (release === undefined || lookups === undefined) return undefined;
    const edited = { ...release, lookups };
    const rendered = this.#canRender(revision)
      ? await renderer.renderEdits(edited, revision.commit, inputs).catch((error: unknown) => {
          if (!(error instanceof SourceError)) throw error;
          if (stored === undefined) throw new ClusterError("unreachable", error.message);
          return "failed" as const;
        })
      : "failed";
    if (typeof rendered === "object") {
      const parts = { checkout: { ...checkout, ...rendered.checkout }, release: rendered.release };
      return { ...revision, ...parts, stored: undefined };
    }
    if (rendered === "unchanged" || stored === undefined) return undefined;
    const before = release.lookups.responses;
    const manifests = withEditedValues(checkout.desired.manifests, before, lookups.responses);
    return {
      ...revision,
      checkout: { ...checkout, desired: { ...checkout.desired, manifests } },
      release: edited,
      stored: { ...stored, renderDigest: undefined },
    };
  }

  /** Whether a kind is served now whose scope the render had to guess. It must then be repeated. */
  async hasGuessedScopes(revision: LoadedRevision): Promise<boolean> {
    const kinds = await this.#deps.restorer.findServedKinds(revision.checkout);
    return kinds.length > 0 && this.#canRender(revision);
  }

  /** Whether the stack still has the namespace and path that the revision was rendered with. */
  #canRender({ location }: LoadedRevision): boolean {
    return dequal(location, locationOf(this.#setup.config));
  }

  /** A stored checkout to compare a new one with. A chart has none: its output depends on the Helm revision. */
  async readToCompare(at: CommitWithInputs): Promise<Checkout | undefined> {
    const stored = await this.readStored(at);
    return stored?.inputs.release ? undefined : stored?.checkout;
  }

  async readStored(at: CommitWithInputs): Promise<StoredRevision<Inputs> | undefined> {
    const { restorer } = this.#deps;
    const entries = await restorer.list();
    // A revision has no id of inputs if it depends on none.
    const entry =
      findEntry(entries, at, this.history) ??
      findEntry(entries, { commit: at.commit }, this.history);
    return entry && restorer.read(entry);
  }

  /** The declarations of an earlier revision. `undefined` while it can be neither restored nor rendered. */
  async readDeclarations(at: CommitWithInputs): Promise<Checkout["declarations"]> {
    const { inputs, renderer, restorer } = this.#deps;
    const entry = findEntry(await restorer.list(), at, this.history);
    const stored = entry && (await restorer.read(entry));
    if (stored !== undefined) return stored.checkout.declarations;
    const options = await inputs.find(at.inputs);
    const render = options && renderer.checkOutToCompare(at.commit, options);
    const result = await render?.catch(tolerate(SourceError));
    return result?.ok === true ? result.value.declarations : undefined;
  }

  /**
   * @param lookups Whether Helm's `lookup` reads the cluster again, or repeats what was applied. A
   * `recheck` reads it for an unchanged commit, and lets the builds of changed stacks go first.
   */
  async render(
    commit: string,
    given: InputOptions,
    lookups: "fresh" | "recheck" | "applied",
  ): Promise<LoadResult> {
    const { config, ports } = this.#setup;
    const { renderer } = this.#deps;
    const secrets = new Set<string>();
    function onSecrets(found: readonly string[]): void {
      for (const each of found) secrets.add(each);
      given.onSecrets?.(found);
    }
    const unpinned = new Map<string, ResolvedInput>();
    function onUnpinned(input: ResolvedInput): void {
      unpinned.set(unpinnedKeyOf(input), input);
    }
    const options = { ...given, onSecrets, onUnpinned, isDeferrable: lookups === "recheck" };
    const { result, release } = await (lookups === "applied"
      ? renderer.checkOutApplied(commit, options)
      : renderer.checkOutTip(commit, options));
    if (!result.ok) return result;
    const inputs = withUnpinned(given, unpinned);
    // A removed child is at its parent's commit, which its own repository may not have.
    const message = config.parent?.isRemoved ? "" : (await ports.source.readCommit(commit)).message;
    const inputsId = await this.#deps.inputs.idIfUsedBy(inputs, result.value);
    const checkout = { ...result.value, message };
    const origin = { commit, location: locationOf(config), inputs, inputsId };
    return { ok: true, value: { ...origin, checkout, release, secrets: [...secrets] } };
  }

  async #reuseOrRender(
    isRecheck: boolean,
    ...[commit, inputs, options]: Parameters<RevisionRestorer["findUnchanged"]>
  ): Promise<LoadResult> {
    if (!this.hasRenderedTip || options.isRollback) {
      const value = await this.#deps.restorer
        .findUnchanged(commit, inputs, options)
        .catch((error: unknown) => {
          // A render may not need the API server, and the pass reports its errors.
          if (!(error instanceof ClusterError)) throw error;
          return undefined;
        });
      if (value !== undefined) return { ok: true, value };
    }
    this.hasRenderedTip = true;
    return this.render(commit, inputs, isRecheck ? "recheck" : "fresh");
  }

  /** The stored revision that the cluster records. */
  async findLastGood(): Promise<RevisionEntry | undefined> {
    const { content } = await this.#deps.state.read();
    if (!mayRunLastGood(this.#setup.config, content)) return undefined;
    return findRecordedEntry(await this.#deps.restorer.list(), content.revision, this.history);
  }

  async #renderEarlier(at: CommitWithInputs, isRollback: boolean): Promise<LoadResult> {
    const rollout = this.history.rollouts.find(
      (each) => each.commit === at.commit && each.inputs === at.inputs,
    );
    const { path } = locationOf(this.#setup.config);
    // The files in the present folder of that commit may never have been applied.
    if (isRollback && (rollout?.location?.path ?? path) !== path) {
      throw new SourceError("not-found", "it had another source.path, and is no longer stored");
    }
    const inputs = await this.#deps.inputs.find(at.inputs);
    if (inputs === undefined) {
      const message = "the settings and variables of that rollout are no longer stored";
      throw new SourceError("not-found", message);
    }
    return this.render(at.commit, inputs, isRollback ? "fresh" : "applied");
  }

  async #restore(
    at: CommitWithInputs,
    options: { readonly commit?: string; readonly isRollback: boolean },
  ): Promise<Restored | undefined> {
    const { restorer } = this.#deps;
    const entry = findEntry(await restorer.list(), at, this.history);
    return entry && restorer.restore(entry, options);
  }
}

/** The inputs with exactly the unpinned ones that a render used. It is the same object if they had those. */
function withUnpinned(
  inputs: InputOptions,
  used: ReadonlyMap<string, ResolvedInput>,
): InputOptions {
  const sorted = [...used.keys()].toSorted().flatMap((key) => used.get(key) ?? []);
  if (dequal(sorted, inputs.helm.unpinned ?? [])) return inputs;
  return { ...inputs, helm: { ...inputs.helm, unpinned: used.size > 0 ? sorted : undefined } };
}

/** The result of a render or, if it fails, the stored revision. Without one, the failure stands. */
async function orElse<Result extends LoadResult | undefined>(
  render: Promise<Result> | Result,
  restore: () => Promise<LoadedRevision | undefined>,
): Promise<Result | LoadResult> {
  const [rendered] = await Promise.allSettled([render]);
  const hasFailed =
    rendered.status === "fulfilled" ? !rendered.value?.ok : rendered.reason instanceof SourceError;
  const value = hasFailed ? await restore() : undefined;
  return value === undefined ? render : { ok: true, value };
}
