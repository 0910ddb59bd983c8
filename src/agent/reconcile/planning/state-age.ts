import { ownEntryOf } from "../../../core/drift/ownership/field-owners.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import { createdAt } from "../../../core/model/object/live-object.ts";
import {
  assessRemains,
  findUnrecordedWrites,
  type Remains,
} from "../../../core/plan/policy/unrecorded-writes.ts";
import { heldFor, type Message } from "../../../core/rollout/messages/message.ts";
import type { StoredState } from "../../../core/state/objects/state-config-map.ts";
import type { ObservedState } from "../../cache/observed-state.ts";
import type { FamilyMember } from "../../children/family-member.ts";
import { memberLabelSelector } from "../../runtime/selections.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { StateStore } from "../../state/store.ts";
import type { SourceTracker } from "../../target/tracker.ts";

/** The longest wait for the rest of the family to compare their states with their objects. */
const FAMILY_WAIT_MS = 30_000;

/** How often to look at the family again. What happens in another stack requests no pass. */
const RECHECK_MS = { waiting: 1_000, stale: 5_000 } as const;

/** Stands for a newer commit that may only have removed objects, so that no live object names it. */
const UNKNOWN_COMMIT = "unknown";

interface Deps {
  readonly source: Pick<SourceTracker, "desired" | "earlierManifests" | "loader">;
  readonly state: Pick<StateStore, "addKinds" | "applySetIds" | "current" | "rollouts">;
  readonly family: Pick<FamilyMember, "isLineageAtTip" | "findStateAges">;
}

/**
 * Finds out whether the state that a leader starts from is older than the live objects. That matters
 * until the stack runs its tip, because the state chooses every other revision. A family's states
 * are restored together, and a child that was removed since has no objects to show it, so what one
 * stack finds counts for all.
 */
export class StateAge {
  /** A live object's commit that the state did not know. It is stored, because the next status knows it. */
  newerCommit: string | undefined;
  /** The `newerCommit` of a removed child that runs its tip. It still counts for the child's new name. */
  successorsCommit: string | undefined;
  /** Whether the tip needs a rollout even without a write. A window would otherwise return to an older one. */
  lacksRollout = false;
  /** Set for a restored state, until the stack runs its tip. */
  remains: Remains | undefined;
  retryAtMs = 0;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  #stage: "unchecked" | "partly-checked" | "checked" | "current" = "unchecked";
  #waitsUntilMs: number | undefined;
  /** Whether the state ConfigMap is from a backup: it was created after our last write of it. */
  #isRestored = false;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  get isUnchecked(): boolean {
    return this.#stage === "unchecked";
  }

  /** Without `restoredAt`, an idle stack would write nothing, and its state would look restored at each start. */
  get fieldsToStore(): Pick<StoredState, "newerCommit" | "restoredAt"> {
    const live = this.#isRestored && this.#stage === "current" && this.#deps.state.current?.live;
    return { newerCommit: this.newerCommit, ...(live && { restoredAt: createdAt(live) }) };
  }

  restore({ newerCommit, restoredAt, revision, rollouts }: StoredState): void {
    this.newerCommit = newerCommit;
    // A renamed child begins with the rollouts of its former name, which may be stale.
    this.#stage = revision === "" && !rollouts ? "current" : "unchecked";
    const { live = {} } = this.#deps.state.current ?? {};
    const writtenAt = ownEntryOf(live, this.#setup.rules.manager)?.time ?? "";
    this.#isRestored = writtenAt < createdAt(live) && restoredAt !== createdAt(live);
  }

  /** Adds the kinds that a restored inventory lacks. They may have orphans, or show a later commit. @throws {ClusterError} */
  async completeInventory(): Promise<void> {
    const { state } = this.#deps;
    if (!this.#isRestored || !this.isUnchecked) return;
    const selector = memberLabelSelector(...state.applySetIds);
    state.addKinds((await this.#setup.ports.cluster.findKindsOf(selector)).kinds);
  }

  /** @returns why the state may be stale, if it may. @throws {ClusterError} */
  async review(
    state: StoredState,
    observed: ObservedState,
    isSinglePass: boolean,
  ): Promise<Message | undefined> {
    const { family } = this.#deps;
    const isAtTip = this.#stage === "current" || family.isLineageAtTip;
    this.lacksRollout = false;
    if (isAtTip && (this.#stage === "current" || this.#isTipRecorded)) {
      this.#becomeCurrent();
      return undefined;
    }
    if (this.#stage !== "checked") {
      this.newerCommit ??= await this.#findNewerCommit(state, observed);
      if (this.#isRestored && !isAtTip && observed.listFailed.size === 0) {
        this.remains = assessRemains(state, { ...observed, rules: this.#setup.rules });
      }
      this.#stage = observed.listFailed.size === 0 ? "checked" : "partly-checked";
    }
    if (!isAtTip) return this.#reviewFamily(isSinglePass);
    this.lacksRollout = this.#isRestored || this.newerCommit !== undefined;
    if (this.lacksRollout) this.retryAtMs = this.#setup.ports.clock.now() + RECHECK_MS.stale;
    else this.#stage = "current";
    return undefined;
  }

  #becomeCurrent(): void {
    if (this.#setup.config.parent?.isRemoved === true) this.successorsCommit ??= this.newerCommit;
    this.#stage = "current";
    this.newerCommit = undefined;
    this.remains = undefined;
  }

  /** Also true for a stack that records no rollouts. */
  get #isTipRecorded(): boolean {
    const { desired, loader } = this.#deps.source;
    const [newest] = this.#deps.state.rollouts;
    if (newest === undefined || desired === undefined) return true;
    if (["observe", "off"].includes(this.#setup.config.mode)) return true;
    return newest.commit === desired.revision || newest.content === loader.digestContent(desired);
  }

  #reviewFamily(isSinglePass: boolean): Message | undefined {
    const nowMs = this.#setup.ports.clock.now();
    const ages = this.#deps.family.findStateAges();
    this.newerCommit ??= ages.find((each) => each.newerCommit !== undefined)?.newerCommit;
    const remains = [this, ...ages].flatMap((each) => each.remains ?? []);
    if (remains.some(({ hasGap }) => hasGap) && remains.some(({ hasSurvivor }) => hasSurvivor)) {
      this.newerCommit ??= UNKNOWN_COMMIT;
    }
    if (this.newerCommit !== undefined) {
      this.retryAtMs = nowMs + RECHECK_MS.stale;
      const sign =
        this.newerCommit === UNKNOWN_COMMIT
          ? "the restored state has objects that a later commit may have removed"
          : `the stored state is older than objects from commit ${shortCommit(this.newerCommit)}`;
      return heldFor(`${sign}, so only the newest commit may be applied`);
    }
    this.#waitsUntilMs ??= nowMs + FAMILY_WAIT_MS;
    if (isSinglePass || !ages.some((each) => each.isUnchecked)) this.#waitsUntilMs = 0;
    if (nowMs >= this.#waitsUntilMs) return undefined;
    this.retryAtMs = nowMs + RECHECK_MS.waiting;
    return { code: "StateUnchecked" };
  }

  async #findNewerCommit(state: StoredState, observed: ObservedState): Promise<string | undefined> {
    const { ports, rules } = this.#setup;
    const writes = findUnrecordedWrites(state, { ...observed, rules, nowMs: ports.clock.now() });
    for (const [commit, group] of Map.groupBy(writes, (each) => each.commit)) {
      if (group.some((each) => each.contradictsStatus)) return commit;
      const keys = group.map(({ key }) => key);
      if (!(await this.#deps.source.earlierManifests.isAnyStored(commit, keys))) return commit;
    }
    return undefined;
  }
}
