import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isJsonObject, type Json, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { configMapManifest, manifestFiles } from "../../support/manifests/kube-manifests.ts";

const [KEPT, DELETED, MOVED] = ["kept", "deleted", "moved"].map((name) =>
  manifestFiles(configMapManifest(name, {})),
);

/** The action for each orphan, such as `prune deleted`. */
function orphansIn({ stdout }: LockstepResult): readonly string[] {
  const document: unknown = JSON.parse(stdout);
  const [stack]: readonly Json[] = isJsonObject(document) ? listAt(document, "stacks") : [];
  return listAt(stack, "orphans").map(
    (each) => `${textAt(each, "action")} ${textAt(each, "id")?.split("/").at(-1)}`,
  );
}

describeReal("running one of two stacks that share a repository", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
    const { namespace } = workspace;
    const source = { url: "repository.git", path: "billing" };
    await workspace.configure({
      source: { path: "shop" },
      extraStacks: [{ name: "billing", source, namespace }],
    });
    await commitFiles(workspace.repository, {
      files: {
        ...inFolder("shop", { ...KEPT, ...DELETED, ...MOVED }),
        "billing/note.md": "nothing",
      },
    });
    await run("sync");
    await git(workspace.repository, ["branch", "topic", "main"]);
  });
  afterAll(async () => workspace.close());

  async function run(...args: readonly string[]): Promise<LockstepResult> {
    const options = ["--stack", "shop", "--output", "json"];
    return lockstep([...args, ...options], { folder: workspace.folder });
  }

  test("an object that moves to the other stack's folder is kept by plan --ref, plan and sync", async () => {
    const topic = await commitFiles(workspace.repository, {
      branch: "topic",
      files: {
        "shop/configmap-deleted.yaml": null,
        "shop/configmap-moved.yaml": null,
        ...inFolder("billing", { ...MOVED }),
      },
    });
    const expected = ["prune deleted", "keep moved"];
    expect(orphansIn(await run("plan", "--ref", "topic"))).toEqual(expected);
    await git(workspace.repository, ["update-ref", "refs/heads/main", topic]);
    expect(orphansIn(await run("plan"))).toEqual(expected);
    const synced = await run("sync");
    expect([synced.code, orphansIn(synced)]).toEqual([0, ["keep moved"]]);
  });
});

function inFolder(
  folder: string,
  files: Readonly<Record<string, unknown>>,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [join(folder, name), String(text)]),
  );
}
