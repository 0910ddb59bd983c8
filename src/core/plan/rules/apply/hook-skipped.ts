import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/** A skip label on the previous run keeps it from being replaced. */
export function checkHookSkipped({ item }: ObjectSubject): ApplyCheck {
  const { skip } = item.skipping;
  return skip === undefined ? PASS : holdWith({ isSkipped: true }, skip.endsAtMs ?? "event");
}
