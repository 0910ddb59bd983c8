import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { openEmbeddedWorkspace } from "../../support/cli/embedded-workspace.ts";
import {
  GENERATED_CHART,
  readSecretText,
  runWithHelm,
  secretTemplate,
} from "../../support/cli/generated-chart.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { lockstep, MAIN, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { nameOf } from "../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import type { Files } from "../../support/git/git-repository.ts";
import { readBranch, summarizeEntries } from "../../support/git/report-branch-content.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { workload } from "../../support/manifests/workload-manifests.ts";
import { fromSecret, podWithEnv, secret } from "../../support/plan/restart-fixture.ts";
import { pathWith } from "../../support/real/programs.ts";
import { RELEASES } from "../../support/real/release-builds.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { suiteSize } from "../../support/runner/soak.ts";

/** Returns the entry point of an earlier release. `MAIN` is that of the current code. */
const mainOf = useReleases();

/** `upgrade-agent.test.ts` covers every release in the merge gate. */
const SAMPLED_RELEASES = suiteSize({ sample: RELEASES.slice(-1), soak: RELEASES });

function job(name: string, annotations: JsonObject = {}): JsonObject {
  const spec = { restartPolicy: "Never", containers: [{ name, image: "job:1.0.0" }] };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, annotations },
    spec: { template: { spec } },
  };
}

// A manifest as exported from a cluster, with the revision annotation that its controller owns.
function exportedDeployment(image: string): JsonObject {
  return deployment("exported", {
    metadata: { annotations: { "deployment.kubernetes.io/revision": "1" } },
    pod: { containers: [{ name: "web", image }] },
  });
}

const SETTINGS = configMapManifest("settings", { level: "info" });
const FILES: Files = {
  ...manifestFiles(
    SETTINGS,
    secret("db", { a: "one" }),
    deployment("web", { pod: podWithEnv(fromSecret("db")) }),
    { ...workload("StatefulSet", "store"), metadata: { name: "store" } },
    exportedDeployment("web:1.0.0"),
    job("seed"),
    job("cleaned-up"),
    job("migrate", { "helm.sh/hook": "pre-install,pre-upgrade" }),
    job("announce", { "argocd.argoproj.io/hook": "PostSync" }),
  ),
  "built/kustomization.yaml":
    "resources: [app.json]\nconfigMapGenerator: [{name: env, literals: [A=b]}]\n",
  "built/app.json": JSON.stringify(
    deployment("built", {
      pod: {
        containers: [
          { name: "web", image: "web:1.0.0", envFrom: [{ configMapRef: { name: "env" } }] },
        ],
      },
    }),
  ),
};

const CHART: Files = {
  "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "templates/app.yaml": `{{- $old := lookup "v1" "ConfigMap" .Release.Namespace "app" }}
apiVersion: v1
kind: ConfigMap
metadata: { name: app }
data:
  release: {{ cat .Release.Revision .Release.IsUpgrade }}
  id: {{ dig "data" "id" (randAlpha 20) $old }}
  own: "{{ not (empty $old) }}"
  shared: "{{ lookup "v1" "ConfigMap" "default" "shared" | len }}"
`,
};

/** Runs a command that must succeed. `main` is the entry point of the version to run. */
async function run(main: string, { folder }: Workspace, line: string): Promise<void> {
  const result = await lockstep(line.split(" "), {
    folder,
    main,
    env: { PATH: pathWith("kustomize", "helm") },
  });
  expect(result.code === 0 ? "" : `${line}: ${result.stdout}${result.stderr}`).toBe("");
}

/** `name uid` of each object of a kind that is not being deleted. */
async function namesAndUids(
  { namespace }: Workspace,
  apiVersion: string,
  kind: string,
): Promise<readonly string[]> {
  return (await admin().list({ apiVersion, kind, namespace }))
    .filter((each) => textAt(each, "metadata", "deletionTimestamp") === undefined)
    .map((each) => `${nameOf(each)} ${textAt(each, "metadata", "uid")}`);
}

async function workloads(workspace: Workspace): Promise<unknown> {
  return Promise.all([
    namesAndUids(workspace, "v1", "Pod"),
    namesAndUids(workspace, "apps/v1", "ReplicaSet"),
    namesAndUids(workspace, "batch/v1", "Job"),
  ]);
}

// Lists the Deployment of each ReplicaSet, so a Deployment appears once per rollout.
async function rollouts(workspace: Workspace): Promise<string> {
  return (await namesAndUids(workspace, "apps/v1", "ReplicaSet"))
    .map((each) => each.split("-")[0])
    .join(" ");
}

// Edits the ConfigMap. The level is also the field manager, to identify the edit in reports.
async function editLevel({ namespace }: Workspace, level: string): Promise<void> {
  await admin().patch(
    addressIn(namespace, SETTINGS),
    { merge: { data: { level } } },
    { fieldManager: level },
  );
}

/**
 * Runs an old release to produce a restarted workload, finished Jobs, a drift report and a
 * suspension.
 */
async function createStateWithRelease(main: string, workspace: Workspace): Promise<void> {
  await workspace.configure({ stack: { secrets: { window: "0s" } } });
  await workspace.commit(FILES);
  await run(main, workspace, "sync");
  await admin().delete(addressIn(workspace.namespace, job("cleaned-up")), {
    propagationPolicy: "Background",
  });
  await workspace.commit(manifestFiles(secret("db", { a: "two" })));
  await editLevel(workspace, "debug");
  await run(main, workspace, "sync");
  await run(main, workspace, "suspend shop --reason upgrading");
}

describeReal("an upgrade from a release", () => {
  test.concurrent.for(SAMPLED_RELEASES)(
    "%s: restarts no pod, reruns no Job and keeps the stack's state",
    {
      timeout: 240_000,
    },
    async (release, { onTestFinished }) => {
      const workspace = await openWorkspace();
      onTestFinished(async () => workspace.close());
      const { folder, namespace, repository, user } = workspace;
      await createStateWithRelease(mainOf(release), workspace);
      expect(await rollouts(workspace)).toBe("built exported web web");
      expect(await namesAndUids(workspace, "batch/v1", "Job")).toHaveLength(3);
      const before = await workloads(workspace);
      const reportBranchBefore = await readBranch(repository, "shop");
      expect(summarizeEntries(reportBranchBefore.report)).toEqual([
        expect.stringContaining("by debug: reverted"),
      ]);

      await editLevel(workspace, "trace");
      const mark = await auditMark();
      async function writes(): Promise<readonly string[]> {
        const entries = await auditSince(mark, { user: user.name, namespace, isWrite: true });
        return entries.filter(({ resource }) => resource !== "events").map(summarizeEntry);
      }
      const suspendedSync = await lockstep(["sync", "--one-pass"], {
        folder,
        env: { PATH: pathWith("kustomize") },
      });
      expect(suspendedSync.stdout).toContain("upgrading");
      expect(await writes()).toEqual([]);

      await run(MAIN, workspace, "resume shop");
      await run(MAIN, workspace, "sync");
      expect(await workloads(workspace)).toEqual(before);
      expect(await writes()).toContain("patch configmaps/settings 200");
      const reportBranchAfter = await readBranch(repository, "shop");
      expect(reportBranchAfter.commits.slice(0, reportBranchBefore.commits.length)).toEqual(
        reportBranchBefore.commits,
      );
      expect(summarizeEntries(reportBranchAfter.report)).toContainEqual(
        expect.stringContaining("by trace: reverted"),
      );
      const writesSoFar = await writes();
      await run(MAIN, workspace, "sync");
      expect(await writes()).toEqual(writesSoFar);

      // Secret digests and the inventory still work, and the Deployment with an exported revision
      // annotation rolls out without a fight.
      await workspace.commit({
        ...manifestFiles(secret("db", { a: "three" }), exportedDeployment("web:1.1.0")),
        "configmap-settings.yaml": null,
      });
      await run(MAIN, workspace, "sync");
      expect(await rollouts(workspace)).toBe("built exported exported web web web");
      expect(await admin().find(addressIn(namespace, SETTINGS))).toBeUndefined();
    },
  );

  test("generated values stay and no hook runs, and a stale field is named until the next change corrects it", async ({
    onTestFinished,
  }) => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { namespace, user } = workspace;
    await workspace.configure({ stack: { secrets: { window: "0s" } } });
    await workspace.commit({
      ...GENERATED_CHART,
      "templates/app.yaml": secretTemplate("app", ["https://V/R/v1"]),
    });
    await run(mainOf("a0193d6"), workspace, "sync");
    await workspace.commit({ "values.yaml": "host: new.example" });
    await run(mainOf("a0193d6"), workspace, "sync");
    const stale = await readSecretText(workspace);
    const mark = await auditMark();

    expect(await runWithHelm(workspace, "sync")).toEqual({
      code: 0,
      output: expect.stringContaining("data.f0 is stale"),
    });
    const writes = await auditSince(mark, { user: user.name, namespace, isWrite: true });
    expect(writes.map(summarizeEntry)).toEqual([]);

    await workspace.commit({ "values.yaml": "host: next.example" });
    await run(MAIN, workspace, "sync");
    expect(await readSecretText(workspace)).toBe(stale.replace("old.example", "next.example"));
  });

  test("what only a newer Helm renders is held until the stack changes", async ({
    onTestFinished,
  }) => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { folder, namespace, user } = workspace;
    await workspace.configure();
    await workspace.commit({
      ...GENERATED_CHART,
      "templates/helm.yaml": secretTemplate("helm", ["{{ .Capabilities.HelmVersion.Version }}"]),
    });
    const earlier = { folder, main: mainOf("5f90722"), env: { PATH: pathWith("helm3") } };
    expect(await lockstep(["sync"], earlier)).toMatchObject({ code: 0 });
    const generated = await readSecretText(workspace);
    const mark = await auditMark();

    expect((await runWithHelm(workspace, "sync")).output).toContain(
      "the upgraded agent would apply",
    );
    const writes = await auditSince(mark, { user: user.name, namespace, isWrite: true });
    expect(writes.filter(({ resource }) => resource !== "events").map(summarizeEntry)).toEqual([]);

    await workspace.commit({ "templates/extra.yaml": JSON.stringify(SETTINGS) });
    await run(MAIN, workspace, "sync");
    expect(await readSecretText(workspace, "helm")).toContain("v4.");
    expect(await readSecretText(workspace)).toBe(generated);
  });

  test("a chart is not upgraded until it changes, and a denied lookup gives a warning", async ({
    onTestFinished,
  }) => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { folder, namespace, user } = workspace;
    await admin().create({
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "RoleBinding",
      metadata: { name: "tenant", namespace },
      roleRef: {
        apiGroup: "rbac.authorization.k8s.io",
        kind: "ClusterRole",
        name: "cluster-admin",
      },
      subjects: [{ kind: "ServiceAccount", name: "tenant", namespace }],
    });
    await workspace.configure({ stack: { serviceAccount: "tenant" } });
    await workspace.commit(CHART);
    await run(mainOf("3eaf4ae"), workspace, "sync");
    async function readData() {
      return (await admin().get({ apiVersion: "v1", kind: "ConfigMap", namespace, name: "app" }))[
        "data"
      ];
    }
    const installed = await readData();
    const mark = await auditMark();

    const options = { folder, env: { PATH: pathWith("helm") } };
    const sync = await lockstep(["sync", "-o", "json"], options);
    expect(JSON.parse(sync.stdout).stacks[0]).toMatchObject({
      inSync: true,
      lints: expect.arrayContaining([
        { where: "permissions", what: expect.stringContaining("resourceNames: [shared]") },
      ]),
    });
    const writes = await auditSince(mark, { user: user.name, namespace, isWrite: true });
    expect(writes.map(summarizeEntry)).toEqual([]);
    expect(await lockstep(["check"], options)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/in namespace default:\n.*\[shared\].*\[get\]/),
    });

    await workspace.commit({ "values.yaml": "level: debug" });
    await run(MAIN, workspace, "sync");
    expect(await readData()).toEqual({
      id: textAt(installed, "id"),
      release: "2 true",
      own: "true",
      shared: "0",
    });
  });
});

test.for(SAMPLED_RELEASES)(
  "the embedded cluster keeps the objects that %s stored",
  async (release) => {
    const { folder, kubeconfig } = await openEmbeddedWorkspace();
    async function listObjectsWith(main: string): Promise<string> {
      const agent = startLockstep(["run"], { folder, main });
      await eventually("the example is in sync", () => agent.output().includes("in sync at"), {
        timeoutMs: 80_000,
      });
      const columns =
        "custom-columns=KIND:.kind,NAME:.metadata.name,UID:.metadata.uid,GENERATION:.metadata.generation";
      const { stdout } = await kubectl(
        ["get", "pods,deployments,statefulsets,configmaps,secrets", "-A", "-o", columns],
        { kubeconfig },
      );
      agent.signal("SIGTERM");
      await agent.exited;
      // Only the current code stores revisions.
      return stdout.replace(/^Secret +lockstep-example\.revisions .*\n/m, "");
    }
    const before = await listObjectsWith(mainOf(release));
    expect(before).toMatch(/^Pod +web-/m);
    expect(await listObjectsWith(MAIN)).toBe(before);
  },
);
