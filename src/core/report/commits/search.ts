import type { LoggedChange } from "../../changes/log.ts";
import { compareText } from "../../model/base/text.ts";
import type { CommitSummary } from "../../state/status/stack-change.ts";
import { type Histories, type TracedStack, traceCommit } from "./trace.ts";

/** How many matching commits are traced, newest first. */
const TRACED_MAX = 50;

export interface FoundCommit {
  readonly commit: string;
  /** Absent if it may be another team's. */
  readonly subject: string | undefined;
  /** RFC 3339, or empty. */
  readonly at: string;
  readonly stacks: readonly Pick<TracedStack, "name" | "promotion" | "state">[];
}

/** The commits that match every word: by the start of the id, the subject, the author, or an image that they set. */
export function findCommits(
  histories: Histories,
  words: readonly string[],
): readonly FoundCommit[] {
  const newest = [...listMatches(histories, words)]
    .toSorted(([, a], [, b]) => compareText(b, a))
    .slice(0, TRACED_MAX);
  return newest.flatMap(([commit, at]) => {
    const trace = traceCommit(histories, commit);
    if (trace.kind !== "found") return [];
    const stacks = trace.stacks.map(({ name, promotion, state }) => ({ name, promotion, state }));
    return { commit, subject: trace.details?.subject, at, stacks };
  });
}

/** The time of each match, by commit. */
function listMatches(
  { showsAllCommits, stacks }: Histories,
  words: readonly string[],
): ReadonlyMap<string, string> {
  function isMatch({ author, commit, subject }: CommitSummary, images = ""): boolean {
    const text = `${subject} ${author}`.toLowerCase();
    // The log has an image without its registry and path. A short word would match most ids and tags.
    return words.every(
      (word) =>
        text.includes(word) ||
        (word.length >= 4 && commit.startsWith(word)) ||
        (word.length >= 3 && images.includes(word.replace(/.*\/(?=.)/, ""))),
    );
  }
  const matches = new Map<string, string>();
  for (const { log, recent } of stacks) {
    for (const change of log.changes.filter((it) => !it.isInput && it.only !== "children")) {
      for (const each of [change, ...(change.others ?? [])]) {
        const at = recent?.get(each.commit)?.at ?? change.seenAt;
        if (isMatch(each, describeImages(change))) matches.set(each.commit, at);
      }
    }
  }
  for (const recent of new Set(stacks.map((each) => each.recent))) {
    for (const each of recent?.values() ?? []) {
      // A match of a subject that the visitor may not read would reveal its words.
      const readable = showsAllCommits ? each : { ...each, subject: "", author: "" };
      if (isMatch(readable)) matches.set(each.commit, each.at);
    }
  }
  return matches;
}

function describeImages({ objects = [] }: LoggedChange): string {
  return objects
    .flatMap(({ images = [] }) => images)
    .join(" ")
    .toLowerCase();
}
