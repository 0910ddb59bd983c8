import type { ObjectStatus } from "../report/status-document.ts";

const WORDS = {
  enforce: "it is kept in sync with Git",
  observe: "drift is reported, but no changes are applied",
  "create-only": "it is created if missing and never updated",
  off: "it is not checked or synced",
} as const;

/** The mode of an object that is not the stack's own, in words: `mode observe (set by annotation): …`. */
export function explainMode({ mode, modeFrom }: ObjectStatus): string | undefined {
  if (mode === undefined || modeFrom === undefined || modeFrom === "stack") return undefined;
  const origin = modeFrom === "object" ? "set by annotation" : "set for its kind";
  return `mode ${mode} (${origin}): ${WORDS[mode]}`;
}
