import { dequal } from "dequal";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { findNamespaceToRead } from "../../core/compat/argocd/surroundings.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  LIVE_SELECTIONS,
  type LiveArgo,
  type LiveList,
  toLiveArgo,
} from "../../core/config/surroundings/objects.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { ClusterPort, ResourceWatch, WatchState } from "../../ports/cluster-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";

/** How long a parent waits for the first lists. After that, its Applications are held until they end. */
const FIRST_LIST_MS = 10_000;
/** Git names the namespaces, so their number needs a limit. */
const NAMESPACES_MAX = 32;

/** Watches the projects, Secrets and settings in Argo CD's namespaces. */
export class ArgoWatch {
  readonly #onChange: () => void;
  readonly #watches: ResourceWatch[] = [];
  readonly #firstLists = new Map<string, Promise<void>>();
  readonly #contents = new Map<string, LiveArgo>();
  #stopped = new AbortController();

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** The same object until the content changes. `undefined` if the namespace is not watched. */
  contentOf(namespace: string): LiveArgo | undefined {
    return this.#contents.get(namespace);
  }

  /** Like `contentOf`, but a namespace that is not watched is unreadable. */
  knownContentOf(namespace: string): LiveArgo {
    return this.contentOf(namespace) ?? NOT_WATCHED;
  }

  /** Resolves when the namespace that a parent's declarations need has been listed, or that takes too long. */
  async watch(
    parent: StackConfig,
    declarations: Declarations | undefined,
    ports: StackSetup["ports"],
  ): Promise<void> {
    const namespace = findNamespaceToRead(parent, declarations);
    if (namespace === undefined) return;
    if (!this.#firstLists.has(namespace) && this.#firstLists.size < NAMESPACES_MAX) {
      this.#firstLists.set(namespace, this.#start(namespace, ports));
    }
    await this.#firstLists.get(namespace);
  }

  stop(): void {
    for (const watch of this.#watches.splice(0)) watch.stop();
    this.#firstLists.clear();
    this.#contents.clear();
    this.#stopped.abort();
    this.#stopped = new AbortController();
  }

  async #start(namespace: string, { agentCluster, clock }: StackSetup["ports"]): Promise<void> {
    const listed = new AbortController();
    let lists: readonly LiveList[] = [];
    const update = (): void => {
      const states = watches.map((each) => each.state());
      lists = states.map((state, index) => toList(state, lists[index]));
      if (states.every(({ kind }) => kind !== "syncing")) listed.abort();
      const content = toLiveArgo(namespace, lists);
      if (dequal(content, this.#contents.get(namespace))) return;
      this.#contents.set(namespace, content);
      this.#onChange();
    };
    const watches = LIVE_SELECTIONS.map((each) =>
      agentCluster.watch({ ...each, namespace }, update),
    );
    this.#watches.push(...watches);
    update();
    await pause(clock, FIRST_LIST_MS, AbortSignal.any([listed.signal, this.#stopped.signal]));
  }
}

const NOT_READ = "Argo CD's namespace has not been read yet";
const NOT_WATCHED: LiveArgo = {
  projects: new Map(),
  objects: [],
  unreadable: { AppProject: NOT_READ, Secret: NOT_READ, ConfigMap: NOT_READ },
};

/** An outage keeps the last list, because holding every Application would restart its stack. */
function toList({ kind, code, objects, reason }: WatchState, last: LiveList | undefined): LiveList {
  if (kind === "synced") return [...objects.values()];
  if (kind === "not-served") return kind;
  const isForbidden = code === "forbidden";
  const wasRead = last === "not-served" || Array.isArray(last);
  return last !== undefined && wasRead && !isForbidden ? last : { reason, isForbidden };
}

/** Lists Argo CD's namespace once, for a command. */
export async function listArgoNamespace(
  namespace: string,
  cluster: Pick<ClusterPort, "list">,
): Promise<LiveArgo> {
  const lists = LIVE_SELECTIONS.map(async (each) =>
    cluster.list({ ...each, namespace }).catch((error: unknown): LiveList => {
      if (!(error instanceof ClusterError)) throw error;
      if (error.code === "unknown-kind") return "not-served";
      return { reason: error.message, isForbidden: error.code === "forbidden" };
    }),
  );
  return toLiveArgo(namespace, await Promise.all(lists));
}
