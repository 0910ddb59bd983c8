import { createReadStream } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import pLimit from "p-limit";
import { Agent, request } from "undici";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { KubeClient } from "../support/cluster/kube-client.ts";
import type { ClusterAddress } from "../support/real/cluster-address.ts";
import { freePorts } from "../support/real/free-ports.ts";
import { startControlPlane } from "../support/real/start-control-plane.ts";
import { writeKubeconfig } from "../support/real/write-kubeconfig.ts";
import { type AgentOptions, AgentProcess } from "./agent-process.ts";
import { NAMESPACE, objectsOf, range, type Size } from "./workload.ts";

const CONNECTIONS = 16;
export const CONFIG_MAPS = `/api/v1/namespaces/${NAMESPACE}/configmaps`;
const DEPLOYMENTS = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments`;

export interface Scenario extends Pick<AgentOptions, "main" | "profilePrefix"> {
  readonly size: Size;
  readonly repository: string;
}

/** An API server without controllers, whose load would distort the measurements. */
export class BenchCluster {
  readonly address: ClusterAddress;
  readonly admin: KubeClient;
  readonly #agents: AgentProcess[] = [];

  /** Runs `work` against a new, empty server that was warmed up by dry runs. */
  static async use<Result>(work: (cluster: BenchCluster) => Promise<Result>): Promise<Result> {
    const plane = await startControlPlane({ hasControllers: false });
    const cluster = new BenchCluster(plane.address);
    try {
      const metadata = { name: NAMESPACE };
      await cluster.admin.create({ apiVersion: "v1", kind: "Namespace", metadata });
      await cluster.applyRaw(20, "&dryRun=All");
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
  }

  /** The baseline: server-side applies and nothing else. Returns the milliseconds taken. */
  async applyRaw(files: number, query = ""): Promise<number> {
    const { url, ca, token } = this.address;
    const objects = range(files).flatMap((file) => objectsOf(file));
    const dispatcher = new Agent({ connect: { ca }, connections: CONNECTIONS });
    const headers = {
      authorization: `Bearer ${token}`,
      "content-type": "application/apply-patch+yaml",
    };
    const start = performance.now();
    await pLimit(CONNECTIONS).map(objects, async (object: JsonObject) => {
      const path = `${object.kind === "ConfigMap" ? CONFIG_MAPS : DEPLOYMENTS}/${textAt(object, "metadata", "name")}`;
      const response = await request(
        `${url}${path}?fieldManager=raw&force=true&fieldValidation=Strict${query}`,
        { method: "PATCH", dispatcher, headers, body: JSON.stringify(object) },
      );
      const text = await response.body.text();
      if (response.statusCode >= 400) throw new Error(text);
    });
    const elapsedMs = performance.now() - start;
    await dispatcher.close();
    return elapsedMs;
  }

  /** Reports a Deployment as rolled out, as its controller would. */
  async writeStatus(file: number, message: string): Promise<void> {
    const conditions = [
      { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable" },
      { type: "Available", status: "True", reason: "MinimumReplicasAvailable", message },
    ];
    await this.admin.patch(
      { apiVersion: "apps/v1", kind: "Deployment", namespace: NAMESPACE, name: `app-${file}` },
      { merge: { status: { observedGeneration: 1, conditions } } },
      { as: "kube-controller-manager", subresource: "status" },
    );
  }

  async startAgent(scenario: Scenario, preflight: boolean): Promise<AgentProcess> {
    const { folder, spareUsers } = this.address;
    const user = { ...this.address, token: spareUsers[0].token };
    const kubeconfig = await writeKubeconfig(join(folder, "agent.kubeconfig"), user);
    const [pagePort, probesPort] = await freePorts(2);
    const config = {
      cluster: { name: "bench", connect: "kubeconfig", kubeconfig },
      agent: {
        page: `127.0.0.1:${pagePort}`,
        probes: `127.0.0.1:${probesPort}`,
        // A restarted pod has an empty work directory.
        workDir: `work-${this.#agents.length}`,
      },
      stacks: range(scenario.size.stacks).map((index) => ({
        name: `stack-${index}`,
        namespace: NAMESPACE,
        source: { url: scenario.repository, path: `stack-${index}` },
        apply: { preflight },
      })),
    };
    await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
    const agent = new AgentProcess({ ...scenario, folder, probesPort });
    this.#agents.push(agent);
    return agent;
  }

  /**
   * Collects the agent's requests from now on, as the times at which they ended. It searches the audit log as text, which
   * takes little CPU from the agent.
   */
  async recordRequests(
    matches: (line: string) => boolean,
  ): Promise<() => Promise<readonly number[]>> {
    const { auditLog, spareUsers } = this.address;
    const user = `"username":"${spareUsers[0].name}"`;
    let start = (await stat(auditLog)).size;
    const timesMs: number[] = [];
    return async () => {
      const bytes = await buffer(createReadStream(auditLog, { start }));
      const length = bytes.lastIndexOf("\n") + 1;
      start += length;
      for (const line of bytes.toString("latin1", 0, length).split("\n")) {
        const isEndOfWatch = line.includes('"verb":"watch"') && line.includes("ResponseComplete");
        if (!line.includes(user) || isEndOfWatch || !matches(line)) continue;
        const [, time] = /"stageTimestamp":"([^"]+)"/.exec(line) ?? [];
        timesMs.push(Date.parse(time) - performance.timeOrigin);
      }
      return timesMs;
    };
  }
}
