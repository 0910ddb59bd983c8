import { spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { type KubeAddress, KubeClient } from "../../support/cluster/kube-client.ts";
import { programPath } from "../../support/real/programs.ts";
import { run } from "../../support/real/run.ts";
import { eventually } from "../../support/runner/eventually.ts";

/** Every wait is generous, because all scenarios share the machine. */
const WAIT_MS = 300_000;
const EXEC_TRIES_MAX = 3;
const RUN_LABEL = "test.lockstep.dev/run";

/** How to reach the cluster under test. It is plain data, so it can be passed between processes. */
export interface ClusterAccess {
  readonly kubeconfig: string;
  /** A shell command that loads the image archive in its last argument. */
  readonly loadImage: string;
  /** The namespace of this run's Git server and workstations. Its other namespaces start with this name. */
  readonly namespace: string;
  /** A temporary folder. */
  readonly folder: string;
}

export interface PodAddress {
  readonly namespace: string;
  readonly name: string;
}

/** The command line of kubectl or helm, without the user's variables, kubeconfig and caches. */
export function commandLine(access: ClusterAccess, ...words: readonly string[]): string[] {
  const folders = [programPath("kubectl"), programPath("helm")].map(dirname);
  const path = `PATH=${folders.join(":")}:/usr/bin:/bin`;
  return ["env", "-i", path, `HOME=${access.folder}`, `KUBECONFIG=${access.kubeconfig}`, ...words];
}

export function namespaceOf(access: ClusterAccess, name: string): JsonObject {
  const metadata = { name, labels: { [RUN_LABEL]: access.namespace } };
  return { apiVersion: "v1", kind: "Namespace", metadata };
}

/** Starts to delete what a run has created. It is synchronous, so that it also works while the process exits. */
export function removeRun(access: ClusterAccess): void {
  const script = `names=$(kubectl get namespaces -l "$0" -o jsonpath='{.items[*].metadata.name}' | tr ' ' ,)
    kubectl delete clusterroles,clusterrolebindings -l "app.kubernetes.io/instance in ($names)"
    kubectl delete namespaces -l "$0" --wait=false`;
  const selector = `${RUN_LABEL}=${access.namespace}`;
  const [file = "", ...args] = commandLine(access, "sh", "-ec", script, selector);
  spawnSync(file, args, { stdio: ["ignore", "ignore", "inherit"], timeout: WAIT_MS });
}

export async function until<Value>(
  description: string,
  check: () => Promise<Value | undefined | false>,
): Promise<Value> {
  return eventually(description, check, { timeoutMs: WAIT_MS });
}

export function isReady(pod: JsonObject): boolean {
  return listAt(pod, "status", "conditions").some(
    (each) => textAt(each, "type") === "Ready" && textAt(each, "status") === "True",
  );
}

export function addressOf(pod: JsonObject): PodAddress {
  return {
    namespace: textAt(pod, "metadata", "namespace") ?? "",
    name: textAt(pod, "metadata", "name") ?? "",
  };
}

/** An administrator's view of the cluster. Everything goes through the API server, so any cluster will do. */
export class Cluster {
  readonly access: ClusterAccess;
  readonly api: KubeClient;

  constructor(access: ClusterAccess, admin: KubeAddress) {
    this.access = access;
    this.api = new KubeClient(admin);
  }

  async kubectl(args: readonly string[], input?: string): Promise<string> {
    return run(commandLine(this.access, "kubectl", ...args), { input });
  }

  async loadImage(archive: string): Promise<void> {
    await run(["sh", "-c", `${this.access.loadImage} "$0"`, archive]);
  }

  /**
   * Runs a shell script in a pod, and returns its output. It must be safe to repeat, because on a busy
   * machine the connection sometimes breaks before the exit code arrives.
   */
  async shell({ namespace, name }: PodAddress, script: string, input?: string): Promise<string> {
    const flags = input === undefined ? [] : ["--stdin"];
    const exec = ["exec", "--namespace", namespace, name, ...flags];
    for (let tries = 1; ; tries += 1) {
      try {
        return await this.kubectl([...exec, "--", "sh", "-ec", script], input);
      } catch (error) {
        const hasExitCode = String(error).includes("command terminated with exit code");
        if (hasExitCode || tries === EXEC_TRIES_MAX) throw error;
      }
    }
  }

  /** Creates a pod of one container, and waits until it is ready. */
  async startPod(pod: PodAddress, container: JsonObject, spec: JsonObject = {}): Promise<void> {
    const kind = { apiVersion: "v1", kind: "Pod" };
    const containers = [{ name: "main", ...container }];
    await this.api.create({
      ...kind,
      metadata: { ...pod, labels: { app: pod.name } },
      spec: { terminationGracePeriodSeconds: 1, containers, ...spec },
    });
    await until(`${pod.name} is ready`, async () =>
      isReady(await this.api.get({ ...kind, ...pod })),
    );
  }

  /** Creates a Service for the pods with the label `app: <name>`. Returns its address, because there may be no DNS. */
  async createService({ namespace, name }: PodAddress, ...numbers: number[]): Promise<string> {
    const ports = numbers.map((port) => ({ name: `port-${port}`, port }));
    const service = await this.api.create({
      apiVersion: "v1",
      kind: "Service",
      metadata: { namespace, name },
      spec: { selector: { app: name }, ports },
    });
    return textAt(service, "spec", "clusterIP") ?? "";
  }

  /** Includes the pods that are terminating. */
  async pods(namespace: string, selector = ""): Promise<readonly JsonObject[]> {
    return this.api.list({ apiVersion: "v1", kind: "Pod", namespace }, selector);
  }

  /** Sends a GET through the API server to a target such as `pods/web:8080`. */
  async proxy(namespace: string, target: string, path = "/") {
    const url = `/api/v1/namespaces/${namespace}/${target}/proxy${path}`;
    return this.api.request({ method: "GET", path: url });
  }
}
