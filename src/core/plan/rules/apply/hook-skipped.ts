import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/**
 * Holds a hook whose previous run is skipped by a label or annotation, and so must not be replaced.
 */
export function checkHookSkipped({ item }: ObjectSubject): ApplyCheck {
  const { skip } = item.skipStatus;
  return skip === undefined ? PASS : holdWith({ isSkipped: true }, skip.endsAtMs ?? "event");
}
