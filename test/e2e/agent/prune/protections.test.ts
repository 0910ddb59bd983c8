import { expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf, labelOf } from "../../../../src/core/model/object/live-object.ts";
import { serveKind } from "../../../support/cluster/custom-kinds.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { OperatedObject } from "../../../support/drift/operated-object.ts";
import { annotate } from "../../../support/kubectl/metadata-commands.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const FLUX_PREFIX = "kustomize.toolkit.fluxcd.io";
const ARGO_SYNC_OPTIONS = "argocd.argoproj.io/sync-options";
const HELM_RESOURCE_POLICY = "helm.sh/resource-policy";
const UNCHANGED = configMapManifest("stays", { a: "b" });

function secret(name: string, annotations: JsonObject = {}): JsonObject {
  const metadata = { name, annotations };
  return { apiVersion: "v1", kind: "Secret", metadata, stringData: { key: "placeholder" } };
}

async function removeFromGit(stack: TestStack, ...objects: readonly JsonObject[]): Promise<string> {
  const files = Object.keys(manifestFiles(...objects));
  return stack.commit(Object.fromEntries(files.map((file) => [file, null])));
}

async function existenceOf(stack: TestStack, objects: readonly JsonObject[]): Promise<boolean[]> {
  const found = objects.map(async (each) => admin().find(addressIn(stack.namespace, each)));
  return (await Promise.all(found)).map((each) => each !== undefined);
}

describeReal("Protections of other tools", () => {
  test("a keep annotation in Git protects an object although its apply was rejected, even after a restart", async () => {
    const before = { ...configMapManifest("frozen", { a: "b" }), immutable: true };
    const after = withMetadata(
      { ...before, data: { a: "c" } },
      { annotations: { [HELM_RESOURCE_POLICY]: "keep" } },
    );
    let stack = await openTestStack();
    for (const object of [before, after]) {
      await stack.commit(manifestFiles(UNCHANGED, object));
      await stack.sync();
    }
    await removeFromGit(stack, after);
    for (let restarts = 0; restarts < 2; restarts += 1) {
      stack = await openTestStack({ reuseFrom: stack });
      expect((await stack.sync()).orphans).toMatchObject([{ action: "keep" }]);
    }
    expect(await existenceOf(stack, [before])).toEqual([true]);
  });

  test("objects that Flux metadata protects are kept, and Argo CD's Prune=confirm waits for a confirmation without holding other prunes", async () => {
    const protectedObjects = [
      { labels: { [`${FLUX_PREFIX}/prune`]: "disabled" } },
      { annotations: { [`${FLUX_PREFIX}/prune`]: "Disabled" } },
      { annotations: { [`${FLUX_PREFIX}/reconcile`]: "disabled" } },
      { annotations: { [`${FLUX_PREFIX}/ssa`]: "Ignore" } },
    ].map((metadata, index) => configMapManifest(`kept-${index}`, { a: "b" }, metadata));
    const needsConfirmation = configMapManifest(
      "asking",
      { a: "b" },
      { annotations: { [ARGO_SYNC_OPTIONS]: "Prune=confirm" } },
    );
    const plain = configMapManifest("plain", { a: "b" });
    const all = [...protectedObjects, needsConfirmation, plain];
    const stack = await openTestStack();
    await stack.commit(manifestFiles(UNCHANGED, ...all));
    await stack.sync();

    const commit = await removeFromGit(stack, ...all);
    await stack.sync();
    // In the order of `all`: the four protected objects, `needsConfirmation`, and `plain`.
    expect(await existenceOf(stack, all)).toEqual([true, true, true, true, true, false]);

    await confirmPrune(stack.reconciler, commit);
    await stack.sync();
    expect(await existenceOf(stack, all)).toEqual([true, true, true, true, false, false]);
  });

  test("a keep annotation set by hand survives reverts and commits, and prevents the prune", async () => {
    const keySecret = secret("master-key");
    const optionsSecret = secret("options", { [ARGO_SYNC_OPTIONS]: "ServerSideApply=true" });
    const stack = await openTestStack();
    await stack.commit(manifestFiles(UNCHANGED, keySecret, optionsSecret));
    await stack.sync();
    const [keyTarget, optionsTarget] = [
      addressIn(stack.namespace, keySecret),
      addressIn(stack.namespace, optionsSecret),
    ];
    await annotate(keyTarget, `${HELM_RESOURCE_POLICY}=keep`, "note=drift");
    await annotate(optionsTarget, `${ARGO_SYNC_OPTIONS}=ServerSideApply=true,Prune=false`);
    await untilWatchDelivers(stack, keyTarget);
    await untilWatchDelivers(stack, optionsTarget);
    await stack.sync();
    const labels = { tier: "b" };
    await stack.commit(
      manifestFiles(withMetadata(keySecret, { labels }), withMetadata(optionsSecret, { labels })),
    );
    expect((await stack.sync()).inSync).toBe(true);
    const live = await admin().get(keyTarget);
    expect([
      annotationOf(live, HELM_RESOURCE_POLICY),
      annotationOf(live, "note"),
      labelOf(live, "tier"),
    ]).toEqual(["keep", undefined, "b"]);

    await removeFromGit(stack, keySecret, optionsSecret);
    await stack.sync();
    expect(await existenceOf(stack, [keySecret, optionsSecret])).toEqual([true, true]);
  });

  test("a take-over removes the other tool's tracking metadata, but not its prune protections", async () => {
    const stack = await openTestStack();
    const annotations = {
      "configmanagement.gke.io/managed": "enabled",
      [HELM_RESOURCE_POLICY]: "keep",
    };
    const labels = { [`${FLUX_PREFIX}/prune`]: "disabled" };
    const metadata = { namespace: stack.namespace, annotations, labels };
    await admin().apply(configMapManifest("stays", { a: "old" }, metadata), {
      fieldManager: "kustomize-controller",
    });
    await stack.commit(manifestFiles(UNCHANGED));
    expect((await stack.sync()).inSync).toBe(true);
    const live = await admin().get(addressIn(stack.namespace, UNCHANGED));
    expect(live).toMatchObject({
      data: { a: "b" },
      metadata: { labels, annotations: { [HELM_RESOURCE_POLICY]: "keep" } },
    });
    expect(annotationOf(live, "configmanagement.gke.io/managed")).toBeUndefined();
  });

  test("a create-only Secret keeps what a controller writes, until Git removes the annotation", async () => {
    const secrets = [
      secret("a", { [`${FLUX_PREFIX}/ssa`]: "IfNotPresent" }),
      secret("b", { "client.lifecycle.config.k8s.io/mutation": "ignore" }),
    ];
    // `allowSkip: false` disregards such annotations on live objects, but not those in Git.
    const stack = await openTestStack({ config: ["allowSkip: false"] });
    await stack.commit(manifestFiles(...secrets));
    await stack.sync();
    const targets = secrets.map((each) => addressIn(stack.namespace, each));
    async function readKeys(): Promise<string[]> {
      const live = await Promise.all(targets.map(async (each) => admin().get(each)));
      return live.map((each) => atob(textAt(each, "data", "key") ?? ""));
    }
    for (const target of targets) {
      await admin().patch(
        target,
        { merge: { stringData: { key: "real" } } },
        { fieldManager: "issuer" },
      );
      await untilWatchDelivers(stack, target);
    }
    expect((await stack.sync()).inSync).toBe(true);
    expect(await readKeys()).toEqual(["real", "real"]);

    await stack.commit(manifestFiles(secret("a")));
    await stack.sync();
    expect(await readKeys()).toEqual(["placeholder", "real"]);
  });
});

describeReal("Progressive delivery", () => {
  test("a Rollout is applied after its Service and AnalysisTemplate, holds their prune, and keeps restartAt", async () => {
    const template = (await serveKind("AnalysisTemplate", "argoproj.io"))("smoke", { metrics: [] });
    const prePromotionAnalysis = { templates: [{ templateName: "smoke" }] };
    const rollout = (await serveKind("Rollout", "argoproj.io"))("till", {
      strategy: { blueGreen: { activeService: "till", prePromotionAnalysis } },
    });
    const dependencies = [service("till"), template];
    const stack = await openTestStack();
    const target = addressIn(stack.namespace, rollout);
    const commit = await stack.commit(manifestFiles(rollout, ...dependencies));
    await passUntil(
      stack,
      "all three are applied",
      ({ objects }) => objects.filter((each) => each.appliedRevision === commit).length === 3,
    );
    const tiers = [...dependencies, rollout].map(
      (each) => stack.object(idIn(stack.namespace, each))?.tier,
    );
    expect.soft(tiers).toEqual([0, 0, 1]);

    const controllerFields = {
      metadata: { annotations: { "rollout.argoproj.io/workload-generation": "1" } },
      spec: { restartAt: "2030-01-31T18:00:00Z" },
    };
    await admin().patch(
      target,
      { merge: { spec: controllerFields.spec } },
      { fieldManager: "kubectl-argo-rollouts" },
    );
    const { metadata } = controllerFields;
    await admin().patch(target, { merge: { metadata } }, { fieldManager: "rollouts-controller" });
    await untilWatchDelivers(stack, target);
    await removeFromGit(stack, ...dependencies);
    await runPasses(stack, 2);
    const { orphans } = await stack.pass();
    expect.soft(await admin().get(target)).toMatchObject(controllerFields);
    expect.soft(await existenceOf(stack, dependencies)).toEqual([true, true]);
    const reason = expect.stringContaining("till, which depends on it in Git");
    expect(orphans).toMatchObject([{ reason }, { reason }]);
  });

  test.each(sampleRows([80, 9898], (port) => port === 9898))(
    "Flagger's change of a Service's selector and ports lasts as long as the Canary (port %i)",
    async (port) => {
      const object = await OperatedObject.open(
        { asAdminBecause: "generated roles list Canaries only if Git has one" },
        service("web", { ports: [{ name: "http", port: 80, targetPort: 8080 }] }),
      );
      const canary = (await serveKind("Canary", "flagger.app"))(
        "web",
        { targetRef: { name: "web" } },
        { namespace: object.stack.namespace },
      );
      await admin().create(canary);
      const ports = [{ name: "http", protocol: "TCP", port, targetPort: 9898 }];
      await object.patch("flagger", { spec: { ports, selector: { app: "web-primary" } } });
      expect.soft((await object.reconcile()).inSync).toBe(true);
      expect(objectAt(await object.live(), "spec")).toMatchObject({ ports });
      await admin().delete(addressIn(object.stack.namespace, canary));
      await expect
        .poll(async () => {
          await object.reconcile();
          return objectAt(await object.live(), "spec");
        })
        .toMatchObject({ ports: [{ port: 80, targetPort: 8080 }], selector: { app: "web" } });
    },
  );
});
