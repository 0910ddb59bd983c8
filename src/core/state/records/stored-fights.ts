import { z } from "zod";
import type { Fight, ObjectFights } from "../../drift/fights/fight.ts";
import { takeFitting } from "../../model/base/encoding.ts";
import { compareText } from "../../model/base/text.ts";
import { parseStrictJson } from "../../model/object/json.ts";

/** The size limit for stored fights. The most recent objects and paths are kept. */
const TEXT_BYTES_MAX = 60_000;
const OBJECTS_MAX = 200;
const PATHS_MAX = 20;
/**
 * The size limit for the paths of one object. Other clients control the length of manager names and
 * paths.
 */
const PATHS_BYTES_MAX = 12_000;

const timeSchema = z.number().min(0).max(8.64e15);
const count = z.int().min(0);

const fightSchema = z.object({
  managers: z.array(z.string().max(1_024)).max(10),
  count,
  firstMs: timeSchema,
  lastMs: timeSchema,
  recentMs: z.array(timeSchema).max(1_000),
  /** The stored name of `delayedCount`: the reverts since the revert budget ran out. */
  slowed: count.exactOptional(),
  /** The stored name of `hasExhaustedBudget`. */
  hasSpent: z.boolean(),
  /** Reverts continue even after the budget has run out. */
  isNeverStopped: z.boolean(),
  /** The stored name of `isDrifted`. */
  isTaken: z.boolean(),
});

/** For each object, the fight over the object as a whole and those over single paths. */
const storedFightsSchema = z.array(
  z.object({
    id: z.string(),
    whole: fightSchema,
    paths: z.array(z.tuple([z.string(), fightSchema])).max(PATHS_MAX),
  }),
);

type StoredObjectFights = z.output<typeof storedFightsSchema>[number];
type StoredFight = z.output<typeof fightSchema>;

/**
 * Serializes fights by object key for the state ConfigMap. The text is deterministic, and empty if
 * there are none.
 */
export function renderFights(fights: ReadonlyMap<string, ObjectFights>): string {
  const newest = [...fights]
    .flatMap(([id, each]) => toStoredObject(id, each))
    .toSorted((a, b) => b.whole.lastMs - a.whole.lastMs || compareText(a.id, b.id))
    .slice(0, OBJECTS_MAX);
  const kept = takeFitting(newest, TEXT_BYTES_MAX);
  if (kept.length === 0) return "";
  return JSON.stringify(kept.toSorted((a, b) => compareText(a.id, b.id)));
}

/** Parses stored fights. Users can edit the ConfigMap, so invalid text counts as no fights. */
export function readFights(text: string): ReadonlyMap<string, ObjectFights> {
  const parsed = storedFightsSchema.safeParse(parseStrictJson(text)?.value);
  if (!parsed.success) return new Map();
  return new Map(
    parsed.data.slice(0, OBJECTS_MAX).map(({ id, whole, paths }) => [
      id,
      {
        whole: readFight(whole),
        paths: new Map(paths.map(([path, each]) => [path, readFight(each)])),
      },
    ]),
  );
}

function toStoredObject(id: string, { whole, paths }: ObjectFights): readonly StoredObjectFights[] {
  if (whole === undefined) return [];
  const newest = [...paths]
    // Skip the items of lists with `listType: set`: their paths (`/[=value]`) contain the value,
    // which may be a credential. Their reverts still count in `whole`.
    .filter(([path]) => !path.includes("/[="))
    .toSorted(([a, left], [b, right]) => right.lastMs - left.lastMs || compareText(a, b))
    .slice(0, PATHS_MAX)
    .map(([path, each]): [string, StoredFight] => [path, toStoredFight(each)]);
  return [{ id, whole: toStoredFight(whole), paths: takeFitting(newest, PATHS_BYTES_MAX) }];
}

/**
 * The stored form of a fight. `lastActivityMs` changes in every pass, so it is omitted; `lastMs`
 * replaces it after a restart.
 */
function toStoredFight(fight: Fight): StoredFight {
  return {
    count: fight.count,
    firstMs: fight.firstMs,
    lastMs: fight.lastMs,
    hasSpent: fight.hasExhaustedBudget,
    isNeverStopped: fight.isNeverStopped,
    isTaken: fight.isDrifted,
    managers: [...fight.managers],
    recentMs: [...fight.recentMs],
    ...(fight.delayedCount === undefined ? {} : { slowed: fight.delayedCount }),
  };
}

function readFight({ slowed, hasSpent, isTaken, ...fields }: StoredFight): Fight {
  const renamed = { delayedCount: slowed, hasExhaustedBudget: hasSpent, isDrifted: isTaken };
  return { ...fields, ...renamed, lastActivityMs: fields.lastMs };
}
