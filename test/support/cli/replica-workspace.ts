import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { admin, reserveUser } from "../cluster/real-cluster.ts";
import { freePorts } from "../real/free-ports.ts";
import { type RunningLockstep, spawnLockstep } from "./run-lockstep.ts";
import { openWorkspace, type Workspace } from "./workspace.ts";

export interface Replica extends RunningLockstep {
  /** The replica's user name in the audit log. */
  readonly user: string;
  readonly probesUrl: string;
  status(): Promise<readonly StackStatus[]>;
}

interface ReplicaWorkspace extends Workspace {
  start(stacks: readonly JsonObject[], kubeconfig?: string): Promise<Replica>;
  /** `data.value` of the ConfigMaps in the cluster, by name. */
  readonly values: () => Promise<Record<string, string>>;
  /** Changes `data.value` of a ConfigMap, as `kubectl edit` would. */
  edit(name: string): Promise<void>;
  /** How many stack Leases each holder has, in ascending order. */
  readonly leaseCounts: () => Promise<readonly number[]>;
}

/**
 * A workspace for agent replicas that share a namespace and a repository. They are killed when the
 * test ends.
 */
export async function openReplicaWorkspace(context: TestContext): Promise<ReplicaWorkspace> {
  const workspace = await openWorkspace();
  const { folder, namespace, agentNamespace } = workspace;
  const configMaps = { apiVersion: "v1", kind: "ConfigMap", namespace };
  context.onTestFinished(async () => workspace.close());
  return {
    ...workspace,
    async start(stacks, kubeconfig) {
      const user = await reserveUser();
      const [pageAddress, probesAddress] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
      const config = {
        cluster: { name: "test", connect: "kubeconfig", kubeconfig: kubeconfig ?? user.kubeconfig },
        agent: {
          namespace: agentNamespace,
          workDir: user.name,
          page: pageAddress,
          probes: probesAddress,
        },
        stacks: stacks.map((stack) => ({
          namespace,
          source: { url: workspace.repository },
          ...stack,
        })),
      };
      const file = join(folder, `${user.name}.yaml`);
      await writeFile(file, JSON.stringify(config));
      const running = spawnLockstep(["run", "--config", file], {
        folder,
        timeoutMs: context.task.timeout,
      });
      context.onTestFinished(async () => {
        running.signal("SIGKILL");
        await running.exited;
      });
      context.onTestFailed(() => {
        process.stderr.write(
          `${context.task.name}, ${user.name}:\n${running.output().slice(-2500)}\n`,
        );
      });
      return {
        ...running,
        user: user.name,
        probesUrl: `http://${probesAddress}`,
        status: async () =>
          (await (await fetch(`http://${pageAddress}/status.json`)).json()).stacks,
      };
    },
    async values() {
      const objects = await admin().list(configMaps, "lockstep.dev/stack");
      return Object.fromEntries(
        objects.map((each) => [textAt(each, "metadata", "name"), textAt(each, "data", "value")]),
      );
    },
    async edit(name) {
      const merge = { data: { value: "edited" } };
      await admin().patch({ ...configMaps, name }, { merge }, { fieldManager: "kubectl-edit" });
    },
    async leaseCounts() {
      const leases = await admin().list({
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        namespace: agentNamespace,
      });
      const holders = leases
        .filter(({ metadata }) => !metadata.name.startsWith("lockstep.leader."))
        .map((each) => textAt(each, "spec", "holderIdentity"))
        .filter(Boolean);
      return [...new Set(holders)]
        .map((holder) => holders.filter((each) => each === holder).length)
        .toSorted((a, b) => a - b);
    },
  };
}
