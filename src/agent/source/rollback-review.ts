import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import { splitDigest } from "../../core/manifests/render/published-chart.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import type { InputsBaseline, StoredRollback } from "../../core/plan/inventory/stored-rollback.ts";
import type {
  ChangedStacks,
  CommitWithInputs,
  DeclarationsOrigin,
} from "../../core/target/facts.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import { type Comparer, isKnownChanged, isKnownUnchanged } from "./comparer.ts";
import type { RenderedInputs, StackInputs } from "./inputs.ts";
import { isLowerVersion } from "./version-check.ts";

type Revision = RenderedInputs & { readonly commit: string };
/** A tip and its inputs: the current tip, or the tip when the leader first saw the rollback. */
type TipRecord = NonNullable<StoredRollback["seen"]> & { readonly baseline: InputsBaseline };

/**
 * What happens to the rollback. `held`: the tip would end it, but waits for a window. `undecided`: a
 * comparison has no result yet.
 */
type Verdict = "ends" | "held" | "continues" | "undecided";

interface Deps {
  readonly state: Pick<StateStore, "read">;
  readonly inputs: Pick<StackInputs, "current" | "idOf" | "idOfDeclared" | "storeUnapplied">;
  readonly comparer: Comparer;
  readonly ancestorPins: () =>
    | readonly { readonly origin?: DeclarationsOrigin | undefined }[]
    | undefined;
}

export function originOf(
  { commit, inputs, inputsId }: Revision,
  config: StackConfig,
): DeclarationsOrigin {
  const { helm, kustomize, commonMetadata, substitute, children, parent } = config;
  const { chart, unpinned = [] } = inputs.helm;
  // A child's settings are left out, because the origins of its ancestors determine them.
  const settings =
    parent === undefined ? [helm, kustomize, commonMetadata, substitute, children] : [];
  return { declared: [commit, chart, ...settings, ...unpinned], inputs: inputsId };
}

/**
 * Decides when a rollback ends: once a commit, a declared input (one from Git or the configuration) or a
 * newer chart changes what the stack renders, and no window holds that change. A change in the cluster
 * never ends it, and neither does a failed comparison. Async methods throw `ClusterError`.
 */
export class RollbackReview {
  readonly #setup: Pick<StackSetup, "config" | "ports">;
  readonly #deps: Deps;
  #hasComparisonFailed = false;
  #hasNewInputs = false;
  /** For a parent: the children whose change may end the rollback, unless all may. */
  onlyChildren: readonly string[] | undefined;

  constructor(setup: Pick<StackSetup, "config" | "ports">, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  get hasComparisonFailed(): boolean {
    return this.#hasComparisonFailed;
  }

  warningsOf({ from }: StoredRollback): readonly Warning[] {
    const resume = `run: lockstep resume ${this.#setup.config.name}`;
    const texts = [
      this.#hasComparisonFailed &&
        `the newest commit cannot be compared with ${shortCommit(from)}, which was rolled back, so it does not end the rollback; to apply it, ${resume}`,
      this.#hasNewInputs &&
        `variables or values have changed since the rollback, which keeps the earlier ones; to apply them, fix Git or ${resume}`,
    ];
    return texts.flatMap((what) => (what === false ? [] : [{ where: "rollback", what }]));
  }

  /**
   * Checks the rollback against the tip, and returns the rollback to store: the same object if
   * nothing has changed, or `undefined` if it has ended.
   * @param rendered The tip's checkout, if it is valid.
   */
  async assess(
    rollback: StoredRollback,
    tip: string,
    rendered: Revision | undefined,
    isHeldByWindow: () => Promise<boolean>,
  ): Promise<StoredRollback | undefined> {
    const { inputs } = this.#deps;
    if (rendered === undefined && rollback.seen !== undefined) return rollback;
    const current = rendered?.inputs ?? inputs.current;
    const currentBaseline = await this.#readBaseline(current);
    if (currentBaseline === undefined) return rollback;
    const tipWithInputs = { commit: tip || rollback.from, inputs: currentBaseline.inputs };
    const recordedTip: TipRecord = {
      ...tipWithInputs,
      baseline: currentBaseline,
      ...rollback.seen,
    };
    const verdict =
      rendered &&
      (await this.#decide(
        rollback,
        recordedTip,
        { ...tipWithInputs, baseline: currentBaseline },
        isHeldByWindow,
      ));
    if (verdict === "ends") return undefined;
    const updatedTip = updateTipRecord(recordedTip, verdict, currentBaseline);
    this.#hasNewInputs =
      rendered?.inputsId !== undefined && currentBaseline.inputs !== recordedTip.inputs;
    if (dequal(rollback.seen, updatedTip)) return rollback;
    if (rendered !== undefined && updatedTip.baseline.inputs === currentBaseline.inputs) {
      await inputs.storeUnapplied(current);
    }
    return { ...rollback, seen: updatedTip };
  }

  /**
   * Identifies the current inputs. `undefined` for a child that is about to restart with another
   * declaration.
   */
  async #readBaseline(current: Revision["inputs"]): Promise<InputsBaseline | undefined> {
    const { ancestorPins, inputs } = this.#deps;
    const { config, ports } = this.#setup;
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
   * Decides whether the tip ends the rollback. A commit that predates the rollback counts only if a
   * window held it. Otherwise a commit that was waiting for another reason, such as a suspension,
   * would end the rollback before anything was rolled back.
   */
  async #decide(
    rollback: StoredRollback,
    recordedTip: TipRecord,
    tip: TipRecord,
    isHeldByWindow: () => Promise<boolean>,
  ): Promise<Verdict> {
    const verdict = await this.#assessLaterChanges(rollback, recordedTip, tip);
    if (verdict === "ends") return (await isHeldByWindow()) ? "held" : "ends";
    if (verdict === "undecided" || recordedTip.isHeld === false) return verdict;
    const changeSinceBadCommit = await this.#compare(
      { commit: rollback.from, inputs: tip.inputs },
      tip,
    );
    if (!isKnownChanged(changeSinceBadCommit)) {
      return isKnownUnchanged(changeSinceBadCommit) ? "continues" : "undecided";
    }
    if (await isHeldByWindow()) return "held";
    return recordedTip.isHeld === true ? "ends" : "continues";
  }

  /**
   * Returns `ends` if the stack's content has changed since the leader first saw the rollback, or
   * now matches the rollback's target.
   */
  async #assessLaterChanges(
    rollback: StoredRollback,
    recordedTip: TipRecord,
    tip: TipRecord,
  ): Promise<Verdict> {
    // Unless the declared inputs changed, compare both commits with the same inputs, so that a change in
    // the cluster makes no difference.
    const isDeclaredChange = hasDeclaredChange(recordedTip.baseline, tip.baseline);
    const hasRecordedInputs = tip.inputs === recordedTip.inputs;
    const from = {
      commit: rollback.from,
      inputs: isDeclaredChange || hasRecordedInputs ? rollback.fromInputs : tip.inputs,
    };
    const changeSinceBadCommit = await this.#compare(from, tip);
    this.#hasComparisonFailed = changeSinceBadCommit === "unknown";
    if (isKnownUnchanged(changeSinceBadCommit)) return "continues";
    if (changeSinceBadCommit === "pending" || (await this.#mayMirrorLag(tip.commit, from.commit))) {
      return "undecided";
    }
    const before = {
      commit: recordedTip.commit,
      inputs: isDeclaredChange ? recordedTip.baseline.inputs : tip.inputs,
    };
    const changeSinceRecordedTip = isKnownChanged(changeSinceBadCommit)
      ? await this.#compare(before, tip)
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
      (await this.#tipMatchesRollbackTarget(rollback, tip))
    ) {
      return "ends";
    }
    return isKnownUnchanged(changeSinceRecordedTip) ? "continues" : "undecided";
  }

  /** Whether the tip has the same content as the commit that the stack was rolled back to. */
  async #tipMatchesRollbackTarget(
    { to, toInputs }: StoredRollback,
    tip: CommitWithInputs,
  ): Promise<boolean> {
    // Do not end a rollback that has not begun: a closed window would then keep the stack at the bad
    // rollout.
    const [newest] = parseRollouts((await this.#deps.state.read()).content.rollouts);
    if (newest !== undefined && newest.trigger !== "rollback") return false;
    return isKnownUnchanged(await this.#compare({ commit: to, inputs: toInputs }, tip));
  }

  async #compare(before: CommitWithInputs, after: CommitWithInputs): Promise<ChangedStacks> {
    return this.#deps.comparer.compare(before, after, {
      ignoresSuffix: true,
      onlyChildren: this.onlyChildren,
    });
  }

  /** Whether the source is a mirror that may not have the rolled-back commit (`from`) yet. */
  async #mayMirrorLag(tip: string, from: string): Promise<boolean> {
    const { config, ports } = this.#setup;
    if (config.source.mirror !== true || tip === from) return false;
    return (await ports.source.relate(from, tip).catch(tolerate(SourceError))) !== "ancestor";
  }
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
  currentBaseline: InputsBaseline,
): TipRecord {
  if (verdict === "held") return { ...recordedTip, isHeld: true };
  if (verdict !== "continues") return recordedTip;
  return {
    ...recordedTip,
    isHeld: false,
    baseline: nextBaseline(recordedTip.baseline, currentBaseline),
  };
}

/** The inputs that the next review compares with, so that it sees only later changes. */
function nextBaseline(before: InputsBaseline, currentBaseline: InputsBaseline): InputsBaseline {
  const keepsChart =
    before.declared === currentBaseline.declared && isOlderChart(before, currentBaseline);
  return { ...before, ...currentBaseline, ...(keepsChart && { chart: before.chart }) };
}

/** Whether the chart version went down, as when a repository withdraws the version that failed. */
function isOlderChart(before: InputsBaseline, currentBaseline: InputsBaseline): boolean {
  return isLowerVersion(currentBaseline.chart ?? "", before.chart ?? "");
}
