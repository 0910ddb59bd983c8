import { isDeepStrictEqual } from "node:util";
import { openLiveRecord } from "../../agent/reconcile/live-view.ts";
import { runStack } from "../../agent/reconcile/loop.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { runAsReplica } from "../../agent/reconcile/replica.ts";
import { WebhookRouter } from "../../agent/reconcile/webhooks.ts";
import { maskCredentials } from "../../core/base/masking.ts";
import type { AgentConfig, Listen } from "../../core/config/agent-config.ts";
import type { StackStatus } from "../../core/documents/status-document.ts";
import { isOff } from "../../core/documents/status-predicates.ts";
import { describeProblem } from "../../core/messages/errors.ts";
import { reportPaths } from "../../core/report/plan.ts";
import { describeRef } from "../../core/source/ref.ts";
import type { CommandOptions } from "../arguments/command.ts";
import { type LoadedConfig, loadConfig } from "../context/config.ts";
import type { Outside, RunningEmbedded } from "../context/outside.ts";
import { withAllStacks } from "../context/stacks.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type Progress, startProgress } from "../progress/display.ts";
import { logRejection } from "../progress/log-entries.ts";
import { type Line, paintLines } from "../terminal/line.ts";
import { shellText } from "../terminal/shell-quote.ts";

/**
 * Runs the agent until it is stopped, and restarts it when the configuration file changes. An
 * invalid file is rejected, and the old configuration stays active. A running pass ends before the
 * new configuration takes effect.
 */
export async function keepRunning(
  options: CommandOptions,
  first: LoadedConfig,
  outside: Outside,
): Promise<number> {
  let loaded: LoadedConfig | undefined = first;
  while (loaded !== undefined && !outside.signal.aborted) {
    loaded = await runOnce(options, loaded, outside);
  }
  outside.log.info("stopped; the next start resumes from the saved state");
  return EXIT_CODES.inSync;
}

/** @returns the next configuration, or `undefined` if the agent was stopped. */
async function runOnce(
  options: CommandOptions,
  loaded: LoadedConfig,
  outside: Outside,
): Promise<LoadedConfig | undefined> {
  const { config, stacks } = loaded;
  const ended = new AbortController();
  let next: LoadedConfig | undefined;
  let refused = "";
  async function take(): Promise<boolean> {
    const taken = await readAgain(options, outside);
    if (typeof taken === "string") {
      if (taken !== refused) outside.log.error(REFUSED, { problems: taken });
      refused = taken;
      return false;
    }
    refused = "";
    if (isDeepStrictEqual(taken.loaded, next ?? loaded)) return true;
    for (const lint of taken.lints) outside.log.warn(lint);
    outside.log.info("the configuration changed; reloading");
    next = taken.loaded;
    ended.abort();
    return true;
  }
  const stopWatching = outside.watchConfig(options.config, take);
  try {
    // Only `run` creates the example repository. If a read-only command recreated it, a running
    // agent would see a rewritten history.
    const examples = await Promise.all(
      stacks.map(async (stack) => outside.seedExample(config, stack)),
    );
    const signal = AbortSignal.any([outside.signal, ended.signal]);
    await runAgent(loaded, examples, { ...outside, signal });
  } finally {
    stopWatching();
  }
  if (next !== undefined) await outside.disconnect();
  return next;
}

const REFUSED = "the changed configuration was rejected, the previous one stays active";

interface Taken {
  readonly loaded: LoadedConfig;
  readonly lints: readonly string[];
}

/**
 * Reads the configuration again, or returns the error text. It never throws, because an unreadable
 * file must not stop the agent.
 */
async function readAgain(options: CommandOptions, outside: Outside): Promise<Taken | string> {
  const { log, readConfig } = outside;
  const lints: string[] = [];
  function warn(lint: string): void {
    lints.push(lint);
  }
  try {
    const read = await loadConfig(options, { readConfig, log: { ...log, warn } });
    if (read.ok) return { loaded: read.value, lints };
    return read.problems.map(describeProblem).join("; ");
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
  outside: Outside,
): Promise<void> {
  const progress = startProgress(outside);
  await runOn(loaded, examples, outside, progress).finally(() => progress.end());
}

/**
 * Starts the embedded cluster and the HTTP servers, runs the stacks, and then stops the servers.
 */
async function runOn(
  loaded: LoadedConfig,
  examples: readonly (string | undefined)[],
  outside: Outside,
  progress: Progress,
): Promise<void> {
  const { config, stacks } = loaded;
  const live = openLiveRecord(config, stacks);
  const embedded = await startEmbedded(config, outside);
  const webhooks = new WebhookRouter();
  const running: Reconciler[] = [];
  const stop = await outside.serve(config, {
    findStuck: () =>
      running.flatMap(({ setup, watchdog }) =>
        watchdog.stuckLoops.map((loop) => `the ${loop} loop of stack ${setup.config.name}`),
      ),
    view: live.view,
    readHealth: () => running.map(({ health }) => health),
    isReady: () => live.view.read().stacks.every(({ status }) => hasLooked(status)),
    ring: (repositories) => webhooks.trigger(repositories),
  });
  tellStart(loaded, outside);
  let hint = embedded === undefined ? "" : hintOf(loaded, examples, embedded, outside);
  try {
    await withAllStacks(loaded, outside, async (opened) =>
      runAsReplica(
        opened,
        { signal: outside.signal, webhooks },
        async ({ stack, lease, openPreviews }, balancer) => {
          running.push(stack);
          let previous: StackStatus | undefined;
          const previews = openPreviews?.();
          const stopPreviews = previews?.start(outside.schedule);
          const leave = webhooks.add(stack, () => previews?.refresh());
          await runStack(stack, {
            signal: outside.signal,
            schedule: outside.schedule,
            lease,
            balancer,
            onStatus: (next, outcome) => {
              const other = stack.elector.otherHolder;
              live.take(stack, outcome);
              previews?.notePass();
              progress.show(next, other, outcome?.steps);
              // Plain progress lines in a pipe have no level that a log collector could alert on.
              if (!outside.stderr.isTerminal && outside.stderr.log === undefined) {
                logRejection(outside.log, { previous, next });
              }
              previous = next;
              // The hint's commands would have no effect on a standby, or on a stack that is off.
              if (!next.inSync || other !== undefined || isOff(next) || hint === "") return;
              progress.print(hint);
              hint = "";
            },
          }).finally(leave);
          await stopPreviews?.();
        },
      ),
    );
  } finally {
    await stop();
  }
}

function hasLooked({ tip, revision }: StackStatus): boolean {
  return tip !== "" || revision !== "";
}

async function startEmbedded(
  config: AgentConfig,
  outside: Outside,
): Promise<RunningEmbedded | undefined> {
  if (config.cluster.connect !== "embedded") return undefined;
  const embedded = await outside.openEmbedded(config);
  const { isOwn, kubeconfig } = embedded;
  const where = isOwn ? "runs in this process" : "is already running in another process";
  outside.log.info(`the embedded cluster ${where}`, { kubeconfig });
  return embedded;
}

/** Logs the tracked sources and the addresses of the servers. */
function tellStart({ config, stacks }: LoadedConfig, { log }: Outside): void {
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

function urlOf({ host, port }: Listen): string {
  return `http://${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** The commands to try once the example is in sync. Empty if no stack uses the example. */
function hintOf(
  { config, stacks }: LoadedConfig,
  examples: readonly (string | undefined)[],
  { kubeconfig }: RunningEmbedded,
  outside: Outside,
): string {
  const index = examples.findIndex((each) => each !== undefined);
  const stack = stacks[index];
  const repository = examples[index];
  if (stack === undefined || repository === undefined) return "";
  const { branch, path } = stack.reports;
  const report = reportPaths({ path, cluster: config.cluster.name, stack: stack.name }).markdown;
  return paintLines(
    tryLines({ kubeconfig, repository, pageUrl: urlOf(config.agent.page), branch, report }),
    outside.stderr.palette,
  );
}

/** The locations that the hint names. Paths are relative to the working directory. */
export interface Surroundings {
  readonly kubeconfig: string;
  readonly repository: string;
  readonly pageUrl: string;
  /** The report branch. */
  readonly branch: string;
  /** The path of the Markdown report on that branch. */
  readonly report: string;
}

/** Three things to try with the example, each with a command to copy. */
export function tryLines(surroundings: Surroundings): readonly Line[] {
  const { kubeconfig, repository, pageUrl, branch, report } = surroundings;
  const git = `git -C ${shellText(repository)}`;
  const kubectl = `kubectl --kubeconfig ${shellText(kubeconfig)}`;
  return [
    [],
    [`Everything is in sync; status page at ${pageUrl}. Try these in another terminal:`],
    [],
    ["  Edit the cluster directly. Lockstep reverts the change and reports it:"],
    command(`${kubectl} -n shop set image deployment/web web=web:9.9.9`),
    ["  Read the report:"],
    command(`${git} show ${shellText(`${branch}:${report}`)}`),
    ["  Revert the last commit to downgrade, web first. Run it again to upgrade, db first:"],
    command(`${git} revert --no-edit HEAD`),
    [],
  ];
}

function command(text: string): Line {
  return ["    ", { text, tone: "strong" }];
}
