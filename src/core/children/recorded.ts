import type { StackConfig } from "../config/agent-config.ts";
import { Memos } from "../model/base/memoize.ts";
import { compareText } from "../model/base/text.ts";
import { parseJson, textAt } from "../model/object/json.ts";
import type { RecordedChild } from "../state/records/child-record.ts";
import type { ChildConfig } from "./settings/inheritance.ts";
import type { StateOwners } from "./settings/names.ts";
import { childConfigFromRecord, restoreFromState } from "./tree.ts";

/**
 * Builds the settings of the children that have a state ConfigMap and are not among `knownStacks`. Each
 * is listed after its parent.
 * @param configure Lets a caller that asks repeatedly cache the results of `configureFromState`.
 */
export function findChildrenFromState(
  knownStacks: readonly StackConfig[],
  states: StateOwners,
  agentNamespace: string,
  configure = configureFromState,
): readonly ChildConfig[] {
  const names = new Set(knownStacks.map(({ name }) => name));
  const unknownStates = [...states.values()].flatMap((each) =>
    each === "foreign" || names.has(each.name) ? [] : each,
  );
  const byParent = Map.groupBy(unknownStates, ({ parent }) => parent);
  const stacks = [...knownStacks];
  const children: ChildConfig[] = [];
  // The loop appends to `stacks`, so it also visits the children that it finds.
  for (const parent of stacks) {
    for (const state of byParent
      .get(parent.name)
      ?.toSorted((a, b) => compareText(a.name, b.name)) ?? []) {
      const child = configure(state, parent, agentNamespace);
      stacks.push(child);
      children.push(child);
    }
  }
  return children;
}

export function configureFromState(
  state: RecordedChild,
  parent: StackConfig,
  agentNamespace: string,
): ChildConfig {
  const partial = childConfigFromRecord(state, parent, agentNamespace);
  // Keep the stored record, so that a write of the state ConfigMap does not replace it with
  // these partial settings.
  const record = { parent: state.parent, root: state.root, settings: state.settings };
  const declaredNamespace = textAt(parseJson(state.settings), "declaredNamespace");
  return {
    ...partial,
    parent: { ...partial.parent, record, ...(declaredNamespace && { declaredNamespace }) },
  };
}

/**
 * A child with its stored declaration, and what it inherits from those of its ancestors. A plan needs
 * settings such as `ignore` and `helm.record`, which `configureFromState` leaves out.
 */
export function restoreChild(
  { name, parent: info }: StackConfig,
  stacks: readonly StackConfig[],
  states: StateOwners,
  agentNamespace: string,
): ChildConfig | undefined {
  const parent = stacks.find((each) => each.name === info?.name);
  if (parent === undefined) return undefined;
  const restoredParent = restoreChild(parent, stacks, states, agentNamespace) ?? parent;
  return restoreFromState(restoredParent, name, { agentNamespace, memos: new Memos(), states })
    ?.child;
}
