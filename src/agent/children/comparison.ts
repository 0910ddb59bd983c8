import pLimit from "p-limit";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { TreeChanges } from "../../core/manifests/files/footprint.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Checkout } from "../source/checkout.ts";
import type { CompareOptions, Difference } from "../source/comparer.ts";
import { declarationsByName, pathsIn } from "../source/revision-content.ts";
import type { RunningStack } from "./running-stack.ts";

/** How many children render at once. */
const CONCURRENCY = 4;

interface Commits extends CompareOptions {
  readonly before: string;
  readonly after: Checkout;
  /** The parent's active revision, which declares the children that are running now. */
  readonly active: Checkout | undefined;
}

interface Parts {
  readonly running: (name: string) => RunningStack | undefined;
  readonly isInTransition: (name: string) => boolean;
  readonly source: SourcePort;
}

/**
 * The children whose content differs between two commits of their parent. A child that is not running
 * with the files that `after` declares cannot be rendered, and is judged by those files.
 *
 * @throws {SourceError}
 */
export async function compareChildren(
  { before, after, active, ...options }: Commits,
  children: readonly StackConfig[],
  { running, isInTransition, source }: Parts,
): Promise<Difference> {
  const { revision } = after.desired;
  const declared = declarationsByName(after);
  if (before === revision || declared.size + children.length === 0) return new Set();
  const current = children.filter(({ parent }) => parent?.isRemoved !== true);
  if (
    active === undefined ||
    current.some(({ name }) => isInTransition(name) || isStarting(running(name)))
  ) {
    return "pending";
  }
  const tree = await source.readRepositoryTree(before);
  const changes = new TreeChanges(tree, await source.readRepositoryTree(revision));
  // A child's footprint (the paths that it reads) is known only for the active commit. A change between
  // that commit and `before` may have added paths.
  const earlier = new TreeChanges(await source.readRepositoryTree(active.desired.revision), tree);
  const activeDeclared = declarationsByName(active);
  const changed = [...declared].flatMap(([name, each]) => {
    const paths = pathsIn(each);
    const hasRendered = running(name)?.source.active !== undefined;
    const isSame = hasRendered && paths.join() === pathsIn(activeDeclared.get(name)).join();
    return !isSame && paths.length > 0 && changes.touches(paths) ? [name] : [];
  });
  const results = await pLimit(CONCURRENCY).map(current, async (config) => {
    const child = running(config.name)?.source;
    if (child?.active === undefined) return new Set<string>();
    const { footprint = ["."] } = child.active;
    const isTouched =
      declaresChildren(config) || [changes, earlier].some((each) => each.touches(footprint));
    if (!isTouched) return new Set<string>();
    const result = await child.pins.comparer.compareCommits(before, revision, options);
    return typeof result === "string" || result.size === 0
      ? result
      : new Set([config.name, ...result]);
  });
  if (results.includes("pending")) return "pending";
  const names = [
    ...changed,
    ...results.flatMap((each) => (typeof each === "string" ? [] : [...each])),
  ];
  return names.length === 0 && results.includes("unknown") ? "unknown" : new Set(names);
}

function isStarting(child: RunningStack | undefined): boolean {
  if (child === undefined) return false;
  const { source, status } = child;
  const hasStopped =
    source.pins.isPinned ||
    status.problems.length > 0 ||
    status.refusals.some(({ code }) => code !== "held-by-parent");
  return source.active === undefined && !hasStopped;
}
