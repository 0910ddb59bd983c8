import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { commitFiles, type Files, git } from "../../support/git/git-repository.ts";
import {
  configMapManifest,
  deployment,
  manifestFiles,
  withMetadata,
} from "../../support/manifests/kube-manifests.ts";
import { suiteSize } from "../../support/runner/soak.ts";

const DB = deployment("db");
const WEB = withMetadata(deployment("web"), {
  annotations: { "lockstep.dev/after": "Deployment.apps/db" },
});
const COLOURS = configMapManifest("colours", { sky: "blue" });
const REMOVED = configMapManifest("removed", { a: "1" });
/** The branch changes two objects, adds one and removes one. */
const TOPIC_FILES: Files = {
  ...manifestFiles(
    deployment("db", { pod: { containers: [{ name: "web", image: "web:1.1.0" }] } }),
    configMapManifest("colours", { sky: "grey" }),
    configMapManifest("new", {}),
  ),
  "configmap-removed.yaml": null,
};

const TOPIC_ACTIONS = ["apply colours", "apply db", "apply new", "prune removed"];

function documentOf(stdout: string): JsonObject {
  const document: unknown = JSON.parse(stdout);
  return isJsonObject(document) ? document : {};
}

/** The planned writes as `<action> <name>`, sorted. */
function actionsIn({ stdout }: LockstepResult): readonly string[] {
  const [stack] = listAt(documentOf(stdout), "stacks");
  const objects = listAt(stack, "objects").map((each) => [each, textAt(each, "action")] as const);
  // Every orphan counts as a prune: one that waits for a rollout is still pruned in the same sync.
  const orphans = listAt(stack, "orphans").map((each) => [each, "prune"] as const);
  return [...objects, ...orphans]
    .map(([each, action]) => `${action} ${textAt(each, "id")?.split("/").at(-1)}`)
    .filter((line) => !line.startsWith("keep"))
    .toSorted();
}

describeReal("a plan of unmerged changes", () => {
  let workspace: Workspace;
  let topicCommit = "";
  beforeAll(async () => {
    workspace = await openWorkspace();
    await workspace.commit(manifestFiles(DB, WEB, COLOURS, REMOVED));
    await run("sync");
    await git(workspace.repository, ["branch", "topic", "main"]);
    topicCommit = await commitFiles(workspace.repository, { branch: "topic", files: TOPIC_FILES });
  });
  afterAll(async () => workspace.close());

  async function run(...args: readonly string[]): Promise<LockstepResult> {
    return lockstep([...args, "--output", "json"], { folder: workspace.folder });
  }

  async function writesSince(mark: number): Promise<readonly string[]> {
    const { user, namespace } = workspace;
    const entries = await auditSince(mark, { user: user.name, namespace, isWrite: true });
    const successfulWrites = entries.filter(
      ({ resource, code }) => resource !== "events" && code < 300,
    );
    return [
      ...new Set(
        successfulWrites.map(
          ({ verb, name }) => `${verb === "delete" ? "prune" : "apply"} ${name}`,
        ),
      ),
    ].toSorted();
  }

  test.each(suiteSize({ sample: ["folder"], soak: ["commit", "folder"] }))(
    "the plan of a %s shows what merging would do, and writes nothing",
    async (sourceKind) => {
      const folder = join(workspace.folder, "working-tree");
      await mkdir(folder, { recursive: true });
      const files = { ...manifestFiles(WEB), ...TOPIC_FILES };
      await Promise.all(
        Object.entries(files).map(async ([name, text]) =>
          typeof text === "string" ? writeFile(join(folder, name), text) : undefined,
        ),
      );
      const mark = await auditMark();
      const options = sourceKind === "commit" ? ["--ref", topicCommit] : ["--path", folder];
      const planResult = await run("plan", ...options);
      expect([planResult.code, actionsIn(planResult)]).toEqual([1, TOPIC_ACTIONS]);
      expect(await writesSince(mark)).toEqual([]);
    },
  );

  test("the plan of a branch writes nothing, and merging the branch writes exactly what was planned", async () => {
    const mark = await auditMark();
    const planResult = await run("plan", "--ref", "topic");
    expect([planResult.code, actionsIn(planResult)]).toEqual([1, TOPIC_ACTIONS]);
    expect(await writesSince(mark)).toEqual([]);
    await git(workspace.repository, ["update-ref", "refs/heads/main", topicCommit]);
    const { code, stdout } = await run("sync");
    expect([code, valueAt(documentOf(stdout), "stacks", 0, "inSync")]).toEqual([0, true]);
    expect(await writesSince(mark)).toEqual(TOPIC_ACTIONS);
  });

  test("a missing branch or folder is reported", async () => {
    const missingBranchPlan = await run("plan", "--ref", "nowhere");
    expect([missingBranchPlan.code, missingBranchPlan.stdout]).toEqual([
      3,
      expect.stringContaining("branch nowhere not found; existing branches: main, topic"),
    ]);
    const missingFolderPlan = await run("plan", "--path", "nowhere");
    expect([missingFolderPlan.code, missingFolderPlan.stdout]).toEqual([
      2,
      expect.stringContaining("there is no such folder"),
    ]);
  });
});
