import { compareText } from "../../model/base/text.ts";
import type { RolloutRecord } from "../documents/rollout-record.ts";
import type { FollowingStack } from "./stack.ts";
import { type StackCommits, type TracedStack, traceCommit } from "./trace.ts";

/** How many matching commits are traced, newest first. Each costs a comparison of two trees. */
const TRACED_MAX = 50;
const ARRIVALS_MAX = 10;

export interface FoundCommit {
  readonly commit: string;
  readonly subject: string;
  /** RFC 3339, or empty. */
  readonly at: string;
  readonly stacks: readonly Pick<TracedStack, "name" | "promotion" | "state">[];
}

/**
 * The commits that match every word: by the start of the id, the subject,
 * or an image that their rollout set.
 */
export async function findCommits(
  histories: readonly StackCommits[],
  words: readonly string[],
): Promise<readonly FoundCommit[]> {
  const newest = [...listMatches(histories, words)]
    .toSorted(([, a], [, b]) => compareText(b.at, a.at))
    .slice(0, TRACED_MAX);
  const found: FoundCommit[] = [];
  for (const [commit, { at, stack }] of newest) {
    const trace = await traceCommit(histories, commit);
    if (trace.kind !== "found") continue;
    const { details } = trace;
    // A match of a subject that the visitor may not read would reveal its words.
    if (details === undefined && !words.every((word) => commit.startsWith(word))) continue;
    if (stack !== undefined && trace.stacks.every(({ name }) => name !== stack)) continue;
    const stacks = trace.stacks.map(({ name, promotion, state }) => ({ name, promotion, state }));
    found.push({ commit, subject: details?.subject ?? "changes none of your stacks", at, stacks });
  }
  return found;
}

/** With `stack`, a commit only counts if it changes that stack. */
type Matches = Map<string, { readonly at: string; readonly stack?: string }>;

function listMatches(histories: readonly StackCommits[], words: readonly string[]): Matches {
  const matches: Matches = new Map();
  function isMatch(commit: string, text: string): boolean {
    const lowerText = text.toLowerCase();
    return words.every(
      (word) => (word.length >= 4 && commit.startsWith(word)) || lowerText.includes(word),
    );
  }
  for (const { recent, records, stack } of histories) {
    for (const [index, record] of records.entries()) {
      const { commit, start: at, subject, trigger } = record;
      if (trigger === "rollback") continue;
      if (isMatch(commit, subject)) matches.set(commit, { at });
      else if (isMatch(commit, listImages(record, stack).join(" "))) {
        const arrivals = listArrivals(recent, commit, records[index + 1]?.commit);
        for (const each of arrivals.filter((id) => !matches.has(id))) {
          matches.set(each, { at, stack: stack.status.name });
        }
      }
    }
  }
  for (const recent of new Set(histories.map((each) => each.recent))) {
    for (const { at, id, subject } of recent?.commits.values() ?? []) {
      if (isMatch(id, subject)) matches.set(id, { at });
    }
  }
  return matches;
}

/** The tip of a rollout, and the nearest commits that were fetched together with it. */
function listArrivals(
  recent: StackCommits["recent"],
  tip: string,
  previous: string | undefined,
): readonly string[] {
  const commits = [tip];
  for (const each of commits) {
    const [parent] = recent?.commits.get(each)?.parents ?? [];
    const isNew = parent !== undefined && previous !== undefined && parent !== previous;
    if (isNew && commits.length < ARRIVALS_MAX) commits.push(parent);
  }
  return commits;
}

/** A record has only versions, so the names are those of the object's present images. */
function listImages({ versions }: RolloutRecord, { images }: FollowingStack): readonly string[] {
  return versions.flatMap(({ after, id }) => {
    const names = (images?.().get(id) ?? []).map((each) =>
      each.replace(/(?::[^:/@]*)?(?:@.*)?$/, ""),
    );
    return after === null
      ? []
      : [after, ...names.flatMap((name) => [`${name}:${after}`, `${name}:v${after}`])];
  });
}
