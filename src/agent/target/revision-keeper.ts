import { appliedDigestOf } from "../../core/manifests/inputs/render-digest.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { haveSameItems, memoizeScan } from "../../core/model/base/memoize.ts";
import { compareText } from "../../core/model/base/text.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import { hasChanges } from "../../core/report/history/observation.ts";
import { rollbackKeyOf } from "../../core/state/holds/stored-rollback.ts";
import { findEntry, PARTIAL, selectEntriesToKeep } from "../../core/target/stored-revisions.ts";
import { AppliedCommits } from "../revisions/applied-commits.ts";
import type { KeptValueStore } from "../revisions/kept-values.ts";
import { digestRenderInputs } from "../revisions/render-digest.ts";
import type { StoredRevision } from "../revisions/restoration.ts";
import type { RevisionUse } from "../revisions/retention.ts";
import type { RevisionStore } from "../revisions/store.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { EarlierManifests } from "../source/earlier-manifests.ts";
import type { Inputs } from "../source/input-history.ts";
import { type StackInputs, settingsOf } from "../source/inputs.ts";
import type { LoadedRevision } from "../source/revision.ts";
import type { RevisionLoader } from "../source/revision-loader.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "./holds/list.ts";

interface Deps {
  readonly store: RevisionStore<Inputs>;
  readonly state: Pick<InheritingStateStore, "current" | "ancestorHistories" | "read">;
  readonly inputs: Pick<StackInputs, "readUsedCapabilities">;
  readonly loader: Pick<RevisionLoader, "digestContent" | "history">;
  readonly earlierManifests: Pick<EarlierManifests, "takeRendered">;
  readonly keptValues: Pick<KeptValueStore, "text" | "isUnsaved" | "markSaved">;
  readonly holds: Pick<StackHolds, "rollback" | "upgrade">;
}

/** Stores the revision that a stack runs, and says which earlier ones are still needed. */
export class RevisionKeeper {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #findHeld = memoizeScan(findHeldObjects);
  readonly #commits = new AppliedCommits();
  /** What the last plan writes, and what earlier writes that are still on their way do. */
  #writes: RevisionUse["held"] = [];
  /** What the last save depended on. */
  #savedKey: readonly unknown[] = [];
  /** Whether the last save left unused parts behind. */
  #wasUrgent = false;
  #lastStored: { readonly of: LoadedRevision; readonly stored: StoredRevision<Inputs> } | undefined;
  #movedCommits: readonly string[] = [];

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** The commits that were rolled out from another `source.path`, and are still stored. */
  get movedCommits(): readonly string[] {
    return this.#movedCommits;
  }

  get warnings(): RevisionStore<Inputs>["warnings"] {
    return this.#deps.store.warnings;
  }

  /**
   * Call it before the plan's first write, and after its outcome is recorded.
   * @param isUrgent Whether writes are waiting.
   * @throws {ClusterError}
   */
  async keep(revision: LoadedRevision, plan: Plan, isUrgent: boolean): Promise<void> {
    const { keptValues, holds, loader, state, store } = this.#deps;
    const { config } = this.#setup;
    const { revision: recordedCommit, rollouts } = (state.current ?? (await state.read())).content;
    const rollback = holds.rollback.requested;
    const rendered = this.#deps.earlierManifests.takeRendered();
    const { text: values } = keptValues;
    if (recordedCommit !== revision.commit && this.#isIdleRestart(revision, plan)) return;
    const held = [...this.#findHeld(plan.objects), ...this.#trackSlowWrites(plan)];
    this.#commits.update(plan);
    const counts = [held.length, this.#commits.changeCount];
    const rollbackKey = rollback && rollbackKeyOf(rollback);
    const key = [revision, recordedCommit, rollouts, rollbackKey, values, ...counts];
    const isDue = rendered.size > 0 || store.isRetryDue || (this.#wasUrgent && !isUrgent);
    if (haveSameItems(key, this.#savedKey) && !isDue) return;
    const stored = await this.#toStored(revision);
    for (const [earlierCommit, manifests] of rendered) {
      await this.#keepHeld(stored, earlierCommit, manifests, held);
    }
    const { commit, content, inputsId } = stored;
    const targets = selectEntriesToKeep(await store.list(), {
      ...loader.history,
      running: { commit, content, ...(inputsId !== undefined && { inputs: inputsId }) },
      beginsRollout: hasChanges(plan),
      recordedCommit,
      rollback,
      ancestorHistories: config.parent?.sharesCommit === true ? state.ancestorHistories : [],
      targetsMax: config.history.revisions,
    });
    await store.save(stored, {
      appliedAt: (each) => this.#commits.get(each) ?? commit,
      snapshotCommits: () => this.#commits.snapshot(commit),
      held,
      targets: [...targets, ...this.#listDeclaring()],
      keptContent: holds.upgrade.hold?.content,
      values,
      isUrgent,
    });
    keptValues.markSaved(values);
    this.#movedCommits = await this.#listMovedCommits(revision);
    this.#savedKey = key;
    this.#wasUrgent = isUrgent;
  }

  /** The revision whose declarations the children keep, if there is one. */
  #listDeclaring(): RevisionUse["targets"] {
    const held = this.#deps.state.current?.content.heldDeclarations;
    return held ? [{ ...held, inputsId: held.inputs }] : [];
  }

  /** A slow write may still give its object the manifest of a revision that has been replaced. */
  #trackSlowWrites({ active }: Plan): RevisionUse["held"] {
    // Such an object is unreadable until a plan has the write's result.
    const slowKeys = new Set(
      active
        .filter(({ blockers }) => blockers.some(({ reason }) => reason === "Unreadable"))
        .map(({ ref }) => objectKey(ref.id)),
    );
    const slow = this.#writes.filter(({ key }) => slowKeys.has(key));
    const planned = active
      .flatMap(({ step }) => step ?? [])
      .map(({ ref, revision, desired }) => ({
        key: objectKey(ref.id),
        commit: revision,
        digest: appliedDigestOf(desired),
      }));
    this.#writes = [...slow, ...planned];
    return slow;
  }

  /** Stores the manifests that held objects run, if their revision is older than the store or was lost. */
  async #keepHeld(
    running: StoredRevision<Inputs>,
    commit: string,
    rendered: ReadonlyMap<ObjectKey, Manifest>,
    held: RevisionUse["held"],
  ): Promise<void> {
    const { store } = this.#deps;
    const manifests = held
      .filter((each) => each.commit === commit)
      .toSorted((a, b) => compareText(a.key, b.key))
      .flatMap(({ key }) => rendered.get(key) ?? []);
    if (manifests.length === 0) return;
    const desired = { ...running.checkout.desired, revision: commit, manifests };
    const checkout = { desired, message: "", warnings: [], skippedInputs: [], unknownKinds: [] };
    const partial = { commit, checkout, inputsId: PARTIAL, content: "", renderDigest: undefined };
    const targets = await store.list();
    const keptContent = this.#deps.holds.upgrade.hold?.content;
    await store.save(
      { ...running, ...partial },
      { appliedAt: () => commit, held, targets, keptContent, values: this.#deps.keptValues.text },
    );
  }

  /**
   * Whether a restarted child only got a later commit of its parent that changes nothing for it.
   * Storing that commit would cost a write for each child.
   */
  #isIdleRestart({ stored }: LoadedRevision, plan: Plan): boolean {
    const { children = [], toolObjects = [] } = stored?.checkout.declarations ?? {};
    return (
      stored !== undefined &&
      !this.#deps.keptValues.isUnsaved &&
      this.#setup.config.parent?.sharesCommit === true &&
      children.length + toolObjects.length === 0 &&
      stored.content === this.#deps.loader.history.rollouts[0]?.content &&
      plan.active.every(({ step }) => step === undefined)
    );
  }

  async #toStored(revision: LoadedRevision): Promise<StoredRevision<Inputs>> {
    if (this.#lastStored?.of === revision) return this.#lastStored.stored;
    const { commit, checkout, inputs: options, inputsId, location, secrets } = revision;
    const settings = settingsOf(options);
    const release = revision.release && {
      ...revision.release,
      lookups: revision.release.lookups.responses,
    };
    const { inputs, renderDigest, content } = revision.stored ?? {
      inputs: { ...settings, capabilities: await this.#deps.inputs.readUsedCapabilities(options) },
      renderDigest:
        this.#setup.config.history.revisions === 0
          ? undefined
          : await digestRenderInputs(this.#setup, commit, checkout.footprint, settings),
      content: this.#deps.loader.digestContent(checkout.desired),
    };
    const stored = { commit, checkout, inputsId, location, secrets, renderDigest, content };
    this.#lastStored = {
      of: revision,
      stored: { ...stored, downloads: inputs.helm, inputs: { ...inputs, release } },
    };
    return this.#lastStored.stored;
  }

  async #listMovedCommits({ location }: LoadedRevision): Promise<readonly string[]> {
    const { loader, store } = this.#deps;
    const { history } = loader;
    const entries = (await store.list()).filter((each) => each.location.path !== location.path);
    const moved = history.rollouts.filter((each) => findEntry(entries, each, history));
    return [...new Set(moved.map(({ commit }) => commit))];
  }
}

/** The objects that may run another manifest than the revision's. */
function findHeldObjects(objects: Plan["objects"]): RevisionUse["held"] {
  return objects
    .filter((each) => each.isAppliedAsDeclared !== true && each.appliedRevision !== "")
    .map(({ ref, appliedRevision, nextHistory }) => ({
      key: objectKey(ref.id),
      commit: appliedRevision,
      digest: nextHistory.appliedDigest,
    }));
}
