import { electionLeaseNameOf } from "../../../agent/manager/election.ts";
import { releaseStack } from "../../../agent/operations/release/stack.ts";
import { forgetDeployments } from "../../../agent/operations/release/state.ts";
import { selectAll } from "../../../agent/runtime/selections.ts";
import { readStateObject } from "../../../agent/state/store.ts";
import type { Tool } from "../../../core/compat/tool.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { findClusterSecret, identifyCluster } from "../../../core/config/surroundings/cluster.ts";
import { readArgoObject, SECRET_TYPE_LABEL } from "../../../core/config/surroundings/objects.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { countText } from "../../../core/model/base/text.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { idOf, refOf, resourceVersionOf } from "../../../core/model/object/live-object.ts";
import { apiVersionOf, objectKey } from "../../../core/model/object/object-id.ts";
import { formatSwitchRecord } from "../../../core/state/holds/switch-record.ts";
import { readStoredState, stateConfigMapId } from "../../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import { RELEASED } from "../../../core/switch/back.ts";
import type { Edit } from "../../../core/switch/edits.ts";
import { fetchRequestOf } from "../../../core/switch/forward.ts";
import { type Situation, SwitchScope, type SwitchStep } from "../../../core/switch/scope.ts";
import { keyOf, nameOf } from "../../../core/switch/tool-objects.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { NOTICE } from "../../../ports/log-port.ts";
import { withTip } from "../../context/checkouts.ts";
import { listChildStates } from "../../context/children/recorded.ts";
import type { InvocationOf } from "../../invocation/invocation.ts";
import { readSuccessors } from "../release/successors.ts";
import { stackToRelease } from "../release/targets.ts";
import { listToolObjects } from "../setup/init/drafting/tool-stack.ts";
import { findModes, readConfigCopies, withMode } from "./modes.ts";

interface SessionOptions {
  readonly tools: readonly Tool[];
  readonly cluster: ClusterPort;
  /** Set if the tool runs in another cluster. */
  readonly hub: ClusterPort | undefined;
  readonly isAgentRunning: boolean;
}

/** One run of `switch`: reads its situation, and takes its steps, with the user's rights. Methods throw `ClusterError`. */
export class Session {
  readonly #invocation: InvocationOf<"switch">;
  readonly #options: SessionOptions;
  readonly #token: string;
  readonly #requests = new Set<string>();

  constructor(invocation: InvocationOf<"switch">, options: SessionOptions) {
    this.#invocation = invocation;
    this.#options = options;
    this.#token = new Date(invocation.context.now()).toISOString();
  }

  get #toolCluster(): ClusterPort {
    return this.#options.hub ?? this.#options.cluster;
  }

  async read(): Promise<SwitchScope> {
    const { config, children = new Map(), stacks: selected } = this.#invocation.loaded;
    const [states, copies, objects, workloads, spoke] = await Promise.all([
      this.#readStates(),
      this.#readConfigCopies(),
      this.#listObjects(),
      this.#listWorkloads(),
      this.#readSpoke(),
    ]);
    const modes = copies.map(({ text }) => findModes(text));
    return new SwitchScope({
      stacks: config.stacks,
      children,
      selected,
      statuses: new Map(
        states.flatMap(({ name, content }) => {
          const status = readStatus(content.status);
          return status ? [[name, status] as const] : [];
        }),
      ),
      isAgentRunning: this.#options.isAgentRunning,
      records: new Map(states.map(({ name, content }) => [name, content.switched ?? new Map()])),
      modes: new Map(
        selected
          .map(rootNameOf)
          .map((name) => [name, modes.flatMap((each) => each.get(name)?.source ?? [])]),
      ),
      objects,
      workloads,
      ...(spoke && { spoke }),
      token: this.#token,
      requests: this.#requests,
    });
  }

  /** @returns the problems that end the run. */
  async take(step: Exclude<SwitchStep, { kind: "wait" | "done" }>): Promise<readonly Problem[]> {
    switch (step.kind) {
      case "record": {
        const id = stateConfigMapId(step.root, this.#invocation.loaded.config.agent.namespace);
        const value = formatSwitchRecord(step.record);
        const patch = [{ op: "add", path: "/data/switched", value }] as const;
        await this.#options.cluster.patchMetadata({ ref: { id, apiVersion: "v1" }, patch });
        return [];
      }
      case "mode":
        return this.#setMode(step.roots, step.mode);
      case "fetch":
        await this.#fetch(step.stacks);
        return [];
      case "release":
        await this.#release();
        return [];
      case "edit":
        await Promise.all(step.edits.map(async (each) => this.#edit(each)));
        return [];
    }
  }

  /** After a conflict, the next step is decided from the newer object. */
  async #edit({ live, patch, request, verb }: Edit): Promise<void> {
    const edited = await this.#toolCluster
      .patchMetadata({ ref: refOf(live), patch })
      .catch(async (error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        // The server applies a patch before it compares versions, so a race can have any of several codes.
        const now = await this.#toolCluster.read(refOf(live));
        const isSame =
          now.kind === "present" && resourceVersionOf(now.object) === resourceVersionOf(live);
        if (isSame) throw error;
      });
    if (edited === undefined) return;
    if (request !== undefined) this.#requests.add(request);
    this.#invocation.context.log.info(`${verb} ${nameOf(live)}`, NOTICE);
  }

  async #fetch(stacks: readonly StackConfig[]): Promise<void> {
    const { context, loaded } = this.#invocation;
    const tips = await Promise.all(
      stacks.map(async (each) =>
        withTip(context.openSource(loaded.config, each), async (tip) => tip),
      ),
    );
    const statuses = new Map(
      (await this.#readStates()).map(({ name, content }) => [name, content.status]),
    );
    const current = stacks.filter(
      ({ name }, index) => readStatus(statuses.get(name) ?? "")?.tip === tips[index],
    );
    for (const { name } of current) this.#requests.add(fetchRequestOf(name));
    if (current.length === stacks.length) return;
    const { digest, lease } = await context.openManagerPorts(loaded.config);
    const roots = loaded.config.stacks.filter(({ parent }) => parent === undefined);
    // Without this signal, the agent fetches on its schedule.
    await lease
      .signal(
        electionLeaseNameOf(
          roots.map(({ name }) => name),
          digest,
        ),
        { webhook: String(context.now()) },
      )
      .catch(tolerate(ClusterError));
  }

  async #setMode(names: readonly string[], mode: string): Promise<readonly Problem[]> {
    for (const { text, where, write } of await this.#readConfigCopies()) {
      const edited = withMode(text, names, mode);
      if (edited === text) continue;
      const problems = await write(edited);
      if (problems.length > 0) return problems;
      this.#invocation.context.log.info(`set mode: ${mode} in ${where}`, NOTICE);
    }
    return [];
  }

  /** Gives the stacks' fields and marks to the tool. Their state stays, because the agent goes on observing. */
  async #release(): Promise<void> {
    const { context, loaded } = this.#invocation;
    for (const root of loaded.config.stacks.filter(({ parent }) => parent === undefined)) {
      const family = loaded.stacks.filter((each) => rootNameOf(each) === root.name);
      if (family.length > 0) await this.#releaseFamily(root, family);
    }
    this.#requests.add(RELEASED);
    context.log.info(
      `stopped managing the objects of ${countText(loaded.stacks.length, "stack")}`,
      NOTICE,
    );
  }

  async #releaseFamily(root: StackConfig, family: readonly StackConfig[]): Promise<void> {
    const { context, loaded } = this.#invocation;
    const opened = await context.openStack(loaded.config, root, {});
    try {
      const lookup = { loaded, opened, context };
      const stack = stackToRelease(root.name, lookup);
      const target = { kind: "stack", stack, children: [], revision: undefined } as const;
      const successors = await readSuccessors(target, this.#invocation);
      const options = {
        isDryRun: false,
        keepsState: true,
        beforeEachWrite: async () => {},
        successors,
      };
      for (const { name } of family.toReversed()) {
        const { objects } = await releaseStack(stackToRelease(name, lookup), options);
        const failure = objects.find(({ outcome }) => outcome === "refused");
        if (failure) throw new ClusterError("conflict", `${failure.id}: ${failure.message}`);
        await forgetDeployments(stackToRelease(name, lookup));
      }
    } finally {
      await opened.stack.close();
    }
  }

  async #readConfigCopies() {
    const { command, context, loaded } = this.#invocation;
    return readConfigCopies(command.config, loaded.config, this.#options.cluster, context);
  }

  async #readStates() {
    const { context, loaded } = this.#invocation;
    const { agent, stacks } = loaded.config;
    const roots = stacks
      .filter(({ parent }) => parent === undefined)
      .map(async ({ name }) => {
        const id = stateConfigMapId(name, agent.namespace);
        return { name, live: await readStateObject(this.#options.cluster, id) };
      });
    const [children, ...others] = await Promise.all([
      listChildStates(loaded.config, context),
      ...roots,
    ]);
    return [...others, ...children.values()].flatMap(({ name, live }) =>
      live ? { name, content: readStoredState(live) } : [],
    );
  }

  async #listObjects(): Promise<readonly JsonObject[]> {
    const cluster = this.#toolCluster;
    const lists = this.#options.tools.map(async (tool) => {
      const objects = await listToolObjects(tool, cluster);
      // A HelmRelease creates its own HelmChart.
      const hasCharts = objects.some((each) => idOf(each).kind === "HelmRelease");
      const kind = { group: "source.toolkit.fluxcd.io", kind: "HelmChart" };
      const served = hasCharts ? await cluster.findKind(kind) : undefined;
      const charts = served ? await cluster.list(selectAll(apiVersionOf(served), kind.kind)) : [];
      return [...objects, ...charts];
    });
    return uniqueBy((await Promise.all(lists)).flat(), keyOf);
  }

  async #listWorkloads(): Promise<readonly JsonObject[]> {
    const lists = this.#options.tools.flatMap(({ controllers, partOf, workloadKinds }) => {
      const selectors = new Set(
        controllers.map((each) => each.labelSelector ?? `app.kubernetes.io/part-of=${partOf}`),
      );
      return workloadKinds.flatMap((kind) =>
        [...selectors].map(async (labelSelector) =>
          this.#toolCluster.list({ ...selectAll("apps/v1", kind), labelSelector }),
        ),
      );
    });
    return uniqueBy((await Promise.all(lists)).flat(), keyOf);
  }

  async #readSpoke(): Promise<Situation["spoke"]> {
    const { hub } = this.#options;
    if (hub === undefined) return undefined;
    const { argocd = {}, name } = this.#invocation.loaded.config.cluster;
    const labelSelector = `${SECRET_TYPE_LABEL}=cluster`;
    const secrets = await hub.list({
      ...selectAll("v1", "Secret", argocd.namespace),
      labelSelector,
    });
    const known = secrets.flatMap((each) => readArgoObject(idOf(each), each, "") ?? []);
    const cluster = identifyCluster({ argocd, clusterName: name }, known);
    const found = findClusterSecret(known, cluster.name, cluster.servers);
    return {
      cluster,
      secret: secrets.find((each) => found && keyOf(each) === objectKey(found.id)),
    };
  }
}
