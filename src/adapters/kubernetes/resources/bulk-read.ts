import pLimit from "p-limit";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../../core/model/object/object-id.ts";
import { type Observation, unreadable } from "../../../core/model/object/observation.ts";

export interface BulkReader {
  readonly concurrency: number;
  readonly read: (ref: ObjectRef) => Promise<Observation>;
  /** Lists the names of all objects with the kind and namespace of `sample`. */
  readonly listNames: (sample: ObjectRef) => Promise<ReadonlySet<string>>;
}

/**
 * With at least this many objects to read in one kind and namespace, their names are listed first.
 * Objects that are not in the list need no GET.
 */
const LIST_THRESHOLD = 20;

/**
 * Replaces `LIST_THRESHOLD` for a namespace that does not exist, where the list is almost always
 * empty.
 */
const NEW_NAMESPACE_LIST_THRESHOLD = 2;

/** Reads the objects with bounded concurrency. An API error makes only that object `unreadable`. */
export async function readMany(
  refs: readonly ObjectRef[],
  reader: BulkReader,
): Promise<ReadonlyMap<ObjectKey, Observation>> {
  const limit = pLimit(reader.concurrency);
  const namespaceReads = new Map<string, Promise<Observation>>();
  async function read(ref: ObjectRef, names: Promise<ExistingNames>): Promise<Observation> {
    if ((await names)?.has(ref.id.name) === false) return { kind: "absent" };
    return limit(async () => reader.read(ref).catch(unreadable));
  }
  async function listNamesIfCheaper(group: readonly ObjectRef[]): Promise<ExistingNames> {
    const [sample] = group;
    if (sample === undefined || group.length < NEW_NAMESPACE_LIST_THRESHOLD) return undefined;
    // A missing namespace is not assumed to be empty: objects outlive a namespace whose finalizer
    // was removed by hand.
    const isListCheaper =
      group.length >= LIST_THRESHOLD ||
      (await namespaceReads.get(sample.id.namespace))?.kind === "absent";
    if (!isListCheaper) return undefined;
    return limit(async () => reader.listNames(sample)).catch(tolerate(ClusterError));
  }
  const groups = Map.groupBy(
    refs,
    ({ apiVersion, id }) => `${apiVersion} ${id.kind} ${id.namespace}`,
  );
  // Namespaces have no namespace of their own, so their group's key ends in a space.
  const namespaceRefs = groups.get("v1 Namespace ") ?? [];
  // Namespaces are read first, because the other groups look up their namespace in
  // `namespaceReads`.
  const reads = [
    namespaceRefs,
    ...[...groups.values()].filter((each) => each !== namespaceRefs),
  ].flatMap((group) => {
    const names = listNamesIfCheaper(group);
    return group.map(async (ref) => {
      const observation = read(ref, names);
      if (group === namespaceRefs) namespaceReads.set(ref.id.name, observation);
      return [objectKey(ref.id), await observation] as const;
    });
  });
  return new Map(await Promise.all(reads));
}

/** `undefined` if the names are unknown, so that each object needs a GET. */
type ExistingNames = ReadonlySet<string> | undefined;
