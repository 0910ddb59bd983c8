import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

/** The most object keys in one list of a hold. */
export const HELD_KEYS_MAX = 1_000;

const keys = z.array(z.string());

const holdSchema = z.object({
  /** The commit up to which `released` has Git's changes. If absent, it is the first tip that the agent sees. */
  commit: z.string().exactOptional(),
  /** The id of the inputs that go with it, or empty if it has none. If absent, they are those of that tip. */
  inputs: z.string().exactOptional(),
  /** Set once the upgraded agent has rendered the tip. */
  isReviewed: z.literal(true).exactOptional(),
  /** The previous agent did not run the commit at which the hold began. */
  isAhead: z.literal(true).exactOptional(),
  /** The stack is a child, and was already no longer declared at the first review. */
  isRemoved: z.literal(true).exactOptional(),
  /** Once a plan has shown them: the objects that may differ, and the hooks. Until then, all objects may. */
  only: keys.exactOptional(),
  /** The objects that Git has changed, or that the previous agent was about to apply or prune. */
  released: keys,
  /** See `findRefused`. Those that the upgraded agent refuses too are released. */
  refused: keys,
  /** The finished Jobs and idle hooks. If one of them is missing, that is not drift. */
  done: keys,
  /** The objects without a digest that run another manifest than the new render of their commit. */
  differing: keys,
  /** The `content` of the stored revision that has those manifests. */
  stored: z.string().exactOptional(),
  /** The children that were starting, rolling out or being removed. `all` once each has a hold of its own. */
  busyChildren: z.union([keys, z.literal("all")]).exactOptional(),
  /** How many `syncs` of the stack and its ancestors came while it was suspended or rolled back. */
  missedSyncs: z.int().exactOptional(),
  /** When the stack was last installed again from scratch. */
  reinstalledAtMs: z.number().exactOptional(),
});

/** Which objects stay as the previous version of the agent left them. */
export type StoredUpgradeHold = ReadonlyOutput<typeof holdSchema>;

/** A hold of every object, from the first tip that the agent sees. */
export const FULL_HOLD: StoredUpgradeHold = { released: [], refused: [], differing: [], done: [] };

const upgradeSchema = z.object({
  /** The commit at which the hold began. */
  from: z.string().exactOptional(),
  /** How often someone has run `sync` since. Each time releases the stack and its descendants. */
  syncs: z.int().exactOptional(),
  hold: holdSchema.exactOptional(),
});

export type StoredUpgrade = ReadonlyOutput<typeof upgradeSchema>;

/** It is empty for a stack that has seen no upgrade, or whose record is damaged. */
export function parseUpgrade(text = ""): StoredUpgrade {
  return (text !== "" && upgradeSchema.safeParse(parseJson(text)).data) || {};
}

/** Returns the test for whether the hold covers an object. */
export function coverageOf({ only, released }: StoredUpgradeHold): (key: string) => boolean {
  const [candidates, free] = [only && new Set(only), new Set(released)];
  return (key) => candidates?.has(key) !== false && !free.has(key);
}
