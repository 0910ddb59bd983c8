import {
  listChangedChildren,
  listRelocatedChildren,
} from "../../core/children/declarations/newest-declarations.ts";
import {
  type ChildRollout,
  findChildRollouts,
  listDescendants,
  type RolloutStart,
} from "../../core/report/history/children.ts";
import { computeChildrenOnly } from "../../core/report/history/children-only.ts";
import type { RolloutOrigin } from "../../core/report/history/transitions.ts";
import { serializeRollouts } from "../../core/state/records/rollout-history.ts";
import { findOwnRollout, indexOfRollout } from "../../core/state/rollback/tree-history.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { ParentRecord } from "../children/parent-record.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { RolloutRegistry } from "./child-rollouts.ts";

type Records = readonly RolloutRecord[];

interface Deps {
  readonly setup: Pick<StackSetup, "config">;
  readonly registry: RolloutRegistry;
  readonly source: Pick<SourceTracker, "active">;
  readonly holds: StackHolds;
  readonly state: Pick<InheritingStateStore, "current" | "isWritable" | "write">;
}

interface History {
  /** The tree's rollouts, newest first. */
  history(): Records;
  begin(history: Records, origin: RolloutOrigin): Promise<Records>;
  readonly mask: (text: string) => string;
}

/**
 * Keeps a tree's history going while the children follow commits that their parent does not run.
 * Async methods throw `ClusterError`.
 */
export class ChildrenOnlyRecorder {
  readonly #deps: Deps;
  readonly #history: History;

  constructor(deps: Deps, history: History) {
    this.#deps = deps;
    this.#history = history;
  }

  /** Stores the rollout that these rollouts of children begin, if any. Calls must not overlap. */
  async begin(starts: readonly RolloutStart[]): Promise<void> {
    const released = starts.find(({ isReleased }) => isReleased);
    const commit = released?.commit ?? this.#given.commit;
    const isAhead =
      released !== undefined || this.#given.isAhead || this.#deps.holds.has("approval");
    const history = this.#history.history();
    const [newest] = history;
    if (!isAhead || !newest || newest.commit === commit || !this.#deps.state.isWritable) return;
    const { content, declarations, inputs, location } = findOwnRollout(history, newest);
    const origin: RolloutOrigin = {
      trigger: "commit",
      commit,
      childrenOnly: true,
      ...(inputs !== undefined && { inputs }),
      ...(location && { location }),
      ...(content !== undefined && { content }),
      ...(declarations !== undefined && { declarations }),
    };
    // A child that waited, as for an approval, joins the rollout of its commit.
    const unlisted = starts.filter((each) => !history.some((own) => own.commit === each.commit));
    if (findChildRollouts(unlisted, origin, newest).length === 0) return;
    const [begun] = await this.#history.begin(history, origin);
    await this.#deps.state.write(() => {
      const latest = this.#history.history();
      if (begun === undefined || indexOfRollout(latest, newest) !== 0) return {};
      return { childRollouts: serialize([{ ...begun, number: newest.number }, ...latest]) };
    });
  }

  /** Computes the stored rollouts again from the descendants' records. */
  async update(listChildren: () => readonly ChildRollout[]): Promise<void> {
    const { state } = this.#deps;
    const base = state.current?.content.childRollouts;
    if (base === undefined) return;
    const context = { descendants: listDescendants(listChildren()), mask: this.#history.mask };
    const text = serialize(computeChildrenOnly(this.#history.history(), context));
    if (text === base) return;
    await state.write(({ childRollouts }) =>
      childRollouts === base ? { childRollouts: text || undefined } : {},
    );
  }

  /** For a new record. A rollback to it must leave these children where they are. */
  describeDeclarations(): Pick<RolloutRecord, "changedChildren" | "movedChildren"> {
    const { declarations, isAhead } = this.#given;
    const own = this.#deps.source.active?.declarations;
    if (!isAhead || !own || !declarations) return {};
    const changedChildren = [...listChangedChildren(own, declarations)];
    const movedChildren = [...listRelocatedChildren(own, declarations)];
    return changedChildren.length === 0 ? {} : { changedChildren, movedChildren };
  }

  /** Whether the children have rolled out a later commit than any that their parent can run now. */
  get isNewest(): boolean {
    return this.#given.isAhead === true && this.#history.history()[0]?.childrenOnly === true;
  }

  get #given(): ParentRecord {
    return this.#deps.registry.children.feedOf(this.#deps.setup.config.name).record;
  }
}

function serialize(history: Records): string {
  return serializeRollouts(history.filter(({ childrenOnly }) => childrenOnly));
}
