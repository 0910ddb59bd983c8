import { findConsumers } from "../../agent/operations/consumers.ts";
import { countText } from "../../core/model/base/text.ts";
import type {
  Consumer,
  ConsumersDocument,
  StackConsumers,
} from "../../core/report/documents/consumers.ts";
import { findRejectedDeclarations } from "../context/children/selection.ts";
import { parseSecretOrConfigMapId } from "../context/object-ids.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { renderApiError, renderValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone } from "../terminal/palette.ts";

/** `consumers <id>`: which workloads use a Secret or ConfigMap. Writes nothing. @returns the exit code. */
export async function showConsumers(invocation: InvocationOf<"consumers">): Promise<number> {
  const { command, loaded, context } = invocation;
  const parsed = parseSecretOrConfigMapId(command.id);
  if (!parsed.ok) return invocation.reject(parsed.problems);
  const id = parsed.value;
  const results = await invocation.withEachStack(async ({ stack }) => findConsumers(stack, id));
  // A failed stack stops the command unless its parent is selected too. In that case, the consumers
  // in the other stacks are still printed.
  const topmost = new Set(invocation.topmost.loaded.stacks);
  const [topmostFailure] = loaded.stacks.flatMap((stack, index) => {
    const result = results[index];
    return result?.kind === "unknown" && topmost.has(stack) ? [result] : [];
  });
  if (topmostFailure?.error !== undefined) return invocation.fail(topmostFailure.error);
  if (topmostFailure !== undefined) return invocation.reject(topmostFailure.problems);
  const stacks = results.flatMap((each) => (each.kind === "known" ? [each.consumers] : []));
  const hasConsumers = !stacks.every(isUnused);
  // If any stack has consumers, omit parents that have none: their "nothing uses" line would seem to
  // cover their children too.
  const parentNames = new Set(hasConsumers ? loaded.stacks.map(({ parent }) => parent?.name) : []);
  const shown = invocation
    .withoutQuietChildren(stacks, isUnused)
    .filter((each) => !isUnused(each) || !parentNames.has(each.name));
  const document: ConsumersDocument = { stacks };
  invocation.show(document, (_, { palette }) => paintSections(shown.map(linesOf), palette));
  const failures = results.filter((each) => each.kind === "unknown");
  const errors = failures.flatMap(({ error }) => error ?? []);
  const problems = [
    ...findRejectedDeclarations(loaded),
    ...failures.flatMap((each) => each.problems),
  ];
  const { stderr } = context;
  for (const error of errors) stderr.write(renderApiError(error, stderr.palette));
  if (problems.length > 0) stderr.write(renderValidationErrors(problems, stderr.palette));
  if (errors.length > 0) return EXIT_CODES.requestFailed;
  return problems.length > 0 ? EXIT_CODES.invalidInput : EXIT_CODES.success;
}

function isUnused({ consumers }: StackConsumers): boolean {
  return consumers.length === 0;
}

/** The text for each `source`: whether the Secret or ConfigMap exists in the cluster. */
const PRESENCE_SUFFIXES: Readonly<Record<StackConsumers["source"], string>> = {
  present: "",
  absent: ", which is not in the cluster",
  unreadable: ", which the agent has no permission to read",
};

/**
 * Lists the workloads of a stack that use a Secret or ConfigMap, whether a change restarts them, and
 * the fields that refer to it.
 */
function linesOf({ name, id, source, consumers }: StackConsumers): readonly Line[] {
  const usageText =
    consumers.length === 0
      ? "nothing uses"
      : `${countText(consumers.length, "workload")} ${consumers.length === 1 ? "uses" : "use"}`;
  return [
    [`${name}: ${usageText} `, { text: id, tone: "strong" }, PRESENCE_SUFFIXES[source]],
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
    ...places.map((fieldPath): Line => [{ text: `      ${fieldPath}`, tone: "faint" }]),
  ];
}
