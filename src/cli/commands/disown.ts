import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import { removeWaveOwners } from "../../agent/operations/wave-owners.ts";
import type { DisownDocument, StackDisown } from "../../core/report/documents/disown-document.ts";
import { WAVE_FINALIZER } from "../../core/rollout/restart/wave-owners.ts";
import { parseSecretOrConfigMapId } from "../context/object-ids.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone } from "../terminal/palette.ts";

/**
 * `disown <id>`: removes the owner references that Wave added to a Secret or ConfigMap. Wave is a
 * controller that restarts workloads when their configuration changes.
 *
 * @returns the exit code.
 * @throws {ClusterError}
 */
export async function runDisown(invocation: InvocationOf<"disown">): Promise<number> {
  const { command } = invocation;
  const parsed = parseSecretOrConfigMapId(command.id);
  if (!parsed.ok) return invocation.reject(parsed.problems);
  const id = parsed.value;
  const { isDryRun } = command;
  await invocation.checkCluster();
  const stacks = await invocation.withAllStacks(async (opened) => {
    await requireStackInCluster(opened.map(({ stack }) => identityOfStack(stack.setup)));
    return Promise.all(opened.map(async ({ stack }) => removeWaveOwners(stack, id, { isDryRun })));
  });
  const shown = invocation.withoutQuietChildren(stacks, ({ disowned }) => disowned.length === 0);
  const document: DisownDocument = { stacks };
  invocation.show(document, (_, { palette }) => paintSections(shown.map(linesOf), palette));
  return EXIT_CODES.success;
}

const FINALIZER_NOTE = `has the finalizer ${WAVE_FINALIZER}, which blocks its deletion once Wave is uninstalled`;

/**
 * Lists the removed owners (`disowned`), those of them that still have Wave's finalizer, and the
 * owners added by Wave that remain (`kept`).
 */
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
