import { type LiveRecord, openLiveRecord } from "../../../agent/reconcile/live-view.ts";
import { runStack } from "../../../agent/reconcile/loop.ts";
import type { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import { runAsReplica } from "../../../agent/reconcile/replica.ts";
import { WebhookRouter } from "../../../agent/reconcile/webhooks.ts";
import { maskCredentials } from "../../../core/base/masking.ts";
import type { AgentConfig, Listen } from "../../../core/config/agent-config.ts";
import type { StackStatus } from "../../../core/documents/status-document.ts";
import { isOff } from "../../../core/documents/status-predicates.ts";
import { reportPaths } from "../../../core/report/plan.ts";
import { describeRef } from "../../../core/source/ref.ts";
import type { LoadedConfig } from "../../context/config.ts";
import type { Outside, RunningEmbedded } from "../../context/outside.ts";
import { withAllStacks } from "../../context/stacks.ts";
import { type Progress, startProgress } from "../../progress/display.ts";
import { logRejection } from "../../progress/log-entries.ts";
import { paintLines } from "../../terminal/paint.ts";
import { tryLines } from "./hints.ts";

interface Running {
  readonly outside: Outside;
  readonly live: LiveRecord;
  readonly progress: Progress;
}

/**
 * The agent with one configuration, until it is told to end.
 *
 * @param examples For each stack the path of the example repository, where its source is that.
 */
export async function runAgent(
  loaded: LoadedConfig,
  examples: readonly (string | undefined)[],
  outside: Outside,
): Promise<void> {
  const live = openLiveRecord(loaded.config, loaded.stacks);
  const progress = startProgress(outside);
  await runOn(loaded, examples, { outside, live, progress }).finally(() => progress.end());
}

/** From the start of the cluster and the servers to their end. */
async function runOn(
  loaded: LoadedConfig,
  examples: readonly (string | undefined)[],
  { outside, live, progress }: Running,
): Promise<void> {
  const { config } = loaded;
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
              // Whoever only watches, or is off, has nothing to be tried with.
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

/** What is followed, and where to look. */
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

/** What to try with the example, told once when it is in sync; empty for everybody else. */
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
