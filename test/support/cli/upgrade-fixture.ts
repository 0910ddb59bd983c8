import { join } from "node:path";
import { expect } from "vitest";
import { realCluster } from "../cluster/real-cluster.ts";
import { grantShippedRoles } from "../cluster/shipped-roles.ts";
import { kubectl } from "../kubectl/kubectl.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import type { useReleases } from "./releases.ts";
import { lockstep } from "./run-lockstep.ts";
import type { Workspace } from "./workspace.ts";

/** The first release had neither charts nor `lockstep install`, and applied hooks as ordinary Jobs. */
export const FIRST_RELEASE = "e4b1e2e";

export function web(annotations: string, envFrom: string): string {
  return `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations: { ${annotations} }
    spec: { containers: [{ name: web, image: "web:1.0.0", envFrom: [${envFrom}] }] }
`;
}

export function configMap(name: string, data: string): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n${data}`;
}

/** Grants the roles that the release shipped or generated, and returns the agent's kubeconfig. */
export async function grantRoles(
  release: string,
  fileOf: ReturnType<typeof useReleases>,
  workspace: Workspace,
  env: Record<string, string>,
) {
  const { folder, agentNamespace } = workspace;
  if (release === FIRST_RELEASE) {
    return grantShippedRoles(workspace, fileOf(release, "manifests-example/agent/rbac.yaml"));
  }
  const install = await lockstep(["install"], { folder, env, main: fileOf(release) });
  expect(install).toMatchObject({ code: 0 });
  expect(await kubectl(["apply", "-f", "-"], { input: install.stdout })).toMatchObject({ code: 0 });
  const token = (await kubectl(["-n", agentNamespace, "create", "token", "lockstep"])).stdout;
  return writeKubeconfig(join(folder, "agent.kubeconfig"), {
    ...realCluster(),
    token: token.trim(),
  });
}
