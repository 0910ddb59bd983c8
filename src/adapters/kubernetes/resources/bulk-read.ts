import pLimit from "p-limit";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../../core/model/object/object-id.ts";
import type { Observation } from "../../../core/model/object/observation.ts";

export interface BulkReader {
  readonly concurrency: number;
  readonly read: (ref: ObjectRef) => Promise<Observation>;
  /** Lists the names of all objects with the kind and namespace of `sample`. */
  readonly listNames: (sample: ObjectRef) => Promise<ReadonlySet<string>>;
}

/**
 * From this many reads of one kind and namespace, the names are listed first, which saves the reads
 * of missing objects.
 */
const LIST_THRESHOLD = 20;

/** Reads the objects with bounded concurrency. An API error makes only that object `unreadable`. */
export async function readMany(
  refs: readonly ObjectRef[],
  reader: BulkReader,
): Promise<ReadonlyMap<ObjectKey, Observation>> {
  const limit = pLimit(reader.concurrency);
  const byKindAndNamespace = groupBy(
    refs,
    ({ apiVersion, id }) => `${apiVersion} ${id.kind} ${id.namespace}`,
  );
  const groups = await Promise.all(
    [...byKindAndNamespace.values()].map(async (group) => {
      const names = await findNames(group, reader);
      return Promise.all(
        group.map(async (ref) => {
          const isAbsent = names !== undefined && !names.has(ref.id.name);
          const observation: Observation = isAbsent
            ? { kind: "absent" }
            : await limit(async () => readOrUnreadable(ref, reader));
          return [objectKey(ref.id), observation] as const;
        }),
      );
    }),
  );
  return new Map(groups.flat());
}

/**
 * The names of the existing objects. `undefined` if the group is small or the list fails; each
 * object is then read by itself.
 */
async function findNames(
  group: readonly ObjectRef[],
  reader: BulkReader,
): Promise<ReadonlySet<string> | undefined> {
  const [sample] = group;
  if (sample === undefined || group.length < LIST_THRESHOLD) return undefined;
  try {
    return await reader.listNames(sample);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return undefined;
  }
}

async function readOrUnreadable(ref: ObjectRef, reader: BulkReader): Promise<Observation> {
  try {
    return await reader.read(ref);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { kind: "unreadable", reason: error.message };
  }
}
