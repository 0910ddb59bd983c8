import { dequal } from "dequal";
import { quoted, shortCommit } from "../../model/base/text.ts";
import { formatTime } from "../../model/base/time.ts";
import { type StoredRollback } from "../holds/stored-rollback.ts";
import type { StoredState } from "../objects/state-config-map.ts";
import { findLastGood, type Revision } from "../records/rollout-history.ts";
import { nameRollout, recordedCommit } from "../status/named-commit.ts";
import {
  changedSecretsField,
  isGoodRollout,
  type RolloutRecord,
} from "../status/rollout-record.ts";
import { findOwnRollout, indexOfRollout, type RolloutId } from "./tree-history.ts";

export interface RollbackRequest {
  readonly stack: string;
  /** Newest first. With those that only children ran, the rollback can undo these too. */
  readonly records: readonly RolloutRecord[];
  /** The stack's active rollback, if any. */
  readonly current?: StoredRollback | undefined;
  /** The commit to return to, or a prefix of it. By default, the last good commit. */
  readonly to?: string | undefined;
  readonly reason: string;
  readonly requestedBy?: string | undefined;
  readonly nowMs: number;
  readonly isAutomatic?: boolean;
  readonly allowsDowngrade?: boolean;
  /**
   * Whether rollouts with the same digest of manifests (`content`) count as one. Set for a stack without
   * children.
   */
  readonly comparesContent?: boolean;
}

interface Refusal {
  readonly kind: "refused";
  readonly code:
    | "unknown-commit"
    | "ambiguous-commit"
    | "not-rolled-out"
    | "no-earlier-commit"
    | "current-commit";
  readonly message: string;
}

export type RollbackChoice =
  | {
      readonly kind: "chosen";
      readonly rollback: StoredRollback;
      readonly target: RolloutRecord;
      /** The rollouts since the target, newest first. */
      readonly undone: readonly RolloutRecord[];
    }
  /** The requested rollback is already active. */
  | { readonly kind: "unchanged"; readonly rollback: StoredRollback }
  | Refusal;

export type ChosenRollback = Extract<RollbackChoice, { kind: "chosen" }>;

/** Chooses the rollout to return to, and builds the rollback record that the leader acts on. */
export function chooseRollback(request: RollbackRequest): RollbackChoice {
  const { records, current, to, stack } = request;
  const isBack = current !== undefined && !haveChildrenReleased(records, current);
  if (isBack && (to === undefined || (current.span?.to.commit ?? current.to) === to)) {
    return continueRollback(current, request);
  }
  const [newest] = records;
  if (newest === undefined) {
    return refuse("no-earlier-commit", `stack ${stack} has no recorded rollout to return to`);
  }
  const from = current && to !== undefined ? revisionOf(current.from, current.fromInputs) : newest;
  const target =
    to === undefined ? findDefaultTarget(request, from) : findRolloutOfCommit(request, to, from);
  if (target === undefined) {
    return refuse(
      "no-earlier-commit",
      `stack ${stack} has no good commit before ${shortCommit(recordedCommit(records, from.commit))} in its history; fix or revert the commit in Git`,
    );
  }
  if ("kind" in target) return target;
  const undone = records.slice(0, records.indexOf(target));
  const ends = findEnds(records, { target, from: newest }, current);
  if (current !== undefined && haveSameTarget(ends, current, isBack)) {
    return continueRollback(current, request);
  }
  const rollback = {
    ...ends,
    since: formatTime(request.nowMs),
    reason: request.reason,
    ...describeRequester(request),
    ...oneStepField(request),
    ...changedSecretsField(undone),
  };
  return { kind: "chosen", rollback, target, undone };
}

function describeRequester({
  allowsDowngrade,
  isAutomatic,
  requestedBy,
}: RollbackRequest): Pick<StoredRollback, "allowsDowngrade" | "automatic" | "requestedBy"> {
  return {
    ...(requestedBy !== undefined && { requestedBy }),
    ...(isAutomatic === true && { automatic: true }),
    ...(allowsDowngrade === true && { allowsDowngrade }),
  };
}

/** A request for the active rollback can only allow it to downgrade what it has kept. */
function continueRollback(
  current: StoredRollback,
  { allowsDowngrade, records }: RollbackRequest,
): RollbackChoice {
  const returnedTo = revisionOf(current.to, current.toInputs);
  const index = current.span
    ? indexOfRollout(records, current.span.to)
    : records.findIndex((each) => each.trigger !== "rollback" && isSameRevision(each, returnedTo));
  const target = records[index];
  if (allowsDowngrade !== true || current.allowsDowngrade === true || target === undefined) {
    return { kind: "unchanged", rollback: current };
  }
  const rollback = { ...current, allowsDowngrade };
  return { kind: "chosen", rollback, target, undone: records.slice(0, index) };
}

type Ends = Pick<StoredRollback, "from" | "fromInputs" | "span" | "to" | "toInputs">;

/** Whether a parent's children have rolled out a commit since its rollback began. */
function haveChildrenReleased(records: readonly RolloutRecord[], { span }: Ends): boolean {
  const [newest] = records;
  if (newest?.childrenOnly !== true || indexOfRollout(records, span?.from) === 0) return false;
  return findOwnRollout(records, newest).trigger === "rollback";
}

function haveSameTarget(next: Ends, current: Ends, isBack: boolean): boolean {
  const { from, to } = next.span ?? {};
  const isSameSpan = dequal(from, to) || (isBack && dequal(to, current.span?.to));
  return isSameSpan && next.to === current.to && next.toInputs === current.toInputs;
}

/**
 * What a rollback returns to, and what it undoes. A second one keeps the `from` of the first, because new
 * commits are compared with `from` to decide whether the rollback ends.
 */
export function findEnds(
  records: readonly RolloutRecord[],
  {
    from,
    target,
  }: Record<
    "from" | "target",
    { readonly commit: string; readonly inputs?: string | undefined; readonly number?: number }
  >,
  current?: Ends,
): Ends {
  const [fromRecord, toRecord] = [from, target].map((end) => records[indexOfRollout(records, end)]);
  const to = toRecord ? findOwnRollout(records, toRecord) : target;
  const ownFrom = fromRecord ? findOwnRollout(records, fromRecord) : from;
  const undone = current ? revisionOf(current.from, current.fromInputs) : ownFrom;
  const range = toRecord ? records.slice(0, records.indexOf(toRecord) + 1) : [];
  const [newest] = range.some(({ childrenOnly }) => childrenOnly) ? range : [];
  return {
    to: to.commit,
    from: undone.commit,
    ...(to.inputs !== undefined && { toInputs: to.inputs }),
    ...(undone.inputs !== undefined && { fromInputs: undone.inputs }),
    ...(newest && toRecord && { span: { from: idOf(newest), to: idOf(toRecord) } }),
  };
}

function idOf({ commit, number }: RolloutRecord): RolloutId {
  return { number, commit };
}

/**
 * The change of a stack's state that starts a rollback. If an earlier one was in effect at its target, the
 * children keep that one.
 */
export function storeRollback(
  rollback: StoredRollback,
  records: readonly RolloutRecord[],
  state: Pick<StoredState, "keptRollbacks" | "rollback">,
): Pick<StoredState, "keptRollbacks" | "rollback"> {
  const { since = "" } = state.rollback ?? {};
  const { start = "" } = records[indexOfRollout(records, rollback.span?.to)] ?? {};
  const isKept = since !== rollback.since && Date.parse(since) <= Date.parse(start);
  return {
    rollback,
    ...(isKept && { keptRollbacks: [...(state.keptRollbacks ?? []), since] }),
  };
}

/**
 * Describes a change of the stack's namespace or path since `target`, if it rules out a rollback.
 * A render of the old commit with the current settings would apply objects that no commit declared,
 * and prune those that `target` had deployed.
 * @param storedCommits The commits that need no render, so that their path does not matter.
 */
export function explainNamespaceOrPathChange(
  { target, undone }: Pick<ChosenRollback, "target" | "undone">,
  storedCommits: readonly string[] = [],
): string | undefined {
  const [before, now] = [target.location, undone[0]?.location];
  if (before === undefined || now === undefined) return undefined;
  const key = (["namespace", "path"] as const).find((each) => before[each] !== now[each]);
  if (key === "path" && storedCommits.includes(target.commit)) return undefined;
  const setting = key === "path" ? "source.path" : key;
  return (
    key &&
    `its ${setting} has changed from ${before[key]} to ${now[key]} since ${nameRollout(target)}`
  );
}

/** A parent's target may be far back, as after failures of one child. That must not take its siblings further. */
function oneStepField({ comparesContent, to }: RollbackRequest): Pick<StoredRollback, "oneStep"> {
  return to === undefined && comparesContent === false ? { oneStep: true } : {};
}

function findDefaultTarget(
  { comparesContent, isAutomatic, records }: RollbackRequest,
  from: Revision,
): RolloutRecord | undefined {
  const rollback = isAutomatic === true ? "automatic" : "requested";
  return findLastGood(records, { from, comparesContent, rollback });
}

/** The rollouts at a commit, or else those that the history shows under it. */
function listMatches(records: readonly RolloutRecord[], to: string): readonly RolloutRecord[] {
  const exactMatches = records.filter(({ commit }) => commit === to);
  const prefix = to.toLowerCase();
  // Rollouts at several commits may have the same change.
  const named = records.filter(({ change }) => change?.commit.startsWith(prefix));
  const shown = named.find(isGoodRollout) ?? named[0];
  const isUnique = new Set(named.map(({ change }) => change?.commit)).size === 1;
  const lists = [
    exactMatches,
    records.filter(({ commit }) => commit.startsWith(prefix)),
    isUnique ? named.filter(({ commit }) => commit === shown?.commit) : named,
  ].filter(({ length }) => length > 0);
  // A change that failed at its own commit may have succeeded at a later one.
  return (
    lists.find((list) => list.some(({ outcome }) => outcome === "succeeded")) ?? lists[0] ?? []
  );
}

function findRolloutOfCommit(
  request: RollbackRequest,
  to: string,
  from: Revision,
): RolloutRecord | Refusal {
  const { records, stack, current } = request;
  const total = records[0]?.number ?? 0;
  const isHistoryTruncated = total > records.length;
  const hint = isHistoryTruncated
    ? `the cluster stores only ${records.length} of its ${total} rollouts, which "lockstep history ${stack}" lists. To return to an older commit, revert to it in Git`
    : `"lockstep history ${stack}" lists its commits`;
  // A return to a release of only the children is recorded under the parent's commit, which it has not reached.
  const isPartWay = current?.span !== undefined && current.span.to.commit !== current.to;
  const matches = listMatches(
    records.slice(Number(isPartWay && records[0]?.trigger === "rollback")),
    to,
  );
  const commits = [...new Set(matches.map(({ commit }) => commit))];
  const [commit] = commits;
  if (commit === undefined) {
    return refuse(
      "unknown-commit",
      `stack ${stack} has no ${isHistoryTruncated ? "stored " : ""}rollout of ${quoted(to)}; ${hint}`,
    );
  }
  if (commits.length > 1) {
    const names = commits.map((each) => each.slice(0, to.length + 7)).join(", ");
    return refuse("ambiguous-commit", `${quoted(to)} matches several commits: ${names}`);
  }
  const name = shortCommit(recordedCommit(records, commit));
  const goodMatches = matches.filter(({ outcome }) => outcome === "succeeded");
  const target = goodMatches.find((each) => !isSameRevision(each, from));
  if (target !== undefined) return target;
  if (goodMatches.length === 0) {
    const verdict = isHistoryTruncated
      ? "has no stored good rollout of"
      : "never finished rolling out";
    return refuse("not-rolled-out", `stack ${stack} ${verdict} ${name}; ${hint}`);
  }
  return refuse(
    "current-commit",
    current === undefined
      ? `stack ${stack} is already at ${name}`
      : `stack ${stack} was rolled back from ${name}; "lockstep resume ${stack}" applies it again`,
  );
}

function revisionOf(commit: string, inputs: string | undefined): Revision {
  return { commit, ...(inputs !== undefined && { inputs }) };
}

function isSameRevision(a: Revision, b: Revision): boolean {
  return a.commit === b.commit && a.inputs === b.inputs;
}

function refuse(code: Refusal["code"], message: string): Refusal {
  return { kind: "refused", code, message };
}

/**
 * The version changes that undo these rollouts (newest first). Each object goes from its version after
 * the newest rollout back to its version before the oldest.
 */
export function reverseVersions(undone: readonly RolloutRecord[]): RolloutRecord["versions"] {
  const byId = new Map<string, RolloutRecord["versions"][number]>();
  for (const { id, before, after, hasClaim } of undone.flatMap(({ versions }) => versions)) {
    const changeSoFar = byId.get(id);
    byId.set(id, {
      id,
      before: changeSoFar === undefined ? after : changeSoFar.before,
      after: before,
      ...((changeSoFar?.hasClaim ?? hasClaim) && { hasClaim: true }),
    });
  }
  return [...byId.values()].filter(({ before, after }) => before !== after);
}

/**
 * The rollouts that a rollback to `commit` undoes, newest first. A child that follows its parent may have no
 * rollout of that commit. Its rollouts since the last good one count then.
 */
export function listUndoneRollouts(
  records: readonly RolloutRecord[],
  commit: string,
): readonly Pick<RolloutRecord, "commit" | "start">[] {
  const rollouts = records.filter(({ trigger }) => trigger !== "rollback");
  const earlier = rollouts.slice(1);
  const target = earlier.find((each) => each.commit === commit) ?? earlier.find(isGoodRollout);
  return rollouts
    .slice(0, target === undefined ? 1 : rollouts.indexOf(target))
    .map((each) => ({ commit: each.commit, start: each.start }));
}
