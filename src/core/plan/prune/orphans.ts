import { CONTROL_KEYS } from "../../base/control-keys.ts";
import { textAt } from "../../object/json.ts";
import { annotationOf, idOf, uidOf } from "../../object/live-object.ts";
import type { ObjectKey } from "../../object/object-id.ts";
import {
  answered,
  findEarlier,
  joinQueried,
  type Queried,
  selectOrphan,
  type World,
} from "../context/world.ts";
import { type ChosenMode, chooseMode, modeIn, originText } from "../model/mode.ts";
import { findKeepReason } from "../policy/keep.ts";
import type { Orphan } from "./dependents.ts";

/** The members of the stack that Git no longer has, each with the reason to keep it, if there is one. */
export function findOrphans(world: World): Queried<readonly Orphan[]> {
  const members = [...world.select(selectOrphan)];
  if (members.length === 0) return answered([]);
  const wanted = world.look.memos.call(toSet, world.select(selectWantedUid));
  const found = members.flatMap(([key, object]) => {
    // Git has the same object under another API group.
    if (wanted.has(uidOf(object))) return [];
    const orphan = {
      key,
      ref: { id: idOf(object), apiVersion: textAt(object, "apiVersion") ?? "" },
      object,
    };
    const reason = findKeepReason(object, world.look);
    const { value: keep, queries } =
      reason === undefined ? explainKeptByMode(orphan, world) : answered(reason);
    return [{ value: [{ ...orphan, keep }], queries }];
  });
  return joinQueried(found);
}

function selectWantedUid(key: ObjectKey, { cases }: World): string | undefined {
  const live = cases.get(key)?.live;
  return live && uidOf(live);
}

function toSet(uids: ReadonlyMap<ObjectKey, string>): ReadonlySet<string> {
  return new Set(uids.values());
}

/**
 * Why the mode keeps an orphan from being deleted; `undefined`: it is enforced. Git no longer has its annotation: what it said is
 * remembered, or read from the commit at which the object was last applied. Where nobody knows, kind and stack decide.
 */
function explainKeptByMode(
  orphan: Omit<Orphan, "keep">,
  world: World,
): Queried<string | undefined> {
  const { memory, rules } = world.look;
  const { id } = orphan.ref;
  const known = memory.get(orphan.key)?.ownMode;
  if (known !== undefined) {
    return answered(keptBy(chooseMode(id, known === "none" ? undefined : known, rules)));
  }
  const byRules = chooseMode(id, undefined, rules);
  if (byRules.mode !== "enforce") return answered(keptBy(byRules));
  return keptByCommit(orphan, world);
}

function keptByCommit(
  { ref, object }: Omit<Orphan, "keep">,
  world: World,
): Queried<string | undefined> {
  const commit = annotationOf(object, CONTROL_KEYS.revision);
  if (commit === undefined) return answered(undefined);
  const { value: manifest, queries } = findEarlier(ref, commit, world);
  if (manifest === undefined || manifest === "unreachable") {
    const value = `its mode at commit ${commit.slice(0, 10)} cannot be read from the repository`;
    return { value, queries };
  }
  if (manifest === "lost") return answered(undefined);
  return answered(keptBy(chooseMode(ref.id, modeIn(manifest.body), world.look.rules)));
}

function keptBy(chosen: ChosenMode): string | undefined {
  if (chosen.mode === "enforce") return undefined;
  return `mode ${chosen.mode}${originText(chosen)} disables pruning`;
}

/** Selects the applied objects that cannot be read, with the reason. */
export function selectUnreadable(key: ObjectKey, { cases, look }: World): string | undefined {
  const sighting = look.sightings.get(key);
  if (sighting?.kind !== "unreadable") return undefined;
  const wasApplied = look.members.has(key) || (cases.get(key)?.memory.uid ?? "") !== "";
  return wasApplied ? sighting.reason : undefined;
}
