import { join } from "node:path";
import { expect, test } from "vitest";
import { findDifferences } from "../../../../src/agent/operations/preview.ts";
import { capitalize } from "../../../../src/core/model/base/sentences.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { explainUnadopted } from "../../../../src/core/report/messages/adoption.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { addressIn, configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { IS_SOAK } from "../../../support/runner/soak.ts";
import { type GiteaStack, openGiteaStack } from "../../../support/stack/gitea-stack.ts";
import { chart, configMap, folderWith, runTool } from "../../../support/stack/render-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const FILES = {
  "base/kustomization.yaml": "resources: [colours.yaml]\n",
  "base/colours.yaml": configMap("colours", "blue"),
  "prod/kustomization.yaml": "namePrefix: built-\nresources: [../base]\n",
  ...chart("chart", "app"),
  "chart/templates/fixed.yaml": configMap("fixed"),
  "plain.yaml": configMap("plain"),
};

describeReal("Drift of overlays and charts on Gitea", () => {
  const gitea = useGitea();

  async function open(
    configLines = ["helm: { releaseName: shop }"],
    files = {},
  ): Promise<GiteaStack> {
    const giteaStack = await openGiteaStack(gitea(), {
      configLines,
      reports: { safeNames: ["sky", "value"] },
    });
    await giteaStack.commit({ ...FILES, ...files });
    await giteaStack.pass();
    const observer = await giteaStack.reopen([...configLines, "mode: observe"]);
    await observer.pass();
    return observer;
  }

  test("one pull request edits the overlay, values and plain file, and its merge leaves no drift", async () => {
    const giteaStack = await open();
    for (const name of ["built-colours", "shop-app", "plain"]) {
      await edit(giteaStack, name, { value: "grey" });
    }
    expect((await untilPullRequest(giteaStack, "keeps 3 edits")).title).toMatch(
      /^Adopt .* and 2 more edits/,
    );
    expect(await editedFiles(giteaStack)).toEqual([
      // Each file with its numbers of added and removed lines.
      "chart/values.yaml +1 -1",
      "plain.yaml +1 -1",
      "prod/kustomization.yaml +11 -0",
    ]);

    await giteaStack.ownerClient.merge(giteaStack.repository, 1);

    expect((await findDifferences(giteaStack.stack.reconciler)).differences).toEqual([]);
    const enforcingStack = await giteaStack.reopen(["helm: { releaseName: shop }"]);
    await enforcingStack.pass();
    expect((await findDifferences(enforcingStack.stack.reconciler)).differences).toEqual([]);
  });

  test.runIf(IS_SOAK)(
    "drift that cannot be adopted opens a pull request with the reason, and changes no file",
    async () => {
      const giteaStack = await open();
      await edit(giteaStack, "fixed", { value: "grey" });
      const { title, body } = await untilPullRequest(giteaStack, "Not included");
      expect(title).toMatch(/^Report the change of value in ConfigMap\/fixed /);
      // `no-value`: no Helm value sets the field, so the edit cannot be written to Git.
      expect(body).toContain(
        `${capitalize(explainUnadopted("no-value"))} (see \`chart/templates/fixed.yaml\`)`,
      );
      expect(await editedFiles(giteaStack)).toEqual([]);
    },
  );

  test("no decrypted or substituted value reaches the pull request or its commit", async () => {
    const [password, domain] = ["correct-horse-battery", "inner.example"];
    const folder = await folderWith({ "plain.yaml": `password: ${password}\n` });
    await runTool("age-keygen", "-o key", folder);
    const recipient = (await runTool("age-keygen", "-y key", folder)).trim();
    const configLines = [
      "helm: { releaseName: shop, valuesFiles: [prod.yaml, secret.yaml] }",
      `decryption: { ageKeyFile: ${join(folder, "key")} }`,
      `substitute: { vars: { DOMAIN: ${domain} } }`,
    ];
    const giteaStack = await open(configLines, {
      "chart/prod.yaml": "",
      "chart/secret.yaml": await runTool("sops", `--encrypt --age ${recipient} plain.yaml`, folder),
      "chart/templates/login.yaml": configMap("login", "{{ .Values.password }}"),
      "base/colours.yaml": configMap("colours", "www.${DOMAIN}"),
    });
    await edit(giteaStack, "login", { value: "rotated-by-hand" });
    await edit(giteaStack, "built-colours", {
      value: `api.${domain}`,
      pasted: btoa(password),
    });
    // A separate edit of the same object, which holds no secret value.
    await giteaStack.pass();
    await edit(giteaStack, "built-colours", { sky: "grey" });
    await edit(giteaStack, "plain", { value: password, pasted: domain });
    await edit(giteaStack, "shop-app", { value: "welcome" });

    const { body } = await untilPullRequest(giteaStack, "keeps 2 edits");

    expect(body).toContain("Not included: 3 edits");
    expect(await editedFiles(giteaStack)).toEqual([
      "chart/prod.yaml +1 -0",
      "prod/kustomization.yaml +11 -0",
    ]);
    const branch = `lockstep/test/${giteaStack.stack.name}-adopt`;
    const texts = await Promise.all(
      (await giteaStack.diffOf(1)).map(async (each) =>
        giteaStack.read(each.replace(/ .*/, ""), branch),
      ),
    );
    const published = [body, ...texts].join("\n");
    expect(published).toContain("(hidden)");
    for (const value of [password, btoa(password), domain, "rotated-by-hand"]) {
      expect(published).not.toContain(value);
    }
  });
});

async function edit({ stack }: GiteaStack, name: string, data: JsonObject): Promise<void> {
  await kubectl([
    "patch",
    "configmap",
    name,
    `--patch=${JSON.stringify({ data })}`,
    "-n",
    stack.namespace,
  ]);
  await untilWatchDelivers(stack, addressIn(stack.namespace, configMapManifest(name, {})));
}

/** Waits until the pull request's description has the text, and returns it. */
async function untilPullRequest(
  giteaStack: GiteaStack,
  text: string,
): Promise<{ readonly title: string; readonly body: string }> {
  return eventually(`a pull request with "${text}"`, async () => {
    await giteaStack.pass();
    return (await giteaStack.listPullRequests()).find(({ body }) => body.includes(text));
  });
}

async function editedFiles(giteaStack: GiteaStack): Promise<readonly string[]> {
  return (await giteaStack.diffOf(1)).toSorted();
}
