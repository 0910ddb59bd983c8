import { z } from "zod";
import { takeFitting } from "../../model/base/encoding.ts";
import { compareText } from "../../model/base/text.ts";
import { parseStrictJson } from "../../model/object/json.ts";
import type { SourceReads } from "./reads.ts";

/** The size limit. After a restart of the agent, a workload that did not fit has only its marks. */
const TEXT_BYTES_MAX = 100_000;

/** By the key of the workload, and then by the slot of the Secret or ConfigMap. */
type ReadsByWorkload = ReadonlyMap<string, ReadonlyMap<string, SourceReads>>;

const readsSchema = z.object({
  version: z.string(),
  writtenMs: z.number(),
  keyCount: z.number(),
  metadata: z.string(),
  content: z.string(),
  sinceMs: z.number(),
  template: z.string(),
  isLabelled: z.boolean(),
  /** The ids of the readers, by what they read. `null` stands for `content`. */
  readers: z.array(z.tuple([z.string().nullable(), z.array(z.string())])),
});

const storedSchema = z.array(z.tuple([z.string(), z.array(z.tuple([z.string(), readsSchema]))]));

/** Serializes what the pods have read, for the state ConfigMap. `undefined` if there is nothing. */
export function renderReads(workloads: ReadsByWorkload): string | undefined {
  const stored = [...workloads]
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([id, bySlot]) => [id, [...bySlot].map(([slot, reads]) => [slot, toStored(reads)])]);
  return stored.length === 0 ? undefined : JSON.stringify(takeFitting(stored, TEXT_BYTES_MAX));
}

function toStored(reads: SourceReads): z.output<typeof readsSchema> {
  const groups = Map.groupBy([...reads.readers], ([, read]) =>
    read === reads.content ? null : read,
  );
  // The schema drops `metadataValues` and puts the fields in a fixed order, so that equal records cause no write.
  return readsSchema.parse({
    ...reads,
    readers: [...groups].map(([read, readers]) => [read, readers.map(([id]) => id)]),
  });
}

/** Users can edit the ConfigMap, so invalid text counts as no record. */
export function restoreReads(text: string): ReadsByWorkload {
  const stored = storedSchema.safeParse(parseStrictJson(text)?.value).data ?? [];
  return new Map(
    stored.map(([id, bySlot]) => [
      id,
      new Map(bySlot.map(([slot, each]) => [slot, restore(each)])),
    ]),
  );
}

function restore(stored: z.output<typeof readsSchema>): SourceReads {
  const readers = stored.readers.flatMap(([read, ids]) =>
    ids.map((id) => [id, read ?? stored.content] as const),
  );
  return { ...stored, readers: new Map(readers) };
}
