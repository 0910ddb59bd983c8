import { findStackBlockersOfChange } from "../../gates/stacks.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/** Holds a change until the stacks of `dependsOn` have rolled out. */
export function checkStackDependencies(subject: Omit<GateSubject, "edges">): ApplyCheck {
  const { item, write, context } = subject;
  if (write.kind !== "change") return PASS;
  const { value, queries } = findStackBlockersOfChange(item, context);
  return queries.length > 0 ? needs(queries) : blockWith(value, "event");
}
