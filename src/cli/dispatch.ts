import { declaresChildren } from "../core/children/settings/names.ts";
import { invariant } from "../core/model/base/invariant.ts";
import type { PageAddress } from "../ports/page-client.ts";
import type { Command, CommandOf } from "./arguments/command.ts";
import { SERVER_COMMANDS } from "./arguments/server-options.ts";
import { loadAdHocConfig, printAdHocCluster } from "./context/ad-hoc-stack.ts";
import {
  type ChildSearch,
  withSelectedStacks,
  withSelectedStacksOf,
} from "./context/children/selection.ts";
import { loadToolRepository } from "./context/children/survey.ts";
import type { CommandContext } from "./context/command-context.ts";
import { type LoadedConfig, loadConfig, requireNamedStack } from "./context/config.ts";
import { withFullIds } from "./context/object-ids.ts";
import { Invocation, type InvocationOf } from "./invocation/invocation.ts";
import { showValidationErrors } from "./output/errors.ts";
import { explainLocalOnly } from "./remote/links.ts";

/** Every command except `help`, `version` and `completion`, which only print a text. */
type RunnableCommand = Exclude<Command, { readonly text: string }>;

type ServerOnlyName = "login" | "logout" | "fetch";

/** The commands that find child stacks themselves, or need none. */
type ConfigCommand = CommandOf<"run" | "cluster" | "check" | "install">;

/**
 * Where a command looks for child stacks: in Git (`git`), in the state ConfigMaps (`readsState`),
 * or both. `childSearchOf` has the search for `plan`, and the default.
 */
const CHILD_SEARCHES: Partial<Record<RunnableCommand["name"], ChildSearch>> = {
  sync: { git: {}, isOnlyForSelection: true },
  adopt: { git: {} },
  promote: { git: {} },
  consumers: { git: {} },
  blame: { git: {}, readsState: true },
  drift: { git: {}, readsState: true },
  release: { git: {}, readsState: true },
  switch: { git: {}, readsState: true },
};

/**
 * Runs a command.
 * @returns the exit code.
 * @throws {AgentError} for an API, Git or forge error that stops the command. `main.ts` prints it.
 */
export async function runCommand(
  command: RunnableCommand,
  context: CommandContext,
): Promise<number> {
  const server = command.server ?? (await findFallback(command, context));
  if (server !== undefined) {
    return isServerCommand(command)
      ? (await import("./remote/commands.ts")).runOnServer(command, server, context)
      : showValidationErrors(command, [explainLocalOnly(command, server)], context);
  }
  invariant(
    command.name !== "login" && command.name !== "logout" && command.name !== "fetch",
    "the command needs a server",
  );
  return runLocally(command, context);
}

async function findFallback(
  { config, fallbackServer }: RunnableCommand,
  context: CommandContext,
): Promise<PageAddress | undefined> {
  const file = fallbackServer && (await context.readConfig(config));
  return file?.ok === true && file.value === undefined ? fallbackServer : undefined;
}

function isServerCommand(command: Command): command is CommandOf<(typeof SERVER_COMMANDS)[number]> {
  return SERVER_COMMANDS.some((name) => name === command.name);
}

async function runLocally(
  command: Exclude<RunnableCommand, CommandOf<ServerOnlyName>>,
  context: CommandContext,
): Promise<number> {
  if (command.name === "demo") {
    return (await import("./commands/demo.ts")).runDemo(command, context);
  }
  if (command.name === "explain") {
    return (await import("./explain/command.ts")).explainName(command, context);
  }
  if (command.name === "init") {
    return (await import("./commands/setup/init/command.ts")).initConfig(command, context);
  }
  if (command.name === "fleet") {
    return (await import("./commands/fleet.ts")).showFleet(command, context);
  }
  if (command.name === "graph") {
    return (await import("./commands/graph.ts")).showGraph(command, context);
  }
  if (command.name === "plan" || command.name === "sync") {
    return runOnSource(command, context);
  }
  if (command.name === "validate") {
    return (await import("./commands/validate/command.ts")).validateManifests(
      await withStackArgument(command, context),
      context,
    );
  }
  if (isConfigCommand(command)) return runOnConfig(command, context);
  const acceptsIds = "id" in command || "ids" in command || "target" in command;
  // With an id, --namespace is the object's namespace and does not filter the stacks.
  const hasId = acceptsIds && !("ids" in command && command.ids.length === 0);
  const selection = hasId ? { ...command, namespace: undefined } : command;
  return withSelectedStacks(selection, childSearchOf(command), context, async (loaded) => {
    const checked = acceptsIds
      ? await withFullIds(command, loaded.config, context)
      : requireNamedStack(command, loaded);
    if (!checked.ok) return showValidationErrors(command, checked.problems, context);
    return handle(command.name, new Invocation(checked.value, loaded, context));
  });
}

type StackCommandName = Exclude<
  RunnableCommand["name"],
  | ConfigCommand["name"]
  | "demo"
  | "explain"
  | "fleet"
  | "graph"
  | "init"
  | "validate"
  | ServerOnlyName
>;

/** The commands that run on the selected stacks. Each is loaded when it is used, so that an agent holds none. */
const HANDLERS: {
  [Name in StackCommandName]: (invocation: InvocationOf<Name>) => Promise<number>;
} = {
  adopt: async (each) => (await import("./commands/adopt.ts")).adoptDrift(each),
  blame: async (each) => (await import("./commands/blame.ts")).showBlame(each),
  consumers: async (each) => (await import("./commands/consumers.ts")).showConsumers(each),
  disown: async (each) => (await import("./commands/disown.ts")).runDisown(each),
  drift: async (each) => (await import("./commands/drift.ts")).showDrift(each),
  history: async (each) => (await import("./commands/history.ts")).showHistory(each),
  hotfix: async (each) => (await import("./commands/hotfix.ts")).runHotfix(each),
  plan: async (each) => (await import("./commands/plan.ts")).showPlan(each),
  promote: async (each) => (await import("./commands/promote.ts")).promoteVersions(each),
  release: async (each) => (await import("./commands/release/command.ts")).releaseObjects(each),
  restart: async (each) => (await import("./commands/restart.ts")).runRestart(each),
  restore: async (each) => (await import("./commands/restore.ts")).restoreBackup(each),
  resume: async (invocation) =>
    invocation.command.endsNeedless
      ? (await import("./commands/resume-needless.ts")).resumeNeedless(invocation)
      : suspendOrResume(invocation),
  retry: async (each) => (await import("./commands/restart.ts")).runRetry(each),
  rollback: async (each) => (await import("./commands/rollback/command.ts")).rollBackStack(each),
  status: async (invocation) =>
    invocation.command.isWatching === true
      ? (await import("./commands/status-watch.ts")).watchCluster(invocation)
      : (await import("./commands/status.ts")).showStatus(invocation),
  suspend: suspendOrResume,
  switch: async (each) => (await import("./commands/switch/command.ts")).switchStacks(each),
  sync: async (each) => (await import("./commands/sync/command.ts")).syncStacks(each),
  wait: async (each) => (await import("./commands/wait/command.ts")).waitForStacks(each),
};

async function handle<Name extends StackCommandName>(
  name: Name,
  invocation: InvocationOf<Name>,
): Promise<number> {
  return HANDLERS[name](invocation);
}

async function suspendOrResume(invocation: InvocationOf<"suspend" | "resume">): Promise<number> {
  const isForAll = invocation.command.stack === undefined;
  return isForAll
    ? (await import("./commands/suspend-all.ts")).suspendOrResumeAll(invocation)
    : (await import("./commands/suspend.ts")).suspendOrResumeStack(invocation);
}

function isConfigCommand(command: RunnableCommand): command is ConfigCommand {
  return ["run", "cluster", "check", "install"].includes(command.name);
}

/** A plain name is a stack if no file or folder has that name, and a configured stack or a child may. */
async function withStackArgument(
  command: CommandOf<"validate">,
  context: CommandContext,
): Promise<CommandOf<"validate">> {
  const { mayBeStack, path = "" } = command;
  if (mayBeStack !== true || (await context.openFolder(path)).ok) return command;
  const loaded = await loadConfig({ ...command, namespace: undefined }, context);
  const stacks = loaded.ok ? loaded.value.config.stacks : [];
  if (!stacks.some((each) => each.name === path || declaresChildren(each))) return command;
  return { ...command, path: undefined, stack: path, isConfigOptional: false };
}

async function runOnSource(
  command: CommandOf<"plan" | "sync">,
  context: CommandContext,
): Promise<number> {
  const { source, mayBeStack } = command;
  if (command.name === "plan" && command.from !== undefined && source !== undefined) {
    return planToolRepository({ ...command, source, tool: command.from }, context);
  }
  const configFileResult =
    mayBeStack === true ? await context.readConfig(command.config) : undefined;
  // A plain name is a stack if the configuration file exists, and otherwise a folder.
  const usesConfigFile =
    source === undefined ||
    (configFileResult !== undefined &&
      (!configFileResult.ok || configFileResult.value !== undefined));
  const options = usesConfigFile
    ? { ...command, stack: source?.location ?? command.stack }
    : command;
  async function run(loaded: LoadedConfig): Promise<number> {
    return handle(options.name, new Invocation(options, loaded, context));
  }
  if (usesConfigFile) return withSelectedStacks(options, childSearchOf(options), context, run);
  const loaded = await loadAdHocConfig({ ...command, source }, context);
  return loaded.ok ? run(loaded.value) : showValidationErrors(command, loaded.problems, context);
}

/** `plan --from`: plans a Flux or Argo CD repository without a configuration file. */
async function planToolRepository(
  command: CommandOf<"plan"> & Parameters<typeof loadToolRepository>[0],
  context: CommandContext,
): Promise<number> {
  const secretHosts = command.allowedHosts ?? [];
  const loaded = await loadToolRepository({ ...command, secretHosts }, context);
  if (!loaded.ok) return showValidationErrors(command, loaded.problems, context);
  await printAdHocCluster(loaded.value, context);
  const search = { git: {}, readsState: true, preview: loaded.value.preview ?? {} };
  const options = { ...command, namespace: undefined };
  return withSelectedStacksOf(loaded.value, { options, search, context }, async (selected) =>
    handle("plan", new Invocation(command, selected, context)),
  );
}

function childSearchOf(command: RunnableCommand): ChildSearch {
  if (command.name !== "plan") return CHILD_SEARCHES[command.name] ?? { readsState: true };
  const { ref, folder } = command;
  const preview = { ...(ref !== undefined && { ref }), ...(folder !== undefined && { folder }) };
  return { git: {}, readsState: true, preview };
}

async function runOnConfig(command: ConfigCommand, context: CommandContext): Promise<number> {
  // `check` applies `--stack` and `--namespace` itself, once it has found the children at each `--ref`.
  const selection = command.name === "check" ? { stack: undefined, namespace: undefined } : {};
  const parsed = await loadConfig({ ...command, ...selection }, context);
  if (!parsed.ok) return showValidationErrors(command, parsed.problems, context);
  const loaded = parsed.value;
  switch (command.name) {
    case "run":
      return (await import("./commands/run.ts")).runUntilStopped(command, loaded, context);
    case "cluster":
      return (await import("./commands/cluster.ts")).runCluster(loaded.config, context);
    case "check":
      return (await import("./commands/setup/check.ts")).checkSetup(command, loaded, context);
    case "install":
      return (await import("./commands/setup/install.ts")).printInstall(command, loaded, context);
  }
}
