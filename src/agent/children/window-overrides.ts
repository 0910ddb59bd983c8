import {
  type Declaration,
  findChild,
  haveSameSettings,
} from "../../core/children/declarations/declarations.ts";
import { sharesCommitOf } from "../../core/children/settings/record.ts";
import { WINDOW_TRAILER } from "../../core/config/windows/calendar.ts";
import { hasTrailer } from "../../core/model/base/trailer.ts";
import { textAt } from "../../core/model/object/json.ts";
import { readRecordedChild } from "../../core/state/records/child-record.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import type { Checkout } from "../source/checkout.ts";
import type { ChildRelease } from "../target/holds/released-children.ts";
import type { Family } from "./affected-children.ts";
import type { WindowOverrides } from "./parent-record.ts";
import type { RunningStack } from "./running-stack.ts";

/**
 * Decides which children are released, and stores that before any of them gets a commit. A release lasts
 * until the parent moves on.
 * @param isAhead Whether all children follow the tip anyway.
 * @returns `undefined` unless the parent's own window holds it. Its rollback applies to every child.
 * @throws {ClusterError}
 */
export async function updateWindowOverrides(
  parent: string,
  { holds, source }: RunningStack,
  family: Family,
  isAhead: boolean,
): Promise<WindowOverrides | undefined> {
  const { releasedChildren } = holds.window;
  if (isAhead || source.target.kind === "tip") await releasedChildren.store(new Map());
  const trailers = isAhead ? undefined : readTrailers(parent, source, family);
  if (trailers === undefined) return undefined;
  const { active, tipRevision: tip } = source;
  const { named, ahead, begunOverride } = trailers;
  const releases = new Map(await releasedChildren.read());
  const released = new Map<string, ChildRelease | undefined>();
  for (const name of new Set([...releases.keys(), ...named, ...ahead])) {
    // A release neither adds a child nor removes one.
    const own = findChild(holds.declarations.hold?.declarations ?? active?.declarations, name);
    if (own === undefined) continue;
    const release = nextRelease(own, releases.get(name), tip, named.includes(name));
    if (release !== undefined) releases.set(name, release);
    // Without a release to keep, a child that the tip redeclares is held like its siblings.
    else if (findChild(tip?.declarations, name)) continue;
    released.set(name, release?.declaration && release);
  }
  await releasedChildren.store(releases);
  return { released, begunOverride };
}

/** @param own The child's declaration in the parent's revision. */
function nextRelease(
  own: Declaration,
  last: ChildRelease | undefined,
  tip: Checkout | undefined,
  isNamed: boolean,
): ChildRelease | undefined {
  if (tip === undefined) return last;
  const declaration = findChild(tip.declarations, own.name);
  return declaration && (isNamed || haveSameSettings(last?.declaration ?? own, declaration))
    ? { commit: tip.desired.revision, declaration }
    : last && { ...last, isHeld: true };
}

interface Trailers extends Pick<WindowOverrides, "begunOverride"> {
  /** The children that the tip's trailer names, or an earlier one that still counts. */
  readonly named: readonly string[];
  /** The children that have rolled out a later commit than their parent, by an earlier trailer. */
  readonly ahead: readonly string[];
}

function readTrailers(
  parent: string,
  { target, tipRevision, unchanged }: RunningStack["source"],
  family: Family,
): Trailers | undefined {
  if (target.kind !== "pinned" || target.cause !== "window") return undefined;
  const { desired, message = "" } = tipRevision ?? {};
  const mayOverride = target.pin.window?.status.mayOverride === true;
  const parentRollouts = parseRollouts(historyOf(parent, family));
  const ancestors = [...(family.tree().byName.get(parent)?.parent?.lineage ?? []), parent];
  // A later commit has ended an earlier trailer for the parent as a whole, but not for each child.
  const earlier = (mayOverride ? unchanged.held : []).flatMap((each) => {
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
  return { named, ahead, begunOverride: hasBegun ? commit : undefined };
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
