import { dequal } from "dequal";
import type { StateOwners } from "../../core/children/settings/names.ts";
import { setMembership, setOrDelete } from "../../core/model/base/collections.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { stackObjectName } from "../../core/model/base/stack-object-name.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { isTerminating } from "../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { awaitsReview } from "../../core/state/migration/state.ts";
import { stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { type RecordedChild, readRecordedChild } from "../../core/state/records/child-record.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { selectAll } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import { EndedJobs } from "./ended-jobs.ts";

/** How long a parent waits for the first list before it starts its children without it. */
const FIRST_LIST_MS = 10_000;

/**
 * Tracks the owner of each stack name in the cluster, from one watch of the ConfigMaps in the agent's
 * namespace. The watch has no label selector, because an unrelated ConfigMap can occupy the name of a state
 * ConfigMap too.
 */
export class StateWatch {
  readonly endedJobs: EndedJobs;
  readonly watch: ResourceWatch;
  /** By stack name. `foreign` means that the ConfigMap exists, but is not the state of a child. */
  readonly #owners = new Map<string, RecordedChild | "foreign">();
  readonly #suspendedNames = new Set<string>();
  readonly #namesAwaitingUpgrade = new Set<string>();
  readonly #namespace: string;
  readonly #initialListWait = new AbortController();
  /** Resolves when the first list has ended, or takes too long. */
  readonly initialList: Promise<void>;

  /** @param onChange Gets the name whose state has changed, or `undefined` if any state or owner may have. */
  constructor(
    { agentNamespace, ports }: Pick<StackSetup, "agentNamespace" | "ports">,
    onChange: (name: string | undefined, hasNewOwner: boolean) => void,
  ) {
    this.endedJobs = new EndedJobs(ports.clock);
    this.#namespace = agentNamespace;
    this.watch = ports.agentCluster.watch(selectAll("v1", "ConfigMap", agentNamespace), (key) => {
      const name = key === undefined ? undefined : stackNameOf(key);
      if (key === undefined) this.#updateAllOwners();
      else if (name === undefined) return;
      onChange(name, name === undefined || this.#updateOwner(name));
    });
    this.#updateAllOwners();
    this.initialList = pause(ports.clock, FIRST_LIST_MS, this.#initialListWait.signal);
  }

  get owners(): StateOwners {
    return this.#owners;
  }

  /** The stacks whose state has a suspension. It may have expired. */
  get suspendedNames(): ReadonlySet<string> {
    return this.#suspendedNames;
  }

  /** Whether a child may need to know how its declaration has changed since the agent was upgraded. */
  get mayAwaitUpgrade(): boolean {
    return this.#namesAwaitingUpgrade.size > 0 || this.problem !== undefined;
  }

  /** Why `owners` may lack a removed child; `undefined` if it is complete. */
  get problem(): Problem | undefined {
    const { kind, reason, version } = this.watch.state();
    if (kind === "synced" || (kind === "syncing" && version > 0)) return undefined;
    return {
      where: `namespace ${this.#namespace}`,
      what: `removed children cannot be found, because its ConfigMaps cannot be listed: ${reason}`,
      expected: "the right to list and watch them",
    };
  }

  stateConfigMapOf(name: string): JsonObject | undefined {
    return this.watch.state().objects.get(objectKey(stateConfigMapId(name, this.#namespace)));
  }

  stop(): void {
    this.watch.stop();
    this.#initialListWait.abort();
  }

  #updateAllOwners(): void {
    const { kind, objects } = this.watch.state();
    const names = [...objects.keys()].flatMap((key) => stackNameOf(key) ?? []);
    for (const name of new Set([...this.#owners.keys(), ...names])) this.#updateOwner(name);
    if (kind !== "syncing") this.#initialListWait.abort();
  }

  /** Reads a stack's owner and Job outcomes from the watch. @returns whether the owner changed. */
  #updateOwner(name: string): boolean {
    const state = this.stateConfigMapOf(name);
    this.endedJobs.update(name, state);
    setMembership(
      this.#suspendedNames,
      name,
      textAt(state, "data", "suspendedSince") !== undefined,
    );
    const owner =
      state === undefined || isTerminating(state)
        ? undefined
        : (readRecordedChild(state) ?? "foreign");
    setMembership(
      this.#namesAwaitingUpgrade,
      name,
      state !== undefined && typeof owner === "object" && awaitsReview(state),
    );
    return !dequal(owner, this.#owners.get(name)) && setOrDelete(this.#owners, name, owner);
  }
}

function stackNameOf(key: ObjectKey): string | undefined {
  const prefix = stackObjectName("");
  const name = parseObjectId(key)?.name ?? "";
  return name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
}
