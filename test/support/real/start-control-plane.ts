import { join } from "node:path";
import { request } from "undici";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { KubeClient } from "../cluster/kube-client.ts";
import { ApiServer } from "./api-server.ts";
import { type ChildProgram, ChildPrograms } from "./child-programs.ts";
import type { ClusterAddress } from "./cluster-address.ts";
import {
  addressOf,
  type ControlPlanePlan,
  type ControlPlaneUser,
  planControlPlane,
} from "./control-plane-plan.ts";
import { KUBERNETES_RELEASE, minorOf } from "./kubernetes-version.ts";
import { programPath } from "./programs.ts";
import { untilReady } from "./until-ready.ts";
import { writeKubeconfig } from "./write-kubeconfig.ts";

/** A running control plane. */
export interface ControlPlane {
  readonly address: ClusterAddress;
  /** Stops kube-apiserver. The other programs keep running. */
  stopApiServer(): Promise<void>;
  /** Starts kube-apiserver again, and waits until it is ready. */
  startApiServer(): Promise<void>;
  /** Compacts etcd up to the current revision. */
  compactEtcd(): Promise<void>;
  /** Stops all programs and removes their folder. */
  stop(): Promise<void>;
}

interface ControlPlaneOptions {
  /** Without controllers, no pods run and nothing is garbage collected. */
  readonly hasControllers: boolean;
  /** The path of an audit policy to use instead of `audit-policy.yaml`. */
  readonly auditPolicy?: string;
}

/**
 * Starts etcd, kube-apiserver, the controllers and kwok on free loopback ports, with one ready
 * Node.
 */
export async function startControlPlane(
  options: ControlPlaneOptions = { hasControllers: true },
): Promise<ControlPlane> {
  const plan = await planControlPlane();
  const programs = new ChildPrograms(plan.folder);
  try {
    await startEtcd(plan, programs);
    const api = new ApiServer(plan, programs, options.auditPolicy);
    await api.start();
    if (options.hasControllers) await startControllers(plan, programs);
    return {
      address: await addressOf(plan),
      stopApiServer: async () => api.stop(),
      startApiServer: async () => api.start(),
      compactEtcd: async () => compactEtcd(plan.etcdUrl),
      stop: async () => programs.stop(),
    };
  } catch (error) {
    const tail = await programs.logTail("kube-apiserver").catch(() => "");
    await programs.stop();
    throw new Error(`the control plane did not start\n${tail}`, { cause: error });
  }
}

async function startEtcd(plan: ControlPlanePlan, programs: ChildPrograms): Promise<void> {
  const etcd = programs.start("etcd", programPath("etcd"), [
    `--data-dir=${join(plan.folder, "etcd")}`,
    `--listen-client-urls=${plan.etcdUrl}`,
    `--advertise-client-urls=${plan.etcdUrl}`,
    `--listen-peer-urls=${plan.etcdPeerUrl}`,
    `--initial-advertise-peer-urls=${plan.etcdPeerUrl}`,
    `--initial-cluster=default=${plan.etcdPeerUrl}`,
    "--unsafe-no-fsync",
    "--log-level=error",
  ]);
  await untilReady(etcd, async () => {
    const response = await request(`${plan.etcdUrl}/health`);
    await response.body.dump();
    return response.statusCode === 200;
  });
}

async function startControllers(plan: ControlPlanePlan, programs: ChildPrograms): Promise<void> {
  const manager = programs.start(
    "kube-controller-manager",
    programPath("kube-controller-manager"),
    [
      `--kubeconfig=${await kubeconfigOf("controller-manager", plan)}`,
      "--controllers=*,-nodeipam,-attachdetach",
      "--leader-elect=false",
      "--secure-port=0",
      ...noInsecurePortBefore(22),
      `--service-account-private-key-file=${join(plan.folder, "service-account.key")}`,
      `--root-ca-file=${join(plan.folder, "ca.pem")}`,
      "--kube-api-qps=1000",
      "--kube-api-burst=2000",
      "--pvclaimbinder-sync-period=1s",
      // The fake node sends no heartbeat.
      "--node-monitor-grace-period=8760h",
    ],
  );
  programs.start("kube-scheduler", programPath("kube-scheduler"), [
    `--kubeconfig=${await kubeconfigOf("scheduler", plan)}`,
    "--leader-elect=false",
    "--bind-address=127.0.0.1",
    ...noInsecurePortBefore(23),
    `--secure-port=${plan.schedulerPort}`,
    `--cert-dir=${join(plan.folder, "scheduler-certificates")}`,
    "--kube-api-qps=1000",
    "--kube-api-burst=2000",
  ]);
  programs.start("kwok", programPath("kwok"), [
    `--kubeconfig=${await kubeconfigOf("kwok", plan)}`,
    "--manage-all-nodes=true",
    "--node-lease-duration-seconds=0",
    `--config=${join(import.meta.dirname, "stages", "node.yaml")}`,
    `--config=${join(import.meta.dirname, "stages", "pod.yaml")}`,
  ]);
  await untilPodsCanRun(plan, manager);
}

/**
 * Turns off the insecure port in Kubernetes versions before `1.<minor>`. That port is fixed, so a
 * second control plane could not start.
 */
function noInsecurePortBefore(minor: number): readonly string[] {
  return minorOf(KUBERNETES_RELEASE) < minor ? ["--port=0"] : [];
}

async function kubeconfigOf(program: ControlPlaneUser, plan: ControlPlanePlan): Promise<string> {
  const address = { ...(await addressOf(plan)), token: plan.tokens[program] };
  return writeKubeconfig(join(plan.folder, `${program}.kubeconfig`), address);
}

/**
 * Creates the Node, and waits until it is ready and untainted and the default service account
 * exists.
 */
async function untilPodsCanRun(plan: ControlPlanePlan, manager: ChildProgram): Promise<void> {
  const admin = new KubeClient(await addressOf(plan), "start-control-plane/1");
  await admin.create({
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: "fake", annotations: { "kwok.x-k8s.io/node": "fake" } },
  });
  await untilReady(manager, async () => {
    const node = await admin.get({ apiVersion: "v1", kind: "Node", name: "fake" });
    return isReady(node) && listAt(node, "spec", "taints").length === 0;
  });
  const account = {
    apiVersion: "v1",
    kind: "ServiceAccount",
    namespace: "default",
    name: "default",
  };
  await untilReady(manager, async () => (await admin.find(account)) !== undefined);
  await admin.close();
}

function isReady(node: JsonObject): boolean {
  return listAt(node, "status", "conditions").some(
    (each) => textAt(each, "type") === "Ready" && textAt(each, "status") === "True",
  );
}

/** Compacts etcd through its JSON gateway, whose responses include the current revision. */
async function compactEtcd(etcdUrl: string): Promise<void> {
  // Any key will do. `AA==` is a zero byte in base64.
  const rangeResponse = await postTo(`${etcdUrl}/v3/kv/range`, { key: "AA==", limit: "1" });
  const revision = textAt(rangeResponse, "header", "revision") ?? "";
  await postTo(`${etcdUrl}/v3/kv/compaction`, { revision, physical: true });
}

async function postTo(url: string, body: JsonObject): Promise<JsonObject> {
  const response = await request(url, { method: "POST", body: JSON.stringify(body) });
  const text = await response.body.text();
  const value: unknown = JSON.parse(text);
  if (response.statusCode !== 200 || !isJsonObject(value)) throw new Error(`${url}: ${text}`);
  return value;
}
