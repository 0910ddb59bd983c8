import { cp, mkdir, mkdtempDisposable, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type KubeAddress, KubeClient } from "../cluster/kube-client.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import type { KubectlProgram } from "./kubectl-programs.ts";
import { runStep, type Step, TEMPORARY_FOLDER } from "./transcript.ts";

const FILES = join(import.meta.dirname, "../../../simulator/test/fixtures/kubectl-files");

/** The kubectl and the cluster of a session. */
export interface SessionTargets {
  readonly program: KubectlProgram;
  readonly cluster: KubeAddress;
  /** The session's own namespace. */
  readonly namespace: string;
  /** Names to mask in the output, such as the node's, and their placeholders. */
  readonly names: ReadonlyMap<string, string>;
}

/**
 * Runs a transcript's commands in order, in their own namespace and in a folder with the fixture
 * files.
 *
 * @returns the output of each command.
 */
export async function runSession(
  steps: readonly Step[],
  { program, cluster, namespace, names }: SessionTargets,
): Promise<readonly (readonly string[])[]> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), "lockstep-kubectl-session-"));
  const folder = temporary.path;
  const context = {
    folder,
    path: `${await linkProgram(folder, program.path)}:/usr/local/bin:/usr/bin:/bin`,
    kubeconfig: await writeKubeconfig(join(folder, "kubeconfig"), { ...cluster, namespace }),
    names,
  };
  await cp(FILES, folder, { recursive: true });
  await mkdir(join(folder, TEMPORARY_FOLDER));
  await ensureNamespace(cluster, namespace);
  const outputs: (readonly string[])[] = [];
  for (const { command } of steps) {
    outputs.push(await runStep(command, context));
  }
  return outputs;
}

/** Creates the namespace if it is missing, with a service account so that pods can run. */
async function ensureNamespace(cluster: KubeAddress, name: string): Promise<void> {
  const client = new KubeClient(cluster);
  try {
    const namespace = { apiVersion: "v1", kind: "Namespace" };
    if ((await client.find({ ...namespace, name })) === undefined) {
      await client.create({ ...namespace, metadata: { name } });
    }
    const account = { apiVersion: "v1", kind: "ServiceAccount", namespace: name, name: "default" };
    await eventually(`${name} has its service account`, async () => client.find(account));
  } finally {
    await client.close();
  }
}

/** Creates a PATH folder in which `kubectl` links to `path`. */
async function linkProgram(folder: string, path: string): Promise<string> {
  const bin = join(folder, ".bin");
  await mkdir(bin);
  await symlink(path, join(bin, "kubectl"));
  return bin;
}
