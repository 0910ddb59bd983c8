import type { StackStatus } from "../../../src/core/report/documents/status-document.ts";
import { noteText } from "../../../src/core/report/messages/incidents.ts";
import { findNextStep } from "../../../src/core/report/steps/next-step.ts";
import { triageOne } from "../../../src/core/report/verdict/triage.ts";

/** The next step of a stack on its own. Empty if it has none. */
export function nextStepText(status: StackStatus): string {
  const step = findNextStep(triageOne({ status }));
  return step === undefined ? "" : noteText(step);
}
