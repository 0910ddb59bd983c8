import { expect, test } from "vitest";
import { isJsonList, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { lockstep, MAIN, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { configMap, FIRST_RELEASE, grantRoles, web } from "../../support/cli/upgrade-fixture.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import type { GiteaFixture } from "../../support/forge/forge-fixture.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { pathWith } from "../../support/real/programs.ts";
import { RELEASES } from "../../support/real/release-builds.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { sampleRows } from "../../support/runner/soak.ts";

/** Returns the path of a file in a checkout of a release, by default the program's entry point. */
const fileOf = useReleases();

function hook(name: string, annotations: string): string {
  return `apiVersion: batch/v1
kind: Job
metadata: { name: ${name}, annotations: { ${annotations} } }
spec: { template: { spec: { restartPolicy: Never, containers: [{ name: job, image: "job:1.0.0" }] } } }
`;
}

const MIGRATE = hook("migrate", 'helm.sh/hook: "pre-install,pre-upgrade"');

const MANIFESTS = {
  "shop/env.yaml": configMap("env", "  mode: fast\n"),
  "shop/settings.yaml": configMap("settings", "  level: info\n  format: text\n"),
  "shop/web.yaml": web("", "{ configMapRef: { name: env } }"),
  "shop/migrate.yaml": MIGRATE,
};

const CHART = {
  "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "shop/values.yaml": "level: info\nformat: text\n",
  "shop/templates/settings.yaml": configMap(
    "settings",
    "  level: {{ .Values.level }}\n  format: {{ .Values.format }}\n",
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
  const kubeconfig = await grantRoles(release, fileOf, workspace, env);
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

/** The oldest and the newest release. `npm run test:full` adds those between them. */
const TESTED_RELEASES = sampleRows(
  RELEASES,
  (each) => each === RELEASES[0] || each === RELEASES.at(-1),
);

describeReal("an upgrade of a running agent, under the roles of its release", () => {
  const fixture = useGitea();

  test.concurrent.for(TESTED_RELEASES)(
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

      await edit("format", "json");
      expect(await observe(namespace)).toEqual({ ...before, jobs: [expect.any(String)] });
      expect(await shop.pullRequests()).toEqual(["#1 open"]);
      expect(await shop.readProposal()).toContain("level: debug");
      // The report branch has only been appended to. Its commits are listed newest first.
      expect((await shop.reportCommits()).slice(-reportCommits.length)).toEqual(reportCommits);
    },
  );
});
