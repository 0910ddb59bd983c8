import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Workspace } from "../cli/workspace.ts";
import { kubectl } from "../kubectl/kubectl.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { admin, createNamespace, realCluster } from "./real-cluster.ts";

const RBAC = join(import.meta.dirname, "../../../manifests-example/agent/rbac.yaml");

/**
 * Applies the shipped `rbac.yaml` with the test's two namespaces. Cluster-scoped objects get the
 * namespace's name as a suffix, so that tests do not share them.
 *
 * @returns the path of the ServiceAccount's kubeconfig.
 */
export async function grantShippedRoles(workspace: Workspace): Promise<string> {
  const { agentNamespace, namespace, folder } = workspace;
  await createNamespace(agentNamespace);
  const metadata = { name: "lockstep", namespace: agentNamespace };
  await admin().create({ apiVersion: "v1", kind: "ServiceAccount", metadata });
  const shippedYaml = await readFile(RBAC, "utf8");
  const input = shippedYaml
    .replaceAll("lockstep-system", agentNamespace)
    .replaceAll(/\b(name|namespace): shop$/gm, `$1: ${namespace}`)
    .replaceAll('["shop"]', `["${namespace}"]`)
    .replaceAll(/\bname: (lockstep-[a-z]+)$/gm, `name: $1-${namespace}`);
  await runKubectl(["apply", "--server-side", "-f", "-"], input);
  const token = await runKubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
  const { url, ca } = realCluster();
  return writeKubeconfig(join(folder, "agent.kubeconfig"), { url, ca, token: token.trim() });
}

async function runKubectl(args: readonly string[], input = ""): Promise<string> {
  const { code, stdout, stderr } = await kubectl(args, { input });
  if (code !== 0) throw new Error(`kubectl ${args.join(" ")}: ${stderr}`);
  return stdout;
}
