import type { Adoption } from "../../core/drift/adopt/adoption.ts";
import {
  expiryText,
  explainUnproposed,
  renderHotfixPullRequest,
} from "../../core/edits/proposals/hotfix.ts";
import {
  driftIdentity,
  type ProposalList,
  type ProposedDrift,
} from "../../core/edits/proposals/proposal.ts";
import { updateProposals } from "../../core/edits/proposals/tracking.ts";
import { canonicalText } from "../../core/model/object/json.ts";
import type { HotfixObservation } from "../../core/plan/hotfixes/lifecycle.ts";
import type { HotfixRecord } from "../../core/plan/hotfixes/records.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { toCandidates } from "../edits/candidates.ts";
import type { PublisherContext } from "../publish/context.ts";
import {
  IncidentPullRequest,
  incidentBranchOf,
  mayOpenPullRequests,
  type Proposal,
} from "../publish/incident-pull-request.ts";
import { PARSED_CHARACTERS_MAX, planStackEdits } from "../publish/pull-request/stack-edits.ts";
import type { HeldSource } from "./held-commit.ts";

export type HotfixContext = Omit<PublisherContext, "currentStatus"> & {
  readonly source: HeldSource;
};

interface Entry {
  readonly publisher: IncidentPullRequest;
  /** `watch` only reads the pull request's state from the forge. */
  goal: "watch" | "propose" | "close";
  /** The hot-fix's writes. After a restart, those of one field manager count as one. */
  writes: ProposalList;
  /** The edited fields that the pull request changes in Git, and a note about the other edits. */
  proposal?: HotfixObservation["proposal"];
}

/**
 * Opens, updates and closes the pull requests of a stack's hot-fixes, according to the stored hot-fix
 * records.
 */
export class HotfixPullRequests {
  readonly #deps: HotfixContext;
  readonly #entries = new Map<string, Entry>();

  constructor(deps: HotfixContext) {
    this.#deps = deps;
  }

  observe(record: HotfixRecord): Omit<HotfixObservation, "editedPaths"> {
    const { setup } = this.#deps;
    if (!mayOpenPullRequests(setup)) return { noPullRequestReason: explainNoPullRequest(setup) };
    const entry = this.#entries.get(this.#branchOf(record));
    return {
      pullRequest: entry?.publisher.current,
      proposal: entry?.proposal,
      isCloseConfirmed: entry?.goal === "close" && entry.publisher.isDone,
    };
  }

  /** Starts the forge requests that `records` need. Stops tracking all other pull requests. */
  publish(
    records: readonly HotfixRecord[],
    findEdits: (record: HotfixRecord) => readonly PlannedDrift[] | undefined,
  ): void {
    const recordsByBranch = new Map(
      records.filter(({ isProposed }) => isProposed).map((each) => [this.#branchOf(each), each]),
    );
    for (const [branch, { publisher }] of this.#entries) {
      if (recordsByBranch.has(branch)) continue;
      publisher.stop();
      this.#entries.delete(branch);
    }
    for (const [branch, record] of recordsByBranch) {
      const entry = this.#entries.get(branch) ?? {
        publisher: new IncidentPullRequest(this.#deps, branch),
        goal: "watch",
        writes: [],
      };
      this.#entries.set(branch, entry);
      this.#updatePullRequest(entry, record, findEdits(record));
    }
  }

  /** Reads the state of the pull requests from the forge now, without waiting for the next poll. */
  refresh(): void {
    for (const { publisher } of this.#entries.values()) publisher.refresh();
  }

  async settle(): Promise<void> {
    for (const { publisher } of this.#entries.values()) await publisher.settle();
  }

  stop(): void {
    this.publish([], () => undefined);
  }

  #updatePullRequest(
    entry: Entry,
    record: HotfixRecord,
    edits: readonly PlannedDrift[] = [],
  ): void {
    const { setup, source } = this.#deps;
    if (record.end !== undefined || record.isWithdrawn === true) {
      entry.goal = "close";
      entry.publisher.close(explainClose(record, setup.ports.clock.now()));
    } else if (edits.length > 0) {
      entry.goal = "propose";
      const candidates = toCandidates(this.#deps.disclosure, edits).map(({ drift }) => ({
        drift,
        action: "open" as const,
      }));
      const scan = {
        candidates,
        checkedKeys: new Set([record.id]),
        nowMs: setup.ports.clock.now(),
      };
      entry.writes = updateProposals(entry.writes, scan, setup.proposalRules);
      const contentKey = JSON.stringify([
        edits.map(({ drift }) => [driftIdentity(drift), canonicalText(drift.desired ?? null)]),
        record.untilMs,
        record.reason,
        Object.keys(source.target.status ?? {}),
        // If no edit could be proposed, try again at each new commit. Otherwise a new commit causes no
        // push, because a push may dismiss reviews.
        entry.proposal?.paths.length === 0 ? source.desired?.revision : "",
      ]);
      entry.publisher.propose(contentKey, async () => this.#buildProposal(entry, record, edits));
    } else if (entry.goal === "watch") entry.publisher.watch();
  }

  /** @throws {AgentError} */
  async #buildProposal(
    entry: Entry,
    hotfix: HotfixRecord,
    edits: readonly PlannedDrift[],
  ): Promise<Proposal | undefined> {
    const { setup, source } = this.#deps;
    const { desired } = source;
    if (desired === undefined) return undefined;
    const { adoption, base } = await this.#planEdits(desired, entry.writes);
    entry.proposal = {
      paths: adoption.edited.map(({ drift }) => drift.path),
      note: explainUnproposed(adoption, edits.length),
    };
    if (adoption.edited.length === 0) return undefined;
    const names = { stack: setup.config.name, cluster: setup.clusterName };
    const pin = source.target.status ?? {};
    // If the pin is inherited, the child's `tip` is the commit that its parent is pinned to, not
    // the head of the branch. So the base counts as behind even if it equals `tip`.
    const isInherited =
      source.target.kind !== "pinned" && (pin.rollback ?? pin.window) !== undefined;
    const isBehindTip = base !== source.tip || isInherited;
    const texts = renderHotfixPullRequest({ ...names, hotfix, adoption, pin, isBehindTip });
    return { base, files: adoption.files, ...texts };
  }

  /**
   * Plans the changes to the files in Git. If a rollback or a closed window pins the stack to an
   * older commit, the changes are based on the tip, so that the pull request merges cleanly. But if
   * the tip also changes an edited field, they are based on the active revision, so that the user
   * sees a merge conflict.
   */
  async #planEdits(
    active: DesiredState,
    writes: ProposalList,
  ): Promise<{ readonly adoption: Adoption<ProposedDrift>; readonly base: string }> {
    const { setup, source } = this.#deps;
    const { tipRevision, target } = source;
    async function planAt(desired: DesiredState): Promise<Adoption<ProposedDrift>> {
      const budget = { remaining: PARSED_CHARACTERS_MAX };
      const context = { setup, source, desired, revision: desired.revision, budget };
      return planStackEdits(
        context,
        writes.map(({ drifts }) => drifts),
      );
    }
    if (target.kind === "pinned" && tipRevision !== undefined) {
      const adoption = await planAt(tipRevision.desired);
      // `git-moved` means that Git has changed the field since the edit was detected.
      const hasConflict = adoption.unadopted.some(({ reason }) => reason === "git-moved");
      if (!hasConflict) return { adoption, base: tipRevision.desired.revision };
    }
    return { adoption: await planAt(active), base: active.revision };
  }

  #branchOf({ id, sinceMs, round }: HotfixRecord): string {
    const name = (id.split("/").at(-1) ?? "").replaceAll(/[^a-z0-9]+/gi, "-").slice(0, 40);
    const kind = id.replace(/\W.*/s, "").toLowerCase();
    // The suffix keeps branch names unique: two namespaces may have an object of this name.
    const suffix = this.#deps.setup.ports.digest(`${id} ${sinceMs} ${round}`).slice(0, 8);
    return incidentBranchOf(this.#deps.setup, `hotfix-${kind}-${name}-${suffix}`);
  }
}

function explainNoPullRequest({ ports }: HotfixContext["setup"]): string {
  return ports.pullRequests === undefined
    ? "no pull request: reports.pullRequest is not set, so commit the fix yourself"
    : "no pull request: the stack follows another repository or ref than its forge, so commit the fix yourself";
}

function explainClose({ committed, end, untilMs }: HotfixRecord, nowMs: number): string {
  if (end?.why === "ended") {
    return "Closing because the hot-fix was ended. Lockstep reverts its edits.";
  }
  return nowMs >= untilMs && committed === undefined
    ? `Closing because the hot-fix expired at ${expiryText(untilMs)}. Lockstep reverts its edits; reopen and merge this to get them back.`
    : "Closing because nothing is left to propose: the edits were undone or committed, or cannot be written to Git.";
}
