import type { Command, CommandOf } from "./arguments/command.ts";
import { adoptDrift } from "./commands/adopt.ts";
import { showBlame } from "./commands/blame.ts";
import { runCluster } from "./commands/cluster.ts";
import { showConsumers } from "./commands/consumers.ts";
import { showDisowned } from "./commands/disown.ts";
import { showDrift } from "./commands/drift.ts";
import { showGraph } from "./commands/graph.ts";
import { showPlan } from "./commands/plan.ts";
import { releaseObjects } from "./commands/release/command.ts";
import { keepRunning } from "./commands/run.ts";
import { showStatus } from "./commands/status.ts";
import { suspendStacks } from "./commands/suspend.ts";
import { syncStacks } from "./commands/sync.ts";
import { validateManifests } from "./commands/validate.ts";
import { waitForStacks } from "./commands/wait.ts";
import { loadConfig } from "./context/config.ts";
import { type ObjectCommand, withFullIds } from "./context/object-ids.ts";
import type { Outside } from "./context/outside.ts";
import { loadTypedSource } from "./context/typed-source.ts";
import { showProblems } from "./output/errors.ts";
import { withTextWarnings } from "./output/warnings.ts";

type Doing = Exclude<Command, { readonly text: string }>;

/**
 * Runs a command.
 *
 * @returns the exit code.
 * @throws {AgentError} for an API, Git or forge error that ends the command. `main.ts` prints it.
 */
export async function runCommand(command: Doing, outside: Outside): Promise<number> {
  if (command.name === "demo") {
    return (await import("./commands/demo/command.ts")).runDemo(command, outside);
  }
  if (command.name === "init") {
    return (await import("./commands/setup/init.ts")).initConfig(command, outside);
  }
  if (command.name === "plan" || command.name === "sync") {
    return runOnSource(command, withTextWarnings(command, outside));
  }
  if (command.name === "validate") return runOnStacks(command, withTextWarnings(command, outside));
  const namesObjects = "id" in command || "ids" in command || "target" in command;
  return namesObjects ? runOnObjects(command, outside) : runOnStacks(command, outside);
}

async function runOnSource(command: CommandOf<"plan" | "sync">, outside: Outside): Promise<number> {
  const { source, mayBeStack } = command;
  const file = mayBeStack === true ? await outside.readConfig(command.config) : undefined;
  const isStack =
    source === undefined || (file !== undefined && (!file.ok || file.value !== undefined));
  const options = isStack ? { ...command, stack: source?.location ?? command.stack } : command;
  const loaded = await (isStack
    ? loadConfig(options, outside)
    : loadTypedSource({ ...command, source }, outside));
  if (!loaded.ok) return showProblems(command, loaded.problems, outside);
  return options.name === "plan"
    ? showPlan(options, loaded.value, outside)
    : syncStacks(options, loaded.value, outside);
}

async function runOnObjects(typed: ObjectCommand, outside: Outside): Promise<number> {
  // With an id, --namespace is the object's, and selects no stacks.
  const namespace = "ids" in typed && typed.ids.length === 0 ? typed.namespace : undefined;
  const loaded = await loadConfig({ ...typed, namespace }, outside);
  if (!loaded.ok) return showProblems(typed, loaded.problems, outside);
  const resolved = await withFullIds(typed, loaded.value.config, outside);
  if (!resolved.ok) return showProblems(typed, resolved.problems, outside);
  const command = resolved.value;
  switch (command.name) {
    case "adopt":
      return adoptDrift(command, loaded.value, outside);
    case "blame":
      return showBlame(command, loaded.value, outside);
    case "consumers":
      return showConsumers(command, loaded.value, outside);
    case "disown":
      return showDisowned(command, loaded.value, outside);
    case "release":
      return releaseObjects(command, loaded.value, outside);
  }
}

async function runOnStacks(
  command: Exclude<Doing, ObjectCommand | { name: "demo" | "init" | "plan" | "sync" }>,
  outside: Outside,
): Promise<number> {
  const parsed = await loadConfig(command, outside);
  if (!parsed.ok) return showProblems(command, parsed.problems, outside);
  const loaded = parsed.value;
  switch (command.name) {
    case "run":
      return keepRunning(command, loaded, outside);
    case "status":
      return showStatus(command, loaded, outside);
    case "wait":
      return waitForStacks(command, loaded, outside);
    case "drift":
      return showDrift(command, loaded, outside);
    case "graph":
      return showGraph(command, loaded, outside);
    case "validate":
      return validateManifests(command, loaded, outside);
    case "suspend":
    case "resume":
      return suspendStacks(command, loaded, outside);
    case "cluster":
      return runCluster(loaded.config, outside);
    case "check":
      return (await import("./commands/setup/check.ts")).checkSetup(command, loaded, outside);
    case "install":
      return (await import("./commands/setup/install.ts")).printInstall(command, loaded, outside);
  }
}
