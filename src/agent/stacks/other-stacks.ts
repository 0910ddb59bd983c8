import { declaresChildren } from "../../core/children/settings/names.ts";
import { hasTakenFilesOf } from "../../core/children/settings/renames.ts";
import { findSuspensionInGit } from "../../core/children/suspension.ts";
import { mayOverlap, mayReadStack, mayTakeFrom } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { fetcherOf, followSameRef } from "../../core/config/stack-set.ts";
import { AgentError, tolerate } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import { kindKey, type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import {
  type ForeignObject,
  keysOf,
  type OtherStack,
  type OtherStackLists,
  type OwnerLabels,
  type Snapshot,
} from "../../core/plan/model/snapshot.ts";
import { listLeavingAccounts } from "../../core/plan/policy/account-rights.ts";
import {
  chooseDefinition,
  findDefinition,
  modeIn,
  publicVersionOf,
} from "../../core/plan/stacks/graph/definition.ts";
import { followsGit } from "../../core/plan/stacks/graph/versions.ts";
import { positionsByKey, withoutOverriddenKeys } from "../../core/plan/stacks/overrides.ts";
import type {
  LoadProblem,
  PossibleScope,
  StackWithLoadProblem,
} from "../../core/plan/stacks/possible-scope.ts";
import { findFaults } from "../../core/waits/record.ts";
import { kindAndNamespaceOf } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Checkout } from "../source/checkout.ts";
import type { ActiveRevision } from "../target/tracker.ts";
import { findRemovedLater } from "./later-removals.ts";
import { findLoadFailure } from "./load-failures.ts";
import { ObjectWaits } from "./object-waits.ts";
import { readOtherData } from "./other-data.ts";
import { type PlanReadOnly, StackRecords } from "./records.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import { type SourceView, StackReader } from "./stack-reader.ts";

const NO_MANIFESTS: OtherStack["manifests"] = [];
const EMPTY_MAP: ReadonlyMap<ObjectKey, never> = new Map<ObjectKey, never>();

type LiveState = Pick<OtherStack, "rollouts" | "referring" | "pruneBlockersByOrphan">;

const NOT_OBSERVED: LiveState = {
  rollouts: EMPTY_MAP,
  referring: undefined,
  pruneBlockersByOrphan: EMPTY_MAP,
};

/**
 * One stack's view of the other stacks in the configuration: their records, manifests, live objects and secrets.
 * The manifests of a stack that does not run in this process are rendered from its Git, because nothing that it has
 * stored shows an object that is about to move there.
 */
export class OtherStacks {
  readonly records: StackRecords;
  readonly #objectWaits: ObjectWaits;
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #reader: StackReader;
  /** See `LoadProblem.isRemovedLater`. Each commit of a broken stack gives it a new scope. */
  readonly #removedLater = new WeakMap<PossibleScope, ReadonlyMap<ObjectKey, boolean>>();
  /** Whether the other stacks' secrets have been read since the last `invalidate`. */
  #hasReadSecrets = false;
  #isPreview: boolean;

  constructor(setup: StackSetup, registry: StackRegistry, planReadOnly: PlanReadOnly) {
    this.#setup = setup;
    this.#registry = registry;
    this.#reader = new StackReader(setup, registry);
    const deps = { setup, registry, reader: this.#reader };
    this.records = new StackRecords({ ...deps, planReadOnly });
    this.#objectWaits = new ObjectWaits({ ...deps, records: this.records });
    this.#isPreview = setup.isUnmerged === true;
  }

  beginPass(active: ActiveRevision, isSinglePass: boolean): void {
    if (this.records.beginPass(active, isSinglePass)) this.#objectWaits.onNewRevision();
  }

  /** Makes the gates consult the stacks that do not run in this process too, whatever that costs. */
  beginPreview(): void {
    this.#isPreview = true;
  }

  /** Adds a lookup of single objects to `describe`. The stack gets a pass when an answer changes. */
  describeForPlan(
    orphans: ReadonlySet<ObjectKey>,
  ): Pick<Snapshot, "otherStacks" | "foreign" | "isProtectedOwner" | "leavingAccounts"> {
    const { config, isUnmerged, stacks, term } = this.#setup;
    this.#registry.objects.forgetLookups(config.name);
    const described = {
      otherStacks: this.describe(orphans),
      isProtectedOwner: this.#isProtectedOwner,
      leavingAccounts: orphans.size === 0 ? undefined : listLeavingAccounts(config, stacks.current),
    };
    if (!this.#isPreview && stacks.current.all.length === 1) return described;
    // A plan that another stack has asked for plans no further stack, because two may have gates to each other.
    const asksTargets = term !== undefined || (this.#isPreview && isUnmerged !== true);
    return {
      ...described,
      foreign: {
        find: (key) => this.#findObject(key),
        findInstability: (key, owner) => this.#objectWaits.findInstability(key, owner),
        findPendingChange: (...request) =>
          asksTargets ? this.#objectWaits.findGateWait(...request) : undefined,
        calls: asksTargets ? this.#objectWaits.describeCalls() : undefined,
        findReturnWaits: (keys) =>
          this.#isPreview ? undefined : this.#objectWaits.findRevertWaits(keys),
        needsCheck: this.#isPreview,
      },
    };
  }

  /** It covers the stacks that this one may not see. A stack of another agent, or a former one, is not protected. */
  readonly #isProtectedOwner = ({ name, partOf }: OwnerLabels): boolean => {
    const { config, idsOf, stacks } = this.#setup;
    const owner = [...stacks.current.all, ...this.#reader.list()].find((each) => {
      const { applySetId, earlierApplySetIds } = idsOf(each);
      return applySetId === partOf || earlierApplySetIds.has(partOf);
    });
    // A child whose parent has not read its first commit is known only by its state.
    const recorded = this.#registry.children.nameOwners?.get(name) ?? "foreign";
    const isUnread =
      recorded !== "foreign" &&
      stacks.current.get(name) === undefined &&
      declaresChildren(stacks.current.get(recorded.root) ?? {});
    return (owner !== undefined || isUnread) && !mayTakeFrom(config, owner);
  };

  #findObject(key: ObjectKey): ForeignObject | undefined {
    const { config, isUnmerged, stacks } = this.#setup;
    const { memos, objects } = this.#registry;
    const candidates = this.#isPreview
      ? this.#reader.list()
      : [...objects.find(key, config.name)].flatMap((name) => stacks.current.get(name) ?? []);
    // The readers of a pull request may lack access to another repository.
    const visible = candidates.filter(
      (each) => mayReadStack(config, each) && (isUnmerged !== true || followSameRef(config, each)),
    );
    const definition = chooseDefinition(
      visible.flatMap((each) => {
        const { checkout } = this.#reader.cachedViewOf(each);
        return (checkout && findDefinition({ ...checkout, config: each }, key, memos)) ?? [];
      }),
    );
    if (definition === undefined || modeIn(definition) === "off") return undefined;
    const { stack, edges } = definition;
    // A stack that is behind its tip may be about to get another version.
    const { isAtTip, tipCheckout } = this.#reader.cachedViewOf(stack.config);
    const record = this.#reader.localOf(stack.config) && this.#registry.recordOf(stack.config.name);
    const { rollback, window } = record?.pin ?? {};
    const hold = rollback === undefined ? window && "window" : "rollback";
    const isFinal = hold !== undefined || (isAtTip && tipCheckout === undefined);
    return {
      stack: stack.config.name,
      sharesCommit:
        fetcherOf(stack.config, stacks.current).name === fetcherOf(config, stacks.current).name,
      edges,
      version: isFinal && followsGit(definition) ? publicVersionOf(definition) : undefined,
      hold,
      fault: isFinal && record ? findFaults(record).get(key) : undefined,
    };
  }

  /** Describes the other stacks from cached data. It sends no request. */
  describe(orphans: ReadonlySet<ObjectKey>): OtherStackLists {
    const { config, stacks } = this.#setup;
    return {
      all: once(() => this.#describeAll(orphans)),
      referring: once(() =>
        [...this.#registry.referringStacks]
          .toSorted()
          .flatMap((name) => stacks.current.get(name) ?? [])
          .filter((other) => other.name !== config.name && mayOverlap(config, other))
          .map((other) => this.#describe(other, orphans)),
      ),
    };
  }

  /**
   * Fetches and checks out the other stacks, because a commit may move an object to a stack that
   * has not fetched that commit yet.
   * @param orphans Those that are to be pruned.
   */
  async refresh(orphans: readonly ObjectKey[] = []): Promise<void> {
    await this.#reader.refresh();
    const { config } = this.#setup;
    const stacks = [...this.#reader.list(), ...(declaresChildren(config) ? [config] : [])];
    for (const { name } of stacks) this.#registry.objects.invalidate(name);
    await Promise.all(
      stacks.map(async (each) =>
        this.#readPossibleScope(each, orphans).catch(this.#registry.blame(each.name)),
      ),
    );
  }

  /**
   * What is known about a stack's source; `undefined` if there is no such stack. It fetches only a
   * stack that does not run in this process and has no current checkout.
   */
  async readSource(name: string): Promise<SourceView | undefined> {
    const find = (): StackConfig | undefined =>
      this.#reader.list().find((each) => each.name === name);
    const known = find();
    const view = known && this.#reader.cachedViewOf(known);
    const isLocal = this.#registry.get(name) !== undefined || this.#registry.isInTransition(name);
    if (isLocal || view?.isAtTip === true) return view;
    await this.#reader.refresh((each) => each.name === name);
    const stack = find();
    return stack && this.#reader.cachedViewOf(stack);
  }

  /** What is known of the stacks that may share a namespace with this one. It sends no request. */
  listSources(): readonly (SourceView & { readonly config: StackConfig })[] {
    return this.#reader.list().map((config) => ({ config, ...this.#reader.cachedViewOf(config) }));
  }

  /** @throws {ClusterError} */
  async readData(): ReturnType<typeof readOtherData> {
    return readOtherData(this.#setup, this.#registry, this.#reader.list());
  }

  /** The names of the Namespaces that this stack's ancestors have in Git. */
  async readAncestorNamespaces(): Promise<ReadonlySet<string>> {
    const manifests = (await this.#reader.readAncestors()).flatMap(
      (each) => each.desired.manifests,
    );
    return new Set(manifests.flatMap(({ id }) => (kindKey(id) === "Namespace" ? id.name : [])));
  }

  /**
   * Collects the credentials and the secret values of all stacks, so that they are masked in live values. A stack that
   * is still starting, or does not run in this process, is read once per commit of this stack.
   */
  async readSecrets(): Promise<void> {
    if (!this.#hasReadSecrets && this.#setup.isUnmerged !== true) {
      this.#hasReadSecrets = true;
      await this.#reader.refresh(
        (each) => this.#reader.localOf(each)?.cache.rollouts === undefined,
      );
    }
    await this.collectSecrets();
  }

  /** Like `readSecrets`, but reads no other stack. */
  async collectSecrets(): Promise<void> {
    await this.#setup.credentials.refresh();
    this.#registry.collectSecrets();
  }

  /**
   * Discards the cached checkouts. Called after a new commit of this stack, which may have changed
   * the others too, and after a change of the configured stacks.
   */
  invalidate(): void {
    this.#hasReadSecrets = false;
    this.#reader.invalidate();
  }

  /** Closes what was opened for stacks that have since been changed or removed. */
  async closeOutdated(): Promise<void> {
    await this.#reader.closeOutdated();
  }

  async close(): Promise<void> {
    this.#objectWaits.stop();
    await this.#reader.close();
  }

  #describeAll(orphans: ReadonlySet<ObjectKey>): readonly StackWithLoadProblem[] {
    const { config } = this.#setup;
    const others = this.#reader.list().map((other) => this.#describe(other, orphans));
    const loadProblem = this.#findOwnLoadProblem();
    if (loadProblem === undefined) return others;
    const { applySetId, earlierApplySetIds } = this.#setup.idsOf(config);
    const own = { name: config.name, applySetId, earlierApplySetIds, loadProblem };
    const unknownContent = { keys: undefined, manifests: NO_MANIFESTS, associations: [] };
    return [...others, { ...own, ...unknownContent, ...NOT_OBSERVED }];
  }

  /**
   * Finds why this stack's own children are not fully known. Unknown children affect pruning,
   * because an orphan may be moving to a child that is not running yet.
   */
  #findOwnLoadProblem(): LoadProblem | undefined {
    const { config } = this.#setup;
    if (!declaresChildren(config)) return undefined;
    const { isAtTip } = this.#reader.cachedViewOf(config);
    return this.#findLoadProblem(config) ?? (isAtTip ? undefined : { code: "UnknownChildren" });
  }

  #findLoadProblem(stack: StackConfig): LoadProblem | undefined {
    const failure = findLoadFailure(stack, this.#reader);
    if (failure === undefined) return undefined;
    const { code, search } = failure;
    const possibleScope = search && this.#registry.possibleScopes.get(stack, search.input);
    const { checkout, isAtTip } = this.#reader.cachedViewOf(stack);
    return {
      code,
      possibleScope,
      lastKeys:
        checkout && !isAtTip
          ? this.#registry.memos.call(keysOf, checkout.desired.manifests)
          : undefined,
      isRemovedLater: possibleScope && this.#removedLater.get(possibleScope),
    };
  }

  /** Searches a broken stack's files for the namespaces and names of the objects that it may use. */
  async #readPossibleScope(stack: StackConfig, orphans: readonly ObjectKey[]): Promise<void> {
    const search = findLoadFailure(stack, this.#reader)?.search;
    if (search === undefined) return;
    const { input, origin } = search;
    await this.#registry.possibleScopes.read(stack, input, () =>
      origin === this.#setup.config ? this.#setup.ports.source : this.#reader.sourceOf(origin),
    );
    const scope = this.#registry.possibleScopes.get(stack, input);
    const own = this.#registry.get(this.#setup.config.name);
    const known = (scope && this.#removedLater.get(scope)) ?? EMPTY_MAP;
    const keys = orphans.filter((key) => !known.has(key));
    if (scope === undefined || own === undefined || keys.length === 0) return;
    // During an outage, it is unknown whether the stack has changed.
    if (this.#reader.localOf(stack)?.errors.get("source")?.code === "unreachable") return;
    const deps = { own, reader: this.#reader, registry: this.#registry };
    const found = await findRemovedLater(keys, { stack, scope, input }, deps).catch(
      tolerate(AgentError),
    );
    if (found === undefined) return;
    this.#removedLater.set(
      scope,
      new Map([...known, ...keys.map((key) => [key, found.has(key)] as const)]),
    );
  }

  #describe(stack: StackConfig, orphans: ReadonlySet<ObjectKey>): StackWithLoadProblem {
    const { name, associations } = stack;
    const { applySetId, earlierApplySetIds } = this.#setup.idsOf(stack);
    const localStack = this.#reader.localOf(stack);
    const { checkout, tipCheckout, isAtTip } = this.#reader.cachedViewOf(stack);
    const areKeysKnown = checkout !== undefined && isAtTip && !hasGuessedKeys(checkout, orphans);
    // For a stack that this one may not see, use only the object keys, so that an object which
    // moves there is not pruned.
    const isVisible = mayReadStack(this.#setup.config, stack);
    return {
      name,
      applySetId,
      earlierApplySetIds,
      associations,
      manifests: isVisible && checkout !== undefined ? checkout.desired.manifests : NO_MANIFESTS,
      ...(areKeysKnown ? this.#describeKeys(stack, checkout, tipCheckout) : { keys: undefined }),
      loadProblem: this.#findLoadProblem(stack),
      isFormerName: hasTakenFilesOf(this.#setup.config, stack),
      isSuspended:
        (localStack?.holds.suspension ??
          findSuspensionInGit(stack.name, this.#registry.children.tree)) !== undefined,
      ...(localStack && isVisible ? this.#describeLive(name, localStack) : NOT_OBSERVED),
    };
  }

  /** The objects that this stack overrides are left out, so that it takes them over. */
  #describeKeys(
    { parent }: StackConfig,
    { desired }: Checkout,
    tipCheckout: Checkout | undefined,
  ): ReturnType<typeof describeKeys> {
    const { memos } = this.#registry;
    const { name } = this.#setup.config;
    const described = memos.call(describeKeys, desired.manifests, tipCheckout);
    const order = parent?.tool?.sourceOrder;
    const later = order?.laterStacks.find((each) => each.name === name);
    if (order === undefined || later === undefined) return described;
    const own = this.#registry.get(name)?.source.desired?.manifests ?? NO_MANIFESTS;
    return {
      ...described,
      keys:
        described.keys &&
        memos.call(
          withoutOverriddenKeys,
          described.keys,
          order.positions,
          memos.call(positionsByKey, desired.manifests, order.positions),
          memos.call(positionsByKey, own, later.positions),
        ),
    };
  }

  #describeLive(name: string, { cache, holds }: RegisteredStack): LiveState {
    return {
      rollouts: cache.rollouts,
      referring: cache.crossStackReferrerKeys,
      // A stack that may not write prunes nothing, so it has no blockers.
      pruneBlockersByOrphan: holds.allowsWrites
        ? (this.#registry.waitsOf(name)?.orphans ?? EMPTY_MAP)
        : EMPTY_MAP,
    };
  }
}

function describeKeys(
  active: OtherStack["manifests"],
  tipCheckout: Checkout | undefined,
): Pick<OtherStack, "keys" | "implicitKey"> {
  const manifests = [...active, ...(tipCheckout?.desired.manifests ?? [])];
  const implicitNamespace = manifests.find(({ isImplicit }) => isImplicit === true);
  return {
    keys: keysOf(manifests.filter((each) => each.isImplicit !== true)),
    implicitKey: implicitNamespace && objectKey(implicitNamespace.id),
  };
}

/**
 * Whether an orphan has a kind that was not served at checkout. The checkout's keys for that kind
 * may have the wrong namespace.
 */
function hasGuessedKeys({ unknownKinds }: Checkout, orphans: ReadonlySet<ObjectKey>): boolean {
  return unknownKinds.some((kind) =>
    [...orphans].some((key) => kindAndNamespaceOf(key).kind === kindKey(kind)),
  );
}
