import { z } from "zod";
import type { Digest } from "../../model/base/digest.ts";
import { takeFitting } from "../../model/base/encoding.ts";
import { compareText } from "../../model/base/text.ts";
import { parseStrictJson } from "../../model/object/json.ts";
import { entryOf, type ImageHistory } from "../../rollout/versions/image-history.ts";
import type { StoredState } from "../../state/objects/state-config-map.ts";
import { parseRollouts } from "../../state/records/rollout-history.ts";

/** The size limit. The objects that changed last are kept: 200 with full histories, or 900 with short ones. */
const TEXT_BYTES_MAX = 90_000;

const storedImagesSchema = z.array(
  z.object({
    id: z.string(),
    order: z.string(),
    changedAtMs: z.number(),
    unversioned: z.object({ container: z.string(), entry: z.string() }).optional(),
  }),
);

/** Serializes the histories by object key. The text is deterministic. */
export function renderImageHistories(histories: ReadonlyMap<string, ImageHistory>): string {
  const newest = [...histories]
    .map(([id, { order, changedAtMs, unversioned }]) => {
      return { id, order: order.join(" "), changedAtMs, unversioned };
    })
    .toSorted((a, b) => b.changedAtMs - a.changedAtMs || compareText(a.id, b.id));
  return JSON.stringify(takeFitting(newest, TEXT_BYTES_MAX));
}

/** Reads the stored histories. If they are missing or damaged, the stack's rollouts show the latest versions. */
export function readImageHistories(
  { images = "", rollouts }: Pick<StoredState, "images" | "rollouts">,
  digest: Digest,
): ReadonlyMap<string, ImageHistory> {
  const stored = storedImagesSchema.safeParse(parseStrictJson(images)?.value).data;
  if (stored !== undefined) {
    return new Map(
      stored.map(({ id, order, ...rest }) => [id, { ...rest, order: order.split(" ") }]),
    );
  }
  const histories = new Map<string, ImageHistory>();
  for (const { start, versions } of parseRollouts(rollouts).toReversed()) {
    for (const { id, before } of versions) {
      if (before === null) continue;
      const order = new Set([...(histories.get(id)?.order ?? []), entryOf(before, digest)]);
      histories.set(id, { order: [...order], changedAtMs: Date.parse(start) });
    }
  }
  return histories;
}
