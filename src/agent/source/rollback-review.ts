import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import type { InputsBaseline, StoredRollback } from "../../core/plan/inventory/stored-rollback.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import { isLowerVersion } from "./chart-tracker.ts";
import {
  type CommitWithInputs,
  type Comparer,
  type Difference,
  isChange,
  isSame,
} from "./comparer.ts";
import type { RenderedInputs, StackInputs } from "./inputs.ts";

/** What a parent's declarations were rendered from. */
export interface Origin {
  /** What changes only with a commit, a new chart or the agent's configuration. */
  readonly declared: readonly unknown[];
  readonly inputs: string | undefined;
}

type Revision = RenderedInputs & { readonly commit: string };
type Seen = NonNullable<StoredRollback["seen"]> & { readonly baseline: InputsBaseline };

/**
 * `held`: the tip ends the rollback once a window lets it begin. `open`: a comparison has no result yet.
 */
type Verdict = "over" | "held" | "stays" | "open";

interface Parts {
  readonly state: Pick<StateStore, "read">;
  readonly inputs: Pick<StackInputs, "current" | "idOf" | "identifyDeclared" | "keep">;
  readonly comparer: Comparer;
  readonly ancestorPins: () => readonly { readonly origin?: Origin | undefined }[] | undefined;
}

export function originOf({ commit, inputs, inputsId }: Revision, config: StackConfig): Origin {
  const { helm, kustomize, commonMetadata, substitute, children, parent } = config;
  // A child's settings follow from the origins of its ancestors.
  const settings =
    parent === undefined ? [helm, kustomize, commonMetadata, substitute, children] : [];
  return { declared: [commit, inputs.helm.chart, ...settings], inputs: inputsId };
}

/**
 * Decides when a rollback ends: once a commit, a declared input or a newer chart changes what the stack
 * renders, and no window holds that change. A change in the cluster never ends it, and neither does a failed
 * comparison. Async methods throw `ClusterError`.
 */
export class RollbackReview {
  readonly #setup: Pick<StackSetup, "config" | "ports">;
  readonly #parts: Parts;
  #hasComparisonFailed = false;
  #hasNewInputs = false;

  constructor(setup: Pick<StackSetup, "config" | "ports">, parts: Parts) {
    this.#setup = setup;
    this.#parts = parts;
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
   * The rollback to store: the same object if nothing has changed, and `undefined` if it is over.
   * @param rendered The tip's checkout, if it is valid.
   */
  async assess(
    rollback: StoredRollback,
    tip: string,
    rendered: Revision | undefined,
    isHeldByWindow: () => Promise<boolean>,
  ): Promise<StoredRollback | undefined> {
    const { inputs } = this.#parts;
    if (rendered === undefined && rollback.seen !== undefined) return rollback;
    const current = rendered?.inputs ?? inputs.current;
    const now = await this.#readBaseline(current);
    if (now === undefined) return rollback;
    const first = { commit: tip || rollback.from, inputs: now.inputs };
    const seen: Seen = { ...first, baseline: now, ...rollback.seen };
    const verdict =
      rendered && (await this.#decide(rollback, seen, { ...first, baseline: now }, isHeldByWindow));
    if (verdict === "over") return undefined;
    const next = nextSeen(seen, verdict, now);
    this.#hasNewInputs = rendered?.inputsId !== undefined && now.inputs !== seen.inputs;
    if (dequal(rollback.seen, next)) return rollback;
    if (rendered !== undefined && next.baseline.inputs === now.inputs) await inputs.keep(current);
    return { ...rollback, seen: next };
  }

  /**
   * Identifies the current inputs. `undefined` for a child that is about to restart with another
   * declaration.
   */
  async #readBaseline(current: Revision["inputs"]): Promise<InputsBaseline | undefined> {
    const { ancestorPins, inputs } = this.#parts;
    const { config, ports } = this.#setup;
    const ids = { inputs: await inputs.idOf(current), declared: await inputs.identifyDeclared() };
    const origins = config.parent && ancestorPins()?.map(({ origin }) => origin);
    if (config.parent !== undefined && origins === undefined) return undefined;
    function digestOf(key: keyof Origin): string {
      return ports.digest(JSON.stringify(origins?.map((each) => each?.[key]))).slice(-20);
    }
    const isKnown = origins?.every((each) => each !== undefined) === true;
    return {
      ...ids,
      ...(current.helm.chart && { chart: current.helm.chart.version }),
      ...(isKnown && { above: { declared: digestOf("declared"), inputs: digestOf("inputs") } }),
    };
  }

  /**
   * A commit that is older than the rollback ends it only if a window held that commit. One that waited for
   * anything else, such as a suspension, would end the rollback before it has begun.
   */
  async #decide(
    rollback: StoredRollback,
    seen: Seen,
    tip: Seen,
    isHeldByWindow: () => Promise<boolean>,
  ): Promise<Verdict> {
    const verdict = await this.#findLaterChange(rollback, seen, tip);
    if (verdict === "over") return (await isHeldByWindow()) ? "held" : "over";
    if (verdict === "open" || seen.isHeld === false) return verdict;
    const sinceFrom = await this.#compare({ commit: rollback.from, inputs: tip.inputs }, tip);
    if (!isChange(sinceFrom)) return isSame(sinceFrom) ? "stays" : "open";
    if (await isHeldByWindow()) return "held";
    return seen.isHeld === true ? "over" : "stays";
  }

  /** `over` if the stack's content has changed since the leader first saw the rollback. */
  async #findLaterChange(rollback: StoredRollback, seen: Seen, tip: Seen): Promise<Verdict> {
    // Unless the declared inputs changed, compare both commits with the same inputs, so that a change in
    // the cluster makes no difference.
    const isDeclaredChange = hasDeclaredChange(seen.baseline, tip.baseline);
    const isAsSeen = tip.inputs === seen.inputs;
    const from = {
      commit: rollback.from,
      inputs: isDeclaredChange || isAsSeen ? rollback.fromInputs : tip.inputs,
    };
    const sinceFrom = await this.#compare(from, tip);
    this.#hasComparisonFailed = sinceFrom === "unknown";
    if (isSame(sinceFrom)) return "stays";
    if (sinceFrom === "pending" || (await this.#mayLag(tip.commit, from.commit))) return "open";
    const before = {
      commit: seen.commit,
      inputs: isDeclaredChange ? seen.baseline.inputs : tip.inputs,
    };
    const sinceSeen = isChange(sinceFrom) ? await this.#compare(before, tip) : "pending";
    // A comparison is `unknown` if the earlier tip was invalid, because its inputs were not stored. A
    // declared change then ends the rollback.
    if (isChange(sinceSeen) || (sinceSeen === "unknown" && isDeclaredChange)) return "over";
    if ((isDeclaredChange || isAsSeen) && (await this.#isRestored(rollback, tip))) return "over";
    return isSame(sinceSeen) ? "stays" : "open";
  }

  /** Whether the tip has the content that the stack has returned to. */
  async #isRestored({ to, toInputs }: StoredRollback, tip: CommitWithInputs): Promise<boolean> {
    // Do not end a rollback that has not begun: a closed window would then keep the stack at the bad
    // rollout.
    const [newest] = parseRollouts((await this.#parts.state.read()).content.rollouts);
    if (newest !== undefined && newest.trigger !== "rollback") return false;
    return isSame(await this.#compare({ commit: to, inputs: toInputs }, tip));
  }

  async #compare(before: CommitWithInputs, after: CommitWithInputs): Promise<Difference> {
    return this.#parts.comparer.compare(before, after, { ignoresSuffix: true });
  }

  /** Whether a mirror may have yet to receive the commit that was rolled back. */
  async #mayLag(tip: string, from: string): Promise<boolean> {
    const { config, ports } = this.#setup;
    if (config.source.mirror !== true || tip === from) return false;
    try {
      return (await ports.source.relate(from, tip)) !== "ancestor";
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      return true;
    }
  }
}

/** Whether Git, the configuration or a newer chart has changed the inputs. */
function hasDeclaredChange(before: InputsBaseline, now: InputsBaseline): boolean {
  if (before.declared === now.declared) {
    return before.chart !== now.chart && !isOlderChart(before, now);
  }
  // A changed declaration does not count if only an ancestor's inputs changed, because the ancestor may
  // have rendered a variable from the cluster into it.
  const [a, b] = [before.above, now.above];
  return a === undefined || a.declared !== b?.declared || a.inputs === b.inputs;
}

function nextSeen(seen: Seen, verdict: Verdict | undefined, now: InputsBaseline): Seen {
  if (verdict === "held") return { ...seen, isHeld: true };
  if (verdict !== "stays") return seen;
  return { ...seen, isHeld: false, baseline: nextBaseline(seen.baseline, now) };
}

/** The baseline for the next review, which must see only what changes from now on. */
function nextBaseline(before: InputsBaseline, now: InputsBaseline): InputsBaseline {
  const keepsChart = before.declared === now.declared && isOlderChart(before, now);
  return { ...before, ...now, ...(keepsChart && { chart: before.chart }) };
}

/** Whether the chart version went down, as when a repository withdraws the version that failed. */
function isOlderChart(before: InputsBaseline, now: InputsBaseline): boolean {
  return isLowerVersion(now.chart ?? "", before.chart ?? "");
}
