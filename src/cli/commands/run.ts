import { isDeepStrictEqual } from "node:util";
import { openLiveViewStore } from "../../agent/manager/live-view.ts";
import { runStack } from "../../agent/manager/loop.ts";
import { runAsReplica } from "../../agent/manager/replica.ts";
import { WebhookRouter } from "../../agent/manager/webhooks.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { AgentConfig, ListenAddress } from "../../core/config/agent-config.ts";
import { describeRef } from "../../core/config/git/ref.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { isStackOff } from "../../core/report/documents/status-predicates.ts";
import { describeValidationError } from "../../core/report/messages/errors.ts";
import { reportPaths } from "../../core/report/plan.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { CommandContext, RunningEmbedded } from "../context/command-context.ts";
import { type LoadedConfig, loadConfig } from "../context/config.ts";
import { withAllStacks } from "../context/stacks.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type Progress, startProgress } from "../progress/display.ts";
import { logRejection } from "../progress/log-entries.ts";
import { type Line, paintLines } from "../terminal/line.ts";
import { shellQuote } from "../terminal/shell-quote.ts";

/**
 * Runs the agent until it is stopped, and restarts it when the configuration file changes. An
 * invalid file is rejected, and the old configuration stays active. A running pass ends before the
 * new configuration takes effect.
 */
export async function runUntilStopped(
  options: CommandOptions,
  initialConfig: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  let loaded: LoadedConfig | undefined = initialConfig;
  while (loaded !== undefined && !context.signal.aborted) {
    loaded = await runUntilReload(options, loaded, context);
  }
  context.log.info("stopped; the next start resumes from the saved state");
  return EXIT_CODES.success;
}

/** @returns the next configuration, or `undefined` if the agent was stopped. */
async function runUntilReload(
  options: CommandOptions,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<LoadedConfig | undefined> {
  const { config, stacks } = loaded;
  const reloadController = new AbortController();
  let next: LoadedConfig | undefined;
  let lastRejection = "";
  async function reload(): Promise<boolean> {
    const reloaded = await rereadConfig(options, context);
    if (typeof reloaded === "string") {
      if (reloaded !== lastRejection) context.log.error(CONFIG_REJECTED, { problems: reloaded });
      lastRejection = reloaded;
      return false;
    }
    lastRejection = "";
    if (isDeepStrictEqual(reloaded.loaded, next ?? loaded)) return true;
    for (const warning of reloaded.warnings) context.log.warn(warning);
    context.log.info("the configuration changed; reloading");
    next = reloaded.loaded;
    reloadController.abort();
    return true;
  }
  const stopWatching = context.watchConfig(options.config, reload);
  try {
    // Only `run` creates the example repository. If a read-only command recreated it, a running
    // agent would see a rewritten history.
    const examples = await Promise.all(
      stacks.map(async (stack) => context.seedExample(config, stack)),
    );
    const signal = AbortSignal.any([context.signal, reloadController.signal]);
    await runAgent(loaded, examples, { ...context, signal });
  } finally {
    stopWatching();
  }
  if (next !== undefined) await context.disconnect();
  return next;
}

const CONFIG_REJECTED = "the changed configuration was rejected, the previous one stays active";

interface ReloadedConfig {
  readonly loaded: LoadedConfig;
  readonly warnings: readonly string[];
}

/**
 * Reads the configuration again, or returns the error text. It never throws, because an unreadable
 * file must not stop the agent.
 */
async function rereadConfig(
  options: CommandOptions,
  context: CommandContext,
): Promise<ReloadedConfig | string> {
  const { log, readConfig } = context;
  const warnings: string[] = [];
  function warn(warning: string): void {
    warnings.push(warning);
  }
  try {
    const result = await loadConfig(options, { readConfig, log: { ...log, warn } });
    if (result.ok) return { loaded: result.value, warnings };
    return result.problems.map(describeValidationError).join("; ");
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/**
 * Runs the agent with one configuration until the signal aborts.
 *
 * @param examples For each stack, the path of the example repository if that is its source.
 */
async function runAgent(
  loaded: LoadedConfig,
  examples: readonly (string | undefined)[],
  context: CommandContext,
): Promise<void> {
  const progress = startProgress(context);
  await runServersAndStacks(loaded, examples, context, progress).finally(() => progress.end());
}

/**
 * Starts the embedded cluster and the HTTP servers, runs the stacks, and then stops the servers.
 */
async function runServersAndStacks(
  loaded: LoadedConfig,
  examples: readonly (string | undefined)[],
  context: CommandContext,
  progress: Progress,
): Promise<void> {
  const { config, stacks } = loaded;
  const liveViewStore = openLiveViewStore(config, stacks);
  const embedded = await startEmbedded(config, context);
  const webhooks = new WebhookRouter();
  const reconcilers: Reconciler[] = [];
  const stopServers = await context.serve(config, {
    findStuck: () =>
      reconcilers.flatMap(({ setup, watchdog }) =>
        watchdog.stuckLoops.map((loop) => `the ${loop} loop of stack ${setup.config.name}`),
      ),
    view: liveViewStore.view,
    readHealth: () => reconcilers.map(({ health }) => health),
    isReady: () => liveViewStore.view.read().stacks.every(({ status }) => hasStarted(status)),
    triggerFetch: (repositories) => webhooks.trigger(repositories),
  });
  logStart(loaded, context);
  let hint = embedded === undefined ? "" : hintOf(loaded, examples, embedded, context);
  try {
    await withAllStacks(loaded, context, async (opened) =>
      runAsReplica(
        opened,
        { signal: context.signal, webhooks },
        async ({ stack, lease, openPreviews }, balancer) => {
          reconcilers.push(stack);
          let previous: StackStatus | undefined;
          const previews = openPreviews?.();
          const stopPreviews = previews?.start(context.schedule);
          const removeRoute = webhooks.add(stack, () => previews?.refresh());
          await runStack(stack, {
            signal: context.signal,
            schedule: context.schedule,
            lease,
            balancer,
            onStatus: (next, outcome) => {
              const otherHolder = stack.elector.otherHolder;
              liveViewStore.update(stack, outcome);
              previews?.onPassEnded();
              progress.show(next, otherHolder, outcome?.steps);
              // Log the rejection too: progress lines in a pipe have no level that a log collector
              // could alert on.
              if (!context.stderr.isTerminal && context.stderr.log === undefined) {
                logRejection(context.log, { previous, next });
              }
              previous = next;
              // The hint's commands would have no effect on a standby, or on a stack that is off.
              if (!next.inSync || otherHolder !== undefined || isStackOff(next) || hint === "") {
                return;
              }
              progress.print(hint);
              hint = "";
            },
          }).finally(removeRoute);
          await stopPreviews?.();
        },
      ),
    );
  } finally {
    await stopServers();
  }
}

function hasStarted({ tip, revision }: StackStatus): boolean {
  return tip !== "" || revision !== "";
}

async function startEmbedded(
  config: AgentConfig,
  context: CommandContext,
): Promise<RunningEmbedded | undefined> {
  if (config.cluster.connect !== "embedded") return undefined;
  const embedded = await context.openEmbedded(config);
  const { isStartedHere, kubeconfig } = embedded;
  const where = isStartedHere ? "runs in this process" : "is already running in another process";
  context.log.info(`the embedded cluster ${where}`, { kubeconfig });
  return embedded;
}

/** Logs the tracked sources and the addresses of the servers. */
function logStart({ config, stacks }: LoadedConfig, { log }: CommandContext): void {
  for (const { name, source } of stacks) {
    const { path } = source;
    const folder = path === "." ? "" : `, folder ${path}`;
    log.info(`tracking ${describeRef(source)} of ${maskCredentials(source.url)}${folder}`, {
      stack: name,
    });
  }
  log.info(`status page at ${urlOf(config.agent.page)}`);
  const { hooks } = config.agent;
  if (hooks !== undefined) log.info(`listening for webhooks at ${urlOf(hooks.listen)}/hooks/git`);
}

function urlOf({ host, port }: ListenAddress): string {
  return `http://${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** The commands to try once the example is in sync. Empty if no stack uses the example. */
function hintOf(
  { config, stacks }: LoadedConfig,
  examples: readonly (string | undefined)[],
  { kubeconfig }: RunningEmbedded,
  context: CommandContext,
): string {
  const index = examples.findIndex((each) => each !== undefined);
  const stack = stacks[index];
  const repository = examples[index];
  if (stack === undefined || repository === undefined) return "";
  const { branch, path } = stack.reports;
  const report = reportPaths({ path, cluster: config.cluster.name, stack: stack.name }).markdown;
  return paintLines(
    exampleHintLines({ kubeconfig, repository, pageUrl: urlOf(config.agent.page), branch, report }),
    context.stderr.palette,
  );
}

/** The locations that the hint names. Paths are relative to the working directory. */
export interface ExamplePaths {
  readonly kubeconfig: string;
  readonly repository: string;
  readonly pageUrl: string;
  /** The report branch. */
  readonly branch: string;
  /** The path of the Markdown report on that branch. */
  readonly report: string;
}

/** Three things to try with the example, each with a command to copy. */
export function exampleHintLines(paths: ExamplePaths): readonly Line[] {
  const { kubeconfig, repository, pageUrl, branch, report } = paths;
  const git = `git -C ${shellQuote(repository)}`;
  const kubectl = `kubectl --kubeconfig ${shellQuote(kubeconfig)}`;
  return [
    [],
    [`Everything is in sync; status page at ${pageUrl}. Try these in another terminal:`],
    [],
    ["  Edit the cluster directly. Lockstep reverts the change and reports it:"],
    commandLine(`${kubectl} -n shop set image deployment/web web=web:9.9.9`),
    ["  Read the report:"],
    commandLine(`${git} show ${shellQuote(`${branch}:${report}`)}`),
    ["  Revert the last commit to downgrade, web first. Run it again to upgrade, db first:"],
    commandLine(`${git} revert --no-edit HEAD`),
    [],
  ];
}

function commandLine(text: string): Line {
  return ["    ", { text, tone: "strong" }];
}
