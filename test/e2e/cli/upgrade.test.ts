import { execFile } from "node:child_process";
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { openEmbeddedWorkspace } from "../../support/cli/embedded-workspace.ts";
import { lockstep, MAIN, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, briefEntry } from "../../support/cluster/audit-log.ts";
import { nameOf } from "../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import type { Files } from "../../support/git/git-repository.ts";
import { briefEntries, readBranch } from "../../support/git/report-branch-content.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import {
  deployment,
  manifestFiles,
  settings,
  targetIn,
} from "../../support/manifests/kube-manifests.ts";
import { workload } from "../../support/manifests/workload-manifests.ts";
import { fromSecret, podWithEnv, secret } from "../../support/plan/restart-fixture.ts";
import { pathWith } from "../../support/real/programs.ts";
import { eventually } from "../../support/runner/eventually.ts";

/** The last release. A shallow clone lacks it: run `git fetch --unshallow`. */
const RELEASE = "e4b1e2e";
const ROOT = join(import.meta.dirname, "../../..");
const exec = promisify(execFile);

const build = await mkdtemp(join(tmpdir(), "lockstep-release-"));
const RELEASED_MAIN = join(build, "dist/main.js");

// The release is built against the installed packages, so the test needs no registry.
beforeAll(async () => {
  await exec("git", ["archive", "--output", join(build, "source.tar"), RELEASE], { cwd: ROOT });
  await exec("tar", ["-xf", "source.tar"], { cwd: build });
  await symlink(join(ROOT, "node_modules"), join(build, "node_modules"));
  for (const project of ["tsconfig.build.json", "tsconfig.page.json"]) {
    await exec(join(ROOT, "node_modules/.bin/tsc"), ["-p", project, "--noCheck"], { cwd: build });
  }
});
afterAll(async () => rm(build, { recursive: true, force: true }));

function job(name: string, annotations: JsonObject = {}): JsonObject {
  const spec = { restartPolicy: "Never", containers: [{ name, image: "job:1.0.0" }] };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, annotations },
    spec: { template: { spec } },
  };
}

function exported(image: string): JsonObject {
  return deployment("exported", {
    metadata: { annotations: { "deployment.kubernetes.io/revision": "1" } },
    pod: { containers: [{ name: "web", image }] },
  });
}

const SETTINGS = settings("settings", { level: "info" });
const FILES: Files = {
  ...manifestFiles(
    SETTINGS,
    secret("db", { a: "one" }),
    deployment("web", { pod: podWithEnv(fromSecret("db")) }),
    { ...workload("StatefulSet", "store"), metadata: { name: "store" } },
    exported("web:1.0.0"),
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

/** Runs a command that must succeed. */
async function run(main: string, { folder }: Workspace, line: string): Promise<void> {
  const result = await lockstep(line.split(" "), {
    folder,
    main,
    env: { PATH: pathWith("kustomize") },
  });
  expect(result.code === 0 ? "" : `${line}: ${result.stdout}${result.stderr}`).toBe("");
}

/** `name uid` of each object of a kind that is not being deleted. */
async function identities(
  { namespace }: Workspace,
  apiVersion: string,
  kind: string,
): Promise<readonly string[]> {
  return (await admin().list({ apiVersion, kind, namespace }))
    .filter((each) => textAt(each, "metadata", "deletionTimestamp") === undefined)
    .map((each) => `${nameOf(each)} ${textAt(each, "metadata", "uid")}`);
}

async function workloads(place: Workspace): Promise<unknown> {
  return Promise.all([
    identities(place, "v1", "Pod"),
    identities(place, "apps/v1", "ReplicaSet"),
    identities(place, "batch/v1", "Job"),
  ]);
}

async function rollouts(place: Workspace): Promise<string> {
  return (await identities(place, "apps/v1", "ReplicaSet"))
    .map((each) => each.split("-")[0])
    .join(" ");
}

async function editLevel({ namespace }: Workspace, level: string): Promise<void> {
  await admin().patch(targetIn(namespace, SETTINGS), { merge: { data: { level } } }, { as: level });
}

/** Leaves a restarted workload, finished Jobs, a drift report and a suspension behind. */
async function useRelease(place: Workspace): Promise<void> {
  await place.configure({ stack: { secrets: { window: "0s" } } });
  await place.commit(FILES);
  await run(RELEASED_MAIN, place, "sync");
  await admin().delete(targetIn(place.namespace, job("cleaned-up")), {
    propagationPolicy: "Background",
  });
  await place.commit(manifestFiles(secret("db", { a: "two" })));
  await editLevel(place, "debug");
  await run(RELEASED_MAIN, place, "sync");
  await run(RELEASED_MAIN, place, "suspend shop --reason upgrading");
}

describeReal("an upgrade from the last release", () => {
  test("restarts no pod, reruns no Job and keeps the stack's state", {
    timeout: 240_000,
  }, async () => {
    const place = await openWorkspace();
    onTestFinished(async () => place.close());
    const { folder, namespace, repository, user } = place;
    await useRelease(place);
    expect(await rollouts(place)).toBe("built exported web web");
    expect(await identities(place, "batch/v1", "Job")).toHaveLength(3);
    const before = await workloads(place);
    const report = await readBranch(repository, "shop");
    expect(briefEntries(report.report)).toEqual([expect.stringContaining("by debug: reverted")]);

    await editLevel(place, "trace");
    const mark = await auditMark();
    async function writes(): Promise<readonly string[]> {
      const entries = await auditSince(mark, { user: user.name, namespace, isWrite: true });
      return entries.filter(({ resource }) => resource !== "events").map(briefEntry);
    }
    const suspended = await lockstep(["sync", "--one-pass"], {
      folder,
      env: { PATH: pathWith("kustomize") },
    });
    expect(suspended.stdout).toContain("upgrading");
    expect(await writes()).toEqual([]);

    await run(MAIN, place, "resume shop");
    await run(MAIN, place, "sync");
    expect(await workloads(place)).toEqual(before);
    expect(await writes()).toContain("patch configmaps/settings 200");
    const continued = await readBranch(repository, "shop");
    expect(continued.commits.slice(0, report.commits.length)).toEqual(report.commits);
    expect(briefEntries(continued.report)).toContainEqual(
      expect.stringContaining("by trace: reverted"),
    );
    const written = await writes();
    await run(MAIN, place, "sync");
    expect(await writes()).toEqual(written);

    // Secret digests and the inventory still work, and the exported Deployment rolls without a fight.
    await place.commit({
      ...manifestFiles(secret("db", { a: "three" }), exported("web:1.1.0")),
      "configmap-settings.yaml": null,
    });
    await run(MAIN, place, "sync");
    expect(await rollouts(place)).toBe("built exported exported web web web");
    expect(await admin().find(targetIn(namespace, SETTINGS))).toBeUndefined();
  });
});

test("the embedded cluster keeps the objects that the last release stored", async () => {
  const { folder, kubeconfig } = await openEmbeddedWorkspace();
  async function objectsUnder(main: string): Promise<string> {
    const agent = startLockstep(["run"], { folder, main });
    await eventually("the example is in sync", () => agent.said().includes("in sync at"), {
      timeoutMs: 40_000,
    });
    const columns =
      "custom-columns=KIND:.kind,NAME:.metadata.name,UID:.metadata.uid,GENERATION:.metadata.generation";
    const { stdout } = await kubectl(
      ["get", "pods,deployments,statefulsets,configmaps,secrets", "-A", "-o", columns],
      { kubeconfig },
    );
    agent.signal("SIGTERM");
    await agent.ended;
    return stdout;
  }
  const before = await objectsUnder(RELEASED_MAIN);
  expect(before).toMatch(/^Pod +web-/m);
  expect(await objectsUnder(MAIN)).toBe(before);
});
