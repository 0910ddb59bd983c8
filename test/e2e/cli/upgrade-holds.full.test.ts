import { expect, test } from "vitest";
import { stringify } from "yaml";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { configMap, FIRST_RELEASE, grantRoles, web } from "../../support/cli/upgrade-fixture.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { pathWith } from "../../support/real/programs.ts";
import { RELEASES } from "../../support/real/release-builds.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";

/** Returns the path of a file in a checkout of a release, by default the program's entry point. */
const fileOf = useReleases();

function deployment(name: string, tag: string, annotations: string): string {
  return web("", "")
    .replace("metadata: { name: web }", `metadata: { name: web, annotations: { ${annotations} } }`)
    .replace("1.0.0", tag)
    .replaceAll("web", name);
}

/** `api` waits until `db` has rolled out. An image whose tag begins with "broken" never starts. */
function shopAt(dbTag: string, apiTag: string) {
  return {
    "settings.yaml": configMap("settings", "  level: info\n"),
    "db.yaml": deployment("db", dbTag, ""),
    "api.yaml": deployment("api", apiTag, "lockstep.dev/after: Deployment.apps/db@rolled-out"),
  };
}

/**
 * For a tag that is no version, the first release lists every kind that may depend on the object. Other
 * tests may have installed such kinds.
 */
async function allowListing(namespace: string): Promise<void> {
  const common = {
    apiVersion: "rbac.authorization.k8s.io/v1",
    metadata: { name: `${namespace}-list` },
  };
  const rules = [{ apiGroups: ["*"], resources: ["*"], verbs: ["list", "watch"] }];
  const roleRef = {
    apiGroup: "rbac.authorization.k8s.io",
    kind: "ClusterRole",
    ...common.metadata,
  };
  const subjects = [{ kind: "ServiceAccount", name: "lockstep", namespace }];
  await admin().create({ ...common, kind: "ClusterRole", rules });
  await admin().create({ ...common, kind: "ClusterRoleBinding", roleRef, subjects });
}

describeReal("an upgrade in the middle of a failed rollout", () => {
  // The first two releases had no rollbacks.
  const releases = IS_SOAK ? RELEASES : RELEASES.slice(-1);
  const cases = [...releases.map((each) => [each, "held"]), ["a0193d6", "rolled back"]];

  test.concurrent.for(cases)(
    "%s, %s: writes no object, keeps reverting drift, and stores revisions once it has the roles",
    { timeout: 240_000 },
    async ([release, state], { onTestFinished }) => {
      const agent = await openInstalledAgent({});
      onTestFinished(async () => agent.close());
      const { workspace } = agent;
      const { namespace, agentNamespace } = workspace;
      async function expectImages(db: string, api: string): Promise<void> {
        const path = "jsonpath={.items[*].spec.template.spec.containers[0].image}";
        await agent.until(
          `db is at ${db} and api at ${api}`,
          async () =>
            (await agent.kubectl("get", "deployments", "-o", path)) === `api:${api} db:${db}`,
        );
      }
      const good = await workspace.commit(shopAt("1.0.0", "1.0.0"));
      if (release === FIRST_RELEASE) {
        await grantRoles(release, fileOf, workspace, agent.env);
        await allowListing(agentNamespace);
      } else {
        await agent.install(fileOf(release));
      }
      await agent.restart(fileOf(release));
      await agent.waitUntilInSync(good);
      await workspace.commit(shopAt("broken-2", "2.0.0"));
      await expectImages("broken-2", "1.0.0");
      const dbTag = state === "held" ? "broken-2" : "1.0.0";
      if (state !== "held") await agent.run("rollback shop", fileOf(release));
      await expectImages(dbTag, "1.0.0");
      await agent.stop();

      const mark = await auditMark();
      await agent.restart();
      const storesRevisions = RELEASES.indexOf(release) >= RELEASES.indexOf("87d3b7f");
      await agent.until(
        "the missing roles are named",
        async () => storesRevisions || agent.output().includes("are not stored"),
      );
      await agent.install();
      await agent.restart();
      await agent.until("the revision is stored", async () =>
        (await kubectl(["-n", agentNamespace, "get", "secrets"])).stdout.includes("shop.revisions"),
      );
      const user = `system:serviceaccount:${agentNamespace}:lockstep`;
      const writes = await auditSince(mark, { user, namespace, isWrite: true });
      expect(writes.filter(({ resource }) => resource !== "events").map(summarizeEntry)).toEqual(
        [],
      );

      await agent.kubectl("set", "image", "deployment/api", "api=api:edited");
      await expectImages(dbTag, "1.0.0");
      agent.setGitDown(true);
      await agent.restart();
      await agent.kubectl("set", "image", "deployment/db", "db=db:edited");
      await agent.kubectl("set", "image", "deployment/api", "api=api:edited");
      await expectImages(dbTag, "1.0.0");
      agent.setGitDown(false);
      await agent.waitUntilInSync(await workspace.commit(shopAt("2.0.1", "2.0.0")));
    },
  );
});

/** A Flux repository, in which `web` has a release with a value that 0.3.0 reads differently than 0.2.0. */
function fleetIn(namespace: string) {
  const sourceRef = { kind: "GitRepository", name: "flux-system", namespace: "flux-system" };
  const release = fluxObject("HelmRelease", `${namespace}/app`, {
    interval: "10m",
    chart: { spec: { chart: "./chart", sourceRef } },
    values: { level: "off" },
  });
  const checksumFrom = `fluxcd.controlplane.io/checksumFrom: ConfigMap/${namespace}/env`;
  const resourcesTemplate = [
    configMap(`env\n  namespace: ${namespace}`, "  a: b\n"),
    web(checksumFrom, "{ configMapRef: { name: env } }"),
  ].join("---\n");
  return {
    files: {
      "cluster/web.yaml": JSON.stringify(kustomization("web")),
      "web/release.yaml": stringify(release),
      "web/settings.yaml": configMap(`settings\n  namespace: ${namespace}`, "  level: info\n"),
      "web/setup.yaml": configMap(
        `setup\n  namespace: ${namespace}\n  annotations: { helm.sh/hook: pre-install }`,
        "  a: b\n",
      ),
      "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
      "chart/templates/app.yaml": configMap("app", "  level: {{ quote .Values.level }}\n"),
    },
    set: JSON.stringify(fluxObject("ResourceSet", `${namespace}/team`, { resourcesTemplate })),
  };
}

describeReal("two upgrades in a row", () => {
  test("keep a change and a prune held, and hold a new checksum, until their stacks change", async ({
    onTestFinished,
  }) => {
    const agent = await openInstalledAgent({
      source: { path: "cluster" },
      stack: { children: { from: ["flux"] } },
      env: { PATH: pathWith("helm", "kustomize") },
    });
    onTestFinished(async () => agent.close());
    const { workspace } = agent;
    const { namespace, agentNamespace } = workspace;
    const { files, set } = fleetIn(namespace);
    async function expectHeld(...stacks: string[]): Promise<void> {
      for (const stack of stacks) {
        await agent.until(`${stack} is held`, async () =>
          /HeldAfterUpgrade|upgraded agent/.test(JSON.stringify(await agent.statusOf(stack))),
        );
      }
    }
    const first = await workspace.commit(files);
    await agent.install(fileOf("a0193d6"));
    await agent.restart(fileOf("a0193d6"));
    await agent.waitUntilInSync(first);
    await agent.waitUntilInSync(await workspace.commit({ "web/setup.yaml": null }));
    await agent.stop();

    await workspace.commit({ "cluster/set.yaml": set });
    await agent.install(fileOf("87d3b7f"));
    await agent.restart(fileOf("87d3b7f"));
    const [app, team] = [`${namespace}-app-helm`, `${namespace}-team-set`];
    await expectHeld("web", app);
    await agent.until("the set runs", async () => (await agent.statusOf(team))?.inSync === true);

    const mark = await auditMark();
    await agent.restart();
    await expectHeld(team);
    await agent.kubectl("patch", "configmap", "settings", "-p", '{"data":{"level":"debug"}}');
    await agent.until(
      "the edit is reverted",
      async () =>
        (await agent.kubectl("get", "configmap", "settings", "-o", "jsonpath={.data.level}")) ===
        "info",
    );
    await expectHeld("web", app);
    const user = `system:serviceaccount:${agentNamespace}:lockstep`;
    const writes = (await auditSince(mark, { user, namespace, isWrite: true })).map(summarizeEntry);
    expect(writes.filter((each) => !/events|configmaps\/settings/.test(each))).toEqual([]);

    await agent.waitUntilInSync(
      await workspace.commit({
        "web/settings.yaml": configMap(`settings\n  namespace: ${namespace}`, "  level: warn\n"),
        "chart/templates/extra.yaml": configMap("extra", "  a: b\n"),
        "cluster/set.yaml": set.replace("a: b", "a: c"),
      }),
    );
    expect(await agent.kubectl("get", "configmap", "app", "-o", "jsonpath={.data.level}")).toBe(
      "off",
    );
    expect(await agent.kubectl("get", "configmaps", "-o", "name")).not.toContain("setup");
  });
});
