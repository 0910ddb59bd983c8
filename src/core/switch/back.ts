import {
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../model/object/json.ts";
import { annotationOf, generationOf, isTerminating } from "../model/object/live-object.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import { annotationPointer, type Edit, editOf, recordedFields } from "./edits.ts";
import { editStep, isScaledDown, type SwitchScope, type SwitchStep, waitStep } from "./scope.ts";
import {
  conditionOf,
  declaredBy,
  dependencyKeysOf,
  isArgo,
  isBusy,
  isPaused,
  isPausedBySwitch,
  keyOf,
  kindOf,
  nameOf,
  PRESERVED,
  pausePointersOf,
  REQUESTED_AT,
  SHIELD,
  SKIP,
  setKeyOf,
  sourceKeysOf,
} from "./tool-objects.ts";

/** The entry of `Situation.requests` that says that the stacks' objects have been released. */
export const RELEASED = "released";

/**
 * The next step from Lockstep to the tool. The paused objects are as old as the switch, and would undo later
 * commits, so each is resumed only after its parent has updated it.
 */
export function nextStepBack(scope: SwitchScope): SwitchStep {
  const { requests, selected } = scope.situation;
  // The user may have stopped the tool by hand, or the hub may have added Applications.
  const stale = [...scope.moving, ...(scope.situation.spoke ? scope.uncovered : [])].filter(
    (each) => !isPaused(each) && scope.isStopped(each),
  );
  return (
    scope.topmost.map((each) => scope.record(each, "tool", selected)).find(Boolean) ??
    scope.waitForAgentToStop(selected) ??
    (requests.has(RELEASED) ? undefined : ({ kind: "release" } as const)) ??
    scope.pause(stale) ??
    editStep(listCancelledDeletions(scope)) ??
    editStep(listShields(scope)) ??
    editStep(listStarts(scope)) ??
    new Resumption(scope).next() ??
    editStep(listPreservations(scope)) ??
    observe(scope) ?? {
      kind: "done",
      notes: scope.leftovers.map((each) => `${nameOf(each)} stays paused: no stack covers it`),
      hasFailed: false,
    }
  );
}

/** Argo CD would uninstall an Application that was deleted while it was paused, even if Git has it again. */
export function listCancelledDeletions({ deployers }: SwitchScope): readonly Edit[] {
  return deployers.flatMap((each) => {
    const finalizers = textsAt(each, "metadata", "finalizers");
    const others = finalizers.filter((name) => !name.includes("finalizer.argocd.argoproj.io"));
    const set = { "/metadata/finalizers": others };
    return isTerminating(each) && isPausedBySwitch(each) && others.length < finalizers.length
      ? editOf(each, "cancelled the uninstallation of", { set })
      : [];
  });
}

/** Flux uninstalls nothing when it prunes a suspended object. */
function listShields({ leftovers, moving }: SwitchScope): readonly Edit[] {
  return [...moving, ...leftovers]
    .filter((each) => SHIELD in recordedFields(each))
    .map((each) => editOf(each, "let its parent update", { restore: [SHIELD] }));
}

export function listStarts(scope: SwitchScope): readonly Edit[] {
  const { secret } = scope.situation.spoke ?? {};
  if (secret !== undefined && isPaused(secret)) {
    return [editOf(secret, "resumed", { restore: [SKIP], set: { [SKIP]: null } })];
  }
  const needed = new Set(
    [...scope.moving]
      .filter((each) => scope.isStopped(each))
      .flatMap((each) => scope.workloadsOf(each)),
  );
  const replicas = "/spec/replicas";
  return scope.controllers.flatMap((each) => {
    if (replicas in recordedFields(each)) return editOf(each, "started", { restore: [replicas] });
    const isNeeded = needed.has(each) && isScaledDown(each);
    return isNeeded ? editOf(each, "started", { set: { [replicas]: 1 } }) : [];
  });
}

/** A set may also have paused Applications for other spokes. */
function listPreservations({ situation: { objects } }: SwitchScope): readonly Edit[] {
  const needed = new Set(objects.filter(isPausedBySwitch).map(setKeyOf));
  return objects
    .filter((each) => PRESERVED in recordedFields(each) && !needed.has(keyOf(each)))
    .map((each) => editOf(each, "restored", { restore: [PRESERVED] }));
}

/** With nothing left to Lockstep, the agent stays harmless even if its state is lost. */
function observe({ roots, situation: { modes, records } }: SwitchScope): SwitchStep | undefined {
  const idle = roots.filter((name) => {
    const record = records.get(name);
    const isIdle = record?.get(name) === "tool" && ![...record.values()].includes("lockstep");
    return isIdle && modes.get(name)?.includes("enforce");
  });
  return idle.length === 0 ? undefined : { kind: "mode", roots: idle, mode: "observe" };
}

/** Argo CD's controllers remove these annotations once they have read Git again. A hard refresh would also renew random values. */
const REFRESHES: ReadonlyMap<string, readonly [string, string]> = new Map([
  ["Application", ["argocd.argoproj.io/refresh", "normal"]],
  ["ApplicationSet", ["argocd.argoproj.io/application-set-refresh", "true"]],
]);

/** Finds the objects that can be resumed now, and what the others need first. */
class Resumption {
  readonly #scope: SwitchScope;
  /** The objects of the selected stacks, and their ancestors. */
  readonly #needed: ReadonlySet<ObjectKey>;
  readonly #edits = new Map<JsonObject, Edit>();
  readonly #awaited = new Set<string>();
  readonly #hasAppliedByKey = new Map<ObjectKey, boolean>();

  constructor(scope: SwitchScope) {
    this.#scope = scope;
    const keys = scope.situation.selected.flatMap(({ name }) => scope.keys.get(name) ?? []);
    this.#needed = new Set(keys.flatMap((key) => scope.lineageOf(key)));
  }

  next(): SwitchStep | undefined {
    for (const key of this.#needed) {
      const live = this.#scope.live.get(key);
      if (live === undefined) this.#ensureUpdated(key);
      else if (!isPaused(live)) this.#awaitResult(live);
      else if (this.#scope.moving.has(live) && isPausedBySwitch(live)) this.#resume(live);
    }
    return editStep([...this.#edits.values()]) ?? waitStep([...this.#awaited]);
  }

  #resume(live: JsonObject): void {
    const isReady =
      this.#ensureUpdated(keyOf(live)) &&
      this.#ensureSources(live) &&
      dependencyKeysOf(live).every((key) => this.#hasRun(key));
    if (isReady) this.#request(live, "resumed", pausePointersOf(live));
    else this.#awaited.add(`the turn of ${nameOf(live)}`);
  }

  /** A suspended dependency still looks ready to Flux, at the state before the switch. */
  #hasRun(key: ObjectKey): boolean {
    const live = this.#scope.live.get(key);
    if (live === undefined || !this.#scope.moving.has(live)) return true;
    return isPaused(live) ? !isPausedBySwitch(live) : !isBusy(live) || isCheckingHealth(live);
  }

  /** A parent in Argo CD may still be deleting an Application, which then needs its finalizers removed. */
  #awaitResult(live: JsonObject): void {
    const [refresh] = REFRESHES.get(kindOf(live)) ?? [];
    const isMoving = this.#scope.moving.has(live);
    const isResumed = isMoving && this.#scope.situation.requests.has(keyOf(live));
    const isUnfinished =
      refresh === undefined
        ? (isMoving && isBusy(live)) || (isResumed && !isReadyNow(live))
        : isBusy(live) || (isMoving && annotationOf(live, refresh) !== undefined);
    if (isUnfinished) this.#wait(live, "to finish its sync");
  }

  /** Each `ensure` method returns whether its goal is reached, and otherwise notes an edit or a wait. */
  #ensureUpdated(key: ObjectKey): boolean {
    const parent = this.#scope.parentOf(key);
    return parent === undefined || this.#ensureApplied(parent);
  }

  /** The goal: the object has applied the newest commit to the objects that it declares. */
  #ensureApplied(key: ObjectKey): boolean {
    if (!this.#hasAppliedByKey.has(key)) {
      // This ends a cycle.
      this.#hasAppliedByKey.set(key, true);
      this.#hasAppliedByKey.set(key, this.#ensureAppliedOnce(key));
    }
    return this.#hasAppliedByKey.get(key) === true;
  }

  #ensureAppliedOnce(key: ObjectKey): boolean {
    const { live: objects, moving } = this.#scope;
    const live = objects.get(key);
    if (live === undefined) return this.#ensureUpdated(key);
    if (isPaused(live)) return !(moving.has(live) && isPausedBySwitch(live));
    if (!this.#ensureUpdated(key) || !this.#ensureSources(live)) return false;
    if (moving.has(live) && isCheckingHealth(live)) return true;
    if (!this.#ensureAnswered(live)) return false;
    if (isArgo(live)) return kindOf(live) === "ApplicationSet" || this.#ensureSynced(live);
    const isApplied =
      isReadyNow(live) || textAt(conditionOf(live, "Ready"), "reason") === "HealthCheckFailed";
    return isApplied || this.#wait(live, "to apply the newest commit");
  }

  /** The goal: Flux has fetched the object's sources again, with their newest settings. */
  #ensureSources(live: JsonObject): boolean {
    return sourceKeysOf(live).every((key) => {
      const source = this.#scope.live.get(key);
      const isStatic = textAt(source, "spec", "type") === "oci";
      if (source === undefined || isStatic || isPaused(source)) return true;
      const isOwnSource = this.#scope.lineageOf(key).includes(keyOf(live));
      if (!(isOwnSource || this.#ensureUpdated(key)) || !this.#ensureAnswered(source)) return false;
      // Only the resumed HelmRelease updates its HelmChart, which may name a version that is gone.
      const isFetched = kindOf(source) === "HelmChart" || isReadyNow(source);
      return isFetched || this.#wait(source, "to fetch");
    });
  }

  /** The goal: the controller has handled a request of this run. */
  #ensureAnswered(live: JsonObject): boolean {
    const { requests, token } = this.#scope.situation;
    const [refresh] = REFRESHES.get(kindOf(live)) ?? [];
    if (!requests.has(keyOf(live))) return this.#request(live, "refreshed", []);
    const isAnswered =
      refresh === undefined
        ? textAt(live, "status", "lastHandledReconcileAt") === token
        : annotationOf(live, refresh) === undefined;
    return isAnswered || this.#wait(live, "to read the newest commit");
  }

  /**
   * The goal: the Applications that this one declares are as in Git. Argo CD does not sync a manual Application, nor
   * one commit twice. A sync of single resources runs no hook.
   */
  #ensureSynced(live: JsonObject): boolean {
    const { keys, situation } = this.#scope;
    const { status, revision, revisions } = objectAt(live, "status", "sync") ?? {};
    if (status === "Unknown") return this.#wait(live, "to render the newest commit");
    const resources = [...declaredBy(live)]
      .filter(([key, each]) => this.#needed.has(key) && textAt(each, "status") !== "Synced")
      .map(([, each]) => pickResourceId(each));
    if (resources.length === 0) return true;
    const request = `sync ${keyOf(live)}`;
    const hasSucceeded = textAt(live, "status", "operationState", "phase") === "Succeeded";
    if (isBusy(live)) return this.#wait(live, "to finish its sync");
    if (situation.requests.has(request)) return hasSucceeded || this.#wait(live, "to sync");
    const isUnapproved = [...keys].some(
      ([name, key]) => key === keyOf(live) && situation.statuses.get(name)?.approval,
    );
    if (isUnapproved) return this.#wait(live, "to be synced in Argo CD: a change needs approval");
    const syncOptions = textsAt(live, "spec", "syncPolicy", "syncOptions");
    const commit = revisions ? { revisions } : { revision: revision ?? "" };
    const sync = { ...commit, resources, syncOptions };
    const set = { "/operation": { initiatedBy: { username: "lockstep switch" }, sync } };
    this.#edits.set(live, { ...editOf(live, "synced the declarations of", { set }), request });
    return false;
  }

  #request(live: JsonObject, verb: string, restore: readonly string[]): false {
    const [key, value] = REFRESHES.get(kindOf(live)) ?? [REQUESTED_AT, this.#scope.situation.token];
    // A sync that was requested during the pause names an old commit.
    const dropsSync = restore.length > 0 && valueAt(live, "operation") !== undefined;
    const set = { [annotationPointer(key)]: value, ...(dropsSync && { "/operation": null }) };
    this.#edits.set(live, { ...editOf(live, verb, { restore, set }), request: keyOf(live) });
    return false;
  }

  #wait(live: JsonObject, goal: string): false {
    const ready = conditionOf(live, "Ready");
    const cause = textAt(ready, "status") === "False" ? ` (${textAt(ready, "reason")})` : "";
    this.#awaited.add(`${nameOf(live)} ${goal}${cause}`);
    return false;
  }
}

function isReadyNow(live: JsonObject): boolean {
  return textAt(conditionOf(live, "Ready"), "status") === "True";
}

/** A Kustomization has then applied its objects, and may be waiting for those that are still paused. */
function isCheckingHealth(live: JsonObject): boolean {
  const healthy = conditionOf(live, "Healthy");
  const isCurrent = numberAt(healthy, "observedGeneration") === generationOf(live);
  return isCurrent && textAt(healthy, "status") === "Unknown";
}

function pickResourceId(entry: Json): JsonObject {
  const fields = ["group", "kind", "namespace", "name"];
  return Object.fromEntries(fields.map((field) => [field, textAt(entry, field) ?? ""]));
}
