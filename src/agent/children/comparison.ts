import pLimit from "p-limit";
import type { ChangedStacks } from "../../core/changes/content.ts";
import { declarationsByName } from "../../core/changes/content.ts";
import { pathsInDeclaration } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { TreeChanges } from "../../core/manifests/files/footprint.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Checkout } from "../source/checkout.ts";
import type { CompareOptions } from "../source/comparer.ts";
import { type StackLookup } from "./removal-holds.ts";
import type { RunningStack } from "./running-stack.ts";

/** How many children render at once. */
const CONCURRENCY = 4;

interface Comparison extends CompareOptions {
  /** The id of the parent's earlier commit. */
  readonly before: string;
  /** The parent's later commit, rendered. */
  readonly after: Checkout;
  /** The parent's active revision, which declares the children that are running now. */
  readonly active: Checkout | undefined;
}

interface Deps extends Pick<StackLookup, "running" | "isInTransition"> {
  readonly source: SourcePort;
}

/**
 * The children whose content differs between two commits of their parent. Each child that may have
 * changed is rendered at both commits. That is not enough if the child has no active revision, or
 * if its declared paths differ between the parent's active commit and the later one. Such a child
 * counts as changed if any file under its declared paths has changed.
 *
 * @returns `pending` while the parent has no active revision or a child is starting or stopping.
 * `unknown` if no change was found, but a child could not be compared.
 * @throws {SourceError}
 */
export async function compareChildren(
  { before, after, active, ...options }: Comparison,
  children: readonly StackConfig[],
  { running, isInTransition, source }: Deps,
): Promise<ChangedStacks> {
  const { revision } = after.desired;
  function isInScope({ name }: { readonly name: string }): boolean {
    return options.onlyChildren?.includes(name) ?? true;
  }
  const declarationsAfter = declarationsByName(after);
  if (before === revision || declarationsAfter.size + children.length === 0) return new Set();
  const declaredChildren = children.filter(
    (each) => each.parent?.isRemoved !== true && isInScope(each),
  );
  const isAnyStarting = declaredChildren.some(
    ({ name }) => isInTransition(name) || isStarting(running(name)),
  );
  if (active === undefined || (isAnyStarting && options.cannotWait !== true)) return "pending";
  const treeBefore = await source.readRepositoryTree(before);
  const changes = new TreeChanges(treeBefore, await source.readRepositoryTree(revision));
  // A child's footprint (the paths that it reads) is known only for the active commit. If a file in
  // it differs between the active commit and `before`, the footprint may not be valid for `before`,
  // so the child must be rendered. The same goes if a force-push has removed the active commit.
  const activeTree = await source
    .readRepositoryTree(active.desired.revision)
    .catch(tolerate(SourceError, "lost-commit"));
  const changesFromActiveToBefore = activeTree && new TreeChanges(activeTree, treeBefore);
  const activeDeclarations = declarationsByName(active);
  const unrenderableChangedChildren = [...declarationsAfter].flatMap(([name, each]) => {
    const paths = isInScope(each) ? pathsInDeclaration(each) : [];
    const hasRendered = running(name)?.source.active !== undefined;
    const canRender =
      hasRendered && paths.join() === pathsInDeclaration(activeDeclarations.get(name)).join();
    return !canRender && paths.length > 0 && changes.touches(paths) ? [name] : [];
  });
  const results = await pLimit(CONCURRENCY).map(declaredChildren, async (config) => {
    const child = running(config.name)?.source;
    if (child?.active === undefined) return new Set<string>();
    // If the footprint is unknown, assume that the child reads the whole repository.
    const { footprint = ["."] } = child.active;
    const mayHaveChanged =
      declaresChildren(config) ||
      [changes, changesFromActiveToBefore].some((each) => each?.touches(footprint) ?? true);
    if (!mayHaveChanged) return new Set<string>();
    const whole = { ...options, onlyChildren: undefined };
    const result = await child.comparer.compareCommits(before, revision, whole);
    if (result === "unknown" && options.countsUnknown === true && changes.touches(footprint)) {
      return new Set([config.name]);
    }
    return typeof result === "string" || result.size === 0
      ? result
      : new Set([config.name, ...result]);
  });
  if (results.includes("pending")) return "pending";
  const names = [
    ...unrenderableChangedChildren,
    ...results.flatMap((each) => (typeof each === "string" ? [] : [...each])),
  ];
  return names.length === 0 && results.includes("unknown") ? "unknown" : new Set(names);
}

/** Whether a running child has no revision yet, but is expected to get one. */
function isStarting(child: RunningStack | undefined): boolean {
  if (child === undefined) return false;
  const { source, status } = child;
  // `refusals` are API, Git or forge errors. `held-by-parent` only means that the child is waiting
  // for a commit from its parent.
  const isBlocked =
    source.target.kind === "pinned" ||
    status.problems.length > 0 ||
    status.refusals.some(({ code }) => code !== "held-by-parent");
  return source.active === undefined && !isBlocked;
}
