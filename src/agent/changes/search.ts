import { type ChangeStep, isRendered, type RenderOutcome } from "../../core/changes/extension.ts";
import type { Cause } from "../../core/changes/log.ts";
import { toSummary } from "../../core/changes/status-fields.ts";
import type { Footprint, TreeChanges } from "../../core/manifests/files/footprint.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { summarizeCommit } from "../../core/report/history/transitions.ts";
import { type CommitSummary, EARLIER_COMMITS_MAX } from "../../core/state/status/stack-change.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { withDeadline } from "../runtime/timers.ts";
import type { CommitWalker } from "./commit-walker.ts";

/** For how long a slow Git server or renderer may delay a rollout. What is left then becomes a range. */
const SEARCH_MS = 15_000;

/** How many commits of one push are examined one by one, in each stack whose files they touch. */
const COMMITS_MAX = 20;

export interface Search {
  /** The newest commit at which the stack is known to be as before. */
  readonly base: string;
  readonly head: string;
  readonly outcome: RenderOutcome;
  readonly touchesOwn: (files: TreeChanges) => boolean;
  /** By child, the paths that it and its descendants read. */
  readonly childPaths: ReadonlyMap<string, Footprint>;
  /** Whether a comparison of the renders is enough to tell what a single commit has done. */
  readonly isDecidedByRender: boolean;
  /** Finds the commits that changed the stack's declaration. It gets those of the range, newest first. */
  readonly findDeclaring: (range: readonly CommitSummary[]) => readonly CommitSummary[];
  /**
   * @param isRedeclared Whether the stack may have had another declaration there.
   * @returns `undefined` if the commit cannot be rendered for now.
   */
  readonly render: (commit: string, isRedeclared: boolean) => Promise<RenderOutcome | undefined>;
  readonly mask: (text: string) => string;
}

interface Touched {
  readonly isOwn: boolean;
  readonly children: readonly string[];
}

type RangeCommit = CommitSummary & Touched;

/** What a search has found so far. It stops when its time is up, or Git fails. */
interface Findings {
  /** What all commits together touch. */
  whole?: Touched;
  /** Newest first. */
  range?: readonly RangeCommit[] | undefined;
  declaring: readonly CommitSummary[];
  /** Those of the newest commits that touch the stack's own files or declaration. */
  readonly outcomes: RenderOutcome[];
}

/** The commits after `base` that may have changed a stack, oldest first. One new commit needs no history. */
export async function searchSteps(
  { ports: { clock, source } }: Pick<StackSetup, "ports">,
  walker: CommitWalker,
  search: Search,
): Promise<readonly ChangeStep[]> {
  const { base, head, outcome } = search;
  const found: Findings = { declaring: [], outcomes: [outcome] };
  if (base === head) return toSteps([], { ...found, declaring: search.findDeclaring([]) }, search);
  async function examine(signal: AbortSignal): Promise<void> {
    const { parents, ...newest } = await source.readCommit(head);
    // An artifact or a local folder has no parents.
    const isOnlyCommit = parents?.includes(base) ?? true;
    const isOwn = isOnlyCommit && search.isDecidedByRender;
    const needsFiles = !isOwn || search.childPaths.size > 0;
    const read = needsFiles ? walker.compare(source, [base, head]) : undefined;
    const whole = describeFiles(await read?.catch(tolerate(SourceError)), search);
    found.whole = { ...whole, isOwn: isOwn || whole.isOwn };
    found.range = isOnlyCommit
      ? [{ commit: head, ...summarizeCommit(newest, search.mask), ...found.whole }]
      : (await walker.walk(source, [base, head], signal))?.map(({ files, ...each }) => ({
          commit: each.id,
          ...summarizeCommit(each, search.mask),
          ...describeFiles(files, search),
        }));
    if (found.range === undefined) return;
    found.declaring = search.findDeclaring(found.range);
    const { inRange, late } = listCandidates(found.range, found.declaring);
    for (const { commit } of late.length > 0 ? [] : inRange.slice(1, COMMITS_MAX)) {
      if (signal.aborted) return;
      const earlier = await search.render(commit, found.declaring.length > 0);
      if (earlier === undefined) return;
      found.outcomes.push(earlier);
    }
  }
  const limit = { timeoutMs: SEARCH_MS, signal: new AbortController().signal };
  await withDeadline(clock, limit, examine).catch(tolerate(SourceError));
  return found.range ? toSteps(found.range, found, search) : [toRange(found, search)];
}

/** One step for commits that cannot be listed. */
function toRange({ whole }: Findings, search: Search): ChangeStep {
  const { base, head, isDecidedByRender, outcome } = search;
  const { children, isOwn } = whole ?? describeFiles(undefined, search);
  // The head may be another team's commit, so neither its message nor its author is shown.
  const cause = { commit: head, subject: "one of these commits", author: "", after: base };
  const mayHaveChanged = isOwn || (!isDecidedByRender && isRendered(outcome));
  return { cause, children, ...(mayHaveChanged && { outcome }) };
}

/** Without `files`, anything may have changed. */
function describeFiles(files: TreeChanges | undefined, search: Search): Touched {
  const touched = [...search.childPaths].filter(([, paths]) => files?.touches(paths) ?? true);
  return { isOwn: !files || search.touchesOwn(files), children: touched.map(([name]) => name) };
}

/** The commits that may have changed the stack itself. A `late` one declared it before the range began. */
function listCandidates(
  range: readonly RangeCommit[],
  declaring: readonly CommitSummary[],
): { readonly inRange: readonly RangeCommit[]; readonly late: readonly CommitSummary[] } {
  return {
    inRange: range.filter((each) => each.isOwn || isAmong(each, declaring)),
    late: declaring.filter((each) => !isAmong(each, range)),
  };
}

function isAmong({ commit }: CommitSummary, commits: readonly CommitSummary[]): boolean {
  return commits.some((each) => each.commit === commit);
}

/** The oldest commit that was rendered shares its step with the candidates before it. */
function toSteps(
  range: readonly RangeCommit[],
  { declaring, outcomes }: Findings,
  { base }: Search,
): readonly ChangeStep[] {
  const { inRange, late } = listCandidates(range, declaring);
  const oldest = [...inRange, ...late].slice(outcomes.length - 1);
  const isDeclaring = oldest.some((each) => isAmong(each, declaring));
  const shared = toCauses(oldest).map((cause) => ({
    cause: oldest.length > 1 && !isDeclaring ? { ...cause, after: base } : cause,
    outcome: outcomes.at(-1),
    isDeclaring,
  }));
  const steps = range.toReversed().flatMap((each): readonly ChangeStep[] => {
    const { children } = each;
    if (each === oldest[0]) return shared.map((step) => ({ ...step, children }));
    const outcome = outcomes[inRange.indexOf(each)];
    return [{ cause: toSummary(each), outcome, children, isDeclaring: isAmong(each, declaring) }];
  });
  return inRange.length === 0 ? [...shared, ...steps] : steps;
}

/** One cause for all these commits, if there are any. */
function toCauses([newest, ...others]: readonly CommitSummary[]): readonly Cause[] {
  const listed = others.slice(0, EARLIER_COMMITS_MAX).map(toSummary);
  return newest ? [{ ...toSummary(newest), ...(listed.length > 0 && { others: listed }) }] : [];
}
