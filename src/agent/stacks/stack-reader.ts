import { isDeepStrictEqual } from "node:util";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { type Children } from "../../core/children/tree.ts";
import { mayOverlap } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { LoadFault } from "../../core/rollout/messages/prune.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { resolveTree, type TreeWalk } from "../children/tree-walk.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Checkout } from "../source/checkout.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import { StackCheckout } from "./stack-checkout.ts";

/** What is known about a stack's source, without a request. */
export interface SourceView {
  /** Empty if unknown. */
  readonly tip: string;
  /** The last valid checkout. */
  readonly checkout: Checkout | undefined;
  /**
   * The tip's checkout, while a rollback or window pins `checkout` at an earlier commit. Other
   * stacks must not prune the objects of either.
   */
  readonly tipCheckout?: Checkout | undefined;
  /** Whether `tipCheckout`, or else `checkout`, is up to date with the tip or the pinned commit. */
  readonly isAtTip: boolean;
  /** Why the tip has no checkout; `undefined` if it has one, or is still loading. */
  readonly fault: LoadFault | undefined;
  /**
   * For a parent that its window holds: the tip, and the stacks whose changes stay held. Absent while
   * those are not known.
   */
  readonly held?: { readonly checkout: Checkout; readonly stacks: readonly string[] } | undefined;
}

const LOADING: SourceView = { tip: "", checkout: undefined, isAtTip: false, fault: undefined };

/** The children that were read from Git, because no `StackManager` in this process runs their parents. */
interface Discovery {
  /** The children that are missing from `setup.stacks`, or have other settings there. */
  readonly stacks: ReadonlyMap<string, StackConfig>;
  readonly children: ReadonlyMap<string, Children>;
  /** By parent: its declarations when the children were read. */
  readonly declarations: ReadonlyMap<string, Declarations | undefined>;
}

type Refresh = (stack: StackConfig) => Promise<void>;

/**
 * Reads the sources of the other stacks for one stack. A stack that runs in this process is read
 * from the registry, and any other from Git, together with the children that it declares.
 */
export class StackReader {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  /** Keyed by settings, so that nothing is reused after the settings change. */
  readonly #sources = new Map<StackConfig, SourcePort>();
  readonly #checkouts = new Map<StackConfig, StackCheckout>();
  #discovery: Discovery | undefined;

  constructor(setup: StackSetup, registry: StackRegistry) {
    this.#setup = setup;
    this.#registry = registry;
  }

  /** The other stacks whose namespaces may overlap with this one's. */
  list(): readonly StackConfig[] {
    const configured = this.#setup.overlappingStacks();
    const discovered = this.#discovery?.stacks;
    if (discovered === undefined) return configured;
    return [
      ...configured.filter(
        ({ name }) => !discovered.has(name) || this.#registry.get(name) !== undefined,
      ),
      ...[...discovered.values()].filter((each) => mayOverlap(this.#setup.config, each)),
    ];
  }

  /** `undefined` unless the stack runs in this process with these settings. */
  localOf(stack: StackConfig): RegisteredStack | undefined {
    return this.#isDiscovered(stack) ? undefined : this.#registry.get(stack.name);
  }

  parentOf({ parent }: StackConfig): StackConfig | undefined {
    if (parent === undefined) return undefined;
    const { config, stacks } = this.#setup;
    if (parent.name === config.name) return config;
    return this.#discovery?.stacks.get(parent.name) ?? stacks.current.get(parent.name);
  }

  /** The children that the parent's tip declares. `undefined` if `list` does not include them yet. */
  childrenOf(parent: StackConfig): Children | undefined {
    const { children } = this.#registry;
    const { name } = parent;
    if (this.#areChildrenManaged(parent)) {
      return children.feedOf(name).isAtTip ? children.tree.children.get(name) : undefined;
    }
    const { pinnedChildren } = this.#setup.stacks;
    if (pinnedChildren !== undefined) return pinnedChildren.get(name);
    const isCurrent = this.#discovery?.declarations.get(name) === this.#declarationsOf(parent);
    return isCurrent ? this.#discovery?.children.get(name) : undefined;
  }

  /** The descendants that run in this process, and get their commits from the stack. */
  followersOf({ name }: StackConfig): readonly StackConfig[] {
    const { stacks = [] } = this.#registry.children.tree.children.get(name) ?? {};
    return stacks
      .filter(({ parent }) => parent.sharesCommit && parent.isRemoved !== true)
      .flatMap((each) => [each, ...this.followersOf(each)]);
  }

  cachedViewOf(stack: StackConfig): SourceView {
    const localStack = this.#localSourceOf(stack);
    if (localStack === undefined) {
      const stackCheckout = this.#checkouts.get(stack);
      if (stackCheckout === undefined || this.#isInTransition(stack)) return LOADING;
      const { tip, checkout, fault } = stackCheckout;
      return { tip, checkout, isAtTip: checkout !== undefined, fault };
    }
    const { tip, active: checkout } = localStack.source;
    if (!this.#hasParentCommit(stack, localStack)) return { ...LOADING, checkout };
    if (localStack.source.target.kind === "pinned") return this.#pinnedViewOf(stack, localStack);
    return { tip, checkout, isAtTip: isAtTip(localStack), fault: faultOf(localStack) };
  }

  /**
   * Includes the tip, because an object may be moving there and be applied when the pin ends. The
   * tip is ignored for this stack and its ancestors, and if both stacks are rolled back.
   */
  #pinnedViewOf({ name }: StackConfig, localStack: RegisteredStack): SourceView {
    const { source, errors } = localStack;
    const { config } = this.#setup;
    const { tip, target, active, tipRevision } = source;
    // A stack that is ahead of its ancestor may have moved an object to a sibling that is still held.
    const isAhead = this.#registry.children.isReleasedFrom(name, config);
    const passesTipOn = this.#registry.children.feedOf(name).record.isAhead === true;
    const isSelfOrAncestor =
      name === config.name || (descendsFrom(config, name) && !isAhead && !passesTipOn);
    const areBothRolledBack = [source, this.#registry.get(config.name)?.source].every(
      (each) => each?.target.isRollback,
    );
    if (isSelfOrAncestor || areBothRolledBack) {
      return { tip: target.commit, checkout: active, isAtTip: target.isCurrent, fault: undefined };
    }
    const checkout = active ?? tipRevision;
    // Unless they are ahead of it, the children of a pinned parent have not rendered the tip, so their objects are unknown.
    const isParent = [active, tipRevision].some(
      (each) => (each?.declarations?.children.length ?? 0) > 0,
    );
    if (isParent && !passesTipOn) {
      const held = target.isRollback ? undefined : this.#findHeld(name, localStack);
      return { tip, checkout, isAtTip: false, fault: "Pinned", held };
    }
    const isTipKnown = tipRevision !== undefined && !errors.has("source");
    const fault = isTipKnown ? undefined : faultOf(localStack, false);
    return { tip, checkout, tipCheckout: tipRevision, isAtTip: isTipKnown, fault };
  }

  #findHeld(ancestor: string, { source }: RegisteredStack): SourceView["held"] {
    const { target, tipRevision: checkout } = source;
    const changed = [...(target.pin.window?.stacks ?? [])];
    if (checkout === undefined || changed.length === 0) return undefined;
    // The comparison must be that of this tip.
    if (this.#registry.children.feedOf(ancestor).record.pin.window?.commit !== source.tip) {
      return undefined;
    }
    const stacks = changed.filter((name) => {
      const config = this.configOf(name);
      return config === undefined || !this.#registry.children.followsTipOf(ancestor, config);
    });
    return { checkout, stacks };
  }

  configOf(name: string): StackConfig | undefined {
    return this.#setup.stacks.current.get(name);
  }

  /** Discovers children, then fetches and checks out the wanted stacks and their ancestors. */
  async refresh(isWanted: (stack: StackConfig) => boolean = () => true): Promise<void> {
    const refreshByStack = new Map<StackConfig, Promise<void>>();
    const refresh: Refresh = async (stack) => {
      // This stack needs no refresh: it forwards a commit to its children before planning.
      if (stack.name === this.#setup.config.name) return;
      const parent = this.parentOf(stack);
      const done =
        refreshByStack.get(stack) ??
        Promise.resolve(parent && refresh(parent)).then(async () => this.#refresh(stack));
      refreshByStack.set(stack, done);
      await done;
    };
    await this.#discover(refresh);
    await Promise.all(this.list().filter(isWanted).map(refresh));
  }

  /** Checks out this stack's ancestors, from the top down, and no other stack. */
  async readAncestors(): Promise<readonly Checkout[]> {
    const { config, stacks } = this.#setup;
    const checkouts: Checkout[] = [];
    for (const ancestor of stacks.current.lineageOf(config).slice(0, -1)) {
      await this.#refresh(ancestor);
      const { checkout, isAtTip: isCurrent } = this.cachedViewOf(ancestor);
      if (checkout !== undefined && isCurrent) checkouts.push(checkout);
    }
    return checkouts;
  }

  /** A stack, and its ancestors from the parent up. */
  lineOf(stack: StackConfig): readonly StackConfig[] {
    const parent = this.parentOf(stack);
    return parent === undefined ? [stack] : [stack, ...this.lineOf(parent)];
  }

  /** Discards the checkouts of the stacks that do not run in this process. */
  invalidate(): void {
    for (const checkout of this.#checkouts.values()) checkout.invalidate();
  }

  /** @throws {SourceError} */
  sourceOf(stack: StackConfig): SourcePort {
    const source = this.#sources.get(stack) ?? this.#setup.openOtherSource(stack);
    this.#sources.set(stack, source);
    return source;
  }

  /** Closes the sources of stacks that have since been changed or removed. */
  async closeOutdated(): Promise<void> {
    const { current } = this.#setup.stacks;
    const outdated = [...this.#sources].filter(
      ([stack]) => current.get(stack.name) !== stack && !this.#isDiscovered(stack),
    );
    for (const [stack] of outdated) {
      this.#sources.delete(stack);
      this.#checkouts.delete(stack);
    }
    await Promise.all(outdated.map(async ([, source]) => source.close()));
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sources.values()].map(async (each) => each.close()));
  }

  /** Like `localOf`, but a child whose ancestor has failed gets no commits, and so is read from Git. */
  #localSourceOf(stack: StackConfig): RegisteredStack | undefined {
    const registry = this.#registry;
    const isCutOff =
      stack.name !== this.#setup.config.name &&
      registry.children.followsParent(stack) &&
      stack.parent?.lineage.some((name) => !registry.get(name) && !registry.isInTransition(name));
    return isCutOff ? undefined : this.localOf(stack);
  }

  #isDiscovered(stack: StackConfig): boolean {
    return this.#discovery?.stacks.get(stack.name) === stack;
  }

  #isInTransition(stack: StackConfig): boolean {
    return !this.#isDiscovered(stack) && this.#registry.isInTransition(stack.name);
  }

  /** Whether a `StackManager` in this process keeps the parent's children in `setup.stacks`. */
  #areChildrenManaged(parent: StackConfig): boolean {
    return (
      this.#registry.children.runsChildren &&
      (this.localOf(parent) !== undefined || this.#isInTransition(parent))
    );
  }

  #declarationsOf(parent: StackConfig): Declarations | undefined {
    const view = this.cachedViewOf(parent);
    return view.isAtTip ? view.checkout?.declarations : undefined;
  }

  get #walk(): TreeWalk {
    const { agentNamespace, stacks } = this.#setup;
    const { argo } = this.#registry.children;
    const configured = stacks.current.all.filter(({ parent }) => parent === undefined);
    return { configured, agentNamespace, liveArgoOf: argo.contentOf.bind(argo) };
  }

  async #discover(refresh: Refresh): Promise<void> {
    const { config, stacks } = this.#setup;
    if (stacks.pinnedChildren !== undefined) return;
    const parents = [config, ...this.#setup.overlappingStacks()].filter(declaresChildren);
    if (parents.every((each) => this.#areChildrenManaged(each))) {
      this.#discovery = undefined;
      return;
    }
    const declarations = new Map<string, Declarations | undefined>();
    const discoveredStacks = new Map<string, StackConfig>();
    const unmanagedParents = new Set<string>();
    /**
     * Returns the existing `StackConfig` with these settings, if there is one, so that caches keyed by it
     * stay valid.
     */
    const reuseConfig = (stack: StackConfig): StackConfig => {
      const { name, parent } = stack;
      if (name === config.name) return config;
      const current = stacks.current.get(name);
      const hasUnmanagedParent = parent !== undefined && unmanagedParents.has(parent.name);
      if (!hasUnmanagedParent || isDeepStrictEqual(current, stack)) return current ?? stack;
      const previous = discoveredStacks.get(name) ?? this.#discovery?.stacks.get(name);
      const reused =
        previous !== undefined && isDeepStrictEqual(previous, stack) ? previous : stack;
      discoveredStacks.set(name, reused);
      return reused;
    };
    const { children } = this.#registry;
    const tree = await resolveTree(this.#walk, async (each) => {
      const parent = reuseConfig(each);
      if (!mayOverlap(config, parent)) return undefined;
      await refresh(parent);
      if (discoveredStacks.has(parent.name) || !this.#areChildrenManaged(parent)) {
        unmanagedParents.add(parent.name);
      }
      declarations.set(parent.name, this.#declarationsOf(parent));
      if (children.runsChildren) {
        await children.argo.watch(parent, declarations.get(parent.name), this.#setup.ports);
      }
      return declarations.get(parent.name);
    });
    for (const each of tree.stacks) reuseConfig(each);
    this.#discovery = { stacks: discoveredStacks, children: tree.children, declarations };
  }

  /** False for a child that has not yet received its commit from the parent's tip. */
  #hasParentCommit(stack: StackConfig, { source }: RegisteredStack): boolean {
    const { children } = this.#registry;
    if (stack.parent === undefined || !children.followsParent(stack)) return true;
    return children.feedOf(stack.parent.name).isCurrent(stack.name, source.tip);
  }

  async #refresh(stack: StackConfig): Promise<void> {
    const { name } = stack;
    const { config, ports } = this.#setup;
    if (!(await this.#registry.waitForTransition(name, config.name, ports.clock))) return;
    const localStack = this.#localSourceOf(stack);
    if (localStack === undefined) {
      const checkout =
        this.#checkouts.get(stack) ?? new StackCheckout(this.#setup, stack, this.#registry.secrets);
      this.#checkouts.set(stack, checkout);
      await checkout.refresh(() => this.sourceOf(stack)).catch(this.#registry.blame(name));
      return;
    }
    await this.#fetch(stack, localStack).catch(this.#registry.blame(name));
    await this.#registry.waitForFirstObservation(name, ports.clock);
  }

  /**
   * Fetches and activates the tip of a stack in this process. A child that already has its parent's
   * commit is not fetched, because a fetch would report the parent's errors as the child's.
   */
  async #fetch(stack: StackConfig, localStack: RegisteredStack): Promise<void> {
    const { children } = this.#registry;
    const { source } = localStack;
    await children.takeTurn(this.#setup.ports.clock);
    if (this.#registry.get(stack.name) !== localStack) return;
    if (stack.parent !== undefined && children.followsParent(stack)) {
      if (!children.feedOf(stack.parent.name).hasPassedOn) return;
      if (!this.#hasParentCommit(stack, localStack)) await source.fetch();
      else if (isAtTip(localStack) && !declaresChildren(stack)) return;
    } else if (declaresChildren(stack) && children.runsChildren) {
      await children.feedOf(stack.name).requestFetch();
      return;
    } else await source.fetch();
    // A stack that has stopped meanwhile must not open watches again.
    if (this.#registry.get(stack.name) !== localStack) return;
    // That stack's own pass reports API errors.
    await source.activate().catch(tolerate(ClusterError));
  }
}

function isAtTip({ source, errors }: RegisteredStack): boolean {
  // New settings can make the commit of the last good revision invalid.
  if (source.target.tip.state === "invalid") return false;
  return source.isCurrent(source.tip) && !errors.has("source") && !source.chart.isUnresolved;
}

function faultOf(stack: RegisteredStack, isCurrent = isAtTip(stack)): LoadFault | undefined {
  const { source, errors } = stack;
  if (isCurrent) return undefined;
  const code = errors.get("source")?.code;
  if (code !== undefined) {
    return code === "held-by-parent" ? undefined : "UnreadableSource";
  }
  if (source.chart.isUnresolved && errors.has("chart")) return "UnreadableSource";
  return source.target.tip.state === "invalid" && source.problems.length > 0
    ? "InvalidCommit"
    : undefined;
}
