import { isDeepStrictEqual } from "node:util";
import { Replica } from "../../agent/manager/replica.ts";
import type { PassOutcome } from "../../agent/reconcile/pass.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { isLocalDemo, refuseOpenPage } from "../../core/config/access/open-page.ts";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { describeRef } from "../../core/config/git/ref.ts";
import { urlOfListener } from "../../core/config/values/network.ts";
import { reportPaths } from "../../core/edits/report/plan.ts";
import { ClusterError, InternalError } from "../../core/model/base/errors.ts";
import { shellQuote } from "../../core/model/base/shell-quote.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isStackOff } from "../../core/state/status/status-predicates.ts";
import type { CommandOptions } from "../arguments/command.ts";
import { requireOwnCluster } from "../context/cluster-check.ts";
import type { CommandContext, RunningEmbedded } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { ConfigWatcher } from "../context/config-watcher.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type ProgressDisplay, startProgress } from "../progress/display.ts";
import { type Line, paintLines } from "../terminal/line.ts";
import { openStackQueries } from "./page-queries.ts";

/**
 * Runs the agent until it is stopped. An edit of the configuration file restarts only the stacks that
 * it changes. An edit of the `cluster` or `agent` section restarts the connection, the servers and all
 * stacks.
 */
export async function runUntilStopped(
  options: CommandOptions,
  initialConfig: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const problems = refuseOpenPage(initialConfig.config, options.config);
  if (problems.length > 0) return showValidationErrors(options, problems, context);
  const watcher = new ConfigWatcher(options, initialConfig, context);
  const stopWatching = watcher.watch();
  try {
    while (!context.signal.aborted) {
      const progress = startProgress(context);
      const exitsIfNoStackStarts = watcher.current === initialConfig;
      await runAgent(watcher, context, { progress, exitsIfNoStackStarts }).finally(() =>
        progress.end(),
      );
      if (!context.signal.aborted) await context.disconnect();
    }
  } finally {
    stopWatching();
  }
  context.log.info("stopped; the next start resumes from the saved state");
  return EXIT_CODES.success;
}

interface AgentOptions {
  readonly progress: ProgressDisplay;
  /**
   * Whether to exit with an error if no stack can start. False once a changed configuration has
   * been loaded: the agent then keeps running, so that another edit can fix the error.
   */
  readonly exitsIfNoStackStarts: boolean;
}

/** Runs the servers and the stacks until the agent is stopped, or its own settings change. */
async function runAgent(
  watcher: ConfigWatcher,
  context: CommandContext,
  options: AgentOptions,
): Promise<void> {
  const { config } = watcher.current;
  const restart = new AbortController();
  const signal = AbortSignal.any([context.signal, restart.signal]);
  const replica = await openReplica(watcher, { ...context, signal }, options);
  // The page is served before the stacks start, and must not say that there are none.
  replica.view.setStacks(watcher.current.stacks);
  const stopServers = await context.serve(config, {
    view: replica.view,
    actions:
      config.agent.auth &&
      (await (await import("./page-actions.ts")).openStackActions(replica, config, context)),
    queries: await openStackQueries(replica, config, context),
    isDemo: isLocalDemo(config),
    findStuck: () => replica.stuckLoops,
    readHealth: () => replica.health,
    isReady: () => replica.isReady,
    triggerFetch: (repositories, ref) => replica.webhooks.trigger(repositories, ref),
  });
  function applyConfig(): void {
    const { config: newConfig, stacks } = watcher.current;
    if (!isDeepStrictEqual({ ...newConfig, stacks: [] }, { ...config, stacks: [] })) {
      restart.abort();
    }
    replica.setStacks(newConfig.stacks, stacks);
    replica.setConfigRejected(watcher.isRejected);
  }
  try {
    if (options.exitsIfNoStackStarts) {
      const inspector = await context.inspect(config);
      await inspector.requireSupportedVersion();
      await requireOwnCluster(config, inspector.cluster).catch((error: unknown) => {
        // The agent waits for a cluster that does not answer, and each pass checks the name too.
        if (!(error instanceof ClusterError) || error.code === "wrong-cluster") throw error;
      });
    }
    watcher.onChange = applyConfig;
    applyConfig();
    logAddresses(config, context);
    await replica.run();
  } finally {
    watcher.onChange = undefined;
    await stopServers();
  }
}

async function openReplica(
  watcher: ConfigWatcher,
  context: CommandContext,
  { progress, exitsIfNoStackStarts }: AgentOptions,
): Promise<Replica> {
  const initial = watcher.current;
  const { config } = initial;
  const embedded = await startEmbedded(initial, context);
  /** The stacks, including children, whose last start has failed. */
  const failedStacks = new Set<string>();
  /**
   * The commands to suggest once the example is in sync. `undefined` until a stack uses the example
   * repository, and empty after printing.
   */
  let exampleHint: string | undefined;

  function onStatus(_stack: Reconciler, next: StackStatus, outcome?: PassOutcome): void {
    progress.show(next, outcome?.steps);
    // The hint's commands would have no effect on a stack that is off.
    if (!next.inSync || isStackOff(next)) return;
    if (exampleHint === undefined || exampleHint === "") return;
    progress.print(exampleHint);
    exampleHint = "";
  }

  return new Replica({
    ...(await context.openManagerPorts(config)),
    clusterName: config.cluster.name,
    agentNamespace: config.agent.namespace,
    signal: context.signal,
    onChanges({ added, changed, removed }) {
      for (const { name } of removed.filter(({ parent }) => parent === undefined)) {
        context.log.info("stopping the stack; its objects stay in the cluster", { stack: name });
      }
      for (const stack of [...changed, ...added]) logSource(stack, context);
    },
    async open(stack, place) {
      // Only `run` creates the example repository. If a read-only command recreated it, a running
      // agent would see a rewritten history.
      const repository = await context.seedExample(config, stack);
      if (embedded !== undefined && repository !== undefined) {
        exampleHint ??= renderExampleHint(
          config,
          stack,
          { kubeconfig: embedded.kubeconfig, repository },
          context,
        );
      }
      const opened = await context.openStack(config, stack, {}, place);
      failedStacks.delete(stack.name);
      // What an earlier leader has done is no news.
      if (place.term !== undefined) progress.remove(stack.name);
      return opened;
    },
    refresh: async () => void (await watcher.reload()),
    onStatus,
    onStartError({ name }, error) {
      // The replica has logged it, and the agent goes on even if it has no other stack.
      if (error instanceof InternalError) return;
      failedStacks.add(name);
      const haveAllStacksFailed = initial.stacks.every((each) => failedStacks.has(each.name));
      if (haveAllStacksFailed && exitsIfNoStackStarts && watcher.current === initial) throw error;
      const { code, message } = error;
      context.log.error(`the stack cannot start: ${message}`, { stack: name, code });
    },
    onStopped: (name) => progress.remove(name),
  });
}

async function startEmbedded(
  { config, stacks }: LoadedConfig,
  context: CommandContext,
): Promise<RunningEmbedded | undefined> {
  if (config.cluster.connect !== "embedded") return undefined;
  // Create the example repository before starting the cluster, so that an unusable work folder is
  // reported as `no-work-folder`.
  for (const stack of stacks) await context.seedExample(config, stack);
  const embedded = await context.openEmbedded(config);
  const { isStartedHere, kubeconfig } = embedded;
  const where = isStartedHere ? "runs in this process" : "is already running in another process";
  context.log.info(`the embedded cluster ${where}`, { kubeconfig });
  return embedded;
}

function logSource({ name, parent, source }: StackConfig, { log }: CommandContext): void {
  const folder = source.path === "." ? "" : `, folder ${source.path}`;
  // One commit may add or change thousands of children.
  const level = parent === undefined ? "info" : "debug";
  log[level](`tracking ${describeRef(source)} of ${source.url}${folder}`, {
    stack: name,
  });
}

function logAddresses(config: AgentConfig, { log }: CommandContext): void {
  log.info(`status page at ${urlOfListener(config.agent.page)}`);
  const { hooks } = config.agent;
  if (hooks !== undefined) {
    log.info(`listening for Git webhooks at ${urlOfListener(hooks.listen)}/hooks/git`);
  }
}

/** The commands to try once the example is in sync. */
function renderExampleHint(
  config: AgentConfig,
  stack: StackConfig,
  { kubeconfig, repository }: Pick<ExamplePaths, "kubeconfig" | "repository">,
  context: CommandContext,
): string {
  const { branch, path } = stack.reports;
  const report = reportPaths({ path, cluster: config.cluster.name, stack: stack.name }).markdown;
  return paintLines(
    exampleHintLines({
      kubeconfig,
      repository,
      pageUrl: urlOfListener(config.agent.page),
      branch,
      report,
    }),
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
