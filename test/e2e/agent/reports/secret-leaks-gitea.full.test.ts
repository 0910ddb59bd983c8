import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { request } from "undici";
import { expect, onTestFinished, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { findLeaks, type Needle, needlesOf } from "../../../support/cli/leaks.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { type GiteaClone, openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  configMapManifest,
  deployment,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { freePorts } from "../../../support/real/free-ports.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { type GiteaStack, openGiteaStack } from "../../../support/stack/gitea-stack.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";
import { fetchStackPages } from "../../../support/web/stack-pages.ts";

/**
 * Generates unique secret values and records them as search strings (needles) for the leak check.
 * `live` values exist only in the cluster, `inGit` values also on the source branch.
 */
class PlantedSecrets {
  readonly live: Needle[] = [];
  readonly inGit: Needle[] = [];

  generate(name: string, needles = this.live): string {
    const value = randomBytes(18).toString("hex");
    needles.push(...needlesOf(name, value));
    return value;
  }
}

const DRIFT_CLASSES = ["changed", "added", "removed", "missing", "coowned"] as const;

describeReal("Secrets in the agent's output, with Gitea", () => {
  const gitea = useGitea();

  test.each(["enforce", "observe"])(
    "no Secret value, URL credential or token reaches the repository, the pull request or the agent's output (%s)",
    async (mode) => {
      const planted = new PlantedSecrets();
      const giteaStack = await openGiteaStack(gitea());
      const { stack, repository } = giteaStack;
      const clone = await openGiteaClone(gitea(), repository);
      const [pagePort = 0, probesPort = 0] = await freePorts(2);
      const tip = await clone.push("main", manifestFiles(...manifestsOf(planted)));
      await runPasses(stack, 3);
      planted.live.push(...needlesOf("the token", gitea().token));
      const folder = await mkdtemp(join(tmpdir(), "lockstep-leaks-"));
      onTestFinished(async () => rm(folder, { recursive: true, force: true }));
      const agent = await startAgent(await tokenAsUser({ stack, token: gitea().token }, folder), {
        lines: [`mode: ${mode}`, ...giteaStack.config],
        ports: { page: pagePort, probes: probesPort },
      });
      await untilStatus(pagePort, /"inSync":\s*(true|false)/);
      await eventually(
        "the first sync",
        async () => (await giteaStack.ownerClient.statusesOf(repository, tip)).length > 0,
      );
      await causeDrift(stack.namespace, planted);
      const reportBranch = `lockstep/test/${stack.name}`;
      await eventually("every class of drift is reported", async () => {
        const text = await dumpGitObjects(clone, [reportBranch, "--not", "main"]);
        return (
          DRIFT_CLASSES.every((kind) => text.includes(`"class": "${kind}"`)) &&
          text.includes("/data/note")
        );
      });
      await eventually("a pull request with the last change", async () =>
        JSON.stringify(await giteaStack.listPullRequests()).includes("verbose"),
      );

      const outputs = {
        page: await fetchStackPages(`http://127.0.0.1:${pagePort}`, stack.name),
        "status.json": await fetchText(pagePort, "/status.json"),
        metrics: await fetchText(probesPort, "/metrics"),
        log: agent.output(),
        ...(await readClusterOutputs(stack)),
        ...(await readForgeOutputs(giteaStack, clone)),
        gitObjects: await dumpGitObjects(clone, ["--all"]),
      };
      const outputsWithoutSourceBranch = {
        ...outputs,
        gitObjects: await dumpGitObjects(clone, ["--all", "--not", "main"]),
      };

      expect(outputs.pulls).toContain("verbose");
      expect(outputs.Events.includes("DriftReverted")).toBe(mode === "enforce");
      expect(outputs.metrics).toContain("lockstep_");
      expect(outputs.page).toContain("links");
      for (const kind of DRIFT_CLASSES) {
        expect(outputsWithoutSourceBranch.gitObjects).toContain(`"class": "${kind}"`);
      }
      expect(findLeaks(planted.live, outputs)).toEqual([]);
      expect(findLeaks(planted.inGit, outputsWithoutSourceBranch)).toEqual([]);
      // A control: the search must find the values on the source branch, which proves that it can find a
      // leak.
      expect(findLeaks(planted.inGit, { gitObjects: outputs.gitObjects })).not.toEqual([]);
    },
  );
});

function secret(name: string, data: Readonly<Record<string, string>>): JsonObject {
  const encoded = Object.entries(data).map(([key, text]) => [key, base64(text)] as const);
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name },
    data: Object.fromEntries(encoded),
  };
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

function manifestsOf(planted: PlantedSecrets): readonly JsonObject[] {
  function inGit(name: string): string {
    return planted.generate(name, planted.inGit);
  }
  return [
    ...DRIFT_CLASSES.map((name) => secret(name, { password: inGit(`${name} in Git`) })),
    configMapManifest("links", { wiki: `https://bot:${inGit("URL in Git")}@wiki.example/` }),
    configMapManifest("notes", { note: "old" }),
    deployment("web", {
      pod: {
        containers: [
          {
            name: "web",
            image: "web:1.0.0",
            env: [{ name: "DB", value: `postgres://web:${inGit("environment in Git")}@db/web` }],
          },
        ],
      },
    }),
  ];
}

/**
 * Returns the stack with the token as its Git user name, which Gitea accepts with the password
 * `x-oauth-basic`.
 */
async function tokenAsUser(
  { stack, token }: { readonly stack: TestStack; readonly token: string },
  folder: string,
): Promise<TestStack> {
  const tokenFile = join(folder, "password");
  await writeFile(tokenFile, "x-oauth-basic\n");
  return { ...stack, source: { ...stack.source, username: token, tokenFile } };
}

/** Causes every class of drift: changed, added, removed, missing and co-owned. */
async function causeDrift(namespace: string, planted: PlantedSecrets): Promise<void> {
  const namespaceFlag = `--namespace=${namespace}`;
  async function patch(kind: string, name: string, body: JsonObject): Promise<void> {
    await runKubectl([
      "patch",
      kind,
      name,
      namespaceFlag,
      "--type=merge",
      `--patch=${JSON.stringify(body)}`,
    ]);
  }
  const live = await admin().get({ apiVersion: "v1", kind: "Secret", namespace, name: "coowned" });
  const coownedSecret = { ...secret("coowned", {}), data: live["data"] ?? {} };
  await runKubectl(
    [
      "apply",
      namespaceFlag,
      "--server-side",
      "--field-manager=joiner",
      "--force-conflicts",
      "--filename=-",
    ],
    {
      input: JSON.stringify(coownedSecret),
    },
  );
  await patch("secret", "changed", {
    data: { password: base64(planted.generate("changed by hand")) },
  });
  await patch("secret", "added", { stringData: { more: planted.generate("added by hand") } });
  await patch("secret", "removed", { data: { password: null } });
  await runKubectl(["delete", "secret", "missing", namespaceFlag]);
  const env = [
    { name: "DB", value: `postgres://web:${planted.generate("environment by hand")}@db/web` },
  ];
  const spec = { template: { spec: { containers: [{ name: "web", env }] } } };
  await runKubectl([
    "patch",
    "deployment",
    "web",
    namespaceFlag,
    `--patch=${JSON.stringify({ spec })}`,
  ]);
  await patch("configmap", "links", {
    metadata: { annotations: { seen: `Authorization: Bearer ${planted.generate("bearer")}` } },
    data: {
      wiki: `https://bot:${planted.generate("URL by hand")}@wiki.example/?token=${planted.generate("query")}`,
      more: `see ftp://anna:${planted.generate("added URL")}@files.example/`,
    },
  });
  // The last change is not secret, so the test can wait for it to appear in the pull request.
  await patch("configmap", "notes", { data: { note: "verbose" } });
}

async function fetchText(port: number, path: string): Promise<string> {
  const response = await request(`http://127.0.0.1:${port}${path}`);
  return response.body.text();
}

async function untilStatus(pagePort: number, pattern: RegExp): Promise<void> {
  await eventually(
    "the status matches",
    async () => pattern.test(await fetchText(pagePort, "/status.json")),
    {
      timeoutMs: 40_000,
    },
  );
}

async function readClusterOutputs({
  namespace,
  agentNamespace,
}: TestStack): Promise<Record<"Events" | "state ConfigMap", string>> {
  const events = await Promise.all(
    [namespace, agentNamespace, "default"].map(async (each) =>
      admin().list({ apiVersion: "events.k8s.io/v1", kind: "Event", namespace: each }),
    ),
  );
  const configMaps = await admin().list({
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace: agentNamespace,
  });
  return { Events: JSON.stringify(events), "state ConfigMap": JSON.stringify(configMaps) };
}

async function readForgeOutputs(
  giteaStack: GiteaStack,
  clone: GiteaClone,
): Promise<Record<"pulls" | "comments" | "labels" | "statuses" | "diff", string>> {
  const { ownerClient, repository } = giteaStack;
  async function getJson(path: string): Promise<string> {
    return JSON.stringify(await ownerClient.request("GET", `/repos/${repository}${path}`));
  }
  return {
    pulls: `${await getJson("/pulls?state=all")} ${await getJson("/pulls/1/files")}`,
    comments: `${await getJson("/issues/comments")} ${await getJson("/issues/1/timeline")}`,
    labels: await getJson("/labels"),
    statuses: await statusesOf(giteaStack, clone),
    diff: await clone.git(["diff", "main...refs/pull/1/head"]),
  };
}

async function statusesOf(
  { ownerClient, repository }: GiteaStack,
  clone: GiteaClone,
): Promise<string> {
  const commits = (await clone.git(["rev-list", "--all"])).trim().split("\n");
  const outputs = await Promise.all(
    commits.map(async (each) => ownerClient.statusesOf(repository, each)),
  );
  return outputs.flat().join("\n");
}

/** Every Git object reachable from `refs` as text: commits, trees and files. */
async function dumpGitObjects(clone: GiteaClone, refs: readonly string[]): Promise<string> {
  const ids = (await clone.git(["rev-list", "--objects", ...refs]))
    .split("\n")
    .flatMap((line) => line.split(" ")[0] ?? [])
    .filter((id) => id !== "");
  return ids.length === 0 ? "" : clone.git(["show", "--format=raw", "--no-patch", ...ids]);
}
