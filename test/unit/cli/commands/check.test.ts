import { expect, test } from "vitest";
import type { OpenDefault } from "../../../../src/cli/commands/setup/open-defaults.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

const URL = "https://git.example/team/stack";
const CLOSED = { serviceAccount: "deployer", reports: { values: false } };
const CHILDREN = { children: { folders: ["/web"] } };
const ARGO = { children: { from: ["argocd"] }, reports: CLOSED.reports };
const FORGE = { reports: { ...CLOSED.reports, pullRequest: { forge: "gitea", tokenEnv: "T" } } };
const PROMOTE = { branch: "production", pullRequest: true };
const APPLICATION = JSON.stringify({
  apiVersion: "argoproj.io/v1alpha1",
  kind: "Application",
  metadata: { name: "web", namespace: "argocd" },
  spec: {
    project: "default",
    source: { repoURL: URL, path: "web" },
    destination: { name: "in-cluster", namespace: "web" },
  },
});
const LIMITED_PROJECT = { sourceRepos: ["*"], destinations: [{ server: "*", namespace: "web" }] };

async function check(stack: object, { agent = {}, cluster = {} } = {}, flags = " -o json") {
  const fake = openFakeStack();
  const root = stack === ARGO && { "web.yaml": APPLICATION, ".lockstepignore": "/web/\n" };
  fake.source.commit({ "web/a.yaml": configMapText("a", "1"), ...root });
  const config = JSON.stringify({
    cluster: { name: "demo", connect: "kubeconfig", ...cluster },
    agent: { namespace: "agents", ...agent },
    stacks: [{ name: "shop", namespace: "shop", source: { url: URL }, ...stack }],
  });
  return runFakeCommand(fake, `check${flags}`, {
    files: { "agent.config.yaml": config },
    overrides: { checkPush: async () => undefined, openForge: () => fake.forge },
  });
}

test.each<[string, object, readonly string[], object?]>([
  ["a plain stack", {}, ["serviceAccount", "reports.values"]],
  ["a stack that has closed both", CLOSED, []],
  ["a key without children", { ...CLOSED, decryption: {} }, []],
  ["children without a key", { ...CLOSED, ...CHILDREN }, []],
  ["children with a key", { ...CLOSED, ...CHILDREN, decryption: {} }, []],
  ["a push", { ...CLOSED, promote: { branch: "production" } }, ["promote.pullRequest"]],
  [
    "an unsigned wave",
    { ...CLOSED, ...FORGE, promote: { ...PROMOTE, clusters: ["north"] } },
    ["promote.clusters[].keysFile"],
  ],
  [
    "a signed wave",
    { ...CLOSED, ...FORGE, promote: { ...PROMOTE, clusters: [{ name: "north", keysFile: "k" }] } },
    [],
  ],
  ["the project default", ARGO, ["serviceAccount", "cluster.argocd.projects"]],
  [
    "a limited project",
    ARGO,
    ["serviceAccount"],
    { cluster: { argocd: { projects: { default: LIMITED_PROJECT } } } },
  ],
  ["a page beyond loopback", CLOSED, ["agent.auth"], { agent: { page: "0.0.0.0:8080" } }],
])("check lists the open defaults of %s", async (_, stack, keys, rest) => {
  const { openDefaults } = JSON.parse((await check(stack, rest)).stdout);
  expect(openDefaults.map(({ key }: OpenDefault) => key)).toEqual(keys);
});

test("an open default says how to close it, and does not change the exit code", async () => {
  const { code, stdout } = await check({}, {}, "");
  expect(stdout).toContain("into Git\n        to close it, set reports.values: false\n");
  expect(code).toBe(0);
});
