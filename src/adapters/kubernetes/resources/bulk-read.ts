import pLimit from "p-limit";
import { ClusterError } from "../../../core/base/errors.ts";
import { groupBy } from "../../../core/base/group-by.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../../core/object/object-id.ts";
import type { Sighting } from "../../../core/object/sighting.ts";

export interface ManyReader {
  readonly concurrency: number;
  readonly read: (ref: ObjectRef) => Promise<Sighting>;
  /** The names of all objects of that kind in that namespace. */
  readonly listNames: (like: ObjectRef) => Promise<ReadonlySet<string>>;
}

/**
 * With this many reads of one kind and namespace, a list of names first saves the reads of missing
 * objects.
 */
const READS_WORTH_A_LIST = 20;

/** Reads the objects with bounded concurrency. An API error makes only that object `unreadable`. */
export async function readMany(
  refs: readonly ObjectRef[],
  reader: ManyReader,
): Promise<ReadonlyMap<ObjectKey, Sighting>> {
  const limit = pLimit(reader.concurrency);
  const alike = groupBy(refs, ({ apiVersion, id }) => `${apiVersion} ${id.kind} ${id.namespace}`);
  const groups = await Promise.all(
    [...alike.values()].map(async (group) => {
      const names = await findNames(group, reader);
      return Promise.all(
        group.map(async (ref) => {
          const isGone = names !== undefined && !names.has(ref.id.name);
          const sighting: Sighting = isGone
            ? { kind: "absent" }
            : await limit(async () => readOrSay(ref, reader));
          return [objectKey(ref.id), sighting] as const;
        }),
      );
    }),
  );
  return new Map(groups.flat());
}

/** `undefined` if the group is small or the list fails. Single reads then decide. */
async function findNames(
  group: readonly ObjectRef[],
  reader: ManyReader,
): Promise<ReadonlySet<string> | undefined> {
  const [like] = group;
  if (like === undefined || group.length < READS_WORTH_A_LIST) return undefined;
  try {
    return await reader.listNames(like);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return undefined;
  }
}

async function readOrSay(ref: ObjectRef, reader: ManyReader): Promise<Sighting> {
  try {
    return await reader.read(ref);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { kind: "unreadable", reason: error.message };
  }
}
