/** Time that counts, without the pauses: each moves `from` forward by its length. RFC 3339. */
export interface Period {
  readonly from: string;
  /** Set while the period is paused, and once it has ended. */
  readonly to?: string;
}

/** The start and the end of a period. One that goes on ends now. */
export function boundsOf(
  { from, to }: Period,
  nowMs: number,
): { readonly fromMs: number; readonly toMs: number } {
  const fromMs = Date.parse(from);
  return { fromMs, toMs: Math.max(fromMs, to === undefined ? nowMs : Date.parse(to)) };
}

export function lengthOf(period: Period | undefined, nowMs: number): number {
  if (period === undefined) return 0;
  const { fromMs, toMs } = boundsOf(period, nowMs);
  return toMs - fromMs;
}

/** Starts or resumes a period. */
export function runPeriod(period: Period | undefined, nowMs: number): Period {
  if (period !== undefined && period.to === undefined) return period;
  return { from: preciseTime(nowMs - lengthOf(period, nowMs)) };
}

export function pausePeriod(period: Period | undefined, atMs: number): Period | undefined {
  if (period === undefined || period.to !== undefined) return period;
  return { from: period.from, to: preciseTime(boundsOf(period, atMs).toMs) };
}

/** RFC 3339, with milliseconds, so that many short pauses add up correctly. */
export function preciseTime(epochMs: number): string {
  return new Date(epochMs).toISOString();
}
