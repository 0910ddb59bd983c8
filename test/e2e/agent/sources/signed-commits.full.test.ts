import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { valueAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { type Files, makeRepository } from "../../../support/git/git-repository.ts";
import { signTip } from "../../../support/git/signed-tip.ts";
import { generateSshKey } from "../../../support/git/ssh-server.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

async function openVerifyingStack(): Promise<{
  stack: TestStack;
  sign: (files: Files) => Promise<string>;
}> {
  const folder = await mkdtemp(join(tmpdir(), "verify-"));
  onTestFinished(async () => rm(folder, { recursive: true }));
  const key = join(folder, "key");
  await generateSshKey(key);
  const repository = await makeRepository(join(folder, "shop.git"));
  const source = { url: repository, verify: { keysFile: `${key}.pub` } };
  const stack = await openTestStack({ repository, source });
  async function sign(files: Files): Promise<string> {
    await stack.commit(files);
    return await signTip(repository, key);
  }
  return { stack, sign };
}

function elasticManifestFiles(version: string, count: number): Files {
  return manifestFiles(
    elasticObject("Elasticsearch", { name: "logs" }, { version }),
    elasticObject("Kibana", { name: "ui" }, { version, count, elasticsearchRef: { name: "logs" } }),
  );
}

describeReal("a stack that requires signed commits", () => {
  test("keeps enforcing the last signed commit, even after a restart, until another signed commit arrives", async () => {
    const { stack, sign } = await openVerifyingStack();
    const colours = configMapManifest("colours", { sky: "blue" });
    const kept = configMapManifest("kept", {});
    const target = addressIn(stack.namespace, colours);
    const revision = await sign(manifestFiles(colours, kept));
    await stack.sync();
    await stack.commit({
      ...manifestFiles(configMapManifest("colours", { sky: "red" })),
      "configmap-kept.yaml": null,
    });
    // `refusals` is the status field that lists failed requests.
    const rejectedStatus = { revision, inSync: false, refusals: [{ code: "unverified-commit" }] };
    expect(await stack.pass()).toMatchObject(rejectedStatus);

    await admin().delete(target);
    const restarted = await openTestStack({ reuseFrom: stack });
    expect(await restarted.pass()).toMatchObject(rejectedStatus);
    expect(await admin().get(target)).toMatchObject({ data: { sky: "blue" } });
    expect(await admin().get(addressIn(stack.namespace, kept))).toMatchObject({
      kind: "ConfigMap",
    });

    await sign(manifestFiles(kept));
    expect(await restarted.sync()).toMatchObject({ inSync: true });
    expect(await admin().get(target)).toMatchObject({ data: { sky: "red" } });
  });

  test("does not revert a held object to an unsigned commit named in its revision annotation", async () => {
    const { stack, sign } = await openVerifyingStack();
    const { namespace, repository } = stack;
    const ui = elasticTarget("Kibana", namespace, "ui");
    const stackWithoutVerification = await openTestStack({
      reuseFrom: { ...stack, source: { url: repository } },
    });
    const unsignedCommit = await stack.commit(elasticManifestFiles("8.19.2", 7));
    await rollOutAll(stackWithoutVerification, [
      elasticTarget("Elasticsearch", namespace, "logs"),
      ui,
    ]);
    await runKubectl([
      "patch",
      "kibana",
      "ui",
      `--namespace=${namespace}`,
      "--type=merge",
      '--patch={"spec":{"count":2}}',
    ]);

    await sign(elasticManifestFiles("9.1.0", 1));
    const id = elasticId("Kibana", namespace, "ui");
    // `DelayingChanges` is the phase of a held object.
    await passUntil(stack, "Kibana is held", () => stack.object(id)?.phase === "DelayingChanges");
    await runPasses(stack, 3);
    // Drift of a held object is normally reverted to the commit that it was applied at. That commit
    // is unsigned, so the edit stays.
    expect(valueAt(await admin().get(ui), "spec", "count")).toBe(2);
    expect(stack.logLines.join("\n")).toContain(`commit ${unsignedCommit} is not signed`);
  });
});
