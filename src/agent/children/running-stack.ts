import type {
  Declarations,
  SetEnvironments,
} from "../../core/children/declarations/declarations.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import { findLive, type Snapshot } from "../../core/plan/model/snapshot.ts";
import { isConfirmed } from "../../core/plan/policy/confirmation.ts";
import type { Remains } from "../../core/plan/policy/unrecorded-writes.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";

/** What a stack's last complete plan says about its orphans. */
export interface LastPlan {
  readonly revision: string;
  readonly isRemoval: boolean;
  /** The orphans whose prune a user has confirmed. */
  readonly confirmedKeys: ReadonlySet<string>;
}

export function summarizePlan({ orphans, revision }: Plan, snapshot: Snapshot): LastPlan {
  const keys = orphans
    .map(({ ref }) => objectKey(ref.id))
    .filter((key) => isConfirmed(findLive(key, snapshot) ?? {}, snapshot));
  return {
    revision,
    isRemoval: snapshot.family?.removal !== undefined,
    confirmedKeys: new Set(keys),
  };
}

/** What a running parent and its running children see of each other. */
export interface RunningStack {
  readonly setup: Pick<StackSetup, "background" | "config" | "ports" | "rules">;
  readonly holds: StackHolds;
  readonly source: SourceTracker;
  readonly errors: Pick<StackErrors, "has" | "get">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly state: InheritingStateStore;
  readonly planning: {
    readonly history: { endBackoffs(): void };
    readonly lastPlan: LastPlan | undefined;
    readonly stateAge: {
      readonly successorsCommit?: string | undefined;
      readonly isUnchecked: boolean;
      readonly newerCommit?: string | undefined;
      readonly remains?: Remains | undefined;
    };
  };
  readonly cache: Pick<ClusterCache, "orphans" | "rollouts">;
  readonly readers: {
    readonly reports: {
      /** Commits the drift report now, if it has news. */
      commitQueued(): Promise<void>;
      /** Starts deleting the drift report, and returns whether the attempt has ended. */
      removeReportInBackground(): boolean;
    };
  };
  readonly rollouts: {
    /** Newest first. */
    readonly records: readonly RolloutRecord[];
    /** With the releases of another tool. */
    readonly history: readonly RolloutRecord[];
  };
  /** Set for a set that lists pull requests. See `EnvironmentSet`. */
  readonly environments?:
    | {
        readonly current: SetEnvironments | undefined;
        readonly error: string | undefined;
        readonly isListed: boolean;
        follow(commit: string): Promise<void>;
        publish(earlier: Declarations | undefined): SetEnvironments;
      }
    | undefined;
  readonly status: StackStatus;
  /** The status of the stack's own objects, without its children. */
  readonly ownStatus: StackStatus;
  readonly health: StackHealth;
  /** Whether no pass, slow write or report commit is running. */
  readonly isIdle: boolean;
}

export function orphansOf(stack: RunningStack | undefined): readonly JsonObject[] {
  const { orphans = [], rollouts } = stack?.cache ?? {};
  return [...orphans].map((key) => rollouts?.get(key)?.object).filter((each) => each !== undefined);
}
