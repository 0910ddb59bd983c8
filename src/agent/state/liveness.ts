import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { leaseNameOf } from "../../core/config/lease-name.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { annotationOf } from "../../core/model/object/live-object.ts";
import type { Observation } from "../../core/model/object/observation.ts";
import { withSignalledRefusal } from "../../core/report/status/refusal-signal.ts";
import {
  assessAgentLiveness,
  isHeld,
  isWrittenByEarlierLeader,
  wasHeldByCommand,
} from "../../core/state/objects/agent-liveness.ts";
import { leaseRef } from "../../core/state/objects/state-config-map.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withVerdict } from "../../core/state/verdict/assessment.ts";
import { SIGNAL_PREFIX } from "../../ports/lease-port.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";

type NamedStack = Pick<StackConfig, "name" | "parent">;

/** Says of stored statuses whether an agent keeps them current. It reads each Lease once, bypassing the cache. */
export class Liveness {
  readonly #setup: StackSetup;
  readonly #leases = new Map<string, Observation>();

  constructor(setup: StackSetup) {
    this.#setup = setup;
  }

  async leaseOf(stack: NamedStack): Promise<Observation> {
    const { ports, stateId } = this.#setup;
    const name = leaseNameOf(stack);
    const lease =
      this.#leases.get(name) ??
      (await readOrUnreadable(ports.agentCluster, leaseRef({ ...stateId, name })));
    this.#leases.set(name, lease);
    return lease;
  }

  /** Adds the error with which a live leader says that it cannot store the status. */
  async addRefusalTo(status: StackStatus, stack: NamedStack): Promise<StackStatus> {
    const lease = await this.leaseOf(stack);
    if (lease.kind !== "present" || !isHeld(lease, this.#setup.ports.clock.now())) return status;
    return withSignalledRefusal(status, annotationOf(lease.object, `${SIGNAL_PREFIX}refused`));
  }

  /**
   * Like `addRefusalTo`. Also adds `watch`, and `unobserved` unless a live leader has checked the status or only
   * commands run the stack.
   */
  async addTo(
    status: StackStatus,
    stack: NamedStack,
    stateConfigMap: JsonObject | undefined,
  ): Promise<StackStatus> {
    const { ports, rules } = this.#setup;
    const lease = await this.leaseOf(stack);
    const inputs = { lease, stateConfigMap, manager: rules.manager, nowMs: ports.clock.now() };
    const watch = assessAgentLiveness(inputs);
    // The signal lags by a renewal, so a status that this leader has written needs none.
    const isUnobserved =
      watch.state === "watched"
        ? isWrittenByEarlierLeader(inputs) && (await this.#isUnconfirmed(stack))
        : !wasHeldByCommand(lease);
    const current = await this.addRefusalTo(status, stack);
    // A leader that reports a refusal has checked the stack.
    return isUnobserved && current === status && status.revision !== ""
      ? withVerdict({ ...status, watch, unobserved: true }, false)
      : { ...current, watch };
  }

  async #isUnconfirmed(stack: NamedStack): Promise<boolean> {
    const lease = await this.leaseOf({ name: rootNameOf(stack) });
    if (lease.kind !== "present") return true;
    return readUnconfirmed(annotationOf(lease.object, `${SIGNAL_PREFIX}unconfirmed`))(stack);
  }
}

/** Reads the leader's signal `unconfirmed`. */
export function readUnconfirmed(signal = ""): (stack: NamedStack) => boolean {
  const names = new Set(signal.split(" "));
  return ({ name, parent }) =>
    names.has(name) ||
    [name, ...(parent?.lineage ?? [])].some((each) => names.has(withDescendants(each)));
}

export function withDescendants(name: string): string {
  return `${name}/*`;
}
