import { dequal } from "dequal";
import { SecretValues } from "../../core/manifests/inputs/secret-values.ts";
import type { Manifest, Warning } from "../../core/manifests/manifest.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { annotationOf } from "../../core/model/object/live-object.ts";
import { kindKey, objectKey } from "../../core/model/object/object-id.ts";
import type { PendingDeleteHooks, RemovalStage } from "../../core/plan/model/family.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import {
  DELETE_HOOKS_ANNOTATION,
  findNextStage,
  selectPhase,
} from "../../core/plan/prune/delete-hooks.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { confirmsPrune } from "../../core/state/objects/state-config-map.ts";
import {
  formatDeleteHooks,
  stubDeleteHooks,
} from "../../core/state/records/stored-delete-hooks.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { LastRevision } from "../revisions/restoration.ts";
import { maskGraph, rebuildGraph } from "../source/render/desired-state.ts";
import { type FamilyStack, mayRemove, type RemovalPass } from "./removal.ts";

const PENDING_STAGES = ["due", "pre-delete", "prune", "post-delete"] as const;

/** How long a missing right is remembered: for a warning, and while a removal waits for it. */
const RECHECK_MS = 300_000;
const REMOVAL_RECHECK_MS = 30_000;

const NOT_STORED = "revisions are not stored (history.revisions)";

/** How soon a removal tries again to store its next stage. */
const RETRY_MS = 5_000;

interface Deps extends FamilyStack {
  readonly hasEarlierTrailer: (key: string) => boolean;
}

type PlanInputs = Pick<Snapshot, "desired" | "deleteHooks">;

/**
 * Runs the delete hooks of a removed child, from its last stored revision. The state has the stage,
 * so another replica can take over at any point. Async methods throw `ClusterError`.
 */
export class DeleteHooks {
  readonly #deps: Deps;
  #last: LastRevision | undefined;
  #phase:
    | { readonly of: DesiredState; readonly stage: string; readonly desired: DesiredState }
    | undefined;
  #rights: { readonly key: string; readonly missing?: string; readonly atMs: number } | undefined;
  /** Why the hooks do not run, as of the last plan. */
  #skipCause: string | undefined;
  #plannedAnnotation: string | undefined;
  warnings: readonly Warning[] = [];
  retryAtMs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** What to plan: the active revision or, in a phase of the removal, the hooks of that phase. */
  async prepare(desired: DesiredState): Promise<PlanInputs> {
    const { setup, stack } = this.#deps;
    const withoutHooks = { desired, deleteHooks: undefined };
    if (setup.config.parent?.isRemoved !== true) {
      await this.#warnAhead(desired.deleteHooks ?? []);
      return withoutHooks;
    }
    const { content } = await stack.state.read();
    const stage = PENDING_STAGES.find((each) => each === (content.removalStage ?? "due"));
    if (stage === undefined || content.deleteHooks === undefined) return withoutHooks;
    const annotation = this.#annotation;
    this.#plannedAnnotation = annotation;
    this.#last ??= await stack.source.store.readLast();
    const { deleteHooks = stubDeleteHooks(content.deleteHooks), manifests = [] } = this.#last ?? {};
    this.#skipCause =
      annotation === "skip" ? `${DELETE_HOOKS_ANNOTATION} is skip` : this.#findSkipCause(stage);
    if (this.#skipCause !== undefined || deleteHooks.length === 0) return withoutHooks;
    const obstacle = await this.#findObstacle(stage, deleteHooks);
    const keys = keysToName(deleteHooks);
    const pending: PendingDeleteHooks = {
      stage,
      keys,
      hasPostHooks: deleteHooks.some(({ hook }) => hook?.phase !== "pre"),
      appliedIds: manifests.flatMap(({ id, hook }) => (hook ? [] : id)),
      isConfirmed: keys.every(
        (key) => annotation.split(",").includes(key) || this.#hasTrailer(key, desired),
      ),
      obstacle,
    };
    const planned = obstacle === undefined ? await this.#withPhase(desired, stage) : desired;
    return { desired: planned, deleteHooks: pending };
  }

  /**
   * Records a child's hooks, or the next stage of its removal.
   * @returns whether the removal has to wait for hooks.
   */
  async advance(pass: RemovalPass): Promise<boolean> {
    const { setup, stack } = this.#deps;
    const { deleteHooks, removalStage } = stack.state.current?.content ?? {};
    if (setup.config.parent?.isRemoved !== true) {
      await this.#recordHooks(pass);
      return false;
    }
    if (deleteHooks === undefined || removalStage === "done") return false;
    // The watch of the state is read after `prepare`.
    if (this.#annotation !== (this.#plannedAnnotation ?? this.#annotation)) {
      stack.queue.requestPass();
      return true;
    }
    return this.#advanceRemoval(pass);
  }

  async #advanceRemoval(pass: RemovalPass): Promise<boolean> {
    const { lookup } = this.#deps;
    const { plan, snapshot } = pass;
    const { stage = "due" } = snapshot.deleteHooks ?? {};
    // No hook may start once the prunes have begun without it.
    if (stage === "due" && plan.orphans.some(({ step }) => step !== undefined)) {
      const cause = snapshot.family?.removal?.closing
        ? "the closed environment keeps data, or deletes no main object"
        : "the removal is a move, or deletes no main object";
      const { config, ports } = this.#deps.setup;
      ports.log.warn(`delete hooks are not run: ${this.#skipCause ?? cause}`, {
        stack: config.name,
      });
      await this.#store("done", pass);
      return false;
    }
    const next = mayRemove(snapshot)
      ? findNextStage(
          plan,
          snapshot,
          (name) => lookup.tree().byName.get(name)?.parent?.isRemoved === true,
        )
      : undefined;
    if (next !== undefined && (await this.#store(next, pass))) this.#logStage(next);
    return next !== undefined || stage !== "due";
  }

  get #annotation(): string {
    return annotationOf(this.#deps.stack.state.current?.live ?? {}, DELETE_HOOKS_ANNOTATION) ?? "";
  }

  #logStage(next: RemovalStage): void {
    const { config, ports } = this.#deps.setup;
    const keys = keysToName(this.#selectHooks(next)).join(", ");
    if (keys !== "") {
      ports.log.info(`running the ${next} hook ${keys}`, { ...NOTICE, stack: config.name });
    }
  }

  /** @returns whether it is stored. */
  async #store(removalStage: RemovalStage, { mayWrite, plan }: RemovalPass): Promise<boolean> {
    const { holds, queue, source, state } = this.#deps.stack;
    await state.write(() =>
      mayWrite() && holds.allowsWrites && source.isCurrent(plan.revision) ? { removalStage } : {},
    );
    const isStored = state.current?.content.removalStage === removalStage;
    if (isStored) queue.requestPass();
    else this.retryAtMs = this.#deps.setup.ports.clock.now() + RETRY_MS;
    return isStored;
  }

  /** Also forgets the stage of a removal that was undone. */
  async #recordHooks({ snapshot, mayWrite }: RemovalPass): Promise<void> {
    const { state } = this.#deps.stack;
    const { deleteHooks: recorded, removalStage } = state.current?.content ?? {};
    const deleteHooks = formatDeleteHooks(snapshot.desired.deleteHooks ?? []);
    const isRecorded = dequal(deleteHooks, recorded) && removalStage === undefined;
    if (isRecorded || snapshot.rules.mode === "off") return;
    await state.write(() => (mayWrite() ? { deleteHooks, removalStage: undefined } : {}));
  }

  async #warnAhead(hooks: readonly Manifest[]): Promise<void> {
    const { setup, stack } = this.#deps;
    this.warnings = [];
    if (hooks.length === 0 || setup.isUnmerged === true) return;
    // The render has warned of these.
    if (setup.policy.checkManifests(hooks).length > 0) return;
    const cause = stack.source.store.isEnabled
      ? await this.#findMissingRight(hooks, RECHECK_MS)
      : NOT_STORED;
    if (cause === undefined) return;
    const what = `a removal of the stack will wait for the delete hook ${keysToName(hooks).join(", ")}: ${cause}`;
    this.warnings = [{ where: "permissions", what }];
  }

  /** Why the removal is no uninstall. */
  #findSkipCause(stage: RemovalStage): string | undefined {
    const { setup, stack, lookup } = this.#deps;
    const { name, parent } = setup.config;
    if (stack.source.target.isRollback) return "a rollback runs no hooks";
    if (stage !== "due") return undefined;
    // An Application that loses one of its sources is not deleted.
    const successor = lookup
      .tree()
      .stacks.find(
        ({ parent: other }) =>
          other !== undefined &&
          other.isRemoved !== true &&
          (other.formerName === name || (other.tool && dequal(other.tool.id, parent?.tool?.id))),
      );
    return successor && `it goes on as stack ${successor.name}`;
  }

  async #findObstacle(
    stage: RemovalStage,
    hooks: readonly Manifest[],
  ): Promise<string | undefined> {
    const { setup, stack } = this.#deps;
    const [violation] = setup.policy.checkManifests(hooks);
    if (violation !== undefined) return violation.what;
    // The preview of a pull request reads no stored revision.
    if (this.#last === undefined && setup.isUnmerged !== true) {
      const cause = stack.source.store.isEnabled
        ? "its stored revision cannot be read"
        : NOT_STORED;
      return `${cause}; declare the stack again to store it`;
    }
    if (stage !== "due") return undefined;
    const missing = await this.#findMissingRight(hooks, REMOVAL_RECHECK_MS);
    if (missing !== undefined) this.retryAtMs = (this.#rights?.atMs ?? 0) + REMOVAL_RECHECK_MS;
    return missing;
  }

  /** Asks before the hooks are planned: a kind that cannot be listed would never leave the inventory. */
  async #findMissingRight(
    hooks: readonly Manifest[],
    maxAgeMs: number,
  ): Promise<string | undefined> {
    const { clock, cluster } = this.#deps.setup.ports;
    const scopes = hooks.map(({ id }) => (id.namespace === "" ? id : { ...id, name: "" }));
    const key = scopes.map(objectKey).join();
    if (this.#rights?.key === key && clock.now() < this.#rights.atMs + maxAgeMs) {
      return this.#rights.missing;
    }
    for (const id of uniqueBy(scopes, objectKey)) {
      const { plural: resource } = (await cluster.findKind(id)) ?? {};
      const { group, namespace, name } = id;
      if (resource === undefined) continue;
      for (const verb of ["list", "patch"]) {
        if (await cluster.isAllowed({ group, namespace, name, resource, verb })) continue;
        const scope = namespace === "" ? name : `in namespace ${namespace}`;
        const missing = `the stack may not ${verb} ${kindKey(id)} ${scope}; run lockstep check, and grant what it lists`;
        this.#rights = { key, missing, atMs: clock.now() };
        return missing;
      }
    }
    this.#rights = { key, atMs: Infinity };
    return undefined;
  }

  #hasTrailer(key: string, { revision }: DesiredState): boolean {
    const { hasEarlierTrailer, setup, lookup } = this.#deps;
    if (hasEarlierTrailer(key)) return true;
    return (setup.config.parent?.lineage ?? []).some((name) => {
      const active = lookup.running(name)?.source.active;
      return active?.desired.revision === revision && confirmsPrune(active.message, key);
    });
  }

  #selectHooks(stage: RemovalStage): readonly Manifest[] {
    if (this.#last === undefined || (stage !== "pre-delete" && stage !== "post-delete")) return [];
    const { deleteHooks, manifests } = this.#last;
    return selectPhase(deleteHooks, stage === "pre-delete" ? "pre" : "post", manifests);
  }

  async #withPhase(of: DesiredState, stage: RemovalStage): Promise<DesiredState> {
    if (this.#phase?.of === of && this.#phase.stage === stage) return this.#phase.desired;
    const { setup, stack } = this.#deps;
    const manifests = this.#selectHooks(stage).map((each) => {
      const { rendering, id } = each;
      // The stored text never changes, so no field is generated again, and the digest needs no content.
      const digest = setup.ports.digest(`${stage} ${objectKey(id)}`);
      return rendering ? { ...each, rendering: { ...rendering, generated: [] }, digest } : each;
    });
    if (manifests.length === 0) return of;
    const { secrets = [] } = this.#last ?? {};
    stack.source.inputs.activeOptions.onSecrets?.(secrets);
    const graph = await rebuildGraph(manifests, stack.source.renderOptions);
    const desired = { ...of, manifests, graph: maskGraph(graph, new SecretValues(secrets)) };
    this.#phase = { of, stage, desired };
    return desired;
  }
}

function keysToName(hooks: readonly Manifest[]): readonly string[] {
  const tasks = hooks.filter(({ hook }) => hook?.isTask === true);
  return [...new Set((tasks.length > 0 ? tasks : hooks).map(({ id }) => objectKey(id)))];
}
