import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { adoptionDocumentSchema } from "../../../src/core/report/documents/adoption-document.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";

const FILE = "shop/sky.yaml";
const MANIFESTS = `# The sky.
apiVersion: v1
kind: ConfigMap
metadata:
  name: sky
data:
  colour: "blue" # by day
---
apiVersion: v1
kind: Secret
metadata: {name: key}
stringData: {token: one}
`;

describeReal("lockstep adopt", () => {
  let workspace: Workspace;
  beforeEach(async () => {
    workspace = await openWorkspace();
    await workspace.commit({ [FILE]: MANIFESTS });
    await run("sync");
    await mkdir(join(workspace.folder, "tree/shop"), { recursive: true });
    await writeFile(join(workspace.folder, "tree", FILE), MANIFESTS);
  });
  afterEach(async () => workspace.close());

  async function run(...args: readonly string[]): Promise<LockstepResult> {
    return lockstep(args, { folder: workspace.folder });
  }

  async function patch(name: string, change: object): Promise<void> {
    const args = ["-n", workspace.namespace, "patch", name, "-p", JSON.stringify(change)];
    expect((await kubectl(args)).code).toBe(0);
  }

  async function readWorkTreeFile(): Promise<string> {
    return readFile(join(workspace.folder, "tree", FILE), "utf8");
  }

  test("previews an edit, refuses a Secret, a conflicting value or a missing file, and edits only the value", async () => {
    await patch("configmap/sky", { data: { colour: "grey" } });

    const dryRun = await run("adopt", "--folder", "tree", "--dry-run");

    const id = `ConfigMap/${workspace.namespace}/sky`;
    expect([dryRun.code, dryRun.stdout.split("\n")]).toEqual([
      0,
      [
        "shop: 1 difference would be written to 1 file in tree",
        `  would edit: ${FILE}:7: ${id} /data/colour`,
        `--- a/${FILE}`,
        `+++ b/${FILE}`,
        "@@ -7 +7 @@",
        '-  colour: "blue" # by day',
        '+  colour: "grey" # by day',
        "",
      ],
    ]);
    expect(await readWorkTreeFile()).toBe(MANIFESTS);

    await patch("secret/key", { stringData: { token: "hidden-two" } });
    await writeFile(join(workspace.folder, "tree", FILE), MANIFESTS.replace("blue", "red"));

    const { code, stdout } = await run("adopt", "--folder", "tree", "--output", "json");

    expect(code).toBe(1);
    expect(stdout).not.toContain("hidden-two");
    const [stack] = adoptionDocumentSchema.parse(JSON.parse(stdout)).stacks;
    expect(stack?.refused.map(({ path, reason, where }) => `${path} ${reason} ${where}`)).toEqual([
      // `git-moved`: the file no longer has the applied value.
      `/data/colour git-moved ${FILE}:7`,
      `/data/token secret ${FILE}:9`,
    ]);
    expect(await readWorkTreeFile()).toBe(MANIFESTS.replace("blue", "red"));
    const wrongFolderResult = await run("adopt", `ConfigMap/sky`);
    expect([
      wrongFolderResult.code,
      wrongFolderResult.stdout.includes("its file is missing"),
    ]).toEqual([1, true]);

    await writeFile(join(workspace.folder, "tree", FILE), MANIFESTS);
    const adopted = await run("adopt", id, "--folder", "tree");
    expect([adopted.code, adopted.stdout.split("\n")[1]]).toEqual([
      0,
      `  edited: ${FILE}:7: ${id} /data/colour`,
    ]);
    expect(await readWorkTreeFile()).toBe(MANIFESTS.replace('"blue"', '"grey"'));

    await workspace.commit({ [FILE]: await readWorkTreeFile() });
    expect((await run("sync")).code).toBe(0);
    expect(await run("adopt", "--folder", "tree")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("nothing to adopt"),
    });
  });
});
