import type { OrphanStatus } from "../report/status-document.ts";

/** What becomes of a member that Git no longer has, after its name: `no longer in Git, kept: pruning is off`. */
export function explainOrphan(
  { action, reason, hook }: Pick<OrphanStatus, "hook" | "action" | "reason">,
  tense: "done" | "planned" = "done",
): string {
  const why = hook === true ? "finished hook" : "no longer in Git";
  switch (action) {
    case "prune":
      if (reason.startsWith("it is being deleted")) return `${why}, ${reason}`;
      return tense === "done" ? `${why}, deleted` : `${why}, would be deleted`;
    case "hold":
      return `${why}, not deleted yet: ${reason}`;
    default:
      return `${why}, kept: ${reason}`;
  }
}
