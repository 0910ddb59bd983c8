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
  /** When the server received it. */
  readonly receivedAtMs: number;
  /** The verb and the resource, such as `list pods`. */
  readonly verbAndResource: string;
  /** Whether the request created one of the benchmark's objects, which are named `app-…`. */
  readonly isCreateOfApp: boolean;
  readonly uri: string;
  /** The name of its object. It is empty for a collection. */
  readonly name: string;
  /** The HTTP status of the response. */
  readonly code: number;
}

export interface Scenario extends Pick<AgentOptions, "main" | "profilePrefix"> {
  readonly size: Size;
  readonly repository: string;
  readonly chartsUrl: string;
}

/** An API server, and the agents that run against it. */
export class BenchCluster {
  readonly address: ClusterAddress;
  readonly admin: KubeClient;
  readonly #agentUser: SpareUser;
  readonly #agents: AgentProcess[] = [];

  /**
   * Runs `work` against a new, empty server that was warmed up by dry runs. By default it has no
   * controllers, because their load would distort the measurements of small objects.
   */
  static async use<Result>(
    work: (cluster: BenchCluster) => Promise<Result>,
    options: Parameters<typeof startControlPlane>[0] = { hasControllers: false },
  ): Promise<Result> {
    const plane = await startControlPlane(options);
    const cluster = new BenchCluster(plane.address);
    try {
      await cluster.admin.create(namespaceObject(namespaceOf(WARM_UP, 0)));
      await cluster.#grantEverything();
      await cluster.#warmUp();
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

  async #warmUp(): Promise<void> {
    const { url, ca, token } = this.address;
    const objects = range(WARM_UP.files).flatMap((file) =>
      objectsOf(file, undefined, namespaceOf(WARM_UP, file)),
    );
    const dispatcher = new Agent({ connect: { ca }, connections: CONNECTIONS });
    const headers = {
      authorization: `Bearer ${token}`,
      "content-type": "application/apply-patch+yaml",
    };
    async function apply(object: JsonObject): Promise<void> {
      const response = await request(
        `${url}${pathOf(object)}?fieldManager=raw&force=true&fieldValidation=Strict&dryRun=All`,
        { method: "PATCH", dispatcher, headers, body: JSON.stringify(object) },
      );
      const text = await response.body.text();
      if (response.statusCode >= 400) throw new Error(text);
    }
    await pLimit(CONNECTIONS).map(objects, apply);
    await dispatcher.close();
  }

  /** Reports a Deployment as rolled out, as its controller would. */
  async writeStatus(size: Size, file: number): Promise<void> {
    const lastUpdateTime = new Date().toISOString();
    const conditions = [
      { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable", lastUpdateTime },
      { type: "Available", status: "True", reason: "MinimumReplicasAvailable" },
    ];
    await this.admin.patch(
      {
        apiVersion: "apps/v1",
        kind: "Deployment",
        namespace: namespaceOf(size, file),
        name: `app-${file}`,
      },
      { merge: { status: { observedGeneration: 1, replicas: 0, conditions } } },
      { fieldManager: "kube-controller-manager", subresource: "status" },
    );
  }

  async startAgent(scenario: Scenario): Promise<AgentProcess> {
    const stacks = stacksOf(scenario.size, scenario.repository, scenario.chartsUrl);
    return this.runStacks(scenario, stacks);
  }

  async runStacks(
    program: Pick<AgentOptions, "main" | "profilePrefix" | "cgroupFile">,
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
    return async () => {
      const bytes = await buffer(createReadStream(auditLog, { start }));
      const length = bytes.lastIndexOf("\n") + 1;
      start += length;
      for (const line of bytes.toString("latin1", 0, length).split("\n")) {
        if (!line.includes(user)) continue;
        // A watch is logged when it begins, and again when it ends.
        if (line.includes('"verb":"watch"') && line.includes("ResponseComplete")) continue;
        requests.push(parseRequest(line));
      }
      return requests;
    };
  }
}

/** Counts the requests by verb and resource, and omits groups below 0.5% of the total. */
export function describeRequests(requests: readonly LoggedRequest[]): string {
  return [...Map.groupBy(requests, ({ verbAndResource }) => verbAndResource)]
    .toSorted(([, a], [, b]) => b.length - a.length)
    .filter(([, group]) => group.length * 200 >= requests.length)
    .map(([verbAndResource, group]) => `${group.length} ${verbAndResource}`)
    .join(", ");
}

function parseRequest(line: string): LoggedRequest {
  const [verb, resource = "discovery", uri = ""] = ["verb", "resource", "requestURI"].map((field) =>
    readField(line, field),
  );
  const [receivedAtMs, atMs] = ["requestReceivedTimestamp", "stageTimestamp"].map(
    (field) => Date.parse(readField(line, field) ?? "") - performance.timeOrigin,
  );
  const isDryRun = uri.includes("dryRun");
  const code = Number(/"code":(\d+)/.exec(line)?.[1]);
  return {
    atMs,
    receivedAtMs,
    verbAndResource: `${isDryRun ? "dry-run" : verb} ${resource}`,
    isCreateOfApp: !isDryRun && uri.includes("/app-") && code === 201,
    uri,
    name: /"objectRef":\{[^}]*"name":"([^"]+)"/.exec(line)?.[1] ?? "",
    code,
  };
}

function readField(line: string, field: string): string | undefined {
  return new RegExp(`"${field}":"([^"]+)"`).exec(line)?.[1];
}

function pathOf(object: JsonObject): string {
  const [namespace, name] = ["namespace", "name"].map((key) => textAt(object, "metadata", key));
  return object.kind === "ConfigMap"
    ? `/api/v1/namespaces/${namespace}/configmaps/${name}`
    : `/apis/apps/v1/namespaces/${namespace}/deployments/${name}`;
}
