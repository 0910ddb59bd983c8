import { once } from "node:events";
import type { CommandContext } from "../../../src/cli/context/command-context.ts";
import type { AgentConfig, StackConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { describeState } from "../../../src/core/report/messages/stack-state.ts";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { DemoEnvironment } from "../../../src/ports/demo-environment.ts";
import { openDemoAgent, openStatusFeed } from "./agent.ts";
import type { DemoContext } from "./context.ts";
import { runLateCrash } from "./crash-act.ts";
import { runFight, runManualEdit } from "./drift-acts.ts";
import { openNarrator } from "./narrator.ts";
import { runFailedRollout } from "./rollback-act.ts";
import { runInstall, runUpgrade } from "./rollout-acts.ts";

/** One numbered part of the demo. */
interface Act {
  readonly title: string;
  /** Runs the act, and returns a message if it failed. */
  readonly run: (demo: DemoContext) => Promise<string | undefined>;
}

const ACTS: readonly Act[] = [
  { title: "Act 1: install", run: runInstall },
  { title: "Act 2: upgrade everything in one commit", run: runUpgrade },
  { title: "Act 3: roll back a failed upgrade", run: runFailedRollout },
  { title: "Act 4: revert a manual edit", run: runManualEdit },
  { title: "Act 5: a fight with another controller", run: runFight },
  { title: "Act 6: a release that crashes late", run: runLateCrash },
];

const OPENING_TEXT = [
  "Lockstep keeps a Kubernetes cluster in sync with a Git repository. This demo has six acts and takes about a minute and a half. It runs the real agent against a small embedded cluster and a copy of the example repository. Both are removed when it ends.",
];

const CLOSING_TEXT = [
  "The demo is complete. In a checkout, “npm start” runs the same example until you stop it, with a status page and commands to try. “lockstep init” starts with your own repository.",
];

/** The time limit of one act. */
const ACT_MS_MAX = 120_000;
const POD_START_MS = 500;
const POD_START_FAST_MS = 60;
const COLUMNS_MAX = 100;

/**
 * Runs the acts against an embedded cluster and an example repository in the environment's folder.
 *
 * @returns a message if an act fails or the demo is stopped.
 */
export async function runDemoActs(
  { isFast }: { readonly isFast: boolean },
  environment: DemoEnvironment,
  context: CommandContext,
): Promise<string | undefined> {
  const podStartMs = isFast ? POD_START_FAST_MS : POD_START_MS;
  const settings = { folder: environment.folder, podStartMs };
  const { config, stack } = demoConfig(settings);
  const { branch, url: repository } = stack.source;
  await environment.createRepository({ repository, branch });
  const { kubeconfig } = await context.openEmbedded(config);
  const feed = openStatusFeed();
  const agent = await openDemoAgent(config, { feed, context });
  const pause = createAbortablePause(context.signal, agent.clock);
  const { now, signal } = context;
  const narrator = openNarrator({
    print: context.stdout,
    palette: context.palette,
    columns: columnsOf(context),
    now,
    pause: isFast ? async () => Promise.resolve() : pause,
  });
  function setOnFailure(onFailure: JsonObject): void {
    agent.reconfigure(demoConfig({ ...settings, onFailure }).config);
  }
  try {
    const demo = { environment, repository, kubeconfig, agent, feed, narrator, now, pause };
    return await runActs({ ...demo, setOnFailure }, signal);
  } finally {
    await agent.stop();
  }
}

async function runActs(demo: DemoContext, signal: AbortSignal): Promise<string | undefined> {
  const whenStopped = whenAborted(signal);
  await Promise.race([demo.narrator.printParagraphs(OPENING_TEXT), whenStopped]);
  for (const { title, run } of ACTS) {
    if (signal.aborted) return STOPPED_MESSAGE;
    demo.narrator.printTitle(title);
    const failure = await Promise.race([
      run(demo),
      whenStopped,
      demo.agent.waitForFailure(),
      actTimeout(demo),
    ]);
    if (failure !== undefined) {
      return failure === STOPPED_MESSAGE ? failure : `${title}: ${failure}`;
    }
  }
  await Promise.race([demo.narrator.printParagraphs(CLOSING_TEXT), whenStopped]);
  return undefined;
}

const STOPPED_MESSAGE = "The demo was stopped and its temporary files were removed.";

async function actTimeout({ agent, feed }: DemoContext): Promise<string> {
  await new Promise<void>((resolve) => {
    agent.clock.after(ACT_MS_MAX, resolve);
  });
  const status = feed.current();
  const state =
    status === undefined ? "the agent has not reported a status" : describeState(status).text;
  return `timed out after two minutes; ${state}`;
}

async function whenAborted(signal: AbortSignal): Promise<string> {
  if (!signal.aborted) await once(signal, "abort");
  return STOPPED_MESSAGE;
}

/** Returns a pause function that never resolves once the signal has aborted. */
function createAbortablePause(
  signal: AbortSignal,
  clock: ClockPort,
): (delayMs: number) => Promise<void> {
  return async (delayMs) =>
    new Promise((resolve) => {
      clock.after(delayMs, () => {
        if (!signal.aborted) resolve();
      });
    });
}

function columnsOf({ stderr }: CommandContext): number {
  return stderr.isTerminal ? Math.min(COLUMNS_MAX, stderr.columns()) : COLUMNS_MAX;
}

/**
 * The demo's configuration, with the embedded cluster and the example repository in one temporary
 * folder.
 *
 * @param podStartMs How long a pod takes to become ready.
 */
export function demoConfig({
  folder,
  podStartMs,
  onFailure,
}: {
  readonly folder: string;
  readonly podStartMs: number;
  readonly onFailure?: JsonObject;
}): { readonly config: AgentConfig; readonly stack: StackConfig } {
  const rawConfig = {
    cluster: { name: "demo", connect: "embedded", embedded: { podStart: `${podStartMs}ms` } },
    agent: { workDir: folder },
    stacks: [
      {
        name: "example",
        source: { url: `${folder}/repository` },
        children: { folders: ["elastic", "shop"] },
        // Update the report branch every second, because the acts wait for drift to appear in the
        // report.
        reports: { every: "1s" },
        // A shorter fight window also shortens the first backoff, which is normally a minute.
        fights: { window: "20s" },
        onFailure,
      },
    ],
  };
  // Pass the configuration as JSON. It is valid YAML, and escapes any special characters in the folder's
  // path.
  const parsed = parseConfig(JSON.stringify(rawConfig), "the demo's configuration");
  invariant(parsed.ok, "the demo's configuration is invalid");
  const { config } = parsed.value;
  const [stack] = config.stacks;
  invariant(stack, "the demo's configuration has no stack");
  return { config, stack };
}
