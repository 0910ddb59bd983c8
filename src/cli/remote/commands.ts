import { ServerError, tolerate } from "../../core/model/base/errors.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { PageAddress } from "../../ports/page-client.ts";
import type { CommandOf } from "../arguments/command.ts";
import type { SERVER_COMMANDS } from "../arguments/server-options.ts";
import { showHotfix } from "../commands/hotfix.ts";
import { showOutcome } from "../commands/restart.ts";
import { endNeedlessRollbacks } from "../commands/resume-needless.ts";
import { confirmResume } from "../commands/resume-question.ts";
import { printStatuses } from "../commands/status.ts";
import { watchStatuses } from "../commands/status-watch.ts";
import { renderSuspension } from "../commands/suspend.ts";
import { printAllSuspensions, type StackSuspension } from "../commands/suspend-all.ts";
import type { CommandContext } from "../context/command-context.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { canAsk } from "../output/question.ts";
import { renderHistory } from "../status/history.ts";
import { RemoteAgent, type RemoteRun } from "./agent.ts";
import { requestFetch } from "./fetch.ts";
import { renderLogLinks } from "./links.ts";
import { logIn, logOut } from "./login.ts";
import { showGraph, showPlan } from "./previews.ts";
import { rollBack } from "./rollback.ts";
import { readSelection } from "./selection.ts";
import { sync } from "./sync.ts";
import { wait } from "./wait.ts";

type RemoteName = (typeof SERVER_COMMANDS)[number];

/** The agent reads and decides with the code of the local command, and the same code prints. */
const REMOTE_HANDLERS: { [Name in RemoteName]: (run: RemoteRun<Name>) => Promise<number> } = {
  status: showStatus,
  history: showHistory,
  plan: showPlan,
  graph: showGraph,
  wait,
  sync,
  fetch: requestFetch,
  rollback: rollBack,
  suspend: suspendOrResume,
  resume: async (run) => (run.command.endsNeedless ? resumeNeedless(run) : suspendOrResume(run)),
  hotfix,
  restart,
  retry,
  login: logIn,
  logout: logOut,
};

/** These name the agent first, because `LOCKSTEP_SERVER` may select one that the user does not expect. */
const WRITING_COMMANDS: ReadonlySet<RemoteName> = new Set([
  "sync",
  "rollback",
  "suspend",
  "resume",
  "hotfix",
  "restart",
  "retry",
]);

/** Runs a command through the page of an agent. @returns the exit code. @throws {ServerError} */
export async function runOnServer(
  command: CommandOf<RemoteName>,
  server: PageAddress,
  context: CommandContext,
): Promise<number> {
  if (WRITING_COMMANDS.has(command.name)) {
    context.log.info(`using the agent at ${server.url}`, NOTICE);
  }
  const client = await context.openPage(server);
  try {
    const agent = new RemoteAgent(server.url, client, context);
    return await handle(command.name, { command, context, agent });
  } finally {
    await client.close();
  }
}

async function handle<Name extends RemoteName>(name: Name, run: RemoteRun<Name>): Promise<number> {
  return REMOTE_HANDLERS[name](run);
}

async function showStatus(run: RemoteRun<"status">): Promise<number> {
  const { agent, command, context } = run;
  const { stack, namespace } = command;
  if (command.isWatching === true) {
    return watchStatuses(run, agent.client.clock, async (signal) =>
      agent.query("status", { stack, namespace }, signal),
    );
  }
  const answer = await agent.query("status", { stack, namespace });
  if (!answer.ok) return showValidationErrors(command, answer.problems, context);
  const exitCode = printStatuses(answer.value, run);
  if (command.output === "text" && command.isList !== true) {
    context.stderr.write(renderLogLinks(answer.value.stacks, agent.url));
  }
  return exitCode;
}

async function showHistory({ agent, command, context }: RemoteRun<"history">): Promise<number> {
  const { stack, namespace, limit } = command;
  const answer = await agent.query("history", { stack, namespace, limit });
  if (!answer.ok) return showValidationErrors(command, answer.problems, context);
  showDocument(command, answer.value, context, renderHistory);
  return EXIT_CODES.success;
}

async function suspendOrResume(run: RemoteRun<"suspend" | "resume">): Promise<number> {
  const { agent, command, context } = run;
  const { name: verb, stack, namespace } = command;
  const fields = verb === "suspend" ? { reason: command.reason, until: command.until } : {};
  // These verbs need no `get`, and without it a stack is in no selection.
  const selection =
    stack === undefined || namespace !== undefined
      ? await readSelection(run)
      : ({ ok: true, value: [stack] } as const);
  if (!selection.ok) return showValidationErrors(command, selection.problems, context);
  if (!(await mayResume(run))) return EXIT_CODES.notInSync;
  const request = { ...fields, command: { isForAll: stack === undefined } };
  const [own, children]: [StackSuspension[], StackSuspension[]] = [[], []];
  const failures: unknown[] = [];
  for (const name of selection.value) {
    const answer = await agent.run(name, verb, request).catch((error: unknown) => {
      failures.push(error);
    });
    if (answer === undefined) continue;
    if (!answer.ok) return showValidationErrors(command, answer.problems, context);
    if ("stack" in answer.value) {
      context.stdout(renderSuspension(answer.value, command.output));
      return EXIT_CODES.success;
    }
    own.push(answer.value.own);
    children.push(...answer.value.children);
  }
  if (stack !== undefined) {
    // An unknown name is an invalid argument, as it is for a local command.
    const named = await readSelection(run).catch(tolerate(ServerError));
    if (named?.ok === false) return showValidationErrors(command, named.problems, context);
  }
  return printAllSuspensions({ own, children, failures }, run);
}

/** A user may have the verb `resume` without `get`. There is then nothing to show, and no question. */
async function mayResume(run: RemoteRun<"suspend" | "resume">): Promise<boolean> {
  const { name: verb, stack, namespace } = run.command;
  if (verb !== "resume" || stack === undefined || !canAsk(run)) return true;
  const found = await run.agent.query("status", { stack, namespace }).catch(tolerate(ServerError));
  const status = found?.ok ? found.value.stacks.find(({ name }) => name === stack) : undefined;
  return status === undefined || confirmResume(status, run);
}

async function resumeNeedless(run: RemoteRun<"resume">): Promise<number> {
  const { agent, command, context } = run;
  const found = await agent.query("status", { stack: command.stack, namespace: command.namespace });
  if (!found.ok) return showValidationErrors(command, found.problems, context);
  return endNeedlessRollbacks(run, found.value.stacks, async (name) => {
    const answer = await agent.run(name, "resume", { command: {} });
    if (answer.ok && "stack" in answer.value) return answer.value;
    throw new ServerError("bad-answer", `${agent.url} did not resume the stack ${name}`);
  });
}

async function hotfix(run: RemoteRun<"hotfix">): Promise<number> {
  const { agent, command, context } = run;
  const { id, stack, namespace, durationMs, reason, timeoutMs } = command;
  const owner = await agent.query("owner", { stack, namespace, id });
  if (!owner.ok) return showValidationErrors(command, owner.problems, context);
  const result = await agent.run(owner.value.stack, "hotfix", {
    object: owner.value.id,
    reason,
    ...(durationMs === undefined ? { end: true } : { for: `${durationMs}ms` }),
    command: { timeoutMs },
  });
  return showHotfix(result, run);
}

async function restart(run: RemoteRun<"restart">): Promise<number> {
  const { agent, command, context } = run;
  const { stack, namespace, reason } = command;
  const owner = await agent.query("owner", { stack, namespace, id: command.id });
  if (!owner.ok) return showValidationErrors(command, owner.problems, context);
  const { id, stack: name } = owner.value;
  return showOutcome(run, { name, id }, await agent.act(name, "restart", { object: id, reason }));
}

async function retry(run: RemoteRun<"retry">): Promise<number> {
  const { agent, command, context } = run;
  const { stack: name = "", reason } = command;
  const selection = await readSelection(run);
  if (!selection.ok) return showValidationErrors(command, selection.problems, context);
  return showOutcome(run, { name }, await agent.act(name, "retry", { reason }));
}
