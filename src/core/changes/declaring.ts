import { type Declarations, pathsInDeclaration } from "../children/declarations/declarations.ts";
import { overlayDeclarations } from "../children/declarations/newest-declarations.ts";
import { hasPlaceholderSettings } from "../children/settings/record.ts";
import type { StackConfig } from "../config/agent-config.ts";
import type { TreeChanges } from "../manifests/files/footprint.ts";
import { ancestorsOf, isWithin, normalizeFolder } from "../manifests/files/source-tree.ts";
import { once } from "../model/base/memoize.ts";
import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import type { CommitSummary } from "../state/status/stack-change.ts";
import type { Rendered } from "./changed-objects.ts";
import { type ChangeStep, declarationsOf, isRendered, type RenderOutcome } from "./extension.ts";
import { type ChangeLog, findDeclared, isMadeBy, type LoggedChange, mayChange } from "./log.ts";

/** An ancestor whose commits a stack gets, and the child that it passes them to. */
export interface Ancestor {
  readonly child: string;
  /** Absent if a command has opened the stack alone. */
  readonly log: ChangeLog | undefined;
}

/**
 * The commits that gave a child other settings, from the log of the nearest ancestor that knows of any.
 * @param range The commits since its last tip, newest first.
 * @param recorded The changes in its own log that are not examined again.
 * @param ancestors From its parent on.
 */
export function findDeclaring(
  range: readonly CommitSummary[],
  recorded: readonly LoggedChange[],
  ancestors: readonly Ancestor[],
): readonly CommitSummary[] {
  for (const { child, log } of ancestors) {
    if (log === undefined) return range;
    const naming = log.changes.filter((each) => mayDeclare(each, child));
    const found = range.filter(({ commit }) => naming.some((each) => isMadeBy(each, commit)));
    if (found.length > 0) return found;
    // A declaration may reach the child after its commit has, as when it waited for an approval.
    const [late] = naming.filter(({ objects }) => objects !== undefined);
    const isNew = late && late.seenAt >= (recorded[0]?.seenAt ?? "");
    if (isNew && !recorded.some((each) => isMadeBy(each, late.commit))) return [late];
  }
  return [];
}

/** What a parent declared at each commit of a push. Children follow what can be read in an invalid commit. */
export function mapDeclarations(
  steps: readonly ChangeStep[],
  before: Declarations | undefined,
): ReadonlyMap<string, Declarations> {
  const byCommit = new Map<string, Declarations>();
  let current = before;
  for (const { cause, outcome } of steps) {
    if (outcome !== undefined) {
      const own = declarationsOf(outcome);
      current = isRendered(outcome) ? own : overlayDeclarations(current, own);
    }
    if (current !== undefined) byCommit.set(cause.commit, current);
  }
  return byCommit;
}

/** The change of a parent that last added a child, unless its declaration has changed since. */
export function findCreation([parent]: readonly Ancestor[]): LoggedChange | undefined {
  const { child = "", log } = parent ?? {};
  const found = log?.changes.find((each) => mayDeclare(each, child));
  return found && findDeclared(found, child) === "added" ? found : undefined;
}

function mayDeclare(change: LoggedChange, child: string): boolean {
  return !change.isInput && change.only === undefined && mayChange(change, STACK_PREFIX + child);
}

/** Tells whether a commit between two renders touches a stack's own files. */
export function matchOwnFiles(
  before: Rendered | undefined,
  after: RenderOutcome,
  config: StackConfig,
): (files: TreeChanges) => boolean {
  const { parent, source } = config;
  const folder =
    parent?.isChartOnly || hasPlaceholderSettings(config) ? [] : [normalizeFolder(source.path)];
  const now = isRendered(after) ? (after.checkout.footprint ?? ["."]) : folder;
  const paths = [...now, ...(before?.checkout.footprint ?? [])];
  const isOfChild = once(() =>
    matchFilesOfChildren(before?.checkout.declarations, declarationsOf(after), source.path),
  );
  return (files) => files.touchesExcept(paths, (file) => isOfChild()(file));
}

/** A file in the folder of a child that both renders declare needs no render of the parent. */
function matchFilesOfChildren(
  before: Declarations | undefined,
  after: Declarations | undefined,
  parentPath: string,
): (file: string) => boolean {
  const [earlier, later] = [before ?? after, after ?? before].map((it) => it?.children ?? []);
  const folders = new Set(earlier?.flatMap(pathsInDeclaration))
    .intersection(new Set(later?.flatMap(pathsInDeclaration)))
    .values()
    .filter((each) => !isWithin(normalizeFolder(parentPath), each));
  const [ofChildren, declaring] = [new Set(folders), new Set(later?.map(({ file }) => file))];
  return (file) => !declaring.has(file) && ancestorsOf(file).some((each) => ofChildren.has(each));
}

/** The children whose files the commits that arrived with a parent's tip have touched. */
export function listTouchedChildren(log: ChangeLog | undefined, tip: string): ReadonlySet<string> {
  const changes = log?.changes.filter(
    ({ arrival, only }) => arrival === tip && only === "children",
  );
  return new Set(
    changes?.flatMap(({ objects = [] }) => objects.map(({ id }) => id.slice(STACK_PREFIX.length))),
  );
}
