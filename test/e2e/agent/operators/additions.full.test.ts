import { beforeAll, expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  serveKind as installCrdWithConditions,
  reportReady,
} from "../../../support/cluster/custom-kinds.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import { OperatedObject, serveKind } from "../../../support/drift/operated-object.ts";
import {
  configMapManifest,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const GROUP = "additions.example";
const READY = { status: { conditions: [{ type: "Ready", status: "True" }] } };
const SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "webhook-cert" } };
/** An unrelated change to a manifest, which makes the agent apply the object again. */
const RELABELLED = { labels: { tier: "b" } };

/** A custom resource. In these tests, its controller is the field manager `provider`. */
function bucket(spec: JsonObject = { public: false }): JsonObject {
  return { apiVersion: `${GROUP}/v1`, kind: "Bucket", metadata: { name: "photos" }, spec };
}

describeReal("What operators add", () => {
  beforeAll(async () => serveKind("Bucket", GROUP));

  test.concurrent("a controller's additions survive reverts, commits and restarts, but are removed under ownership.strict", async ({
    onTestFinished: registerCleanup,
  }) => {
    const object = await OperatedObject.open({ registerCleanup }, bucket());
    const annotations = { "crossplane.io/external-name": "bucket-17", "operator-version": "1" };
    const controllerAdditions = {
      metadata: { annotations, labels: { "secret.example/17": "true" } },
      spec: { region: "north" },
    };
    await object.patch("provider", READY, "status");
    await object.patch("provider", controllerAdditions);
    expect(await object.reconcile()).toMatchObject({ inSync: true, drift: [] });
    expect(await object.explainOwners("/spec/region")).toBe(
      "allowed: added by the object's controller, which writes its status",
    );
    expect(
      await object.explainOwners("/metadata/annotations/crossplane.io~1external-name"),
    ).toContain("rule for Crossplane");

    await object.patch("kubectl-patch", { status: { note: "x" } }, "status");
    await object.patch("kubectl-patch", { spec: { byPerson: 1 } });
    await object.patch("script", { spec: { byScript: 1 } });
    await object.patch("provider", { spec: { public: true } });
    await object.reconcile();
    expect(objectAt(await object.live(), "spec")).toEqual({ public: false, region: "north" });

    await object.commit(bucket({ versioned: true }));
    await object.restart();
    expect(await object.live()).toMatchObject(controllerAdditions);

    await object.restart(["ownership: { strict: true }"]);
    expect(JSON.stringify(await object.live())).not.toMatch(/north|bucket-17/);
  });

  test.concurrent("a field removed from Git is removed although the controller has added to it", async ({
    onTestFinished: registerCleanup,
  }) => {
    const spec = { public: false, rules: [{ days: 1 }], backup: { at: "night" } };
    const object = await OperatedObject.open({ registerCleanup }, bucket(spec));
    const defaulted = {
      public: false,
      region: "north",
      rules: [{ days: 1, id: "r1" }],
      backup: { at: "night", keep: 7 },
    };
    await object.update("provider", defaulted, { finalizers: [`${GROUP}/empty`] });
    const { drift } = await object.reconcile();
    expect(drift).toMatchObject([{ path: "/spec/rules", action: "ignored" }]);
    await object.commit(withMetadata(bucket(spec), RELABELLED));
    expect(objectAt(await object.live(), "spec")).toEqual(defaulted);

    await object.commit(bucket());
    expect(objectAt(await object.live(), "spec")).toEqual({ public: false, region: "north" });
  });

  test.concurrent("a list that the controller took over survives a commit, even if it is the only field of the spec", async ({
    onTestFinished: registerCleanup,
  }) => {
    const manifest = bucket({ rules: [{ days: 1 }] });
    const object = await OperatedObject.open({ registerCleanup }, manifest);
    await object.update("provider", { rules: [{ days: 1, filter: {} }] });
    await object.reconcile();
    await object.commit(withMetadata(manifest, RELABELLED));
    expect((await object.restart()).drift).toEqual([]);
    expect(objectAt(await object.live(), "spec")).toEqual({ rules: [{ days: 1, filter: {} }] });
  });

  test.concurrent.for(
    sampleRows(
      [
        ["no data", SECRET],
        ["an empty map", { ...SECRET, data: {} }],
        [
          "empty TLS keys",
          { ...SECRET, type: "kubernetes.io/tls", data: { "tls.crt": "", "tls.key": "" } },
        ],
      ] as const,
      ([what]) => what === "empty TLS keys",
    ),
  )(
    "keys that a controller adds to a Secret with %s stay, and keys added with kubectl are reverted",
    async ([, manifest], { onTestFinished: registerCleanup }) => {
      const object = await OperatedObject.open({ registerCleanup }, manifest);
      const data = { "tls.crt": "Yw==", "tls.key": "aw==", "ca.crt": "YQ==" };
      await object.patch("webhook", { data });
      expect(await object.reconcile()).toMatchObject({ inSync: true, drift: [], lints: [] });
      await object.patch("kubectl-edit", { stringData: { mine: "x" } });
      await object.reconcile();
      await object.commit(withMetadata(manifest, RELABELLED));
      await object.restart();
      expect(objectAt(await object.live(), "data")).toEqual(data);
      expect(await object.explainOwners("/data/ca.crt")).toContain("Git gives it no data");
    },
  );

  test.concurrent.for(
    sampleRows(
      // Columns: title, the first manifest, and the empty placeholder keys that later commits keep.
      [
        ["a Secret", SECRET, {}],
        ["a ConfigMap", { ...SECRET, kind: "ConfigMap" }, {}],
        ["a Secret that keeps its placeholder", { ...SECRET, data: { key: "" } }, { key: "" }],
        ["a Secret that drops its placeholder", { ...SECRET, data: { key: "" } }, {}],
      ] as const,
      ([what]) => what === "a Secret that drops its placeholder",
    ),
  )(
    "a controller's keys survive when Git adds its first key to %s",
    async ([, manifest, placeholders], { onTestFinished: registerCleanup }) => {
      const object = await OperatedObject.open({ registerCleanup }, manifest);
      const controllerData = { key: "aw==", ca: "YQ==" };
      await object.patch("webhook", { data: controllerData });
      await object.reconcile();
      await object.commit({ ...manifest, data: { ...placeholders, git: "MQ==" } });
      expect(await object.restart()).toMatchObject({ inSync: true, drift: [] });
      expect(objectAt(await object.live(), "data")).toEqual({ ...controllerData, git: "MQ==" });
      expect(await object.explainOwners("/data/ca")).toContain("before Git gave it data");

      await object.commit({ ...manifest, data: { ...placeholders, git: "Mg==" } });
      await object.patch("webhook", { data: { git: "eA==", key: "bg==" } });
      await object.patch("script", { data: { unknown: "eA==" } });
      await object.patch("kubectl-edit", { data: { mine: "eA==" } });
      await object.reconcile();
      expect(objectAt(await object.live(), "data")).toEqual({
        ...controllerData,
        key: "bg==",
        git: "Mg==",
      });
    },
  );

  test.concurrent.for(sampleRows(["kubectl-edit", "script"], (manager) => manager === "script"))(
    "what %s adds inside an atomic list is reverted although the controller wrote the list last",
    async (manager, { onTestFinished: registerCleanup }) => {
      const object = await OperatedObject.open(
        { registerCleanup },
        bucket({ rules: [{ days: 1 }] }),
      );
      await object.patch("provider", READY, "status");
      await object.patch(manager, { spec: { rules: [{ days: 1, public: true }] } });
      await object.update("provider", { rules: [{ days: 1, public: true, filter: {} }] });
      await untilWatchDelivers(object.stack, object.target);
      expect((await object.stack.pass()).drift).toMatchObject([{ path: "/spec/rules", manager }]);
      await object.reconcile();
      expect(objectAt(await object.live(), "spec")).toEqual({ rules: [{ days: 1 }] });

      const defaulted = { rules: [{ days: 1, public: true }] };
      await object.update("provider", defaulted);
      await object.reconcile();
      expect(objectAt(await object.live(), "spec")).toEqual(defaulted);
    },
  );

  test.concurrent("the labels and annotations of APIcast's operator stay, and a person's label does not", async ({
    onTestFinished: registerCleanup,
  }) => {
    const apicast = await installCrdWithConditions("APIcast", "apps.3scale.net", {
      hasStatus: true,
    });
    const object = await OperatedObject.open({ registerCleanup }, apicast("edge", { replicas: 1 }));
    const labels = {
      ...objectAt(await reportReady(object.target), "metadata", "labels"),
      "secret.apicast.apps.3scale.net/7c1e": "true",
    };
    const annotations = { "apicast.apps.3scale.net/operator-version": "0.13.0" };
    await object.update("manager", { replicas: 1 }, { labels, annotations });
    expect(await object.reconcile()).toMatchObject({ inSync: true, drift: [] });
    await object.patch("kubectl-label", { metadata: RELABELLED });
    await object.reconcile();
    const live = await object.live();
    expect(objectAt(live, "metadata", "labels")).toEqual(labels);
    expect(live).toMatchObject({ metadata: { annotations } });
  });

  test.concurrent("Secret keys written before the first sync stay", async ({
    onTestFinished: registerCleanup,
  }) => {
    const namespace = await freshNamespace();
    const data = { "tls.key": "aw==" };
    await admin().create(
      { ...SECRET, metadata: { ...SECRET.metadata, namespace }, data },
      { fieldManager: "webhook" },
    );
    const object = await OperatedObject.open({ registerCleanup, namespace }, SECRET);
    expect(objectAt(await object.live(), "data")).toEqual(data);
  });

  test.concurrent("the hash that Argo Rollouts adds to a Service's atomic selector stays, but a changed app label is reverted", async ({
    onTestFinished: registerCleanup,
  }) => {
    const object = await OperatedObject.open({ registerCleanup }, service("web"));
    const rollout = await installCrdWithConditions("Rollout", "argoproj.io");
    const strategy = { blueGreen: { activeService: "web" } };
    await admin().create(rollout("web", { strategy }, { namespace: object.stack.namespace }));
    const selector = { app: "web", "rollouts-pod-template-hash": "abc" };
    await object.patch("rollouts-controller", { spec: { selector } });
    await object.reconcile();
    await object.commit(withMetadata(service("web"), RELABELLED));
    expect(objectAt(await object.live(), "spec", "selector")).toEqual(selector);
    await object.patch("rollouts-controller", { spec: { selector: { app: "other" } } });
    await object.reconcile();
    expect(textAt(await object.live(), "spec", "selector", "app")).toBe("web");
  });

  test.concurrent("a fight ends when the ownership.allow entries suggested in the status are configured", async ({
    onTestFinished: registerCleanup,
  }) => {
    const manifest = configMapManifest("sky", { colour: "blue" });
    const object = await OperatedObject.open(
      { registerCleanup, config: ["fights: { budget: 2 }"] },
      manifest,
    );
    const edit = { metadata: { labels: { "example.org/team": "red" } }, data: { colour: "red" } };
    for (let round = 0; round < 3; round += 1) {
      // The suggested entries must cope with the special characters in this manager name.
      await object.patch("painter: v2*", edit);
      await object.reconcile();
    }
    const entries = (await object.reconcile()).fights.flatMap(({ allow = [] }) => allow);
    expect(entries).toHaveLength(2);
    expect((await object.restart([`ownership: { allow: [${entries.join(", ")}] }`])).inSync).toBe(
      true,
    );
    expect(await object.live()).toMatchObject(edit);
  });

  test.concurrent.for(
    sampleRows(
      ["kustomize-controller", "argocd-controller"],
      (manager) => manager === "argocd-controller",
    ),
  )(
    "a takeover from %s removes its managedFields entry",
    async (fieldManager, { onTestFinished: registerCleanup }) => {
      const namespace = await freshNamespace();
      const manifest = configMapManifest("sky", { colour: "blue" }, { namespace });
      const installed = withMetadata(manifest, {
        labels: { by: fieldManager },
        annotations: { by: fieldManager },
      });
      await (fieldManager === "argocd-controller"
        ? admin().create(installed, { fieldManager })
        : admin().apply(installed, { fieldManager }));
      const object = await OperatedObject.open({ registerCleanup, namespace }, manifest);
      const entries = listAt(await object.live(), "metadata", "managedFields");
      expect(entries.map((each) => textAt(each, "manager"))).toEqual(["lockstep"]);
    },
  );
});
