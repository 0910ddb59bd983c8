import type { ClusterError, ClusterErrorCode } from "../core/cluster-error.ts";

/** Why something was not let go, and what a person can do. */
export function explainRefusedRelease({ code, message, retry }: ClusterError): string {
  const help = HELP.get(code) ?? (retry === "after-wait" ? "try again later" : undefined);
  return help === undefined ? message : `${message}; ${help}`;
}

const HELP: ReadonlyMap<ClusterErrorCode, string> = new Map([
  ["forbidden", "grant the permission, or retry as a user who has it"],
  ["unauthorized", "retry with valid credentials"],
  ["conflict", "another client keeps updating the object; stop it, then retry"],
  ["unknown-kind", "retry when the cluster serves this kind"],
]);
