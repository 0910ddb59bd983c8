import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { KubeAddress } from "../../support/cluster/kube-client.ts";
import { ENVIRONMENT } from "../../support/real/environment.ts";
import { installPrograms } from "../../support/real/programs.ts";
import { run } from "../../support/real/run.ts";
import { agentImage, gitServerImage } from "../images/built-images.ts";
import { shopImages } from "../images/small-images.ts";
import { type ContainedNode, findObstacle, startContainedNode } from "../node/contained-node.ts";
import { Cluster, type ClusterAccess, commandLine, namespaceOf, removeRun } from "./cluster.ts";
import { type GitServer, startGitServer } from "./git-server.ts";

/** A cluster with the images and a Git server, as plain data. */
export interface TestBed {
  readonly access: ClusterAccess;
  readonly admin: KubeAddress;
  readonly git: GitServer;
}

interface OpenTestBed {
  readonly bed: TestBed;
  /** Absent if `LOCKSTEP_TEST_CLUSTER` names the cluster. */
  readonly node: ContainedNode | undefined;
  readonly close: () => Promise<void>;
}

/** Builds the images, and loads them into a contained node, or into the cluster that the variables name. */
export async function openTestBed(): Promise<OpenTestBed> {
  const named = findNamedCluster();
  const missing = installPrograms(["age-keygen", "helm", "kubectl", "sops"]);
  if (missing.length > 0) throw new Error(`Programs are missing:\n- ${missing.join("\n- ")}`);
  const archives = [await shopImages(), await gitServerImage(), await agentImage()];

  const target = named ?? (await startContainedNode());
  const node = "stop" in target ? target : undefined;
  const access: ClusterAccess = {
    kubeconfig: target.kubeconfig,
    loadImage: target.loadImage,
    namespace: `test-${randomBytes(2).toString("hex")}`,
    // A node removes its folder even if this process is killed.
    folder: mkdtempSync(join(node?.folder ?? tmpdir(), "lockstep-cluster-")),
  };
  function cleanUp(): void {
    if (node !== undefined) return;
    removeRun(access);
    rmSync(access.folder, { recursive: true, force: true });
  }
  // After Ctrl-C, Vitest exits without a teardown.
  process.once("exit", cleanUp);
  async function close(): Promise<void> {
    process.off("exit", cleanUp);
    cleanUp();
    await node?.stop();
  }
  try {
    const admin = await createAdmin(access);
    const cluster = new Cluster(access, admin);
    for (const archive of archives) await cluster.loadImage(archive);
    const git = await startGitServer(cluster);
    await cluster.api.close();
    return { bed: { access, admin, git }, node, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** `KUBECONFIG` is never read, because it may lead to a cluster that someone needs. */
function findNamedCluster(): Pick<ClusterAccess, "kubeconfig" | "loadImage"> | undefined {
  const { cluster, loadImage } = ENVIRONMENT;
  if (cluster !== undefined && loadImage !== undefined) {
    return { kubeconfig: resolve(cluster), loadImage };
  }
  const problem =
    (cluster ?? loadImage) === undefined ? findObstacle() : "only one of two variables is set";
  if (problem === undefined) return undefined;
  throw new Error(`Cannot start a node: ${problem}. To use a disposable cluster, such as kind:
  kind create cluster --kubeconfig /tmp/kind.yaml
  export LOCKSTEP_TEST_CLUSTER=/tmp/kind.yaml LOCKSTEP_TEST_LOAD_IMAGE="kind load image-archive"`);
}

/** Creates the run's namespace, with the ServiceAccount `admin`. */
async function createAdmin(access: ClusterAccess): Promise<KubeAddress> {
  const { namespace } = access;
  const account = { kind: "ServiceAccount", name: "admin", namespace };
  const items = [
    namespaceOf(access, namespace),
    { apiVersion: "v1", kind: account.kind, metadata: { name: account.name, namespace } },
    {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "ClusterRoleBinding",
      metadata: { name: namespace, labels: { "app.kubernetes.io/instance": namespace } },
      roleRef: {
        apiGroup: "rbac.authorization.k8s.io",
        kind: "ClusterRole",
        name: "cluster-admin",
      },
      subjects: [account],
    },
  ];
  async function kubectl(args: string, input?: string): Promise<string> {
    return run(commandLine(access, "kubectl", ...args.split(" ")), { input });
  }
  await kubectl("create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  const token = await kubectl(`create token admin --namespace ${namespace} --duration 24h`);
  const [{ cluster }] = JSON.parse(
    await kubectl("config view --flatten --minify -o json"),
  ).clusters;
  const ca = Buffer.from(cluster["certificate-authority-data"], "base64").toString();
  return { url: cluster.server, ca, token: token.trim() };
}
