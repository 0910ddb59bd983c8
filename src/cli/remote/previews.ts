import { renderStackGraphs } from "../../core/rollout/graph/diagram.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { renderPlanMarkdown } from "../commands/plan.ts";
import { renderJson, showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { chooseExitCode, EXIT_CODES } from "../output/exit-code.ts";
import { renderPlan } from "../status/plan.ts";
import type { RemoteRun } from "./agent.ts";
import { readSelection } from "./selection.ts";

/** Prints the plan that the page shows before an approval. @throws {ServerError} */
export async function showPlan(parsed: RemoteRun<"plan">): Promise<number> {
  const { agent, context } = parsed;
  // Without a configuration file, the parser takes a plain name for a folder.
  const stack = parsed.command.source?.location ?? parsed.command.stack;
  const command = { ...parsed.command, stack };
  const selection = await readSelection({ ...parsed, command });
  if (!selection.ok) return showValidationErrors(command, selection.problems, context);
  const stacks: StackStatus[] = [];
  for (const name of selection.value) {
    const plans = await agent.run(name, "sync", { command: { isDryRun: true } });
    if (!plans.ok) return showValidationErrors(command, plans.problems, context);
    stacks.push(...(plans.value ?? []));
  }
  showDocument(command, { stacks }, context, (document, view) =>
    command.isMarkdown === true
      ? renderPlanMarkdown(document)
      : renderPlan(document, view, command.showsContent),
  );
  return chooseExitCode({ stacks });
}

/** Prints the graphs of the commits that the agent works on. @throws {ServerError} */
export async function showGraph({ agent, command, context }: RemoteRun<"graph">): Promise<number> {
  const { format, namespace, stack } = command;
  const answer = await agent.query("graph", { stack, namespace });
  if (!answer.ok) return showValidationErrors(command, answer.problems, context);
  const { cycles, stacks, unrendered } = answer.value;
  context.stdout(
    format === "json"
      ? renderJson({ stacks })
      : renderStackGraphs({ stacks, cycles, isComplete: false }, format),
  );
  for (const name of unrendered) {
    context.log.warn(`the agent has rendered no commit of ${name}; see lockstep status ${name}`);
  }
  return cycles.length + unrendered.length === 0 ? EXIT_CODES.success : EXIT_CODES.notInSync;
}
