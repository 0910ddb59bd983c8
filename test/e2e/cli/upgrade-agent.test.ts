import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { isJsonList, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { lockstep, MAIN, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { grantShippedRoles } from "../../support/cluster/shipped-roles.ts";
import type { GiteaFixture } from "../../support/forge/forge-fixture.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { pathWith } from "../../support/real/programs.ts";
import { RELEASES } from "../../support/real/release-builds.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";

/** The first release had neither charts nor `lockstep install`, and applied hooks as ordinary Jobs. */
const FIRST_RELEASE = "e4b1e2e";

/** Returns the path of a file in a checkout of a release, by default the program's entry point. */
const fileOf = useReleases();

function hook(name: string, annotations: string): string {
  return `apiVersion: batch/v1
kind: Job
metadata: { name: ${name}, annotations: { ${annotations} } }
spec: { template: { spec: { restartPolicy: Never, containers: [{ name: job, image: "job:1.0.0" }] } } }
`;
}

function web(annotations: string, envFrom: string): string {
  return `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations: { ${annotations} }
    spec: { containers: [{ name: web, image: "web:1.0.0", envFrom: [${envFrom}] }] }
`;
}

function configMap(name: string, data: string): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n${data}`;
}

const MIGRATE = hook("migrate", 'helm.sh/hook: "pre-install,pre-upgrade"');

const MANIFESTS = {
  "shop/env.yaml": configMap("env", "  mode: fast\n"),
  "shop/settings.yaml": configMap("settings", "  level: info\n  colour: red\n"),
  "shop/web.yaml": web("", "{ configMapRef: { name: env } }"),
  "shop/migrate.yaml": MIGRATE,
};

const CHART = {
  "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "shop/values.yaml": "level: info\ncolour: red\n",
  "shop/templates/settings.yaml": configMap(
    "settings",
    "  level: {{ .Values.level }}\n  colour: {{ .Values.colour }}\n",
  ),
  "shop/templates/secret.yaml": `{{- $old := lookup "v1" "Secret" .Release.Namespace "generated" }}
{{- $certificate := genSelfSignedCert "web" nil (list "web") 365 }}
apiVersion: v1
kind: Secret
metadata: { name: generated }
data:
  random: {{ randAlphaNum 24 | b64enc }}
  looked-up: {{ dig "data" "looked-up" (randAlphaNum 24 | b64enc) $old }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
`,
  "shop/templates/web.yaml": web(
    'checksum/secret: {{ include (print .Template.BasePath "/secret.yaml") . | sha256sum | quote }}',
    "{ secretRef: { name: generated } }",
  ),
  "shop/templates/migrate.yaml": MIGRATE,
  "shop/templates/seed.yaml": hook(
    "seed",
    "helm.sh/hook: post-install, helm.sh/hook-delete-policy: hook-succeeded",
  ),
};

/** Grants the roles that the release shipped or generated, and returns the agent's kubeconfig. */
async function grantRoles(release: string, workspace: Workspace, env: Record<string, string>) {
  const { folder, agentNamespace } = workspace;
  if (release === FIRST_RELEASE) {
    return grantShippedRoles(workspace, fileOf(release, "manifests-example/agent/rbac.yaml"));
  }
  const install = await lockstep(["install"], { folder, env, main: fileOf(release) });
  expect(install).toMatchObject({ code: 0 });
  expect(await kubectl(["apply", "-f", "-"], { input: install.stdout })).toMatchObject({ code: 0 });
  const token = (await kubectl(["-n", agentNamespace, "create", "token", "lockstep"])).stdout;
  return writeKubeconfig(join(folder, "agent.kubeconfig"), {
    ...realCluster(),
    token: token.trim(),
  });
}

/** A stack on Gitea with drift pull requests, and an agent that has only the release's roles. */
async function openInstallation(release: string, fixture: GiteaFixture) {
  const { gitea, token } = fixture;
  const forge = gitea.admin;
  const repository = await fixture.makeRepository();
  const workspace = await openWorkspace();
  const env = { TOKEN: token, PATH: pathWith("helm") };
  const credentials = { tokenEnv: "TOKEN" };
  const pullRequest = { forge: "gitea", api: gitea.api, repository, ...credentials };
  const config = {
    source: {
      url: `${gitea.url}/${repository}.git`,
      path: "shop",
      username: forge.user,
      ...credentials,
    },
    stack: { schedule: "* * * * * *", reports: { every: "1s", pullRequest } },
  };
  async function commit(files: Readonly<Record<string, string>>): Promise<string> {
    return forge.commitFiles(repository, { branch: "main", files });
  }
  const firstCommit = await commit(release === FIRST_RELEASE ? MANIFESTS : CHART);
  await workspace.configure(config);
  const kubeconfig = await grantRoles(release, workspace, env);
  await workspace.configure({ ...config, cluster: { kubeconfig } });

  let agent: ReturnType<typeof spawnLockstep> | undefined;
  async function stop(): Promise<void> {
    agent?.signal("SIGTERM");
    await agent?.exited;
  }
  async function until(what: string, check: () => Promise<boolean>): Promise<void> {
    await eventually(what, check, { timeoutMs: 90_000 }).catch((error) => {
      throw new Error(`${error.message}\n${agent?.output().slice(-4000)}`);
    });
  }
  async function readFile(branch: string, path: string): Promise<string> {
    const file = await forge.request("GET", `/repos/${repository}/contents/${path}?ref=${branch}`);
    return Buffer.from(textAt(file, "content") ?? "", "base64").toString();
  }
  async function list(path: string) {
    const found = await forge.request("GET", `/repos/${repository}/${path}`);
    return isJsonList(found) ? found : [];
  }
  return {
    workspace,
    repository,
    firstCommit,
    commit,
    stop,
    until,
    plan: async () => lockstep(["plan"], { folder: workspace.folder, env }),
    start(main: string) {
      agent = spawnLockstep(["run"], { folder: workspace.folder, env, main, timeoutMs: 0 });
    },
    waitUntilInSync: async (revision: string) =>
      until("the commit is rolled out", async () => {
        const [status] = (await (await fetch(`${workspace.pageUrl}/status.json`)).json()).stacks;
        return status.inSync && status.revision === revision;
      }),
    pullRequests: async () =>
      (await list("pulls?state=all")).map(
        (each) => `#${numberAt(each, "number")} ${textAt(each, "state")}`,
      ),
    /** Reads the edited file from the branch of the drift pull request. */
    readProposal: async () =>
      readFile(
        "lockstep/test/shop-adopt",
        release === FIRST_RELEASE ? "shop/settings.yaml" : "shop/values.yaml",
      ),
    readReport: async () => readFile("lockstep/test/shop", "drift-reports/test/shop.json"),
    reportCommits: async () =>
      (await list("commits?sha=lockstep/test/shop")).map((each) => textAt(each, "sha")),
  };
}

/** The uids of the pods and Jobs, and the data of the Secrets. */
async function observe(namespace: string) {
  async function list(apiVersion: string, kind: string) {
    return admin().list({ apiVersion, kind, namespace });
  }
  const pods = await list("v1", "Pod");
  return {
    pods: pods
      .filter((pod) => textAt(pod, "metadata", "labels", "app") === "web")
      .map((pod) => textAt(pod, "metadata", "uid")),
    jobs: (await list("batch/v1", "Job")).map((job) => textAt(job, "metadata", "uid")),
    // Before Kubernetes 1.24, each namespace also has a Secret with a ServiceAccount token.
    secrets: (await list("v1", "Secret"))
      .filter((secret) => secret["type"] === "Opaque")
      .map((secret) => secret["data"]),
  };
}

describeReal("an upgrade of a running agent, under the roles of its release", () => {
  const fixture = useGitea();

  test.concurrent.for(RELEASES)(
    "%s: keeps pods, hook runs, generated passwords, the open pull request and the reports",
    { timeout: 400_000 },
    async (release, { onTestFinished }) => {
      const shop = await openInstallation(release, fixture());
      const { namespace, agentNamespace } = shop.workspace;
      onTestFinished(async () => {
        await shop.stop();
        await shop.workspace.close();
      });
      /** Edits the ConfigMap by hand, and waits until the pull request and the report show it. */
      async function edit(key: string, value: string): Promise<void> {
        const ref = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "settings" };
        await admin().patch(
          ref,
          { merge: { data: { [key]: value } } },
          { fieldManager: "kubectl-edit" },
        );
        await shop.until(
          `${key} is proposed and reported`,
          async () =>
            (await shop.readProposal()).includes(`${key}: ${value}`) &&
            (await shop.readReport()).includes(value) &&
            (await shop.pullRequests()).length > 0,
        );
      }

      shop.start(fileOf(release));
      await shop.waitUntilInSync(shop.firstCommit);
      await edit("level", "debug");
      await shop.stop();
      const before = await observe(namespace);
      expect(before).toMatchObject({ pods: [expect.any(String)], jobs: [expect.any(String)] });
      expect(before.secrets).toHaveLength(release === FIRST_RELEASE ? 0 : 1);
      const reportCommits = await shop.reportCommits();
      const statuses = await fixture().statusesOf(shop.repository, shop.firstCommit);

      const mark = await auditMark();
      async function writes(): Promise<readonly string[]> {
        const user = `system:serviceaccount:${agentNamespace}:lockstep`;
        const entries = await auditSince(mark, { user, namespace, isWrite: true });
        return entries.filter(({ resource }) => resource !== "events").map(summarizeEntry);
      }
      expect(await shop.plan()).toMatchObject({ code: 0 });
      // `MAIN` is the entry point of the current code.
      shop.start(MAIN);
      await shop.waitUntilInSync(shop.firstCommit);
      await shop.waitUntilInSync(await shop.commit({ "notes.txt": "Outside the stack.\n" }));
      expect(await writes()).toEqual([]);
      expect(await observe(namespace)).toEqual(before);
      expect(await fixture().statusesOf(shop.repository, shop.firstCommit)).toEqual(statuses);

      // A change of the stack runs its upgrade hook once, and leaves everything else as it is.
      const path = release === FIRST_RELEASE ? "shop/extra.yaml" : "shop/templates/extra.yaml";
      await shop.waitUntilInSync(await shop.commit({ [path]: configMap("extra", "  a: b\n") }));
      expect((await writes()).filter((each) => !each.startsWith("delete jobs/migrate "))).toEqual([
        "patch jobs/migrate 201",
        "patch configmaps/extra 201",
      ]);

      await edit("colour", "green");
      expect(await observe(namespace)).toEqual({ ...before, jobs: [expect.any(String)] });
      expect(await shop.pullRequests()).toEqual(["#1 open"]);
      expect(await shop.readProposal()).toContain("level: debug");
      // The report branch has only been appended to. Its commits are listed newest first.
      expect((await shop.reportCommits()).slice(-reportCommits.length)).toEqual(reportCommits);
    },
  );
});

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
      if (release === FIRST_RELEASE) await grantRoles(release, workspace, agent.env);
      else await agent.install(fileOf(release));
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
      "chart/Chart.yaml": CHART["shop/Chart.yaml"],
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
