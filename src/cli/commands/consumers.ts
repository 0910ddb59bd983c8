import { type ConsumersAnswer, findConsumers } from "../../agent/operations/consumers.ts";
import { countText } from "../../core/base/text.ts";
import type {
  Consumer,
  ConsumersDocument,
  StackConsumers,
} from "../../core/documents/consumers.ts";
import type { Command } from "../arguments/command.ts";
import { parseSourceId } from "../arguments/source-id.ts";
import type { LoadedConfig } from "../context/config.ts";
import type { Outside } from "../context/outside.ts";
import { withStacks } from "../context/stacks.ts";
import { showProblems, showRefusal } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderJson } from "../output/json.ts";
import type { Line, Tone } from "../terminal/line.ts";
import { paintLines } from "../terminal/paint.ts";
import type { Palette } from "../terminal/palette.ts";

type Asking = Extract<Command, { readonly name: "consumers" }>;

/** `consumers <id>`: which workloads use a Secret or ConfigMap. Writes nothing. @returns the exit code. */
export async function showConsumers(
  command: Asking,
  loaded: LoadedConfig,
  outside: Outside,
): Promise<number> {
  const parsed = parseSourceId(command.id);
  if (!parsed.ok) return showProblems(command, parsed.problems, outside);
  const id = parsed.value;
  const answers = await withStacks(loaded, outside, async ({ stack }) => findConsumers(stack, id));
  const unknown = answers.find((each) => each.kind === "unknown");
  if (unknown !== undefined) return showUnknown(command, unknown, outside);
  const stacks = answers.flatMap((each) => (each.kind === "known" ? [each.answer] : []));
  const text =
    command.output === "json"
      ? renderJson({ stacks })
      : renderConsumers({ stacks }, outside.palette);
  outside.stdout(text);
  return EXIT_CODES.inSync;
}

function showUnknown(
  command: Asking,
  { problems, refusal }: Extract<ConsumersAnswer, { kind: "unknown" }>,
  outside: Outside,
): number {
  return refusal === undefined
    ? showProblems(command, problems, outside)
    : showRefusal(command, refusal, outside);
}

/** Who uses a Secret or ConfigMap, stack by stack: the workload, what another content does to it, and where it names it. */
function renderConsumers({ stacks }: ConsumersDocument, palette: Palette): string {
  return stacks.map((stack) => paintLines([...linesOf(stack)], palette)).join("\n");
}

const SOURCES: Readonly<Record<StackConsumers["source"], string>> = {
  present: "",
  absent: ", which is not in the cluster",
  unreadable: ", which the agent has no permission to read",
};

function linesOf({ name, id, source, consumers }: StackConsumers): readonly Line[] {
  const count =
    consumers.length === 0
      ? "nothing uses"
      : `${countText(consumers.length, "workload")} ${consumers.length === 1 ? "uses" : "use"}`;
  return [
    [`${name}: ${count} `, { text: id, tone: "strong" }, SOURCES[source]],
    ...consumers.flatMap(consumerLines),
  ];
}

const EFFECTS: Readonly<
  Record<Consumer["effect"], { readonly text: string; readonly tone: Tone }>
> = {
  restart: { text: "restarts when it changes", tone: "good" },
  "next-run": { text: "picks up changes on its next run", tone: "faint" },
  none: { text: "does not restart", tone: "wait" },
};

function consumerLines({ id, places, effect, why }: Consumer): readonly Line[] {
  return [
    [`  ${id} `, EFFECTS[effect], `: ${why}`],
    ...places.map((place): Line => [{ text: `      ${place}`, tone: "faint" }]),
  ];
}
