import type { Memos } from "../../model/base/memoize.ts";
import { compareText } from "../../model/base/text.ts";
import { parseRollouts } from "../../plan/inventory/rollout-history.ts";
import type { RolloutRecord } from "../documents/rollout-record.ts";
import {
  COMMIT_STAGES,
  type CommitFacts,
  type CommitProgress,
  findFirstRollout,
  findProgress,
} from "./progress.ts";
import { type CommitPromotion, findCommitPromotion } from "./promotion.ts";
import {
  type KnownCommit,
  listIncluding,
  type RecentCommits,
  type StackFiles,
} from "./repository.ts";
import type { FollowingStack } from "./stack.ts";

export interface TracedStack extends CommitProgress {
  readonly name: string;
  readonly promotion: CommitPromotion | undefined;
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
      /** Absent unless it changes one of the stacks, because it may be another team's. */
      readonly details: Pick<KnownCommit, "at" | "author" | "subject"> | undefined;
      /** Those that it changes, the most urgent first. */
      readonly stacks: readonly TracedStack[];
      /** The files that it changed are unknown, so only the rollouts tell which stacks it changed. */
      readonly isPartial: boolean;
    };

export interface StackCommits {
  readonly stack: FollowingStack;
  readonly records: readonly RolloutRecord[];
  readonly recent: RecentCommits | undefined;
}

function recordsOf({ rollouts }: FollowingStack): readonly RolloutRecord[] {
  return parseRollouts(rollouts).filter(({ childrenOnly, observed }) => !childrenOnly && !observed);
}

export async function readHistories(
  stacks: readonly FollowingStack[],
  memos: Memos,
): Promise<readonly StackCommits[]> {
  return Promise.all(
    stacks.map(async (stack) => ({
      stack,
      records: memos.call(recordsOf, stack),
      recent: await stack.repository?.().readRecent(),
    })),
  );
}

/** @param prefix A commit's id, or its start. */
export async function traceCommit(
  histories: readonly StackCommits[],
  prefix: string,
): Promise<CommitTrace> {
  const repositories = [...new Set(histories.map(({ recent }) => recent))];
  const known = [
    ...repositories.flatMap((recent) => [...(recent?.commits.keys() ?? [])]),
    ...histories.flatMap(listNamedCommits),
  ];
  const commits = [...new Set(known.filter((each) => each.startsWith(prefix)))];
  if (commits.length > 1) return { kind: "ambiguous", commits };
  const [commit = ""] = commits;
  const followers = histories.filter(
    (each) => each.recent?.commits.has(commit) === true || listNamedCommits(each).includes(commit),
  );
  const [first] = followers;
  if (first === undefined) return { kind: "unknown" };
  const stacks: TracedStack[] = [];
  const including = new Map(
    repositories.map((each) => [each, each && listIncluding(each, commit)]),
  );
  for (const each of followers) {
    const includes = openAncestry(each, commit, including.get(each.recent));
    stacks.push(...(await traceInStack(each, commit, includes)));
  }
  const inGit = followers.find(({ recent }) => recent?.commits.has(commit))?.recent;
  const record = followers.flatMap(({ records }) => records).find((each) => each.commit === commit);
  const described = inGit?.commits.get(commit) ?? (record && { ...record, at: "" });
  return {
    kind: "found",
    commit,
    seenBy: first.stack.status.name,
    details:
      stacks.length > 0 && described
        ? { subject: described.subject, author: described.author, at: described.at }
        : undefined,
    stacks: stacks.toSorted(
      (a, b) =>
        COMMIT_STAGES.indexOf(a.state) - COMMIT_STAGES.indexOf(b.state) ||
        compareText(a.name, b.name),
    ),
    isPartial: (await readOwnChanges(inGit, commit)) === undefined,
  };
}

function listNamedCommits({ records, stack: { status } }: StackCommits): readonly string[] {
  const commits = [status.revision, status.tip, ...records.map(({ commit }) => commit)];
  return commits.filter((each) => each !== "");
}

async function readOwnChanges(
  recent: RecentCommits | undefined,
  commit: string,
): ReturnType<RecentCommits["compare"]> {
  const known = recent?.commits.get(commit);
  return known && recent?.compare(known.parents[0], commit);
}

async function traceInStack(
  history: StackCommits,
  commit: string,
  includes: CommitFacts["includes"],
): Promise<TracedStack[]> {
  const { recent, records, stack } = history;
  const { status } = stack;
  const base = { commit, stack, records, includes };
  const { declaration, files } = partsOf(stack);
  const changes = await readOwnChanges(recent, commit);
  const isTouched = changes?.touch(files) === true;
  const isChanged =
    isTouched ||
    (changes === undefined
      ? isRecordedAt(base)
      : await explainsRollout(base, changes.touch(declaration), async (before, after) =>
          differ(recent, [before, after], [files, declaration]),
        ));
  if (!isChanged) return [];
  const arrival = findFirstRollout(base)?.first.commit ?? commit;
  const [tip = ""] = recent?.commits.keys() ?? [];
  const isLeftBehind = isTouched && status.inSync && !includes(status.revision);
  const progress = findProgress({
    ...base,
    isOvertaken: (await differ(recent, [commit, arrival], [files])) === true,
    isCancelled: isLeftBehind && (await differ(recent, [status.revision, tip], [files])) === false,
  });
  const promotion = stack.promotion && findCommitPromotion(commit, stack.promotion, includes);
  return [{ name: status.name, ...progress, promotion }];
}

function partsOf(stack: FollowingStack): Record<"declaration" | "files", StackFiles> {
  const { declaredIn, files = { paths: [], except: [] } } = stack.repository?.() ?? {};
  return {
    files,
    declaration: { paths: declaredIn === undefined ? [] : [declaredIn], except: [] },
  };
}

/** Git decides for the commits that it has. Any other includes the commit if the rollout before it did. */
function openAncestry(
  { recent, records, stack }: StackCommits,
  commit: string,
  inGit: ReadonlySet<string> | undefined,
): CommitFacts["includes"] {
  const others = new Set([commit]);
  function includes(other: string): boolean {
    return others.has(other) || inGit?.has(other) === true;
  }
  const isOnBranch = recent?.commits.has(commit) === true;
  let wasIncluded = false;
  for (const { commit: next, trigger } of [
    ...records.toReversed(),
    { commit: stack.status.revision, trigger: stack.status.rollback ? "rollback" : "commit" },
  ]) {
    const isUndecided = !isOnBranch || !recent.commits.has(next);
    if (wasIncluded && isUndecided && trigger !== "rollback") others.add(next);
    wasIncluded = includes(next);
  }
  return includes;
}

/** Whether two commits differ in any of the parts. `undefined` if that is unknown. */
async function differ(
  recent: RecentCommits | undefined,
  [before, after]: readonly [string, string],
  parts: readonly StackFiles[],
): Promise<boolean | undefined> {
  if (before === after) return false;
  if (recent?.commits.has(before) !== true || !recent.commits.has(after)) return undefined;
  const changes = await recent.compare(before, after);
  return changes && parts.some((each) => changes.touch(each));
}

type Evidence = Pick<CommitFacts, "commit" | "includes" | "records" | "stack">;

/** The tip at which the stack last noticed a change of its own, even one that it has not applied. */
function findNotedCommit({ stack: { status } }: Evidence): string | undefined {
  return (status.children === undefined ? status.lastChange : status.lastOwnChange)?.commit;
}

/** All that is known without Git. */
function isRecordedAt(facts: Evidence): boolean {
  const { commit, stack } = facts;
  const { parent, revision, tip } = stack.status;
  const isHeld = parent === undefined && tip === commit && revision !== commit;
  return isHeld || [findFirstRollout(facts)?.first.commit, findNotedCommit(facts)].includes(commit);
}

/**
 * For a commit that changes none of the stack's files. A rollout is recorded under the tip that was
 * fetched, so it counts for the commit only if no other commit of that fetch explains it.
 */
async function explainsRollout(
  facts: Evidence,
  isDeclarationChanged: boolean,
  isExplained: (before: string, after: string) => Promise<boolean | undefined>,
): Promise<boolean> {
  const { commit, includes, stack } = facts;
  const { first, previous } = findFirstRollout(facts) ?? {};
  const arrival = first?.commit ?? findNotedCommit(facts);
  if (arrival === undefined || !includes(arrival)) return false;
  if (isDeclarationChanged) return (await isExplained(commit, arrival)) === false;
  const before = first === undefined ? stack.status.revision : previous?.commit;
  if (arrival !== commit || before === undefined || before === commit) return false;
  return (await isExplained(before, commit)) === false;
}
