import { rootNameOf } from "../../core/config/agent-config.ts";
import {
  readStoredState,
  type StoredState,
  stateConfigMapId,
} from "../../core/state/objects/state-config-map.ts";
import { isLeftToTool, parseSwitchRecord } from "../../core/state/records/switch-record.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { readStateObject } from "../state/store.ts";

/** The stacks of the process, and the states that they have published. */
export interface SwitchFamily {
  readonly children: {
    feedOf(name: string): {
      readonly record: { readonly state?: { readonly content: StoredState } | undefined };
    };
  };
  get(name: string): { readonly queue: Pick<WorkQueue, "requestPass"> } | undefined;
}

/** Follows the record that `lockstep switch` keeps in the state of a stack's top-level stack. */
export class SwitchState {
  readonly #setup: StackSetup;
  readonly #family: SwitchFamily;
  /** The record as of the start of the pass. */
  #text: string | undefined;
  /** For a top-level stack: the record that its family was last requeued for. */
  #announced: string | undefined;

  constructor(setup: StackSetup, family: SwitchFamily) {
    this.#setup = setup;
    this.#family = family;
  }

  get isLeftToTool(): boolean {
    const text = this.#published ? this.#published.switched : this.#text;
    return text !== undefined && isLeftToTool(parseSwitchRecord(text), this.#setup.config);
  }

  /** A stack that may write reads the record itself while its top-level stack restarts. @throws {ClusterError} */
  async refresh(): Promise<void> {
    const { agentNamespace, config, ports, term } = this.#setup;
    let content = this.#published;
    if (content === undefined && term !== undefined) {
      const id = stateConfigMapId(rootNameOf(config), agentNamespace);
      content = readStoredState((await readStateObject(ports.agentCluster, id)) ?? {});
    }
    this.#text = content?.switched;
  }

  /** For a top-level stack: requeues it and its descendants if the record has changed. */
  announce(): void {
    const { config, stacks } = this.#setup;
    const text = this.#published?.switched;
    if (config.parent !== undefined || text === this.#announced) return;
    this.#announced = text;
    for (const each of stacks.current.all) {
      if (rootNameOf(each) === config.name) this.#family.get(each.name)?.queue.requestPass();
    }
  }

  get #published(): StoredState | undefined {
    const root = rootNameOf(this.#setup.config);
    return this.#family.get(root) && this.#family.children.feedOf(root).record.state?.content;
  }
}
