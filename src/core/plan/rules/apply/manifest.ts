import { findDoubtfulValues } from "../../../manifests/inputs/doubtful-values.ts";
import { findUnfilledVariables } from "../../../manifests/inputs/variables/substitution.ts";
import { fileAndLine } from "../../../manifests/manifest.ts";
import { describeValidationError, type Problem } from "../../../model/base/problem.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import type { WriteError } from "../../model/snapshot.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject, WriteSubject } from "./subject.ts";

/**
 * Holds an object if validation failed for it or for an object connected to it in the graph, or if
 * a take-over would undo Flux's variable substitution.
 */
export function checkManifest({ item, context }: ObjectSubject): ApplyCheck {
  const problems =
    context.snapshot.desired.graph.refused.get(item.key) ?? findUnsubstitutedVariables(item);
  return problems === undefined ? PASS : holdWith({ error: rejectionOf(problems) }, "event");
}

/**
 * Refuses a change that would bring a value into the cluster which is probably not what Git means. Reverts go
 * on, and a rollback returns to values that have run.
 */
export function checkDoubtfulValues({ item, write, context }: WriteSubject): ApplyCheck {
  if (write.kind !== "change" || context.snapshot.isRollback === true) return PASS;
  const { lastApplied, live, manifest } = item;
  const applied = lastApplied.kind === "known" ? lastApplied.desired.created : undefined;
  const problems = findDoubtfulValues(manifest, [live, applied]).map(({ what, expected }) => ({
    where: fileAndLine(manifest.location),
    what,
    expected,
  }));
  return problems.length === 0 ? PASS : holdWith({ error: rejectionOf(problems) }, "event");
}

export function rejectionOf(problems: readonly Problem[]): WriteError {
  const message = problems.map(describeValidationError).join("; ");
  return { code: "refused-component", message, retry: "after-change" };
}

/**
 * Finds `${…}` expressions that Flux substituted and this stack does not. A take-over would
 * overwrite the live values with the literal expressions.
 */
function findUnsubstitutedVariables(item: ObjectState): readonly Problem[] | undefined {
  const { key, manifest, live, lastApplied } = item;
  if (live === undefined || lastApplied.kind !== "none") return undefined;
  const names = findUnfilledVariables(manifest.body, live);
  if (names.length === 0) return undefined;
  return [
    {
      where: fileAndLine(manifest.location),
      what: `${key} is not taken over: Flux filled in ${names.join(", ")}, and this stack does not`,
      expected: "the variables in the stack's substitute.vars or substitute.from",
    },
  ];
}
