import { dequal } from "dequal";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import {
  configureFromState,
  findChildrenFromState,
} from "../../../core/config/children/recorded.ts";
import { declaresChildren } from "../../../core/config/children/tree.ts";
import { setOrDelete } from "../../../core/model/base/collections.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { Memos } from "../../../core/model/base/memoize.ts";
import { stackObjectName } from "../../../core/model/base/stack-object-name.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { type ObjectKey, objectKey, parseObjectId } from "../../../core/model/object/object-id.ts";
import {
  CHILD_LABELS,
  type RecordedChild,
  readRecordedChild,
} from "../../../core/plan/inventory/child-record.ts";
import { stateConfigMapId } from "../../../core/plan/inventory/state-config-map.ts";
import type { ResourceWatch } from "../../../ports/cluster-port.ts";
import { namedSelection, selectAll } from "../../runtime/selections.ts";
import type { StackSetup } from "../../runtime/setup.ts";

/** A top-level stack and its descendants, as far as their state ConfigMaps tell. It watches nothing else. */
export class StoredFamily {
  /** Their settings suffice to read their state and stored revisions, but not to render a commit. */
  children: readonly StackConfig[] = [];
  readonly #setup: StackSetup;
  readonly #watches: readonly ResourceWatch[];
  readonly #records = new Map<string, RecordedChild>();
  readonly #memos = new Memos();

  /** @param onChange Gets the stack whose state has changed, or `undefined` if any, or the children, may have. */
  constructor(setup: StackSetup, onChange: (name: string | undefined) => void) {
    const { agentNamespace, config, ports, stateId } = setup;
    const labelSelector = `${CHILD_LABELS.root}=${config.name}`;
    const ofChildren = { ...selectAll("v1", "ConfigMap", agentNamespace), labelSelector };
    const own = namedSelection({ id: stateId, apiVersion: "v1" });
    this.#setup = setup;
    this.#watches = (declaresChildren(config) ? [own, ofChildren] : [own]).map((selection) =>
      ports.agentCluster.watch(selection, (key) => {
        const hasNewChildren = this.#readRecords(key === undefined ? undefined : [nameOf(key)]);
        onChange(key === undefined || hasNewChildren ? undefined : nameOf(key));
      }),
    );
    this.#readRecords(undefined);
  }

  get isListed(): boolean {
    return this.#watches.every((each) => each.state().kind === "synced");
  }

  /** Why the states may be outdated. */
  get error(): ClusterError | undefined {
    const failed = this.#watches
      .map((each) => each.state())
      .find((each) => each.kind === "unreadable");
    return failed && new ClusterError(failed.code ?? "unreachable", failed.reason);
  }

  stateOf(name: string): JsonObject | undefined {
    const key = objectKey(stateConfigMapId(name, this.#setup.agentNamespace));
    return this.#watches[name === this.#setup.config.name ? 0 : 1]?.state().objects.get(key);
  }

  stop(): void {
    for (const watch of this.#watches) watch.stop();
  }

  /** @returns whether `children` has changed. */
  #readRecords(names: readonly string[] | undefined): boolean {
    const listed = names ?? [...(this.#watches[1]?.state().objects.keys() ?? [])].map(nameOf);
    const changed = [...listed, ...(names ? [] : this.#records.keys())].filter((name) => {
      const record = readRecordedChild(this.stateOf(name) ?? {});
      return !dequal(record, this.#records.get(name)) && setOrDelete(this.#records, name, record);
    });
    if (changed.length === 0) return false;
    const { agentNamespace, config } = this.#setup;
    this.children = findChildrenFromState([config], this.#records, agentNamespace, (...inputs) =>
      this.#memos.call(configureFromState, ...inputs),
    );
    return true;
  }
}

function nameOf(key: ObjectKey): string {
  return parseObjectId(key)?.name.slice(stackObjectName("").length) ?? "";
}
