import { expect, test } from "vitest";
import { parse } from "yaml";
import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { ADOPT_BRANCH, type GiteaAgent, openGiteaAgent } from "../../../support/cli/gitea-agent.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import {
  CHECKSUM_CHART,
  containerOf,
  GENERATOR_OVERLAY,
  ingress,
  withContainer,
  yamlFiles,
} from "../../../support/stack/edited-shop.ts";

/** With this many edits at once, the agent reads some objects before its watch has their edit. */
const NAMES = Array.from({ length: 8 }, (_, index) => `web-${index}`);
const WEB = deployment("web");
const SETTINGS = configMapManifest("settings", { colour: "red", size: "large" });
const CACHE_TTL = { name: "CACHE_TTL", value: "60" };
const MODE = { name: "MODE", value: "fast" };
const HTTP_PROBE = { httpGet: { path: "/", port: 80 } };

function eightDeployments(container: Parameters<typeof withContainer>[1]) {
  return yamlFiles(Object.fromEntries(NAMES.map((name) => [name, withContainer(name, container)])));
}

async function liveChecksum(shop: GiteaAgent): Promise<string | undefined> {
  const annotations = objectAt(await shop.live(WEB), "spec", "template", "metadata", "annotations");
  return textAt(annotations, "checksum/config");
}

/** The name of the ConfigMap that the Deployment reads. */
async function liveSettingsName(shop: GiteaAgent): Promise<string> {
  return textAt(containerOf(await shop.live(WEB)), "envFrom", 0, "configMapRef", "name") ?? "";
}

async function liveLevel(shop: GiteaAgent): Promise<string | undefined> {
  const settings = await shop.live(configMapManifest(await liveSettingsName(shop), {}));
  return textAt(settings, "data", "LEVEL");
}

describeReal("Merging a drift pull request does no harm", () => {
  const gitea = useGitea();

  test("a password typed over a Secret's reference is listed, and no part of it is proposed", async () => {
    const env = [{ name: "DB_CONN", valueFrom: { secretKeyRef: { name: "db", key: "password" } } }];
    const secret = {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "db" },
      stringData: { password: "from-the-secret" },
    };
    const files = { ...eightDeployments({ env }), ...yamlFiles({ secret }) };
    const shop = await openGiteaAgent(gitea(), { files });
    const before = await shop.filesOfMain();

    await shop.kubectl("set env deployments --all DB_CONN=typed-by-hand-4711");

    const { body } = await shop.untilPullRequest(1, ...NAMES);
    expect(await shop.proposedFiles()).toEqual([]);
    expect(body).toContain("Not included: 8 edits");
    expect(body).not.toContain("typed-by-hand");
    await shop.merge(1);
    expect(await shop.filesOfMain()).toEqual(before);
    for (const name of NAMES) {
      expect(containerOf(await shop.live(deployment(name)))?.["env"]).toEqual(env);
    }
  });

  test("a probe's new handler is proposed together with the removal of the old one", async () => {
    const files = eightDeployments({ readinessProbe: HTTP_PROBE });
    const shop = await openGiteaAgent(gitea(), { files });
    const readinessProbe = { httpGet: null, tcpSocket: { port: 80 } };
    const patch = {
      spec: { template: { spec: { containers: [{ name: "web", readinessProbe }] } } },
    };

    await shop.kubectl("patch deployments", ...NAMES, `--patch=${JSON.stringify(patch)}`);

    await shop.untilPullRequest(1, ...NAMES);
    for (const name of NAMES) {
      expect(parse(await shop.read(`${name}.yaml`, ADOPT_BRANCH))).toEqual(
        withContainer(name, { readinessProbe: { tcpSocket: { port: 80 } } }),
      );
    }
    await shop.merge(1);
    for (const name of NAMES) {
      const probe = objectAt(containerOf(await shop.live(deployment(name))), "readinessProbe");
      expect(probe).toHaveProperty("tcpSocket", { port: 80 });
      expect(probe).not.toHaveProperty("httpGet");
    }
  });

  test("a rollout undo in an overlay suggests a revert, and proposes no hashed name", async () => {
    const shop = await openGiteaAgent(gitea(), { files: GENERATOR_OVERLAY });
    const commit = await shop.commit({
      "kustomization.yaml": GENERATOR_OVERLAY["kustomization.yaml"].replace("info", "debug"),
    });

    await shop.kubectl("rollout undo deployment/web");

    const { body } = await shop.untilPullRequest(1, "Deployment");
    expect(await shop.proposedFiles()).toEqual([]);
    expect(body).toContain(`git revert ${commit.slice(0, 7)}`);
    await shop.merge(1);
    expect(await liveLevel(shop)).toBe("debug");
  });

  test("a rollout undo in a chart suggests a revert, and pins no checksum", async () => {
    const shop = await openGiteaAgent(gitea(), { files: CHECKSUM_CHART });
    const values = CHECKSUM_CHART["values.yaml"];
    const commit = await shop.commit({ "values.yaml": values.replace("info", "debug") });

    await shop.kubectl("rollout undo deployment/web");

    const { body } = await shop.untilPullRequest(1, "Deployment");
    expect(await shop.proposedFiles()).toEqual([]);
    expect(body).toContain(`git revert ${commit.slice(0, 7)}`);
    await shop.merge(1);
    const checksum = await liveChecksum(shop);
    await shop.commit({ "values.yaml": (await shop.read("values.yaml")).replace("debug", "warn") });
    expect(await liveChecksum(shop)).not.toBe(checksum);
  });

  test("a merged removal is not proposed again after a commit restores the field", async () => {
    const files = yamlFiles({ settings: SETTINGS, web: WEB });
    const shop = await openGiteaAgent(gitea(), { files });
    // The changed value shows that a person made the write.
    await shop.kubectl('patch configmap/settings --patch={"data":{"size":null,"colour":"green"}}');
    await shop.untilPullRequest(1, "size");
    await shop.merge(1);
    expect((await shop.live(SETTINGS))["data"]).toEqual({ colour: "green" });

    await shop.commit(yamlFiles({ settings: SETTINGS }));
    await shop.kubectl("set image deployment/web web=web:2.0.0");

    const { body } = await shop.untilPullRequest(2, "web:2.0.0");
    expect(await shop.proposedFiles()).toEqual(["web.yaml"]);
    expect(body).not.toContain("settings");
  });
});

describeReal("No manual edit is missing from the drift pull request", () => {
  const gitea = useGitea();

  test("removed fields are proposed, and deleted objects are only listed", async () => {
    const pod = { restartPolicy: "Never", containers: [{ name: "job", image: "job:1.0.0" }] };
    const deleted = {
      service: service("web"),
      ingress: ingress("/"),
      cronjob: {
        apiVersion: "batch/v1",
        kind: "CronJob",
        metadata: { name: "web" },
        spec: { schedule: "0 0 1 1 *", jobTemplate: { spec: { template: { spec: pod } } } },
      },
    };
    const files = yamlFiles({
      ...deleted,
      env: withContainer("env", { env: [CACHE_TTL, MODE] }),
      label: withContainer("label", {}, { labels: { team: "shop", tier: "front" } }),
      probe: withContainer("probe", { livenessProbe: HTTP_PROBE }),
      settings: SETTINGS,
    });
    const shop = await openGiteaAgent(gitea(), { files });
    const removal = [{ op: "remove", path: "/spec/template/spec/containers/0/livenessProbe" }];

    await shop.kubectl("set env deployment/env CACHE_TTL-");
    await shop.kubectl("label deployment/label tier-");
    await shop.kubectl(`patch deployment/probe --type=json --patch=${JSON.stringify(removal)}`);
    await shop.kubectl('patch configmap/settings --patch={"data":{"size":null}}');
    await shop.kubectl("delete service/web ingress/web cronjob/web");

    const { body } = await shop.untilPullRequest(1, "keeps 4 edits", "Not included: 3 edits");
    for (const kind of ["Service", "Ingress.networking.k8s.io", "CronJob.batch"]) {
      expect(body).toContain(`\`${kind}/${shop.namespace}/web\`**<br>Deleted by`);
    }
    expect(await shop.proposedFiles()).toEqual([
      "env.yaml",
      "label.yaml",
      "probe.yaml",
      "settings.yaml",
    ]);
    await shop.merge(1);
    expect(containerOf(await shop.live(deployment("env")))?.["env"]).toEqual([MODE]);
    const labels = objectAt(await shop.live(deployment("label")), "metadata", "labels");
    expect(labels).toHaveProperty("team");
    expect(labels).not.toHaveProperty("tier");
    expect(containerOf(await shop.live(deployment("probe")))).not.toHaveProperty("livenessProbe");
    expect((await shop.live(SETTINGS))["data"]).toEqual({ colour: "red" });
    for (const manifest of Object.values(deleted)) {
      expect(await admin().find(addressIn(shop.namespace, manifest))).toBeDefined();
    }
  });

  test("an edit of a generated ConfigMap changes its literal, and the name follows", async () => {
    const shop = await openGiteaAgent(gitea(), { files: GENERATOR_OVERLAY });
    const name = await liveSettingsName(shop);

    await shop.kubectl(`patch configmap/${name} --patch={"data":{"LEVEL":"debug"}}`);

    await shop.untilPullRequest(1, "LEVEL");
    expect(await shop.read("kustomization.yaml", ADOPT_BRANCH)).toBe(
      GENERATOR_OVERLAY["kustomization.yaml"].replace("info", "debug"),
    );
    expect(await shop.proposedFiles()).toEqual(["kustomization.yaml"]);
    await shop.merge(1);
    expect(await liveSettingsName(shop)).not.toBe(name);
    expect(await liveLevel(shop)).toBe("debug");
  });

  test("an edit of a chart's ConfigMap changes its value, and the checksum follows", async () => {
    const shop = await openGiteaAgent(gitea(), { files: CHECKSUM_CHART });
    const checksum = await liveChecksum(shop);

    await shop.kubectl('patch configmap/settings --patch={"data":{"LEVEL":"debug"}}');

    await shop.untilPullRequest(1, "LEVEL");
    expect(await shop.read("values.yaml", ADOPT_BRANCH)).toBe(
      CHECKSUM_CHART["values.yaml"].replace("info", "debug"),
    );
    expect(await shop.proposedFiles()).toEqual(["values.yaml"]);
    await shop.merge(1);
    expect(await liveChecksum(shop)).not.toBe(checksum);
    expect(await liveLevel(shop)).toBe("debug");
  });

  test("an agent that is killed right after a revert still proposes the edit", async () => {
    const files = yamlFiles({ settings: SETTINGS });
    const shop = await openGiteaAgent(gitea(), { files });

    const merge = { data: { colour: "green" } };
    await admin().patch(
      addressIn(shop.namespace, SETTINGS),
      { merge },
      { fieldManager: "kubectl-edit" },
    );
    // Polls without a pause, so that the signal arrives before the pass ends.
    while (textAt(await shop.live(SETTINGS), "data", "colour") !== "red");
    await shop.stop("SIGKILL");
    expect(await shop.listPullRequests()).toEqual([]);

    await shop.start();

    await shop.untilPullRequest(1, "green");
    expect(await shop.read("settings.yaml", ADOPT_BRANCH)).toContain("colour: green");
  });
});
