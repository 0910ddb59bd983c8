import { z } from "zod";
import { MODES } from "../../model/base/mode.ts";
import { type ReadonlyOutput, redactedValueSchema } from "../../model/values/schema-types.ts";

/**
 * How Lockstep regards an owner of a field.
 * - `own`: Lockstep's entry, or one that it will take over.
 * - `allowed`: a rule allows the manager.
 * - `left`: the field is ignored unless Git sets it.
 * - `legacy`: the entry predates Lockstep, and the next write takes it over.
 * - `released`: Lockstep does not manage the path.
 * - `foreign`: nothing allows the manager.
 */
const ownerCategory = z.enum(["own", "allowed", "left", "legacy", "released", "foreign"]);

const owner = z.object({
  manager: z.string(),
  operation: z.string(),
  /** `scale`, or empty for the object itself. */
  subresource: z.string(),
  apiVersion: z.string(),
  /** RFC 3339: this manager's last change to any field of the object. Empty if not recorded. */
  at: z.string(),
  /** False if the server merged several old managers into this entry. */
  named: z.boolean(),
  /** How Lockstep regards this owner. */
  standing: ownerCategory,
  /** Why the manager may own the field, or what Lockstep will do about it. */
  why: z.string(),
});
export type OwnerBlame = ReadonlyOutput<typeof owner>;

const subresource = owner
  .omit({ named: true, standing: true, why: true })
  .extend({ fields: z.int() });
export type SubresourceBlame = ReadonlyOutput<typeof subresource>;

const field = z.object({
  /** A pointer, as in `DriftStatus`. */
  path: z.string(),
  /** The path in readable form. */
  where: z.string(),
  /** `null` if there is no value, as for an empty map. */
  value: redactedValueSchema,
  setByGit: z.boolean(),
  /** The value in Git, if it is written differently. The server may treat the two as equal. */
  desired: redactedValueSchema.exactOptional(),
  /** Lockstep's entry first, then newest first. Never empty. */
  owners: z.array(owner),
});
export type FieldBlame = ReadonlyOutput<typeof field>;

const fieldValue = field.pick({ path: true, where: true, value: true });

const unowned = fieldValue.extend({
  desired: redactedValueSchema,
  /** The rule or controller that makes the path unmanaged. */
  why: z.string(),
});
export type UnownedBlame = ReadonlyOutput<typeof unowned>;

/**
 * What `lockstep blame` prints: the owners of each field of a live object, according to
 * `managedFields`.
 */
export const blameSchema = z.object({
  id: z.string(),
  stack: z.string(),
  inGit: z.boolean(),
  mode: z.enum(MODES),
  /** The commit that Lockstep last applied to the object; empty if it never did. */
  appliedRevision: z.string(),
  /**
   * The commit that the fields are compared with: `appliedRevision`, or the newest if that is
   * unknown. Absent if the object is not in Git.
   */
  judgedBy: z.string().exactOptional(),
  /**
   * Every field that has an owner, in the object's order. Defaults have no owner and are left out.
   */
  fields: z.array(field),
  /** Unmanaged paths that Git sets and no manager owns. Absent if there are none. */
  unowned: z.array(unowned).exactOptional(),
  /** Entries for `status` and other subresources that Git never sets. */
  subresources: z.array(subresource),
  /** True if the object has no `managedFields`: they were reset, or a proxy strips them. */
  isStripped: z.boolean(),
});
export type Blame = ReadonlyOutput<typeof blameSchema>;
