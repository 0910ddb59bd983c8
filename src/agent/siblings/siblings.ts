import { maySee } from "../../core/access/policy.ts";
import { ClusterError, SourceError } from "../../core/base/errors.ts";
import type { Problem } from "../../core/base/problem.ts";
import { countText, shortCommit } from "../../core/base/text.ts";
import { withPlaceholders } from "../../core/inputs/placeholders.ts";
import { kindKey, type ObjectKey } from "../../core/object/object-id.ts";
import { keysOf, type Sibling } from "../../core/plan/model/look.ts";
import type { Renderer } from "../../ports/renderer.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { openSourceCache } from "../render/source-cache.ts";
import { scopeOfKey } from "../runtime/selections.ts";
import type { SiblingSetup, StackSetup } from "../runtime/setup.ts";
import { type CheckedOut, checkOut, describeCheckOut } from "../source/checkout.ts";
import { VariableSources } from "../source/variable-sources.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import type { SecretCollector } from "./secrets.ts";

const NO_MANIFESTS: Sibling["manifests"] = [];
const NONE: ReadonlyMap<ObjectKey, never> = new Map<ObjectKey, never>();

type Live = Pick<Sibling, "readings" | "referring" | "waiting">;

const NOT_OBSERVED: Live = { readings: NONE, referring: undefined, waiting: NONE };

/** One stack's knowledge of the other stacks in the configuration. */
export class Siblings {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #closed = new Map<string, ClosedSibling>();
  /** Whether the stacks that do not run here were read for their secrets since this stack's last commit. */
  #hasReadSecrets = false;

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

  /**
   * Makes the secrets of all stacks known, before a live value is shown. A stack that is still starting, or does not run in
   * this process, is read once for each commit of this one.
   */
  async readSecrets(): Promise<void> {
    if (!this.#hasReadSecrets && this.#setup.isUnmerged !== true) {
      this.#hasReadSecrets = true;
      const unread = this.#setup.siblings.filter(
        ({ name }) => this.#registry.get(name)?.cache.readings === undefined,
      );
      await Promise.all(unread.map(async (each) => this.#refresh(each)));
    }
    this.#registry.collectSecrets();
  }

  /** After a new commit of this stack, the others may have one too. */
  invalidate(): void {
    this.#hasReadSecrets = false;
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
    const { readings, referring, waiting } =
      open === undefined || !isVisible ? NOT_OBSERVED : this.#describeLive(name, open);
    return {
      name,
      applySetId,
      earlierSets,
      associations: config.associations,
      manifests: isVisible && checkout !== undefined ? checkout.desired.manifests : NO_MANIFESTS,
      keys: isKnown ? this.#registry.memos.call(keysOf, checkout.desired.manifests) : undefined,
      readings,
      referring,
      waiting,
    };
  }

  #describeLive(name: string, { cache, elector, state }: RegisteredStack): Live {
    return {
      // A stack that another process leads is not waited for.
      readings: cache.readings ?? (elector.isLeader ? undefined : NONE),
      referring: cache.referring,
      // A suspended stack prunes nothing. Otherwise its leader, in any process, comes to the same plan.
      waiting: state.allowsWrites ? (this.#registry.waitsOf(name)?.orphans ?? NONE) : NONE,
    };
  }

  async #refresh(sibling: SiblingSetup): Promise<void> {
    const { name } = sibling;
    const open = this.#registry.get(name);
    if (open === undefined) {
      const closed =
        this.#closed.get(name) ?? new ClosedSibling(this.#setup, sibling, this.#registry.secrets);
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

function isAtTip({ source, errors }: RegisteredStack): boolean {
  return source.active?.desired.revision === source.tip && !errors.has("source");
}

/** The keys of a kind that was not served at checkout may have a namespace that they should not have. */
function hasGuessedKeys({ unknownKinds }: CheckedOut, orphans: ReadonlySet<ObjectKey>): boolean {
  return unknownKinds.some((kind) =>
    [...orphans].some((key) => scopeOfKey(key).kind === kindKey(kind)),
  );
}

/** The repository of a stack that is in the configuration but does not run in this process. */
class ClosedSibling {
  readonly #setup: StackSetup;
  readonly #sibling: SiblingSetup;
  readonly #renderers: readonly Renderer[];
  readonly #secrets: SecretCollector;
  readonly #cache = openSourceCache();
  #source: SourcePort | undefined;
  #checkout: CheckedOut | undefined;
  #lastWarning = "";

  constructor(setup: StackSetup, sibling: SiblingSetup, secrets: SecretCollector) {
    this.#setup = setup;
    this.#secrets = secrets;
    this.#sibling = sibling;
    this.#renderers = setup.openRenderers(sibling.config);
  }

  /** The tip, if the last refresh could read it and found it valid. */
  get checkout(): CheckedOut | undefined {
    return this.#checkout;
  }

  invalidate(): void {
    this.#checkout = undefined;
  }

  async refresh(): Promise<void> {
    const before = this.#checkout;
    const { config } = this.#sibling;
    this.invalidate();
    try {
      this.#source ??= this.#setup.openSibling(config);
      const tip = await this.#source.findTip();
      const isSame =
        before?.desired.revision === tip &&
        before.unknownKinds.length === 0 &&
        config.substitute === undefined;
      this.#checkout = isSame ? before : await this.#read(this.#source, tip);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#warn(error.code, error.message);
    }
  }

  async close(): Promise<void> {
    await this.#source?.close();
  }

  async #read(source: SourcePort, tip: string): Promise<CheckedOut | undefined> {
    const { clock } = this.#setup.ports;
    const cluster = this.#setup.clusterFor(this.#sibling.config);
    const read = await new VariableSources(this.#sibling.config, cluster).read();
    const variables =
      this.#setup.isUnmerged === true ? withPlaceholders(read, this.#setup.ports.digest) : read;
    const options = describeCheckOut(
      { ...this.#sibling, renderers: this.#renderers },
      { source, cache: this.#cache, cluster, clock },
    );
    let values: readonly string[] = [];
    const result = await checkOut(tip, {
      ...options,
      variables,
      onSecrets: (found) => {
        values = found;
      },
    });
    const manifests = result.ok ? result.value.desired.manifests : undefined;
    this.#secrets.collect(this.#sibling.name, { values: new Set(values), manifests, watches: [] });
    if (!result.ok) {
      this.#warn("problem", describeProblems(tip, result.problems));
      return undefined;
    }
    this.#lastWarning = "";
    return result.value;
  }

  #warn(code: string, message: string): void {
    if (message !== this.#lastWarning) {
      this.#setup.ports.log.warn(message, { stack: this.#sibling.name, code });
    }
    this.#lastWarning = message;
  }
}

/** Only the first error: the stack's own leader reports them all. */
function describeProblems(tip: string, [first, ...more]: readonly Problem[]): string {
  const rest = more.length === 0 ? "" : `; and ${countText(more.length, "more error")}`;
  return `commit ${shortCommit(tip)} is invalid: ${first?.where}: ${first?.what}${rest}`;
}
