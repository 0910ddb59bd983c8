import type { Parsed } from "../../core/model/base/problem.ts";
import type { RemoteRun } from "./agent.ts";

/** The names of the topmost stacks that a command selects, among those that the user may see. @throws {ServerError} */
export async function readSelection(
  {
    agent,
    command,
  }: RemoteRun<"plan" | "wait" | "sync" | "fetch" | "rollback" | "suspend" | "resume" | "retry">,
  signal?: AbortSignal,
): Promise<Parsed<readonly string[]>> {
  const { name, stack, namespace } = command;
  return agent.query("selection", { stack, namespace, command: name }, signal);
}

/** Gives the work a signal that aborts at `--timeout`, at an interrupt, and when the work has ended. */
export async function withinTimeout<Result>(
  { agent, command, context }: RemoteRun<"wait" | "sync" | "rollback">,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const timeout = new AbortController();
  const stopTimer = agent.client.clock.after(command.timeoutMs, () => timeout.abort());
  try {
    return await work(AbortSignal.any([context.signal, timeout.signal]));
  } finally {
    stopTimer();
    timeout.abort();
  }
}
