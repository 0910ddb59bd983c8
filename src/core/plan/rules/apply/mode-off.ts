import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/** An object in mode `off` is neither written nor checked for drift. */
export function checkModeOff({ item }: ObjectSubject): ApplyCheck {
  return item.mode.mode === "off" ? holdWith({ isSkipped: true }, "event") : PASS;
}
