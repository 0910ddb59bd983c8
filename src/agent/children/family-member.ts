import { prunesByItself } from "../../core/children/settings/holds.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import { environmentKeyOf, isForeignEnvironment } from "../../core/config/environments/settings.ts";
import type { StackSet } from "../../core/config/stack-set.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import { memoizeScan } from "../../core/model/base/memoize.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { JobResult } from "../../core/model/object/job-result.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { isPlainJob } from "../../core/plan/desired/job-result.ts";
import type { FamilyPrunes } from "../../core/plan/model/family.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { parseHookState } from "../../core/rollout/hooks/state.ts";
import {
  confirmsPrune,
  PRUNE_TRAILER,
  readStoredState,
  type StoredState,
} from "../../core/state/objects/state-config-map.ts";
import { parseDataRecord } from "../../core/state/records/stored-data.ts";
import { findUnconfirmedCommit } from "../../core/state/status/actions.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { RecentCommit } from "../changes/commit-walker.ts";
import { DeleteHooks } from "./delete-hooks.ts";
import { findUnconfirmedRename } from "./folder-renames.ts";
import type { PruneTotals } from "./prune-totals.ts";
import { continueRemoval, type FamilyStack } from "./removal.ts";
import type { RunningStack } from "./running-stack.ts";

interface Deps extends FamilyStack {
  readonly totals: PruneTotals;
}

/** What a stack's pass needs to know about the rest of its family. */
export class FamilyMember {
  /** Stands in for the running family in a preview. */
  previewedPrunes: FamilyPrunes | undefined;
  readonly deleteHooks: DeleteHooks;
  readonly #deps: Deps;
  readonly #findJobs = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(isPlainJob),
  );
  /** The commit at which the restored status asked for a confirmation. No trailer up to it gave one. */
  #unconfirmedAt: string | undefined;
  /** What the commits since the stack's last change confirm, and the revision for which they were read. */
  #earlier:
    | {
        readonly desired: DesiredState;
        readonly isConfirmed: boolean;
        readonly messages: readonly string[];
      }
    | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.deleteHooks = new DeleteHooks({
      ...deps,
      hasEarlierTrailer: (key) => this.#hasEarlierTrailer(key),
    });
    this.previewedPrunes = deps.setup.previewedPrunes;
  }

  /**
   * The prunes of the rest of the family, which count toward a shared prune limit. Outside a
   * preview, `undefined` unless the stack has a family and either has orphans or is being removed.
   */
  familyPrunes(hasOrphans: boolean): FamilyPrunes | undefined {
    const { previewedPrunes } = this;
    const { config } = this.#deps.setup;
    const movedFrom = this.#movedFrom;
    if (previewedPrunes !== undefined) return { ...previewedPrunes, movedFrom };
    const mayPrune = hasOrphans || config.parent?.isRemoved === true;
    if (!mayPrune || !this.#hasFamily) return undefined;
    return { ...this.#deps.totals.familyPrunesOf(config), movedFrom };
  }

  /** The commit whose prunes are confirmed for the stack, or `""`. */
  async findConfirmedCommit(
    revision: string,
    own: { readonly hasOwnTrailer: boolean; readonly readOwnCommand: () => Promise<string> },
  ): Promise<string> {
    const { lookup, setup } = this.#deps;
    const isConfirmed = own.hasOwnTrailer || this.#isPruneConfirmed(revision);
    const commit = isConfirmed ? revision : await own.readOwnCommand();
    return findUnconfirmedRename(setup.config, lookup) === commit ? "" : commit;
  }

  #isPruneConfirmed(revision: string): boolean {
    const { setup, totals } = this.#deps;
    if (this.#currentEarlier?.isConfirmed === true) return true;
    return setup.config.parent !== undefined && totals.isConfirmed(setup.config, revision);
  }

  describeData({ volumes }: StoredState): Pick<Snapshot, "data" | "otherData"> {
    if (environmentKeyOf(this.#deps.setup.config) !== "") return { data: undefined };
    const data = { record: parseDataRecord(volumes), confirmations: this.#listConfirmations() };
    return { data, otherData: "unread" };
  }

  /** An id for each confirmation that stands at the stack or an ancestor, as a command or a trailer. */
  #listConfirmations(): readonly string[] {
    const { lookup, setup, stack } = this.#deps;
    const { lineage = [] } = setup.config.parent ?? {};
    const { active, target } = stack.source;
    const commands = [stack, ...lineage.flatMap((name) => lookup.running(name) ?? [])].flatMap(
      ({ state }) => {
        const { confirmedAt = "", confirmedPrune = "" } = state.current?.content ?? {};
        return confirmedPrune === "" ? [] : `${shortCommit(confirmedPrune)} ${confirmedAt}`;
      },
    );
    if (active === undefined || target.isRollback) return commands;
    const names = [...lineage, setup.config.name];
    const hasTrailer = names.some((name) => confirmsPrune(active.message, name));
    return hasTrailer ? [...commands, shortCommit(active.desired.revision)] : commands;
  }

  restore(status: StackStatus | undefined): void {
    this.#unconfirmedAt = status && findUnconfirmedCommit(status);
  }

  /**
   * Looks for a confirmation at an earlier commit, if the plan may need one.
   * @returns whether the plan is outdated. @throws {ClusterError}
   */
  async readEarlierConfirmations({ active, orphans, revision }: Plan): Promise<boolean> {
    const { lookup, setup, stack } = this.#deps;
    const { desired, target } = stack.source;
    const { name, parent } = setup.config;
    const mayAwaitHooks =
      parent?.isRemoved === true && orphans.some(({ action }) => action !== "prune");
    const isNeeded =
      mayAwaitHooks || findUnconfirmedCommit({ objects: active, orphans }) !== undefined;
    if (!isNeeded || target.isRollback || desired?.revision !== revision) return false;
    const names = [...(parent?.lineage ?? []), name];
    const commands = names.flatMap((each) => {
      const { source, state } = lookup.running(each) ?? {};
      const { confirmedPrune, earlierConfirmedPrune } = state?.current?.content ?? {};
      // A branch that is reset to a confirmed commit needs a new confirmation.
      return [confirmedPrune, earlierConfirmedPrune === source?.tip ? "" : earlierConfirmedPrune];
    });
    const found = (await this.#listConfirmable(revision)).filter(
      ({ id, message }, index, all) =>
        commands.includes(id) ||
        (message.toLowerCase().includes(PRUNE_TRAILER.toLowerCase()) &&
          all.slice(0, index + 1).every((each) => each.id !== this.#unconfirmedAt)),
    );
    const messages = found.map(({ message }) => message);
    const isConfirmed = found.some(
      ({ id, message }) =>
        commands.includes(id) || names.some((each) => confirmsPrune(message, each)),
    );
    const known = this.#currentEarlier;
    this.#earlier = { desired, isConfirmed, messages };
    return (
      isConfirmed !== (known?.isConfirmed ?? false) ||
      messages.length > (known?.messages.length ?? 0)
    );
  }

  /** The commits whose confirmation applies at `revision`, newest first. */
  async #listConfirmable(revision: string): Promise<readonly RecentCommit[]> {
    const { lookup, setup, stack } = this.#deps;
    const unchanged = await stack.source.unchanged.list(revision);
    const renamedAt = findUnconfirmedRename(setup.config, lookup);
    const index = unchanged.findIndex(({ id }) => id === renamedAt);
    return index < 0 ? unchanged : unchanged.slice(0, index);
  }

  get #currentEarlier() {
    const { desired, target } = this.#deps.stack.source;
    return this.#earlier?.desired === desired && !target.isRollback ? this.#earlier : undefined;
  }

  #hasEarlierTrailer(key: string): boolean {
    return this.#currentEarlier?.messages.some((each) => confirmsPrune(each, key)) === true;
  }

  /** Whether the stack and its ancestors all run their rendered tips. */
  get isLineageAtTip(): boolean {
    const { lookup, setup, stack } = this.#deps;
    const ancestors = (setup.config.parent?.lineage ?? []).flatMap(
      (name) => lookup.running(name) ?? [],
    );
    return [...ancestors, stack].every(
      ({ source: { target } }) => target.kind === "tip" && target.freshness === "newest",
    );
  }

  /** What the family knows about the age of its states. A stack that cannot plan is not waited for. */
  findStateAges(): readonly RunningStack["planning"]["stateAge"][] {
    const { lookup, setup } = this.#deps;
    return (lookup.index().byRoot.get(rootNameOf(setup.config)) ?? [])
      .filter((each) => !isForeignEnvironment(each, setup.config))
      .map(({ name }) => {
        const stack = lookup.running(name);
        if (stack === undefined) return { isUnchecked: lookup.isInTransition(name) };
        const { stateAge } = stack.planning;
        const { isUnchecked, remains } = stateAge;
        const isFormerName = name === setup.config.parent?.formerName;
        const newerCommit =
          stateAge.newerCommit ?? (isFormerName ? stateAge.successorsCommit : undefined);
        const hasNoRevision = isUnchecked && stack.isIdle && stack.source.active === undefined;
        const cannotPlan =
          hasNoRevision &&
          stack.health.passEndedAtMs !== undefined &&
          stack.source.target.state === "failed";
        return { isUnchecked: isUnchecked && !cannotPlan, newerCommit, remains };
      });
  }

  onPlanned(plan: Plan, snapshot: Snapshot): void {
    const { setup, stack, totals } = this.#deps;
    if (this.#hasFamily) totals.onPlanned(setup.config, stack, plan, snapshot);
  }

  /**
   * Keeps a renamed child from running its hooks again. It looks for a removed or invalid child
   * that has run one of this stack's hooks, and returns that child's hook state, or else `""`.
   *
   * @param isNew Whether the stack has not recorded a revision yet. A stack with a `formerName` is
   * checked even if it has, because a suspended stack records a revision before it takes over any
   * object.
   */
  findInheritedHookState({ graph, manifests }: DesiredState, isNew: boolean): string {
    const { lookup, setup } = this.#deps;
    if (setup.config.parent === undefined || graph.hooks === undefined) return "";
    if (!isNew && setup.config.parent.formerName === undefined) return "";
    const hookKeys = manifests.flatMap(({ id, hook }) => (hook === undefined ? [] : objectKey(id)));
    const hookStateTexts = (lookup.index().byRoot.get(rootNameOf(setup.config)) ?? [])
      .filter(({ parent }) => (parent?.isRemoved ?? parent?.invalid) !== undefined)
      .map(({ name }) => readStoredState(lookup.stateConfigMapOf(name) ?? {}).hooks);
    return (
      hookStateTexts.find((text) => hookKeys.some((key) => parseHookState(text)?.runs.has(key))) ??
      ""
    );
  }

  /** The outcomes that other stacks have recorded for this stack's Jobs, by object key. */
  findMovedJobResults({ manifests }: DesiredState): ReadonlyMap<string, JobResult> {
    const { lookup, setup } = this.#deps;
    const endedJobs = lookup.endedJobs();
    const outcomes = new Map<string, JobResult>();
    if (endedJobs === undefined) return outcomes;
    for (const job of this.#findJobs(manifests)) {
      setOrDelete(outcomes, objectKey(job.id), endedJobs.find(job, setup));
    }
    return outcomes;
  }

  /**
   * Runs `continueRemoval`. Call it for every stack, after the leader has recorded a pass.
   * @param stacks The set of stacks when planning began.
   * @throws {ClusterError}
   */
  async onRecorded(
    { plan, snapshot }: { readonly plan: Plan; readonly snapshot: Snapshot },
    stacks: StackSet,
  ): Promise<void> {
    const { setup } = this.#deps;
    await this.#recordPruneSetting(plan);
    const pass = { plan, snapshot, mayWrite: () => setup.stacks.current === stacks };
    const awaitsHooks = await this.deleteHooks.advance(pass);
    await continueRemoval(this.#deps, { ...pass, awaitsHooks });
  }

  /** Records that pruning is off, so that a move cannot turn it on unnoticed. */
  async #recordPruneSetting({ orphans, revision }: Plan): Promise<void> {
    const { parent } = this.#deps.setup.config;
    const prunes = prunesByItself(this.#deps.setup.config);
    const { state, source } = this.#deps.stack;
    if (parent === undefined || (parent.isRemoved ?? parent.invalid) !== undefined) return;
    if (prunes && this.#movedFrom !== undefined) {
      const mayPrune = orphans.some(({ action }) => action !== "keep");
      if (mayPrune || revision !== source.tip || !this.#deps.stack.ownStatus.inSync) return;
    }
    const pruneOffUnder = prunes ? undefined : parent.name;
    if (state.current?.content.pruneOffUnder === pruneOffUnder) return;
    await state.write(() => ({ pruneOffUnder }));
  }

  get #movedFrom(): string | undefined {
    const { pruneOffUnder } = this.#deps.stack.state.current?.content ?? {};
    return pruneOffUnder === this.#deps.setup.config.parent?.name ? undefined : pruneOffUnder;
  }

  get #hasFamily(): boolean {
    const { config } = this.#deps.setup;
    const isParentOrChild = config.parent !== undefined || declaresChildren(config);
    return isParentOrChild && this.#deps.lookup.tree().byName.has(config.name);
  }
}
