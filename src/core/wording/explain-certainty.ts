import type { DriftStatus } from "../report/status-document.ts";

/**
 * How certain the name of a drift is, in words. `managedFields` is evidence and no proof: whoever may write an object may write
 * what its entries say.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#managers
 */
export function explainCertainty(drift: DriftStatus): string {
  switch (drift.attribution) {
    case "recorded":
      return `recorded: ${recordOf(drift)}`;
    case "shared":
      return "shared: several field managers own the field, and which one set it first is unknown";
    default:
      return `unknown: ${ignoranceOf(drift)}`;
  }
}

function recordOf({ class: kind, operation }: DriftStatus): string {
  if (kind === "coowned" || kind === "legacy") {
    return "this manager owns the field in managedFields, but may not have set the value";
  }
  if (kind === "removed") {
    return "the agent observed this manager's write removing the field; manager names can be forged";
  }
  return operation === "Apply"
    ? "the agent observed this manager's write setting the value; manager names can be forged"
    : "managedFields records this manager as the last to change the value; manager names can be forged";
}

function ignoranceOf({ class: kind, manager, operation }: DriftStatus): string {
  if (manager !== "" && operation === "Apply") {
    return `${manager} applies this value, but another client may have set it first`;
  }
  if (manager !== "") return `the server merged the entries of several managers into ${manager}`;
  if (kind === "missing") return "the cluster does not record who deletes an object";
  if (kind === "removed") return "managedFields does not record who removes a field";
  if (kind === "legacy") return "the cluster does not record who resets or strips managedFields";
  return "only Lockstep owns the field: a webhook or server default changed it on admission, or ownership was reset";
}
