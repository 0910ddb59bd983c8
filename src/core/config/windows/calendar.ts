import { memoizeByString } from "../../model/base/memoize.ts";
import { hasTrailer } from "../../model/base/trailer.ts";
import { offsetAt } from "../values/time-zone.ts";
import { compileWindow, type DeploymentWindow, stateAt, type WindowState } from "./window.ts";

/** The commit trailer that lets a rollout begin in a closed window. Its value names a stack. */
export const WINDOW_TRAILER = "Lockstep-Override-Window";

/** How far ahead to search for the next time that a rollout may begin. */
const HORIZON_MS = 367 * 86_400_000;

/**
 * The step limit of that search. Only windows that change many times a day, yet never allow a
 * rollout, reach it.
 */
const STEPS_MAX = 2000;

/**
 * How long to reuse a search that found no time at which a rollout may begin. Whether one may begin
 * now is never cached.
 */
const NO_OPENING_REUSE_MS = 3_600_000;

export type WindowVerdict =
  | { readonly kind: "open" | "overridden" }
  | {
      readonly kind: "closed";
      /** When this commit may roll out, given its trailers. `undefined` if not within a year. */
      readonly opensAtMs: number | undefined;
      /** Whether a commit with `WINDOW_TRAILER` could roll out now. */
      readonly mayOverride: boolean;
    };

/** The stack settings that windows are evaluated with. `lineage` names the stack's ancestors. */
interface WindowedStack {
  readonly name: string;
  readonly windows?: readonly DeploymentWindow[] | undefined;
  readonly parent?: { readonly lineage: readonly string[] };
}

type EvaluatedWindow = WindowState & { readonly window: DeploymentWindow };

/**
 * Evaluates windows. All stacks share one calendar, because children repeat their parent's windows.
 */
export class WindowCalendar {
  readonly #compile = memoizeByString(
    (key) => {
      const [duration, schedule = ""] = key.split("|");
      return compileWindow(schedule, Number(duration));
    },
    { countMax: 5000, lengthMax: 1000 },
  );

  /** For each list of windows, the cached result of the last search for the next opening. */
  readonly #lastSearchOf = memoizeByString(
    (): { fromMs: number; opensAtMs: number | undefined } => ({
      fromMs: Number.POSITIVE_INFINITY,
      opensAtMs: undefined,
    }),
    { countMax: 5000, lengthMax: 100_000 },
  );

  /**
   * Whether a rollout may begin. No deny window may be active. If the stack or an ancestor sets
   * allow windows, one from each of its groups must be active. `WINDOW_TRAILER` may name the stack
   * or an ancestor.
   */
  assess(
    { name, windows = [], parent }: WindowedStack,
    nowMs: number,
    commitMessage: string,
  ): WindowVerdict {
    const states = windows.map((window) => this.#evaluate(window, nowMs));
    if (closedUntil(states, false) === undefined) return { kind: "open" };
    const mayOverride = closedUntil(states, true) === undefined;
    const hasOverride = [name, ...(parent?.lineage ?? [])].some((each) =>
      hasTrailer(commitMessage, WINDOW_TRAILER, each),
    );
    if (hasOverride && mayOverride) return { kind: "overridden" };
    const search = this.#lastSearchOf(JSON.stringify([windows, hasOverride]));
    if (
      nowMs < search.fromMs ||
      nowMs >= (search.opensAtMs ?? search.fromMs + NO_OPENING_REUSE_MS)
    ) {
      search.fromMs = nowMs;
      search.opensAtMs = this.#findOpening(states, nowMs, hasOverride);
    }
    return { kind: "closed", opensAtMs: search.opensAtMs, mayOverride };
  }

  #evaluate(window: DeploymentWindow, atMs: number): EvaluatedWindow {
    const compiled = this.#compile(`${window.durationMs}|${window.schedule}`);
    const offset = offsetAt(window.timeZone ?? "UTC", atMs);
    return { window, ...stateAt(compiled, offset, atMs) };
  }

  #findOpening(
    current: readonly EvaluatedWindow[],
    nowMs: number,
    hasOverride: boolean,
  ): number | undefined {
    let [states, atMs] = [current, nowMs];
    for (let step = 0; step < STEPS_MAX && atMs <= nowMs + HORIZON_MS; step += 1) {
      const nextMs = closedUntil(states, hasOverride);
      if (nextMs === undefined) return atMs;
      states = states.map((each) =>
        each.untilMs > nextMs ? each : this.#evaluate(each.window, nextMs),
      );
      atMs = nextMs;
    }
    return undefined;
  }
}

/** A time before which no rollout may begin, or `undefined` if one may begin now. */
function closedUntil(states: readonly EvaluatedWindow[], hasOverride: boolean): number | undefined {
  const denials = states.filter(({ window, isActive }) => window.kind === "deny" && isActive);
  const allowGroups = Map.groupBy(
    states.filter(({ window }) => window.kind === "allow"),
    ({ window }) => `${window.inheritedFrom ?? ""}/${window.group ?? ""}`,
  );
  // An obstacle is one active deny window, or one group of a stack's allow windows if none is active.
  const obstacles = [
    ...denials.map((each) => [each]),
    ...[...allowGroups.values()].filter((group) => !group.some(({ isActive }) => isActive)),
  ].filter((group) => !hasOverride || group.some(({ window }) => window.allowOverride !== true));
  if (obstacles.length === 0) return undefined;
  return Math.max(...obstacles.map((group) => Math.min(...group.map(({ untilMs }) => untilMs))));
}
