import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import { rollbackSchema } from "../status/incident-status.ts";

/**
 * A change of a stack's inputs (settings, variables and chart versions) can end a rollback. To
 * detect one, the leader compares the newest commit's inputs with this baseline, which it recorded
 * at its last check. No field reveals a secret.
 */
const baselineSchema = z.object({
  /** The id of all inputs, including values from the cluster's ConfigMaps and Secrets. */
  inputs: z.string(),
  /** The tip when `inputs` last changed, since earlier commits may be invalid with them, or one that did not count. */
  commit: z.string().exactOptional(),
  /** The id of the inputs that Git and the configuration declare. */
  declared: z.string(),
  /** The highest version of the chart in its Helm or OCI repository. */
  chart: z.string().exactOptional(),
  /**
   * Digests for the ancestor stacks. `declared` covers their commits, charts and configuration.
   * `inputs` also changes with values from the cluster.
   */
  above: z.object({ declared: z.string(), inputs: z.string() }).exactOptional(),
});
export type InputsBaseline = Readonly<z.output<typeof baselineSchema>>;

const rolloutIdSchema = z.object({ number: z.int(), commit: z.string() });

export const storedRollbackSchema = rollbackSchema
  .omit({ toChange: true, fromChange: true })
  .extend({
    /** The ids of the inputs with which the commits `to` and `from` were rolled out. */
    toInputs: z.string().exactOptional(),
    fromInputs: z.string().exactOptional(),
    /**
     * The newest undone rollout and the target, if only children ran one of those or one in
     * between. `to` and `from` are the revisions that the stack itself ran then.
     */
    span: z.object({ from: rolloutIdSchema, to: rolloutIdSchema }).exactOptional(),
    /** The stack whose automatic rollback waited for this one. This rollback ends when that one does. */
    follows: z.string().exactOptional(),
    /**
     * The tip and its inputs when the leader first saw the rollback. They may be newer than `from`.
     * Later checks update only `baseline` and `isHeld`, and remove `heldAbove`.
     */
    seen: z
      .object({
        commit: z.string(),
        inputs: z.string().exactOptional(),
        baseline: baselineSchema.exactOptional(),
        /**
         * Whether the newest commit would end the rollback, but a deployment window holds it. Absent
         * until that commit has been compared with `from`.
         */
        isHeld: z.boolean().exactOptional(),
        /** Set while an ancestor's window holds a change that is older than the rollback: its commit. */
        heldAbove: z.string().exactOptional(),
      })
      .exactOptional(),
  });

/** What `lockstep rollback` or `onFailure.rollback` stores for the leader, or a child for its parent's rollback. */
export type StoredRollback = Readonly<z.output<typeof storedRollbackSchema>>;

/** Identifies a rollback. It leaves out what the leader adds later. */
export function rollbackKeyOf({ since, to }: Pick<StoredRollback, "since" | "to">): string {
  return `${since} ${to}`;
}

/** Identifies a stack's rollback, or that it has none. */
export function markRollback(stack: string, rollback: StoredRollback | undefined): string {
  return `${stack} ${rollbackKeyOf(rollback ?? { since: "", to: "" })}`;
}

/** Parses the stored rollback. `undefined` if there is none, or if the text was edited and is invalid. */
export function parseRollback(text = ""): StoredRollback | undefined {
  return text === "" ? undefined : storedRollbackSchema.safeParse(parseJson(text)).data;
}

/** Whether a stack, or a descendant on its behalf, is still in the rollback that began at `since`. */
export function keepsRollback(
  state: {
    readonly rollback?: StoredRollback | undefined;
    readonly keptRollbacks?: readonly string[] | undefined;
  },
  since: string,
): boolean {
  return state.rollback?.since === since || state.keptRollbacks?.includes(since) === true;
}
