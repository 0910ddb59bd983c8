import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { annotationOf, idOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import {
  type StackStatus,
  statusDocumentSchema,
} from "../../../src/core/state/status/status-document.ts";
import { objectAddressOf } from "../cluster/kube-client.ts";
import { admin, realCluster } from "../cluster/real-cluster.ts";
import { startGitServer } from "../git/git-server.ts";
import { kubectl } from "../kubectl/kubectl.ts";
import { deployment } from "../manifests/kube-manifests.ts";
import { pathWith } from "../real/programs.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { type LockstepResult, lockstep, startLockstep } from "./run-lockstep.ts";
import { openWorkspace } from "./workspace.ts";

const TOKEN = "git-t0ken-of-the-test";

/**
 * Sets up a migration from Flux or Argo CD on the real cluster. The stack `shop` reads that tool's
 * objects in the folder `cluster`, with the roles that `lockstep install` generates.
 * @param mode With `observe`, as in docs/migration.md, `lockstep switch` hands over. With `enforce`, it is
 * enough that the controllers stop.
 */
export async function openSwitchOver(
  tool: "flux" | "argocd",
  mode: "observe" | "enforce",
  allowHosts: readonly string[] = [],
) {
  const workspace = await openWorkspace();
  const { agentNamespace, folder, namespace } = workspace;
  const server = await startGitServer({ root: folder, token: TOKEN });
  const controllers: JsonObject[] = [];
  onTestFinished(async () => {
    // Other tests share the cluster, and must not find a running controller.
    await Promise.all(controllers.map(async (each) => admin().delete(objectAddressOf(each))));
    await server.close();
    await workspace.close();
  });
  const url = `${server.url}/repository.git`;
  await workspace.configure({
    source: { url, tokenEnv: "GIT_TOKEN", path: "cluster", allowHosts },
    stack: { mode, schedule: "* * * * * *", children: { from: [tool] } },
  });
  const PATH = pathWith("helm", "kustomize");
  const options = { folder, env: { GIT_TOKEN: TOKEN, NODE_EXTRA_CA_CERTS: server.caFile, PATH } };

  /** Scales the Deployments that `addControllers` created. */
  async function scaleControllers(replicas: number): Promise<void> {
    for (const each of controllers) {
      await admin().patch(objectAddressOf(each), { merge: { spec: { replicas } } });
    }
  }

  async function handOver(): Promise<void> {
    if (mode === "enforce") return scaleControllers(0);
    let result: LockstepResult | undefined;
    void lockstep(["switch", "--yes", "--timeout", "30s"], options).then((each) => (result = each));
    await eventually(
      "the switch has ended",
      async () => {
        if (tool === "flux") await answerRequests();
        return result !== undefined;
      },
      { timeoutMs: 60_000 },
    );
    expect(result?.code, `${result?.stdout}${result?.stderr}`).toBe(0);
  }

  /** Does the job of Flux's controllers, whose answer shows `switch` that no sync is running. */
  async function answerRequests(): Promise<void> {
    for (const [group, kind] of Object.entries({
      kustomize: "Kustomization",
      helm: "HelmRelease",
    })) {
      const apiVersion = `${group}.toolkit.fluxcd.io/v1alpha1`;
      for (const each of await admin().list({ apiVersion, kind, namespace })) {
        const lastHandledReconcileAt = annotationOf(each, "reconcile.fluxcd.io/requestedAt") ?? "";
        const merge = { status: { lastHandledReconcileAt } };
        await admin().patch(objectAddressOf(each), { merge }, { subresource: "status" });
      }
    }
  }

  /** Creates Deployments that are labelled as the controllers of Flux or Argo CD. */
  async function addControllers(...names: readonly string[]): Promise<void> {
    const metadata = { namespace, labels: { "app.kubernetes.io/part-of": tool } };
    for (const name of names) {
      controllers.push(await admin().create(deployment(name, { metadata })));
    }
  }

  /** Applies the output of `lockstep install`, and runs the agent as its service account. */
  async function start(): Promise<void> {
    const install = await lockstep(["install", "--image", "registry.example/lockstep:1"], options);
    expect(install).toMatchObject({ code: 0 });
    expect(await kubectl(["apply", "-f", "-"], { input: install.stdout })).toMatchObject({
      code: 0,
    });
    const { stdout } = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
    const kubeconfig = join(folder, "agent.kubeconfig");
    await writeKubeconfig(kubeconfig, { ...realCluster(), token: stdout.trim() });
    startLockstep(["run", "--kubeconfig", kubeconfig], options);
  }

  /** Waits until there are this many stacks, and each passes the check. */
  async function untilAll(
    count: number,
    check: (status: StackStatus) => void,
  ): Promise<readonly StackStatus[]> {
    return eventually("the stacks have the expected status", async () => {
      const response = await fetch(`${workspace.pageUrl}/status.json`);
      const { stacks } = statusDocumentSchema.parse(await response.json());
      expect(stacks).toHaveLength(count);
      for (const each of stacks) check(each);
      return stacks;
    });
  }

  /** The uids of the namespace's objects of these kinds, without the controllers' pods. */
  async function readUids(...kinds: readonly string[]): Promise<Record<string, string>> {
    const lists = kinds.map(async (kind) => admin().list({ apiVersion: "v1", kind, namespace }));
    return Object.fromEntries(
      (await Promise.all(lists))
        .flat()
        .filter((each) => !idOf(each).name.includes("-controller-"))
        .map((each) => [idOf(each).name, uidOf(each)]),
    );
  }

  const helpers = { scale: scaleControllers, addControllers, start, handOver, untilAll, readUids };
  return { workspace, namespace, url, ...helpers };
}
