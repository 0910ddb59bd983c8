import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DEFAULT_TIMINGS } from "../../../simulator/src/controllers/runtime/timings.ts";
import { startEmbeddedCluster } from "../../../simulator/src/embedded-cluster.ts";
import { encodeHeader, encodeSnapshotObject } from "../../../simulator/src/store/state-format.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { KubeClient, objectAddressOf } from "../cluster/kube-client.ts";
import { git } from "../git/git-repository.ts";
import { eventually } from "../runner/eventually.ts";
import type { Recording } from "./recording.ts";
import type { Site } from "./site.ts";

const TIMINGS = { ...DEFAULT_TIMINGS, podStartMs: 40, podStopMs: 40, jobRunMs: 40 };

/** Pushes the recorded branches with their commit ids, and opens the pull requests with their numbers. */
export async function restoreForge(site: Site, recording: Recording): Promise<void> {
  await git(site.clone, ["fast-import", "--quiet"], Buffer.from(recording.repository));
  await site.push("main");
  for (const each of recording.pullRequests) {
    await site.push(`refs/pull/${each.number}/head:refs/heads/${each.head}`);
    // Gitea answers 404 until it has processed the push.
    await eventually(`pull request ${each.number} is open`, async () => {
      await site.openPullRequest(each);
      return true;
    });
    if (each.state === "closed") await site.closePullRequest(each.number);
  }
  await site.push("refs/heads/*:refs/heads/*");
}

/**
 * A state file of the embedded cluster with these objects. A real server would give them new uids,
 * generations and creation times.
 */
export function encodeState(objects: readonly JsonObject[]): Buffer {
  const versions = objects.map((each) => Number(textAt(each, "metadata", "resourceVersion")));
  const lines = objects.map((each) => {
    const { apiVersion, kind, namespace = "", name } = objectAddressOf(each);
    const group = apiVersion.split("/").at(-2) ?? "";
    return encodeSnapshotObject({ group, plural: `${kind.toLowerCase()}s`, namespace, name }, each);
  });
  const header = encodeHeader({ revision: Math.max(...versions), objects: objects.length });
  return Buffer.concat([header, ...lines]);
}

/** Runs the embedded cluster of a work directory from this state file, and writes `kubeconfig` there. */
export async function startCluster(workDir: string, state: Buffer | string) {
  const folder = join(workDir, "cluster");
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, "state.jsonl"), state);
  const cluster = await startEmbeddedCluster({
    folder,
    listen: { host: "127.0.0.1", port: 0 },
    kubeconfig: join(workDir, "kubeconfig"),
    timings: TIMINGS,
  });
  const client = new KubeClient(cluster);
  return {
    client,
    async [Symbol.asyncDispose](): Promise<void> {
      await client.close();
      await cluster.close();
    },
  };
}
