import { listChangesUpTo } from "../../core/changes/log.ts";
import { findOwnChange } from "../../core/changes/own-changes.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackTree } from "../../core/children/tree.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SourceTracker } from "../target/tracker.ts";

interface Stack {
  readonly setup: Pick<StackSetup, "config" | "ports">;
  readonly source: Pick<SourceTracker, "changes" | "desired">;
  readonly holds: { readonly allowsWrites: boolean };
}

/**
 * The commit with which a parent began to deploy its present objects. That is a later one than in the
 * log if the change was held.
 */
export function findLastOwnChange(
  { holds, setup: { config, ports }, source }: Stack,
  previous: StackStatus["lastOwnChange"],
  tree: Pick<StackTree, "children">,
): StackStatus["lastOwnChange"] {
  const { changes, desired } = source;
  if (!declaresChildren(config) || desired === undefined) return previous;
  const running = changes.log ? listChangesUpTo(changes.log, desired.revision) : [];
  // The log may have dropped that change, which must not make each later commit one.
  const unlogged = { commit: running.length === 0 ? desired.revision : "", content: "" };
  const { commit, content } = findOwnChange(running, config.name) ?? unlogged;
  // A rejected declaration belongs to no child, so it counts as part of the parent.
  const { isComplete, rejected } = tree.children.get(config.name) ?? {};
  const text = JSON.stringify([commit, content, isComplete === false && rejected]);
  const digest = ports.digest(text).slice(-16);
  if (digest === previous?.digest) return previous;
  return holds.allowsWrites ? { commit: desired.revision, digest } : undefined;
}
