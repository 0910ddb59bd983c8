import { noteText } from "../../../src/core/report/messages/incidents.ts";
import { findNextStep } from "../../../src/core/report/steps/next-step.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { triageOne } from "../../../src/core/state/verdict/triage.ts";

/** The next step of a stack on its own. Empty if it has none. */
export function nextStepText(status: StackStatus): string {
  const step = findNextStep(triageOne({ status }));
  return step === undefined ? "" : noteText(step);
}
