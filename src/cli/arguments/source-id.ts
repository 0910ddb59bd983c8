import type { Parsed } from "../../core/base/problem.ts";
import { type ObjectId, parseObjectId } from "../../core/object/object-id.ts";
import { invalid } from "./problems.ts";

/** The id of a Secret or ConfigMap as typed. */
export function parseSourceId(typed: string): Parsed<ObjectId> {
  const id = parseObjectId(typed);
  if (id !== undefined && isSource(id)) return { ok: true, value: id };
  const expected = "Secret/[namespace/]name or ConfigMap/[namespace/]name";
  return invalid(typed, "is not a Secret or ConfigMap ID", expected);
}

function isSource({ group, kind }: ObjectId): boolean {
  return group === "" && (kind === "Secret" || kind === "ConfigMap");
}
