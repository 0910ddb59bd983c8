import { dequal } from "dequal";
import type { ToolName } from "../../core/catalogue/delivery/tool-names.ts";
import { APPLIERS } from "../../core/catalogue/delivery/tracking.ts";
import type { StackTree } from "../../core/children/tree.ts";
import { findOtherAgentStatus } from "../../core/compat/tools/activity.ts";
import { predecessorsOf } from "../../core/compat/tools/tools.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { weakerOf } from "../../core/model/base/mode.ts";
import { modeRulesOf } from "../../core/plan/model/mode.ts";
import type { Snapshot, StackRules } from "../../core/plan/model/snapshot.ts";
import type { OtherAgentStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StackHolds } from "../target/holds/list.ts";
import { AgentActivity } from "./agent-activity.ts";
import { LeftBehindObjects, type OtherStacksView } from "./left-behind.ts";

interface Shared {
  /** The watches that the stacks of the process share. */
  readonly agentActivities: Map<ToolName, AgentActivity>;
  readonly children: { readonly tree: StackTree };
}

interface Deps {
  readonly setup: StackSetup;
  readonly holds: Pick<StackHolds, "isLeftToTool">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly registry: Shared;
}

const LEFT_TO_TOOL: OtherAgentStatus = {
  state: "running",
  message: "it is left to the other tool; to take it over, run lockstep switch",
};

/**
 * Puts a stack in observe mode while Flux or Argo CD still reconciles it, or `lockstep switch` leaves it to them,
 * and requeues it when that changes. A top-level stack also follows the suspension and prune setting of the Flux or Argo CD object
 * that declares its folder.
 */
export class OtherAgent {
  readonly #setup: StackSetup;
  readonly #queue: Pick<WorkQueue, "requestPass">;
  readonly #shared: Shared;
  readonly #holds: Pick<StackHolds, "isLeftToTool">;
  readonly #leftBehind: LeftBehindObjects;
  #subscriptions:
    | readonly { readonly activity: AgentActivity; readonly stop: () => void }[]
    | undefined;
  #status: OtherAgentStatus | undefined;
  #rules: StackRules;
  #assumedRules: StackRules | undefined;
  readonly #limitRules = memoize(limitRules);

  constructor({ holds, queue, registry: shared, setup }: Deps) {
    this.#holds = holds;
    this.#setup = setup;
    this.#queue = queue;
    this.#shared = shared;
    this.#rules = setup.rules;
    this.#leftBehind = new LeftBehindObjects(setup, queue);
  }

  /** As of the last pass. `undefined` if no other agent reconciles the stack. */
  get status(): OtherAgentStatus | undefined {
    return this.#status;
  }

  /** Whether the pass has planned with another status than the present one. If so, its plan must not be executed. */
  get hasChangedSincePlan(): boolean {
    return !dequal(this.#computeStatus(), this.#status);
  }

  /** For a preview: plans from now on as after a switch, in mode `enforce` and whether or not the tool runs. */
  assumeSwitch(): void {
    const { config, rules, stacks } = this.#setup;
    if (config.mode === "off" || rules.suspendedInGit !== undefined) return;
    const { modeMax: _, ...uncapped } = rules;
    const { modes } = modeRulesOf(stacks.current.get(rootNameOf(config)) ?? config);
    this.#assumedRules = { ...uncapped, mode: "enforce", modes };
  }

  /** Updates `status`, and returns the rules to plan with. */
  async beginPass(): Promise<StackRules> {
    const { config, rules } = this.#setup;
    this.#subscriptions ??=
      config.mode === "off" ? [] : predecessorsOf(config).map(({ name }) => this.#listen(name));
    for (const { activity } of this.#subscriptions) await activity.waitUntilLoaded();
    const status = this.#computeStatus();
    if (!dequal(status, this.#status)) {
      this.#status = status;
      this.#rules = status === undefined ? rules : observingRules(rules, status);
    }
    // `leftOut` lists the Flux or Argo CD objects that did not become children. One of them may
    // declare this stack itself, in which case its suspension and prune setting apply.
    const { leftOut = [] } = this.#shared.children.tree.children.get(config.name) ?? {};
    const { pruneBan, suspension } =
      leftOut.find(({ selfDeclaration }) => selfDeclaration)?.selfDeclaration ?? {};
    return this.#limitRules(this.#assumedRules ?? this.#rules, suspension, pruneBan);
  }

  /** Warns of objects that the tool has applied and would have pruned, had it kept running. */
  async readWarnings(
    snapshot: Snapshot,
    otherStacks: OtherStacksView,
  ): Promise<readonly Warning[]> {
    const { name, mode, parent } = this.#setup.config;
    const { leftOut } = this.#shared.children.tree.children.get(name) ?? {};
    const owner = parent?.tool?.id ?? leftOut?.find(({ selfDeclaration }) => selfDeclaration)?.id;
    // For a HelmRelease, the renderer compares with Helm's records.
    const hasInventory = owner !== undefined && APPLIERS.get(owner.kind)?.hasInventory;
    if (hasInventory && mode !== "off" && this.#status === undefined) {
      return this.#leftBehind.readWarnings(owner, snapshot, otherStacks);
    }
    this.#leftBehind.reset();
    return [];
  }

  close(): void {
    this.#leftBehind.reset();
    for (const { stop } of this.#subscriptions ?? []) stop();
    this.#subscriptions = [];
  }

  #listen(tool: ToolName): { readonly activity: AgentActivity; readonly stop: () => void } {
    const shared = this.#shared.agentActivities.get(tool);
    // An unused one may have the cluster connection of an earlier configuration, which is closed.
    const activity = shared?.isUsed ? shared : new AgentActivity(tool, this.#setup.ports);
    this.#shared.agentActivities.set(tool, activity);
    const stop = activity.listen(() => {
      if (!dequal(this.#computeStatus(), this.#status)) this.#queue.requestPass();
    });
    return { activity, stop };
  }

  #computeStatus(): OtherAgentStatus | undefined {
    const seen = this.#findRunningTool();
    if (!this.#holds.isLeftToTool) return seen;
    return { ...(seen ?? LEFT_TO_TOOL), modeAfterSwitch: this.#setup.config.mode };
  }

  #findRunningTool(): OtherAgentStatus | undefined {
    const kinds = (this.#subscriptions ?? []).flatMap(({ activity }) => [...activity.kinds]);
    if (kinds.every(([, { state }]) => state === "stopped")) return undefined;
    const { config, stacks } = this.#setup;
    return findOtherAgentStatus(stacks.current.lineageOf(config).toReversed(), new Map(kinds));
  }
}

function limitRules(
  rules: StackRules,
  suspension: string | undefined,
  pruneBan: string | undefined,
): StackRules {
  const limited =
    pruneBan === undefined || !rules.prune.isEnabled
      ? rules
      : { ...rules, pruneBan, prune: { ...rules.prune, isEnabled: false } };
  if (suspension === undefined) return limited;
  return { ...observingRules(limited, { message: suspension }), suspendedInGit: suspension };
}

/** The stack's rules while Flux or Argo CD still runs: at most mode `observe`, whatever an annotation says. */
function observingRules(
  rules: StackRules,
  { message }: Pick<OtherAgentStatus, "message">,
): StackRules {
  return {
    ...rules,
    mode: weakerOf(rules.mode, "observe"),
    modes: new Map([...rules.modes].map(([kind, mode]) => [kind, weakerOf(mode, "observe")])),
    modeMax: weakerOf(rules.modeMax ?? "enforce", "observe"),
    ...(rules.mode !== "observe" && { observeOnlyReason: message }),
    modeOverride: rules.modeOverride ?? { reason: message, configuredModes: rules },
  };
}
