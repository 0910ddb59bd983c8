import { createReadStream } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import pLimit from "p-limit";
import { Agent, request } from "undici";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { KubeClient } from "../support/cluster/kube-client.ts";
import type { ClusterAddress, SpareUser } from "../support/real/cluster-address.ts";
import { freePorts } from "../support/real/free-ports.ts";
import { startControlPlane } from "../support/real/start-control-plane.ts";
import { writeKubeconfig } from "../support/real/write-kubeconfig.ts";
import { type AgentOptions, AgentProcess } from "./agent-process.ts";
import {
  namespaceObject,
  namespaceOf,
  newNamespacesOf,
  objectsOf,
  parseSize,
  range,
  type Size,
  stacksOf,
} from "./workload.ts";

const CONNECTIONS = 16;
/** The objects that are applied as dry runs to warm up a new server. */
const WARM_UP = parseSize("200");

/** One request of the agent, from the audit log. */
export interface LoggedRequest {
  /** When the request ended or, for a watch, began. On the scale of `performance.now()`. */
  readonly atMs: number;
  /** The verb and the resource, such as `list pods`. */
  readonly verbAndResource: string;
  /** Whether the request created one of the benchmark's objects, which are named `app-…`. */
  readonly isCreateOfApp: boolean;
  /** Whether it is about one folder's namespace or stack, which are named `team-…`. */
  readonly namesFolder: boolean;
  /** Set once a watch has closed. */
  hasEnded?: true;
}

export interface Scenario extends Pick<AgentOptions, "main" | "profilePrefix"> {
  readonly size: Size;
  readonly repository: string;
  readonly chartsUrl: string;
}

/** An API server. It has no controllers, because their load would distort the measurements. */
export class BenchCluster {
  readonly address: ClusterAddress;
  readonly admin: KubeClient;
  readonly #agentUser: SpareUser;
  readonly #agents: AgentProcess[] = [];

  /** Runs `work` against a new, empty server that was warmed up by dry runs. */
  static async use<Result>(work: (cluster: BenchCluster) => Promise<Result>): Promise<Result> {
    const plane = await startControlPlane({ hasControllers: false });
    const cluster = new BenchCluster(plane.address);
    try {
      await cluster.admin.create(namespaceObject(namespaceOf(WARM_UP, 0)));
      await cluster.#grantEverything();
      await cluster.applyRaw(WARM_UP, "&dryRun=All");
      return await work(cluster);
    } finally {
      for (const agent of cluster.#agents) await agent.stop();
      await cluster.admin.close();
      await plane.stop();
    }
  }

  constructor(address: ClusterAddress) {
    this.address = address;
    this.admin = new KubeClient(address, "bench/1");
    [this.#agentUser] = address.spareUsers.filter(({ isAdmin }) => !isAdmin);
  }

  /** Gives the agent the role of `lockstep install --rbac cluster`. */
  async #grantEverything(): Promise<void> {
    const apiGroup = "rbac.authorization.k8s.io";
    const common = { apiVersion: `${apiGroup}/v1`, metadata: { name: "lockstep" } };
    const rules = [{ apiGroups: ["*"], resources: ["*"], verbs: ["*"] }];
    await this.admin.create({ ...common, kind: "ClusterRole", rules });
    await this.admin.create({
      ...common,
      kind: "ClusterRoleBinding",
      roleRef: { apiGroup, kind: "ClusterRole", name: "lockstep" },
      subjects: [{ apiGroup, kind: "User", name: this.#agentUser.name }],
    });
  }

  /**
   * Applies all objects directly, without the agent, as a reference for its first sync. Returns the
   * milliseconds taken.
   */
  async applyRaw(size: Size, query = ""): Promise<number> {
    const { url, ca, token } = this.address;
    const objects = range(size.files).flatMap((file) =>
      objectsOf(file, undefined, namespaceOf(size, file)),
    );
    const dispatcher = new Agent({ connect: { ca }, connections: CONNECTIONS });
    const headers = {
      authorization: `Bearer ${token}`,
      "content-type": "application/apply-patch+yaml",
    };
    const start = performance.now();
    async function apply(object: JsonObject): Promise<void> {
      const response = await request(
        `${url}${pathOf(object)}?fieldManager=raw&force=true&fieldValidation=Strict${query}`,
        { method: "PATCH", dispatcher, headers, body: JSON.stringify(object) },
      );
      const text = await response.body.text();
      if (response.statusCode >= 400) throw new Error(text);
    }
    await pLimit(CONNECTIONS).map(newNamespacesOf(size).map(namespaceObject), apply);
    await pLimit(CONNECTIONS).map(objects, apply);
    const elapsedMs = performance.now() - start;
    await dispatcher.close();
    return elapsedMs;
  }

  /** Reports a Deployment as rolled out, or as waiting for an old pod, as its controller would. */
  async writeStatus(size: Size, file: number, message: string, isRolledOut = true): Promise<void> {
    const reason = isRolledOut ? "NewReplicaSetAvailable" : "ReplicaSetUpdated";
    const conditions = [
      { type: "Progressing", status: "True", reason },
      { type: "Available", status: "True", reason: "MinimumReplicasAvailable", message },
    ];
    await this.admin.patch(
      {
        apiVersion: "apps/v1",
        kind: "Deployment",
        namespace: namespaceOf(size, file),
        name: `app-${file}`,
      },
      { merge: { status: { observedGeneration: 1, replicas: isRolledOut ? 0 : 1, conditions } } },
      { fieldManager: "kube-controller-manager", subresource: "status" },
    );
  }

  async startAgent(scenario: Scenario, preflight: boolean): Promise<AgentProcess> {
    const stacks = stacksOf(scenario.size, scenario.repository, scenario.chartsUrl);
    return this.runStacks(
      scenario,
      stacks.map((stack) => ({ ...stack, apply: { preflight } })),
    );
  }

  async runStacks(
    program: Pick<AgentOptions, "main" | "profilePrefix">,
    stacks: readonly JsonObject[],
    agentSettings: JsonObject = {},
  ): Promise<AgentProcess> {
    const { folder } = this.address;
    const user = { ...this.address, token: this.#agentUser.token };
    const kubeconfig = await writeKubeconfig(join(folder, "agent.kubeconfig"), user);
    const [pagePort, probesPort] = await freePorts(2);
    const config = {
      cluster: { name: "bench", connect: "kubeconfig", kubeconfig },
      agent: {
        page: `127.0.0.1:${pagePort}`,
        probes: `127.0.0.1:${probesPort}`,
        // A restarted pod has an empty work directory.
        workDir: `work-${this.#agents.length}`,
        ...agentSettings,
      },
      stacks,
    };
    // An agent that still runs would load a changed file.
    const file = `agent-${this.#agents.length}.yaml`;
    await writeFile(join(folder, file), JSON.stringify(config));
    const agent = new AgentProcess({ ...program, folder, config: file, probesPort });
    this.#agents.push(agent);
    return agent;
  }

  /**
   * Returns a function that lists the agent's requests since this call. The audit log is searched as
   * text, because parsing it as JSON would take CPU time from the agent.
   */
  async recordRequests(): Promise<() => Promise<readonly LoggedRequest[]>> {
    const { auditLog } = this.address;
    const user = `"username":"${this.#agentUser.name}"`;
    let start = (await stat(auditLog)).size;
    const requests: LoggedRequest[] = [];
    const watchesById = new Map<string | undefined, LoggedRequest>();
    return async () => {
      const bytes = await buffer(createReadStream(auditLog, { start }));
      const length = bytes.lastIndexOf("\n") + 1;
      start += length;
      for (const line of bytes.toString("latin1", 0, length).split("\n")) {
        if (!line.includes(user)) continue;
        const watchId = line.includes('"verb":"watch"') ? readField(line, "auditID") : undefined;
        if (watchId !== undefined && line.includes("ResponseComplete")) {
          const watch = watchesById.get(watchId);
          if (watch !== undefined) watch.hasEnded = true;
          continue;
        }
        const logged = parseRequest(line);
        requests.push(logged);
        if (watchId !== undefined) watchesById.set(watchId, logged);
      }
      return requests;
    };
  }
}

function parseRequest(line: string): LoggedRequest {
  const [time, verb, resource = "discovery", uri] = [
    "stageTimestamp",
    "verb",
    "resource",
    "requestURI",
  ].map((field) => readField(line, field));
  const isDryRun = uri?.includes("dryRun") === true;
  return {
    atMs: Date.parse(time ?? "") - performance.timeOrigin,
    verbAndResource: `${isDryRun ? "dry-run" : verb} ${resource}`,
    isCreateOfApp: !isDryRun && uri?.includes("/app-") === true && line.includes('"code":201'),
    namesFolder: /"objectRef":\{[^}]*team-\d/.test(line),
  };
}

function readField(line: string, field: string): string | undefined {
  return new RegExp(`"${field}":"([^"]+)"`).exec(line)?.[1];
}

function pathOf(object: JsonObject): string {
  const [namespace, name] = ["namespace", "name"].map((key) => textAt(object, "metadata", key));
  if (object.kind === "Namespace") return `/api/v1/namespaces/${name}`;
  return object.kind === "ConfigMap"
    ? `/api/v1/namespaces/${namespace}/configmaps/${name}`
    : `/apis/apps/v1/namespaces/${namespace}/deployments/${name}`;
}
