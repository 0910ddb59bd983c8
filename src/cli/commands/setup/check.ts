import { stringify } from "yaml";
import { hasAllPermissionsOfRole } from "../../../agent/operations/install/grants.ts";
import { permissionsOf, type StackContent } from "../../../agent/operations/install/permissions.ts";
import { readOrElse } from "../../../agent/runtime/reads.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import {
  type AgentConfig,
  forgeOf,
  forgeSectionOf,
  rootNameOf,
  type StackConfig,
} from "../../../core/config/agent-config.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { installName } from "../../../core/config/install/manifests.ts";
import {
  EVERY_KIND,
  EVERY_PERMISSION,
  minimalPermissions,
  type Permission,
  rulesByNamespace,
} from "../../../core/config/install/rbac.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { AgentError } from "../../../core/model/base/errors.ts";
import {
  describeValidationError,
  type Parsed,
  type Problem,
} from "../../../core/model/base/problem.ts";
import { shellQuote } from "../../../core/model/base/shell-quote.ts";
import { countText, listText, shortCommit } from "../../../core/model/base/text.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { describeApiError } from "../../../core/report/messages/errors.ts";
import { installCommand } from "../../../core/report/messages/permissions.ts";
import type { ClusterInspector } from "../../../ports/inspector.ts";
import type { CommandOf } from "../../arguments/command.ts";
import { withTip } from "../../context/checkouts.ts";
import { selectStacksOrParentErrors } from "../../context/children/selection.ts";
import type { CommandContext } from "../../context/command-context.ts";
import { type LoadedConfig, selectStacks } from "../../context/config.ts";
import { showDocument } from "../../output/document.ts";
import { showValidationErrors } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import { runAnalysisOnce } from "./analysis.ts";
import { StacksByRef } from "./commits.ts";
import { findOpenDefaults, type OpenDefault } from "./open-defaults.ts";
import { readPromotedContents } from "./promoted.ts";
import {
  adaptToWorkstation,
  type CommitContent,
  findApiResources,
  findNameProblems,
  readRemovedChildren,
  readStackContents,
  requireRefs,
} from "./stack-content.ts";

type CheckCommand = CommandOf<"check">;

/** One entry of `checks` in the JSON output. */
interface Finding {
  readonly check: "cluster" | "git" | "push" | "forge" | "manifests" | "analysis" | "permissions";
  readonly stack?: string;
  readonly result: "ok" | "warning" | "failed";
  readonly message: string;
  /** The code of an API, Git or forge error. */
  readonly code?: string;
  /** The rules to add. The namespace is empty for a ClusterRole. */
  readonly missing?: readonly {
    readonly namespace: string;
    readonly rules: readonly JsonObject[];
  }[];
}

interface CheckDocument {
  readonly checks: readonly Finding[];
  /** They never change the exit code. */
  readonly openDefaults: readonly OpenDefault[];
}

type CheckSubject = Pick<Finding, "check" | "stack">;
type CheckResult = Omit<Finding, keyof CheckSubject>;

/** Tests what the agent depends on, and writes nothing. A failure skips the checks that build on it. @returns the exit code. */
export async function checkSetup(
  command: CheckCommand,
  loaded: LoadedConfig,
  commandContext: CommandContext,
): Promise<number> {
  const config = await adaptToWorkstation(loaded.config, commandContext);
  const configured = selectStacks(config.stacks, command);
  if (!configured.ok && !config.stacks.some(declaresChildren)) {
    return showValidationErrors(command, configured.problems, commandContext);
  }
  await using stacksByRef = new StacksByRef(config, commandContext);
  const result = await checkAll(command, stacksByRef);
  if (!result.ok) return showValidationErrors(command, result.problems, commandContext);
  const { checks, openDefaults } = result.value;
  showDocument(command, result.value, commandContext, (_, { palette }) =>
    paintLines([...checks.flatMap(linesOf), ...openDefaults.flatMap(linesOfDefault)], palette),
  );
  return Math.max(...checks.map(exitCodeOf));
}

/** Runs the checks. @returns their findings, or the errors in the selection of stacks. */
async function checkAll(
  command: CheckCommand,
  stacksByRef: StacksByRef,
): Promise<Parsed<CheckDocument>> {
  const { config } = stacksByRef;
  const inspector = await stacksByRef.context.inspect(config);
  let allStacks = config.stacks;
  const clusterFinding = await runCheck({ check: "cluster" }, async () => {
    await inspector.requireSupportedVersion();
    const { kubeVersion } = await inspector.cluster.readCapabilities(true);
    const { server, context } = await inspector.findServerAndContext();
    // Listing the children renders their parents, which needs the cluster's variables and APIs.
    allStacks = await stacksByRef.list(command.refs);
    return ok(
      `Kubernetes ${kubeVersion} at ${server}${context === undefined ? "" : ` (context ${context})`}`,
    );
  });
  const isClusterCheckOk = clusterFinding.result === "ok";
  const selected = selectStacksOrParentErrors(
    allStacks,
    command,
    isClusterCheckOk ? (await stacksByRef.at(undefined)).failures : undefined,
  );
  const openDefaults = findOpenDefaults(config, selected.ok ? selected.value : []);
  function withFindings(findings: readonly Finding[]): Parsed<CheckDocument> {
    return { ok: true, value: { checks: [clusterFinding, ...findings], openDefaults } };
  }
  if (!selected.ok) return isClusterCheckOk ? selected : withFindings([]);
  const { checks, contents } = await checkStacks(
    selected.value,
    command.refs,
    isClusterCheckOk,
    stacksByRef,
  );
  // The embedded cluster has no RBAC, so there are no permissions to check.
  if (contents.length === 0 || config.cluster.connect === "embedded") return withFindings(checks);
  const selectedNames = new Set(selected.value.map(({ name }) => name));
  const removedChildren = (await readRemovedChildren(allStacks, stacksByRef)).filter(({ stack }) =>
    selectedNames.has(rootNameOf(stack)),
  );
  const allContents = [...contents, ...removedChildren];
  const roots = config.stacks.filter(({ name }) => selectedNames.has(name));
  const { contents: upcoming } = await readPromotedContents(roots, stacksByRef);
  const permissionFindings = await checkPermissions(command, allContents, stacksByRef, upcoming);
  return withFindings([...checks, ...permissionFindings]);
}

/** Checks each stack's repository and, if the cluster is reachable, its manifests. */
async function checkStacks(
  stacks: readonly StackConfig[],
  refs: readonly string[],
  isClusterCheckOk: boolean,
  stacksByRef: StacksByRef,
): Promise<{ readonly checks: readonly Finding[]; readonly contents: readonly CommitContent[] }> {
  const checks: Finding[] = [];
  const contents: CommitContent[] = [];
  for (const stack of stacks) {
    const repositoryFindings = await checkRepository(stack, stacksByRef);
    checks.push(...repositoryFindings);
    if (!isClusterCheckOk || repositoryFindings[0]?.result === "failed") continue;
    const manifestFinding = await runCheck({ check: "manifests", stack: stack.name }, async () => {
      const result = await readStackContents(stack, refs, stacksByRef);
      if (!result.ok) return failedManifests(result.problems);
      contents.push(...result.value);
      const last = result.value.at(-1);
      const problems = last ? await findNameProblems(last, stacksByRef) : [];
      return problems.length > 0 ? failedManifests(problems) : reviewManifests(result.value);
    });
    checks.push(manifestFinding);
  }
  if (refs.length > 0 && isClusterCheckOk && checks.every(({ result }) => result !== "failed")) {
    const refsFinding = await runCheck({ check: "git" }, async () => {
      requireRefs(refs, contents);
      return ok(`found ${refs.join(", ")}`);
    });
    checks.push(refsFinding);
  }
  if (isClusterCheckOk) {
    const rendered = uniqueBy(
      contents.map(({ stack }) => stack),
      ({ name }) => name,
    );
    checks.push(...(await runAnalysisOnce(rendered, stacksByRef)));
  }
  return { checks, contents };
}

/**
 * Checks the manifests at each `--ref` that the stack's repository has. If it has none, checks the
 * branch tip, or the running commit if the tip does not render.
 */
function reviewManifests(contents: readonly CommitContent[]): CheckResult {
  const contentsAtRefs = contents.filter(({ ref }) => ref !== undefined);
  const contentsToCheck = contentsAtRefs.length > 0 ? contentsAtRefs : contents.slice(0, 1);
  // `refused` holds the errors of objects with an invalid reference or annotation, or in a cycle.
  const problems = contentsToCheck.flatMap(({ desired }) =>
    [...desired.graph.refused.values()].flat(),
  );
  if (problems.length > 0) return failedManifests(problems);
  const counts = contentsToCheck.map(
    ({ desired, ref }) =>
      `${countText(desired.manifests.length, "object")}${ref === undefined ? "" : ` at ${ref}`}`,
  );
  return ok(`rendered ${counts.join(", ")}`);
}

function failedManifests(problems: readonly Problem[]): CheckResult {
  return { result: "failed", message: problems.map(describeValidationError).join("\n") };
}

async function checkRepository(
  stack: StackConfig,
  { config, context }: StacksByRef,
): Promise<readonly Finding[]> {
  const { name, parent, source } = stack;
  if (parent?.sharesCommit === true) return [];
  const git = await runCheck({ check: "git", stack: name }, async () =>
    withTip(context.openSource(config, stack), async (tip) =>
      ok(`${source.url} is at ${shortCommit(tip)}`),
    ),
  );
  const findings = [git];
  // A child needs no push or forge check, because its top-level stack publishes the reports for it.
  if (parent !== undefined) return findings;
  if (git.result === "ok" && isRemoteUrl(source.url)) {
    const push = await runCheck({ check: "push", stack: name }, async () => {
      await context.checkPush(config, stack);
      return ok("the credentials may push drift reports");
    });
    const message = `drift reports cannot be pushed: ${push.message}`;
    findings.push(push.result === "ok" ? push : { ...push, result: "warning", message });
  }
  const forgeConfig = forgeOf(stack) ?? stack.previews;
  if (forgeConfig === undefined) return findings;
  const forge = await runCheck({ check: "forge", stack: name }, async () => {
    const api = context.openForge(forgeConfig, forgeSectionOf(stack));
    try {
      await api.findPullRequest({ head: forgeConfig.branch, base: source.branch });
    } finally {
      await api.close();
    }
    return ok(`the token can read the pull requests of ${forgeConfig.repository}`);
  });
  return [...findings, forge];
}

/**
 * Describes each account that lacks a right which the named stacks need, and prints the rules to add. A check
 * that cannot be made is only a warning.
 * @throws {AgentError}
 */
export async function findMissingRights(
  config: AgentConfig,
  names: readonly string[],
  context: CommandContext,
): Promise<readonly string[]> {
  const inspector = await context.inspect(config);
  const user = await findInstalledAccount(config, inspector);
  if (user === undefined) return [];
  await using stacksByRef = new StacksByRef(config, context);
  const contents: StackContent[] = [];
  for (const stack of (await stacksByRef.list([])).filter(({ name }) => names.includes(name))) {
    const result = await readStackContents(stack, [], stacksByRef);
    if (result.ok) contents.push(...result.value);
  }
  const findings = await checkPermissions({ user, isSelf: false, refs: [] }, contents, stacksByRef);
  const failed = findings.filter(({ result }) => result === "failed");
  for (const { code, message } of failed) {
    if (code !== undefined) context.log.warn(`the agent's rights are not checked: ${message}`);
  }
  const denied = failed.filter(({ code }) => code === undefined);
  context.stderr.write(paintLines(denied.flatMap(linesOf), context.stderr.palette));
  return denied.map(({ message }) => message);
}

/** @param upcoming What a promotion will bring. A right that only this needs is recommended, not required. */
async function checkPermissions(
  command: Pick<CheckCommand, "isSelf" | "refs" | "user">,
  current: readonly StackContent[],
  stacksByRef: StacksByRef,
  upcoming: readonly StackContent[] = [],
): Promise<readonly Finding[]> {
  const contents = [...current, ...upcoming];
  const { config, context } = stacksByRef;
  const inspector = await context.inspect(config);
  const resources = await findApiResources(contents, stacksByRef);
  const requiredPermissions = contents.map((each) => {
    const { agent, tenant } = permissionsOf(each, config.agent, resources, contents);
    return upcoming.includes(each)
      ? { stack: each.stack, agent: agent.map(asOptional), tenant: tenant.map(asOptional) }
      : { stack: each.stack, agent, tenant };
  });
  const findings = [
    await runCheck({ check: "permissions" }, async () => {
      const user = command.isSelf
        ? undefined
        : (command.user ?? (await findInstalledAccount(config, inspector)));
      const result = await reviewPermissions(
        requiredPermissions.flatMap(({ agent }) => agent),
        user,
        contents,
        inspector,
      );
      if (result.result === "ok" || command.isSelf || command.user !== undefined) return result;
      const advice = `run ${installCommand(command.refs.map(shellQuote))} and apply its output`;
      return { ...result, message: `${result.message}; ${advice}` };
    }),
  ];
  // Group by stack and service account, because a child's declaration may name a different account at
  // each commit.
  const requirementsByAccount = Map.groupBy(requiredPermissions, ({ stack }) =>
    JSON.stringify([stack.name, stack.serviceAccount]),
  );
  for (const requirements of requirementsByAccount.values()) {
    const { name, serviceAccount } = requirements[0]?.stack ?? {};
    if (name === undefined || serviceAccount === undefined) continue;
    // `tenant` is what the stack's own service account needs.
    const permissions = requirements.flatMap(({ tenant }) => tenant);
    findings.push(
      await runCheck({ check: "permissions", stack: name }, async () =>
        reviewPermissions(permissions, userOf(serviceAccount), contents, inspector),
      ),
    );
  }
  return findings;
}

function asOptional(permission: Permission): Permission {
  return { ...permission, isOptional: true };
}

/**
 * The user name of the installed agent's service account. Returns `undefined`, meaning the current
 * user, if the command runs in the cluster or the account cannot be found.
 */
async function findInstalledAccount(
  config: AgentConfig,
  { cluster }: ClusterInspector,
): Promise<string | undefined> {
  if (config.cluster.connect === "in-cluster") return undefined;
  const id = {
    group: "",
    kind: "ServiceAccount",
    namespace: config.agent.namespace,
    name: installName(config),
  };
  // A user who may not read the account has their own permissions checked.
  const account = await readOrElse(cluster, { id, apiVersion: "v1" }, { denied: () => undefined });
  return account?.kind === "present" ? userOf(id) : undefined;
}

function userOf(account: { readonly namespace: string; readonly name: string }): string {
  return `system:serviceaccount:${account.namespace}:${account.name}`;
}

async function reviewPermissions(
  permissions: readonly Permission[],
  user: string | undefined,
  contents: readonly StackContent[],
  inspector: ClusterInspector,
): Promise<CheckResult> {
  const needed = minimalPermissions(permissions);
  const manifests = contents.flatMap(({ desired }) => desired.manifests);
  // RBAC requires no `escalate` or `bind` from a user who already has every permission in the role.
  const allowed = await Promise.all(
    needed.map(
      async (each) =>
        (await inspector.isAllowed(each, user)) ||
        (["escalate", "bind"].includes(each.verb) &&
          hasAllPermissionsOfRole(each, user, manifests, inspector)),
    ),
  );
  const denied = needed.filter((_, index) => allowed[index] !== true);
  const userLabel = user ?? "the current user";
  if (denied.length === 0) {
    const suffix = await describeWiderRights(needed, user, inspector);
    return ok(`${userLabel} has all ${needed.length} permissions${suffix}`);
  }
  const isOptional = denied.every((each) => each.isOptional === true);
  return {
    result: isOptional ? "warning" : "failed",
    message: `${userLabel} lacks ${countText(denied.length, isOptional ? "recommended permission" : "permission")}`,
    missing: [...rulesByNamespace(denied)].map(([namespace, rules]) => ({ namespace, rules })),
  };
}

/** The most namespaces that a finding names. */
const NAMESPACES_MAX = 5;

async function describeWiderRights(
  needed: readonly Permission[],
  user: string | undefined,
  inspector: ClusterInspector,
): Promise<string> {
  if (await inspector.isAllowed(EVERY_PERMISSION, user)) {
    return ", and cluster-wide rights for any later commit";
  }
  const namespaces = [...new Set(needed.map(({ namespace }) => namespace))].filter(Boolean);
  const allowed = await Promise.all(
    namespaces.map(async (namespace) =>
      inspector.isAllowed({ ...EVERY_KIND, namespace, verb: "create" }, user),
    ),
  );
  const wide = namespaces.filter((_, index) => allowed[index]);
  return wide.length === 0 ? "" : `, and rights for any kind in ${listText(wide, NAMESPACES_MAX)}`;
}

function ok(message: string): CheckResult {
  return { result: "ok", message };
}

async function runCheck(subject: CheckSubject, test: () => Promise<CheckResult>): Promise<Finding> {
  try {
    return { ...subject, ...(await test()) };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    const { code, message } = error;
    return {
      ...subject,
      result: "failed",
      code,
      message: describeApiError({ id: "", code, message }),
    };
  }
}

function exitCodeOf({ check, result, code }: Finding): number {
  if (result !== "failed") return EXIT_CODES.success;
  if (code !== undefined) return EXIT_CODES.requestFailed;
  return check === "manifests" ? EXIT_CODES.invalidInput : EXIT_CODES.notInSync;
}

const TONES = { ok: "good", warning: "wait", failed: "bad" } as const;

function linesOf({ check, stack, result, message, missing = [] }: Finding): readonly Line[] {
  const [first, ...more] = message.split("\n");
  const rules = missing.flatMap((each) => [
    each.namespace === ""
      ? "add to a ClusterRole:"
      : `add to a Role in namespace ${each.namespace}:`,
    ...each.rules.map(
      (rule) =>
        `- ${stringify(rule, { collectionStyle: "flow", flowCollectionPadding: false, lineWidth: 0 }).trim()}`,
    ),
  ]);
  return [
    [
      { text: result.padEnd(8), tone: TONES[result] },
      `${check}${stack === undefined ? "" : ` (${stack})`}: ${first}`,
    ],
    ...[...more, ...rules].map((line) => [`        ${line}`]),
  ];
}

function linesOfDefault({ stack, message, advice }: OpenDefault): readonly Line[] {
  return [
    [`open    setting${stack === undefined ? "" : ` (${stack})`}: ${message}`],
    [`        to close it, ${advice}`],
  ];
}
