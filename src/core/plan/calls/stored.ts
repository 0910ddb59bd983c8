import { z } from "zod";
import { takeFitting } from "../../model/base/encoding.ts";
import { compareText } from "../../model/base/text.ts";
import { parseStrictJson } from "../../model/object/json.ts";
import { type PodChange, podChangeSchema } from "../../state/status/pod-change.ts";

/** The size limit, for about 600 workloads. After a restart of the agent, no caller waits for the others. */
const TEXT_BYTES_MAX = 200_000;

const storedSchema = z.array(podChangeSchema.extend({ id: z.string() }));

/** Serializes the changes by object key. The text is deterministic. */
export function renderPodChanges(changes: ReadonlyMap<string, PodChange>): string {
  const stored = [...changes]
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([id, { first, last, direction, images, isApplied, isStuck }]) => {
      return { id, first, last, direction, images, isApplied, isStuck };
    });
  return JSON.stringify(takeFitting(stored, TEXT_BYTES_MAX));
}

export function readPodChanges(text: string): ReadonlyMap<string, PodChange> {
  const stored = storedSchema.safeParse(parseStrictJson(text)?.value).data ?? [];
  return new Map(stored.map(({ id, ...change }) => [id, change]));
}
