import { type Json, objectAt, type PathSegment, textAt, valueAt } from "../../model/object/json.ts";
import { isRemoteUrl, isSshUrl } from "../git/address.ts";
import {
  FORGES,
  type ForgeAddress,
  inferForge,
  isApiOnSourceServer,
} from "../values/forge-address.ts";
import { findStackBranches, refsCollide, type StackBranches } from "../values/git.ts";
import { type Conflict, conflictAt, fileAndEnvConflict } from "./issues.ts";

/** Checks `reports.pullRequest`, `previews`, `onFailure.pullRequest` and `source.githubApp`. */
export function findPullRequestConflicts(
  config: Json,
  stacks: readonly Json[],
): readonly Conflict[] {
  const branches = stacks.map((stack, index) => findStackBranches(config, stack, index));
  return stacks.flatMap((stack, index) => {
    const section = objectAt(stack, "reports", "pullRequest");
    const stackBranches = branches[index];
    if (section === undefined || stackBranches === undefined) {
      if (hasPreviews(stack)) return findPreviewConflicts(stack, index);
      return valueAt(stack, "onFailure", "pullRequest") === true
        ? findOnFailureConflicts(stack, index)
        : findGitHubAppConflicts(stack, index);
    }
    return [
      ...findForgeConflicts(stack, { index, path: pullRequestPath(index), action: "opening" }),
      ...(hasPreviews(stack) ? findPreviewConflicts(stack, index) : []),
      ...findBranchConflicts(stackBranches, branches),
    ];
  });
}

/** The setting that needs a forge: `reports.pullRequest`, `previews` or `onFailure.pullRequest`. */
interface ForgeUse {
  /** The stack's index. */
  readonly index: number;
  readonly path: readonly PathSegment[];
  /** What the token is needed for. Completes "… a pull request". */
  readonly action: "opening" | "commenting on";
}

/** Checks the forge keys in `reports.pullRequest` and `source`, on behalf of `use`. */
function findForgeConflicts(stack: Json, use: ForgeUse): readonly Conflict[] {
  return [
    ...findSourceUrlConflicts(stack, use.path),
    ...findGitHubAppConflicts(stack, use.index),
    ...findTokenConflicts(stack, use),
    ...findRepositoryConflicts(stack, use.path),
  ];
}

function hasPreviews(stack: Json): boolean {
  return valueAt(stack, "previews", "enabled") === true;
}

/**
 * Checks `previews`. If there is no `reports.pullRequest`, the forge keys in `previews` are
 * validated as if they were in that section.
 */
function findPreviewConflicts(stack: Json, index: number): readonly Conflict[] {
  const path = ["stacks", index, "previews"];
  const { enabled: _, commitStatus: __, ...keys } = objectAt(stack, "previews") ?? {};
  const sourceConflicts = findNonBranchSourceConflicts(stack, path);
  if (sourceConflicts.length > 0) return sourceConflicts;
  if (objectAt(stack, "reports", "pullRequest") !== undefined) {
    return Object.keys(keys).map((key) =>
      conflictAt(
        [...path, key],
        "cannot be combined with reports.pullRequest",
        "the key in reports.pullRequest, which previews use too",
      ),
    );
  }
  return findForgeConflicts(
    { ...objectAt(stack), reports: { pullRequest: keys } },
    { index, path, action: "commenting on" },
  ).map((conflict) => ({ ...conflict, path }));
}

/** Checks `onFailure.pullRequest` in a stack whose forge settings must all come from the source. */
function findOnFailureConflicts(stack: Json, index: number): readonly Conflict[] {
  const path = ["stacks", index, "onFailure", "pullRequest"];
  const sourceConflicts = findNonBranchSourceConflicts(stack, path);
  if (sourceConflicts.length > 0) return sourceConflicts;
  const urlConflicts = findSourceUrlConflicts(stack, path);
  if (!isRemoteUrl(textAt(stack, "source", "url") ?? "")) return urlConflicts;
  const appConflicts = findGitHubAppConflicts(stack, index);
  if (appConflicts.length > 0) return appConflicts;
  if (findForgeConflicts(stack, { index, path, action: "opening" }).length === 0) return [];
  return [
    conflictAt(
      path,
      "needs a forge and a token, which cannot be inferred from source",
      "forge, and tokenFile or tokenEnv, in reports.pullRequest",
    ),
  ];
}

function findNonBranchSourceConflicts(
  stack: Json,
  path: readonly PathSegment[],
): readonly Conflict[] {
  if (!hasSourceKey(stack, "tag", "semver", "commit", "revision", "artifact")) return [];
  const expected = "no tag, semver, commit, revision or artifact in source";
  return [conflictAt(path, "needs a source that follows a branch", expected)];
}

function forgeAddressOf(stack: Json): ForgeAddress {
  const section = objectAt(stack, "reports", "pullRequest");
  const impliedForge = hasSourceKey(stack, "githubApp") ? "github" : undefined;
  return inferForge(textAt(stack, "source", "url") ?? "", {
    forge: FORGES.find((each) => each === textAt(section, "forge")) ?? impliedForge,
    api: textAt(section, "api"),
    repository: textAt(section, "repository"),
  });
}

function hasSourceKey(stack: Json, ...keys: readonly string[]): boolean {
  return keys.some((key) => valueAt(stack, "source", key) !== undefined);
}

function findGitHubAppConflicts(stack: Json, index: number): readonly Conflict[] {
  function conflict(what: string, expected: string): readonly Conflict[] {
    return [conflictAt(["stacks", index, "source", "githubApp"], what, expected)];
  }
  if (!hasSourceKey(stack, "githubApp")) return [];
  if (hasSourceKey(stack, "tokenFile", "tokenEnv")) {
    return conflict("cannot be combined with a token in source", "only one of them");
  }
  const { forge, api, repository } = forgeAddressOf(stack);
  if (forge !== "github") return conflict("works only with GitHub", "a token instead");
  if (objectAt(stack, "reports", "pullRequest") !== undefined) return [];
  return api === undefined ||
    repository === undefined ||
    isSshUrl(textAt(stack, "source", "url") ?? "")
    ? conflict("needs the HTTPS URL of a repository", "https://host/owner/name in source.url")
    : [];
}

const EXPECTED_BY_KEY = {
  forge: "gitea, github or gitlab",
  api: "the base URL of the forge's API",
  repository: "the path on the forge, such as team/stack",
};

function findMissingKeys(stack: Json, path: readonly PathSegment[]): readonly Conflict[] {
  const address = forgeAddressOf(stack);
  // `api` and `repository` can usually be inferred once the forge is known, so report only the
  // forge first.
  const keys: readonly (keyof ForgeAddress)[] =
    address.forge === undefined ? ["forge"] : ["api", "repository"];
  return keys
    .filter((key) => (address[key] ?? valueAt(stack, "reports", "pullRequest", key)) === undefined)
    .map((key) => ({
      path,
      subject: [...path, key],
      what: "is missing, and cannot be inferred from source.url",
      expected: EXPECTED_BY_KEY[key],
    }));
}

function findSourceUrlConflicts(stack: Json, path: readonly PathSegment[]): readonly Conflict[] {
  const url = textAt(stack, "source", "url");
  if (url === undefined) return [];
  if (isRemoteUrl(url)) return findMissingKeys(stack, path);
  return [
    conflictAt(
      path,
      "requires a repository on a forge, but the source is a local folder",
      "the key to be removed, or an HTTPS or SSH URL in source.url",
    ),
  ];
}

function findTokenConflicts(stack: Json, { path, action }: ForgeUse): readonly Conflict[] {
  const section = objectAt(stack, "reports", "pullRequest");
  const hasFile = valueAt(section, "tokenFile") !== undefined;
  const hasVariable = valueAt(section, "tokenEnv") !== undefined;
  if (hasFile && hasVariable) return [fileAndEnvConflict(path, "token")];
  if (hasFile || hasVariable || hasSourceKey(stack, "githubApp")) return [];
  const isSameServer =
    textAt(section, "api") === undefined ||
    isApiOnSourceServer(textAt(stack, "source", "url") ?? "", forgeAddressOf(stack));
  if (isSameServer && hasSourceKey(stack, "tokenFile", "tokenEnv")) return [];
  return [
    conflictAt(
      path,
      "has no token",
      `tokenFile or tokenEnv: ${action} a pull request requires a token`,
    ),
  ];
}

function findRepositoryConflicts(stack: Json, path: readonly PathSegment[]): readonly Conflict[] {
  const { forge, repository } = forgeAddressOf(stack);
  const segmentCount = repository?.split("/").length ?? 2;
  if (segmentCount <= 2 || (forge !== "github" && forge !== "gitea")) return [];
  return [
    conflictAt(
      [...path, "repository"],
      "has more than two path segments",
      "owner/name; only GitLab supports subgroups",
    ),
  ];
}

/**
 * Lockstep overwrites the pull request's branch on every update, so it must not collide with a
 * source or report branch.
 */
function findBranchConflicts(
  stackBranches: StackBranches,
  allBranches: readonly StackBranches[],
): readonly Conflict[] {
  return allBranches
    .filter((other) => other.repository === stackBranches.repository)
    .flatMap((other) => [
      { branch: other.sourceBranch, configKey: `stacks[${other.index}].source.branch` },
      { branch: other.reportBranch, configKey: `stacks[${other.index}].reports.branch` },
    ])
    .filter(({ branch }) => refsCollide(stackBranches.pullRequestBranch, branch))
    .slice(0, 1)
    .map(({ configKey }) =>
      conflictAt(
        pullRequestPath(stackBranches.index),
        `uses the branch lockstep/<cluster>/<stack>-adopt, which conflicts with ${configKey} in the same repository`,
        "a different branch or stack name",
      ),
    );
}

function pullRequestPath(index: number): readonly PathSegment[] {
  return ["stacks", index, "reports", "pullRequest"];
}
