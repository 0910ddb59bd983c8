import { configureFromState, findChildrenFromState } from "../../core/children/recorded.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { haveSameItems, Memos } from "../../core/model/base/memoize.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { StateWatch } from "../children/state-watch.ts";
import { namedSelection } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** A top-level stack and its descendants, as far as their state ConfigMaps tell. It watches nothing else. */
export class StoredFamily {
  /** Their settings suffice to read their state and stored revisions, but not to render a commit. */
  children: readonly StackConfig[] = [];
  readonly #setup: StackSetup;
  /** Only the roles of a parent allow a watch of all states. */
  readonly #states: StateWatch | undefined;
  readonly #watch: ResourceWatch;
  readonly #memos = new Memos();

  /** @param onChange Gets the stack whose state has changed, or `undefined` if any, or the children, may have. */
  constructor(setup: StackSetup, onChange: (name: string | undefined) => void) {
    const { config, ports, stateId } = setup;
    const own = namedSelection({ id: stateId, apiVersion: "v1" });
    this.#setup = setup;
    this.#states = declaresChildren(config)
      ? new StateWatch(setup, (name, hasNewOwner) =>
          onChange(hasNewOwner && this.#findChildren() ? undefined : name),
        )
      : undefined;
    this.#watch = this.#states?.watch ?? ports.agentCluster.watch(own, () => onChange(undefined));
    this.#findChildren();
  }

  get isListed(): boolean {
    return this.#watch.state().kind === "synced";
  }

  /** Why the states may be outdated. */
  get error(): ClusterError | undefined {
    const { code = "unreachable", kind, reason } = this.#watch.state();
    return kind === "unreadable" ? new ClusterError(code, reason) : undefined;
  }

  stateOf(name: string): JsonObject | undefined {
    const id = stateConfigMapId(name, this.#setup.agentNamespace);
    return this.#watch.state().objects.get(objectKey(id));
  }

  stop(): void {
    (this.#states ?? this.#watch).stop();
  }

  /** @returns whether `children` has changed. */
  #findChildren(): boolean {
    const { agentNamespace, config } = this.#setup;
    const children = findChildrenFromState(
      [config],
      this.#states?.owners ?? new Map(),
      agentNamespace,
      (...inputs) => this.#memos.call(configureFromState, ...inputs),
    );
    if (haveSameItems(children, this.children)) return false;
    this.children = children;
    return true;
  }
}
