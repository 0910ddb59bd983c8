import { explainSkip } from "../wording/explain-skip.ts";
import type { ObjectCase } from "./describe-case.ts";
import type { ChosenMode } from "./mode-of.ts";

/** Why we do not change an object whatever Git says, in words about it; `undefined`: we do. */
export function explainLeft({
  live,
  mode,
  skipping,
}: Pick<ObjectCase, "live" | "mode" | "skipping">): string | undefined {
  if (mode.mode === "off") return `its mode is off${originText(mode)}`;
  if (skipping.skip !== undefined) return explainSkip(skipping.skip);
  if (mode.mode === "observe") return `it is not updated in mode observe${originText(mode)}`;
  const isMade = mode.mode === "create-only" && live !== undefined;
  return isMade ? `it is not updated in mode create-only${originText(mode)}` : undefined;
}

function originText({ origin }: ChosenMode): string {
  return { object: " (set by annotation)", kind: " (set for its kind)", stack: "" }[origin];
}
