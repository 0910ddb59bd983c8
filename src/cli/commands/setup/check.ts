import { stringify } from "yaml";
import { hasAllPermissionsOfRole } from "../../../agent/operations/install/grants.ts";
import { permissionsOf, type StackContent } from "../../../agent/operations/install/permissions.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { installName } from "../../../core/config/install/manifests.ts";
import {
  minimalPermissions,
  type Permission,
  rulesByNamespace,
} from "../../../core/config/install/rbac.ts";
import { AgentError } from "../../../core/model/base/errors.ts";
import { countText, shortCommit } from "../../../core/model/base/text.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { describeApiError, describeValidationError } from "../../../core/report/messages/errors.ts";
import type { ClusterInspector } from "../../../ports/inspector.ts";
import type { CommandOf } from "../../arguments/command.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import { showDocument } from "../../output/document.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import { findResources, localConfig, readStackContent } from "./stack-content.ts";

type CheckCommand = CommandOf<"check">;

/** One entry of `checks` in the JSON output. */
interface Finding {
  readonly check: "cluster" | "git" | "push" | "forge" | "manifests" | "permissions";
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

type Subject = Pick<Finding, "check" | "stack">;
type CheckResult = Omit<Finding, keyof Subject>;

/** Tests what the agent depends on, and writes nothing. A failure skips the checks that build on it. @returns the exit code. */
export async function checkSetup(
  command: CheckCommand,
  loaded: LoadedConfig,
  commandContext: CommandContext,
): Promise<number> {
  const config = await localConfig(loaded.config, commandContext);
  const inspector = await commandContext.inspect(config);
  const cluster = await runCheck({ check: "cluster" }, async () => {
    const { kubeVersion } = await inspector.cluster.readCapabilities(true);
    const { server, context } = await inspector.findTarget();
    return ok(
      `Kubernetes ${kubeVersion} at ${server}${context === undefined ? "" : ` (context ${context})`}`,
    );
  });
  const checks = [cluster];
  const contents: StackContent[] = [];
  for (const stack of loaded.stacks) {
    const repositoryFindings = await checkRepository(stack, config, commandContext);
    checks.push(...repositoryFindings);
    if (cluster.result !== "ok" || repositoryFindings[0]?.result !== "ok") continue;
    const manifests = await runCheck({ check: "manifests", stack: stack.name }, async () => {
      const content = await readStackContent(stack, config, commandContext);
      if (content.ok) contents.push(content.value);
      // `refused` holds the errors of objects with an invalid reference or annotation, or in a
      // cycle.
      const problems = content.ok
        ? [...content.value.desired.graph.refused.values()].flat()
        : content.problems;
      if (content.ok && problems.length === 0) {
        return ok(`rendered ${countText(content.value.desired.manifests.length, "object")}`);
      }
      return { result: "failed", message: problems.map(describeValidationError).join("\n") };
    });
    checks.push(manifests);
  }
  // The embedded cluster has no RBAC, so there are no permissions to check.
  if (contents.length > 0 && config.cluster.connect !== "embedded") {
    checks.push(...(await checkPermissions(command, contents, config, commandContext)));
  }
  showDocument(command, { checks }, commandContext, (_, { palette }) =>
    paintLines(checks.flatMap(linesOf), palette),
  );
  return Math.max(...checks.map(exitCodeOf));
}

async function checkRepository(
  stack: StackConfig,
  config: AgentConfig,
  commandContext: CommandContext,
): Promise<readonly Finding[]> {
  const { name, source, reports } = stack;
  const git = await runCheck({ check: "git", stack: name }, async () => {
    const repository = commandContext.openSource(config, stack);
    try {
      return ok(`${source.url} is at ${shortCommit(await repository.findTip())}`);
    } finally {
      await repository.close();
    }
  });
  const findings = [git];
  if (git.result === "ok" && isRemoteUrl(source.url)) {
    const push = await runCheck({ check: "push", stack: name }, async () => {
      await commandContext.checkPush(config, stack);
      return ok("the credentials may push drift reports");
    });
    const message = `drift reports cannot be pushed: ${push.message}`;
    findings.push(push.result === "ok" ? push : { ...push, result: "warning", message });
  }
  const { pullRequest } = reports;
  if (pullRequest === undefined) return findings;
  const forge = await runCheck({ check: "forge", stack: name }, async () => {
    const api = commandContext.openForge(pullRequest);
    try {
      await api.findPullRequest({ head: pullRequest.branch, base: source.branch });
    } finally {
      await api.close();
    }
    return ok(`the token can read the pull requests of ${pullRequest.repository}`);
  });
  return [...findings, forge];
}

async function checkPermissions(
  command: CheckCommand,
  contents: readonly StackContent[],
  config: AgentConfig,
  commandContext: CommandContext,
): Promise<readonly Finding[]> {
  const inspector = await commandContext.inspect(config);
  const resources = await findResources(contents, inspector, commandContext);
  const requiredPermissions = contents.map((each) => ({
    stack: each.stack,
    ...permissionsOf(each, config.agent, resources, contents),
  }));
  const findings = [
    await runCheck({ check: "permissions" }, async () => {
      const user = command.isSelf
        ? undefined
        : (command.user ?? (await findInstalledAccount(config, inspector)));
      return reviewPermissions(
        requiredPermissions.flatMap(({ agent }) => agent),
        user,
        contents,
        inspector,
      );
    }),
  ];
  for (const { stack, tenant } of requiredPermissions) {
    const { name, serviceAccount } = stack;
    if (serviceAccount === undefined) continue;
    findings.push(
      await runCheck({ check: "permissions", stack: name }, async () =>
        reviewPermissions(tenant, userOf(serviceAccount), contents, inspector),
      ),
    );
  }
  return findings;
}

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
  return (await cluster.read({ id, apiVersion: "v1" })).kind === "present" ? userOf(id) : undefined;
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
  if (denied.length === 0) return ok(`${userLabel} has all ${needed.length} permissions`);
  const isOptional = denied.every((each) => each.isOptional === true);
  return {
    result: isOptional ? "warning" : "failed",
    message: `${userLabel} lacks ${countText(denied.length, isOptional ? "recommended permission" : "permission")}`,
    missing: [...rulesByNamespace(denied)].map(([namespace, rules]) => ({ namespace, rules })),
  };
}

function ok(message: string): CheckResult {
  return { result: "ok", message };
}

async function runCheck(subject: Subject, test: () => Promise<CheckResult>): Promise<Finding> {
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
