import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { listAt, textAt } from "../../../src/core/model/object/json.ts";
import {
  type EmbeddedWorkspace,
  openEmbeddedWorkspace,
} from "../../support/cli/embedded-workspace.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { eventually } from "../../support/runner/eventually.ts";

const LOGIN = `apiVersion: v1
kind: Secret
metadata: { name: login, namespace: shop }
stringData: { user: hunter1 }
`;

/**
 * Syncs the example with a Secret added, then stops the agent. The cluster runs until the test
 * ends.
 */
async function openSyncedExample(): Promise<EmbeddedWorkspace> {
  const workspace = await openEmbeddedWorkspace();
  await writeFile(join(workspace.folder, "manifests-example/shop/login.yaml"), LOGIN);
  const agent = startLockstep(["run"], workspace);
  await eventually("everything is in sync", () => agent.output().includes("Everything is in sync"));
  agent.signal("SIGINT");
  await agent.exited;
  const cluster = startLockstep(["cluster"], workspace);
  await eventually("the cluster runs", () => cluster.output().includes("kubectl"));
  return workspace;
}

async function runKubectl(workspace: EmbeddedWorkspace, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await kubectl(["-n", "shop", ...args], workspace);
  expect([code, stderr]).toEqual([0, ""]);
}

describe("`drift` and `blame`", () => {
  test("describe each difference with its field manager, the certainty of that attribution and the planned action, and write nothing", async () => {
    const workspace = await openSyncedExample();
    const { folder } = workspace;
    const noDrift = await lockstep(["drift"], { folder });
    expect([noDrift.code, noDrift.stdout]).toEqual([
      0,
      expect.stringMatching(/^example: the cluster matches Git at [0-9a-f]{7}\n$/),
    ]);

    await runKubectl(workspace, "scale", "deployment", "web", "--replicas=5");
    await runKubectl(workspace, "annotate", "deployment", "web", "owner=anna");
    await runKubectl(
      workspace,
      "patch",
      "secret",
      "login",
      '--patch={"stringData":{"pin":"hunter2"}}',
    );
    await runKubectl(
      workspace,
      "patch",
      "configmap",
      "settings",
      "--type=json",
      '--patch=[{"op":"remove","path":"/data/banner"}]',
    );
    const before = await resourceVersions(workspace);

    const [drift, driftAsJson, blame, secretBlame] = await Promise.all([
      lockstep(["drift"], { folder }),
      lockstep(["drift", "--output", "json"], { folder }),
      lockstep(["blame", "Deployment.apps/shop/web"], { folder }),
      lockstep(["blame", "Secret/login", "--output", "json"], { folder }),
    ]);

    expect([drift.code, driftAsJson.code, blame.code, secretBlame.code]).toEqual([1, 1, 0, 0]);
    expect(maskAgesAndCommits(drift.stdout)).toBe(EXPECTED_DRIFT);
    const [stack] = listAt(checkSchema("differences", driftAsJson.stdout), "stacks");
    // `words.where` is the field path as the text output shows it.
    expect(listAt(stack, "differences").map((each) => textAt(each, "words", "where"))).toEqual([
      "data.banner",
      "data.pin",
      "metadata.annotations.owner",
      "spec.replicas",
    ]);
    for (const line of EXPECTED_BLAME_LINES) expect(maskAgesAndCommits(blame.stdout)).toMatch(line);
    const fields = listAt(checkSchema("blame", secretBlame.stdout), "fields");
    expect(fields.map((each) => `${textAt(each, "where")} = ${textAt(each, "value")}`)).toEqual(
      expect.arrayContaining(["data.pin = (secret)", "data.user = (secret)"]),
    );
    const outputs = [drift, driftAsJson, blame, secretBlame].flatMap(({ stdout, stderr }) => [
      stdout,
      stderr,
    ]);
    for (const word of ["hunter1", "hunter2"]) {
      expect(outputs.join()).not.toContain(word);
      expect(outputs.join()).not.toContain(Buffer.from(word).toString("base64"));
    }
    expect(await resourceVersions(workspace)).toBe(before);
  });
});

const EXPECTED_DRIFT = `example: 4 differences from <commit>, 4 unresolved
  drift: ConfigMap/shop/settings: an unknown field manager removed data.banner (Git says "Summer sale")
      unknown: managedFields does not record who removes a field
      the next sync reverts it
  drift: Secret/shop/login: kubectl-patch added data.pin: "(secret)", at least <age> ago
      recorded: managedFields records this manager as the last to change the value; manager names can be forged
      the next sync reverts it
  drift: Deployment.apps/shop/web: kubectl-annotate added metadata.annotations.owner: "anna", at least <age> ago
      recorded: managedFields records this manager as the last to change the value; manager names can be forged
      the next sync reverts it
  drift: Deployment.apps/shop/web: kubectl changed spec.replicas from 3 to 5
      recorded: managedFields records this manager as the last to change the value; manager names can be forged
      the next sync reverts it
`;

const EXPECTED_BLAME_LINES = [
  /^Deployment\.apps\/shop\/web in stack example, applied at <commit>\n/,
  /^ {2}lockstep Apply +<age> +metadata\.labels\[lockstep\.dev\/stack\] = "example" {2}\(Lockstep metadata\)$/m,
  /^ {2}kubectl-annotate Update +<age> +metadata\.annotations\.owner = "anna" {2}\(foreign: Git does not set it\)$/m,
  /^ {2}kubectl Update scale +spec\.replicas = 5 {2}\(foreign: Git sets it; Git says 3\)$/m,
  /^ {2}lockstep Apply +<age> +spec\.template\.spec\.containers\[name=web\]\.image = "registry\.example\/shop-web:1\.4\.0"$/m,
  /^ {2}kube-controller-manager Update status +<age> +\d+ fields {2}\(set through the status subresource, which is not managed from Git\)$/m,
];

function maskAgesAndCommits(text: string): string {
  return text
    .replaceAll(/\b(?:from|at) [0-9a-f]{7}\b/g, (found) =>
      found.replace(/[0-9a-f]{7}$/, "<commit>"),
    )
    .replaceAll(/, seen \d+m?\d*s ago/g, "")
    .replaceAll(/\b(?:\d+m)?\d+s(?= )/g, "<age>");
}

async function resourceVersions({ kubeconfig }: EmbeddedWorkspace): Promise<string> {
  const path = "jsonpath={.items[*].metadata.resourceVersion}";
  const kinds = "deployments,configmaps,secrets,services";
  return (await kubectl(["get", kinds, "-A", "-o", path], { kubeconfig })).stdout;
}
