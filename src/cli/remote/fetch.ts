import { ServerError } from "../../core/model/base/errors.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";
import type { RemoteRun } from "./agent.ts";
import { readSelection } from "./selection.ts";

/** Makes the agent look for a new commit. It approves nothing, and waits for no rollout. @throws {ServerError} */
export async function requestFetch(run: RemoteRun<"fetch">): Promise<number> {
  const { agent, command, context } = run;
  const { stack: name = "" } = command;
  const selection = await readSelection(run);
  if (!selection.ok) return showValidationErrors(command, selection.problems, context);
  const { commit, message, outcome } = await agent.act(name, "fetch", {});
  if (outcome !== "done") throw new ServerError("unreachable", message);
  showDocument(command, { name, commit, message }, context, () => `${printable(message)}\n`);
  return EXIT_CODES.success;
}
