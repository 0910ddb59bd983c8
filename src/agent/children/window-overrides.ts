import { sharesCommitOf } from "../../core/config/children/record.ts";
import { WINDOW_TRAILER } from "../../core/config/windows/calendar.ts";
import { hasTrailer } from "../../core/model/base/trailer.ts";
import { textAt } from "../../core/model/object/json.ts";
import { readRecordedChild } from "../../core/plan/inventory/child-record.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import type { Family } from "./affected-children.ts";
import type { WindowOverrides } from "./parent-record.ts";
import type { RunningStack } from "./running-stack.ts";

/** `undefined` unless the parent's own window holds it. Its rollback applies to every child. */
export function findWindowOverrides(
  parent: string,
  { source: { pins, target, tipRevision } }: RunningStack,
  family: Family,
): WindowOverrides | undefined {
  if (target.kind !== "pinned" || target.cause !== "window") return undefined;
  const { declarations, desired, message = "" } = tipRevision ?? {};
  const mayOverride = target.pin.window?.status.mayOverride === true;
  const parentRollouts = parseRollouts(historyOf(parent, family));
  const ancestors = [...(family.tree().byName.get(parent)?.parent?.lineage ?? []), parent];
  // A later commit has ended an earlier trailer for the parent as a whole, but not for each child.
  const earlier = (mayOverride ? pins.unchanged.held : []).flatMap((each) => {
    const isForAll = ancestors.some((name) => overrides(each.message, name));
    return findChildrenToward(parent, family, (name) =>
      isForAll ? target.pin.window?.stacks.has(name) === true : overrides(each.message, name),
    ).filter((name) => !each.changed.includes(name));
  });
  const named = [
    ...findChildrenToward(parent, family, (name) => mayOverride && overrides(message, name)),
    ...earlier,
  ];
  function listOverridesAhead(name: string): readonly string[] {
    const history = historyOf(name, family);
    // Few histories have an override, so most need not be parsed.
    return parseRollouts(history.includes("overrodeWindow") ? history : "")
      .filter(
        ({ commit, overrodeWindow, start }) =>
          overrodeWindow === true &&
          start > (parentRollouts[0]?.start ?? "") &&
          parentRollouts.every((each) => each.commit !== commit),
      )
      .map(({ commit }) => commit);
  }
  const ahead = findChildrenToward(parent, family, (name) => listOverridesAhead(name).length > 0);
  const commit = desired?.revision ?? "";
  const hasBegun =
    named.length > 0 &&
    findChildrenToward(parent, family, (name) => listOverridesAhead(name).includes(commit)).length >
      0;
  return { named, ahead, tip: desired && { commit, declarations, hasBegun } };
}

function overrides(message: string, name: string): boolean {
  return message.includes(name) && hasTrailer(message, WINDOW_TRAILER, name);
}

function historyOf(name: string, family: Family): string {
  return textAt(family.stateConfigMapOf(name), "data", "rollouts") ?? "";
}

/** The children that match, or that pass the parent's commits on to a descendant that does. */
function findChildrenToward(
  parent: string,
  family: Family,
  matches: (name: string) => boolean,
): readonly string[] {
  /** The stack that gives this one its commits. Before the first record, only its state tells. */
  function sourceOf(name: string): string | undefined {
    const declared = family.tree().byName.get(name)?.parent;
    if (declared !== undefined) return declared.sharesCommit ? declared.name : undefined;
    const recorded = readRecordedChild(family.stateConfigMapOf(name) ?? {});
    return recorded && sharesCommitOf(recorded) ? recorded.parent : undefined;
  }
  const found = new Set(
    [...family.tree().byName.keys(), ...family.recordedNames()].filter(matches),
  );
  for (const name of found) found.add(sourceOf(name) ?? name);
  return [...found].filter((name) => sourceOf(name) === parent);
}
