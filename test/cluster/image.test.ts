import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "vitest";
import { stringify } from "yaml";
import { readLockstepVersion } from "../../src/adapters/files/version.ts";
import { ENVIRONMENT } from "../support/real/environment.ts";
import { programPath } from "../support/real/programs.ts";
import { run } from "../support/real/run.ts";
import { IMAGES, ROOT } from "./images/built-images.ts";
import { findEngine } from "./images/engine.ts";
import { addressOf, until } from "./support/cluster.ts";
import { lastExitOf, openScenario } from "./support/scenario.ts";
import { configMap, valueOf } from "./support/shop.ts";

const DECRYPTED = "decrypted-in-the-image";

test("the image has every program, and the package's files in /app", async (context) => {
  const { expect } = context;
  const { cluster, namespace } = await openScenario("files", context);
  const pod = { namespace, name: "image" };
  await cluster.startPod(pod, { image: IMAGES.agent, command: ["sleep", "600"] });

  const version = await cluster.shell(pod, "node /app/dist/main.js version");
  expect(version).toBe(`${await readLockstepVersion()}\n`);
  // A program that was built for another architecture would not start.
  const programs = `git version; ssh -V; gpgv --version; helm version; kustomize version; cosign version
    sops --version --disable-version-check`;
  await cluster.shell(pod, programs);
  if (ENVIRONMENT.image === undefined && findEngine() === "buildah") {
    await context.annotate("The stand-in for the stage `tools` has no credential helpers");
  } else {
    // They are not started, because they would ask a cloud for credentials.
    const helpers =
      'for name in ecr-login gcr acr-env; do command -v "docker-credential-$name"; done';
    await cluster.shell(pod, helpers);
  }

  const packed = await run(["npm", "pack", "--dry-run", "--json"], { cwd: ROOT });
  const expected: string[] = JSON.parse(packed)[0].files.map((file) => file.path);
  const generated = "-path /app/node_modules -prune -o -path /app/compile-cache -prune";
  const list = `find /app ${generated} -o -type f -printf '%P\\n'`;
  const found = await cluster.shell(pod, list);
  expect(found.trim().split("\n").toSorted()).toEqual(expected.toSorted());
  expect(await cluster.shell(pod, "find /app ! -readable")).toBe("");
});

test("the agent syncs a chart with encrypted values, and stops on SIGTERM", async (context) => {
  const { expect } = context;
  const scenario = await openScenario("chart", context);
  const { cluster, namespace, agentNamespace, repository, source } = scenario;
  const { ageKey, encrypted } = await encrypt(cluster.access.folder, `greeting: ${DECRYPTED}\n`);
  const commit = await repository.commit({
    "Chart.yaml": stringify({ apiVersion: "v2", name: "app", version: "1.0.0" }),
    "values.yaml": encrypted,
    "templates/map.yaml": configMap("app", "{{ .Values.greeting }}"),
  });
  // The script runs in a worker thread, which has its own file in the image.
  const health = [{ kind: "ConfigMap", lua: 'return { status = "Healthy" }' }];
  await scenario.install({
    stacks: [{ name: "shop", source, decryption: { ageKeyFile: "age.key" }, health }],
    files: { "age.key": ageKey },
  });
  await scenario.inSync("shop", commit);
  expect(await valueOf(cluster, namespace, "app")).toBe(DECRYPTED);

  const pod = addressOf(await scenario.agentPod());
  // The container may end before the shell does.
  const kill = ["exec", "-n", agentNamespace, pod.name, "--", "sh", "-c", "kill -TERM 1"];
  await cluster.kubectl(kill).catch(() => {});
  const exit = await until("the container restarts", async () =>
    lastExitOf(await cluster.api.get({ apiVersion: "v1", kind: "Pod", ...pod })),
  );
  expect(exit).toMatchObject({ exitCode: 0 });
  const log = await cluster.kubectl(["-n", agentNamespace, "logs", pod.name, "--previous"]);
  expect(log).toContain("shop");
  expect(log).not.toContain(DECRYPTED);
  expect(log).not.toContain(repository.token);
});

async function encrypt(parent: string, text: string) {
  const cwd = await mkdtemp(join(parent, "sops-"));
  await writeFile(join(cwd, "plain.yaml"), text);
  await run([programPath("age-keygen"), "-o", "age.key"], { cwd });
  const recipient = (await run([programPath("age-keygen"), "-y", "age.key"], { cwd })).trim();
  const sops = [programPath("sops"), "--encrypt", "--age", recipient, "plain.yaml"];
  return {
    ageKey: await readFile(join(cwd, "age.key"), "utf8"),
    encrypted: await run(sops, { cwd }),
  };
}
