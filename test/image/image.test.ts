import { execFileSync } from "node:child_process";
import { chmod, mkdir, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { afterAll, expect, onTestFailed, onTestFinished, test } from "vitest";
import { parse, stringify } from "yaml";
import { readLockstepVersion } from "../../src/adapters/files/version.ts";
import { readStatus } from "../../src/core/plan/inventory/stored-status.ts";
import { lockstep } from "../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../support/cli/workspace.ts";
import { admin, realCluster } from "../support/cluster/real-cluster.ts";
import { startGitServer } from "../support/git/git-server.ts";
import { kubectl } from "../support/kubectl/kubectl.ts";
import { pathWith } from "../support/real/programs.ts";
import { eventually } from "../support/runner/eventually.ts";
import { chart, runTool } from "../support/stack/render-stack.ts";
import { IMAGE, openImage } from "./container.ts";

const GIT_TOKEN = "t0ken";
const DECRYPTED = "decrypted-in-the-image";
const SYNC_TIMEOUT_MS = 240_000;

const image = openImage();
afterAll(() => image.close());

test("every program starts, so none was built for another architecture", async () => {
  const version = await image.start({ args: ["version"] }).exited;
  expect(version).toMatchObject({ code: 0, stdout: `${await readLockstepVersion()}\n` });
  // The credential helpers are not started, because they would ask a cloud for credentials.
  await shell(`git version; ssh -V; gpgv --version; helm version; kustomize version; cosign version
    sops --version --disable-version-check
    for name in ecr-login gcr acr-env; do test -x "$(command -v "docker-credential-$name")"; done`);
});

test("/app has the package's files, and the agent's user can read them all", async () => {
  const packed = execFileSync("npm", ["pack", "--dry-run", "--json"], { encoding: "utf8" });
  const expected: string[] = JSON.parse(packed)[0].files.map((file) => file.path);
  const found = await shell("find /app -path /app/node_modules -prune -o -type f -printf '%P\\n'");
  expect(found.trim().split("\n").toSorted()).toEqual(expected.toSorted());
  expect(await shell("find /app ! -readable")).toBe("");
});

test("the installed agent syncs a chart with encrypted values, and stops on SIGTERM", async () => {
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  const { folder, namespace, probesUrl } = workspace;
  const server = await startGitServer({ root: folder, token: GIT_TOKEN });
  onTestFinished(async () => server.close());
  await writeFile(join(folder, "plain.yaml"), `greeting: ${DECRYPTED}\n`);
  await runTool("age-keygen", "-o age.key", folder);
  const recipient = (await runTool("age-keygen", "-y age.key", folder)).trim();
  const values = await runTool("sops", `--encrypt --age ${recipient} plain.yaml`, folder);
  const revision = await workspace.commit({ ...chart("app", "app"), "app/values.yaml": values });
  const url = `${server.url.replace("localhost", "127.0.0.1")}/repository.git`;
  await workspace.configure({
    source: { url, path: "app", tokenEnv: "GIT_TOKEN", caFile: server.caFile },
    stack: { decryption: { ageKeyFile: "age.key" } },
  });

  const agent = image.start(await install(workspace, server.caFile));
  onTestFinished(() => agent.signal("SIGKILL"));
  onTestFailed(() => {
    process.stderr.write(agent.output());
  });

  const state = { apiVersion: "v1", kind: "ConfigMap", namespace: workspace.agentNamespace };
  const inSync = eventually(
    "the commit is rolled out",
    async () => {
      const { data } = await admin().get({ ...state, name: "lockstep-shop" });
      const status = readStatus(Object(data)["status.json"]);
      return status?.inSync === true && status.revision === revision;
    },
    { timeoutMs: SYNC_TIMEOUT_MS },
  );
  expect(await Promise.race([inSync, agent.exited])).toBe(true);
  expect(await admin().get({ ...state, namespace, name: "shop-app" })).toMatchObject({
    data: { value: DECRYPTED },
  });
  expect((await fetch(`${probesUrl}/healthz`)).status).toBe(200);
  expect((await fetch(`${probesUrl}/readyz`)).status).toBe(200);

  agent.signal("SIGTERM");
  expect(await agent.exited).toMatchObject({ code: 0 });
  expect(agent.output()).not.toContain(DECRYPTED);
});

/** Runs a script in the image, and returns its output. */
async function shell(script: string): Promise<string> {
  const { code, stdout, stderr } = await image.start({ command: "sh", args: ["-ec", script] })
    .exited;
  if (code !== 0) throw new Error(`sh exited with ${code}: ${stderr}`);
  return stdout;
}

/** Applies the output of `lockstep install`, and returns what a kubelet would give its container. */
async function install(workspace: Workspace, caFile: string) {
  const { folder, agentNamespace } = workspace;
  const printed = await lockstep(["install", "--image", IMAGE, "--output", "json"], {
    folder,
    env: { GIT_TOKEN, PATH: pathWith("helm", "sops") },
  });
  expect(printed).toMatchObject({ code: 0 });
  expect(await kubectl(["apply", "-f", "-"], { input: printed.stdout })).toMatchObject({ code: 0 });
  const objects = Object.fromEntries(
    JSON.parse(printed.stdout).items.map((item) => [item.kind, item]),
  );

  const config = parse(objects.ConfigMap.data["agent.config.yaml"]);
  // The container has no network of its own, so it must listen on free loopback ports.
  config.agent.page = new URL(workspace.pageUrl).host;
  config.agent.probes = new URL(workspace.probesUrl).host;
  const [{ source, decryption }] = config.stacks;
  const token = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
  const [{ args, volumeMounts }] = objects.Deployment.spec.template.spec.containers;
  const paths = Object.fromEntries(volumeMounts.map(({ name, mountPath }) => [name, mountPath]));
  const { hostname, port } = new URL(realCluster().url);
  return {
    args,
    env: { GIT_TOKEN, KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port },
    mounts: {
      [paths.config]: await writeVolume(join(folder, "config"), {
        "agent.config.yaml": stringify(config),
      }),
      [paths.credentials]: await writeVolume(join(folder, "credentials"), {
        [basename(source.caFile)]: await readFile(caFile, "utf8"),
        [basename(decryption.ageKeyFile)]: await readFile(join(folder, "age.key"), "utf8"),
      }),
      "/var/run/secrets/kubernetes.io/serviceaccount": await writeVolume(join(folder, "account"), {
        token: token.stdout.trim(),
        "ca.crt": realCluster().ca,
        namespace: agentNamespace,
      }),
    },
  };
}

/** Writes a folder with the modes that a kubelet gives a volume, whatever the umask. */
async function writeVolume(folder: string, files: Record<string, string>): Promise<string> {
  await mkdir(folder);
  await chmod(folder, 0o755);
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(folder, name), text);
    await chmod(join(folder, name), 0o644);
  }
  return folder;
}
