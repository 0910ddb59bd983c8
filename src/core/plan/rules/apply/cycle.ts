import { findNewCycle } from "../../gates/other-stacks.ts";
import { holdWith, needs, PASS } from "../rule.ts";
import { rejectionOf } from "./manifest.ts";
import type { ApplyCheck, WriteSubject } from "./subject.ts";

/** Holds a change that would close a cycle through other stacks. Drift is still reverted. */
export function checkCycleAcrossStacks({ item, write, context }: WriteSubject): ApplyCheck {
  if (write.kind !== "change") return PASS;
  const { value: problems, queries } = findNewCycle(item, context);
  if (problems.length === 0) return needs(queries);
  return holdWith({ error: rejectionOf(problems) }, "event", queries);
}
