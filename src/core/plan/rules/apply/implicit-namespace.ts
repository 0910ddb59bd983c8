import { isTerminating } from "../../../model/object/live-object.ts";
import { findStatusQueries } from "../../context/endpoints.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/** Does not write the Namespace of `createNamespace` if it already exists, with any owner. */
export function checkImplicitNamespace({ item, context }: ObjectSubject): ApplyCheck {
  const { manifest, live } = item;
  if (manifest.isImplicit !== true || live === undefined || isTerminating(live)) return PASS;
  return holdWith({}, "event", findStatusQueries(context, [manifest.id]));
}
