import { findStackBlockers } from "../../gates/stacks.ts";
import { holdWith, PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds a prune until the stacks of `dependsOn` have rolled out. */
export function checkStackRollouts({ orphan, context }: PruneSubject): PruneCheck {
  const { value, queries } = findStackBlockers(orphan.ref, context);
  const [first] = value;
  if (queries.length > 0) {
    return holdWith({ why: { code: "CheckingDependencies" } }, "event", queries);
  }
  // A removed child ignores an invalid `dependsOn`, because it has no declaration left in which to fix it.
  const isInvalid = first?.reason === "TargetNotFound" || first?.reason === "Cycle";
  if (isInvalid && context.snapshot.family?.removal !== undefined) return PASS;
  return holdFor(
    first && { code: "StackRollout", stack: first.to.name, detail: first.have },
    "event",
  );
}
