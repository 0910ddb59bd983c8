import type { StackConfig } from "../../config/agent-config.ts";
import { LOCAL_CLUSTER } from "../../config/surroundings/cluster.ts";
import type { RecordedChild } from "../../state/records/child-record.ts";
import type { Declarations } from "../declarations/declarations.ts";
import { recordedDeclarationOf } from "../settings/record.ts";
import type { ConvertedDeclarations } from "./conversion.ts";
import { isLeftOut } from "./undeclared.ts";

/**
 * Whether a set without children should not start any yet, because a stack that is still starting may
 * have the cluster Secret, or the set has not been rendered with it. Their names could change at once.
 */
export function awaitsClusterSecret(
  { generatedFor }: Declarations,
  { parent }: StackConfig,
  areAllStacksRead: boolean,
): boolean {
  if (generatedFor?.origin !== "guessed" || generatedFor.effect === "none") return false;
  return !areAllStacksRead || parent?.argocd?.cluster?.name !== undefined;
}

/** Keeps a set's children as they are, if the set has probably changed by accident. */
export function guardApplicationSet(
  declarations: ConvertedDeclarations,
  set: StackConfig,
  recordedChildren: readonly RecordedChild[],
): ConvertedDeclarations {
  function hold(phrase: string, expected: string): ConvertedDeclarations {
    const what = `ApplicationSet ${set.parent?.tool?.id.name ?? set.name} ${phrase}`;
    const problem = { where: set.parent?.file ?? "applicationSet", what, expected };
    return { children: [], isComplete: false, problems: [problem] };
  }
  const { name = LOCAL_CLUSTER.name } = declarations.generatedFor ?? {};
  if (!hasUnconfirmedName(declarations, recordedChildren)) {
    if (!set.applicationSet || !isEmptied(declarations, recordedChildren)) return declarations;
    return hold(
      "no longer yields any Application, so none is removed",
      "at least one Application; to remove them all, remove the ApplicationSet",
    );
  }
  const [earlier = LOCAL_CLUSTER.name] = recordedChildren.flatMap(
    (each) => recordedDeclarationOf(each).tool?.generatedFor ?? [],
  );
  const keep = earlier === name ? "" : `${earlier} to keep them, or `;
  return hold(
    `is held, because its Applications may change for the cluster ${name}`,
    `${keep}${name} as cluster.argocd.name, in the agent's configuration`,
  );
}

function hasUnconfirmedName(
  { generatedFor }: Declarations,
  children: readonly RecordedChild[],
): boolean {
  if (generatedFor === undefined) return false;
  const { name, origin, effect } = generatedFor;
  if (origin === "configured" || effect === "none") return false;
  return children.some((each) => {
    const recorded = recordedDeclarationOf(each).tool?.generatedFor;
    return recorded !== name && (recorded !== undefined || effect === "changes");
  });
}

/**
 * Whether an ApplicationSet that had children now generates none. The cause is more likely a moved
 * folder or a typo in a selector than a wish to delete every child.
 *
 * @param recordedChildren The children whose state ConfigMap names this parent. They are used
 * instead of the previous commit's declarations, because those are lost when the agent restarts.
 */
function isEmptied(
  declarations: ConvertedDeclarations,
  recordedChildren: readonly RecordedChild[],
): boolean {
  return (
    declarations.isComplete &&
    declarations.children.every(({ environment }) => environment !== undefined) &&
    recordedChildren
      .map(recordedDeclarationOf)
      .some(({ environment, tool }) => !environment && !isLeftOut(tool?.id, declarations))
  );
}
