import { maySee } from "../../core/access/policy.ts";
import { ClusterError } from "../../core/base/errors.ts";
import { memoize } from "../../core/base/memoize.ts";
import { kindKey, type ObjectKey, objectKey } from "../../core/object/object-id.ts";
import type { Desired, Sibling } from "../../core/plan/model/look.ts";
import { scopeOfKey } from "../runtime/selections.ts";
import type { SiblingSetup, StackSetup } from "../runtime/setup.ts";
import type { CheckedOut } from "../source/checkout.ts";
import { ClosedSibling } from "./closed-sibling.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";

const NO_MANIFESTS: Sibling["manifests"] = [];
const NONE: ReadonlyMap<ObjectKey, never> = new Map<ObjectKey, never>();

/** One stack's knowledge of the other stacks in the configuration. */
export class Siblings {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #closed = new Map<string, ClosedSibling>();

  constructor(setup: StackSetup, registry: StackRegistry) {
    this.#setup = setup;
    this.#registry = registry;
  }

  /** What is known without a request. */
  describe(orphans: ReadonlySet<ObjectKey>): readonly Sibling[] {
    return this.#setup.siblings.map((sibling) => this.#describe(sibling, orphans));
  }

  /** Fetches their repositories: one commit may move an object to a stack that has not seen that commit yet. */
  async refresh(): Promise<void> {
    await Promise.all(this.#setup.siblings.map(async (each) => this.#refresh(each)));
  }

  /** After a new commit of this stack, the others may have one too. */
  invalidate(): void {
    for (const closed of this.#closed.values()) closed.invalidate();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#closed.values()].map(async (each) => each.close()));
  }

  #describe(
    { name, applySetId, earlierSets, config }: SiblingSetup,
    orphans: ReadonlySet<ObjectKey>,
  ): Sibling {
    const open = this.#registry.get(name);
    const checkout = open === undefined ? this.#closed.get(name)?.checkout : open.source.active;
    const isKnown =
      checkout !== undefined &&
      (open === undefined || isAtTip(open)) &&
      !hasGuessedKeys(checkout, orphans);
    // Of a hidden stack only the keys are used, so that an object which moves there is not pruned.
    const isVisible = maySee(this.#setup.config, config);
    return {
      name,
      applySetId,
      earlierSets,
      associations: config.associations,
      manifests: isVisible && checkout !== undefined ? checkout.desired.manifests : NO_MANIFESTS,
      keys: isKnown ? keysOf(checkout.desired) : undefined,
      ...(open === undefined || !isVisible
        ? { readings: NONE, waiting: NONE }
        : this.#describeLive(name, open)),
    };
  }

  #describeLive(
    name: string,
    { cache, elector, state }: RegisteredStack,
  ): Pick<Sibling, "readings" | "waiting"> {
    return {
      // A stack that another process leads is not waited for.
      readings: cache.readings ?? (elector.isLeader ? undefined : NONE),
      // A suspended stack prunes nothing. Otherwise its leader, in any process, comes to the same plan.
      waiting: state.allowsWrites ? (this.#registry.waitsOf(name)?.orphans ?? NONE) : NONE,
    };
  }

  async #refresh(sibling: SiblingSetup): Promise<void> {
    const { name } = sibling;
    const open = this.#registry.get(name);
    if (open === undefined) {
      const closed = this.#closed.get(name) ?? new ClosedSibling(this.#setup, sibling);
      this.#closed.set(name, closed);
      await closed.refresh();
      return;
    }
    await open.source.fetch();
    try {
      await open.source.activate();
    } catch (error) {
      // That stack's own pass reports the error.
      if (!(error instanceof ClusterError)) throw error;
    }
    await this.#registry.waitForFirstObservation(name, this.#setup.ports.clock);
  }
}

const keysOf = memoize(
  ({ manifests }: Desired): ReadonlySet<ObjectKey> =>
    new Set(manifests.map(({ id }) => objectKey(id))),
);

function isAtTip({ source, errors }: RegisteredStack): boolean {
  return source.active?.desired.revision === source.tip && !errors.has("source");
}

/** The keys of a kind that was not served at checkout may have a namespace that they should not have. */
function hasGuessedKeys({ unknownKinds }: CheckedOut, orphans: ReadonlySet<ObjectKey>): boolean {
  return unknownKinds.some((kind) =>
    [...orphans].some((key) => scopeOfKey(key).kind === kindKey(kind)),
  );
}
