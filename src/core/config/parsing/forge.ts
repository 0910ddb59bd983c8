import { invariant } from "../../base/invariant.ts";
import type { GitHubAppConfig, PullRequestConfig } from "../agent-config.ts";
import { inferForge, isApiOfSource } from "../values/forge-address.ts";
import { adoptBranchOf } from "../values/git.ts";
import type { WrittenConfig } from "./schema.ts";

type WrittenStack = WrittenConfig["stacks"][number];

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
