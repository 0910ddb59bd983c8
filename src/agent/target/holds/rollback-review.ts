import { dequal } from "dequal";
import type { ChangedStacks } from "../../../core/changes/content.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { splitDigest } from "../../../core/manifests/render/published-chart.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import { parseHotfixes } from "../../../core/plan/hotfixes/records.ts";
import type { InputsBaseline, StoredRollback } from "../../../core/state/holds/stored-rollback.ts";
import { parseRollouts } from "../../../core/state/records/rollout-history.ts";
import { listFailed } from "../../../core/state/records/stored-failure.ts";
import { isCauseHotfixed } from "../../../core/state/status/incident-status.ts";
import type { CommitWithInputs } from "../../../core/state/status/rollout-record.ts";
import type { DeclarationsOrigin, PinForChildren } from "../../../core/target/facts.ts";
import { COMPARISON_RETRY_MS } from "../../../core/target/holds.ts";
import { type CompareOptions, isKnownChanged, isKnownUnchanged } from "../../source/comparer.ts";
import type { RenderedInputs } from "../../source/inputs.ts";
import { isLowerVersion } from "../../source/version-check.ts";
import type { HoldContext } from "./context.ts";

type Revision = RenderedInputs & { readonly commit: string };
/** A tip and its inputs: the current tip, or the tip when the leader first saw the rollback. */
type TipRecord = NonNullable<StoredRollback["seen"]> & { readonly baseline: InputsBaseline };

/**
 * What happens to the rollback. `held`: the tip would end it, but waits for a window. `undecided`: a
 * comparison has no result yet. `hot-fixed`: the tip changes the cause, but only as a hot-fix would.
 */
type Verdict = "ends" | "held" | "continues" | "hot-fixed" | "undecided";

/** Whose changes may end the rollback. */
type Scope = Pick<CompareOptions, "awaitedFix" | "onlyChildren">;

interface ReviewOptions extends Pick<Scope, "onlyChildren"> {
  readonly isHeldByWindow: () => Promise<boolean>;
}

/**
 * Decides when a rollback ends: once a commit, a declared input (one from Git or the configuration) or a
 * newer chart changes its cause (`awaitedFix`), and no window holds that change. A change in the cluster
 * never ends it, and neither does a failed comparison. Async methods throw `ClusterError`.
 */
export class RollbackReview {
  hasComparisonFailed = false;
  readonly #context: HoldContext;
  #hasNewInputs = false;
  #unreadable: { readonly key: string; readonly untilMs: number } | undefined;

  constructor(context: HoldContext) {
    this.#context = context;
  }

  /** Why the last review has left the rollback in place, although the user may expect its end. */
  explainDoubts({ from }: StoredRollback): readonly string[] {
    const resume = `run: lockstep resume ${this.#context.setup.config.name}`;
    const texts = [
      this.hasComparisonFailed &&
        `the newest commit cannot be compared with ${shortCommit(from)}, which was rolled back, so it does not end the rollback; to apply it, ${resume}`,
      this.#hasNewInputs &&
        `variables or values have changed since the rollback, which keeps the earlier ones; to apply them, fix Git or ${resume}`,
    ];
    return texts.filter((each) => each !== false);
  }

  /**
   * Checks the rollback against the tip, and returns the rollback to store: the same object if
   * nothing has changed, or `undefined` if it has ended.
   * @param rendered The tip's checkout, if it is valid.
   */
  async assess(
    stored: StoredRollback,
    tip: string,
    rendered: Revision | undefined,
    options: ReviewOptions,
  ): Promise<StoredRollback | undefined> {
    const { inputs } = this.#context;
    if (rendered === undefined && stored.seen !== undefined) return stored;
    const rollback = await this.#withAwaitedFix(stored, rendered);
    const current = rendered?.inputs ?? inputs.current;
    const currentBaseline = await this.#readBaseline(current);
    if (currentBaseline === undefined) return rollback;
    const currentTip = {
      commit: tip || rollback.from,
      inputs: currentBaseline.inputs,
      baseline: currentBaseline,
    };
    const recordedTip = await this.#readRecordedTip(rollback, currentTip, options);
    const verdict = rendered && (await this.#decide(rollback, recordedTip, currentTip, options));
    if (verdict === "ends") return undefined;
    const updatedTip = updateTipRecord(recordedTip, verdict, currentTip);
    this.#hasNewInputs =
      rendered?.inputsId !== undefined && currentBaseline.inputs !== recordedTip.inputs;
    if (dequal(rollback.seen, updatedTip)) return rollback;
    if (rendered !== undefined && updatedTip.baseline.inputs === currentBaseline.inputs) {
      await inputs.storeUnapplied(current);
    }
    return { ...rollback, seen: updatedTip };
  }

  /** A failed attempt is repeated after a wait, or at once for another tip. */
  async #withAwaitedFix(
    rollback: StoredRollback,
    tip: Revision | undefined,
  ): Promise<StoredRollback> {
    const { awaitedFix: known, from, fromInputs, since, to, toInputs } = rollback;
    const nowMs = this.#context.setup.ports.clock.now();
    const key = [since, tip?.commit, tip?.inputsId].join();
    if (known || !tip || (this.#unreadable?.key === key && nowMs < this.#unreadable.untilMs)) {
      return rollback;
    }
    const { failure, rollouts } = (await this.#context.state.read()).content;
    const undone = parseRollouts(rollouts).find(
      (each) => each.commit === from && each.trigger !== "rollback",
    );
    const awaitedFix = await this.#context.comparer.findAwaitedFix(
      { commit: to, inputs: toInputs },
      { commit: from, inputs: fromInputs },
      listFailed(undone, failure),
    );
    const objects = [...(awaitedFix?.objects ?? [])];
    if (awaitedFix) return { ...rollback, awaitedFix: { ...awaitedFix, objects } };
    this.#unreadable = { key, untilMs: nowMs + COMPARISON_RETRY_MS };
    return rollback;
  }

  /**
   * Identifies the current inputs. `undefined` for a child that is about to restart with another
   * declaration.
   */
  async #readBaseline(current: Revision["inputs"]): Promise<InputsBaseline | undefined> {
    const { ancestorPins, inputs } = this.#context;
    const { config, ports } = this.#context.setup;
    const ids = { inputs: await inputs.idOf(current), declared: await inputs.idOfDeclared() };
    const origins = config.parent && ancestorPins()?.map(({ origin }) => origin);
    if (config.parent !== undefined && origins === undefined) return undefined;
    function digestOf(key: keyof DeclarationsOrigin): string {
      return ports.digest(JSON.stringify(origins?.map((each) => each?.[key]))).slice(-20);
    }
    const areOriginsKnown = origins?.every((each) => each !== undefined) === true;
    return {
      ...ids,
      ...(current.helm.chart && { chart: current.helm.chart.version }),
      ...(areOriginsKnown && {
        above: { declared: digestOf("declared"), inputs: digestOf("inputs") },
      }),
    };
  }

  /**
   * What Git had when the rollback began. An ancestor's window keeps the newest commit and declaration
   * from a child, so they take that place when they arrive.
   */
  async #readRecordedTip(
    { awaitedFix, seen, to, toInputs }: StoredRollback,
    tip: TipRecord,
    { onlyChildren }: ReviewOptions,
  ): Promise<TipRecord> {
    const parentPin = this.#context.parentPin() ?? {};
    if (seen === undefined) return withHeldChange(tip, this.#context.setup.config, parentPin);
    const { isBehindTip, isReleased, isSourceUnread } = parentPin;
    const { heldAbove, ...recorded } = { ...tip, ...seen };
    if (heldAbove === undefined || isBehindTip || isSourceUnread) return { ...tip, ...seen };
    const scope = { awaitedFix, onlyChildren };
    const isRevert = isKnownUnchanged(
      await this.#compare({ commit: to, inputs: toInputs }, tip, scope),
    );
    // The held declaration is not known, so a new one counts only as a revert, or if a trailer names the child.
    const { baseline } = isRevert || isReleased ? recorded : tip;
    return { ...recorded, baseline: { ...baseline, commit: heldAbove } };
  }

  /**
   * Decides whether the tip ends the rollback. A commit that predates the rollback does not count, whether a
   * window or a suspension has held it: it was not written as a fix.
   */
  async #decide(
    rollback: StoredRollback,
    recordedTip: TipRecord,
    tip: TipRecord,
    { isHeldByWindow, onlyChildren }: ReviewOptions,
  ): Promise<Verdict> {
    const scope = { onlyChildren, awaitedFix: rollback.awaitedFix };
    const verdict = await this.#assessLaterChanges(rollback, recordedTip, tip, scope);
    if (verdict !== "ends") return verdict;
    // A fix that was waiting for its window before the hot-fix began stays a fix.
    const isHotfix = recordedTip.isHeld !== true && (await this.#isOnlyHotfix(rollback, tip));
    if (isHotfix !== false) return isHotfix ? "hot-fixed" : "undecided";
    return (await isHeldByWindow()) ? "held" : "ends";
  }

  /**
   * A hot-fix is made on the earlier version, so its commit says nothing for the one that was rolled back.
   * A render may spread an edit over other fields, so this asks only whether the undone change is still there.
   */
  async #isOnlyHotfix(rollback: StoredRollback, tip: TipRecord): Promise<boolean | undefined> {
    const { awaitedFix, from, fromInputs, to, toInputs } = rollback;
    const { records } = parseHotfixes((await this.#context.state.read()).content.hotfixes);
    const active = records.filter(({ end }) => end === undefined);
    if (awaitedFix === undefined || !isCauseHotfixed(awaitedFix, active)) return false;
    return this.#context.comparer.keepsUndoneChange(
      { to: { commit: to, inputs: toInputs }, from: { commit: from, inputs: fromInputs }, tip },
      awaitedFix,
    );
  }

  /**
   * Returns `ends` if the cause has changed since the leader first saw the rollback, or
   * now matches the rollback's target.
   */
  async #assessLaterChanges(
    rollback: StoredRollback,
    recordedTip: TipRecord,
    tip: TipRecord,
    scope: Scope,
  ): Promise<Verdict> {
    // Unless the declared inputs changed, compare both commits with the same inputs, so that a change in
    // the cluster makes no difference.
    const isDeclaredChange = hasDeclaredChange(recordedTip.baseline, tip.baseline);
    const hasRecordedInputs = tip.inputs === recordedTip.inputs;
    const from = {
      commit: rollback.from,
      inputs: isDeclaredChange || hasRecordedInputs ? rollback.fromInputs : tip.inputs,
    };
    const changeSinceBadCommit = await this.#compare(from, tip, scope);
    this.hasComparisonFailed = changeSinceBadCommit === "unknown";
    if (isKnownUnchanged(changeSinceBadCommit)) return "continues";
    if (changeSinceBadCommit === "pending" || (await this.#mayMirrorLag(tip.commit, from.commit))) {
      return "undecided";
    }
    const before = {
      commit: comparedCommitOf(recordedTip),
      inputs: isDeclaredChange ? recordedTip.baseline.inputs : tip.inputs,
    };
    const changeSinceRecordedTip = isKnownChanged(changeSinceBadCommit)
      ? await this.#compare(before, tip, scope)
      : "pending";
    // The comparison is `unknown` if the recorded tip was invalid, because its inputs were then not stored.
    // In that case, a change of the declared inputs is enough to end the rollback.
    if (
      isKnownChanged(changeSinceRecordedTip) ||
      (changeSinceRecordedTip === "unknown" && isDeclaredChange)
    ) {
      return "ends";
    }
    if (
      (isDeclaredChange || hasRecordedInputs) &&
      (await this.#isReverted(rollback, before, tip, scope))
    ) {
      return "ends";
    }
    return isKnownUnchanged(changeSinceRecordedTip) ? "continues" : "undecided";
  }

  /**
   * Whether Git has reverted the cause. A revert that came before the rollback, and with other changes,
   * counts only once the stack has changed since `recordedTip`.
   */
  async #isReverted(
    { to, toInputs }: StoredRollback,
    recordedTip: CommitWithInputs,
    tip: CommitWithInputs,
    scope: Scope,
  ): Promise<boolean> {
    // Do not end a rollback that has not begun: a closed window would then keep the stack at the bad
    // rollout.
    const [newest] = parseRollouts((await this.#context.state.read()).content.rollouts);
    if (newest !== undefined && newest.trigger !== "rollback") return false;
    const whole = { ...scope, awaitedFix: undefined };
    const isNew = isKnownChanged(await this.#compare(recordedTip, tip, whole));
    return isKnownUnchanged(
      await this.#compare({ commit: to, inputs: toInputs }, tip, isNew ? scope : whole),
    );
  }

  async #compare(
    before: CommitWithInputs,
    after: CommitWithInputs,
    scope: Scope,
  ): Promise<ChangedStacks> {
    return this.#context.comparer.compare(before, after, { ...scope, ignoresSuffix: true });
  }

  /** Whether the source is a mirror that may not have the rolled-back commit (`from`) yet. */
  async #mayMirrorLag(tip: string, from: string): Promise<boolean> {
    const { config, ports } = this.#context.setup;
    if (config.source.mirror !== true || tip === from) return false;
    return (await ports.source.relate(from, tip).catch(tolerate(SourceError))) !== "ancestor";
  }
}

/** Adds the commit that an ancestor's window holds, if it may change this child. */
function withHeldChange(
  tip: TipRecord,
  { name, parent }: StackConfig,
  { isBehindTip, window }: PinForChildren,
): TipRecord {
  const mayBeChanged = window === undefined || window.mayChangeAll || window.stacks.has(name);
  const heldAbove = (parent?.sharesCommit === true ? window?.commit : undefined) ?? tip.commit;
  return isBehindTip && mayBeChanged ? { ...tip, heldAbove } : tip;
}

function comparedCommitOf({ baseline, commit }: TipRecord): string {
  return baseline.commit ?? commit;
}

/** Whether Git, the configuration or a newer chart has changed the inputs. */
function hasDeclaredChange(before: InputsBaseline, currentBaseline: InputsBaseline): boolean {
  if (before.declared === currentBaseline.declared) {
    // A version that was recorded without its digest may be the same chart.
    const { chart } = currentBaseline;
    const isSameChart = before.chart === chart || before.chart === splitDigest(chart ?? "").tag;
    return !isSameChart && !isOlderChart(before, currentBaseline);
  }
  // A changed declaration does not count if only an ancestor's inputs changed, because the ancestor may
  // have rendered a variable from the cluster into it.
  const [ancestorsBefore, ancestorsNow] = [before.above, currentBaseline.above];
  return (
    ancestorsBefore === undefined ||
    ancestorsBefore.declared !== ancestorsNow?.declared ||
    ancestorsBefore.inputs === ancestorsNow.inputs
  );
}

function updateTipRecord(
  recordedTip: TipRecord,
  verdict: Verdict | undefined,
  { commit, baseline }: TipRecord,
): TipRecord {
  if (verdict === "held") return { ...recordedTip, isHeld: true };
  if (verdict !== "continues" && verdict !== "hot-fixed") return recordedTip;
  const next = nextBaseline(recordedTip.baseline, baseline, commit);
  // The commit of a hot-fix must not count later either, when the hot-fix has expired.
  const skipped = verdict === "hot-fixed" && { commit };
  return { ...recordedTip, isHeld: false, baseline: { ...next, ...skipped } };
}

/** The inputs that the next review compares with, so that it sees only later changes. */
function nextBaseline(
  before: InputsBaseline,
  currentBaseline: InputsBaseline,
  commit: string,
): InputsBaseline {
  const keepsChart =
    before.declared === currentBaseline.declared && isOlderChart(before, currentBaseline);
  return {
    ...before,
    ...currentBaseline,
    ...(before.inputs !== currentBaseline.inputs && { commit }),
    ...(keepsChart && { chart: before.chart }),
  };
}

/** Whether the chart version went down, as when a repository withdraws the version that failed. */
function isOlderChart(before: InputsBaseline, currentBaseline: InputsBaseline): boolean {
  return isLowerVersion(currentBaseline.chart ?? "", before.chart ?? "");
}
