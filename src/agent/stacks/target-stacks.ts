import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom, followSameRef } from "../../core/config/stack-set.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { findReachable } from "../../core/model/base/collections.ts";
import { AgentError, tolerate } from "../../core/model/base/errors.ts";
import type { Json, JsonObject } from "../../core/model/object/json.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { findUnfinishedChange } from "../../core/plan/stacks/target-change.ts";
import { type Verdict, waiting } from "../../core/rollout/verdict.ts";
import { HELD_STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isTipRejected, withoutReady } from "../../core/state/status/status-predicates.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { Checkout } from "../source/checkout.ts";
import { type RegisteredStack, type StackRegistry } from "./registry.ts";
import { catchUp, listLineage, listOtherLineage, sharesInputs } from "./shared-inputs.ts";
import type { StackReader } from "./stack-reader.ts";

/** How long the plan of a stack that no loop of this process runs is used. */
const PLAN_TTL_MS = 2_000;

interface Deps {
  readonly setup: StackSetup;
  readonly registry: StackRegistry;
  readonly reader: StackReader;
  readonly otherStacks: {
    plan(stack: StackConfig): Promise<StackStatus>;
    readStatus(stack: StackConfig): Promise<{ readonly hasAgent: boolean }>;
  };
}

export interface Read {
  /** `undefined` while the read is under way. */
  endedAtMs?: number;
  readonly isPlan: boolean;
  /** Absent if the stack cannot be planned. */
  plan?: { readonly status: StackStatus; readonly hasAgent: boolean } | undefined;
}

/** Asks the stack of a gate's target whether it has a change of that target still to roll out. */
export class TargetStacks {
  readonly #deps: Deps;
  /** By stack, since the last change of this stack's revision. */
  readonly #reads = new Map<string, Read>();
  #revision: Checkout | undefined;
  #isSinglePass = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** @param isSinglePass The other stacks are then planned here, because they may never report. */
  beginPass(revision: Checkout, isSinglePass: boolean): void {
    const { setup } = this.#deps;
    for (const [name, { endedAtMs = Infinity, isPlan }] of this.#reads) {
      const isExpired = isPlan && setup.ports.clock.now() >= endedAtMs + PLAN_TTL_MS;
      if (isExpired || revision !== this.#revision) this.#reads.delete(name);
    }
    this.#revision = revision;
    this.#isSinglePass = isSinglePass;
  }

  /** See `ForeignObjects.findPendingChange`. */
  find(key: ObjectKey, owner: string, dependent: ObjectKey): Verdict | "unread" | undefined {
    const { registry, setup } = this.#deps;
    const stack = setup.stacks.current.get(owner);
    if (stack === undefined || owner === setup.config.name) return undefined;
    if (registry.isInTransition(owner)) return notObserved(owner);
    const [local, read] = [this.runningOf(owner), this.#reads.get(owner)];
    if (read === undefined || (local === undefined && !read.isPlan)) return "unread";
    if (read.endedAtMs === undefined) return notObserved(owner);
    const verdict = local ? this.#findLocal(key, local) : this.#findPlanned(key, stack, read);
    return verdict && !this.waitsFor(key, dependent, read.plan?.status) ? verdict : undefined;
  }

  lastRead(name: string): Read | undefined {
    return this.#reads.get(name);
  }

  /** Answers a `target-stack` query. A slow read continues in the background, with `after` as its last part. */
  async read(name: string, requests: SlowRequests, after?: () => Promise<void>): Promise<void> {
    const { otherStacks, reader, setup } = this.#deps;
    const stack = setup.stacks.current.get(name);
    if (stack === undefined) return;
    const read: Read = { isPlan: this.runningOf(name) === undefined };
    this.#reads.set(name, read);
    const send = async (): Promise<void> => {
      if (read.isPlan) {
        const status = await otherStacks.plan(stack);
        const isAwaited = !this.#isSinglePass && !status.inSync;
        read.plan = {
          status,
          hasAgent: !isAwaited || (await otherStacks.readStatus(stack)).hasAgent,
        };
      } else if (this.#mayChangeTogether(stack)) await reader.refresh((each) => each.name === name);
    };
    await requests.run({
      keys: [],
      send: async () => {
        await send().catch(tolerate(AgentError));
        await after?.();
        read.endedAtMs = setup.ports.clock.now();
      },
    });
  }

  runningOf(name: string): RegisteredStack | undefined {
    const local = this.#deps.registry.get(name);
    return this.#isSinglePass || local?.requests.hasLoopStopped ? undefined : local;
  }

  /** Whether one commit or variable can change both stacks. If not, only a change that is known holds. */
  #mayChangeTogether(stack: StackConfig): boolean {
    const { setup } = this.#deps;
    const [own, other] = [listLineage(setup, setup.config), listLineage(setup, stack)];
    return sharesInputs(setup, other) || own.some((a) => other.some((b) => followSameRef(a, b)));
  }

  #findPlanned(key: ObjectKey, stack: StackConfig, { plan }: Read): Verdict | undefined {
    const status = plan?.status;
    if (status && isTipRejected(status)) return this.#explainUnknown(stack, "invalid");
    const isAtTip = status?.revision === status?.tip;
    const hasFailed = status?.rollout === undefined || !isAtTip;
    if (plan === undefined || hasFailed) return this.#explainUnknown(stack, "unreadable");
    return findUnfinishedChange(plan.status, key, plan.hasAgent);
  }

  #findLocal(key: ObjectKey, local: RegisteredStack): Verdict | undefined {
    const { registry, setup } = this.#deps;
    const { config } = local.setup;
    const { target, tip } = local.source;
    const behind = this.listBehind(local);
    if (behind.some(({ errors }) => !errors.has("cluster") && !errors.has("source"))) {
      return notObserved(config.name);
    }
    const isUnread =
      target.tip.state === "unreadable" && tip !== registry.get(setup.config.name)?.source.tip;
    return (
      (behind.length > 0 || isUnread ? this.#explainUnknown(config, "unreadable") : undefined) ??
      (target.tip.state === "invalid" ? this.#explainUnknown(config, "invalid") : undefined) ??
      this.findPinnedChange(key, local) ??
      findUnfinishedChange(local.ownStatus, key, true)
    );
  }

  /** The stack and those of its ancestors that have not reported on their newest revision. */
  listBehind(local: RegisteredStack): readonly RegisteredStack[] {
    const { registry, setup } = this.#deps;
    return listOtherLineage(setup, local.setup.config)
      .flatMap(({ name }) => registry.get(name) ?? [])
      .filter((each) => !catchUp(setup, registry, each));
  }

  #explainUnknown(stack: StackConfig, tip: "invalid" | "unreadable"): Verdict | undefined {
    if (!this.#mayChangeTogether(stack)) return undefined;
    return tip === "invalid"
      ? waiting("Refused", `its stack ${stack.name} has an invalid commit, which may change it`)
      : waiting("Stalled", `its stack ${stack.name} cannot read whether the commit changes it`);
  }

  /** The status of a pinned stack says nothing about its tip. A child of a pinned parent does not get that tip. */
  findPinnedChange(
    key: ObjectKey,
    { setup: { config }, source }: RegisteredStack,
    partOf: (body: JsonObject) => Json | undefined = (body) => body,
  ): Verdict | undefined {
    const { registry, setup } = this.#deps;
    const { rollback, window } = source.target.status ?? {};
    // A rollout that began before the window closed does not wait for the next one.
    const isFinishing =
      registry.get(setup.config.name)?.source.target.areWindowsClosed === true ||
      descendsFrom(setup.config, window?.inheritedFrom ?? config.name);
    if (rollback === undefined && (window === undefined || isFinishing)) return undefined;
    const [running, wanted] = [source.active, source.tipRevision].map((each) => {
      const manifests = each?.desired.manifests ?? [];
      return partOf(manifests[indexOfKey(manifests, key)]?.body ?? {});
    });
    const hasTip = rollback !== undefined || source.active !== source.tipRevision;
    if (hasTip && dequal(running, wanted)) return undefined;
    return rollback === undefined
      ? waiting("WaitingForWindow", "")
      : waiting("RolledBack", `its stack ${config.name} is rolled back`);
  }

  /**
   * Whether the target waits for the dependent or its stack, directly or not. Then the dependent goes first,
   * because neither would otherwise. A wait for a report is no order, and ends by itself.
   */
  waitsFor(target: ObjectKey, dependent: ObjectKey, plan: StackStatus | undefined): boolean {
    const { registry, setup } = this.#deps;
    const { config, stacks } = setup;
    const reached = findReachable<string>([target], (id) => {
      const name = id.startsWith(HELD_STACK_PREFIX)
        ? id.slice(HELD_STACK_PREFIX.length)
        : undefined;
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a blocker names its target by key
      const key = id as ObjectKey;
      const names = name === undefined ? registry.objects.find(key, config.name) : [name];
      const children = name === undefined ? [] : stacks.current.childrenOf(name);
      const statuses = [...names].flatMap((each) => registry.get(each)?.ownStatus ?? []);
      return [...statuses, ...(plan && name === undefined ? [plan] : [])]
        .flatMap(({ objects }) => withoutReady(objects))
        .filter((each) => name !== undefined || each.id === id)
        .flatMap(({ blockers }) =>
          blockers.flatMap(({ reason, to }) => (reason === "NotObserved" ? [] : to)),
        )
        .concat(children.map((each) => HELD_STACK_PREFIX + each.name));
    });
    return reached.has(dependent) || reached.has(HELD_STACK_PREFIX + config.name);
  }
}

export function notObserved(stack: string): Verdict {
  return waiting("NotObserved", `its stack ${stack} has not reported on the newest change yet`);
}
