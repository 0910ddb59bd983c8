import { invariant } from "../../base/invariant.ts";
import type { GitHubAppConfig, PullRequestConfig } from "../agent-config.ts";
import { inferForge, isApiOfSource } from "../values/forge-address.ts";
import { adoptBranchOf } from "../values/git.ts";
import type { WrittenStack } from "./schema.ts";

export function normalisePullRequest(
  stack: WrittenStack,
  cluster: string,
): PullRequestConfig | undefined {
  const written = stack.reports.pullRequest;
  if (written === undefined) return undefined;
  const hasToken = (written.tokenFile ?? written.tokenEnv) !== undefined;
  const { tokenFile, tokenEnv } = hasToken ? written : stack.source;
  return {
    ...written,
    ...locateForge(stack),
    tokenFile,
    tokenEnv,
    githubApp: hasToken ? undefined : normaliseGitHubApp(stack),
    branch: adoptBranchOf({ cluster, stack: stack.name }),
  };
}

/** Previews use the forge of `reports.pullRequest`, and have the same keys for a stack without that section. */
export function normalisePreviews(
  stack: WrittenStack,
  cluster: string,
): PullRequestConfig | undefined {
  if (stack.previews?.enabled !== true) return undefined;
  const { enabled: _, ...keys } = stack.previews;
  const pullRequest = stack.reports.pullRequest ?? { ...keys, labels: [], includeRights: false };
  return normalisePullRequest({ ...stack, reports: { ...stack.reports, pullRequest } }, cluster);
}

export function normaliseGitHubApp(stack: WrittenStack): GitHubAppConfig | undefined {
  const { githubApp } = stack.source;
  return githubApp && { ...githubApp, ...locateForge(stack) };
}

function locateForge({
  source,
  reports: { pullRequest },
}: WrittenStack): Pick<PullRequestConfig, "forge" | "api" | "repository" | "caFile"> {
  const { forge, api, repository } = inferForge(source.url, {
    ...pullRequest,
    ...(source.githubApp && { forge: "github" }),
  });
  invariant(
    forge !== undefined && api !== undefined && repository !== undefined,
    "a forge that cannot be inferred is a validation error",
  );
  const inherited = isApiOfSource(source.url, { forge, api }) ? source.caFile : undefined;
  return { forge, api, repository, caFile: pullRequest?.caFile ?? inherited };
}
