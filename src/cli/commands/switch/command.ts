import { pause } from "../../../agent/runtime/timers.ts";
import { predecessorsOf } from "../../../core/compat/tools/tools.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { listText, settingDurationText } from "../../../core/model/base/text.ts";
import { nextStepBack } from "../../../core/switch/back.ts";
import { listObservingRoots, nextStepForward } from "../../../core/switch/forward.ts";
import {
  findLivePauses,
  findObstaclesBack,
  findObstaclesForward,
} from "../../../core/switch/obstacles.ts";
import type { SwitchScope, SwitchStep } from "../../../core/switch/scope.ts";
import { nameOf } from "../../../core/switch/tool-objects.ts";
import { NOTICE } from "../../../ports/log-port.ts";
import { withKubeconfigFlags } from "../../context/config.ts";
import type { InvocationOf } from "../../invocation/invocation.ts";
import { renderJson } from "../../output/document.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { printable } from "../../terminal/line.ts";
import { findMissingRights } from "../setup/check.ts";
import { readStatuses } from "../status.ts";
import { previewSwitch } from "./preview.ts";
import { describeBack, describeForward, renderChanges } from "./screen.ts";
import { Session } from "./session.ts";

type SwitchInvocation = InvocationOf<"switch">;

const POLL_MS = 1_000;

/** How long a wait lasts before it is mentioned, and then between two mentions. */
const MENTION_MS = 5_000;

/** `switch`: moves stacks from Flux or Argo CD to Lockstep, or back. @throws {AgentError} */
export async function switchStacks(selection: SwitchInvocation): Promise<number> {
  const invocation = selection.select(selectSwitched(selection));
  const { command, context, loaded } = invocation;
  const tools = [...new Set(loaded.stacks.flatMap(predecessorsOf))];
  if (tools.length === 0) {
    const what = "no selected stack comes from Flux or Argo CD";
    const expected = "a configuration from lockstep init --from";
    return invocation.reject([{ where: command.config, what, expected }]);
  }
  await invocation.checkCluster();
  const { cluster } = await context.inspect(loaded.config);
  const rootNames = new Set(loaded.stacks.map(rootNameOf));
  const roots = loaded.config.stacks.filter(({ name }) => rootNames.has(name));
  const statuses = await readStatuses(invocation.select(roots));
  const isAgentRunning = statuses.some(({ watch }) => watch && watch.state !== "unwatched");
  const hub =
    command.hubContext === undefined
      ? undefined
      : context.connectTo(
          withKubeconfigFlags(loaded.config, { ...command, context: command.hubContext }),
        );
  try {
    return await askAndRun(
      new Session(invocation, { tools, cluster, hub, isAgentRunning }),
      invocation,
    );
  } finally {
    await hub?.close();
  }
}

function ownerOf({ name, parent }: StackConfig): string {
  return parent?.tool ? JSON.stringify(parent.tool.id) : name;
}

/** The stacks of an Application with several sources move together. */
function selectSwitched({ loaded }: SwitchInvocation): readonly StackConfig[] {
  const owners = new Set(loaded.stacks.map(ownerOf));
  return loaded.config.stacks.filter(
    (each) => owners.has(ownerOf(each)) && each.mode !== "off" && predecessorsOf(each).length > 0,
  );
}

async function askAndRun(session: Session, invocation: SwitchInvocation): Promise<number> {
  const { command, context } = invocation;
  const scope = await session.read();
  const screen = await (command.isBack ? prepareBack : prepareForward)(scope, invocation);
  const document = { back: command.isBack, dryRun: command.isDryRun, ...screen.document };
  const isText = command.output === "text";
  if (isText) context.stdout(screen.text);
  if (screen.problems.length > 0) return invocation.reject(screen.problems);
  if (command.isDryRun) {
    context.stdout(isText ? "\nNothing was written.\n" : renderJson(document));
    return EXIT_CODES.success;
  }
  if (!command.isConfirmed) {
    if (context.ask === undefined || !isText) {
      const what = "nothing was written, because there is no terminal to ask in";
      return invocation.reject([{ where: "switch", what, expected: "--yes or --dry-run" }]);
    }
    const answer = await context.ask(command.isBack ? "\nSwitch back? [y/N] " : "\nSwitch? [y/N] ");
    if (!/^y(?:es)?$/i.test(answer?.trim() ?? "")) {
      context.stdout("Nothing was written.\n");
      return EXIT_CODES.notInSync;
    }
  }
  const outcome = await run(session, scope, invocation);
  if (outcome.problems !== undefined) return invocation.reject(outcome.problems);
  const lines = outcome.notes.map((each) => `${printable(each)}\n`).join("");
  const { isFinished, notes } = outcome;
  context.stdout(isText ? lines : renderJson({ ...document, finished: isFinished, notes }));
  return outcome.exitCode;
}

interface Screen {
  readonly document: object;
  readonly text: string;
  readonly problems: readonly Problem[];
}

async function prepareForward(scope: SwitchScope, invocation: SwitchInvocation): Promise<Screen> {
  const { command, context, loaded } = invocation;
  const obstacles = findObstaclesForward(scope);
  if (obstacles.length > 0) return { document: {}, text: "", problems: obstacles };
  const names = loaded.stacks.map(({ name }) => name);
  const preview = await previewSwitch(invocation, names, command.isDryRun);
  const changes = describeForward(scope);
  const blocked = preview.document.blocked.map(({ stack, message }) => ({
    where: stack,
    what: message,
    expected: "a fix, or its object in children.exclude, which leaves it with the tool",
  }));
  return {
    document: { ...preview.document, ...changes },
    text: `${preview.text}\n${renderChanges(changes, command.isDryRun, context.palette)}`,
    problems: blocked.length > 0 ? blocked : await checkRights(scope, invocation),
  };
}

/** The agent's roles may be older than Git, or made only for observing. */
async function checkRights(
  scope: SwitchScope,
  { context, loaded }: SwitchInvocation,
): Promise<readonly Problem[]> {
  const observing = listObservingRoots(scope);
  const stacks = loaded.config.stacks
    .filter(({ parent }) => parent === undefined)
    .map((each) => (observing.includes(each.name) ? { ...each, mode: "enforce" as const } : each));
  const names = loaded.stacks.map(({ name }) => name);
  const missing = await findMissingRights({ ...loaded.config, stacks }, names, context);
  const expected = "the output of lockstep install, or the rules above";
  return missing.map((what) => ({ where: "switch", what, expected }));
}

async function prepareBack(scope: SwitchScope, invocation: SwitchInvocation): Promise<Screen> {
  const { command, context } = invocation;
  const problems = findObstaclesBack(scope);
  if (problems.length > 0) return { document: {}, text: "", problems };
  const document = await describeBack(scope, invocation);
  const hooks = document.toolHooks?.length === 0 ? "The tool will run no hook.\n\n" : "";
  return {
    document,
    text: hooks + renderChanges(document, command.isDryRun, context.palette),
    problems,
  };
}

type Outcome =
  | { readonly problems: readonly Problem[] }
  | {
      readonly problems?: undefined;
      readonly isFinished: boolean;
      readonly notes: readonly string[];
      readonly exitCode: number;
    };

async function run(
  session: Session,
  start: SwitchScope,
  { command, context, loaded }: SwitchInvocation,
): Promise<Outcome> {
  const { log, signal } = context;
  const { clock } = await context.openManagerPorts(loaded.config);
  const deadlineMs = clock.now() + command.waitMs;
  let mention = { text: "", atMs: clock.now() };
  let hasSetMode = false;
  for (;;) {
    const step = decide(await session.read(), start, command.isBack);
    if (step.kind === "refuse") return { problems: step.problems };
    if (step.kind === "done") return finish(step, command, hasSetMode);
    const text = describeWait(step);
    if (signal.aborted || clock.now() >= deadlineMs) {
      return giveUp(text, signal.aborted ? undefined : command.waitMs);
    }
    if (step.kind !== "wait") {
      const problems = await session.take(step);
      if (problems.length > 0) return { problems };
      hasSetMode ||= step.kind === "mode";
    }
    const isWaiting = ["wait", "fetch"].includes(step.kind);
    if (!isWaiting) mention = { text: "", atMs: clock.now() };
    else if (text !== mention.text && clock.now() - mention.atMs >= MENTION_MS) {
      log.info(text, NOTICE);
      mention = { text, atMs: clock.now() };
    }
    // After an edit, this also gives the tool the time to undo it, or to show a sync that has just begun.
    if (isWaiting || step.kind === "edit") await pause(clock, POLL_MS, signal);
  }
}

/** Someone may pause an object at any time before the switch does. */
function decide(
  scope: SwitchScope,
  start: SwitchScope,
  isBack: boolean,
): SwitchStep | { readonly kind: "refuse"; readonly problems: readonly Problem[] } {
  if (isBack) return nextStepBack(scope);
  const problems = findLivePauses(scope, start);
  return problems.length > 0 ? { kind: "refuse", problems } : nextStepForward(scope);
}

/** @param timeoutMs `undefined` after a signal. */
function giveUp(wait: string, timeoutMs: number | undefined): Outcome {
  const cause =
    timeoutMs === undefined ? "Interrupted" : `Timed out after ${settingDurationText(timeoutMs)}`;
  const notes = [
    `${cause}, ${wait}.`,
    "Run the command again to go on. The other direction undoes it.",
  ];
  return { isFinished: false, notes, exitCode: EXIT_CODES.notInSync };
}

function describeWait(step: SwitchStep): string {
  if (step.kind === "wait") return `waiting for ${listText(step.awaited, 3)}`;
  if (step.kind === "fetch") return "waiting for the agent to fetch the newest commit";
  if (step.kind !== "edit") return "before its next step";
  return `before changing ${listText(
    step.edits.map(({ live }) => nameOf(live)),
    3,
  )}`;
}

function finish(
  { hasFailed, notes }: Extract<SwitchStep, { kind: "done" }>,
  { config, isBack, stack = "everything that a stack covers" }: SwitchInvocation["command"],
  hasSetMode: boolean,
): Outcome {
  const result = isBack
    ? `The tool deploys ${stack} again, and Lockstep only observes it.`
    : `Lockstep deploys ${stack} now.`;
  const advice = `Keep the edited ${config}, and generate Helm values from it again: the earlier ones would undo the new mode.`;
  return {
    isFinished: true,
    notes: [...notes, result, ...(hasSetMode ? [advice] : [])],
    exitCode: hasFailed ? EXIT_CODES.notInSync : EXIT_CODES.success,
  };
}
