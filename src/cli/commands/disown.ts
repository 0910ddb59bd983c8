import { disownSource } from "../../agent/operations/disown.ts";
import type { DisownDocument, StackDisown } from "../../core/documents/disown-document.ts";
import { WAVE_FINALIZER } from "../../core/restart/disown.ts";
import type { Command } from "../arguments/command.ts";
import { parseSourceId } from "../arguments/source-id.ts";
import type { LoadedConfig } from "../context/config.ts";
import type { Outside } from "../context/outside.ts";
import { withStacks } from "../context/stacks.ts";
import { showProblems } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderJson } from "../output/json.ts";
import type { Line } from "../terminal/line.ts";
import { paintLines } from "../terminal/paint.ts";
import type { Palette } from "../terminal/palette.ts";

type Disowning = Extract<Command, { readonly name: "disown" }>;

/**
 * `disown <id>`: takes from a Secret or ConfigMap the owners that Wave gave it. @returns the exit code.
 *
 * @throws {ClusterError} when the cluster refuses it.
 */
export async function showDisowned(
  command: Disowning,
  loaded: LoadedConfig,
  outside: Outside,
): Promise<number> {
  const parsed = parseSourceId(command.id);
  if (!parsed.ok) return showProblems(command, parsed.problems, outside);
  const id = parsed.value;
  const { isDryRun } = command;
  const stacks = await withStacks(loaded, outside, async ({ stack }) =>
    disownSource(stack, id, { isDryRun }),
  );
  outside.stdout(
    command.output === "json" ? renderJson({ stacks }) : renderDisown({ stacks }, outside.palette),
  );
  return EXIT_CODES.inSync;
}

/** Which workloads own a Secret or ConfigMap no more, stack by stack, and what is left to do. */
function renderDisown({ stacks }: DisownDocument, palette: Palette): string {
  return stacks.map((stack) => paintLines([...linesOf(stack)], palette)).join("\n");
}

function linesOf(stack: StackDisown): readonly Line[] {
  const { disowned, finalizers, id, kept, name } = stack;
  return [
    [`${name}: `, { text: id, tone: "strong" }, summaryOf(stack)],
    ...disowned.map((each): Line => [{ text: `  ${each}`, tone: "good" }]),
    ...finalizers.map(
      (each): Line => [
        {
          text: `  ${each} has the finalizer ${WAVE_FINALIZER}, which blocks its deletion once Wave is uninstalled`,
          tone: "wait",
        },
      ],
    ),
    ...kept.map(
      (each): Line => [
        { text: `  ${each} still owns it: not a workload of this stack`, tone: "faint" },
      ],
    ),
  ];
}

function summaryOf({ disowned, dryRun, source }: StackDisown): string {
  if (source === "absent") return " is not in the cluster";
  if (disowned.length === 0) return " has no Wave owner references to workloads of this stack";
  return dryRun ? " would no longer be owned by" : " is no longer owned by";
}
