import { expect, onTestFinished, test } from "vitest";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal, realCluster } from "../../../support/cluster/real-cluster.ts";
import {
  formatDriftStatus,
  passUntilInSync,
  web,
  withCaBundle,
} from "../../../support/drift/unmanaged-path-fixture.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { mutatingWebhook } from "../../../support/manifests/webhook-manifests.ts";
import { entriesOf, ownersOf } from "../../../support/ownership/managed-fields.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

function annotationPatch(key: string): JsonObject {
  return { metadata: { annotations: { [key]: "1" } } };
}

describeReal("Ignored paths", () => {
  test("an ignored path is sent only at creation, and its difference is listed with its manager", async () => {
    const path = "/spec/template/spec/containers/[name=web]/image";
    const stack = await openTestStack({
      config: [`ignore: [{ kinds: [Deployment.apps], names: [web], path: "${path}" }]`],
    });
    await stack.commit(manifestFiles(web({ image: "web:1.0.0" })));
    const target = addressIn(stack.namespace, web());
    await passUntilInSync(stack);
    const imagePath = 'spec.template.spec.containers[{"name":"web"}].image';
    await passUntilInSync(stack);
    expect(ownersOf(await admin().get(target), imagePath)).toEqual([]);

    const namespaceFlag = `--namespace=${stack.namespace}`;
    await runKubectl(["set", "image", "deployment/web", "web=web:1.5.0", namespaceFlag]);
    await untilWatchDelivers(stack, target);
    await stack.commit(manifestFiles(web({ image: "web:1.0.0", tier: "b" })));
    const changed = await passUntilInSync(stack);
    expect(changed.drift.map(formatDriftStatus)).toEqual([
      `changed ${path} = "web:1.5.0" by kubectl-set: ignored`,
    ]);
    expect(changed.drift[0]?.desired).toBe("web:1.0.0");

    await untilWatchDelivers(stack, target);
    await passUntilInSync(stack);
    const mark = await auditMark();
    await stack.commit(manifestFiles(web({ image: "web:9.0.0", tier: "b" })));
    const status = await passUntilInSync(stack);
    expect(await writesSince(stack, mark)).toEqual([]);
    expect(status.drift.map(({ desired, action }) => [desired, action])).toEqual([
      ["web:9.0.0", "ignored"],
    ]);
    const live = await admin().get(target);
    expect(valueAt(live, "spec", "template", "spec", "containers", 0, "image")).toBe("web:1.5.0");
    expect(ownersOf(live, imagePath)).toEqual(["kubectl-set Update"]);
  });

  test("with driftOnly, commits change and remove the values that a wildcard covers", async () => {
    const stack = await openTestStack({
      config: ['ignore: [{ path: "/spec/template/spec/containers/*/resources", driftOnly: true }]'],
    });
    for (const resources of [
      { limits: { memory: "128Mi" } },
      { limits: { memory: "512Mi", cpu: "1" } },
      { limits: { memory: "512Mi" } },
      undefined,
    ]) {
      const containers = [{ name: "web", image: "web:1.0.0", ...(resources && { resources }) }];
      await stack.commit(manifestFiles(deployment("web", { pod: { containers } })));
      await passUntilInSync(stack);
      const live = await admin().get(addressIn(stack.namespace, web()));
      expect(live).toHaveProperty("spec.template.spec.containers.0.resources", resources ?? {});
      // The next pass gives up ownership of the values.
      await passUntilInSync(stack);
    }
  });

  test("a rule with a manager ignores only that manager's fields", async () => {
    const stack = await openTestStack({
      config: ['ignore: [{ path: "/metadata/annotations/*", manager: "tuner*" }]'],
    });
    await stack.commit(manifestFiles(web()));
    const target = addressIn(stack.namespace, web());
    await passUntilInSync(stack);
    await admin().patch(target, { merge: annotationPatch("tuned") }, { fieldManager: "tuner-1" });
    await admin().patch(target, { merge: annotationPatch("noted") }, { fieldManager: "somebody" });
    await untilWatchDelivers(stack, target);
    const status = await stack.sync();
    expect(status.drift.map(formatDriftStatus).toSorted()).toEqual([
      'added /metadata/annotations/noted = "1" by somebody: reverted',
      'added /metadata/annotations/tuned = "1" by tuner-1: ignored',
    ]);
    const live = await admin().get(target);
    expect(valueAt(live, "metadata", "annotations", "tuned")).toBe("1");
    expect(valueAt(live, "metadata", "annotations", "noted")).toBeUndefined();
    expect(entriesOf(live)).toContain("tuner-1 Update");
  });

  test("a rule inside an atomic list has no effect and produces a warning", async () => {
    const stack = await openTestStack({
      config: ['ignore: [{ path: "/spec/template/spec/containers/[name=web]/args/0" }]'],
    });
    const manifest = deployment("web", {
      pod: { containers: [{ name: "web", image: "web:1.0.0", args: ["a", "b"] }] },
    });
    await stack.commit(manifestFiles(manifest));
    const target = addressIn(stack.namespace, manifest);
    await passUntilInSync(stack);
    const argsPath = "/spec/template/spec/containers/0/args";
    const json = [{ op: "replace", path: argsPath, value: ["x", "b"] }];
    await admin().patch(target, { json }, { fieldManager: "somebody" });
    await untilWatchDelivers(stack, target);
    const status = await stack.sync();
    const argsSegments = ["spec", "template", "spec", "containers", 0, "args"] as const;
    expect(valueAt(await admin().get(target), ...argsSegments)).toEqual(["a", "b"]);
    expect(status.lints.map(({ what }) => what)).toEqual([
      "ignoring spec.template.spec.containers[name=web].args[0] has no effect on " +
        `${idIn(stack.namespace, manifest)}: spec.template.spec.containers[name=web].args is an atomic field; ignore the whole field`,
    ]);
  });

  test("a CA bundle that cert-manager injects over a placeholder survives later commits", async () => {
    const stack = await openTestStack();
    const injectAnnotation = { annotations: { "cert-manager.io/inject-ca-from": "shop/web" } };
    const webhook = mutatingWebhook(`web-${stack.name}`);
    const annotatedWebhook = withMetadata(
      withCaBundle(webhook, "UExBQ0VIT0xERVI="),
      injectAnnotation,
    );
    const target = objectAddressOf(annotatedWebhook);
    onTestFinished(async () => admin().delete(target));
    await admin().create(
      { ...annotatedWebhook, metadata: { name: target.name } },
      { fieldManager: "helm" },
    );
    await stack.commit(manifestFiles(annotatedWebhook));
    await passUntilInSync(stack);
    const bundle = Buffer.from(realCluster().ca).toString("base64");
    const injected = { ...withCaBundle(webhook, bundle), metadata: { name: target.name } };
    await admin().apply(injected, { fieldManager: "cert-manager-cainjector", force: true });
    await untilWatchDelivers(stack, target);
    await passUntilInSync(stack);
    await stack.commit(manifestFiles(withMetadata(annotatedWebhook, { labels: { tier: "b" } })));
    const status = await passUntilInSync(stack);
    const live = await admin().get(target);
    expect(valueAt(live, "webhooks", 0, "clientConfig", "caBundle")).toBe(bundle);
    expect(valueAt(live, "metadata", "labels", "tier")).toBe("b");
    expect(status.drift.filter(({ path }) => path.includes("caBundle"))).toEqual([]);
  });
});
