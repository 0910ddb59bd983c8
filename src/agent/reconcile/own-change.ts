import { listChangesUpTo } from "../../core/changes/log.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { type StackTree } from "../../core/children/tree.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SourceTracker } from "../source/tracker.ts";

interface Stack {
  readonly setup: Pick<StackSetup, "config" | "ports">;
  readonly source: Pick<SourceTracker, "changes" | "desired" | "loader">;
  readonly state: { readonly allowsWrites: boolean };
}

/**
 * The commit with which a parent began to deploy its present objects. Unlike the log, it follows the active
 * revision, so a change that was held belongs to the commit that deploys it.
 */
export function findLastOwnChange(
  { setup: { config, ports }, source, state }: Stack,
  previous: StackStatus["lastOwnChange"],
  tree: Pick<StackTree, "children">,
): StackStatus["lastOwnChange"] {
  const { changes, desired, loader } = source;
  if (!declaresChildren(config) || desired === undefined) return previous;
  const { isComplete, rejected } = tree.children.get(config.name) ?? {};
  const own = changes.log && listChangesUpTo(changes.log, desired.revision).find((it) => !it.only);
  // A rejected declaration belongs to no child, so it counts as part of the parent.
  const unread = isComplete === false ? [rejected, own?.commit] : [];
  const settings = [config.mode, config.dependsOn, config.gates.healthChecks];
  const text = JSON.stringify([settings, [loader.digestContent(desired), unread]]);
  const digest = ports.digest(text).slice(-16);
  if (digest === previous?.digest) return previous;
  return state.allowsWrites ? { commit: desired.revision, digest } : undefined;
}
