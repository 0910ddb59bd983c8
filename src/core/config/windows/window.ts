import { invariant } from "../../model/base/invariant.ts";
import { parseWindowSchedule } from "../values/schedule.ts";
import type { Offset } from "../values/time-zone.ts";

const DAY_MS = 86_400_000;

/** An entry of `windows`, after validation. */
export interface DeploymentWindow {
  readonly kind: "allow" | "deny";
  readonly schedule: string;
  readonly durationMs: number;
  /** UTC if not set. */
  readonly timeZone?: string | undefined;
  readonly allowOverride?: boolean | undefined;
  readonly group?: string | undefined;
  /** The ancestor that sets it. Not set for a stack's own window. */
  readonly inheritedFrom?: string;
}

/** Whether a window is active. That does not change before `untilMs`. */
export interface WindowState {
  readonly isActive: boolean;
  readonly untilMs: number;
}

/**
 * The window's state at `atMs`. As in Argo CD, a window follows local time: it is active while the
 * wall clock is between a start and that start plus the duration. So a daylight-saving change moves
 * neither end, and opens no gap between adjacent windows.
 */
export function stateAt(
  { durationMs, startsOn, spans }: CompiledWindow,
  { offsetMs, untilMs }: Offset,
  atMs: number,
): WindowState {
  const [localMs, localLimitMs] = [atMs + offsetMs, untilMs + offsetMs];
  const firstDayMs = Math.floor((localMs - durationMs) / DAY_MS) * DAY_MS;
  for (let dayMs = firstDayMs; dayMs < localLimitMs; dayMs += DAY_MS) {
    if (!startsOn(new Date(dayMs))) continue;
    const span = spans.find(({ endMs }) => dayMs + endMs > localMs);
    if (span === undefined) continue;
    const isActive = dayMs + span.startMs <= localMs;
    const changeMs = dayMs + (isActive ? span.endMs : span.startMs) - offsetMs;
    return { isActive, untilMs: Math.min(changeMs, untilMs) };
  }
  return { isActive: false, untilMs };
}

interface CompiledWindow {
  readonly durationMs: number;
  readonly startsOn: (day: Date) => boolean;
  /**
   * The active periods that begin on one day, in milliseconds after midnight. Overlapping ones are
   * merged.
   */
  readonly spans: readonly { readonly startMs: number; readonly endMs: number }[];
}

export function compileWindow(scheduleText: string, durationMs: number): CompiledWindow {
  const schedule = parseWindowSchedule(scheduleText);
  invariant(schedule.ok, "an invalid schedule is a validation error");
  const spans: { readonly startMs: number; endMs: number }[] = [];
  for (const minute of schedule.value.minutes) {
    const startMs = minute * 60_000;
    const endMs = startMs + durationMs;
    const last = spans.at(-1);
    if (last !== undefined && startMs <= last.endMs) last.endMs = endMs;
    else spans.push({ startMs, endMs });
  }
  return { durationMs, startsOn: schedule.value.startsOn, spans };
}
