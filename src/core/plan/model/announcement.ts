import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

const announcementSchema = z.object({
  /** The key of the object that is about to be written. */
  id: z.string(),
  /** Absent if the new version is invalid or secret. It then conflicts with any version. */
  version: z.string().exactOptional(),
  /** Whether the write may lower the object's version. */
  lowers: z.boolean(),
  /** The object's `lockstep` targets outside its stack, if the write may raise its version. */
  targets: z.array(z.object({ id: z.string(), compare: z.enum(["full", "minor"]) })),
});

/** Tells other stacks of a write that changes a version. It is one line of the state key `announced`. */
export type Announcement = ReadonlyOutput<typeof announcementSchema>;

/** A write that would cause version skew if it crossed a write of another stack. */
export interface VersionChange {
  readonly announcement: Announcement;
  /** The stacks at the other ends of the object's known edges. */
  readonly stacks: readonly string[];
  /** Any stack may be about to create a dependent. */
  readonly concernsAllStacks: boolean;
}

/** What a pass has read of the announcements of other stacks. */
export interface OtherAnnouncements {
  readonly entries: readonly Announcement[];
  /** By stack: why its state could not be read. */
  readonly unreadable: ReadonlyMap<string, string>;
  /** When to read them again. No watch reports that an announcement has ended. */
  readonly recheckAtMs: number;
}

/** @param atMs Tells a repeated announcement from the earlier one. No reader compares it with a clock. */
export function formatAnnouncement(announcement: Announcement, atMs: number): string {
  return JSON.stringify({ ...announcement, atMs });
}

/** `undefined` for a damaged line. */
export function parseAnnouncement(line: string): Announcement | undefined {
  return announcementSchema.safeParse(parseJson(line)).data;
}
