import {
  type FollowOptions,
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
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { ServerError, tolerate } from "../../../core/model/base/errors.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import { listText } from "../../../core/model/base/text.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import { listIfAllKept, listKeptForData } from "../../../core/report/history/rollback-result.ts";
import { emptyStatus } from "../../../core/report/status/empty-status.ts";
import { type StoredRollback } from "../../../core/state/holds/stored-rollback.ts";
import {
  type ChosenRollback,
  chooseRollback,
  explainNamespaceOrPathChange,
  type RollbackChoice,
  type RollbackRequest,
} from "../../../core/state/rollback/rollback-target.ts";
import { readTreeHistory } from "../../../core/state/rollback/tree-history.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { CommandRun, InvocationOf } from "../../invocation/invocation.ts";
import { showDocument } from "../../output/document.ts";
import { showValidationErrors } from "../../output/errors.ts";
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
import { confirmRisks } from "./risks.ts";
import { explainUnappliedCommit, findUnappliedCommit } from "./unapplied.ts";

/**
 * Shows the plan of a rollback, stores the request, and follows it to its end.
 * @throws {AgentError}
 */
export async function rollBackStack(invocation: InvocationOf<"rollback">): Promise<number> {
  await invocation.checkCluster();
  const [exitCode = EXIT_CODES.success] = await invocation.topmost.withEachStack(
    async ({ stack }) => rollBack(stack, invocation),
  );
  return exitCode;
}

export interface RollbackDocuments {
  readonly planned: RollbackDocument;
  /** `planned`, with the hooks that are active now. */
  readonly preview: RollbackDocument;
}

interface SelectedRollback {
  readonly request: RollbackRequest;
  readonly choice: Exclude<RollbackChoice, { kind: "refused" }>;
  readonly storedStatus: StackStatus | undefined;
}

/** Chooses and plans a rollback, and writes nothing. @throws {AgentError} */
export async function prepareRollback(
  stack: Reconciler,
  invocation: InvocationOf<"rollback">,
  requestedBy: string | undefined,
  knownChoice?: Parsed<SelectedRollback>,
): Promise<Parsed<SelectedRollback & RollbackDocuments>> {
  const chosen = knownChoice ?? (await chooseRollbackOf(stack, invocation, requestedBy));
  if (!chosen.ok) return chosen;
  const { choice, storedStatus } = chosen.value;
  const states = await readDescendantStates(stack.setup.config, invocation);
  const statuses = storedStatus === undefined ? [] : [storedStatus, ...listStatuses(states)];
  const document = describeChoice(stack.setup.config.name, choice, stack.state.rollouts);
  const described = {
    ...document,
    ...findUnappliedCommit(document, statuses),
    ...findChildrenToRollBack(stack.setup.config, document, states),
  };
  const what = invocation.command.to === undefined ? explainUnappliedCommit(described) : undefined;
  if (what !== undefined) return { ok: false, problems: [{ where: "", what, expected: "" }] };
  let planned: RollbackDocument = described;
  if (choice.kind !== "chosen") planned = withStoredObstacles(described, statuses);
  // Planning needs Git, which is not read if the configuration came from the installed agent.
  else if (invocation.loaded.config.installed === undefined) {
    planned = await addPlans(described, { stack, rollback: choice.rollback, states }, invocation);
  }
  const preview = { ...planned, ...describeActiveHooks(planned.plan ?? storedStatus) };
  return { ok: true, value: { ...chosen.value, planned, preview } };
}

/** @throws {AgentError} */
export async function chooseRollbackOf(
  stack: Reconciler,
  invocation: InvocationOf<"rollback">,
  requestedBy: string | undefined,
): Promise<Parsed<SelectedRollback>> {
  const { command, context } = invocation;
  await requireStackInCluster([identityOfStack(stack.setup)]);
  const storedStatus = await stack.state.readStatus();
  const rollbackProblem = findRollbackProblem(stack, storedStatus);
  if (rollbackProblem !== undefined) return { ok: false, problems: [rollbackProblem] };
  const { content } = await stack.state.read();
  const { name } = stack.setup.config;
  const request = {
    stack: name,
    records: readTreeHistory(content),
    current: content.rollback,
    to: command.to,
    allowsDowngrade: command.allowsDowngrade,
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
  return { ok: true, value: { request, choice, storedStatus } };
}

async function rollBack(stack: Reconciler, invocation: InvocationOf<"rollback">): Promise<number> {
  const { command, loaded, context } = invocation;
  const user = command.isDryRun
    ? undefined
    : await (await context.inspect(loaded.config)).findUser();
  const prepared = await prepareRollback(stack, invocation, user);
  if (!prepared.ok) return invocation.reject(prepared.problems);
  const { request, choice } = prepared.value;
  return carryOutRollback(invocation, prepared.value, {
    clock: stack.setup.ports.clock,
    async request() {
      if (choice.kind === "chosen") await requestRollback(stack, request, choice.rollback);
      return { ok: true, value: prepared.value.planned.rollback };
    },
    follow: async (options) => followRollback(stack, choice.rollback, options),
    readChildren: async () =>
      listStatuses(await readDescendantStates(stack.setup.config, invocation)),
  });
}

/** The steps of a planned rollback, in the cluster or through an agent's page. */
interface RollbackSteps {
  readonly clock: ClockPort;
  /** @returns the rollback as it is stored. */
  request(): Promise<Parsed<RollbackDocument["rollback"]>>;
  follow(options: FollowOptions): Promise<RollbackProgress | undefined>;
  /** The stored statuses of the stack's descendants. */
  readChildren(): Promise<readonly StackStatus[]>;
}

/** Prints the plan, takes the steps and prints the outcome. @returns the exit code. @throws {AgentError} */
export async function carryOutRollback(
  run: CommandRun<"rollback">,
  { planned, preview }: RollbackDocuments,
  steps: RollbackSteps,
): Promise<number> {
  const { command, context } = run;
  if (command.isDryRun || command.output === "text") {
    showDocument(command, preview, context, renderPreview);
  }
  if (command.isDryRun) return endDryRun(preview, run);
  const refusalCode = await confirmRisks(preview, run);
  if (refusalCode !== undefined) return refusalCode;
  if (context.signal.aborted) return EXIT_CODES.notInSync;
  const stored = await steps.request();
  if (!stored.ok) return showValidationErrors(command, stored.problems, context);
  const progress = await waitForRollback(planned.name, steps, run);
  // After a timeout or an interrupt, no further request may delay the exit.
  const readsChildren = progress.outcome !== "in-progress" && planned.children !== undefined;
  const children = readsChildren
    ? await steps.readChildren().catch(tolerate(ServerError))
    : undefined;
  const result = describeResult({ ...planned, rollback: stored.value }, progress, children);
  showDocument(command, result, context, renderOutcome);
  return chooseExitCode(result.outcome, progress.status, stored.value);
}

/** A dry run succeeds only if it has planned every stack, and found no obstacle. */
function endDryRun(preview: RollbackDocument, { context }: CommandRun<"rollback">): number {
  const { children = [], keptForData, keptVersions, name, obstacles, plan, target } = preview;
  const unplanned = [
    // A rollback that is under way has no target, and needs no plan.
    ...(target !== undefined && plan === undefined ? [name] : []),
    ...children.flatMap((child) => (child.planError === undefined ? [] : child.name)),
  ];
  if (unplanned.length === 0) {
    return (obstacles ?? keptVersions ?? keptForData) ? EXIT_CODES.notInSync : EXIT_CODES.success;
  }
  context.log.error(
    `the dry run could not plan ${listText(unplanned, 5)}; the agent may still be able to roll back`,
  );
  return EXIT_CODES.notInSync;
}

function describeResult(
  document: RollbackDocument,
  { descendantStatuses, outcome, status }: RollbackProgress,
  children: readonly StackStatus[] | undefined,
): RollbackDocument {
  const { keptForData: __, keptVersions: _, ...planned } = document;
  const done = outcome === "rolled-back" ? [status, ...(children ?? [])] : [];
  const keptVersions = [...listIfAllKept(planned, done)];
  const keeping = listKeepingChildren(planned.rollback, done.slice(1));
  const keptForData = [
    ...listKeptForData(done.filter(({ rollback }) => rollback?.since === planned.rollback.since)),
  ];
  return {
    ...planned,
    outcome,
    ...(keptVersions.length > 0 && { outcome: "failed", keptVersions }),
    ...(keptForData.length > 0 && { outcome: "failed", keptForData }),
    stacks: [status, ...(descendantStatuses.length > 0 ? descendantStatuses : keeping)],
    ...describeActiveHooks(status),
    ...(children && { children: withActiveHooks(planned.children ?? [], children) }),
  };
}

/** The children with the hooks that are active at the end of the command. Some may have finished since the plan. */
function withActiveHooks(
  children: NonNullable<RollbackDocument["children"]>,
  statuses: readonly StackStatus[],
): NonNullable<RollbackDocument["children"]> {
  const byName = new Map(statuses.map((each) => [each.name, each]));
  return children.map((each) => {
    const { activeHooks: _, ...child } = each;
    return { ...child, ...describeActiveHooks(byName.get(child.name)) };
  });
}

function chooseExitCode(
  outcome: RollbackDocument["outcome"],
  status: StackStatus,
  { to: targetCommit }: Pick<StoredRollback, "to">,
): number {
  if (outcome === "rolled-back") return EXIT_CODES.success;
  const isBlockedByStackError =
    outcome === "failed" && status.revision !== targetCommit && hasStackError(status);
  return isBlockedByStackError ? EXIT_CODES.requestFailed : EXIT_CODES.notInSync;
}

/**
 * Why the stack cannot be rolled back: an ancestor's rollback pins its declaration, or it enforces none of its
 * objects.
 */
function findRollbackProblem(
  { setup, state }: Reconciler,
  status: StackStatus | undefined,
): Problem | undefined {
  const { mode, modes, name } = setup.config;
  const ancestor = status?.rollback?.inheritedFrom;
  if (ancestor !== undefined && !state.current?.content.rollback) {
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
  name: string,
  steps: RollbackSteps,
  { command, context }: CommandRun<"rollback">,
): Promise<RollbackProgress> {
  const progress = startProgress(context);
  let status = emptyStatus(name);
  function onStatus(next: StackStatus): void {
    status = next;
    progress.show(next);
  }
  const limit = { timeoutMs: command.timeoutMs, signal: context.signal };
  const result = await withDeadline(steps.clock, limit, async (signal) =>
    steps.follow({ signal, onStatus }),
  ).finally(() => progress.end());
  return result ?? { outcome: "in-progress", status, descendantStatuses: [] };
}
