import { isRemoteUrl } from "../git/address.ts";
import { DEFAULTS } from "../values/defaults.ts";
import { adoptBranchOf, expandBranchPattern, repositoryOrFolderKey } from "../values/git.ts";
import type { Conflict, Conflicts, RawValue } from "./raw-value.ts";

export const NON_BRANCH_REF_KEYS = ["tag", "semver", "commit", "revision", "artifact"];

/** The source, report and pull request branches of one stack, with defaults filled in. */
export interface StackBranches {
  readonly stack: RawValue;
  /** The position in `stacks`. */
  readonly index: number;
  /** The normalised repository URL, for comparing repositories. */
  readonly repository: string;
  readonly sourceBranch: string;
  readonly reportBranch: string;
  readonly pullRequestBranch: string;
}

export function listStackBranches(config: RawValue): readonly StackBranches[] {
  return config.at("stacks").items.map((stack, index) => {
    const names = {
      cluster: config.text("cluster", "name") ?? "",
      stack: stack.text("name") ?? "",
    };
    const reportPattern = stack.text("reports", "branch") ?? DEFAULTS.reportBranch;
    return {
      stack,
      index,
      repository: repositoryOrFolderKey(stack.text("source", "url") ?? ""),
      sourceBranch: stack.text("source", "branch") ?? DEFAULTS.sourceBranch,
      reportBranch: expandBranchPattern(reportPattern, names),
      pullRequestBranch: adoptBranchOf(names),
    };
  });
}

/**
 * Whether two branches cannot coexist. Git cannot have both `a` and `a/b`, because a ref is stored
 * as a file.
 */
function refsCollide(a: string, b: string): boolean {
  return a === b || a.startsWith(`${b}/`) || b.startsWith(`${a}/`);
}

/** Checks the branches that a stack pushes to against those of the stacks in the same repository. */
export function* findBranchConflicts(own: StackBranches, all: readonly StackBranches[]): Conflicts {
  const inRepository = all.filter(({ repository }) => repository === own.repository);
  const promotionConflict = findPromotionConflict(own, inRepository);
  if (promotionConflict !== undefined) yield promotionConflict;
  yield* findWaveConflicts(own.stack);
  yield* findTargetConflicts(own.stack);
  // Drift reports that were pushed to a source branch would be synced to the cluster.
  const synced = inRepository.find((each) => refsCollide(own.reportBranch, each.sourceBranch));
  if (synced === undefined) return;
  yield own.stack
    .at("reports", "branch")
    .conflict(
      `conflicts with the source branch of stacks[${synced.index}] in the same repository`,
      "a dedicated branch: the names must differ, and neither may be a path prefix of the other",
    );
}

/**
 * Lockstep overwrites the pull request's branch on every update, so it must not collide with a
 * source or report branch.
 */
export function* findAdoptBranchConflicts(
  own: StackBranches,
  all: readonly StackBranches[],
): Conflicts {
  const section = own.stack.at("reports", "pullRequest");
  const collision = all
    .filter(({ repository }) => section.isMapping && repository === own.repository)
    .flatMap(({ index, sourceBranch, reportBranch }) => [
      { branch: sourceBranch, key: `stacks[${index}].source.branch` },
      { branch: reportBranch, key: `stacks[${index}].reports.branch` },
    ])
    .find(({ branch }) => refsCollide(own.pullRequestBranch, branch));
  if (collision === undefined) return;
  yield section.conflict(
    `uses the branch lockstep/<cluster>/<stack>-adopt, which conflicts with ${collision.key} in the same repository`,
    "a different branch or stack name",
  );
}

function findPromotionConflict(
  own: StackBranches,
  inRepository: readonly StackBranches[],
): Conflict | undefined {
  const { stack } = own;
  const promote = stack.at("promote");
  const branch = promote.text("branch");
  if (branch === undefined) return undefined;
  if (!isRemoteUrl(stack.text("source", "url") ?? "")) {
    return promote.conflict("requires a remote repository", "an HTTPS or SSH URL in source.url");
  }
  const reservedBranches = [
    ...inRepository.flatMap((each) => [each.reportBranch, each.pullRequestBranch]),
    ...(stack.at("source").has(...NON_BRANCH_REF_KEYS) ? [] : [own.sourceBranch]),
  ];
  if (reservedBranches.some((each) => refsCollide(each, branch))) {
    const what = "conflicts with the stack's source branch or with a branch for reports";
    return promote.conflict(what, "the branch that the next cluster follows");
  }
  if (promote.at("pullRequest").value === true && !stack.at("reports", "pullRequest").isMapping) {
    const what = "opens pull requests, but the stack has no forge";
    return promote.conflict(what, "the forge and its token in reports.pullRequest");
  }
  const first = inRepository.find((each) => each.stack.text("promote", "branch") === branch) ?? own;
  if (promotionSettingsKey(first) === promotionSettingsKey(own)) return undefined;
  return promote.conflict(
    `has the same branch as stacks[${first.index}].promote, but other settings`,
    "the same source ref, after, pullRequest and clusters, because they are promoted together",
  );
}

function* findTargetConflicts(stack: RawValue): Conflicts {
  const promote = stack.at("promote");
  const to = promote.text("to");
  if (to === undefined) return;
  if (promote.has("clusters", "pullRequest")) {
    yield promote.conflict("has settings that need branch", "only to and after");
  }
  if (to.includes("{name}") && !stack.has("children")) {
    yield promote
      .at("to")
      .conflict("has {name}, but the stack has no children", "a stack or folder");
  }
}

/** Anyone who can push could forge an unsigned report, and a key that two clusters share lets one report for the other. */
function* findWaveConflicts(stack: RawValue): Conflicts {
  const names = new Set<unknown>();
  const keysFiles = new Set([stack.text("source", "verify", "keysFile")]);
  for (const entry of stack.at("promote", "clusters").items) {
    const [name = entry.value, keysFile] = [entry.text("name"), entry.text("keysFile")];
    if (names.has(name)) yield entry.conflict("is listed twice", "each cluster once");
    if (keysFile === undefined) {
      const expected =
        "{ name, keysFile }, with the public key of that cluster's reports.signingKeyFile";
      yield entry.conflict("names no key to verify the cluster's reports", expected);
    } else if (keysFiles.has(keysFile)) {
      const what = "is also the file of another cluster, or of source.verify";
      yield entry.at("keysFile").conflict(what, "keys that only this cluster has");
    }
    names.add(name);
    keysFiles.add(keysFile);
  }
}

function promotionSettingsKey({ stack, sourceBranch }: StackBranches): string {
  return JSON.stringify([
    sourceBranch,
    ...NON_BRANCH_REF_KEYS.map((key) => stack.at("source", key).value),
    stack.at("promote", "after").value,
    stack.at("promote", "pullRequest").value ?? false,
    stack.at("promote", "clusters").value ?? [],
  ]);
}
