import { readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { atomicFs } from "../store/atomic-fs.ts";

const FILE = "lockstep.json";
/** The most tips that a fetch offers to the server. */
const TIPS_MAX = 64;

const commitId = z.string().regex(/^[0-9a-f]{40}$/);
const SCHEMA = z.object({
  /** Each ref with the commit that was last fetched for it, newest first. */
  tips: z.array(z.tuple([z.string(), commitId])),
  /** The commits whose parents were not fetched. */
  shallow: z.array(commitId),
  /** The number of fetches of commits. */
  fetchCount: z.number(),
  /** Whether a fetch has left out files. */
  isPartial: z.boolean(),
});

/** What a clone tells the server, so that it gets only what it lacks. */
export type CloneState = Readonly<z.infer<typeof SCHEMA>>;

/** A missing or damaged file only makes the next fetch larger. */
export function readCloneState(gitdir: string): CloneState {
  try {
    return SCHEMA.parse(JSON.parse(readFileSync(join(gitdir, FILE), "utf8")));
  } catch {
    return { tips: [], shallow: [], fetchCount: 0, isPartial: false };
  }
}

/** Records a fetch of commits. It does not wait between the read and the write, so no update is lost. */
export async function recordFetch(
  gitdir: string,
  fetch: {
    readonly tips: CloneState["tips"];
    readonly shallow: readonly string[];
    readonly unshallow: readonly string[];
    readonly isFiltered: boolean;
  },
): Promise<void> {
  const before = readCloneState(gitdir);
  const otherTips = before.tips.filter(([ref]) => !fetch.tips.some(([each]) => each === ref));
  const shallow = new Set([...before.shallow, ...fetch.shallow]);
  for (const commit of fetch.unshallow) shallow.delete(commit);
  const state: CloneState = {
    tips: [...fetch.tips, ...otherTips].slice(0, TIPS_MAX),
    shallow: [...shallow],
    fetchCount: before.fetchCount + 1,
    isPartial: before.isPartial || fetch.isFiltered,
  };
  await atomicFs.promises.writeFile(join(gitdir, FILE), JSON.stringify(state));
}
