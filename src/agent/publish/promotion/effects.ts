import { haveSameObjects } from "../../../core/changes/content.ts";
import { listChangedChildren } from "../../../core/children/declarations/newest-declarations.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { followsBranch } from "../../../core/config/git/ref.ts";
import {
  entriesInFootprint,
  type Footprint,
  TreeChanges,
} from "../../../core/manifests/files/footprint.ts";
import { normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { listPromotedVersions } from "../../../core/release/promotion/changes.ts";
import { listInRepository } from "../../../core/release/versions/targets.ts";
import { describeChanges } from "../../../core/release/versions/versions.ts";
import { summarizeCommit } from "../../../core/report/history/transitions.ts";
import { LINES_MAX, type PromotionEffects } from "../../../core/report/messages/promotion.ts";
import type { MergePreview } from "../../../ports/promotion-port.ts";
import { draftSource, indexByPath } from "../../adopt/draft-source.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { RenderSource } from "../../source/render/selection-options.ts";
import type { StackRegistry } from "../../stacks/registry.ts";
import { type PromotionTarget, TargetRenderer } from "../versions/target.ts";
import { createHider } from "./status-publisher.ts";

/** How many of the stacks that follow the branch are rendered for one promotion. */
const RENDERED_MAX = 20;

interface Deps {
  readonly setup: StackSetup;
  readonly registry: Pick<StackRegistry, "children" | "get">;
}

interface Promotion {
  readonly branch: string;
  readonly commit: string;
  readonly merge: MergePreview;
  /** The stacks that have proved the commit. */
  readonly stacks: readonly StackConfig[];
}

/** A stack that follows the branch. One of another cluster has no `config`. */
interface Follower {
  readonly name: string;
  readonly paths: Footprint;
  readonly config?: StackConfig;
}

/** The files and the commit before and after the promotion. */
type Sides = readonly (readonly [RenderSource, string])[];

/** What a promotion brings to the branch, and how much of it has run. @throws {AgentError} */
export async function findEffects(deps: Deps, promotion: Promotion): Promise<PromotionEffects> {
  const { mask, ports } = deps.setup;
  const { base, commits: added } = promotion.merge;
  const commits = await Promise.all(
    [...added].slice(0, LINES_MAX + 1).map(async (commit) => {
      const found = await ports.source.readCommit(commit).catch(tolerate(SourceError));
      const { subject = "" } = found ? summarizeCommit(found, (text) => mask.apply(text)) : {};
      return { commit, subject };
    }),
  );
  const tested = promotion.stacks.flatMap(({ name }) => {
    const stack = deps.registry.get(name);
    const log = stack?.source.changes.log;
    const versions = stack && log && listPromotedVersions(log, added, createHider(stack));
    return versions === undefined ? [] : { name, versions };
  });
  return { commits, tested, ...(base && (await compareFiles(deps, promotion, base))) };
}

async function compareFiles(
  deps: Deps,
  { branch, commit, stacks }: Promotion,
  base: string,
): Promise<Pick<PromotionEffects, "followers" | "untested">> {
  const { source } = deps.setup.ports;
  const before = await source.readRepositoryTree(base);
  const after = await source.readRepositoryTree(commit);
  const changes = new TreeChanges(before, after);
  const followers = await listFollowers(deps, branch);
  const paths = followers.length === 0 ? ["."] : followers.flatMap((each) => each.paths);
  const tried = new Set(
    entriesInFootprint(
      stacks.flatMap((each) => pathsOf(each, deps)),
      changes.entries,
    ),
  );
  const untested = entriesInFootprint(paths, changes.entries).filter((each) => !tried.has(each));
  const sides = [
    [draftSource(source, indexByPath(before)), base],
    [draftSource(source, indexByPath(after)), commit],
  ] as const;
  return {
    untested: untested.map(({ path }) => path),
    ...(followers.length > 0 && {
      followers: await compareFollowers(deps, followers, changes, sides),
    }),
  };
}

/** Parents come first, so that a child is compared if only its declaration has changed. */
async function compareFollowers(
  { registry, setup }: Deps,
  followers: readonly Follower[],
  changes: TreeChanges,
  sides: Sides,
): Promise<NonNullable<PromotionEffects["followers"]>> {
  const renderer = new TargetRenderer(setup, registry.children.family);
  const changed = new Map<string, readonly string[]>();
  let renderedCount = 0;
  for (const { config, name, paths } of followers) {
    if (!changes.touches(paths) && !changed.has(name)) continue;
    const stack = registry.get(name);
    const isRendered = config && stack && renderedCount < RENDERED_MAX;
    const { children = [], lines } = isRendered
      ? await compareStack(renderer, config, sides)
      : { lines: [] };
    renderedCount += 1;
    if (lines !== undefined) changed.set(name, stack ? lines.map(createHider(stack)) : []);
    for (const child of children) changed.set(child, []);
  }
  return [...changed].map(([name, lines]) => ({ name, lines }));
}

/** `lines` is absent if the stack's own objects stay. `children` are those whose declaration changes. */
async function compareStack(
  renderer: TargetRenderer,
  config: StackConfig,
  sides: Sides,
): Promise<{ readonly lines?: readonly string[]; readonly children?: readonly string[] }> {
  const rendered: PromotionTarget[] = [];
  for (const [source, commit] of sides) {
    const result = await renderer.render(config, source, commit);
    if (!("fault" in result)) rendered.push(result);
  }
  const [a, b] = rendered;
  if (a === undefined || b === undefined) return { lines: [] };
  const [earlier, later] = [a.checkout.declarations, b.checkout.declarations];
  return {
    ...(!haveSameObjects(a.checkout, b.checkout) && {
      lines: describeChanges(a.versions, b.versions),
    }),
    ...(earlier && later && { children: listChangedChildren(earlier, later) }),
  };
}

async function listFollowers(deps: Deps, branch: string): Promise<readonly Follower[]> {
  const { clusterName, config: own, ports, stacks } = deps.setup;
  const local = listInRepository(own, stacks.current)
    .filter(({ source }) => followsBranch(source) && source.branch === branch)
    .map((config) => ({ name: config.name, config, paths: pathsOf(config, deps) }));
  const remote = ((await ports.pullRequests?.readStatusFiles()) ?? [])
    .filter((file) => file.branch === branch && file.cluster !== clusterName)
    .flatMap(({ cluster, stacks: reported }) =>
      reported.map(({ name, paths = ["."] }) => ({ name: `${cluster}/${name}`, paths })),
    );
  return [...local, ...remote];
}

function pathsOf({ name, source }: StackConfig, { registry }: Deps): Footprint {
  return registry.get(name)?.source.active?.footprint ?? [normalizeFolder(source.path)];
}
