import type { Period } from "../documents/judgement.ts";

/** The start and the end of a period. One that goes on ends now. */
export function boundsOf(
  { from, to }: Period,
  nowMs: number,
): { readonly fromMs: number; readonly toMs: number } {
  const fromMs = Date.parse(from);
  return { fromMs, toMs: Math.max(fromMs, to === undefined ? nowMs : Date.parse(to)) };
}
