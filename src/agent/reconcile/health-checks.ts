import type { StackConfig } from "../../core/config/agent-config.ts";
import { listHealthCheckRefs } from "../../core/config/health-checks.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import {
  apiVersionOf,
  kindKey,
  type ObjectRef,
  objectKey,
} from "../../core/model/object/object-id.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { findRecovery } from "../../core/rollout/crashes/recovery.ts";
import { assessHealth } from "../../core/rollout/health/health.ts";
import { reasonInfo } from "../../core/rollout/reasons.ts";
import type { HealthCheckStatus } from "../../core/state/status/health-check-status.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { OwnedLists } from "../cache/owned-lists.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { StackDependencies } from "../stacks/dependencies.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { readWithRolloutStatus } from "./planning/cluster-queries.ts";
import type { PlannedPass } from "./planning/planner-state.ts";

/** How often unmet checks are repeated: while any is progressing, and once none is. */
const POLL_MS = 2_000;
const STALLED_POLL_MS = 30_000;

const FINAL_PHASES: ReadonlySet<string> = new Set(["Ready", "Done", "Skipped"]);

const BEING_READ: readonly HealthCheckStatus[] = [
  { target: "gates.healthChecks", message: "they are being read", isProgressing: true },
];

/** A recovery has its own limit, so the progress deadline does not make it a failure. */
type UnmetCheck = HealthCheckStatus & { readonly isRecovering?: boolean };

/** The checks of one revision. A late result is stored here, so it cannot count for another revision. */
interface RevisionChecks {
  readonly desired: DesiredState;
  unmet: readonly UnmetCheck[];
  isRunning: boolean;
  /** Whether `unmet` arrived in the background, and no pass has used it yet. */
  hasLateResult: boolean;
}

interface Deps {
  readonly setup: StackSetup;
  readonly cache: Pick<ClusterCache, "relatedReadsOf" | "readOwned" | "runScriptsOn" | "servedBy">;
  readonly dependencies: Pick<StackDependencies, "readEdges">;
  readonly requests: SlowRequests;
  readonly source: Pick<SourceTracker, "loader">;
}

/**
 * Runs `gates.healthChecks` once the stack's own objects have rolled out. They delay no write. After
 * they have passed they are not repeated for that revision, so an idle stack sends no requests.
 */
export class HealthChecks {
  readonly #deps: Deps;
  #passedDesiredState: DesiredState | undefined;
  /** When the checks first ran for the manifests with the digest `content`. */
  #deadlineStart: { readonly content: string; readonly atMs: number } | undefined;
  #unmet: readonly HealthCheckStatus[] = [];
  #checks: RevisionChecks | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get unmet(): readonly HealthCheckStatus[] {
    return this.#unmet;
  }

  get retryAtMs(): number | undefined {
    if (this.#unmet.length === 0) return undefined;
    const isProgressing = this.#unmet.some((each) => each.isProgressing);
    return this.#deps.setup.ports.clock.now() + (isProgressing ? POLL_MS : STALLED_POLL_MS);
  }

  async update({ plan, snapshot }: PlannedPass): Promise<void> {
    const { desired } = snapshot;
    const { config, ports, rules } = this.#deps.setup;
    if (config.gates.healthChecks === undefined || this.#passedDesiredState === desired) return;
    if (!plan.objects.every(({ phase }) => FINAL_PHASES.has(phase))) {
      this.#unmet = [];
      this.#checks = undefined;
      return;
    }
    const nowMs = ports.clock.now();
    // Commits that change none of the objects must not keep extending the deadline.
    const content = this.#deps.source.loader.digestContent(desired);
    if (this.#deadlineStart?.content !== content) this.#deadlineStart = { content, atMs: nowMs };
    const isPastDeadline = nowMs >= this.#deadlineStart.atMs + rules.progressDeadlineMs;
    const unmet = await this.#refreshUnmet(desired);
    this.#unmet = unmet.map(({ isRecovering = false, ...each }) => ({
      ...each,
      isProgressing: each.isProgressing && (isRecovering || !isPastDeadline),
    }));
    if (unmet.length === 0) [this.#passedDesiredState, this.#deadlineStart] = [desired, undefined];
  }

  /** Runs the checks, unless they are still running or have just finished. Returns their latest result. */
  async #refreshUnmet(desired: DesiredState): Promise<readonly UnmetCheck[]> {
    if (this.#checks?.desired !== desired) {
      this.#checks = { desired, unmet: BEING_READ, isRunning: false, hasLateResult: false };
    }
    const checks = this.#checks;
    if (!checks.isRunning && !checks.hasLateResult) {
      checks.isRunning = true;
      await this.#deps.requests.run({
        keys: [],
        send: async () => {
          checks.unmet = await this.#runChecks(desired).finally(() => {
            checks.isRunning = false;
          });
        },
        onLateResult: () => {
          checks.hasLateResult = true;
        },
      });
    }
    checks.hasLateResult = false;
    return checks.unmet;
  }

  async #runChecks(desired: DesiredState): Promise<readonly UnmetCheck[]> {
    const { config, ports } = this.#deps.setup;
    const lists = new OwnedLists(ports.cluster);
    const results = await Promise.all([
      ...listHealthCheckRefs(config).map(async (ref) => this.#checkObject(ref, desired, lists)),
      ...(config.gates.healthChecks ?? []).flatMap(({ stack }) =>
        stack === undefined ? [] : [this.#checkStack(stack, desired)],
      ),
    ]);
    return results.filter((each) => each !== undefined);
  }

  async #checkObject(
    configuredRef: ObjectRef,
    desired: DesiredState,
    lists: OwnedLists,
  ): Promise<UnmetCheck | undefined> {
    const { cache, setup } = this.#deps;
    const { ports, rules } = setup;
    const servedKind = await ports.cluster.findKind(configuredRef.id).catch(tolerate(ClusterError));
    const id =
      servedKind?.isNamespaced === false
        ? { ...configuredRef.id, namespace: "" }
        : configuredRef.id;
    const target = objectKey(id);
    // Skip the stack's own objects (those with a tier), which the plan has already assessed.
    if (desired.graph.tiers.has(target)) return undefined;
    // Like Flux, read the preferred API version, because the configured one may not be served.
    const apiVersion = servedKind ? apiVersionOf(servedKind) : configuredRef.apiVersion;
    const scope = { paths: rules.versionPaths, cache, lists, managers: [] };
    const { value, rollout } = await readWithRolloutStatus({ id, apiVersion }, ports, scope);
    if (value.kind === "unreadable") {
      const message = `it cannot be read: ${value.reason}`;
      return { target, message, isProgressing: value.isPolicyDenial !== true };
    }
    if (rollout === undefined) return { target, message: "it does not exist", isProgressing: true };
    const verdict = assessHealth({ ...rollout, rule: rules.health.get(kindKey(id)) });
    if (verdict.kind !== "ok") {
      return { target, message: verdict.message, isProgressing: verdict.kind === "waiting" };
    }
    const { message } = findRecovery(rollout, ports.clock.now()) ?? {};
    return message === undefined
      ? undefined
      : { target, message, isProgressing: true, isRecovering: true };
  }

  async #checkStack(name: string, desired: DesiredState): Promise<UnmetCheck | undefined> {
    const { config, stacks } = this.#deps.setup;
    const target = `stack ${name}`;
    const awaited = stacks.current.get(name);
    if (awaited === undefined) {
      return { target, message: "no stack has this name", isProgressing: true };
    }
    // Skip the stack itself, its ancestors and its descendants. A parent's rollout includes its children's,
    // so such a check would wait for itself.
    if (isOrDescendsFrom(awaited, config.name) || isOrDescendsFrom(config, name)) {
      return undefined;
    }
    if (stacks.current.withDependencies([awaited]).some((each) => each.name === config.name)) {
      const message = "it depends on this stack; remove the health check or its dependsOn";
      return { target, message, isProgressing: false };
    }
    const edge = { kind: "dependsOn", to: awaited } as const;
    const [wait] = await this.#deps.dependencies.readEdges([edge], desired);
    const { blocker } = wait ?? {};
    const isProgressing = blocker !== undefined && reasonInfo(blocker.reason).endsBy === "progress";
    const isRecovering = blocker?.reason === "Recovering";
    return blocker && { target, message: blocker.have, isProgressing, isRecovering };
  }
}

function isOrDescendsFrom(stack: StackConfig, name: string): boolean {
  return stack.name === name || descendsFrom(stack, name);
}
