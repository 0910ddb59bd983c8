import { namespaceWidePermissionsOf } from "../../../agent/operations/install/namespace-roles.ts";
import { permissionsOf, type StackContent } from "../../../agent/operations/install/permissions.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { predecessorsOf } from "../../../core/compat/tools/tools.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { type Installation } from "../../../core/config/install/manifests.ts";
import {
  coversEveryKind,
  EVERY_PERMISSION,
  rulesByNamespace,
} from "../../../core/config/install/rbac.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import {
  describeValidationError,
  type Parsed,
  type Problem,
} from "../../../core/model/base/problem.ts";
import { listText } from "../../../core/model/base/text.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import type { CommandContext } from "../../context/command-context.ts";
import { StacksByRef } from "./commits.ts";
import { readPromotedContents } from "./promoted.ts";
import { hasInstallation, readUnlessAwaitingOutput, withInstallation } from "./self-management.ts";
import {
  findApiResources,
  readAsEmptyStacks,
  readRemovedChildren,
  readRollbackContents,
  readRunningCommit,
  readStackContents,
  requireRefs,
} from "./stack-content.ts";

/** The most namespaces that a note names. */
const NAMESPACES_MAX = 20;

/** The roles that `install` prints. */
interface Roles {
  readonly rules: Installation["rules"];
  /** The namespaces that must exist. */
  readonly namespaces: readonly string[];
  /** Notes that the administrator should read before applying the roles. */
  readonly notes: readonly string[];
}

/** The roles of `--rbac cluster`. They do not depend on Git, so nothing is fetched or rendered. */
export function clusterWideRoles({ agent, stacks }: AgentConfig): Roles {
  const stacksWithoutAccount = stacks.filter(({ serviceAccount }) => serviceAccount === undefined);
  const names = stacksWithoutAccount.map(({ name }) => name).join(", ");
  return {
    rules: rulesByNamespace([EVERY_PERMISSION]),
    namespaces: [...new Set([agent.namespace, ...stacks.map(({ namespace }) => namespace)])],
    notes: [
      names === ""
        ? "The agent gets every right in the cluster. Each stack is still limited to its serviceAccount."
        : `The agent gets every right in the cluster, and so may anyone who can commit to a stack without a serviceAccount: ${names}.`,
    ],
  };
}

interface UnrenderedStack {
  readonly stack: StackConfig;
  readonly problems: readonly Problem[];
}

/**
 * Finds the render errors that stop `install` from printing roles. An error is fatal in a top-level
 * stack, and in a child that has already run, which would lose its permissions. A new child is
 * skipped, because it may need something that another stack has yet to create, such as a Secret.
 * @throws {ClusterError}
 */
async function findFatalProblems(
  unrendered: readonly UnrenderedStack[],
  stacksByRef: StacksByRef,
): Promise<readonly Problem[]> {
  const fatal: Problem[] = [];
  for (const { stack, problems } of unrendered) {
    const { name, parent } = stack;
    if (parent === undefined) fatal.push(...problems);
    else if ((await readRunningCommit(name, stacksByRef)) !== "") {
      fatal.push(...problems, {
        where: parent.file,
        what: `no roles are printed, because stack ${name} does not render and would lose its rights`,
        expected:
          "a fix of its error, or --ref with a branch or full commit SHA at which it renders",
      });
    }
  }
  return fatal;
}

function describeStackWithoutRoles({ stack, problems: [first] }: UnrenderedStack): string {
  const cause = first === undefined ? "" : `: ${describeValidationError(first)}`;
  return `The roles do not cover stack ${stack.name}, so run install again once it renders${cause}`;
}

function describeReadFailures(contents: readonly StackContent[]): readonly string[] {
  const [first] = contents.flatMap(({ readFailures = [] }) => readFailures);
  return first === undefined
    ? []
    : [`The roles may lack the rights to prune what has left Git, because a read failed: ${first}`];
}

/** What `install` is asked for. */
interface RoleRequest {
  readonly refs: readonly string[];
  readonly isNamespaceWide: boolean;
  /** The namespaces of the installed roles that must be replaced, even by empty ones. */
  readonly wideRoles: readonly string[];
  readonly wasClusterWide: boolean;
  /** The objects that `install` prints with these rules. */
  readonly print: (rules: Roles["rules"]) => Promise<readonly JsonObject[]>;
}

/**
 * The roles that the stacks need now, at each of `refs`, for a rollback, after a promotion, and after a switch
 * from Flux or Argo CD.
 * @throws {AgentError}
 */
export async function deriveRoles(
  request: RoleRequest,
  config: AgentConfig,
  context: CommandContext,
): Promise<Parsed<Roles>> {
  const switching = config.stacks.filter(
    (each) => each.mode === "observe" && predecessorsOf(each).length > 0,
  );
  const stacks = config.stacks.map(
    (each): StackConfig => (switching.includes(each) ? { ...each, mode: "enforce" } : each),
  );
  await using stacksByRef = new StacksByRef({ ...config, stacks }, context);
  const needs = await readNeeds(request.refs, stacksByRef);
  if (!needs.ok) return needs;
  const { rules, mayGrant } = await deriveRules(needs.value, request, stacksByRef);
  const notes = [
    ...switching.map(
      ({ name }) => `Stack ${name} only observes, but gets the roles that lockstep switch needs.`,
    ),
    ...needs.value.notes,
    mayGrant &&
      "Git contains roles or bindings, so any user who can commit can grant permissions. Review the bind and escalate rules.",
    request.isNamespaceWide && describeWideNamespaces(rules),
    request.wasClusterWide &&
      "This revokes the agent's cluster-wide rights. To keep them, use --rbac cluster.",
  ].filter((note) => note !== false);
  return { ok: true, value: { rules, namespaces: namespacesOf(rules), notes } };
}

function describeWideNamespaces(rules: Roles["rules"]): string {
  const names = [...rules].flatMap(([namespace, each]) => (coversEveryKind(each) ? namespace : []));
  return names.length === 0
    ? "--rbac namespaces adds nothing: it leaves out the agent's namespace, kube-*, and stacks with a serviceAccount or allow.kinds."
    : `The agent gets every kind in these namespaces, and so does anyone who can commit: ${listText(names, NAMESPACES_MAX)}.`;
}

export function namespacesOf(rules: Roles["rules"]): readonly string[] {
  return [...rules.keys()].filter(Boolean);
}

/** What the roles must cover. */
interface Needs {
  readonly contents: readonly StackContent[];
  /** Those of `contents` that apply the agent's own manifests. */
  readonly selfManaging: readonly StackContent[];
  readonly notes: readonly string[];
}

/** @throws {AgentError} */
async function readNeeds(
  refs: readonly string[],
  stacksByRef: StacksByRef,
): Promise<Parsed<Needs>> {
  const { config, context } = stacksByRef;
  const stacks = await stacksByRef.list(refs);
  const removed = await readRemovedChildren(stacks, stacksByRef);
  const promoted = await readPromotedContents(config.stacks, stacksByRef);
  async function read(stack: StackConfig) {
    const reading = readUnlessAwaitingOutput(stack, refs, stacksByRef);
    const isPromotedTo = promoted.contents.some((each) => each.stack.name === stack.name);
    const result = await reading.catch((error: unknown) => {
      // The first promotion creates the branch.
      if (isPromotedTo && error instanceof SourceError && error.code === "no-such-branch") {
        return { ok: true, value: [] } as const;
      }
      throw error;
    });
    // A child without a known declaration would lose its rights.
    const hasUnknownChild = removed.some((each) => each.stack.parent?.name === stack.name);
    if (result?.ok !== false || refs.length > 0 || hasUnknownChild) return result;
    const running = await readRunningCommit(stack.name, stacksByRef);
    if (running === "" || !declaresChildren(stack)) return result;
    const cause = result.problems.map(describeValidationError).join("; ");
    context.log.warn(`stack ${stack.name} is invalid, so its last valid commit is used: ${cause}`);
    return readStackContents(stack, [running], stacksByRef);
  }
  const results = await Promise.all(stacks.map(read));
  const rollbackContents = await readRollbackContents(stacks, stacksByRef);
  const unrendered = stacks.flatMap((stack, index) => {
    const result = results[index];
    return result?.ok === false ? { stack, problems: result.problems } : [];
  });
  const problems = await findFatalProblems(unrendered, stacksByRef);
  if (problems.length > 0) return { ok: false, problems };
  const rendered = results.flatMap((each) => (each?.ok === true ? each.value : []));
  requireRefs(refs, rendered);
  const unrenderedStacks = unrendered.map(({ stack }) => stack);
  const awaiting = await readAsEmptyStacks(
    stacks.filter((_, index) => results[index] === undefined),
    stacksByRef,
  );
  const contents = [
    ...rendered,
    ...rollbackContents,
    ...promoted.contents,
    ...(await readAsEmptyStacks(unrenderedStacks, stacksByRef)),
    ...awaiting,
    ...removed,
  ];
  const selfManaging = [...awaiting, ...contents.filter((each) => hasInstallation(each, config))];
  const notes = [
    ...awaiting.map(
      ({ stack: { name, source } }) =>
        `Stack ${name} has no folder ${source.path} in Git yet, so it gets the roles to manage this output.`,
    ),
    ...promoted.notes,
    ...unrendered.map(describeStackWithoutRoles),
    ...describeReadFailures(contents),
  ];
  return { ok: true, value: { contents, selfManaging, notes } };
}

/**
 * A stack that manages the agent needs rights for the printed roles, and those rights may need a role in a
 * further namespace. So this repeats until no namespace is added.
 * @throws {ClusterError}
 */
async function deriveRules(
  { contents, selfManaging }: Needs,
  { isNamespaceWide, print, wideRoles }: RoleRequest,
  stacksByRef: StacksByRef,
): Promise<{ readonly rules: Roles["rules"]; readonly mayGrant: boolean }> {
  const { config } = stacksByRef;
  const resources = await findApiResources(contents, stacksByRef);
  // `kubectl apply` deletes nothing, so a wide role is printed even if it has no rules left.
  const revoked: Roles["rules"] = new Map(wideRoles.map((namespace) => [namespace, []]));
  let printedRules: Roles["rules"] | undefined;
  for (;;) {
    const printed = printedRules === undefined ? [] : await print(printedRules);
    const all = contents.map((each) =>
      selfManaging.includes(each) ? withInstallation(each, printed, config) : each,
    );
    const permissions = all.flatMap((each) => [
      ...permissionsOf(each, config.agent, resources, all).agent,
      ...(isNamespaceWide ? namespaceWidePermissionsOf(each, config.agent) : []),
    ]);
    const rules = new Map([...revoked, ...rulesByNamespace(permissions)]);
    if (selfManaging.length === 0 || rules.size <= (printedRules?.size ?? 0)) {
      return {
        rules,
        mayGrant: permissions.some(({ verb }) => ["escalate", "bind"].includes(verb)),
      };
    }
    printedRules = rules;
  }
}
