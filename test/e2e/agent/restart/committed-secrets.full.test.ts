import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { makeRepository } from "../../../support/git/git-repository.ts";
import {
  countRollouts,
  passUntilRolled,
  SHORT_WINDOW,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { folderWith, runTool } from "../../../support/stack/render-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");

function chartWith(password: string): Record<string, string> {
  return {
    "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "templates/db.yaml": `apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\ndata:\n  password: {{ ${password} | b64enc }}\n`,
    "templates/web.yaml": stringify(WEB),
  };
}

describeReal("a Secret in Git without a label", () => {
  test("restarts its reader when the encrypted value changes, as the plan says, and not when it is only encrypted again", async () => {
    const folder = await folderWith({
      "one.yaml": "password: first-password\n",
      "two.yaml": "password: second-password\n",
    });
    await runTool("age-keygen", "-o own.key", folder);
    const recipient = (await runTool("age-keygen", "-y own.key", folder)).trim();
    const config = [SHORT_WINDOW, `decryption: { ageKeyFile: ${join(folder, "own.key")} }`];
    const repository = await makeRepository(join(folder, "repository.git"));
    const stack = await openTestStack({ config, repository });
    async function commit(file: string): Promise<void> {
      const values = await runTool("sops", `--encrypt --age ${recipient} ${file}`, folder);
      await stack.commit({ ...chartWith(".Values.password"), "values.yaml": values });
    }
    await commit("one.yaml");
    expect(await stack.sync()).toMatchObject({ problems: [], refusals: [], inSync: true });
    await commit("one.yaml");
    await stack.sync();
    expect(await countRollouts(stack, WEB)).toBe(1);

    await commit("two.yaml");
    const { objects } = await stack.preview();
    expect(objects.map(({ action }) => action)).toEqual(["apply", "restart"]);
    expect(await stack.sync()).toMatchObject({ inSync: true });
    expect(await countRollouts(stack, WEB)).toBe(2);
  });

  test("restarts its reader when a password that its chart generated is rotated", async () => {
    const stack = await openTestStack({ config: [SHORT_WINDOW] });
    await stack.commit(chartWith("randAlphaNum 16"));
    await stack.sync();
    await setData(stack, "db", { password: "a-new-password" });
    await passUntilRolled(stack, [WEB], 2);
    expect(await countRollouts(stack, WEB)).toBe(2);
  });
});
