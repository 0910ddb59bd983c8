import type { Command, CommandOf } from "./arguments/command.ts";
import { adoptDrift } from "./commands/adopt.ts";
import { showBlame } from "./commands/blame.ts";
import { runCluster } from "./commands/cluster.ts";
import { showConsumers } from "./commands/consumers.ts";
import { runDisown } from "./commands/disown.ts";
import { showDrift } from "./commands/drift.ts";
import { showGraph } from "./commands/graph.ts";
import { showPlan } from "./commands/plan.ts";
import { releaseObjects } from "./commands/release/command.ts";
import { runUntilStopped } from "./commands/run.ts";
import { showStatus } from "./commands/status.ts";
import { suspendStacks } from "./commands/suspend.ts";
import { syncStacks } from "./commands/sync.ts";
import { validateManifests } from "./commands/validate.ts";
import { waitForStacks } from "./commands/wait.ts";
import { loadAdHocConfig } from "./context/ad-hoc-stack.ts";
import type { CommandContext } from "./context/command-context.ts";
import { loadConfig } from "./context/config.ts";
import { type ObjectCommand, withFullIds } from "./context/object-ids.ts";
import { showValidationErrors } from "./output/errors.ts";
import { withTextWarnings } from "./output/warnings.ts";

/** Every command except `help`, `version` and `completion`, which only print a text. */
type RunnableCommand = Exclude<Command, { readonly text: string }>;

/**
 * Runs a command.
 * @returns the exit code.
 * @throws {AgentError} for an API, Git or forge error that stops the command. `main.ts` prints it.
 */
export async function runCommand(
  command: RunnableCommand,
  context: CommandContext,
): Promise<number> {
  if (command.name === "demo") {
    return (await import("./commands/demo.ts")).runDemo(command, context);
  }
  if (command.name === "init") {
    return (await import("./commands/setup/init.ts")).initConfig(command, context);
  }
  if (command.name === "plan" || command.name === "sync") {
    return runOnSource(command, withTextWarnings(command, context));
  }
  if (command.name === "validate") return runOnStacks(command, withTextWarnings(command, context));
  const hasObjectIds = "id" in command || "ids" in command || "target" in command;
  return hasObjectIds ? runOnObjects(command, context) : runOnStacks(command, context);
}

async function runOnSource(
  command: CommandOf<"plan" | "sync">,
  context: CommandContext,
): Promise<number> {
  const { source, mayBeStack } = command;
  const configFileResult =
    mayBeStack === true ? await context.readConfig(command.config) : undefined;
  // An argument that looks like a stack name is one if the configuration file exists.
  const isStack =
    source === undefined ||
    (configFileResult !== undefined &&
      (!configFileResult.ok || configFileResult.value !== undefined));
  const options = isStack ? { ...command, stack: source?.location ?? command.stack } : command;
  const loaded = await (isStack
    ? loadConfig(options, context)
    : loadAdHocConfig({ ...command, source }, context));
  if (!loaded.ok) return showValidationErrors(command, loaded.problems, context);
  return options.name === "plan"
    ? showPlan(options, loaded.value, context)
    : syncStacks(options, loaded.value, context);
}

async function runOnObjects(unresolved: ObjectCommand, context: CommandContext): Promise<number> {
  // With an id, --namespace is the object's namespace and does not filter the stacks.
  const namespace =
    "ids" in unresolved && unresolved.ids.length === 0 ? unresolved.namespace : undefined;
  const loaded = await loadConfig({ ...unresolved, namespace }, context);
  if (!loaded.ok) return showValidationErrors(unresolved, loaded.problems, context);
  const resolved = await withFullIds(unresolved, loaded.value.config, context);
  if (!resolved.ok) return showValidationErrors(unresolved, resolved.problems, context);
  const command = resolved.value;
  switch (command.name) {
    case "adopt":
      return adoptDrift(command, loaded.value, context);
    case "blame":
      return showBlame(command, loaded.value, context);
    case "consumers":
      return showConsumers(command, loaded.value, context);
    case "disown":
      return runDisown(command, loaded.value, context);
    case "release":
      return releaseObjects(command, loaded.value, context);
  }
}

async function runOnStacks(
  command: Exclude<RunnableCommand, ObjectCommand | { name: "demo" | "init" | "plan" | "sync" }>,
  context: CommandContext,
): Promise<number> {
  const parsed = await loadConfig(command, context);
  if (!parsed.ok) return showValidationErrors(command, parsed.problems, context);
  const loaded = parsed.value;
  switch (command.name) {
    case "run":
      return runUntilStopped(command, loaded, context);
    case "status":
      return showStatus(command, loaded, context);
    case "wait":
      return waitForStacks(command, loaded, context);
    case "drift":
      return showDrift(command, loaded, context);
    case "graph":
      return showGraph(command, loaded, context);
    case "validate":
      return validateManifests(command, loaded, context);
    case "suspend":
    case "resume":
      return suspendStacks(command, loaded, context);
    case "cluster":
      return runCluster(loaded.config, context);
    case "check":
      return (await import("./commands/setup/check.ts")).checkSetup(command, loaded, context);
    case "install":
      return (await import("./commands/setup/install.ts")).printInstall(command, loaded, context);
  }
}
