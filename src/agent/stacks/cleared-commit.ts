import { digestDeclarations } from "../../core/changes/content.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { ObjectPlan, Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { readChanges } from "../children/affected-children.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "./registry.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly registry: Pick<StackRegistry, "children" | "get">;
  readonly currentStatus: () => StackStatus;
}

/** The most answers of `predates` that are kept. */
const ANSWERS_MAX = 100;

/**
 * Tracks the newest commit at which no change of a Flux child waited for a dependency. Whatever the
 * child has not applied arrived later.
 */
export class ClearedCommit {
  readonly #deps: Deps;
  #status: StackStatus["cleared"];
  readonly #answers = new Map<string, boolean>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get status(): StackStatus["cleared"] {
    return this.#status ?? this.#deps.currentStatus().cleared;
  }

  /** Call it with each complete plan. */
  update({ objects, orphans, revision }: Plan, { isRollback, stackWaits }: Snapshot): void {
    const { config } = this.#deps.setup;
    if (config.dependsOn === undefined || config.parent?.tool?.name !== "flux") return;
    if (isRollback === true || config.parent.invalid !== undefined) return;
    const isCleared =
      (stackWaits !== "unread" && stackWaits?.length === 0) ||
      (orphans.every(({ action }) => action === "keep") && !objects.some(hasUnappliedChange));
    if (isCleared) this.#set(revision, this.#digest([config]));
  }

  /** Whether a commit of the stack's own source came before all changes that it has not applied. */
  async predates(commit: string): Promise<boolean> {
    const cleared = this.advance();
    if (cleared === undefined || commit === "") return false;
    if (commit === cleared.commit) return true;
    const key = `${commit} ${cleared.commit} ${cleared.declaration}`;
    const answer =
      this.#answers.get(key) ?? (await this.#compare(commit, cleared).catch(tolerate(SourceError)));
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear();
    if (answer !== undefined) this.#answers.set(key, answer);
    return answer === true;
  }

  /**
   * Adds the later commits that the stack never got, because they did not concern it.
   * @returns `undefined` if nothing tells when its changes arrived.
   */
  advance(): StackStatus["cleared"] {
    const { setup } = this.#deps;
    const known = this.status;
    if (known !== undefined && known.origin !== this.#origin) return undefined;
    // An object of any stack can change a declaration, so no further commit is known to leave it alone.
    if (known !== undefined && known.declaration === undefined) return known;
    if (known === undefined && setup.config.parent?.formerName !== undefined) return undefined;
    const commit = this.#findUnchangedThrough(known?.commit);
    if (commit === "") return undefined;
    const isSame = known?.declaration === this.#digest([setup.config]);
    this.#set(commit, isSame ? known?.declaration : undefined);
    return this.#status;
  }

  #findUnchangedThrough(start = ""): string {
    const { children } = this.#deps.registry;
    return this.#listStacksOfCommit().reduce(
      (commit, { name, parent }) =>
        parent?.sharesCommit
          ? children.feedOf(parent.name).findUnchangedThrough(name, commit)
          : commit,
      start,
    );
  }

  /** @throws {SourceError} */
  async #compare(commit: string, cleared: NonNullable<StackStatus["cleared"]>): Promise<boolean> {
    const { registry, setup } = this.#deps;
    const { source } = setup.ports;
    if ((await source.relate(commit, cleared.commit)) === "ancestor") return true;
    if (cleared.declaration === undefined) return false;
    // A restart forgets which commits did not concern the stack, but its files still show that.
    const footprint = this.#listStacksOfCommit().flatMap(
      ({ name }) => registry.get(name)?.source.active?.footprint ?? ["."],
    );
    return (await readChanges(cleared.commit, commit, source))?.files.touches(footprint) === false;
  }

  #set(commit: string, declaration: string | undefined): void {
    const origin = this.#origin;
    this.#status = { commit, ...(declaration && { declaration }), ...(origin && { origin }) };
  }

  /** The stack, then its ancestors from the nearest. */
  #listLineage(): readonly StackConfig[] {
    const { config, stacks } = this.#deps.setup;
    const ancestors = (config.parent?.lineage ?? []).flatMap(
      (name) => stacks.current.get(name) ?? [],
    );
    return [config, ...ancestors.toReversed()];
  }

  /** The part of the lineage that shares the stack's commit. */
  #listStacksOfCommit(): readonly StackConfig[] {
    const lineage = this.#listLineage();
    return lineage.slice(0, lineage.findIndex(({ parent }) => parent?.sharesCommit !== true) + 1);
  }

  /** Stands for the declarations in other sources. Their commits cannot be compared with the stack's. */
  get #origin(): string | undefined {
    const stacks = this.#listLineage().filter(({ parent }) => parent?.sharesCommit === false);
    return stacks.length === 0 ? undefined : this.#digest(stacks);
  }

  #digest(stacks: readonly StackConfig[]): string {
    const { registry, setup } = this.#deps;
    const { digest } = setup.ports;
    const texts = stacks.map(({ name, parent }) => {
      const object = registry.children.tree.lastGood.get(name)?.object;
      const declarations = { children: [], toolObjects: object ? [object] : [], isComplete: true };
      return [parent?.record?.settings, digestDeclarations(declarations, digest)];
    });
    return digest(JSON.stringify(texts)).slice(-16);
  }
}

function hasUnappliedChange({ action, pending, phase }: ObjectPlan): boolean {
  const isWaiting = phase === "Pending" || phase === "DelayingChanges";
  return isWaiting || pending !== undefined || ["apply", "recreate", "hold"].includes(action);
}
