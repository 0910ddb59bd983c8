import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import { maskSetItem } from "../../core/report/documents/redaction.ts";
import type { Execution } from "../apply/executor.ts";
import { UnwatchedSecrets } from "../cache/unwatched-secrets.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { OtherStacks } from "../stacks/other-stacks.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { PlannedPass } from "./planning/planner-state.ts";
import type { StatusTracker } from "./status-tracker.ts";

/** How long a pass waits for another stack's first render. The next revert waits as long. */
const OTHER_STACKS_WAIT_MS = 250;

interface Deps {
  readonly setup: StackSetup;
  readonly requests: Pick<SlowRequests, "run">;
  readonly otherStacks: Pick<OtherStacks, "readSecrets">;
  readonly registry: Pick<StackRegistry, "secrets" | "collectSecrets">;
}

interface ExecutionToReport extends Execution {
  /** The edits of the original plan that may contain a value of a Secret that could not be read. */
  readonly withheldEdits?: ReadonlySet<PlannedDrift>;
}

/**
 * Collects secret values for masking. This is needed only if a pass reports live values or messages
 * from the cluster.
 */
export class PassSecretCollector {
  readonly #deps: Deps;
  readonly #status: Pick<StatusTracker, "maskDrift">;
  readonly #unwatchedSecrets: UnwatchedSecrets;
  #hasRestoredDrift = false;
  #isFirstPass = true;
  #isReadingOtherStacks = false;

  constructor(deps: Deps, status: Pick<StatusTracker, "maskDrift">) {
    this.#deps = deps;
    this.#status = status;
    this.#unwatchedSecrets = new UnwatchedSecrets(deps.setup.ports);
  }

  restore(hasDrift: boolean): void {
    this.#hasRestoredDrift = hasDrift;
  }

  /**
   * Collects the secrets that the pass's output may contain.
   * @returns the execution to report. If a Secret could not be read, new edits are marked as
   * sensitive, because they may contain its values.
   */
  async collect(
    execution: Execution,
    { snapshot, index }: PlannedPass,
  ): Promise<ExecutionToReport> {
    const { plan, steps } = execution;
    const { registry } = this.#deps;
    const hasRestoredDrift = this.#hasRestoredDrift;
    this.#hasRestoredDrift = false;
    const isStarting = this.#isFirstPass || hasRestoredDrift;
    this.#isFirstPass = false;
    let reported: ExecutionToReport = execution;
    if (hasRestoredDrift || plan.active.some(({ drifts }) => drifts.length > 0)) {
      const areOtherStacksRead = await this.#readOtherStacks(isStarting);
      const { secrets, uncheckedEdits } = await this.#unwatchedSecrets.read(plan, snapshot, index);
      for (const secret of secrets) {
        registry.secrets.knownSecrets.addSecret(snapshot.rules.name, secret);
      }
      const unchecked = areOtherStacksRead
        ? uncheckedEdits
        : new Set(plan.active.flatMap(({ drifts }) => drifts));
      if (unchecked.size > 0) reported = withholdEdits(execution, unchecked);
    } else if (
      steps.some(({ kind }) => kind === "refused") ||
      plan.active.some(({ cause, error, pending }) => (cause ?? error ?? pending) !== undefined)
    ) {
      registry.collectSecrets();
    }
    // The restored drift may be from a version of Lockstep that masked fewer values.
    if (hasRestoredDrift) this.#status.maskDrift();
    return reported;
  }

  /**
   * Another stack's secrets are known only after its first render, which may take minutes. That must
   * not delay the next revert, so only a starting stack waits, as all stacks render then.
   * @returns whether the secrets of all stacks are known.
   */
  async #readOtherStacks(isStarting: boolean): Promise<boolean> {
    const { otherStacks, registry, requests } = this.#deps;
    const send = async (): Promise<void> => {
      this.#isReadingOtherStacks = true;
      try {
        await otherStacks.readSecrets();
      } finally {
        this.#isReadingOtherStacks = false;
      }
    };
    if (!this.#isReadingOtherStacks) {
      await (isStarting ? send() : requests.run({ keys: [], send, waitMs: OTHER_STACKS_WAIT_MS }));
    }
    if (this.#isReadingOtherStacks) registry.collectSecrets();
    return !this.#isReadingOtherStacks;
  }
}

function withholdEdits(execution: Execution, edits: ReadonlySet<PlannedDrift>): ExecutionToReport {
  function withhold(planned: PlannedDrift): PlannedDrift {
    if (!edits.has(planned)) return planned;
    const path = maskSetItem(planned.drift.path);
    return { ...planned, drift: { ...planned.drift, path, isSensitive: true } };
  }
  const { plan } = execution;
  const active = plan.active.map((each) => ({ ...each, drifts: each.drifts.map(withhold) }));
  return { ...execution, plan: { ...plan, active }, withheldEdits: edits };
}
