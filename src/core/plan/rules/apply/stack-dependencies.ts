import { wordsOf } from "../../../rollout/messages/message.ts";
import { findStackBlockersOfChange } from "../../gates/stacks.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, selfBlocker } from "./subject.ts";

/** Holds a change until the stacks of `dependsOn` have rolled out. A delete hook waits for what holds the removal instead. */
export function checkStackDependencies(subject: Omit<GateSubject, "edges">): ApplyCheck {
  const { item, write, context } = subject;
  if (write.kind !== "change") return PASS;
  const { trigger } = item.manifest.hook ?? {};
  const { hold } = context.snapshot.family?.removal ?? {};
  if (trigger === "delete" && hold !== undefined) {
    const blocker = selfBlocker(item, {
      reason: "NotReady",
      want: "the removal",
      have: wordsOf(hold),
    });
    return blockWith([blocker], "event");
  }
  if (trigger !== undefined) return PASS;
  const { value, queries } = findStackBlockersOfChange(item, context);
  return queries.length > 0 ? needs(queries) : blockWith(value, "event");
}
