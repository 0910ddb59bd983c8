import { dequal } from "dequal";
import { type DriftAction, isHotfixDrift } from "../../drift/drift.ts";
import { editsOverlap, groupIntoEdits, isByProgram, mayBeManual } from "../../drift/edits.ts";
import type { ManagerPattern } from "../../drift/ownership/rules/field-managers.ts";
import { haveSameItems } from "../../model/base/memoize.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import {
  driftIdentity,
  editIdentity,
  objectOf,
  type ProposalCandidate,
  type ProposalList,
  type ProposedDrift,
  type ProposedEdit,
  reviewOf,
  UNREVIEWED,
} from "./proposal.ts";
import { fitsPullRequest } from "./selection.ts";

/** The drift that one pass found. */
export interface DriftScan {
  /** For each object, all of its drift or none. */
  readonly candidates: readonly ProposalCandidate[];
  /** The keys of the objects that were checked. All of their drift is in `candidates`. */
  readonly checkedKeys: Pick<ReadonlySet<string>, "has">;
  /** Set if the reverts are still to be sent. */
  readonly isBeforeWrites?: boolean;
  /** Epoch milliseconds. */
  readonly nowMs: number;
}

export interface ProposalRules {
  /** Further field managers that count as people (`reports.people`). */
  readonly people: readonly ManagerPattern[];
  /** How long a reverted edit stays proposed (`reports.offer`). */
  readonly proposalMs: number;
}

/** How far the revert of a drift has come. `stays`: there is none, or it failed. */
type Progress = "stays" | "reverting" | "reverted";

/** `undefined` for drift that is not proposed. */
const PROGRESS_BY_ACTION: Readonly<Record<DriftAction, Progress | undefined>> = {
  reverted: "reverted",
  contested: "reverting",
  observed: "stays",
  open: "stays",
  failed: "stays",
  ignored: undefined,
  skipped: undefined,
  hotfix: undefined,
};

/**
 * Updates the proposals after a pass. An edit is tracked while it is in the cluster, and for
 * `proposalMs` after its revert if a person may have made it. A repeat of it is the same proposal, and
 * keeps its outcome.
 */
export function updateProposals(
  proposals: ProposalList,
  scan: DriftScan,
  rules: ProposalRules,
): ProposalList {
  // `stack` marks a copy of a child's proposal, which `copyChildProposals` updates instead.
  const own = proposals.filter(({ stack }) => stack === undefined);
  const earlierByObject = Map.groupBy(own, objectOf);
  const foundByObject = Map.groupBy(scan.candidates, ({ drift }): string => objectKey(drift.id));
  const successors = new Map<ProposedEdit, ProposedEdit | undefined>();
  const added: ProposedEdit[] = [];
  for (const key of new Set([...earlierByObject.keys(), ...foundByObject.keys()])) {
    const candidates = foundByObject.get(key);
    if (candidates === undefined && !scan.checkedKeys.has(key)) continue;
    const object = new ObjectEdits(earlierByObject.get(key) ?? [], candidates ?? [], {
      ...scan,
      rules,
    });
    for (const [earlier, next] of object.successors) successors.set(earlier, next);
    added.push(...object.added);
  }
  const next = [
    ...proposals.flatMap((each) => (successors.has(each) ? (successors.get(each) ?? []) : each)),
    ...added,
  ].filter((each) => !hasEnded(each, scan.nowMs, rules));
  return haveSameItems(next, proposals) ? proposals : next;
}

/** Whether a reverted edit was merged or has expired. The same write is then a new edit. */
function hasEnded(proposal: ProposedEdit, nowMs: number, { proposalMs }: ProposalRules): boolean {
  const { stack, state, outcome, foundAtMs } = proposal;
  if (stack !== undefined || state === "open") return false;
  // `foundAtMs` may be in the future, after a clock error or an edit of the state ConfigMap.
  return outcome === "merged" || Math.abs(nowMs - foundAtMs) >= proposalMs;
}

type Context = Pick<DriftScan, "isBeforeWrites" | "nowMs"> & { readonly rules: ProposalRules };

/** Matches the drift of one object with its earlier proposals. */
class ObjectEdits {
  /** What becomes of each earlier proposal. `undefined` removes it. */
  readonly successors = new Map<ProposedEdit, ProposedEdit | undefined>();
  readonly added: ProposedEdit[] = [];
  readonly #context: Context;
  /** By `driftIdentity`. */
  readonly #found = new Map<string, { drift: ProposedDrift; progress: Progress }>();

  constructor(earlier: ProposalList, candidates: readonly ProposalCandidate[], context: Context) {
    this.#context = context;
    for (const { drift, progress } of listFound(candidates, context)) {
      this.#found.set(driftIdentity(drift), { drift, progress });
    }
    for (const each of earlier) this.successors.set(each, this.#follow(each));
    // A hot-fix has its own pull request.
    const hotfixed = candidates.filter(isHotfixDrift);
    this.#remove((each) =>
      isCovered(
        each,
        hotfixed.map(({ drift }) => drift),
      ),
    );
    const open = earlier.filter(({ state }) => state === "open");
    const known = new Set(open.flatMap(({ drifts }) => drifts.map(driftIdentity)));
    const fresh = [...this.#found].flatMap(([key, { drift }]) => (known.has(key) ? [] : drift));
    for (const edit of groupIntoEdits(fresh)) this.#add(this.#absorb(edit, open));
  }

  /** An earlier proposal, as the drift now shows it. */
  #follow(proposal: ProposedEdit): ProposedEdit | undefined {
    if (proposal.state === "reverted") return proposal;
    const { isReverting, drifts: _, state: __, ...kept } = proposal;
    const present = this.#stillPresent(proposal);
    if (present.length === 0 && isReverting !== true) return undefined;
    // Unless Lockstep has reverted the other fields, the person has undone them or Git has them.
    const drifts =
      isReverting && present.length < proposal.drifts.length ? proposal.drifts : present;
    const state = this.#stateOf(present);
    const hasGitChanged = proposal.drifts.some(({ path, desired }) =>
      present.some((each) => each.path === path && !isJsonEqual(each.desired, desired)),
    );
    const next: ProposedEdit = {
      ...kept,
      drifts,
      ...state,
      ...(state.state === "reverted"
        ? { foundAtMs: this.#context.nowMs }
        : isReverting && { isReverting }),
      // The edit still differs from the value that settled it.
      ...(proposal.outcome === "merged" && hasGitChanged && UNREVIEWED),
    };
    return dequal(next, proposal) ? proposal : next;
  }

  /** The drifts of an edit that are still in the cluster, with Git's present values. */
  #stillPresent({ drifts }: ProposedEdit): readonly ProposedDrift[] {
    return drifts.flatMap((drift) => {
      const found = this.#found.get(driftIdentity(drift))?.drift;
      if (found === undefined) return [];
      // The manager's time moves with each of its writes, so who and when stay as they were first seen.
      const { nextItem: _, excerpt: __, ...recorded } = drift;
      const { nextItem, excerpt, desired } = found;
      return {
        ...recorded,
        class: found.class,
        desired,
        ...(nextItem && { nextItem }),
        ...(excerpt && { excerpt }),
      };
    });
  }

  #stateOf(present: readonly ProposedDrift[]): Pick<ProposedEdit, "state" | "isReverting"> {
    const progress = present.map((drift) => this.#found.get(driftIdentity(drift))?.progress);
    if (progress.every((each) => each === "reverted")) return { state: "reverted" };
    const staysWhole = progress.every((each) => each === "stays");
    return staysWhole ? { state: "open" } : { state: "open", isReverting: true };
  }

  /** A write that changes a field of an open edit continues that edit, so they become one. */
  #absorb(edit: readonly ProposedDrift[], open: ProposalList): readonly ProposedDrift[] {
    const continued = open.filter(
      (each) =>
        each.outcome === "pending" && this.successors.get(each) && editsOverlap(each.drifts, edit),
    );
    const earlierDrifts = continued.flatMap((each) => {
      const present = this.#stillPresent(each);
      if (present.length > 0) this.successors.set(each, undefined);
      return present;
    });
    return [...edit, ...earlierDrifts];
  }

  #add(drifts: readonly ProposedDrift[]): void {
    const { nowMs, rules } = this.#context;
    const state = this.#stateOf(drifts);
    const isReverted = state.state === "reverted" || state.isReverting === true;
    if (isReverted && !mayBeManual(drifts, rules.people)) return;
    const proposal = { drifts, ...state, foundAtMs: nowMs, ...UNREVIEWED };
    const identity = editIdentity(proposal);
    for (const [earlier, next] of this.successors) {
      if (next === undefined || next.outcome === "merged" || editIdentity(next) !== identity) {
        continue;
      }
      this.successors.set(earlier, { ...proposal, ...reviewOf(next) });
      return;
    }
    this.#remove((each) => isCovered(each, drifts));
    this.added.push(proposal);
  }

  #remove(isReplaced: (proposal: ProposedEdit) => boolean): void {
    for (const [earlier, next] of this.successors) {
      if (next !== undefined && isReplaced(next)) this.successors.set(earlier, undefined);
    }
  }
}

/** Whether later drifts give each field of an edit a new value. */
function isCovered({ drifts }: ProposedEdit, later: readonly ProposedDrift[]): boolean {
  return drifts.every(({ path }) => later.some((each) => each.path === path));
}

/** The drifts of one object that may be proposed. */
function listFound(
  candidates: readonly ProposalCandidate[],
  { isBeforeWrites, rules }: Context,
): readonly { readonly drift: ProposedDrift; readonly progress: Progress }[] {
  const found = candidates.flatMap(({ drift, action, rule, mode }) => {
    const progress = PROGRESS_BY_ACTION[action];
    const isLeftAlone = action === "observed" && mode === "create-only";
    // Every pass finds a program's side of a fight, so it would join each removal that a person makes.
    const isFight = action === "contested" && isByProgram(drift, rules.people);
    if (progress === undefined || isLeftAlone || isFight || isHotfixDrift({ action, rule })) {
      return [];
    }
    return { drift, progress: isBeforeWrites && progress === "reverted" ? "reverting" : progress };
  });
  const [first] = found;
  if (first === undefined || fitsPullRequest(found.map(({ drift }) => drift))) return found;
  return [{ ...first, drift: asWholeObject(first.drift) }];
}

/** Stands for more drift than a pull request holds, so that the edit is at least listed. */
function asWholeObject({ id, manager, user, at }: ProposedDrift): ProposedDrift {
  const values = { desired: undefined, live: undefined, withheld: "too-large" } as const;
  return {
    id,
    class: "changed",
    path: "",
    manager,
    ...(user && { user }),
    ...(at && { at }),
    ...values,
  };
}
