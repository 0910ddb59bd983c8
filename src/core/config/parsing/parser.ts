import type { FightRules } from "../../drift/fights/fight.ts";
import type { Warning } from "../../manifests/manifest.ts";
import { invariant } from "../../model/base/invariant.ts";
import type { Parsed, Problem } from "../../model/base/problem.ts";
import { expandReference } from "../../rollout/graph/associations/association-index.ts";
import type {
  AgentConfig,
  GitHubAppConfig,
  PullRequestConfig,
  StackConfig,
} from "../agent-config.ts";
import { type ConfigFile, type ConfigFileStack, configFileSchema } from "../schema/schema.ts";
import { inferForge, isApiOfSource } from "../values/forge-address.ts";
import { adoptBranchOf, expandBranchPattern } from "../values/git.ts";
import { findConflicts } from "./conflicts.ts";
import { describeIssue } from "./issues.ts";
import { compareLocations, locateYaml } from "./locations.ts";

/** A valid configuration and its warnings. */
interface ParsedConfig {
  readonly config: AgentConfig;
  readonly warnings: readonly Warning[];
}

/**
 * Parses and validates the configuration file. Never throws.
 *
 * @param file The file name to use in error locations.
 * @param stackPrefix Replaces `stacks[0].` in key names, for a generated file with one stack.
 * @returns The configuration, or all errors in file order, each with `file:line:column`.
 */
export function parseConfig(
  text: string,
  file: string,
  stackPrefix?: string,
): Parsed<ParsedConfig> {
  const yaml = locateYaml(text, file);
  if (!yaml.ok) return yaml;
  const written = configFileSchema.safeParse(yaml.value.json);
  const issues = written.success ? [] : written.error.issues;
  const problems = [
    ...issues.flatMap((issue) => describeIssue(issue, yaml.value, stackPrefix)),
    ...findConflicts(yaml.value, stackPrefix),
  ].toSorted(compareLocations);
  if (!written.success || problems.length > 0) return { ok: false, problems };
  return {
    ok: true,
    value: { config: normalise(written.data), warnings: [] },
  };
}

function normalise(written: ConfigFile): AgentConfig {
  const { podStart, ...embedded } = written.cluster.embedded;
  return {
    cluster: { ...written.cluster, embedded: { ...embedded, podStartMs: podStart } },
    agent: written.agent,
    stacks: written.stacks.map((stack) => normaliseStack(stack, written.cluster.name)),
  };
}

function normaliseStack(written: ConfigFileStack, cluster: string): StackConfig {
  const { progressDeadline, ...gates } = written.gates;
  const { poll, ...external } = written.external;
  const { strict, ...ownership } = written.ownership;
  // `offer` is how long a reverted change stays proposed in the pull request.
  const { every, offer, ...reports } = written.reports;
  const { allowHosts, credentials, ...source } = written.source;
  return {
    ...written,
    source: { ...source, githubApp: normaliseGitHubApp(written) },
    helm: {
      ...written.helm,
      releaseName: written.helm.releaseName ?? written.name,
      ...(written.helm.releaseName === undefined && written.renamedFrom.length > 0
        ? { needsReleaseName: true }
        : {}),
    },
    remotes: { allowHosts, credentials },
    promote: written.promote && {
      branch: written.promote.branch,
      afterMs: written.promote.after,
      head: written.promote.pullRequest ? `lockstep/${cluster}/${written.name}.promote` : undefined,
    },
    serviceAccount: written.serviceAccount && {
      namespace: written.namespace,
      ...written.serviceAccount,
    },
    // Keep the key order of `gates` and `prune`: it is part of the configuration fingerprint that
    // is stored in preview comments.
    gates: { progressDeadlineMs: progressDeadline, ...gates },
    associations: [...written.associations, ...written.secrets.references.flatMap(expandReference)],
    external: { ...external, pollMs: poll },
    prune: {
      isEnabled: written.prune.enabled,
      objectsMax: written.prune.limit.objects,
      percentMax: written.prune.limit.percent,
      // Validation rejects a stack that sets both keys.
      kinds: [...written.prune.allowKinds, ...written.prune.protected],
    },
    ownership: { ...ownership, ...(strict && { isStrict: true }) },
    previews: normalisePreviews(written, cluster),
    fights: normaliseFights(written.fights),
    secrets: normaliseSecrets(written.secrets),
    reports: {
      ...reports,
      branch: expandBranchPattern(reports.branch, { cluster, stack: written.name }),
      everyMs: every,
      proposalMs: offer,
      pullRequest: normalisePullRequest(written, cluster),
    },
  };
}

/** Drops `references`, which `normaliseStack` turns into associations. */
function normaliseSecrets(written: ConfigFileStack["secrets"]): StackConfig["secrets"] {
  const { window, references: _, ...otherKeys } = written;
  return { ...otherKeys, windowMs: window };
}

function normaliseFights({ window, ...otherKeys }: ConfigFileStack["fights"]): FightRules {
  return { ...otherKeys, windowMs: window };
}

/** The error for a configuration file that is missing or unreadable. `what` gives the cause. */
export function configFileError(path: string, what: string): Problem {
  return {
    where: path,
    what,
    expected: "a configuration file; set its path with --config, or create one with lockstep init",
  };
}

function normalisePullRequest(
  stack: ConfigFileStack,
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

/**
 * Previews use the forge settings of `reports.pullRequest`. If the stack has no such section, the
 * settings come from `previews`.
 */
function normalisePreviews(stack: ConfigFileStack, cluster: string): PullRequestConfig | undefined {
  if (stack.previews?.enabled !== true) return undefined;
  const { enabled: _, ...keys } = stack.previews;
  const pullRequest = stack.reports.pullRequest ?? { ...keys, labels: [], includeRights: false };
  return normalisePullRequest({ ...stack, reports: { ...stack.reports, pullRequest } }, cluster);
}

function normaliseGitHubApp(stack: ConfigFileStack): GitHubAppConfig | undefined {
  const { githubApp } = stack.source;
  return githubApp && { ...githubApp, ...locateForge(stack) };
}

function locateForge({
  source,
  reports: { pullRequest },
}: ConfigFileStack): Pick<PullRequestConfig, "forge" | "api" | "repository" | "caFile"> {
  const { forge, api, repository } = inferForge(source.url, {
    ...pullRequest,
    ...(source.githubApp && { forge: "github" }),
  });
  invariant(
    forge !== undefined && api !== undefined && repository !== undefined,
    "a forge that cannot be inferred is a validation error",
  );
  const sourceCaFile = isApiOfSource(source.url, { forge, api }) ? source.caFile : undefined;
  return { forge, api, repository, caFile: pullRequest?.caFile ?? sourceCaFile };
}
