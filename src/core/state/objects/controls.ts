import { z } from "zod";
import { type JsonObject, parseJson } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { ObjectId, ObjectRef } from "../../model/object/object-id.ts";
import { parseRollback, storedRollbackSchema } from "../holds/stored-rollback.ts";
import { leaseRef, type StoredState } from "./state-config-map.ts";

const ANNOTATION = "lockstep.dev/controls";

/** The fields of a state that keep a stack, or its children, from the newest commit until someone resumes it. */
export type Controls = Partial<
  Pick<
    StoredState,
    "suspension" | "suspendedWith" | "rollback" | "keptRollbacks" | "answeredRollback"
  >
>;

const controlsSchema = z.object({
  suspension: z.object({ reason: z.string(), until: z.string(), since: z.string() }).optional(),
  suspendedWith: z.array(z.string()).optional(),
  rollback: z.string().optional(),
  keptRollbacks: z.array(z.string()).optional(),
  answeredRollback: z.string().optional(),
});

/**
 * The object with a copy of a stack's controls. It is a Lease without a holder, because the agent's roles cover
 * every Lease in its namespace, and a role for people on call can name this one without exposing a Secret.
 */
export function controlsRef(stateId: ObjectId): ObjectRef {
  return leaseRef({ ...stateId, name: `${stateId.name}.controls` });
}

/** Empty if the stack is neither suspended nor rolled back. */
export function formatControls(state: Controls): string {
  const { suspension, suspendedWith, keptRollbacks, answeredRollback } = state;
  const rollback = state.rollback && JSON.stringify(storedRollbackSchema.parse(state.rollback));
  if (!(suspension ?? rollback) && !suspendedWith?.length && !keptRollbacks?.length) return "";
  const controls = { suspension, suspendedWith, rollback, keptRollbacks, answeredRollback };
  // The schemas fix the order of the keys, so that equal controls have equal texts.
  return JSON.stringify(controlsSchema.parse(controls));
}

export function parseControls(text: string): Controls | undefined {
  const copy = text === "" ? undefined : controlsSchema.safeParse(parseJson(text)).data;
  const { rollback, ...others } = copy ?? {};
  return copy && { ...others, ...(rollback && { rollback: parseRollback(rollback) }) };
}

export function controlsTextOf(lease: JsonObject): string {
  return annotationOf(lease, ANNOTATION) ?? "";
}

export function renderControlsLease({ id, apiVersion }: ObjectRef, text: string): JsonObject {
  const { kind, name, namespace } = id;
  return { apiVersion, kind, metadata: { name, namespace, annotations: { [ANNOTATION]: text } } };
}
