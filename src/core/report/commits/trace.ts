import { isMadeBy, type LoggedChange, listChangesUpTo } from "../../changes/log.ts";
import { readChangeLog } from "../../changes/stored-log.ts";
import type { Memos } from "../../model/base/memoize.ts";
import { compareText } from "../../model/base/text.ts";
import { parseRollouts } from "../../state/records/rollout-history.ts";
import { STACK_PREFIX } from "../../state/status/rollout-record.ts";
import { EARLIER_COMMITS_MAX } from "../../state/status/stack-change.ts";
import type { LoggedStack } from "./position.ts";
import {
  COMMIT_STAGES,
  type CommitProgress,
  describeHold,
  findProgress,
  NO_OBJECTS,
} from "./progress.ts";
import { type CommitPromotion, findCommitPromotion } from "./promotion.ts";
import type { FollowingStack, KnownCommit, RecentCommits } from "./stack.ts";

export interface TracedStack extends CommitProgress {
  readonly name: string;
  readonly promotion: CommitPromotion | undefined;
  /** Set if the state is that of a merge, or of several commits that were examined as one. It is their newest. */
  readonly partOf: string | undefined;
}

/** Where a commit is, among the given stacks. */
export type CommitTrace =
  | { readonly kind: "unknown" }
  | { readonly kind: "ambiguous"; readonly commits: readonly string[] }
  | {
      readonly kind: "found";
      readonly commit: string;
      /** A stack that follows its repository. */
      readonly seenBy: string;
      /** Absent if it may be another team's. */
      readonly details: Pick<KnownCommit, "at" | "author" | "subject"> | undefined;
      /** Those that it changes, the most urgent first. */
      readonly stacks: readonly TracedStack[];
      /** Those whose log does not reach back to it. */
      readonly unrecorded: readonly string[];
    };

export interface StackCommits extends LoggedStack {
  readonly stack: FollowingStack;
  readonly recent: RecentCommits | undefined;
}

/** The stacks of one visitor. */
export interface Histories {
  readonly stacks: readonly StackCommits[];
  /** Whether the visitor may also read the commits that changed none of them. */
  readonly showsAllCommits: boolean;
}

function parseHistory({ changes, rollouts, status }: FollowingStack): Omit<LoggedStack, "stack"> {
  const records = parseRollouts(rollouts).filter((each) => !each.childrenOnly && !each.observed);
  return { records, log: readChangeLog(changes, records, status) ?? { through: "", changes: [] } };
}

export async function readHistories(
  stacks: readonly FollowingStack[],
  memos: Memos,
): Promise<readonly StackCommits[]> {
  return Promise.all(
    stacks.map(async (stack) => ({
      stack,
      ...memos.call(parseHistory, stack),
      recent: await stack.readRecent?.(),
    })),
  );
}

/** @param prefix A commit's id, or its start. */
export function traceCommit(histories: Histories, prefix: string): CommitTrace {
  const repositories = [...new Set(histories.stacks.map(({ recent }) => recent))];
  const named = new Map(histories.stacks.map((each) => [each, listNamedCommits(each)]));
  const known = [...repositories.map((each) => [...(each?.keys() ?? [])]), ...named.values()];
  const commits = [...new Set(known.flat().filter((each) => each.startsWith(prefix)))];
  if (commits.length > 1) return { kind: "ambiguous", commits };
  const [commit = ""] = commits;
  const including = new Map(repositories.map((each) => [each, listIncluding(each, commit)]));
  const followers = histories.stacks
    .filter((each) => each.recent?.has(commit) === true || named.get(each)?.includes(commit))
    .map((history) => {
      const place = { ...history, commit, including: including.get(history.recent) ?? new Set() };
      const own = history.log.changes.filter(({ only }) => only !== "children");
      return { ...place, change: findChange(own, place) };
    });
  const [first] = followers;
  if (first === undefined) return { kind: "unknown" };
  const stacks = followers.flatMap((each) =>
    each.change ? traceChange(each.change, each) : traceAwaited(each),
  );
  const inGit = repositories.find((each) => each?.has(commit))?.get(commit);
  const own = followers.flatMap(({ change }) => (change ? [change, ...(change.others ?? [])] : []));
  const logged = own.find((each) => each.commit === commit);
  const described = (histories.showsAllCommits ? inGit : undefined) ?? logged;
  return {
    kind: "found",
    commit,
    seenBy: first.stack.status.name,
    details: described && {
      subject: described.subject,
      author: described.author,
      at: inGit?.at ?? "",
    },
    stacks: stacks.toSorted(
      (a, b) =>
        COMMIT_STAGES.indexOf(a.state) - COMMIT_STAGES.indexOf(b.state) ||
        compareText(a.name, b.name),
    ),
    unrecorded: followers
      .filter((each) => each.change === undefined && isBeforeLog(each))
      .map(({ stack }) => stack.status.name),
  };
}

function listNamedCommits({ log, records, stack: { status } }: StackCommits): readonly string[] {
  const named = [...log.changes, ...log.changes.flatMap(({ others = [] }) => others), ...records];
  return [status.revision, status.tip, ...named.map(({ commit }) => commit)].filter(Boolean);
}

/** The commit and those that descend from it. */
function listIncluding(recent: RecentCommits | undefined, commit: string): ReadonlySet<string> {
  const children = new Map<string, string[]>();
  for (const each of recent?.values() ?? []) {
    for (const parent of each.parents) children.getOrInsert(parent, []).push(each.commit);
  }
  const found = new Set([commit]);
  // The loop also visits the commits that it adds.
  for (const id of found) for (const child of children.get(id) ?? []) found.add(child);
  return found;
}

/** A commit in one stack. */
interface Place extends StackCommits {
  readonly commit: string;
  /** The commit and its descendants, as far as Git's history is known. */
  readonly including: ReadonlySet<string>;
}

/** The commit's own change, or that of the merge or range that has it. */
function findChange(
  all: readonly LoggedChange[],
  { commit, including, recent }: Place,
): LoggedChange | undefined {
  const changes = all.filter(({ isInput }) => isInput !== true);
  function isPartOf({ after, commit: newest, others = [] }: LoggedChange, index: number): boolean {
    const parents = recent?.get(newest)?.parents ?? [];
    const listsAll = others.length > 0 && others.length < EARLIER_COMMITS_MAX;
    // A merge may have the stack's last tip as its second parent.
    const parent = parents.find((each) => each === changes[index + 1]?.through) ?? parents[0];
    const base = (listsAll ? undefined : after) ?? parent;
    // After a force-push, the start of a range is no longer on the branch.
    const isOnBranch = base !== undefined && recent?.has(base) === true;
    return isOnBranch && including.has(newest) && !including.has(base);
  }
  return changes.find((each) => isMadeBy(each, commit)) ?? changes.findLast(isPartOf);
}

function traceChange(change: LoggedChange, place: Place): TracedStack {
  const { commit, including, log, recent, stack } = place;
  function includes(other: string): boolean {
    if (recent?.has(commit) === true && recent.has(other)) return including.has(other);
    return listChangesUpTo(log, other).includes(change);
  }
  const isAlone = change.commit === commit && (change.after ?? change.others) === undefined;
  return {
    name: stack.status.name,
    ...findProgress(change, place),
    promotion: stack.promotion && findCommitPromotion(commit, stack.promotion, includes),
    partOf: isAlone ? undefined : change.commit,
  };
}

/** A parent keeps a commit from its children while it is held itself, so only its own log has it. */
function traceAwaited(place: Place): TracedStack | readonly [] {
  const { commit, including, log, recent, stack } = place;
  const { inSync, name, revision, window } = stack.status;
  if (inSync || recent?.has(commit) !== true) return [];
  if (including.has(revision) || including.has(log.through)) return [];
  // A change of a parent's own objects does not say which children it touches too.
  const changes = (stack.listAncestorChanges?.() ?? []).filter(
    ({ objects = [] }) =>
      window !== undefined || objects.some(({ id }) => id === STACK_PREFIX + name),
  );
  if (findChange(changes, place) === undefined) return [];
  return { name, ...NO_OBJECTS, ...describeHold(stack), promotion: undefined, partOf: undefined };
}

/** A child's log that begins with its creation lacks nothing. */
function isBeforeLog({ commit, including, log, recent, records, stack }: Place): boolean {
  const oldest = log.changes.at(-1);
  if (oldest === undefined) return true;
  const isCreation =
    oldest.objects?.every(({ before }) => before === undefined) === true &&
    records.some(
      (each) => each.number === 1 && [oldest.commit, oldest.arrival].includes(each.commit),
    );
  if (isCreation || commit === oldest.commit) return false;
  if (recent?.has(commit) === true) return including.has(oldest.commit);
  return commit !== stack.status.tip && listChangesUpTo(log, commit).length === 0;
}
