import { z } from "zod";
import { takeFitting } from "../model/base/encoding.ts";
import { parseJson } from "../model/object/json.ts";
import type { ReadonlyOutput } from "../model/values/schema-types.ts";
import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import { commitSummarySchema, EARLIER_COMMITS_MAX } from "../state/status/stack-change.ts";

/** In place of a content id that was not recorded. It equals no other. */
export const UNRECORDED_ID = "unknown";

/** How many objects a change lists. */
export const OBJECTS_MAX = 50;
const CHANGES_MAX = 50;
/** Texts name the newest, and as many earlier ones as a rollout lists. */
const FOR_CHILDREN_MAX = EARLIER_COMMITS_MAX + 1;
const BYTES_MAX = 64_000;

const changedObjectSchema = z.object({
  id: z.string(),
  /** Short digests, which reveal no secret. One is absent if the object was created or removed. */
  before: z.string().exactOptional(),
  after: z.string().exactOptional(),
  /** Its pod template or an image changed. */
  pods: z.literal(true).exactOptional(),
  /** The images that are new in it, as `name:tag`. */
  images: z.array(z.string()).exactOptional(),
  /** Set if its declared version changed. */
  version: z
    .object({ before: z.string().nullable(), after: z.string().nullable() })
    .exactOptional(),
});
export type ChangedObject = ReadonlyOutput<typeof changedObjectSchema>;

const declaredSchema = z.enum(["added", "changed", "removed"]);
type Declared = z.infer<typeof declaredSchema>;

const causeSchema = commitSummarySchema.extend({
  /** A setting, variable or chart version changed. `commit` is only where the stack was then. */
  isInput: z.literal(true).exactOptional(),
  /** Earlier commits that may have made any part of the change, newest first. Bounded. */
  others: z.array(commitSummarySchema).exactOptional(),
  /** Set for a range: the commits after this one, up to `commit`, were not examined one by one. */
  after: z.string().exactOptional(),
});
export type Cause = ReadonlyOutput<typeof causeSchema>;

const changeSchema = causeSchema.extend({
  /** The stack's content id afterwards. Empty if the commit is invalid. */
  content: z.string(),
  /** Why it is invalid. */
  error: z.string().exactOptional(),
  /** Workloads and new versions come first. Bounded. Absent if they are not known. */
  objects: z.array(changedObjectSchema).exactOptional(),
  /** How many `objects` are left out. */
  more: z.int().exactOptional(),
  /** With `more`: all the children whose declaration it changed. Absent if even those are too many. */
  declared: z.record(z.string(), declaredSchema).exactOptional(),
  /** Set if it changed only the files of the children in `objects`, or only settings that roll nothing out. */
  only: z.enum(["children", "settings"]).exactOptional(),
  /** The fetched tip that brought it. For a child, that is a commit of its parent. */
  arrival: z.string(),
  /** RFC 3339. */
  seenAt: z.string(),
  /** The last tip that the stack had before its next change. */
  through: z.string().exactOptional(),
});
export type LoggedChange = ReadonlyOutput<typeof changeSchema>;

const changeLogSchema = z.object({
  /** The newest commit that was examined. */
  through: z.string(),
  /** The newest valid render, with which the next one is compared. The digests are absent if unknown. */
  valid: z
    .object({
      commit: z.string(),
      inputs: z.string().optional(),
      content: z.string().optional(),
      settings: z.string().optional(),
      gates: z.string().optional(),
    })
    .exactOptional(),
  /** Newest first. */
  changes: z.array(changeSchema),
});
export type ChangeLog = ReadonlyOutput<typeof changeLogSchema>;

/** `undefined` if the text is empty or damaged. */
export function parseChangeLog(text = ""): ChangeLog | undefined {
  return changeLogSchema.safeParse(parseJson(text)).data;
}

/** Drops the oldest changes beyond the log's limits. */
export function limitChanges(changes: readonly LoggedChange[]): readonly LoggedChange[] {
  const dropped = new Set(changes.filter((it) => it.only === "children").slice(FOR_CHILDREN_MAX));
  const kept = changes.filter((each) => !dropped.has(each)).slice(0, CHANGES_MAX);
  return takeFitting(kept, BYTES_MAX, (each) => JSON.stringify(each));
}

/** Whether the stack was invalid after the change. */
export function isRejected({ content }: LoggedChange): boolean {
  return content === "";
}

/** Whether the commit has made this change, or may have. */
export function isMadeBy({ commit, isInput, others = [] }: LoggedChange, id: string): boolean {
  return isInput !== true && (commit === id || others.some((each) => each.commit === id));
}

/** Whether the change concerns the object, or may do so. */
export function mayChange({ declared, more, objects }: LoggedChange, id: string): boolean {
  if (declared && id.startsWith(STACK_PREFIX)) return Object.hasOwn(declared, id);
  return objects === undefined || more !== undefined || objects.some((each) => each.id === id);
}

export function toDeclared({ after, before }: ChangedObject): Declared {
  if (before === undefined) return "added";
  return after === undefined ? "removed" : "changed";
}

/** What a parent's change did to the declaration of a child, if that is known. */
export function findDeclared(change: LoggedChange, child: string): Declared | undefined {
  if (change.only !== undefined) return undefined;
  const object = change.objects?.find(({ id }) => id === STACK_PREFIX + child);
  return object ? toDeclared(object) : change.declared?.[STACK_PREFIX + child];
}

/** The changes up to a commit that the stack has had as its tip. Empty if the log does not go back that far. */
export function listChangesUpTo(
  { changes, through }: ChangeLog,
  at: string,
): readonly LoggedChange[] {
  if (at === through) return changes;
  const index = changes.findIndex((each) => [each.commit, each.arrival, each.through].includes(at));
  return index < 0 ? [] : changes.slice(index);
}
