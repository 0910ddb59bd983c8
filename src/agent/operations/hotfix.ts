import { formatTime } from "../../core/model/base/time.ts";
import {
  applyHotfixRequest,
  findActiveHotfix,
  type HotfixRecord,
  parseHotfixes,
  serializeHotfixes,
} from "../../core/plan/hotfixes/records.ts";
import type { HotfixRequest } from "../../core/plan/model/hotfix.ts";
import type { HotfixStatus } from "../../core/state/status/incident-status.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { pause, withDeadline } from "../runtime/timers.ts";
import { readStatusWithLiveness } from "./status.ts";

const POLL_MS = 250;

export type HotfixChange =
  | { readonly kind: "started" | "extended" | "ended"; readonly record: HotfixRecord }
  | { readonly kind: "none" }
  | { readonly kind: "refused"; readonly refusal: string };

/** Starts, extends or ends a hot-fix in the state ConfigMap, where the leader reads it. @throws {ClusterError} */
export async function requestHotfix(
  { setup, state }: Reconciler,
  request: HotfixRequest,
): Promise<HotfixChange> {
  let change: HotfixChange = { kind: "none" };
  state.invalidate();
  await state.request(({ hotfixes }) => {
    const stored = parseHotfixes(hotfixes);
    const next = applyHotfixRequest(stored, request, setup.ports.clock.now());
    if ("refusal" in next) {
      change = { kind: "refused", ...next };
      return {};
    }
    change = changeOf(findActiveHotfix(stored, request.id), findActiveHotfix(next, request.id));
    return next === stored ? {} : { hotfixes: serializeHotfixes(next) };
  });
  return change;
}

function changeOf(before: HotfixRecord | undefined, after: HotfixRecord | undefined): HotfixChange {
  if (after === undefined) return before ? { kind: "ended", record: before } : { kind: "none" };
  return { kind: after.sinceMs === before?.sinceMs ? "extended" : "started", record: after };
}

/**
 * Waits until the leader's status lists the hot-fix. From then on an edit is not reverted: the
 * leader has finished its earlier plans, and a later leader reads the state before it plans.
 * @returns the leader's entry, `no-agent` without a leader, or `undefined` on timeout or abort.
 * @throws {ClusterError}
 */
export async function waitForHotfix(
  stack: Reconciler,
  { id, sinceMs, untilMs }: HotfixRecord,
  limit: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<HotfixStatus | "no-agent" | undefined> {
  const { clock } = stack.setup.ports;
  return withDeadline(clock, limit, async (signal) => {
    while (!signal.aborted) {
      stack.state.invalidate();
      const status = await readStatusWithLiveness(stack);
      if (status?.watch?.state === "unwatched") return "no-agent";
      const entry = status?.hotfixes?.find(
        (each) => each.id === id && each.since === formatTime(sinceMs),
      );
      if (entry?.state === "merged" || entry?.until === formatTime(untilMs)) return entry;
      await pause(clock, POLL_MS, signal);
    }
    return undefined;
  });
}
