import { z } from "zod";
import { MODES } from "../base/mode.ts";
import { type Published, redacted } from "./published-schemas.ts";

/**
 * `own`: ours, or to become so. `allowed`: by a rule. `left`: never touched where Git does not set it. `legacy`: from before us,
 * taken over with the next write. `released`: the path is given up, whoever holds it. `foreign`: nothing allows it.
 */
const standing = z.enum(["own", "allowed", "left", "legacy", "released", "foreign"]);

const owner = z.object({
  manager: z.string(),
  operation: z.string(),
  /** Empty: the object itself; else `scale`. */
  subresource: z.string(),
  apiVersion: z.string(),
  /** RFC 3339: when this manager last changed anything of the object. It has owned the field since then, or for longer. Empty: not recorded. */
  at: z.string(),
  /** Whether the entry's name is that of one manager: the server merges the oldest ones. */
  named: z.boolean(),
  standing,
  /** The right, or what becomes of it, in words. */
  why: z.string(),
});
export type OwnerBlame = Published<typeof owner>;

const subresource = owner
  .omit({ named: true, standing: true, why: true })
  .extend({ fields: z.int() });
export type SubresourceBlame = Published<typeof subresource>;

const field = z.object({
  /** A pointer as of a drift. */
  path: z.string(),
  /** The same as people read it. */
  where: z.string(),
  /** `null`: there is no such value, as of an empty map. */
  value: redacted,
  setByGit: z.boolean(),
  /** What Git says where that differs in text: the server may mean the same by both. */
  desired: redacted.exactOptional(),
  /** Ours first, then the newest; never empty. */
  owners: z.array(owner),
});
export type FieldBlame = Published<typeof field>;

const place = field.pick({ path: true, where: true, value: true });

const unowned = place.extend({
  desired: redacted,
  /** What gave it up, in words. */
  why: z.string(),
});
export type UnownedBlame = Published<typeof unowned>;

/** Who owns which field of one live object, as its `managedFields` say it, and by which right: what `lockstep blame` prints. */
export const blameSchema = z.object({
  id: z.string(),
  stack: z.string(),
  inGit: z.boolean(),
  mode: z.enum(MODES),
  /** The commit at which its intent was last applied; empty when never, or by nobody who is ours. */
  appliedRevision: z.string(),
  /** The commit whose manifest the fields are judged by: `appliedRevision`, or Git's newest where that is unknown. Left out: Git does not have it. */
  judgedBy: z.string().exactOptional(),
  /** Every field that somebody owns, in the order of the object's parts; defaults that nobody owns are not in it. */
  fields: z.array(field),
  /** What Git sets, is given up, and nobody owns: how it comes to be so is recorded nowhere. Left out: there is none. */
  unowned: z.array(unowned).exactOptional(),
  /** What is written through `status` and the like, which is never Git's. */
  subresources: z.array(subresource),
  /** The object shows no ownership: the list was reset, or something on the way leaves it out. */
  isStripped: z.boolean(),
});
export type Blame = Published<typeof blameSchema>;
