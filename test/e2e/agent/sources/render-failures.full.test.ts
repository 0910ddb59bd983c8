import { join } from "node:path";
import { expect, test } from "vitest";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { makeRepository } from "../../../support/git/git-repository.ts";
import { freePorts } from "../../../support/real/free-ports.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { configMap, folderWith, runTool } from "../../../support/stack/render-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const CHART = "apiVersion: v2\nname: shop\nversion: 1.0.0\n";

async function valuesEncryptedWithOtherKey(folder: string) {
  await runTool("age-keygen", "-o other.key", folder);
  const recipient = (await runTool("age-keygen", "-y other.key", folder)).trim();
  return {
    "values.yaml": await runTool("sops", `--encrypt --age ${recipient} plain.yaml`, folder),
  };
}

async function unreachableDependency() {
  const [port] = await freePorts(1);
  return {
    "Chart.yaml": `${CHART}dependencies:\n  - { name: db, version: 1.0.0, repository: "oci://127.0.0.1:${port}" }\n`,
  };
}

describeReal("a commit that cannot be rendered", () => {
  test.each(
    sampleRows(
      // Columns: title, a function that returns the broken files, and the expected error.
      [
        [
          "a template error",
          async () => ({ "templates/bad.yaml": "\n{{ nope }}" }),
          /templates\/bad\.yaml:2/,
        ],
        ["a wrong key", valuesEncryptedWithOtherKey, /values\.yaml.*cannot be decrypted/],
        ["an unreachable registry", unreachableDependency, /Chart\.yaml:5: cannot download/],
        [
          "a symlink that leaves the repository",
          async () => ({ "templates/out.yaml": { symlink: "../../out.yaml" } }),
          /leaves the repository/,
        ],
      ],
      ([what]) => what === "a template error" || what === "a wrong key",
    ),
  )(
    "%s gives one error, prunes nothing, and leaves the last good revision enforced after a restart",
    async (_, brokenFiles, message) => {
      const folder = await folderWith({ "plain.yaml": "key: value\n" });
      await runTool("age-keygen", "-o own.key", folder);
      const config = [`decryption: { ageKeyFile: ${join(folder, "own.key")} }`];
      const repository = await makeRepository(join(folder, "repository.git"));
      const stack = await openTestStack({
        config,
        repository,
        source: { url: repository, allowHosts: ["127.0.0.1"] },
      });
      const revision = await stack.commit({
        "Chart.yaml": CHART,
        "templates/map.yaml": configMap("kept"),
      });
      await stack.sync();
      await stack.commit({ ...(await brokenFiles(folder)), "templates/map.yaml": null });
      const target = {
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace: stack.namespace,
        name: "kept",
      };
      await admin().update({ ...(await admin().get(target)), data: { value: "edited" } });

      const status = await (await openTestStack({ reuseFrom: stack, config })).sync();
      // `refusals` is the status field that lists failed requests.
      const errors = [...status.problems, ...status.refusals].map((each) => JSON.stringify(each));
      expect(errors).toEqual([expect.stringMatching(message)]);
      expect(status).toMatchObject({ inSync: false, revision, orphans: [] });
      // `x` is the value in Git, so the edit was reverted.
      expect(await admin().get(target)).toMatchObject({ data: { value: "x" } });
    },
  );
});
