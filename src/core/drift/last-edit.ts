import { CONTROL_KEYS } from "../model/base/control-keys.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  parseStrictJson,
  textAt,
} from "../model/object/json.ts";
import { annotationOf } from "../model/object/live-object.ts";
import type { FoundDrift } from "./analysis.ts";
import {
  differenceSets,
  type FieldNode,
  type FieldSet,
  hasPath,
  isLeaf,
  nodeAt,
  unionAll,
} from "./ownership/fields/field-set.ts";
import {
  isOwnEntry,
  type ManagerEntry,
  readManagerEntries,
} from "./ownership/fields/manager-entry.ts";
import { metadataPath } from "./ownership/fields/path.ts";
import { valueIn } from "./ownership/fields/resolution.ts";

/** An object's latest write, if a person made it, as the policy of `install --record-users` saw it. */
export interface LastEdit {
  readonly user: string;
  /** The fields that Lockstep owned until this write. */
  readonly taken: FieldSet;
  /** The fields that had an owner before the write, and after it. Subresources do not count. */
  readonly ownedBefore: FieldSet;
  readonly ownedAfter: FieldSet;
}

export const LAST_EDIT_PATH = metadataPath("annotations", CONTROL_KEYS.lastEdit);

/**
 * Reads the mark, which holds the user and `managedFields` before and after the write. It counts
 * only while `managedFields` are as the write left them. So one that outlived its policy does not,
 * nor one that a client wrote, because that client then owns it.
 */
export function readLastEdit(live: JsonObject, manager: string): LastEdit | undefined {
  const text = annotationOf(live, CONTROL_KEYS.lastEdit);
  const mark = text === undefined ? undefined : parseStrictJson(text)?.value;
  const user = textAt(mark, "user");
  if (!user) return undefined;
  // The policy does not see subresources, and the `status` of some kinds accepts annotations.
  const after = readManagerEntries(live).entries.filter(
    ({ subresource, fields }) => subresource === "" || hasPath(fields, LAST_EDIT_PATH),
  );
  const rawAfter = after.map(({ raw }) => raw);
  const isCurrent = isJsonEqual(rawAfter, listAt(mark, "after"));
  if (!isCurrent || after.some(({ subresource }) => subresource !== "")) return undefined;
  const managedFields = listAt(mark, "before");
  const before = readManagerEntries({ metadata: { managedFields } }).entries;
  function ownFieldsOf(entries: readonly ManagerEntry[]): FieldSet {
    return fieldsOf(entries.filter((entry) => isOwnEntry(entry, manager)));
  }
  return {
    user,
    taken: differenceSets(ownFieldsOf(before), ownFieldsOf(after)),
    ownedBefore: fieldsOf(before),
    ownedAfter: fieldsOf(after),
  };
}

function fieldsOf(entries: readonly ManagerEntry[]): FieldSet {
  return unionAll(entries.map(({ fields }) => fields));
}

/** The user of the last edit, if that write alone made the field differ from what Lockstep applied. */
export function findUser(
  { drift, parsedPath: path }: Pick<FoundDrift, "drift" | "parsedPath">,
  edit: LastEdit | undefined,
): string | undefined {
  if (edit === undefined) return undefined;
  // A value without such an owner was set through a subresource, as by `kubectl scale`.
  if (drift.class !== "removed" && !hasPath(edit.ownedAfter, path)) return undefined;
  const isCause =
    drift.class === "added"
      ? nodeAt(edit.ownedBefore, path) === undefined
      : coversValue(nodeAt(edit.taken, path), drift.desired);
  return isCause ? edit.user : undefined;
}

/** Whether the node has every part of the value. It lacks those that an earlier write took. */
function coversValue(node: FieldNode | undefined, value: Json = null): boolean {
  if (node === undefined) return false;
  const children = [...node.children.nodes.values()];
  if (isLeaf(node)) return true;
  const parts = isJsonList(value) || isJsonObject(value) ? Object.values(value) : [];
  const covered = children.filter((child) => {
    const part = valueIn(value, [child.element]);
    return part !== undefined && coversValue(child, part);
  });
  return covered.length === parts.length;
}
