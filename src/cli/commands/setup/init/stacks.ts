import { TOOLS } from "../../../../core/compat/tools/tools.ts";
import { checkFolderPattern } from "../../../../core/config/schema/children.ts";
import { withoutUnset } from "../../../../core/config/values/settings.ts";
import type { StackDraft } from "../../../../core/init/draft.ts";
import { importStacks } from "../../../../core/init/import.ts";
import type { Parsed, Problem } from "../../../../core/model/base/problem.ts";
import type { JsonObject } from "../../../../core/model/object/json.ts";
import type { SourceArgument } from "../../../../ports/source-locator.ts";
import { invalid } from "../../../arguments/problems.ts";
import { type AdHocStack, resolveAdHocStack } from "../../../context/ad-hoc-stack.ts";
import type { CommandContext } from "../../../context/command-context.ts";
import { readExports } from "./argocd/discovery.ts";
import { draftFromArgo } from "./argocd/draft.ts";
import { type Draft, toStackDraft } from "./drafting/draft.ts";
import { validateDraft } from "./drafting/draft-validation.ts";
import type { InitCommand } from "./drafting/questions.ts";
import { draftFluxStack, inspectCluster, listToolObjects } from "./drafting/tool-stack.ts";

/** Drafts the stacks that the command asks for. @throws {AgentError} */
export async function draftStacks(
  command: InitCommand,
  context: CommandContext,
): Promise<Parsed<Draft>> {
  const { source, from } = command;
  if (from === "argocd") return draftFromArgo(command, context);
  return source === undefined
    ? draftFromFluxObjects(command, context)
    : draftFromSource({ ...command, source }, context);
}

/** Drafts one stack for a URL or local repository. */
async function draftFromSource(
  command: InitCommand & { readonly source: SourceArgument },
  commandContext: CommandContext,
): Promise<Parsed<Draft>> {
  const problems = command.childFolders.flatMap(findPatternProblems);
  if (problems.length > 0) return { ok: false, problems };
  const { from: tool } = command;
  const adHocStack: Parsed<AdHocStack & Partial<StackDraft> & Pick<Draft, "originals" | "roots">> =
    await (tool === undefined
      ? resolveAdHocStack({ ...command, kubeconfigUse: "optional" }, "committed", commandContext)
      : draftFluxStack({ ...command, tool }, commandContext));
  if (!adHocStack.ok) return adHocStack;
  const validated = tool && (await validateDraft(adHocStack.value, command, commandContext));
  if (validated?.ok === false) return validated;
  const draft = toStackDraft(adHocStack.value, command);
  const folders = [...command.childFolders];
  const children = folders.length === 0 ? undefined : { folders, from: ["lockstep"] };
  const settings =
    tool === undefined
      ? withoutUnset({ ...draft.settings, mode: "enforce", children })
      : { ...draft.settings, mode: "observe" };
  const [{ context, originals = [], roots = [] }, stacks] = [
    adHocStack.value,
    [{ ...draft, settings }],
  ];
  return {
    ok: true,
    value: { context, stacks, originals, roots, unmapped: [], validation: validated?.value },
  };
}

function findPatternProblems(pattern: string): readonly Problem[] {
  const checked = checkFolderPattern(pattern);
  if (checked.ok) return [];
  const what = `${JSON.stringify(pattern)} ${checked.what}`;
  return [{ where: "--children", what, expected: checked.expected }];
}

/** Drafts stacks from the Flux objects in the cluster, or in `--filename`. */
async function draftFromFluxObjects(
  command: InitCommand,
  commandContext: CommandContext,
): Promise<Parsed<Draft>> {
  const found = await readFluxObjects(command, commandContext);
  if (!found.ok) return found;
  const imported = importStacks(found.value.objects, command.namespace);
  if (imported.stacks.length > 0) {
    return { ok: true, value: { ...imported, context: found.value.context } };
  }
  const expected = "objects of Flux with a Git source";
  const problems = imported.unmapped.map(({ object, what }) => ({ where: object, what, expected }));
  if (problems.length > 0) return { ok: false, problems };
  return invalid(command.filenames[0] ?? "the cluster", "has nothing to import", expected);
}

async function readFluxObjects(
  command: InitCommand,
  commandContext: CommandContext,
): Promise<
  Parsed<{ readonly objects: readonly JsonObject[]; readonly context: string | undefined }>
> {
  if (command.filenames.length > 0) {
    const files = await readExports(command.filenames, commandContext);
    return files.ok
      ? { ok: true, value: { objects: files.value, context: command.context } }
      : files;
  }
  const inspector = await inspectCluster(command, commandContext);
  if (!inspector.ok) return inspector;
  const objects = await listToolObjects(TOOLS.flux, inspector.value.cluster);
  const { context } = await inspector.value.findServerAndContext();
  return { ok: true, value: { objects, context } };
}
