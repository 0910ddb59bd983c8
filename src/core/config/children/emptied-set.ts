import type { RecordedChild } from "../../plan/inventory/child-record.ts";
import type { StackConfig } from "../agent-config.ts";
import type { ConvertedDeclarations } from "./conversion.ts";
import { recordedDeclarationOf } from "./record.ts";
import { isLeftOut } from "./undeclared.ts";

/**
 * Marks the declarations as incomplete if an ApplicationSet that had children now generates none, so
 * that no child is removed. The cause is more likely a moved folder or a typo in a selector than a wish
 * to delete every child.
 *
 * @param recordedChildren The children whose state ConfigMap names this parent. They are used
 * instead of the previous commit's declarations, because those are lost when the agent restarts.
 */
export function guardEmptiedApplicationSet<Result extends ConvertedDeclarations>(
  declarations: Result,
  { applicationSet, name, parent }: StackConfig,
  recordedChildren: readonly RecordedChild[],
): Result {
  const isEmptied =
    applicationSet !== undefined &&
    declarations.isComplete &&
    declarations.children.length === 0 &&
    recordedChildren.some((each) => !isLeftOut(recordedDeclarationOf(each).tool?.id, declarations));
  if (!isEmptied) return declarations;
  const problem = {
    where: parent?.file ?? "applicationSet",
    what: `ApplicationSet ${parent?.tool?.id.name ?? name} no longer yields any Application, so none is removed`,
    expected: "at least one Application; to remove them all, remove the ApplicationSet",
  };
  return { ...declarations, isComplete: false, unparsed: undefined, problems: [problem] };
}
