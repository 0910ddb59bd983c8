import type { Problem } from "../../../base/problem.ts";
import { findUnfilledVariables } from "../../../inputs/variables/substitution.ts";
import { fileAndLine } from "../../../manifest/manifest.ts";
import { describeProblem } from "../../../messages/errors.ts";
import type { ObjectCase } from "../../desired/object-case.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/** Holds an object whose manifest failed validation. */
export function checkManifest({ item, world }: ObjectSubject): ApplyCheck {
  const refused = world.look.desired.graph.refused.get(item.key) ?? findUnfilled(item);
  if (refused === undefined) return PASS;
  const message = refused.map(describeProblem).join("; ");
  return holdWith(
    { refusal: { code: "refused-component", message, retry: "after-change" } },
    "event",
  );
}

/** Taking an object over from Flux must not replace its values with the expressions that Flux filled in. */
function findUnfilled({
  key,
  manifest,
  live,
  lastApplied,
}: ObjectCase): readonly Problem[] | undefined {
  if (live === undefined || lastApplied.kind !== "none") return undefined;
  const names = findUnfilledVariables(manifest.body, live);
  if (names.length === 0) return undefined;
  return [
    {
      where: fileAndLine(manifest.place),
      what: `${key} is not taken over: Flux filled in ${names.join(", ")}, and this stack does not`,
      expected: "the variables in the stack's substitute.vars or substitute.from",
    },
  ];
}
