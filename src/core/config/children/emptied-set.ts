import type { RecordedChild } from "../../plan/inventory/child-record.ts";
import type { StackConfig } from "../agent-config.ts";
import type { ConvertedDeclarations } from "./conversion.ts";
import { declarationOf } from "./record.ts";
import { isLeftOut } from "./undeclared.ts";

/**
 * Marks the declarations as incomplete if an ApplicationSet that had children now generates none, so
 * that no child is removed. A moved folder or a typo in a selector is the likelier cause.
 *
 * @param recorded The children whose state ConfigMap names this parent, so the check works after a
 * restart.
 */
export function holdEmptiedSet<Found extends ConvertedDeclarations>(
  declarations: Found,
  { applicationSet, name, parent }: StackConfig,
  recorded: readonly RecordedChild[],
): Found {
  const isEmptied =
    applicationSet !== undefined &&
    declarations.isComplete &&
    declarations.children.length === 0 &&
    recorded.some((each) => !isLeftOut(declarationOf(each).tool?.id, declarations));
  if (!isEmptied) return declarations;
  const problem = {
    where: parent?.file ?? "applicationSet",
    what: `ApplicationSet ${parent?.tool?.id.name ?? name} no longer yields any Application, so none is removed`,
    expected: "at least one Application; to remove them all, remove the ApplicationSet",
  };
  return { ...declarations, isComplete: false, unparsed: undefined, problems: [problem] };
}
