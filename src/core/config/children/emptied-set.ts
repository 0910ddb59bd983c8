import type { StackConfig } from "../agent-config.ts";
import type { Declarations } from "./declarations.ts";

/**
 * Makes the declarations incomplete if an ApplicationSet that has children yields none, so that none
 * is removed. A moved folder or a typo in a selector is more likely than the wish to delete them all.
 *
 * @param recordedCount The children whose state names this parent. It survives a restart.
 */
export function holdEmptiedSet<Found extends Declarations>(
  declarations: Found,
  { applicationSet, name, parent }: StackConfig,
  recordedCount: number,
): Found {
  const isEmptied =
    declarations.isComplete && declarations.children.length === 0 && recordedCount > 0;
  if (applicationSet === undefined || !isEmptied) return declarations;
  const problem = {
    where: parent?.file ?? "applicationSet",
    what: `ApplicationSet ${parent?.tool?.id.name ?? name} no longer yields any Application, so none is removed`,
    expected: "at least one Application; to remove them all, remove the ApplicationSet",
  };
  return { ...declarations, isComplete: false, unparsed: undefined, problems: [problem] };
}
