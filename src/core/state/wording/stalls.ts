import { formatCause, reasonLabel } from "../../rollout/stall-reasons.ts";
import type { ObjectStatus } from "../status/status-document.ts";
import type { ObjectNamer } from "./objects.ts";

/** Formats the cause of a stall, with its container. */
export function explainCause(cause: NonNullable<ObjectStatus["cause"]>): string {
  const { message, container, pod } = cause;
  const isNamed = container === undefined || message.includes(`container ${container}`);
  // Not at the end, where the message may have a command to copy.
  return formatCause(
    isNamed || pod === "" ? cause : { ...cause, pod: `${pod} (container ${container})` },
  );
}

/** A stalled object and what is wrong with it, in a few words: `Deployment/shop/api crashes`. */
export function nameFailure({ id, cause }: ObjectStatus, name: ObjectNamer): string {
  const label = reasonLabel(cause?.reason ?? "Stalled");
  return `${name(id)} ${label === reasonLabel("Stalled") ? "is making no progress" : label}`;
}

/** For forges and receivers: of the Warning Event only its reason, because a pod may write the rest. */
export function describeStall({ id, cause, warning }: ObjectStatus): string {
  const warningText = warning?.reason ? ` (last Warning Event: ${warning.reason})` : "";
  return cause === undefined ? id : `${id}: ${explainCause(cause)}${warningText}`;
}
