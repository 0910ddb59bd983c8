import { execFileSync } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { lockstep } from "../../../support/cli/run-lockstep.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const URL = "https://git.example/team/fleet";
const SOURCE = fluxObject("GitRepository", "flux-system", { url: URL, ref: { branch: "main" } });

function documents(...objects) {
  return objects.map((each) => JSON.stringify(each)).join("\n---\n");
}

/** Runs a command on the folder `cluster` of a checkout whose origin is `URL`. */
async function run({ onTestFinished }, command, files) {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-tool-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const cluster = { name: "a", cluster: { server: "https://127.0.0.1:1" } };
  const contexts = [{ name: "a", context: { cluster: "a", user: "a" } }];
  const users = [{ name: "a", user: {} }];
  const kubeconfig = JSON.stringify({
    clusters: [cluster],
    contexts,
    users,
    "current-context": "a",
  });
  for (const [path, text] of Object.entries({ ...files, kubeconfig })) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
  }
  const script = `git init -qb main && git add -A && git -c user.name=a -c user.email=a@example.com commit -qm a && git remote add origin https://ci:token@git.example/team/fleet.git`;
  execFileSync("sh", ["-c", script], { cwd: folder });
  const args = `${command} . --path cluster --from flux`.split(" ");
  return lockstep(args, { folder, env: { KUBECONFIG: "kubeconfig" } });
}

test.concurrent("the checkout's origin is read from its files, however many folders are missing", async (context) => {
  const { code, stdout } = await run(context, "validate --offline", {
    "cluster/all.yaml": documents(SOURCE, ...["a", "b", "c"].map((each) => kustomization(each))),
    "a/map.yaml": configMapText("a", "1"),
  });
  expect(code).toBe(2);
  expect(stdout).toContain("1 of 3 applications can run; 2 cannot run");
});

test.concurrent("a root that fails with its own variables shows that error", async (context) => {
  const postBuild = { substitute: { REGION: "east" } };
  const { stderr } = await run(context, "validate --offline", {
    "cluster/all.yaml": documents(
      SOURCE,
      kustomization("flux-system", { path: "./cluster", postBuild }),
    ),
    "cluster/map.yaml": configMapText("a", "${REGION!}"),
  });
  expect(stderr).toMatch(
    /^error: cluster\/map.yaml.*variable REGION is used with an unsupported operator[^\n]*\n$/,
  );
});

test.concurrent("init writes the settings for a cloud KMS and for image automation, and names what stops", async (context) => {
  const { stdout } = await run(
    context,
    "init --dry-run --cluster-label env=prod --cluster-name east",
    {
      "cluster/all.yaml": documents(
        SOURCE,
        kustomization("a", { decryption: { provider: "sops" } }),
      ),
      "a/all.yaml": documents(
        fluxObject("ImageUpdateAutomation", "images", { sourceRef: { name: "flux-system" } }),
        fluxObject("Alert", "on-call", {}),
      ),
    },
  );
  expect(stdout).toMatch(
    /# .*Alert flux-system\/on-call stops with Flux; use the stack's notifications/,
  );
  expect(parse(stdout).stacks[0].children.apply).toEqual([
    "ImageUpdateAutomation",
    "ImagePolicy",
    "ImageRepository",
    "GitRepository/flux-system/flux-system",
  ]);
  expect(stdout).toMatch(/labels:\n +env: prod\n +argocd:\n +name: east\n[^]* decryption: \{\} #/);
});

test.concurrent("init notes a root chart with its default values, and writes those of --values", async (context) => {
  const files = {
    "cluster/Chart.yaml": "{ apiVersion: v2, name: root, version: 1.0.0 }",
    "cluster/prod.yaml": "{}",
  };
  const [plain, withValues] = await Promise.all(
    ["", " --values prod.yaml"].map(async (flag) => run(context, `init --dry-run${flag}`, files)),
  );
  expect([plain, withValues].map(({ stderr }) => stderr.includes("default values"))).toEqual([
    true,
    false,
  ]);
  expect(parse(withValues.stdout).stacks[0].helm).toEqual({ valuesFiles: ["prod.yaml"] });
});
