import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import { removeWaveOwners } from "../../agent/operations/wave-owners.ts";
import type { DisownDocument, StackDisown } from "../../core/report/documents/disown-document.ts";
import { WAVE_FINALIZER } from "../../core/rollout/restart/wave-owners.ts";
import type { CommandOf } from "../arguments/command.ts";
import { withoutQuietChildren } from "../context/children/selection.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { printKubeContext } from "../context/kube-context.ts";
import { parseSecretOrConfigMapId } from "../context/object-ids.ts";
import { withAllStacks } from "../context/stacks.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";

/**
 * `disown <id>`: removes the owner references that Wave added to a Secret or ConfigMap. Wave is a
 * controller that restarts workloads when their configuration changes.
 *
 * @returns the exit code.
 * @throws {ClusterError}
 */
export async function runDisown(
  command: CommandOf<"disown">,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const parsed = parseSecretOrConfigMapId(command.id);
  if (!parsed.ok) return showValidationErrors(command, parsed.problems, context);
  const id = parsed.value;
  const { isDryRun } = command;
  await printKubeContext(loaded.config, context);
  const stacks = await withAllStacks(loaded, context, async (opened) => {
    await requireStackInCluster(opened.map(({ stack }) => identityOfStack(stack.setup)));
    return Promise.all(opened.map(async ({ stack }) => removeWaveOwners(stack, id, { isDryRun })));
  });
  const shown = withoutQuietChildren(stacks, loaded, ({ disowned }) => disowned.length === 0);
  showDocument(command, { stacks }, context, (_, view) => renderDisown({ stacks: shown }, view));
  return EXIT_CODES.success;
}

/**
 * Lists, for each stack, the removed owners (`disowned`), those of them that still have Wave's
 * finalizer, and the owners added by Wave that remain (`kept`).
 */
function renderDisown({ stacks }: DisownDocument, { palette }: View): string {
  return paintSections(stacks.map(linesOf), palette);
}

const FINALIZER_NOTE = `has the finalizer ${WAVE_FINALIZER}, which blocks its deletion once Wave is uninstalled`;

function linesOf(stack: StackDisown): readonly Line[] {
  const { disowned, finalizers, id, kept, name } = stack;
  return [
    [`${name}: `, { text: id, tone: "strong" }, summaryOf(stack)],
    ...disowned.map((each) => indentedLine(each, "good")),
    ...finalizers.map((each) => indentedLine(`${each} ${FINALIZER_NOTE}`, "wait")),
    ...kept.map((each) =>
      indentedLine(`${each} still owns it: not a workload of this stack`, "faint"),
    ),
  ];
}

function indentedLine(text: string, tone: Tone): Line {
  return [{ text: `  ${text}`, tone }];
}

function summaryOf({ disowned, dryRun, source }: StackDisown): string {
  if (source === "absent") return " is not in the cluster";
  if (disowned.length === 0) return " has no Wave owner references to workloads of this stack";
  return dryRun ? " would no longer be owned by" : " is no longer owned by";
}
