import type { StackConfig } from "../../../core/config/agent-config.ts";
import { describeRef, followsBranch } from "../../../core/config/git/ref.ts";
import { TreeChanges } from "../../../core/manifests/files/footprint.ts";
import {
  isWithin,
  normalizeFolder,
  type TreeEntry,
} from "../../../core/manifests/files/source-tree.ts";
import { valuesFolderOf } from "../../../core/manifests/render/published-chart.ts";
import { configureOtherTarget, listInRepository } from "../../../core/release/versions/targets.ts";
import type { Origin } from "../../../core/release/versions/versions.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { readEditable } from "../../adopt/draft-commit.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { namesPath } from "../../source/render/published-chart.ts";
import { findBaseBranch } from "../base-branch.ts";
import { type SearchResult, VersionSearch } from "./search.ts";
import { type KnownFamily, TargetRenderer, type TargetRoute } from "./target.ts";

/** What a promotion would commit on top of the tip of the branch that people write the target's files to. */
export type VersionPlan =
  | Exclude<SearchResult, { kind: "edits" }>
  | (Extract<SearchResult, { kind: "edits" }> & {
      readonly commit: string;
      readonly entries: readonly TreeEntry[];
      /** The edited files as they were. */
      readonly originals: ReadonlyMap<string, string>;
    });

export interface VersionRequest {
  readonly setup: StackSetup;
  readonly family: KnownFamily;
  /** A stack's name, or a path from the repository's root. */
  readonly to: string;
  /** See `VersionPromotion`. */
  readonly inheritedFrom?: string | undefined;
}

/** Each stack and target have a branch of their own. So has the command, whose pull request the agent leaves alone. */
export function versionBranchOf({ setup, to }: VersionRequest, isCommand = false): string {
  const words = normalizeFolder(to)
    .replaceAll(/[^a-z\d]+/gi, "-")
    .slice(-60);
  return `lockstep/${setup.clusterName}/${setup.config.name}.${isCommand ? "once" : "promote"}-to-${words}`;
}

/** The branch that the promotion's pull request targets. @throws {SourceError} */
export async function findTargetBranch({ setup, to }: VersionRequest): Promise<string> {
  const stacks = setup.stacks.current;
  return findBaseBranch(setup, stacks.lineageOf(findTargetStack(to, setup) ?? setup.config)[0]);
}

/** The stack with this name, or else the first that reads this folder, or the only one that has this values file. */
function findTargetStack(to: string, { config, stacks }: StackSetup): StackConfig | undefined {
  const path = normalizeFolder(to);
  const all = listInRepository(config, stacks.current);
  const [reader, second] = all.filter(({ helm, source }) =>
    helm.valuesFiles.some((each) => namesPath(valuesFolderOf(source.path), each, path)),
  );
  return (
    stacks.current.get(to) ??
    all.find(({ source }) => normalizeFolder(source.path) === path) ??
    (second === undefined ? reader : undefined)
  );
}

/**
 * @param previous An earlier plan for the same versions. It is returned if no file has changed that it depends on.
 * @throws {AgentError}
 */
export async function planVersions(
  request: VersionRequest & { readonly branch: string; readonly origin: Origin },
  previous?: VersionPlan,
): Promise<VersionPlan> {
  const { branch, family, origin, setup } = request;
  const [root = setup.config] = setup.stacks.current.lineageOf(setup.config);
  if (!followsBranch(root.source)) return refuse(`the source is ${describeRef(root.source)}`);
  const source = setup.openOtherSource({ ...root, source: { ...root.source, branch } });
  try {
    const commit = await source.findTip();
    const entries = await source.readRepositoryTree(commit);
    const isCurrent =
      previous?.kind === "edits" &&
      !new TreeChanges(previous.entries, entries).touches(previous.footprint);
    if (isCurrent) return previous;
    const target = await findTarget(request, source, entries);
    if ("kind" in target) return target;
    const renderer = new TargetRenderer(setup, family, findRoute(request));
    const search = new VersionSearch({ setup, renderer, target, origin, source, commit, entries });
    const result = await search.run();
    if (result.kind !== "edits") return result;
    const originals = new Map<string, string>();
    for (const { oid, path } of entries.filter((each) => result.files.has(each.path))) {
      originals.set(path, (await readEditable(source, oid)) ?? "");
    }
    return { ...result, commit, entries, originals };
  } finally {
    await source.close();
  }
}

function findRoute({ inheritedFrom, setup: { config, stacks } }: VersionRequest): TargetRoute {
  const lineage = stacks.current.lineageOf(config);
  const index = lineage.findIndex(({ name }) => name === inheritedFrom);
  if (index >= 0) return { counterpartsOf: lineage.slice(index + 1), isOptional: false };
  const isParent = stacks.current.childrenOf(config.name).length > 0;
  return { counterpartsOf: isParent ? [] : [config], isOptional: true };
}

type Refusal = Exclude<VersionPlan, { kind: "edits" }>;

function refuse(reason: string): Refusal {
  return { kind: "refused", reason };
}

async function findTarget(
  { branch, inheritedFrom, setup, to }: VersionRequest & { readonly branch: string },
  source: SourcePort,
  entries: readonly TreeEntry[],
): Promise<StackConfig | Refusal> {
  const { config } = setup;
  const stacks = setup.stacks.current;
  const known = findTargetStack(to, setup);
  if (known !== undefined) return checkOwnTarget(known, setup);
  const path = normalizeFolder(to);
  const entry = entries.find((each) => isWithin(each.path, path));
  if (entry === undefined) {
    return {
      kind: "unrelated",
      reason: `it is no stack of this agent, and no path on branch ${branch}`,
    };
  }
  const text = entry.path === path ? await readEditable(source, entry.oid) : undefined;
  const isValuesFile =
    text !== undefined && config.helm.valuesFiles.length > 0 && !/^apiVersion:/m.test(text);
  return configureOtherTarget(
    { path, isValuesFile },
    stacks.get(inheritedFrom ?? "") ?? config,
    stacks,
  );
}

function checkOwnTarget(
  target: StackConfig,
  { config, stacks }: StackSetup,
): StackConfig | Refusal {
  const lineage = stacks.current.lineageOf(target);
  if (target.name === config.name || config.parent?.lineage.includes(target.name) === true) {
    return refuse("it is the stack itself, or its parent");
  }
  const isHere =
    listInRepository(config, stacks.current).includes(target) &&
    lineage.every(({ parent, source }) => followsBranch(source) && (parent?.sharesCommit ?? true));
  return isHere ? target : refuse("its files are not on a branch of the same repository");
}
