import type { StackStatus } from "../../core/report/documents/status-document.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/**
 * How far a stack has come in this process, for the readiness probe.
 *
 * @param status The status that the page shows.
 * @param stack `undefined` until the stack has started.
 */
export function assessStart(
  status: StackStatus | undefined,
  stack: Reconciler | undefined,
): "starting" | "failing" | "working" {
  if (status === undefined) return "starting";
  if (status.tip === "" && status.revision === "") {
    return status.refusals.length > 0 ? "failing" : "starting";
  }
  return stack !== undefined && isWorking(stack) ? "working" : "failing";
}

/**
 * A stored revision is enough only for the leader. If another agent leads, that one may be able to
 * read the source, and must not be replaced by one that cannot.
 */
function isWorking({ elector, errors, source }: Reconciler): boolean {
  if (errors.has("cluster")) return false;
  const hasReadSource = source.tip !== "" || errors.get("source")?.code === "unverified-commit";
  return hasReadSource || (elector.isLeader && source.active !== undefined);
}
