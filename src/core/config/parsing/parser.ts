import { CONVENTIONS } from "../../catalogue/delivery/tool-names.ts";
import { hasTrait } from "../../catalogue/profiles/traits.ts";
import type { FightRules } from "../../drift/fights/fight.ts";
import type { Warning } from "../../manifests/manifest.ts";
import { invariant } from "../../model/base/invariant.ts";
import type { Parsed, Problem } from "../../model/base/problem.ts";
import { valueAt } from "../../model/object/json.ts";
import { expandReference } from "../../rollout/graph/associations/association-index.ts";
import type {
  AgentConfig,
  GitHubAppConfig,
  PullRequestConfig,
  StackConfig,
} from "../agent-config.ts";
import { withTagRules } from "../git/ref.ts";
import { type ConfigFile, type ConfigFileStack, configFileSchema } from "../schema/schema.ts";
import { withSecretAccount } from "../secret-refs.ts";
import { inferForge, isApiOnSourceServer } from "../values/forge-address.ts";
import { adoptBranchOf, expandBranchPattern } from "../values/git.ts";
import { findConflicts } from "./conflicts.ts";
import { findLooseIdentities } from "./identities.ts";
import { describeIssue } from "./issues.ts";
import { compareLocations, type LocatedYaml, parseLocatedYaml } from "./locations.ts";
import { warnAboutSlowRegexes } from "./regexes.ts";

/** The default of `helm test --timeout`. */
const TEST_TIMEOUT_MS = 300_000;

/** A valid configuration and its warnings. */
export interface ParsedConfig {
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
  const yaml = parseLocatedYaml(text, file);
  return yaml.ok ? validateConfig(yaml.value, stackPrefix) : yaml;
}

/** The part of `parseConfig` that follows the YAML parser. */
export function validateConfig(yaml: LocatedYaml, stackPrefix?: string): Parsed<ParsedConfig> {
  const input = configFileSchema.safeParse(yaml.json);
  const issues = input.success ? [] : input.error.issues;
  const problems = [
    ...issues.flatMap((issue) => describeIssue(issue, yaml, stackPrefix)),
    ...findConflicts(yaml, stackPrefix),
    ...findLooseIdentities(yaml, stackPrefix),
  ].toSorted(compareLocations);
  if (!input.success || problems.length > 0) return { ok: false, problems };
  const warnings = [
    ...warnAboutAlias(input.data, yaml),
    ...warnAboutSlowRegexes(input.data.stacks, yaml),
  ];
  return { ok: true, value: { config: normalise(input.data, yaml), warnings } };
}

/** Warns about `prune.protected`, an alias of `allowKinds` whose name suggests the opposite. */
function warnAboutAlias({ stacks }: ConfigFile, yaml: LocatedYaml): readonly Warning[] {
  return stacks.flatMap(({ prune }, index) =>
    prune.protected.length === 0
      ? []
      : {
          where: yaml.keyLocation(["stacks", index, "prune", "protected"]),
          what: `prune.protected removes protection, so Lockstep may delete ${prune.protected.join(", ")}; rename it to prune.allowKinds, or remove it to protect them`,
        },
  );
}

function normalise(input: ConfigFile, { json }: LocatedYaml): AgentConfig {
  const { podStart, ...embedded } = input.cluster.embedded;
  const { labels, annotations, argocd } = input.cluster;
  const clusterMetadata = (labels ?? annotations) && { labels, annotations };
  return {
    cluster: { ...input.cluster, embedded: { ...embedded, podStartMs: podStart } },
    agent: input.agent,
    stacks: input.stacks.map((stack, index) => ({
      ...normaliseStack(stack, input.cluster.name),
      ...(input.agent.auth &&
        !valueAt(json, "stacks", index, "namespace") && { lacksNamespace: true }),
      ...(stack.children?.roots &&
        valueAt(json, "stacks", index, "source", "path") === undefined && { hasOnlyRoots: true }),
      ...(stack.children && clusterMetadata && { clusterMetadata }),
      ...(stack.children && argocd && { argocd }),
      ...(hasTrait(stack.children?.from, "namesClusters") && { clusterName: input.cluster.name }),
    })),
  };
}

export function normaliseStack(input: ConfigFileStack, cluster: string): StackConfig {
  const stack = normaliseKeys(input, cluster);
  const source = withTagRules(stack.source, stack.source.conventions);
  return withSecretAccount({ ...stack, source }, stack.serviceAccount);
}

/** The keys of `helm` that do not affect rendering. */
function keysBesideHelm({
  takeOverCrds,
  record,
  maxHistory,
  disableHooks,
  installRetries,
  test,
  testOptions = {},
}: ConfigFileStack["helm"]): Partial<StackConfig> {
  const {
    timeout = TEST_TIMEOUT_MS,
    include = [],
    exclude = [],
    ignoreFailures = [],
  } = testOptions;
  return {
    ...(test === true && { helmTests: { timeoutMs: timeout, include, exclude, ignoreFailures } }),
    ...(disableHooks && { disabledHooks: disableHooks }),
    ...(installRetries !== undefined && { installRetries }),
    ...(takeOverCrds === true && { takesOverCrds: true }),
    ...((record ?? maxHistory) !== undefined && { helmRecords: { record, maxHistory } }),
  };
}

function normaliseKeys(input: ConfigFileStack, cluster: string): StackConfig {
  const { progressDeadline, ...gates } = input.gates;
  const { poll, ...external } = input.external;
  const { strict, ...ownership } = input.ownership;
  // `offer` is how long a reverted change stays proposed in the pull request.
  const { every, offer, ...reports } = input.reports;
  const { takeOverCrds: _, record: __, maxHistory: ___, wait, ...helmAndTests } = input.helm;
  const { test: _test, testOptions: _testOptions, ...helmAndHooks } = helmAndTests;
  const { disableHooks: _disableHooks, installRetries: _installRetries, ...helm } = helmAndHooks;
  const { allowHosts, credentials, trustedRootFile, allowUnpinned, ...source } = input.source;
  const conventions = CONVENTIONS.find((each) => input.children?.from.includes(each));
  return {
    ...input,
    source: {
      ...(conventions && { conventions }),
      ...(source.ignore !== undefined && { conventions: "flux" }),
      ...source,
      githubApp: normaliseGitHubApp(input),
    },
    helm: {
      ...helm,
      releaseName: input.helm.releaseName ?? input.name,
      ...(input.helm.releaseName === undefined && input.renamedFrom.length > 0
        ? { needsReleaseName: true }
        : {}),
    },
    ...keysBesideHelm(input.helm),
    remotes: { allowHosts, credentials, trustedRootFile, allowUnpinned },
    ...normalisePromotion(input, cluster),
    windows: input.windows?.map(({ duration, ...keys }) => ({ ...keys, durationMs: duration })),
    serviceAccount: input.serviceAccount && {
      namespace: input.namespace,
      ...input.serviceAccount,
    },
    // Keep the key order, in `gates`, `prune` and elsewhere: it affects the fingerprint that is
    // stored in preview comments.
    gates: {
      progressDeadlineMs: progressDeadline,
      ...gates,
      ...(!wait && { startsPostHooksAtOnce: true }),
    },
    associations: [...input.associations, ...input.secrets.references.flatMap(expandReference)],
    external: { ...external, pollMs: poll },
    prune: {
      isEnabled: input.prune.enabled,
      objectsMax: input.prune.limit.objects,
      percentMax: input.prune.limit.percent,
      // Validation rejects a stack that sets both keys.
      kinds: [...input.prune.allowKinds, ...input.prune.protected],
    },
    ownership: { ...ownership, ...(strict && { isStrict: true }) },
    previews: normalisePreviews(input, cluster),
    ...normaliseEnvironments(input, cluster),
    ...(input.onFailure?.pullRequest === true && {
      onFailure: { ...input.onFailure, forge: normaliseForge(input, cluster) },
    }),
    fights: normaliseFights(input.fights),
    secrets: normaliseSecrets(input.secrets),
    reports: {
      ...reports,
      branch: expandBranchPattern(reports.branch, { cluster, stack: input.name }),
      everyMs: every,
      proposalMs: offer,
      pullRequest: normalisePullRequest(input, cluster),
    },
  };
}

function normalisePromotion(
  { name, promote }: ConfigFileStack,
  cluster: string,
): Required<Pick<StackConfig, "promote">> & Pick<StackConfig, "versionPromotion"> {
  const { after: afterMs, branch, clusters = [], pullRequest, to } = promote ?? {};
  const head = pullRequest === true ? `lockstep/${cluster}/${name}.promote` : undefined;
  return {
    promote: branch === undefined ? undefined : { branch, afterMs, head, clusters },
    ...(to !== undefined && { versionPromotion: { to, afterMs } }),
  };
}

/** Drops `references`, which `normaliseKeys` turns into associations. */
function normaliseSecrets(input: ConfigFileStack["secrets"]): StackConfig["secrets"] {
  const { window, references: _, ...otherKeys } = input;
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
  const input = stack.reports.pullRequest;
  if (input === undefined) return undefined;
  const hasToken = (input.tokenFile ?? input.tokenEnv) !== undefined;
  const { tokenFile, tokenEnv } = hasToken ? input : stack.source;
  return {
    ...input,
    ...resolveForgeAddress(stack),
    tokenFile,
    tokenEnv,
    githubApp: hasToken ? undefined : normaliseGitHubApp(stack),
    branch: adoptBranchOf({ cluster, stack: stack.name }),
  };
}

function normalisePreviews(stack: ConfigFileStack, cluster: string): StackConfig["previews"] {
  if (stack.previews?.enabled !== true) return undefined;
  const forge = normaliseForge(stack, cluster);
  return forge && { ...forge, commitStatus: stack.previews.commitStatus };
}

/** Without forge keys of its own, `children.pullRequests` uses the stack's forge. */
function normaliseEnvironments(
  stack: ConfigFileStack,
  cluster: string,
): Pick<StackConfig, "environments"> {
  if (stack.children?.pullRequests === undefined) return {};
  const {
    serviceAccount,
    namespaces,
    repositories,
    limit,
    every,
    deleteClaims,
    commitStatus,
    ...keys
  } = stack.children.pullRequests;
  const pullRequest = { ...keys, labels: [], includeRights: false };
  const hasOwnForge = Object.keys(keys).length > 0;
  const forge = normaliseForge(
    hasOwnForge ? { ...stack, reports: { ...stack.reports, pullRequest } } : stack,
    cluster,
  );
  invariant(forge !== undefined, "normaliseForge adds the section");
  const limits = { serviceAccount, namespaces, limit, everyMs: every, deleteClaims, commitStatus };
  return { environments: { ...limits, repositories: repositories ?? [forge.repository], forge } };
}

/** Like `normalisePullRequest`, but also for a stack without `reports.pullRequest`. */
function normaliseForge(stack: ConfigFileStack, cluster: string): PullRequestConfig | undefined {
  return normalisePullRequest(withForgeSection(stack), cluster);
}

/** Adds `reports.pullRequest` if it is missing, with the forge keys of `previews` if enabled. */
function withForgeSection(stack: ConfigFileStack): ConfigFileStack {
  const { enabled, commitStatus: _, ...previewForgeKeys } = stack.previews ?? {};
  const pullRequest = stack.reports.pullRequest ?? {
    ...(enabled === true && previewForgeKeys),
    labels: [],
    includeRights: false,
  };
  return { ...stack, reports: { ...stack.reports, pullRequest } };
}

function normaliseGitHubApp(stack: ConfigFileStack): GitHubAppConfig | undefined {
  const { githubApp } = stack.source;
  return githubApp && { ...githubApp, ...resolveForgeAddress(withForgeSection(stack)) };
}

function resolveForgeAddress({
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
  const sourceCaFile = isApiOnSourceServer(source.url, { forge, api }) ? source.caFile : undefined;
  return { forge, api, repository, caFile: pullRequest?.caFile ?? sourceCaFile };
}
