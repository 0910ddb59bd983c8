import type { LeftOutStatus } from "../report/status-document.ts";
import { countText } from "./count-text.ts";

/** Files named in a line for people. */
const NAMED_MAX = 5;

/** `2 files skipped: a.cue (not read: …), b.yaml (no Kubernetes objects)`, and what follows for pruning. */
export function explainLeftOut({ count, files }: LeftOutStatus): string {
  const named = files.slice(0, NAMED_MAX);
  const names = named.map(({ where, fault }) =>
    fault === null ? `${where} (no Kubernetes objects)` : `${where} (not read: ${fault})`,
  );
  const rest = count - named.length;
  const list = [...names, ...(rest > 0 ? [`and ${rest} more`] : [])].join(", ");
  const advice = files.some(({ fault }) => fault !== null)
    ? "; pruning is held until unread files are fixed or listed in .lockstepignore"
    : "";
  return `${countText(count, "file")} skipped: ${list}${advice}`;
}
