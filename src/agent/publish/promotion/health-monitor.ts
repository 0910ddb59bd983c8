import { dequal } from "dequal";
import { readChangeLog } from "../../../core/changes/stored-log.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { followSameRef } from "../../../core/config/stack-set.ts";
import type { Footprint } from "../../../core/manifests/files/footprint.ts";
import { AgentError } from "../../../core/model/base/errors.ts";
import { memoize } from "../../../core/model/base/memoize.ts";
import {
  CandidateLog,
  type Scope,
  type StackSample,
  type StoredCandidates,
} from "../../../core/release/promotion/candidate-log.ts";
import type { FamilyHealth } from "../../../core/release/promotion/decision.ts";
import {
  assessPromotionHealth,
  findLag,
  isOnlyPaused,
} from "../../../core/release/promotion/obstacles.ts";
import { emptyStatus } from "../../../core/report/status/empty-status.ts";
import type { Message } from "../../../core/rollout/messages/message.ts";
import type { RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { pause } from "../../runtime/timers.ts";
import type { Checkout } from "../../source/checkout.ts";
import type { OtherStacks } from "../../stacks/other-stacks.ts";
import type { RegisteredStack, StackRegistry } from "../../stacks/registry.ts";
import type { PublisherContext } from "../context.ts";

export const SAMPLE_INTERVAL_MS = 1_000;
/** For a stack that does not run in this process, because reading its status takes requests. */
const READ_INTERVAL_MS = 5_000;

export interface MonitorDeps extends Pick<PublisherContext, "queue" | "setup"> {
  readonly registry: Pick<StackRegistry, "children" | "get" | "isInTransition" | "passListeners">;
  readonly otherStacks: Pick<OtherStacks, "records">;
}

/** Each parent comes before its children. */
type Stacks = readonly StackConfig[];

interface ReadStack {
  readonly status: StackStatus;
  readonly records?: readonly RolloutRecord[] | undefined;
}

/** Keeps the `CandidateLog` of a top-level stack up to date, for its promotion and its status file. */
export class HealthMonitor {
  readonly #deps: MonitorDeps;
  readonly #listGroups: () => readonly Stacks[];
  readonly #assess = memoize(assessPromotionHealth);
  readonly #scopeOf = memoize(scopeOf);
  readonly #readStacks = new Map<string, ReadStack>();
  log = new CandidateLog();
  #isRestored = false;
  #announced: StoredCandidates = {};
  #names: ReadonlySet<string> = new Set();
  #sampledTip = "";

  /** @param listGroups The groups of stacks that are judged together. They may overlap. */
  constructor(deps: MonitorDeps, listGroups: () => readonly Stacks[]) {
    this.#deps = deps;
    this.#listGroups = listGroups;
  }

  /** Whether this process has what earlier leaders knew, and has no overdue Lease. */
  get isCurrent(): boolean {
    return this.#isRestored && this.#deps.setup.term?.isValid === true;
  }

  restore(stored: StoredCandidates): void {
    this.log = new CandidateLog(stored);
    this.#announced = this.log.stored;
    this.#isRestored = true;
  }

  /** Samples until aborted. It waits for no push, so that it sees every tip during an outage of Git. */
  async run(signal: AbortSignal): Promise<void> {
    const { registry, setup } = this.#deps;
    const { clock } = setup.ports;
    const onPassEnded = (name: string): void => {
      // A child may finish a commit before its parent, and its change belongs to that commit.
      if (name === setup.config.name || this.#fetchedTip !== this.#sampledTip) this.#sample();
      else if (this.#names.has(name)) this.log.recordStack(this.#sampleStack(name), clock.now());
    };
    registry.passListeners.add(onPassEnded);
    try {
      while (!signal.aborted) {
        await this.#readOtherStacks();
        this.#sample();
        const intervalMs = this.#readStacks.size > 0 ? READ_INTERVAL_MS : SAMPLE_INTERVAL_MS;
        await pause(clock, intervalMs, signal);
      }
    } finally {
      registry.passListeners.delete(onPassEnded);
    }
  }

  /** Takes a fresh sample, and describes one of the groups. @returns `undefined` if it is empty. */
  observe(stacks: Stacks): FamilyHealth | undefined {
    if (stacks.length === 0) return undefined;
    this.#sample();
    const scope = this.#scopeOf(stacks);
    const candidates = this.isCurrent ? this.log.listCandidates(scope) : [];
    return { ...this.#assessGroup(stacks), candidates, isDeciding: this.log.isDeciding(scope) };
  }

  #sample(): void {
    const { queue, setup } = this.#deps;
    const tip = this.#fetchedTip;
    this.#sampledTip = tip;
    const groups = this.isCurrent ? this.#listGroups() : [];
    this.#names = new Set(groups.flat().map(({ name }) => name));
    if (groups.length === 0) return;
    const { revision: commit } = this.#statusOf(setup.config.name);
    const samples = new Map([...this.#names].map((name) => [name, this.#sampleStack(name)]));
    this.log.record({ tip, commit, stacks: [...samples.values()] }, setup.ports.clock.now());
    for (const stacks of groups) {
      const isRolledOut = stacks.every((each) => this.#hasRolledOut(each, { samples, stacks }));
      if (isRolledOut) this.log.recordRolledOut(commit, this.#scopeOf(stacks));
    }
    const { stored } = this.log;
    if (dequal(stored, this.#announced)) return;
    this.#announced = stored;
    queue.requestPass();
  }

  #assessGroup(stacks: Stacks): Omit<FamilyHealth, "candidates" | "isDeciding"> {
    // The deepest child comes first, because it is also what holds up its ancestors.
    const children = stacks.filter(({ parent }) => parent !== undefined).toReversed();
    const topLevel = stacks.filter(({ parent }) => parent === undefined);
    const all = [...children, ...topLevel].map((stack) => {
      const health = this.#assess(this.#statusOf(stack.name));
      return { ...health, obstacle: this.#findLag(stack) ?? health.fault };
    });
    // Children inherit a hold, so the topmost stack is the one to resume.
    const hold = all.findLast((each) => each.hold)?.hold ?? all.find((each) => each.check)?.check;
    return {
      commit: this.#statusOf(this.#deps.setup.config.name).revision,
      hold,
      obstacle: hold ?? all.find((each) => each.obstacle)?.obstacle,
      failure: all.find((each) => each.failure)?.failure,
    };
  }

  #findLag(stack: StackConfig): Message | undefined {
    const { config } = this.#deps.setup;
    const commit = followSameRef(stack, config) ? this.#statusOf(config.name).revision : undefined;
    return findLag(this.#statusOf(stack.name), commit);
  }

  /** A pause is no obstacle, because among many children there may always be one that scales up. */
  #hasRolledOut(
    stack: StackConfig,
    { samples, stacks }: { samples: ReadonlyMap<string, StackSample>; stacks: Stacks },
  ): boolean {
    const { registry } = this.#deps;
    const status = this.#statusOf(stack.name);
    const sample = samples.get(stack.name);
    if (sample === undefined || sample.state === "unknown" || sample.isDeciding) return false;
    if (this.#findLag(stack) !== undefined) return false;
    if (this.#assess(status).state === "healthy") return true;
    const own = this.#ownStatusOf(stack.name);
    if (sample.state === "unhealthy" && !isOnlyPaused(own, sample)) return false;
    if (status.children === undefined) return true;
    // Its children answer for themselves, if all of them are listed and have the commit.
    const children = stacks.filter(({ parent }) => parent?.name === stack.name);
    return (
      status.children.rejected.length === 0 &&
      status.children.total === children.length &&
      children.every(
        (each) =>
          !each.parent?.sharesCommit || registry.children.hasRendered(each, status.revision),
      )
    );
  }

  /** A stored status may have an older tip than the log, so only the source counts. */
  get #fetchedTip(): string {
    return this.#deps.registry.get(this.#deps.setup.config.name)?.source.tip ?? "";
  }

  #statusOf(name: string): StackStatus {
    const local = this.#deps.registry.get(name);
    return local?.status ?? this.#readStacks.get(name)?.status ?? emptyStatus(name);
  }

  #ownStatusOf(name: string): StackStatus {
    return this.#deps.registry.get(name)?.ownStatus ?? this.#statusOf(name);
  }

  #sampleStack(name: string): StackSample {
    const local = this.#deps.registry.get(name);
    const status = this.#ownStatusOf(name);
    const { active, changes, desired, loader } = local?.source ?? {};
    const records = this.#recordsOf(name);
    // A stack's records are missing while its state is read again.
    const isAssessed =
      local === undefined ||
      (desired?.revision === status.revision && local.state.current !== undefined);
    return {
      name,
      // Without the objects, every commit counts as a change.
      content: (desired && loader?.digestContent(desired)) ?? status.revision,
      state: isAssessed ? this.#assess(status).state : "unknown",
      records,
      rolledBackFrom: status.rollback?.from,
      footprint: footprintOf(active),
      isDeciding: local !== undefined && isDeciding(local.source, status),
      // For a stack in another process, its rollouts give a rough log.
      changeLog: local ? changes?.log : readChangeLog(undefined, records, status),
    };
  }

  #recordsOf(name: string): readonly RolloutRecord[] {
    const { registry, setup } = this.#deps;
    // Such a stack may have records from an earlier mode, which nothing advances.
    if (setup.stacks.current.get(name)?.mode === "observe") return [];
    return (registry.get(name)?.rollouts ?? this.#readStacks.get(name))?.records ?? [];
  }

  async #readOtherStacks(): Promise<void> {
    const { otherStacks, registry } = this.#deps;
    const others = [...new Set(this.#listGroups().flat())].filter(
      ({ name }) => registry.get(name) === undefined && !registry.isInTransition(name),
    );
    const read = await Promise.all(
      others.map(async (stack): Promise<ReadStack> => {
        try {
          const { rollouts, status } = await otherStacks.records.read(stack);
          return { status, records: rollouts };
        } catch (error) {
          if (!(error instanceof AgentError)) throw error;
          this.#deps.setup.ports.log.debug(error.message, { stack: stack.name });
          return { status: emptyStatus(stack.name) };
        }
      }),
    );
    this.#readStacks.clear();
    for (const each of read) this.#readStacks.set(each.status.name, each);
  }
}

function scopeOf(stacks: Stacks): Scope {
  const names = new Set(stacks.map(({ name }) => name));
  const roots = stacks.filter(({ parent }) => !names.has(parent?.name ?? ""));
  return { names: [...names], roots: roots.map(({ name }) => name) };
}

/** Whether the stack's status or its log of changes may still lack what the tip changes. */
function isDeciding(source: RegisteredStack["source"], status: StackStatus): boolean {
  const { changes, tip, tipRevision } = source;
  return tip !== status.tip || (tipRevision !== undefined && !changes.hasExamined(tip));
}

function footprintOf(checkout: Checkout | undefined): Footprint {
  return checkout === undefined ? [] : (checkout.footprint ?? ["."]);
}
