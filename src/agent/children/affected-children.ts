import { listTouchedChildren } from "../../core/changes/declaring.ts";
import type { StackTree } from "../../core/children/tree.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { TreeChanges } from "../../core/manifests/files/footprint.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { ActiveRevision } from "../target/tracker.ts";
import { commitFor, type ParentRecord } from "./parent-record.ts";
import type { RunningStack } from "./running-stack.ts";

/** Matches a Lockstep trailer. A trailer may apply to a child whose files did not change. */
const HAS_TRAILER = /^Lockstep-[\w-]+[ \t]*:/im;

export interface Family {
  readonly tree: () => StackTree;
  /** `undefined` unless the stack runs in this process with its current settings. */
  readonly running: (name: string) => RunningStack | undefined;
  readonly recordOf: (parent: string) => ParentRecord;
  /** The stacks that have a state ConfigMap. */
  readonly recordedNames: () => Iterable<string>;
  /** A stack's state ConfigMap, as last watched. */
  readonly stateConfigMapOf: (name: string) => JsonObject | undefined;
}

interface CommitChanges {
  readonly commit: string;
  readonly files: TreeChanges;
  readonly hasTrailer: boolean;
  /** Whether there may be other commits between the two, whose trailers are unknown. */
  readonly maySkipCommits: boolean;
}

/** `undefined` if the commits cannot be compared, so that anything may have changed. */
export async function readChanges(
  before: string,
  commit: string,
  source: SourcePort,
): Promise<CommitChanges | undefined> {
  if (before === "") return undefined;
  try {
    const { message, parents } = await source.readCommit(commit);
    const tree = await source.readRepositoryTree(before);
    const files = new TreeChanges(tree, await source.readRepositoryTree(commit));
    const maySkipCommits = parents?.includes(before) !== true;
    return { commit, files, hasTrailer: HAS_TRAILER.test(message), maySkipCommits };
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    return undefined;
  }
}

/** The children that get their commits from the parent. */
export function listFollowers(parent: string, { tree }: Family): readonly StackConfig[] {
  const { stacks = [] } = tree().children.get(parent) ?? {};
  return stacks.filter((each) => each.parent.sharesCommit);
}

/** The present commit of each child for which, with its descendants, a commit changes nothing. */
export function findUntouched(
  parent: string,
  changes: CommitChanges | undefined,
  family: Family,
): ReadonlyMap<string, string> {
  const untouched = new Map<string, string>();
  const record = family.recordOf(parent);
  if (changes === undefined) return untouched;
  for (const { name, children } of listUntouchedFollowers(parent, changes.commit, family)) {
    const child = family.running(name);
    if (child === undefined || needsCommit(child, changes)) continue;
    // The changes are those since the parent's commit, which a released child has left.
    const commit = record.released.has(name)
      ? undefined
      : commitFor(record, name, child.source.tip);
    if (commit === undefined) continue;
    // Until the child has rendered its commit, it is unknown which files it depends on.
    if (child.source.active?.desired.revision !== commit || mayTouch(child, changes)) continue;
    // With `children.folders`, a new folder declares a new descendant.
    if ((children?.folders.length ?? 0) > 0) continue;
    if (!mayTouchFollowers(name, child.source.active, changes, family)) untouched.set(name, commit);
  }
  return untouched;
}

/** Until a parent has passed on its commit, its children have the paths of their earlier declarations. */
function mayTouchFollowers(
  parent: string,
  { declarations, desired }: ActiveRevision,
  changes: CommitChanges,
  family: Family,
): boolean {
  const followerCount = listFollowers(parent, family).length;
  if (followerCount === 0 && !declarations?.children.length) return false;
  return (
    family.recordOf(parent).commit !== desired.revision ||
    findUntouched(parent, changes, family).size < followerCount
  );
}

/** One commit of a push may undo another, and a child's log must have both. */
function listUntouchedFollowers(
  parent: string,
  tip: string,
  family: Family,
): readonly StackConfig[] {
  const touched = listTouchedChildren(family.running(parent)?.source.changes.log, tip);
  return listFollowers(parent, family).filter(({ name }) => !touched.has(name));
}

/**
 * The descendants that a commit may change, while the parent has not rendered it. A change of a
 * parent's own files may affect all of them, through their declarations.
 */
export function listAffected(
  parent: string,
  changes: CommitChanges | undefined,
  family: Family,
): readonly string[] {
  const known = mayTouch(family.running(parent), changes) ? undefined : changes;
  return (family.tree().children.get(parent)?.stacks ?? [])
    .filter((child) => known === undefined || child.parent.sharesCommit)
    .flatMap(({ name }) => {
      const descendants = listAffected(name, known, family);
      return mayTouch(family.running(name), known) ? [name, ...descendants] : descendants;
    });
}

function mayTouch(stack: RunningStack | undefined, changes: CommitChanges | undefined): boolean {
  // The footprint is the paths that a stack reads. If it is unknown, assume the whole repository.
  return changes?.files.touches(stack?.source.active?.footprint ?? ["."]) ?? true;
}

/**
 * Whether a child needs a commit that changes none of its files. It needs:
 * - every commit while it has orphans to prune or move (a confirmation names the parent's tip);
 * - a commit with a Lockstep trailer while it is out of sync;
 * - a commit that may follow one with a trailer, while a window holds it;
 * - the commit for which a manual sync was requested.
 */
function needsCommit({ state, status }: RunningStack, changes: CommitChanges): boolean {
  return (
    status.orphans.some((each) => each.action !== "keep" || each.movingTo !== undefined) ||
    (changes.hasTrailer && !status.inSync) ||
    (changes.maySkipCommits && status.window !== undefined) ||
    state.current?.content.requestedSync === changes.commit
  );
}
