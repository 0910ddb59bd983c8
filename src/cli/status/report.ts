import type { StackStatus, StatusDocument } from "../../core/documents/status-document.ts";
import type { Line } from "../terminal/line.ts";
import { paintSections } from "../terminal/paint.ts";
import type { View } from "../terminal/view.ts";
import { ageText } from "./age.ts";
import { findingLine, listFaults } from "./faults.ts";
import { listRemarks } from "./remarks.ts";
import { summarizeStack, tellOnce } from "./summary.ts";
import { listTiers } from "./tiers.ts";

/** The state of each stack for people: a sentence, what is wrong, the objects by tier, drift, orphans and lints. */
export function renderStatus({ stacks }: StatusDocument, { nowMs, palette }: View): string {
  const sections = stacks
    .map(tellOnce)
    .map((stack) => [
      [...summarizeStack(stack), watchAge(stack, nowMs)],
      ...listWatch(stack),
      ...listFaults(stack),
      ...listTiers(stack, nowMs),
      ...listRemarks(stack, { nowMs, tense: "done" }),
    ]);
  return paintSections(sections, palette);
}

/** What ends the sentence of a status that nobody keeps up to date: `, as of 3h ago`. */
function watchAge({ watch }: Pick<StackStatus, "watch">, nowMs: number): string {
  if (watch === undefined || watch.state === "watched") return "";
  const age = ageText(watch.asOf, nowMs);
  return age === "" ? "" : `, as of ${age} ago`;
}

/** That nobody keeps a status up to date. */
function listWatch({ watch }: Pick<StackStatus, "watch">): readonly Line[] {
  switch (watch?.state) {
    case undefined:
    case "watched":
      return [];
    case "unwatched": {
      const text =
        "no agent holds the stack's Lease: this status may be stale, and drift is not being reverted; start one with lockstep run";
      return [findingLine("unwatched", text, "wait")];
    }
    case "unknown": {
      const text =
        "cannot read the stack's Lease, so this status may be stale; check your access to Leases";
      return [findingLine("unwatched", text, "wait")];
    }
  }
}
