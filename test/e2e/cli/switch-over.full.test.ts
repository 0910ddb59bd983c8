import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { openSwitchOver } from "../../support/cli/switch-over.ts";
import { objectAddressOf } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import {
  configMapManifest,
  deployment,
  withMetadata,
} from "../../support/manifests/kube-manifests.ts";
import { startRegistry } from "../../support/network/registry.ts";
import { LOGIN } from "../../support/network/secrets.ts";
import { ANY_OBJECT_SCHEMA, installCrd } from "../../support/rollout/operator-kinds.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { chart, configMap } from "../../support/stack/render-stack.ts";

const KUSTOMIZATION = "Kustomization.kustomize.toolkit.fluxcd.io";
const HELM_RELEASE = "HelmRelease.helm.toolkit.fluxcd.io";

/** A pod spec that the API server stores in another form, which must not count as a change. */
const POD = {
  hostNetwork: false,
  containers: [{ name: "web", image: "web:1.0.0", resources: { requests: { cpu: 0.1 } } }],
};

function documents(...objects: readonly JsonObject[]): string {
  return objects.map((each) => JSON.stringify(each)).join("\n---\n");
}

/** Creates a Flux or Argo CD object, at the API version that `installCrd` serves. */
async function createLive(object: JsonObject): Promise<void> {
  const apiVersion = textAt(object, "apiVersion")?.replace(/\/.*/, "/v1alpha1") ?? "";
  await admin().create({ ...object, apiVersion });
}

async function metadataOf(object: JsonObject): Promise<JsonObject | undefined> {
  return objectAt(await admin().get(objectAddressOf(object)), "metadata");
}

/** Expects that a stack wrote nothing and has no errors, while Flux or Argo CD still runs. */
function expectOnlyObserved(status: StackStatus): void {
  expect(status).toMatchObject({ inSync: true, otherAgent: { state: "running" } });
  expect([status.writes, status.drift, status.refusals]).toEqual([0, [], []]);
}

/** Expects that a stack is in sync without errors, and sees no Flux or Argo CD running. */
function expectEnforced({ drift, inSync, objects, otherAgent, refusals }: StackStatus): void {
  expect([inSync, otherAgent, drift, refusals]).toEqual([true, undefined, [], []]);
  expect(objects.flatMap(({ conditions }) => conditions)).toEqual([]);
}

const MODES = ["observe", "enforce"] as const;

describeReal("switching over to Lockstep", () => {
  test.each(MODES)(
    "from Flux, installed in mode %s, restarts no pod, deletes nothing, and keeps the metadata that Flux needs to resume",
    async (mode) => {
      const [registry] = await Promise.all([
        startRegistry(),
        ...[KUSTOMIZATION, HELM_RELEASE].map(async (kind) => installCrd(kind, ANY_OBJECT_SCHEMA)),
      ]);
      const switchOver = await openSwitchOver("flux", mode, [registry.host]);
      const { namespace, workspace } = switchOver;
      function fluxObject(
        apiVersion: string,
        kind: string,
        name: string,
        spec: JsonObject,
      ): JsonObject {
        const [group, version] = apiVersion.split("/");
        const metadata = { name, namespace };
        return { apiVersion: `${group}.toolkit.fluxcd.io/${version}`, kind, metadata, spec };
      }
      function kustomization(name: string, spec: JsonObject = {}): JsonObject {
        const sourceRef = { kind: "GitRepository", name: "own" };
        const fullSpec = { path: `./${name}`, prune: true, sourceRef, ...spec };
        return fluxObject("kustomize/v1", "Kustomization", name, fullSpec);
      }
      function release(name: string, greeting: string): JsonObject {
        const sourceRef = { kind: "HelmRepository", name: "charts" };
        const spec = { chart: { spec: { chart: "db", version: "1.0.0", sourceRef } } };
        return fluxObject("helm/v2", "HelmRelease", name, { ...spec, values: { greeting } });
      }
      const login = { name: "login" };
      const root = kustomization("cluster");
      const apps = kustomization("apps", { postBuild: { substitute: { GREETING: "hi" } } });
      const web = deployment("web", { metadata: { namespace }, pod: POD });
      await workspace.commit({
        "cluster/all.yaml": documents(
          fluxObject("source/v1", "GitRepository", "own", {
            url: switchOver.url,
            ref: { branch: "main" },
          }),
          fluxObject("source/v1", "HelmRepository", "charts", {
            type: "oci",
            url: `oci://${registry.host}/team`,
            secretRef: login,
            certSecretRef: login,
          }),
          root,
          apps,
        ),
        "apps/web.yaml": documents(web),
        "apps/releases.yaml": documents(release("main", `\${GREETING}`)),
      });

      // Creates the objects that kustomize-controller and helm-controller would have left behind.
      const stringData = { ...LOGIN, "ca.crt": await readFile(registry.caFile, "utf8") };
      const secret = { apiVersion: "v1", kind: "Secret" };
      await admin().create({ ...secret, metadata: { ...login, namespace }, stringData });
      const labels = { owner: "helm", name: "main", status: "deployed", version: "3" };
      const releaseSecret = { name: "sh.helm.release.v1.main.v3", namespace, labels };
      await admin().create({ ...secret, metadata: releaseSecret });
      function fluxOriginLabels(group: string, name: string): JsonObject {
        const prefix = `${group}.toolkit.fluxcd.io`;
        return { [`${prefix}/name`]: name, [`${prefix}/namespace`]: namespace };
      }
      function helmMetadata(name: string, origin: JsonObject = {}) {
        return {
          labels: { "app.kubernetes.io/managed-by": "Helm", ...origin },
          annotations: {
            "meta.helm.sh/release-name": name,
            "meta.helm.sh/release-namespace": namespace,
          },
        };
      }
      const webTracking = { labels: fluxOriginLabels("kustomize", "apps") };
      const mapTracking = helmMetadata("main", fluxOriginLabels("helm", "main"));
      const map = configMapManifest("main-db", { value: "hi" }, { namespace, ...mapTracking });
      await admin().apply(withMetadata(web, webTracking), { fieldManager: "kustomize-controller" });
      await admin().apply(map, { fieldManager: "helm-controller" });
      for (const each of [root, apps, release("main", "hi")]) await createLive(each);
      await switchOver.addControllers("kustomize-controller", "helm-controller");

      await switchOver.start();
      // `untilAll` waits until there are that many stacks, and each passes the check.
      await switchOver.untilAll(3, expectOnlyObserved);
      const before = await switchOver.readUids("Pod", "Secret", "ConfigMap");

      await switchOver.handOver();
      await switchOver.untilAll(3, expectEnforced);
      await workspace.commit({
        "apps/releases.yaml": documents(release("main", "new"), release("added", "new")),
      });
      await switchOver.untilAll(4, expectEnforced);
      expect(await admin().get(objectAddressOf(map))).toMatchObject({
        metadata: mapTracking,
        data: { value: "new" },
      });
      expect(await metadataOf(web)).toMatchObject(webTracking);
      expect(await metadataOf(web)).toHaveProperty(["labels", "lockstep.dev/stack"]);
      const added = configMapManifest("added-db", {}, { namespace });
      expect(await metadataOf(added)).toMatchObject(helmMetadata("added"));
      expect(await switchOver.readUids("Pod", "Secret", "ConfigMap")).toMatchObject(before);

      // Removing a HelmRelease deletes its objects, and then Helm's records of it.
      await workspace.commit({ "apps/releases.yaml": documents(release("added", "new")) });
      await switchOver.untilAll(3, expectEnforced);
      expect(await admin().find(objectAddressOf(map))).toBeUndefined();
      const records = Object.keys(await switchOver.readUids("Secret")).filter((name) =>
        name.startsWith("sh.helm."),
      );
      expect(records).toEqual(["sh.helm.release.v1.added.v1"]);

      // After `lockstep switch`, Flux's objects stay paused even if its controllers start.
      if (mode === "observe") return;
      await switchOver.scale(1);
      await switchOver.untilAll(3, ({ otherAgent }) => expect(otherAgent?.state).toBe("running"));
    },
    120_000,
  );

  test.each(MODES)(
    "from Argo CD, installed in mode %s, reverts an edit only once Argo CD's controller has stopped, and keeps Argo CD's tracking metadata",
    async (mode) => {
      await installCrd("Application.argoproj.io", { type: "object" });
      const switchOver = await openSwitchOver("argocd", mode);
      const { namespace, workspace } = switchOver;
      function application(path: string, source: JsonObject = {}): JsonObject {
        return {
          apiVersion: "argoproj.io/v1alpha1",
          kind: "Application",
          metadata: { name: path, namespace },
          spec: {
            project: "default",
            source: { repoURL: switchOver.url, targetRevision: "HEAD", path, ...source },
            destination: { server: "https://kubernetes.default.svc", namespace },
            syncPolicy: { automated: { prune: true, selfHeal: true } },
          },
        };
      }
      const web = deployment("web", { metadata: { namespace }, pod: POD });
      const applications = [
        application("web"),
        application("words", { helm: { valuesObject: { greeting: "hi" } } }),
      ];
      await workspace.commit({
        "cluster/all.yaml": documents(...applications),
        "web/web.yaml": documents(web),
        ...chart("words", "db"),
      });

      // The metadata that Argo CD's client-side apply leaves on an object, with both the tracking
      // label and the tracking annotation.
      function argoTrackingMetadata(name: string, object: JsonObject) {
        const { kind, name: objectName } = objectAddressOf(object);
        const group = kind === "Deployment" ? "apps" : "";
        return {
          labels: { "app.kubernetes.io/instance": name },
          annotations: {
            "argocd.argoproj.io/tracking-id": `${name}:${group}/${kind}:${namespace}/${objectName}`,
            "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(object),
          },
        };
      }
      const map = configMapManifest("words-db", { value: "hi" }, { namespace });
      const [webTracking, mapTracking] = [
        argoTrackingMetadata("web", web),
        argoTrackingMetadata("words", map),
      ];
      await admin().create(withMetadata(web, webTracking), { fieldManager: "argocd-controller" });
      await admin().create(withMetadata(map, mapTracking), { fieldManager: "argocd-controller" });
      for (const each of [application("cluster"), ...applications]) await createLive(each);
      await switchOver.addControllers("argocd-application-controller");

      await switchOver.start();
      await switchOver.untilAll(3, expectOnlyObserved);
      const before = await switchOver.readUids("Pod", "ConfigMap");
      async function untilValueIs(value: string): Promise<void> {
        await eventually(`the value is ${value}`, async () => {
          return textAt(await admin().get(objectAddressOf(map)), "data", "value") === value;
        });
      }
      const edit = { merge: { data: { value: "edited" } } };
      await admin().patch(objectAddressOf(map), edit, { fieldManager: "kubectl-edit" });
      await switchOver.untilAll(3, ({ drift, name }) => {
        const expected = { path: "/data/value", manager: "kubectl-edit", action: "observed" };
        expect(drift).toMatchObject(name === "words" ? [expected] : []);
      });

      await switchOver.handOver();
      await untilValueIs("hi");
      await workspace.commit({ "words/templates/map.yaml": configMap("words-db", "new") });
      await untilValueIs("new");
      await switchOver.untilAll(3, (status) => expectEnforced({ ...status, drift: [] }));
      expect(await metadataOf(map)).toMatchObject(mapTracking);
      expect(await metadataOf(web)).toMatchObject(webTracking);
      expect(await metadataOf(web)).toHaveProperty(["labels", "lockstep.dev/stack"]);
      expect(await switchOver.readUids("Pod", "ConfigMap")).toEqual(before);
    },
    120_000,
  );
});
