import type { Warning } from "../../core/manifests/manifest.ts";
import { mergeRepeatedWarnings } from "../../core/manifests/repeated-warnings.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import type { StackWait } from "../../core/plan/model/snapshot.ts";
import { applyOverrides } from "../../core/plan/stacks/overrides.ts";
import { createStackWait } from "../../core/plan/stacks/stack-wait.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { wordsOf } from "../../core/rollout/messages/message.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { checkOutSettingsOf } from "../source/checkout.ts";
import type { OtherStacks } from "./other-stacks.ts";
import type { SourceView } from "./stack-reader.ts";

/** Leaves a stack's objects to the later sources of its Application that define them too. */
export class SourceOverrides {
  /** The stacks of the later sources. */
  readonly stackNames: readonly string[];
  readonly #setup: StackSetup;
  readonly #otherStacks: Pick<OtherStacks, "readSource">;
  #waits: readonly StackWait[] = [];
  #warnings: readonly Warning[] = [];
  #last: { readonly inputs: readonly unknown[]; readonly desired: DesiredState } | undefined;

  constructor(setup: StackSetup, otherStacks: Pick<OtherStacks, "readSource">) {
    this.#setup = setup;
    this.#otherStacks = otherStacks;
    this.stackNames =
      setup.config.parent?.tool?.sourceOrder?.laterStacks.map(({ name }) => name) ?? [];
  }

  /** Changes wait while the objects of a later source are unknown. */
  get waits(): readonly StackWait[] {
    return this.#waits;
  }

  get warnings(): readonly Warning[] {
    return this.#warnings;
  }

  /** The desired state without the overridden objects. Unchanged inputs give the same object. */
  async apply(desired: DesiredState): Promise<DesiredState> {
    const { config } = this.#setup;
    const order = config.parent?.tool?.sourceOrder;
    if (order === undefined || this.stackNames.length === 0) return desired;
    const sources = await Promise.all(
      this.stackNames.map(async (name) => ({
        name,
        view: await this.#otherStacks.readSource(name),
      })),
    );
    this.#waits = sources.flatMap(({ name, view }) => findWait(name, view) ?? []);
    const inputs = [desired, ...sources.map(({ view }) => view?.checkout?.desired)];
    if (this.#last === undefined || !haveSameItems(this.#last.inputs, inputs)) {
      const byName = new Map(sources.map(({ name, view }) => [name, view?.checkout?.desired]));
      const result = applyOverrides(
        desired,
        order,
        (name) => byName.get(name),
        checkOutSettingsOf(config),
      );
      this.#warnings = mergeRepeatedWarnings(result.warnings);
      this.#last = { inputs, desired: result.desired };
    }
    return this.#last.desired;
  }
}

/** A later source whose tip is invalid stays at its last valid commit, so its objects are known. */
function findWait(name: string, view: SourceView | undefined): StackWait | undefined {
  const subject = "it is a later source of the Application";
  if (view === undefined) return createStackWait(name, "Unreadable", `${subject}, and cannot run`);
  if (view.fault === undefined) {
    return view.isAtTip
      ? undefined
      : createStackWait(name, "NotObserved", `${subject}, and has not read its newest commit`);
  }
  return view.checkout === undefined
    ? createStackWait(name, "Unreadable", `${subject}, ${wordsOf({ code: view.fault })}`)
    : undefined;
}
