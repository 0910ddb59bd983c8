import { compareLocations, duplicateProblem } from "../../../manifests/parsing/assembly.ts";
import { isCrd } from "../../../model/object/kind-family.ts";
import { kindKey, objectKey } from "../../../model/object/object-id.ts";
import { type Definition, findContenders } from "./definition.ts";
import type { GraphFinding } from "./finding.ts";

/**
 * Reports each further stack that defines an object. Stacks may share a Namespace and a chart's
 * CRD. Any other copy of a CRD is held but does no harm, so it is only a warning.
 */
export function findDuplicates(definitions: readonly Definition[]): readonly GraphFinding[] {
  const [first, ...copies] = findContenders(definitions)
    .filter((each) => !isShared(each))
    .toSorted((a, b) => compareLocations(a.manifest.location, b.manifest.location));
  if (first === undefined) return [];
  const firstName = first.stack.config.name;
  return copies.map(({ stack, manifest }): GraphFinding => {
    const problem = duplicateProblem(manifest, first.manifest.location);
    const isUncertain = stack.lacksInputs === true || first.stack.lacksInputs === true;
    return {
      kind: "duplicate",
      severity: isUncertain || isCrd(manifest.id) ? "warning" : "error",
      key: objectKey(manifest.id),
      stacks: [stack.config.name, firstName],
      problem: {
        ...problem,
        what: `${problem.what}, so stacks ${firstName} and ${stack.config.name} both define it`,
      },
    };
  });
}

function isShared({ manifest: { id, rendering } }: Definition): boolean {
  return kindKey(id) === "Namespace" || (isCrd(id) && rendering?.isInRelease === true);
}
