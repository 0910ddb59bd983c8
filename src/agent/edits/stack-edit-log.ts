import type { ManagerPattern } from "../../core/drift/ownership/rules/field-managers.ts";
import { markAdopted } from "../../core/edits/log/adopted.ts";
import {
  type EditLog,
  EMPTY_EDIT_LOG,
  entriesOf,
  identitiesOf,
  type LoggedEdit,
  type LoggedField,
  listEdits,
  mapEdits,
} from "../../core/edits/log/edit-log.ts";
import { isManual } from "../../core/edits/log/limits.ts";
import { type EditScan, recordEdits } from "../../core/edits/log/recording.ts";
import { listUnchecked } from "../../core/edits/log/views.ts";
import type { ProposedDrift } from "../../core/edits/proposals/proposal.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import { withholdInEntry } from "../../core/report/entries/drift.ts";
import { asSensitive, describePlannedDrift } from "../../core/report/entries/planned-drift.ts";
import type { PassSummary } from "../../core/report/status/summary.ts";
import { driftIdentity } from "../../core/state/status/drift-entries.ts";
import type { DriftStatus } from "../../core/state/status/status-document.ts";
import type { StackDisclosure } from "../disclosure/stack-disclosure.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { toCandidates, withoutPrivateValues } from "./candidates.ts";
import { EditLogWriter, readEditLog } from "./log-text.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly source: Pick<SourceTracker, "desired" | "inputs" | "privateValues">;
  readonly disclosure: StackDisclosure;
  readonly state: Pick<StateStore, "write">;
}

/** Holds a stack's log of edits, extends it in each pass, and gives the state ConfigMap its text. */
export class StackEditLog {
  /** The publishers note here what they have reported and proposed. */
  log: EditLog = EMPTY_EDIT_LOG;
  /** The drift in the cluster as of the last pass, ignored differences included. `undefined` before the first. */
  present: readonly LoggedField[] | undefined;
  /** Whether the log is from an earlier run, which may have masked fewer values. */
  isUnjudged = false;
  readonly #deps: Deps;
  readonly #writer: EditLogWriter;
  /** The manifests in which adopted values were last looked for. */
  #comparedManifests: unknown;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#writer = new EditLogWriter(deps.setup);
  }

  get textToStore(): string {
    return this.#writer.write(this.log);
  }

  /** Whether the stack's edits go into a pull request. */
  get isProposing(): boolean {
    const { config, ports } = this.#deps.setup;
    return (config.parent ? config.reports.pullRequest : ports.proposals) !== undefined;
  }

  /** The stack's own restored proposals that still have all their values, until those have been judged. */
  get restoredEdits(): readonly (readonly ProposedDrift[])[] {
    if (!this.isUnjudged) return [];
    return this.log.proposals
      .filter(
        ({ drifts, stack }) => stack === undefined && drifts.every(({ withheld }) => !withheld),
      )
      .map(({ drifts }) => drifts);
  }

  restore(text: string): void {
    this.log = readEditLog(text);
    this.isUnjudged = listEdits(this.log).length > 0;
  }

  /** Masks what was restored. Call it once the secrets of all stacks are known. */
  maskRestored(): void {
    const { disclosure, source } = this.#deps;
    const { secrets } = source.inputs;
    const log = mapEdits(this.log, ({ entries }) => {
      const masked = entries?.map((each) =>
        withholdInEntry(secrets.maskEntry(each), disclosure.rule),
      );
      return masked && { entries: masked };
    });
    // Only a child knows the private values of its proposals, so their copies stay.
    const proposals = log.proposals.map((each) =>
      each.stack === undefined
        ? { ...each, drifts: each.drifts.map((drift) => withoutPrivateValues(disclosure, drift)) }
        : each,
    );
    this.log = { ...log, proposals };
    this.isUnjudged = false;
  }

  /**
   * Stores the manual edits that a pass is about to revert, so that a crash after the revert does not lose
   * them. If that fails, the revert goes ahead, and they are stored with the status.
   *
   * @param drifts All drift of the objects that are reverted.
   * @param unchecked Those that may contain a secret that is not known yet. They are stored without
   * values, unless the log has those already.
   */
  async recordBeforeRevert(
    drifts: readonly PlannedDrift[],
    unchecked: ReadonlySet<PlannedDrift>,
  ): Promise<void> {
    const { disclosure, setup, source, state } = this.#deps;
    const masks = { secrets: source.inputs.secrets, disclosure };
    const known = identitiesOf(unchecked.size === 0 ? [] : listEdits(this.log));
    function isKnown(each: PlannedDrift): boolean {
      const entry = describePlannedDrift(each, masks);
      return entry.diff === undefined && known.has(driftIdentity(entry));
    }
    const planned = drifts.map((each) =>
      unchecked.has(each) && !isKnown(each) ? asSensitive(each) : each,
    );
    const seenAt = new Date(setup.ports.clock.now()).toISOString();
    const entries = planned.map((each) => {
      const action = each.action === "reverted" ? "open" : each.action;
      return this.#toEntry({ ...describePlannedDrift({ ...each, action }, masks), seenAt });
    });
    const earlier = this.log;
    this.#record(planned, { entries, checkedKeys: new Set(), isBeforeWrites: true });
    if (!hasNewRevert(earlier, this.log, setup.proposalRules.people)) return;
    await state.write(() => ({ edits: this.textToStore })).catch(tolerate(ClusterError));
  }

  record(pass: Omit<PassSummary, "status">): void {
    const { checkedKeys, drift, proposalCandidates, stillContested } = pass;
    const entries = [...drift, ...stillContested].map((each) => this.#toEntry(each));
    const earlier = this.log;
    this.#record(proposalCandidates, { entries, checkedKeys });
    this.present = [...entries, ...listUnchecked(this.log, entries)];
    const { disclosure, source } = this.#deps;
    const manifests = source.desired?.manifests;
    const hasGitChanged = manifests !== this.#comparedManifests;
    if (manifests === undefined || (!hasGitChanged && this.log === earlier)) return;
    this.#comparedManifests = manifests;
    const git = { manifests, withheldEdits: disclosure.keeper.edits };
    // An edit that Git has taken may end some passes after the commit.
    this.log = markAdopted(this.log, git, ({ state }) => hasGitChanged || state === "gone");
  }

  #record(planned: readonly PlannedDrift[], scan: Omit<EditScan, "candidates" | "nowMs">): void {
    const { disclosure, setup } = this.#deps;
    const candidates = this.isProposing ? toCandidates(disclosure, planned) : [];
    const nowMs = setup.ports.clock.now();
    this.log = recordEdits(this.log, { ...scan, candidates, nowMs }, setup.proposalRules);
  }

  /** A value that is private now stays out of the report, also if its variable changes before the commit. */
  #toEntry(drift: DriftStatus): LoggedField {
    const isPrivate = this.#deps.source.privateValues.hideInDrift(drift) !== drift;
    return isPrivate ? { ...drift, isPrivate } : drift;
  }
}

/** A retry of a revert needs no write. A repeat of a reverted edit needs one only if it is proposed again. */
function hasNewRevert(earlier: EditLog, log: EditLog, people: readonly ManagerPattern[]): boolean {
  const reverting = listEdits(log).filter((each) => each.isReverting && isManual(each, people));
  const objects = new Set(reverting.flatMap(entriesOf).map(({ id }) => id));
  function isKnown(edit: LoggedEdit): boolean {
    const isReverted = edit.isReverting === true || edit.state === "reverted";
    return isReverted && entriesOf(edit).some(({ id }) => objects.has(id));
  }
  const proposed = log.proposals.filter(({ isReverting }) => isReverting);
  return (
    !identitiesOf(reverting).isSubsetOf(identitiesOf(listEdits(earlier).filter(isKnown))) ||
    !identitiesOf(proposed).isSubsetOf(identitiesOf(earlier.proposals.filter(isKnown)))
  );
}
