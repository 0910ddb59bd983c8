import { declaresChildren } from "../../core/config/children/tree.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import {
  countUnreported,
  parseRollouts,
  serializeRollouts,
} from "../../core/plan/inventory/rollout-history.ts";
import type { StoredState } from "../../core/plan/inventory/state-config-map.ts";
import { parseRollback } from "../../core/plan/inventory/stored-rollback.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { rolloutOf } from "../../core/plan/stacks/rollout.ts";
import type { RolloutRecord } from "../../core/report/documents/rollout-record.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import {
  findChildChanges,
  findChildRollouts,
  withChildProgress,
} from "../../core/report/history/children.ts";
import { findManualRepairs } from "../../core/report/history/manual-repairs.ts";
import {
  assessProgress,
  findChanges,
  hasChanges,
  type Progress,
} from "../../core/report/history/observation.ts";
import {
  addChanges,
  beginRollout,
  endRollout,
  findFirstFailure,
  hasSameContent,
  isAt,
  type Origin,
} from "../../core/report/history/transitions.ts";
import type { Execution } from "../apply/executor.ts";
import type { ChildStacks } from "../children/child-stacks.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { digestContent } from "../source/revision-content.ts";
import type { SourceTracker } from "../source/tracker.ts";
import type { StateStore } from "../state/store.ts";
import type { PlannedPass } from "./planning/planner-state.ts";

type Records = readonly RolloutRecord[];

interface Parts {
  readonly setup: StackSetup;
  readonly source: SourceTracker;
  readonly state: Pick<StateStore, "current" | "suspension">;
  readonly children: Pick<ChildStacks, "listRollouts">;
}

/**
 * Keeps the history of a stack's rollouts in its state. A beginning is stored before the writes that
 * it describes. An outcome can be observed again, so it waits for the next write of the status.
 */
export class RolloutRecorder {
  readonly #parts: Parts;
  #parsed: { readonly text: string; readonly records: Records } = { text: "", records: [] };
  /** A history that is not stored yet. It holds only while the stored one is `base`. */
  #unstored: { readonly base: string; readonly text: string } | undefined;
  /** The last commit that was fully rolled out. Only its inputs can make it roll out again. */
  #doneCommit = "";

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Newest first, with an outcome that may not be stored yet. */
  get records(): Records {
    const text = this.storedText(this.#parts.state.current?.content);
    if (text !== this.#parsed.text) this.#parsed = { text, records: parseRollouts(text) };
    return this.#parsed.records;
  }

  /** The history to write over a state. */
  storedText(stored: StoredState | undefined): string {
    const { rollouts = "" } = stored ?? {};
    return this.#unstored?.base === rollouts ? this.#unstored.text : rollouts;
  }

  restore(status: StackStatus | undefined): void {
    this.#unstored = undefined;
    this.#doneCommit = status && rolloutOf(status) === "complete" ? status.revision : "";
  }

  /** The history to store before the plan's steps; `undefined` if the stored one will do. */
  async prepare({ plan, snapshot }: PlannedPass): Promise<string | undefined> {
    const { records } = this;
    const children = this.#parts.children.listRollouts(this.#parts.setup.config);
    const own = hasChanges(plan) ? [findChanges(plan, snapshot)] : [];
    if (own.length + children.length === 0 && snapshot.isRollback !== true) return undefined;
    const origin = this.#origin(snapshot);
    const isSame = hasSameContent(records[0], origin);
    const begins =
      this.#isRollbackDue(origin) ||
      (own.length > 0 && !isSame) ||
      (!isAt(records[0], origin) && findChildRollouts(children, origin, records[0]).length > 0);
    if (!begins && !isSame) return undefined;
    const begun = begins ? await this.#begin(records, origin) : records;
    const next = addChanges(begun, [...own, ...findChildChanges(children, begun)], this.#mask);
    return next === records ? undefined : this.#serialize(next);
  }

  /** Adds the manual repairs to a status, unless the active revision has succeeded before. */
  withManualRepairs(status: StackStatus, previous: StackStatus, snapshot: Snapshot): StackStatus {
    const { records } = this;
    const { people } = snapshot.rules;
    const manualRepairs = findManualRepairs(status, { previous, records, people });
    if (manualRepairs.length === 0 || snapshot.isRollback === true) return status;
    const origin = this.#origin(snapshot);
    const isProven = records.some(
      (each) => each.outcome === "succeeded" && hasSameContent(each, origin),
    );
    return isProven ? status : { ...status, manualRepairs, inSync: false };
  }

  /** Notes the outcome that a pass of the leader shows. @param status Without the children. */
  async observe(snapshot: Snapshot, execution: Execution, status: StackStatus): Promise<void> {
    const { children, setup, source, state } = this.#parts;
    if (state.current === undefined || state.suspension !== undefined) return;
    if (status.otherAgent !== undefined || !source.isCurrent(status.revision)) return;
    const { rollouts: base = "" } = state.current.content;
    const { records } = this;
    if (records[0]?.outcome === "succeeded") {
      if (status.rollout === "complete") this.#doneCommit = status.revision;
      return;
    }
    const progress = withChildProgress(
      assessProgress(status, execution.results),
      children.listRollouts(setup.config),
    );
    const begun = await this.#findSubject(records, snapshot, progress);
    if (begun === undefined) return;
    if (progress.isDone) this.#doneCommit = status.revision;
    const next = endRollout(
      begun,
      { ...this.#withOrigin(progress, begun), now: this.#now },
      this.#mask,
    );
    if (next !== records) this.#unstored = { base, text: this.#serialize(next) };
  }

  /** After `resume`, the newest commit may have nothing to do with the failure. */
  #withOrigin(progress: Progress, records: Records): Progress {
    if (progress.cause === undefined || declaresChildren(this.#parts.setup.config)) return progress;
    const first = findFirstFailure(records);
    if (first === undefined) return progress;
    const cause = `the change of ${shortCommit(first)} failed again: ${progress.cause}`;
    return { ...progress, cause };
  }

  /**
   * The history whose newest rollout `progress` describes. A revision that is done without a write
   * gets a record if it is the first one, or replaces one that did not succeed.
   */
  async #findSubject(
    records: Records,
    snapshot: Snapshot,
    { isDone, cause }: Progress,
  ): Promise<Records | undefined> {
    const { children, setup } = this.#parts;
    const [newest] = records;
    if (!isDone && (cause === undefined || newest?.outcome !== "in-progress")) return undefined;
    const origin = this.#origin(snapshot);
    // The content of a parent does not show that a later commit has repaired a child.
    const mayBeRepair =
      newest?.outcome === "failed" && children.listRollouts(setup.config).length > 0;
    if (mayBeRepair ? isAt(newest, origin) : hasSameContent(newest, origin)) return records;
    if (!isDone || ["observe", "off"].includes(setup.config.mode)) return undefined;
    return this.#begin(records, newest === undefined ? { ...origin, trigger: "found" } : origin);
  }

  #origin(snapshot: Snapshot): Origin {
    const { desired, digest, isRollback, memos } = snapshot;
    const { inputs, pins } = this.#parts.source;
    const revision: Omit<Origin, "trigger"> = {
      commit: desired.revision,
      ...(inputs.id !== undefined && { inputs: inputs.id }),
      ...(pins.overrodeWindow && { overrodeWindow: true }),
      content: memos.call(digestContent, desired.manifests, digest),
    };
    if (isRollback === true) return { trigger: "rollback", ...revision };
    const [newest] = this.records;
    const isKnownCommit = [this.#doneCommit, newest?.commit].includes(revision.commit);
    const hasNewInputs = isKnownCommit && newest?.inputs !== revision.inputs;
    return { trigger: hasNewInputs ? "inputs" : "commit", ...revision };
  }

  /** A stack's own rollback is recorded even if it changes nothing, because a command waits for it. */
  #isRollbackDue(origin: Origin): boolean {
    const [newest] = this.records;
    if (origin.trigger !== "rollback") return false;
    if (newest?.trigger === "rollback" && isAt(newest, origin)) return false;
    return parseRollback(this.#parts.state.current?.content.rollback)?.to === origin.commit;
  }

  async #begin(records: Records, origin: Origin): Promise<Records> {
    const { setup, source } = this.#parts;
    // A removed child is at its parent's commit, which its own repository may not have.
    const { message, author } =
      setup.config.parent?.isRemoved === true
        ? { message: "", author: "" }
        : await setup.ports.source.readCommit(origin.commit).catch((error: unknown) => {
            if (!(error instanceof SourceError)) throw error;
            return { message: source.active?.message ?? "", author: "" };
          });
    return beginRollout(records, { ...origin, message, author, now: this.#now }, this.#mask);
  }

  #serialize(records: Records): string {
    const { setup, state } = this.#parts;
    if (setup.config.reports.history !== true) return serializeRollouts(records);
    const mark = state.current?.content.reportedRollouts;
    return serializeRollouts(records, countUnreported(records, mark));
  }

  get #now(): string {
    return new Date(this.#parts.setup.ports.clock.now()).toISOString();
  }

  readonly #mask = (text: string): string => this.#parts.source.inputs.secrets.mask(text);
}
