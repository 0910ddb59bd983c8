import { once } from "node:events";
import { invariant } from "../../../core/base/invariant.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { parseConfig } from "../../../core/config/parsing/parser.ts";
import { describeState } from "../../../core/messages/stack-state.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { Outside } from "../../context/outside.ts";
import { withStacks } from "../../context/stacks.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { openDemoAgent, openStatusFeed } from "./agent.ts";
import { playFight, playForeignEdit } from "./drift-scenes.ts";
import { openNarrator } from "./narrator.ts";
import type { Playing } from "./playing.ts";
import { playInstall, playUpgrade } from "./rollout-scenes.ts";

/** One part of the demo. */
interface Act {
  readonly title: string;
  /** @returns a message if the act failed. */
  readonly play: (playing: Playing) => Promise<string | undefined>;
}

const ACTS: readonly Act[] = [
  { title: "Act 1: install", play: playInstall },
  { title: "Act 2: upgrade everything in one commit", play: playUpgrade },
  { title: "Act 3: revert a manual edit", play: playForeignEdit },
  { title: "Act 4: a fight with another controller", play: playFight },
];

const OPENING = [
  "Lockstep keeps a Kubernetes cluster in sync with a Git repository. This demo has four acts and takes about a minute. It runs the real agent against a small embedded cluster and a copy of the example repository. Both are removed when it ends.",
];

const CLOSING = [
  "The demo is complete. Next, “npm start” runs the same example until you stop it, with a status page and commands to try. See README.md for more.",
];

/** The time-out of one act. */
const ACT_MS_MAX = 120_000;
const POD_START_MS = 500;
const POD_START_FAST_MS = 60;
const COLUMNS_MAX = 100;
/** The number of log lines that are kept to print after a failure. */
const LOG_LINES_MAX = 100;

/**
 * Runs the demo on its own cluster and repository. It neither reads nor writes the user's.
 *
 * @returns 0, or 1 if an act fails or the demo is stopped.
 */
export async function runDemo(
  { isFast }: { readonly isFast: boolean },
  outside: Outside,
): Promise<number> {
  const log: string[] = [];
  const restoreLog = outside.redirectLog((line) => {
    log.push(line);
    if (log.length > LOG_LINES_MAX) log.shift();
  });
  const wrong = await playAll(isFast, outside).finally(restoreLog);
  if (wrong === undefined) return EXIT_CODES.inSync;
  if (!outside.signal.aborted) outside.stderr.write(log.join(""));
  outside.stderr.write(`${wrong}\n`);
  return EXIT_CODES.open;
}

async function playAll(isFast: boolean, outside: Outside): Promise<string | undefined> {
  const stage = await outside.openDemo();
  const podStartMs = isFast ? POD_START_FAST_MS : POD_START_MS;
  const { config, stack } = demoConfig({ folder: stage.folder, podStartMs });
  const { branch, url: repository } = stack.source;
  await stage.makeRepository({ repository, branch });
  const { kubeconfig } = await outside.openEmbedded(config);
  const [wrong] = await withStacks({ config, stacks: [stack] }, outside, async (opened) => {
    const feed = openStatusFeed();
    const agent = openDemoAgent(opened, { feed, outside });
    const pause = pauseUntil(outside.signal, opened.stack.setup.ports.clock);
    const narrator = openNarrator({
      print: outside.stdout,
      palette: outside.palette,
      columns: columnsOf(outside),
      now: outside.now,
      pause: isFast ? async () => Promise.resolve() : pause,
    });
    const { now } = outside;
    const { stack: played } = opened;
    try {
      return await playActs(
        { stage, repository, kubeconfig, stack: played, agent, feed, narrator, now, pause },
        outside.signal,
      );
    } finally {
      await agent.stop();
    }
  });
  return wrong;
}

async function playActs(playing: Playing, signal: AbortSignal): Promise<string | undefined> {
  const stopped = whenAborted(signal);
  await Promise.race([playing.narrator.say(OPENING), stopped]);
  for (const { title, play } of ACTS) {
    if (signal.aborted) return STOPPED;
    playing.narrator.title(title);
    const wrong = await Promise.race([
      play(playing),
      stopped,
      playing.agent.failed(),
      whenLate(playing),
    ]);
    if (wrong !== undefined) return wrong === STOPPED ? wrong : `${title}: ${wrong}`;
  }
  await Promise.race([playing.narrator.say(CLOSING), stopped]);
  return undefined;
}

const STOPPED = "The demo was stopped and its temporary files were removed.";

async function whenLate({ feed, stack }: Playing): Promise<string> {
  await new Promise<void>((resolve) => {
    stack.setup.ports.clock.after(ACT_MS_MAX, resolve);
  });
  const status = feed.current();
  const state =
    status === undefined ? "the agent has not reported a status" : describeState(status).text;
  return `timed out after two minutes; ${state}`;
}

async function whenAborted(signal: AbortSignal): Promise<string> {
  if (!signal.aborted) await once(signal, "abort");
  return STOPPED;
}

/** Returns a pause function that never resolves once the signal has aborted. */
function pauseUntil(signal: AbortSignal, clock: ClockPort): (delayMs: number) => Promise<void> {
  return async (delayMs) =>
    new Promise((resolve) => {
      clock.after(delayMs, () => {
        if (!signal.aborted) resolve();
      });
    });
}

function columnsOf({ stderr }: Outside): number {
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
}: {
  readonly folder: string;
  readonly podStartMs: number;
}): { readonly config: AgentConfig; readonly stack: StackConfig } {
  const written = {
    cluster: { name: "demo", connect: "embedded", embedded: { podStart: `${podStartMs}ms` } },
    agent: { workDir: folder },
    stacks: [
      {
        name: "example",
        source: { url: `${folder}/repository` },
        // Drift must reach the report before the next act.
        reports: { every: "1s" },
        // Shortens the first backoff, which is normally a minute.
        fights: { window: "20s" },
      },
    ],
  };
  // JSON is valid YAML, and escapes any characters in the path.
  const parsed = parseConfig(JSON.stringify(written), "the demo's configuration");
  invariant(parsed.ok, "the demo's configuration is invalid");
  const { config } = parsed.value;
  const [stack] = config.stacks;
  invariant(stack, "the demo's configuration has no stack");
  return { config, stack };
}
