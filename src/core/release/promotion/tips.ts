import type { StoredTip } from "../../state/status/promotion-log.ts";

/** A tip that was fetched. */
export interface FetchedTip extends Omit<StoredTip, "contents"> {
  /** By stack: the key of the content on which it was healthy. Set with `healthyAt`. */
  readonly contents?: ReadonlyMap<string, string>;
}

const TIPS_MAX = 64;

/** Stores only the contents that each tip changes. Both lists are newest first. */
export function toStoredTips(tips: readonly FetchedTip[]): StoredTip[] {
  let previous: ReadonlyMap<string, string> = new Map();
  const oldestFirst = tips.toReversed().map(({ contents, ...rest }): StoredTip => {
    if (contents === undefined) return rest;
    const changes = [...new Set([...previous.keys(), ...contents.keys()])]
      .filter((name) => previous.get(name) !== contents.get(name))
      .map((name): [string, string] => [name, contents.get(name) ?? ""]);
    previous = contents;
    return { ...rest, contents: changes };
  });
  return oldestFirst.toReversed();
}

export function fromStoredTips(stored: readonly StoredTip[]): readonly FetchedTip[] {
  let previous: ReadonlyMap<string, string> = new Map();
  const oldestFirst = stored.toReversed().map(({ contents, ...rest }): FetchedTip => {
    if (contents === undefined) return rest;
    const next = new Map(previous);
    for (const [name = "", key = ""] of contents) {
      if (key === "") next.delete(name);
      else next.set(name, key);
    }
    previous = next;
    return { ...rest, contents: next };
  });
  // Users can edit the stored status.
  return oldestFirst
    .filter(({ fetchedAt }) => Number.isFinite(Date.parse(fetchedAt)))
    .toReversed()
    .slice(0, TIPS_MAX);
}

/**
 * Keeps the list within its limit. Dropping the oldest would starve a long `after` in a busy
 * repository, so old tips are thinned out. The commit's id decides, so that all clusters tend to keep
 * the same ones.
 */
export function thinOut(
  tips: readonly FetchedTip[],
  keptCommits: readonly (string | undefined)[],
): readonly FetchedTip[] {
  if (tips.length <= TIPS_MAX) return tips;
  const newestNumber = tips[0]?.number ?? 0;
  const scores = tips.map((each) =>
    keptCommits.includes(each.commit) ? 0 : weightOf(each) * (newestNumber - each.number),
  );
  return tips.toSpliced(scores.indexOf(Math.max(...scores)), 1);
}

/** How soon a tip is thinned out. For a usable one, it is spread evenly from 0 to 1 by its id. */
function weightOf({ commit, contents, skipped, undone }: FetchedTip): number {
  // `fleet --wait` may still ask for it.
  if (undone) return 0.01;
  if (skipped !== undefined || contents === undefined) return 2;
  return ((Number.parseInt(commit.slice(-4), 16) || 0) + 1) / 0x10000;
}
