import { previewStack } from "../../agent/operations/preview.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { MARKDOWN_LENGTH_MAX, renderReview } from "../../core/report/diff/markdown.ts";
import { reviewPlan } from "../../core/report/diff/review.ts";
import type { StatusDocument } from "../../core/report/documents/status-document.ts";
import { markdownCode } from "../../core/report/messages/markdown.ts";
import type { CommandOf, PreviewSource } from "../arguments/command.ts";
import { needsOneStack } from "../arguments/problems.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { withStacks } from "../context/stacks.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { chooseExitCode } from "../output/exit-code.ts";
import { renderPlan } from "../status/plan.ts";
import { shellQuote } from "../terminal/shell-quote.ts";

export async function showPlan(
  command: CommandOf<"plan">,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const preview = loaded.preview ?? command;
  const problems = await findPlanProblems(preview, loaded, context);
  if (problems.length > 0) return showValidationErrors(command, problems, context);
  const stacks = await withStacks({ ...loaded, preview }, context, async ({ stack }) =>
    previewStack(stack, { isRefRequested: command.ref !== undefined, hasDiffs: true }),
  );
  const ref = command.ref && shellQuote(command.ref);
  showDocument(command, { stacks }, context, (document, view) =>
    command.isMarkdown === true
      ? renderMarkdown(document, ref)
      : renderPlan(document, { ...view, ref }, command.showsContent),
  );
  return chooseExitCode({ stacks });
}

function renderMarkdown({ stacks }: StatusDocument, ref: string | undefined): string {
  const lengthMax = MARKDOWN_LENGTH_MAX / stacks.length;
  return stacks
    .map((each) =>
      renderReview(
        `Lockstep plan for ${markdownCode(each.name)}`,
        { ...reviewPlan(each), ref },
        lengthMax,
      ),
    )
    .join("\n");
}

/** Validates `--path`. It must name a folder, and can replace the source of only one stack. */
async function findPlanProblems(
  { folder }: PreviewSource,
  { stacks }: LoadedConfig,
  { openFolder }: CommandContext,
): Promise<readonly Problem[]> {
  if (folder === undefined) return [];
  if (stacks.length > 1) {
    return [needsOneStack("--path", stacks.length, "that the folder belongs to")];
  }
  const folderResult = await openFolder(folder);
  if (!folderResult.ok) return folderResult.problems;
  const expected = "the root folder of the repository";
  return folderResult.value.isFile ? [{ where: folder, what: "it is a file", expected }] : [];
}
