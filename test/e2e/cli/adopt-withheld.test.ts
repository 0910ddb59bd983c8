import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { folderWith } from "../../support/stack/render-stack.ts";

const FILE = "shop/sky.yaml";
const FILES = {
  [FILE]: `apiVersion: v1
kind: ConfigMap
metadata: { name: sky }
data:
  colour: blue
---
apiVersion: v1
kind: Secret
metadata: { name: key }
stringData: { user: web }
`,
};

describeReal("lockstep adopt --edit", () => {
  test("writes a reverted edit into the checkout, and prints what a revert removed from a Secret", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    async function run(...args: readonly string[]) {
      return lockstep(args, { folder: workspace.folder });
    }
    async function patch(name: string, change: object): Promise<void> {
      await kubectl(["-n", workspace.namespace, "patch", name, "-p", JSON.stringify(change)]);
    }
    await workspace.commit(FILES);
    await run("sync");
    await patch("configmap/sky", { data: { colour: "grey", SESSION_COOKIE: "spring" } });
    await patch("secret/key", { stringData: { pepper: "Summer2027" } });
    expect((await run("drift")).stdout).toContain('from "blue" to "grey"');

    const synced = await run("sync", "--output=json");

    expect(synced.stdout).not.toMatch(/grey|spring|Summer2027/);
    const { drift } = JSON.parse(synced.stdout).stacks[0];
    const [ofMap, ofSecret] = ["ConfigMap", "Secret"].map(
      (kind) => drift.find(({ id }) => id.startsWith(kind)).edit,
    );
    const checkout = await folderWith(FILES);
    const written = await run("adopt", "--folder", checkout, "--edit", ofMap);
    expect(written).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("if it has a password"),
    });
    const printed = await run("adopt", "--folder", checkout, "--edit", ofSecret);
    expect(printed).toMatchObject({ code: 1, stdout: expect.stringContaining('was "Summer2027"') });
    expect(await readFile(join(checkout, FILE), "utf8")).toBe(
      FILES[FILE].replace("colour: blue", "colour: grey\n  SESSION_COOKIE: spring"),
    );
    expect(await run("adopt", "--edit", ofMap, "--edit", ofSecret)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("more than once"),
    });
    expect(await run("adopt", "--folder", checkout, "--edit", "shop-00000000")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("no such edit"),
    });
  });
});
