import type { StackStatus } from "../../core/documents/status-document.ts";
import { isWithinScope } from "../../core/inventory/apply-set.ts";
import type { StackParent } from "../../core/inventory/stack-parent.ts";
import { isSameStatusText, parseStatusText } from "../../core/inventory/status-text.ts";
import { isSameSuspension } from "../../core/inventory/suspension.ts";
import { parseJson } from "../../core/object/json.ts";

/** Records a revision. A prune confirmation ends with its own revision; one for another commit may be for a tip not yet fetched. */
export function withRevision(
  newest: StackParent,
  revision: string,
): Pick<StackParent, "revision" | "confirmedPrune"> {
  const hasEnded = newest.confirmedPrune === newest.revision && revision !== newest.revision;
  return { revision, confirmedPrune: hasEnded ? "" : newest.confirmedPrune };
}

const TEXTS = ["fights", "restarts", "offers", "queue", "hooks", "receipts"] as const;

export function isSameParent(a: StackParent, b: StackParent): boolean {
  return (
    a.revision === b.revision &&
    a.confirmedPrune === b.confirmedPrune &&
    isSameSuspension(a.suspension, b.suspension) &&
    areSameEnds(a.endedJobs, b.endedJobs) &&
    TEXTS.every((text) => a[text] === b[text]) &&
    isSameStatusText(a.status, b.status) &&
    isWithinScope(a.scope, b.scope) &&
    isWithinScope(b.scope, a.scope)
  );
}

function areSameEnds(a: StackParent["endedJobs"], b: StackParent["endedJobs"]): boolean {
  return (
    a.size === b.size &&
    [...a].every(([key, end]) => {
      const other = b.get(key);
      return other?.intentHash === end.intentHash && other.outcome === end.outcome;
    })
  );
}

/** People can edit the ConfigMap, so invalid text counts as no status. */
export function readStatus(text: string): StackStatus | undefined {
  const json = parseJson(text);
  return json === undefined ? undefined : parseStatusText(json);
}
