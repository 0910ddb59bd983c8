import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { countText, listText } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import { objectKey } from "../../model/object/object-id.ts";
import {
  listRateLimitedSources,
  type RateLimitedSource,
  type RestartRateLimit,
  rateLimitRules,
  recordChangedSources,
} from "../../rollout/restart/rate-limit.ts";
import { defersRestart } from "../apply/pod-replacement.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { type Condition, earliest } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { Decision } from "./decision.ts";

/** The `RestartDue` condition: which Secrets or ConfigMaps changed, and when the pods restart. */
export function describeRestart(
  item: ObjectState,
  decision: Decision,
  snapshot: Snapshot,
): readonly Condition[] {
  const { mode, restart } = item;
  const names =
    restart.changedSources.length > 0 ? restart.changedSources : restart.predictedSources;
  if (names.length === 0) return [];
  const cause = `${listText(names, NAMES_MAX)} changed`;
  const isSuspended = snapshot.isSuspended === true && mode.mode === "enforce";
  const timing = isSuspended ? SUSPENDED_TEXT : explainRestartTiming(item, decision);
  const message = `${timing}: ${cause}`;
  return [{ type: "RestartDue", message }];
}

/** Names the Secrets and ConfigMaps of which the pods keep an old value, and how to end that. */
export function describeOldValues(
  { key, restart }: ObjectState,
  { rules }: Snapshot,
): readonly Condition[] {
  const label = `${CONTROL_KEYS.watchedBy}=${rules.manager}`;
  const groups = Map.groupBy(restart.missedSources, ({ hasLostLabel }) => hasLostLabel);
  return [...groups].map(([hasLostLabel, sources]) => {
    const keys = sources.map(({ id }) => objectKey(id));
    const fact = `its pods keep an old value of ${listText(keys, NAMES_MAX)}`;
    const byHand = `run lockstep restart ${key}`;
    return hasLostLabel
      ? {
          type: "RestartMissed",
          message: `${fact}, whose label was removed; add ${label} again, or ${byHand}`,
        }
      : {
          type: "OldValue",
          message: `${fact}; ${byHand}, or add the label ${label} there to restart them at every change`,
        };
  });
}

const SUSPENDED_TEXT = "its pods are not restarted while the stack is suspended";

/** The maximum number of Secrets and ConfigMaps that one message names. */
const NAMES_MAX = 3;

function explainRestartTiming(item: ObjectState, decision: Decision): string {
  const { mode, restart } = item;
  if (mode.mode !== "enforce") return `its pods are not restarted in mode ${mode.mode}`;
  if (decision.isSkipped) return "its pods are not restarted while it is skipped";
  if (defersRestart(item)) return "its pods are not restarted, because its spec keeps them";
  if (restart.changedSources.length === 0) return "its pods restart after this change is applied";
  if (restart.deferredUntilMs !== undefined) {
    return `its pods restart again at ${timeText(formatTime(restart.deferredUntilMs))} (rate-limited)`;
  }
  if (restart.waitsForRollout) return "its pods restart after the current rollout";
  if (!restart.isDue) return "its pods restart after a short wait for further changes";
  return decision.step === undefined
    ? "its pods restart as soon as it can be updated"
    : "its pods restart now";
}

/** What the restart rate limit adds to a workload's plan. */
interface RateLimitDescription {
  readonly conditions: readonly Condition[];
  /** When to plan again, because a rate limit expires. */
  readonly requeueAtMs: number | undefined;
  readonly nextHistory: RestartRateLimit;
}

/**
 * Reports Secrets and ConfigMaps that restart the workload too often, until a whole rate-limit
 * window passes without a change.
 */
export function describeRestartRateLimit(
  { history, restart }: ObjectState,
  { rules, nowMs }: Snapshot,
): RateLimitDescription {
  const limit = { rules: rateLimitRules(rules.restarts, rules.fights), nowMs };
  const limited = restart.isFromCommit ? [] : restart.changedSources;
  const nextHistory = recordChangedSources(history.restarts, limited, limit);
  const rateLimitedSources = listRateLimitedSources(nextHistory, limit);
  const requeueAtMs = earliest(rateLimitedSources.map(({ endsMs }) => endsMs));
  return { conditions: rateLimitConditions(rateLimitedSources), requeueAtMs, nextHistory };
}

function rateLimitConditions([first, ...others]: readonly RateLimitedSource[]): Condition[] {
  if (first === undefined) return [];
  const { source, count, firstMs } = first;
  const sourceText = source === "" ? "its Secrets and ConfigMaps" : source;
  const more = others.length === 0 ? "" : `; and ${countText(others.length, "other")}`;
  const message = `${sourceText} restarted its pods ${countText(count, "time")} since ${timeText(formatTime(firstMs))}: further restarts are rate-limited${more}`;
  return [{ type: "RestartsSlowed", message }];
}
