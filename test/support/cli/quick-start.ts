import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { isJsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { KubeClient } from "../cluster/kube-client.ts";
import { freePorts } from "../real/free-ports.ts";
import { eventually } from "../runner/eventually.ts";
import { type RunningLockstep, spawnLockstep } from "./run-lockstep.ts";

const ROOT = join(import.meta.dirname, "../../..");

/** What a new user has after the first start: a folder, the agent, its page and its cluster. */
export interface QuickStart {
  readonly folder: string;
  readonly repository: string;
  readonly kubeconfig: string;
  readonly agent: RunningLockstep;
  /** `http://127.0.0.1:<port>` */
  readonly pageUrl: string;
  /** A separate client for the embedded cluster. */
  readonly cluster: KubeClient;
  close(): Promise<void>;
}

/**
 * Starts the built program in a new folder as `npm start` does, but with free ports and faster pods
 * and reports. Waits until the example is in sync. The caller must close it.
 */
export async function runQuickStart(): Promise<QuickStart> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-quick-start-"));
  await cp(join(ROOT, "manifests-example"), join(folder, "manifests-example"), { recursive: true });
  const [pagePort = 0, probesPort = 0] = await freePorts(2);
  const shippedConfig = await readFile(join(ROOT, "agent.config.yaml"), "utf8");
  const config = shippedConfig
    .replace("127.0.0.1:8080", `127.0.0.1:${pagePort}`)
    .replace("127.0.0.1:8081", `127.0.0.1:${probesPort}`)
    .replace(/^ {2}connect: embedded.*$/m, "$&\n  embedded: { podStart: 100ms }")
    .concat("    reports: { every: 1s }\n");
  await writeFile(join(folder, "agent.config.yaml"), config);
  const agent = spawnLockstep(["run"], { folder, timeoutMs: 600_000 });
  async function stop(): Promise<void> {
    agent.signal("SIGKILL");
    await agent.exited;
    await rm(folder, { recursive: true, force: true });
  }
  await eventually("in sync", () => agent.output().includes("example: in sync"), {
    timeoutMs: 40_000,
  }).catch(async (error) => {
    await stop();
    throw error;
  });
  const kubeconfig = join(folder, ".lockstep/kubeconfig");
  const cluster = await connect(kubeconfig);
  return {
    folder,
    repository: join(folder, ".lockstep/repository"),
    kubeconfig,
    agent,
    pageUrl: `http://127.0.0.1:${pagePort}`,
    cluster,
    async close() {
      await cluster.close();
      await stop();
    },
  };
}

async function connect(kubeconfig: string): Promise<KubeClient> {
  const file: unknown = parse(await readFile(kubeconfig, "utf8"));
  const document = isJsonObject(file) ? file : {};
  const ca = textAt(document, "clusters", 0, "cluster", "certificate-authority-data") ?? "";
  return new KubeClient({
    url: textAt(document, "clusters", 0, "cluster", "server") ?? "",
    ca: Buffer.from(ca, "base64").toString("utf8"),
    token: textAt(document, "users", 0, "user", "token") ?? "",
  });
}
