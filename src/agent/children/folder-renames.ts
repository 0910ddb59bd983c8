// A confirmation is given at a commit, and a setting such as `children.name` renames a folder's child without one.
// What was confirmed before that must not give up the child's data.

import { findDeclared, type LoggedChange, mayChange } from "../../core/changes/log.ts";
import { isChildFolder } from "../../core/children/declarations/folders.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import type { StackLookup } from "./removal-holds.ts";

/**
 * The commit at which a change of settings renamed or moved a folder's child. No confirmation up to that
 * commit counts. `undefined` once a command has confirmed again, or a commit has changed the declaration.
 */
export function findUnconfirmedRename(child: StackConfig, lookup: StackLookup): string | undefined {
  const rename = findRename(child, lookup);
  if (rename === undefined) return undefined;
  const isConfirmed = [...(child.parent?.lineage ?? []), child.name].some((name) => {
    const { confirmedAt = "" } = lookup.running(name)?.state.current?.content ?? {};
    return Date.parse(confirmedAt) >= Date.parse(rename.seenAt);
  });
  return isConfirmed ? undefined : rename.commit;
}

function findRename(
  { name, parent, source }: StackConfig,
  lookup: StackLookup,
): LoggedChange | undefined {
  const above = parent && parent.tool === undefined ? lookup.running(parent.name) : undefined;
  const change = above?.source.changes.log?.changes.find(
    (each) => each.only === undefined && mayChange(each, STACK_PREFIX + name),
  );
  if (above === undefined || change?.isInput !== true) return undefined;
  const isRenamed =
    findDeclared(change, name) !== "added" && isChildFolder(source.path, above.setup.config);
  return isRenamed ? change : undefined;
}
