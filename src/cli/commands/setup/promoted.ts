import { declaresChildren } from "../../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { listPromotionSources } from "../../../core/config/promotions.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { describeValidationError } from "../../../core/model/base/problem.ts";
import type { StacksByRef } from "./commits.ts";
import { type CommitContent, readStackContent } from "./stack-content.ts";

interface Promoted {
  readonly contents: readonly CommitContent[];
  readonly notes: readonly string[];
}

/**
 * Renders top-level stacks and their descendants at each branch that is promoted to theirs. One that does not
 * render there is only noted, because a mistake that has not been promoted must not stop an installation.
 * @throws {ClusterError}
 */
export async function readPromotedContents(
  roots: readonly StackConfig[],
  stacksByRef: StacksByRef,
): Promise<Promoted> {
  const contents: CommitContent[] = [];
  const notes: string[] = [];
  for (const root of roots) {
    for (const branch of listPromotionSources(root, stacksByRef.config.stacks)) {
      const declared = declaresChildren(root) ? (await stacksByRef.at(branch)).tree.stacks : [root];
      const family = declared.filter((each) => rootNameOf(each) === root.name);
      const results = await Promise.all(
        family.map(async (stack) => readAtBranch(stack, branch, stacksByRef)),
      );
      const rendered = results.flatMap((each) => each.contents);
      if (rendered.length > 0) {
        notes.push(
          `The roles of stack ${root.name} also cover branch ${branch}, which is promoted to it.`,
        );
      }
      contents.push(...rendered);
      notes.push(...results.flatMap((each) => each.notes));
    }
  }
  return { contents, notes };
}

async function readAtBranch(
  stack: StackConfig,
  branch: string,
  stacksByRef: StacksByRef,
): Promise<Promoted> {
  function skip(cause: string): Promoted {
    const note = `The roles do not cover stack ${stack.name} at branch ${branch}, so run install again once it renders there: ${cause}`;
    return { contents: [], notes: [note] };
  }
  try {
    const result = await readStackContent(stack, stacksByRef, branch);
    if (result.ok) return { contents: [result.value], notes: [] };
    return skip(result.problems.slice(0, 1).map(describeValidationError).join(""));
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    return skip(error.message);
  }
}
