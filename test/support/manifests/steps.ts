import type { Steps } from "../../../src/core/manifests/yaml/steps.ts";

/** Runs all steps, and counts the pauses between them. */
export function countPauses<Result>(steps: Steps<Result>): { result: Result; pauses: number } {
  for (let pauses = 0; ; pauses += 1) {
    const step = steps.next();
    if (step.done === true) return { result: step.value, pauses };
  }
}

/** A list in brackets, with three tokens for each item. The anchor keeps it from the fast reader. */
export function slowList(count: number): string {
  return `[&first ${"a,".repeat(count)}]`;
}
