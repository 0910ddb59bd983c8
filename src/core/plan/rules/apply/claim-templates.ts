import { findStatusQueries } from "../../context/endpoints.ts";
import { findClaimsHold } from "../../statefulsets/claims.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, WriteSubject } from "./subject.ts";

/** Holds a change of a StatefulSet's claim templates that its existing claims do not satisfy. */
export function checkClaimTemplates({ item, write, context }: WriteSubject): ApplyCheck {
  const error = write.kind === "change" ? findClaimsHold(item, context) : undefined;
  if (error === undefined) return PASS;
  // The claims are part of the StatefulSet's rollout status, so request that if it is missing.
  return holdWith({ error }, "event", findStatusQueries(context, [item.manifest.id]));
}
