import { isHotfixDrift } from "../../drift/drift.ts";
import { countText, shortCommit } from "../../model/base/text.ts";
import type { Change } from "../documents/notification.ts";
import type { RolloutRecord } from "../documents/rollout-record.ts";
import type { DriftStatus, StackStatus } from "../documents/status-document.ts";
import { withoutReady } from "../documents/status-predicates.ts";
import { findFirstFailure } from "../history/transitions.ts";
import { explainEdit, explainFight } from "../messages/drift.ts";
import { describeValidationError } from "../messages/errors.ts";
import { isResolved } from "../status/history.ts";
import { describeStall } from "./obstacles.ts";

/**
 * Whether the finding with this key has not been reported yet. From then on it has, for as long as
 * `listPresent` has the key.
 */
type Claim = (key: string) => boolean;

export interface Advised {
  readonly status: StackStatus;
  /** Newest first. */
  readonly rollouts: readonly RolloutRecord[];
  /** Whether `onFailure.rollback` is on. */
  readonly rollsBack?: boolean;
}

/** The keys of the findings that a status has, and that are not reported again while they last. */
export function listPresent(status: StackStatus, isStalledOnly = false): readonly string[] {
  // A crash-looping object leaves `Stalled` repeatedly, so its stall lasts until it is ready.
  const unready = withoutReady(status.objects).filter(({ phase }) =>
    isStalledOnly ? phase === "Stalled" : phase !== "Ready",
  );
  return [
    ...(status.problems.length === 0 ? [] : [`tip ${status.tip}`]),
    ...(status.children?.rejected ?? []).map(({ what }) => `declaration ${what}`),
    ...unready.map(({ id, appliedRevision }) => `stall ${id} ${appliedRevision}`),
    ...status.fights.filter((each) => each.contested).map((each) => `fight ${fieldOf(each)}`),
    ...status.drift.filter((each) => !isResolved(each)).map((each) => `drift ${fieldOf(each)}`),
  ];
}

/** @param drift What this pass found, which includes the drift that earlier ones left in place. */
export function findNew(
  view: Advised,
  drift: readonly DriftStatus[],
  claim: Claim,
): readonly Change[] {
  const { status } = view;
  const { name, problems, tip, revision } = status;
  const isRejected = problems.length > 0 && claim(`tip ${tip}`);
  // Rejected declarations produce no stack that could report them.
  const declarations = (status.children?.rejected ?? []).filter(({ what }) =>
    claim(`declaration ${what}`),
  );
  const fights = status.fights.filter((each) => each.contested && claim(`fight ${fieldOf(each)}`));
  const stalls = withoutReady(status.objects).filter(
    ({ id, phase, appliedRevision }) =>
      phase === "Stalled" && claim(`stall ${id} ${appliedRevision}`),
  );
  const changes: readonly Change[] = [
    {
      event: "commit-rejected",
      commit: tip,
      summary: `rejected commit ${shortCommit(tip)}`,
      details: isRejected ? problems.map(describeValidationError) : [],
      next: "push a commit that fixes it; lockstep validate checks one beforehand",
    },
    {
      event: "commit-rejected",
      commit: tip,
      summary: `rejected ${countText(declarations.length, "declaration")} of commit ${shortCommit(tip)}`,
      details: declarations.map(describeValidationError),
    },
    describeDrift(status, drift, claim),
    {
      event: "fight",
      summary: `another field manager keeps changing ${countText(fights.length, "field")}`,
      details: fights.map((fight) => `${fight.id}: ${explainFight(fight)}`),
      next: `lockstep status ${name} suggests a rule that ends the fight`,
    },
    {
      event: "stalled",
      summary: `${countText(stalls.length, "object")} stalled at commit ${shortCommit(revision)}${explainOrigin(view)}`,
      details: stalls.map(describeStall),
      next: adviseOnStall(view),
    },
  ];
  return changes.filter(({ details }) => details.length > 0);
}

function explainOrigin({ status, rollouts }: Advised): string {
  const first = status.children === undefined ? findFirstFailure(rollouts) : undefined;
  return first === undefined ? "" : `, which still has the change of ${shortCommit(first)}`;
}

function adviseOnStall({ status: { name, rollback }, rollouts, rollsBack }: Advised): string {
  if (rollback !== undefined) return `lockstep status ${name}`;
  const [newest, ...earlier] = rollouts;
  if (!earlier.some(({ outcome }) => outcome === "succeeded")) return "push a fix";
  return rollsBack === true && newest?.outcome === "failed"
    ? "push a fix; onFailure may roll it back first"
    : `push a fix, or run lockstep rollback ${name}`;
}

/**
 * New drift, except ownership-only drift (`coowned`, `legacy`). It omits values, because a chat
 * channel has more readers than the drift report.
 */
function describeDrift(status: StackStatus, drift: readonly DriftStatus[], claim: Claim): Change {
  const contested = new Set(status.fights.filter((each) => each.contested).map(fieldOf));
  const details = drift
    .filter((each) => each.action !== "ignored" && !["coowned", "legacy"].includes(each.class))
    .filter((each) => claim(`drift ${fieldOf(each)}`) && !isHotfixDrift(each))
    .filter((each) => !contested.has(fieldOf(each)) && !contested.has(`${each.id} `))
    .map((each) => `${each.id}: ${explainEdit(each)} (${each.action})`);
  const summary = `drift: ${countText(details.length, "difference")} from Git`;
  return { event: "drift", summary, details, next: `lockstep drift ${status.name}` };
}

/** Without the value, because a controller may keep changing a field that is not reverted. */
function fieldOf({ id, path }: Pick<DriftStatus, "id" | "path">): string {
  return `${id} ${path}`;
}
