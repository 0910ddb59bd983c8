import type { Execution } from "../apply/executor.ts";
import { UnwatchedSecrets } from "../cache/unwatched-secrets.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { OtherStacks } from "../stacks/other-stacks.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { PlannedPass } from "./planning/planner-state.ts";
import type { StatusTracker } from "./status-tracker.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly otherStacks: Pick<OtherStacks, "readSecrets">;
  readonly registry: Pick<StackRegistry, "secrets" | "collectSecrets">;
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

  constructor(deps: Deps, status: Pick<StatusTracker, "maskDrift">) {
    this.#deps = deps;
    this.#status = status;
    this.#unwatchedSecrets = new UnwatchedSecrets(deps.setup.ports);
  }

  restore(hasDrift: boolean): void {
    this.#hasRestoredDrift = hasDrift;
  }

  async collect({ plan, steps }: Execution, { snapshot, index }: PlannedPass): Promise<void> {
    const { otherStacks, registry } = this.#deps;
    const hasRestoredDrift = this.#hasRestoredDrift;
    this.#hasRestoredDrift = false;
    if (hasRestoredDrift || plan.active.some(({ drifts }) => drifts.length > 0)) {
      await otherStacks.readSecrets();
      for (const secret of await this.#unwatchedSecrets.read(plan, snapshot, index)) {
        registry.secrets.knownSecrets.addSecret(snapshot.rules.name, secret);
      }
    } else if (
      steps.some(({ kind }) => kind === "refused") ||
      plan.active.some(({ cause, error, pending }) => (cause ?? error ?? pending) !== undefined)
    ) {
      registry.collectSecrets();
    }
    // The restored drift may be from a version of Lockstep that masked fewer values.
    if (hasRestoredDrift) this.#status.maskDrift();
  }
}
