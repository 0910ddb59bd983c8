import {
  followRollback,
  type RollbackProgress,
  requestRollback,
} from "../../../agent/operations/rollback.ts";
import {
  identityOfStack,
  requireStackInCluster,
} from "../../../agent/operations/stack-identity.ts";
import type { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import { withDeadline } from "../../../agent/runtime/timers.ts";
import { declaresChildren } from "../../../core/config/children/tree.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import {
  type ChosenRollback,
  chooseRollback,
  explainNamespaceOrPathChange,
  type RollbackChoice,
  type RollbackRequest,
} from "../../../core/plan/inventory/rollback-target.ts";
import { parseRollouts } from "../../../core/plan/inventory/rollout-history.ts";
import {
  parseRollback,
  type StoredRollback,
} from "../../../core/plan/inventory/stored-rollback.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import type { StackStatus } from "../../../core/report/documents/status-document.ts";
import { emptyStatus } from "../../../core/report/status/empty-status.ts";
import type { InvocationOf } from "../../invocation/invocation.ts";
import { EXIT_CODES, hasStackError } from "../../output/exit-code.ts";
import { startProgress } from "../../progress/display.ts";
import {
  findChildrenToRollBack,
  listKeepingChildren,
  listStatuses,
  readDescendantStates,
} from "./children.ts";
import { describeActiveHooks, describeChoice, renderOutcome, renderPreview } from "./output.ts";
import { addPlans, withStoredObstacles } from "./plans.ts";
import { readUnappliedCommit } from "./unapplied.ts";

/**
 * Shows the plan of a rollback, stores the request, and follows it to its end.
 * @throws {AgentError}
 */
export async function rollBackStack(invocation: InvocationOf<"rollback">): Promise<number> {
  await invocation.printKubeContext();
  const [exitCode = EXIT_CODES.success] = await invocation.topmost.withEachStack(
    async ({ stack }) => rollBack(stack, invocation),
  );
  return exitCode;
}

interface PreparedRollback {
  readonly request: RollbackRequest;
  readonly choice: Exclude<RollbackChoice, { kind: "refused" }>;
  readonly planned: RollbackDocument;
  /** `planned`, with the hooks that are active now. */
  readonly preview: RollbackDocument;
}

/** Chooses and plans a rollback, and writes nothing. @throws {AgentError} */
export async function prepareRollback(
  stack: Reconciler,
  invocation: InvocationOf<"rollback">,
  requestedBy: string | undefined,
): Promise<Parsed<PreparedRollback>> {
  const { command, context } = invocation;
  await requireStackInCluster([identityOfStack(stack.setup)]);
  const storedStatus = await stack.state.readStatus();
  const rollbackProblem = findRollbackProblem(stack, storedStatus);
  if (rollbackProblem !== undefined) return { ok: false, problems: [rollbackProblem] };
  const { content } = await stack.state.read();
  const { name } = stack.setup.config;
  const request = {
    stack: name,
    records: parseRollouts(content.rollouts),
    current: parseRollback(content.rollback),
    to: command.to,
    reason: command.reason,
    requestedBy,
    nowMs: context.now(),
    comparesContent: !declaresChildren(stack.setup.config),
  };
  const choice = chooseRollback(request);
  if (choice.kind === "refused") {
    const where = command.to === undefined ? "" : "--to";
    return { ok: false, problems: [{ where, what: choice.message, expected: "" }] };
  }
  const targetProblem =
    choice.kind === "chosen" ? findTargetProblem(stack, choice, storedStatus) : undefined;
  if (targetProblem !== undefined) return { ok: false, problems: [targetProblem] };
  const planned = await describeRollback(stack, choice, storedStatus, invocation);
  const preview = { ...planned, ...describeActiveHooks(planned.plan ?? storedStatus) };
  return { ok: true, value: { request, choice, planned, preview } };
}

async function rollBack(stack: Reconciler, invocation: InvocationOf<"rollback">): Promise<number> {
  const { command, loaded, context } = invocation;
  const user = command.isDryRun
    ? undefined
    : await (await context.inspect(loaded.config)).findUser();
  const prepared = await prepareRollback(stack, invocation, user);
  if (!prepared.ok) return invocation.reject(prepared.problems);
  const { request, choice, planned: plannedDocument, preview } = prepared.value;
  const { rollback } = choice;
  async function readChildren(): Promise<Pick<RollbackDocument, "children">> {
    const states = await readDescendantStates(stack.setup.config, invocation);
    return findChildrenToRollBack(stack.setup.config, plannedDocument, states);
  }
  if (command.isDryRun || command.output === "text") invocation.show(preview, renderPreview);
  if (command.isDryRun) return preview.obstacles ? EXIT_CODES.notInSync : EXIT_CODES.success;
  if (context.signal.aborted) return EXIT_CODES.notInSync;
  if (choice.kind === "chosen") await requestRollback(stack, request, rollback);
  const { outcome, status, descendantStatuses } = await waitForRollback(
    stack,
    rollback,
    invocation,
  );
  const descendants =
    outcome === "rolled-back"
      ? listKeepingChildren(rollback, await readDescendantStates(stack.setup.config, invocation))
      : descendantStatuses;
  const result = { ...plannedDocument, outcome, stacks: [status, ...descendants] };
  const activeHooks = await rereadActiveHooks(result, readChildren);
  invocation.show({ ...result, ...activeHooks }, renderOutcome);
  return chooseExitCode(outcome, status, rollback);
}

async function describeRollback(
  stack: Reconciler,
  choice: Exclude<RollbackChoice, { kind: "refused" }>,
  storedStatus: StackStatus | undefined,
  invocation: InvocationOf<"rollback">,
): Promise<RollbackDocument> {
  const { setup } = stack;
  const document = describeChoice(setup.config.name, choice);
  const states = await readDescendantStates(setup.config, invocation);
  const statuses = storedStatus === undefined ? [] : [storedStatus, ...listStatuses(states)];
  const described = {
    ...document,
    ...(await readUnappliedCommit(setup, document, statuses)),
    ...findChildrenToRollBack(setup.config, document, states),
  };
  if (choice.kind !== "chosen") return withStoredObstacles(described, statuses);
  // Planning needs Git, which is not read if the configuration came from the installed agent.
  if (invocation.loaded.config.installed !== undefined) return described;
  return addPlans(described, { stack, rollback: choice.rollback, states }, invocation);
}

/** The hooks that are active at the end of the command. Some may have finished since the plan. */
async function rereadActiveHooks(
  { children = [], outcome, stacks: [status] }: RollbackDocument,
  readChildren: () => Promise<Pick<RollbackDocument, "children">>,
): Promise<Pick<RollbackDocument, "activeHooks" | "children">> {
  // After a timeout or an interrupt, no further request may delay the exit.
  const mayRead = outcome !== "in-progress" && children.some(({ activeHooks }) => activeHooks);
  return { ...describeActiveHooks(status), ...(mayRead && (await readChildren())) };
}

function chooseExitCode(
  outcome: RollbackProgress["outcome"],
  status: StackStatus,
  { to: targetCommit }: StoredRollback,
): number {
  if (outcome === "rolled-back") return EXIT_CODES.success;
  const isBlockedByStackError =
    outcome === "failed" && status.revision !== targetCommit && hasStackError(status);
  return isBlockedByStackError ? EXIT_CODES.requestFailed : EXIT_CODES.notInSync;
}

/**
 * Why the stack cannot be rolled back: it follows an ancestor's rollback, or enforces none of its
 * objects.
 */
function findRollbackProblem(
  { setup }: Reconciler,
  status: StackStatus | undefined,
): Problem | undefined {
  const { mode, modes, name } = setup.config;
  const ancestor = status?.rollback?.inheritedFrom;
  if (ancestor !== undefined) {
    const what = `stack ${name} follows the rollback of stack ${ancestor}; run "lockstep rollback ${ancestor} --to <commit>" or "lockstep resume ${ancestor}"`;
    return { where: "", what, expected: "" };
  }
  const hasEnforcedKind = modes.some((each) => each.mode === "enforce") && mode !== "off";
  if (mode === "enforce" || hasEnforcedKind) return undefined;
  const what = `stack ${name} has mode ${mode}, so Lockstep would change none of its objects`;
  return { where: "", what, expected: "a stack in mode enforce" };
}

/** Rejects a rollback to a commit that was rolled out in another namespace, or from another `source.path` and is not stored. */
function findTargetProblem(
  { setup }: Reconciler,
  choice: ChosenRollback,
  status: StackStatus | undefined,
): Problem | undefined {
  const { name, parent } = setup.config;
  const settingChange = explainNamespaceOrPathChange(choice, status?.movedCommits);
  if (settingChange === undefined) return undefined;
  const advice =
    parent === undefined
      ? "restore that setting in the configuration, and revert in Git"
      : `revert its declaration in Git, or run "lockstep rollback ${parent.name}"`;
  return {
    where: "",
    what: `stack ${name} cannot be rolled back, because ${settingChange}; ${advice}`,
    expected: "",
  };
}

async function waitForRollback(
  stack: Reconciler,
  rollback: StoredRollback,
  { command, context }: InvocationOf<"rollback">,
): Promise<RollbackProgress> {
  const progress = startProgress(context);
  let status = emptyStatus(stack.setup.config.name);
  function onStatus(next: StackStatus): void {
    status = next;
    progress.show(next);
  }
  const limit = { timeoutMs: command.timeoutMs, signal: context.signal };
  const result = await withDeadline(stack.setup.ports.clock, limit, async (signal) =>
    followRollback(stack, rollback, { signal, onStatus }),
  ).finally(() => progress.end());
  return result ?? { outcome: "in-progress", status, descendantStatuses: [] };
}
