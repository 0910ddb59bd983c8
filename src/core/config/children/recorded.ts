import { groupBy } from "../../model/base/group-by.ts";
import { compareText } from "../../model/base/text.ts";
import { parseJson, textAt } from "../../model/object/json.ts";
import type { RecordedChild } from "../../plan/inventory/child-record.ts";
import type { StackConfig } from "../agent-config.ts";
import type { ChildConfig } from "./inheritance.ts";
import type { StateOwners } from "./names.ts";
import { childConfigFromRecord } from "./tree.ts";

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
  const byParent = groupBy(unknownStates, ({ parent }) => parent);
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
