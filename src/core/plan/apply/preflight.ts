import type { ObjectKey } from "../../model/object/object-id.ts";
import { isAdmissionKind, type PlanContext, resolveEndpoint } from "../context/plan-context.ts";
import type { CandidateWrite } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { dryRunBody } from "../desired/request-body.ts";
import type { DriftDecision } from "../drift/detection.ts";
import { withoutAllowedPaths } from "../drift/revert.ts";
import { findChangeBlockers } from "../gates/stacks.ts";
import type { Query } from "../model/plan.ts";
import {
  type DryRunResult,
  type ObjectHistory,
  preflightKey,
  type WriteError,
} from "../model/snapshot.ts";
import { planStep } from "./step.ts";

/** What the dry run of a change says. `later`: it cannot be asked before something else was written. */
export type PreflightDecision = {
  readonly nextHistory: ObjectHistory["preflight"];
} & (
  | { readonly kind: "passed" | "later" }
  | { readonly kind: "asking"; readonly queries: readonly Query[] }
  | { readonly kind: "refused"; readonly refusal: WriteError }
);

/** Edges to what makes an object possible at all. */
const PREREQUISITE_ORIGINS: ReadonlySet<string> = new Set([
  "structure:Namespace",
  "structure:CustomResourceDefinition",
]);

export interface PreflightInput {
  readonly item: ObjectState;
  readonly write: CandidateWrite;
  readonly drift: DriftDecision;
  /** No gate stands against the write any more. */
  readonly areGatesOpen: boolean;
  /** Where the server does not let it be changed, it is deleted and made anew. */
  readonly isRecreatable: boolean;
}

/**
 * Preflight: every object whose intent changed is dry-run before the first write of a revision, one that
 * rests on something of the same revision when it is released. What may be made anew is always asked about when it is released:
 * a delete rests on nothing that was heard before.
 */
export function decidePreflight(input: PreflightInput, context: PlanContext): PreflightDecision {
  const { item, write } = input;
  if (input.isRecreatable && input.areGatesOpen) return findDryRunOutcome(input, context);
  if (write.kind === "revert" || !context.snapshot.rules.isPreflighted)
    return WITHOUT_DRY_RUN.passed;
  const known = findPassedDryRun(item, write);
  if (known !== undefined) return { kind: "passed", nextHistory: known };
  if (input.isRecreatable && isKnownImmutable(item, write)) return WITHOUT_DRY_RUN.later;
  return decideFirstDryRun(input, context);
}

const WITHOUT_DRY_RUN = {
  passed: { kind: "passed", nextHistory: undefined },
  later: { kind: "later", nextHistory: undefined },
} as const;

function decideFirstDryRun(input: PreflightInput, context: PlanContext): PreflightDecision {
  const { item, areGatesOpen } = input;
  // Another stack may still bring its Namespace, a new schema or an admission webhook.
  const stacks = findChangeBlockers(item, context);
  if (stacks.value.length + stacks.queries.length > 0) return WITHOUT_DRY_RUN.later;
  const isPrepared = hasPrerequisites(item, context);
  // Its Namespace is created just before it in this very plan: its own apply is the first thing that can be asked.
  if (areGatesOpen && !isPrepared) return WITHOUT_DRY_RUN.passed;
  const isLater = !isPrepared || (!areGatesOpen && isAdmissionChanging(item, context));
  return isLater ? WITHOUT_DRY_RUN.later : findDryRunOutcome(input, context);
}

function findDryRunOutcome(input: PreflightInput, context: PlanContext): PreflightDecision {
  const { item, write, drift } = input;
  const key = preflightKey(item.key, write.desired.hash);
  const answer = context.snapshot.dryRuns.get(key);
  if (answer === undefined) {
    const desired = { ...write.desired, ...withoutAllowedPaths(write.desired, item, drift) };
    const body = dryRunBody(item, desired);
    return {
      kind: "asking",
      queries: [{ ask: "dry-run", ref: item.ref, key, body }],
      nextHistory: undefined,
    };
  }
  const outcome = outcomeOf(answer, () => hasTransfer(input, context));
  const learned = { desiredHash: write.desired.hash, outcome };
  return typeof outcome === "string"
    ? { kind: "passed", nextHistory: learned }
    : { kind: "refused", refusal: outcome, nextHistory: learned };
}

/**
 * A webhook that does not answer dry runs must not hold the stack, and a refusal says nothing while foreign fields that
 * are about to be taken away may be its cause, or a map that only a co-owner keeps, without contents. What cannot be changed is
 * no fault of theirs.
 */
function outcomeOf(
  answer: DryRunResult,
  hasMoves: () => boolean,
): "passed" | "unverified" | WriteError {
  if (answer.kind === "accepted") return "passed";
  const { code } = answer.refusal;
  const isInconclusive = code === "webhook-failed" || (code !== "immutable" && hasMoves());
  return isInconclusive ? "unverified" : answer.refusal;
}

function hasTransfer({ item, write, drift }: PreflightInput, { snapshot }: PlanContext): boolean {
  return (
    drift.moves.length > 0 ||
    planStep(item, { ...write, drift, after: [] }, snapshot).transfer.length > 0
  );
}

/** Once passed it is not asked again for this intent. */
function findPassedDryRun(item: ObjectState, write: CandidateWrite): ObjectHistory["preflight"] {
  const known = item.memory.preflight;
  const isPassed = known?.desiredHash === write.desired.hash && typeof known.outcome === "string";
  return isPassed ? known : undefined;
}

/** The server does not let it be changed: as long as it is held that is no news. */
export function isKnownImmutable(item: ObjectState, write: CandidateWrite): boolean {
  const known = item.memory.preflight;
  const outcome = known?.desiredHash === write.desired.hash ? known.outcome : undefined;
  return typeof outcome === "object" && outcome.code === "immutable";
}

/** Whether everything that admission of the object rests on is as Git wants it. */
function hasPrerequisites(item: ObjectState, context: PlanContext): boolean {
  const prerequisites = (context.edgesFrom.get(item.key) ?? []).filter(({ origin }) =>
    PREREQUISITE_ORIGINS.has(origin),
  );
  return prerequisites.every(({ target }) => {
    const endpoint = resolveEndpoint(context, target);
    return endpoint.observation === "present" && endpoint.change === "none";
  });
}

function isAdmissionChanging(item: ObjectState, context: PlanContext): boolean {
  return !isAdmissionKind(item.manifest.id) && context.shared(hasPendingAdmissionChange);
}

/** Whether a webhook or policy of this revision is not applied yet. */
function hasPendingAdmissionChange(context: PlanContext): boolean {
  return context.select(selectPendingAdmission).size > 0;
}

function selectPendingAdmission(key: ObjectKey, { states }: PlanContext): true | undefined {
  const item = states.get(key);
  return item?.isPending === true && isAdmissionKind(item.manifest.id) ? true : undefined;
}
