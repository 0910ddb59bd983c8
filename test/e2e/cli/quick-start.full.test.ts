import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { request } from "undici";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { generationOf } from "../../../src/core/model/object/live-object.ts";
import { type QuickStart, runQuickStart } from "../../support/cli/quick-start.ts";
import { git } from "../../support/git/git-repository.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { watchVersions } from "../../support/rollout/version-watch.ts";
import { eventually } from "../../support/runner/eventually.ts";

const WEB = { apiVersion: "apps/v1", kind: "Deployment", namespace: "shop", name: "web" };
const ELASTIC_API_PATHS = [
  "/apis/elasticsearch.k8s.elastic.co/v1/elasticsearches",
  "/apis/kibana.k8s.elastic.co/v1/kibanas",
  "/apis/apm.k8s.elastic.co/v1/apmservers",
];
const REPORT_BRANCH = "lockstep/demo/example";
/** The drift report as `<branch>:<path>`, without the file extension. */
const REPORT = `${REPORT_BRANCH}:drift-reports/demo/example`;

/** The subjects of the report branch's commits, oldest first. */
async function reportSubjectsOf({ repository }: QuickStart): Promise<readonly string[]> {
  const refs = await git(repository, ["for-each-ref", `refs/heads/${REPORT_BRANCH}`]);
  if (refs === "") return [];
  const subjects = await git(repository, ["log", "--reverse", "--format=%s", REPORT_BRANCH]);
  return subjects.trim().split("\n");
}

async function imageOfWeb({ cluster }: QuickStart): Promise<string> {
  const web = await cluster.get(WEB);
  return textAt(web, "spec", "template", "spec", "containers", 0, "image") ?? "";
}

let quickStart: QuickStart;
beforeAll(async () => {
  quickStart = await runQuickStart();
});
afterAll(async () => quickStart.close());

// The tests share one agent. This test is first because it needs an empty report branch.
test("on the embedded cluster, one report commit records a drift, and a second records that it is resolved", async () => {
  const settings = { apiVersion: "v1", kind: "ConfigMap", namespace: "shop", name: "settings" };
  const data = objectAt(await quickStart.cluster.get(settings), "data") ?? {};
  const [key = ""] = Object.keys(data);
  expect(await reportSubjectsOf(quickStart)).toEqual([]);

  await quickStart.cluster.patch(
    settings,
    { merge: { data: { [key]: "verbose" } } },
    { fieldManager: "other-manager" },
  );

  await eventually(
    "the report commit exists",
    async () => (await reportSubjectsOf(quickStart)).length === 1,
  );
  expect(await reportSubjectsOf(quickStart)).toEqual([
    `Drift of example on demo: ConfigMap/shop/settings data.${key} by other-manager`,
  ]);
  const firstReport: unknown = JSON.parse(
    await git(quickStart.repository, ["show", `${REPORT_BRANCH}:drift-reports/demo/example.json`]),
  );
  expect(firstReport).toMatchObject({
    entries: [{ path: `/data/${key}`, live: "verbose", manager: "other-manager" }],
  });
});

test("the first start serves the page and syncs; a kubectl edit is reverted and reported", async () => {
  const page = await request(quickStart.pageUrl);
  expect(page.statusCode).toBe(200);
  expect(await page.body.text()).toContain("in sync");
  const before = await imageOfWeb(quickStart);

  const edited = await kubectl(["edit", "-n", "shop", "deployment/web"], {
    kubeconfig: quickStart.kubeconfig,
    editor: "sed -i s/shop-web:1.4.0/shop-web:6.6.6/",
  });

  expect(edited).toMatchObject({ code: 0, stdout: "deployment.apps/web edited\n" });
  await eventually("the edit is reverted", async () => (await imageOfWeb(quickStart)) === before);
  await eventually("the report has the edit", async () => {
    const report = await git(quickStart.repository, ["show", `${REPORT}.md`]);
    return report.includes("kubectl-edit") && report.includes("6.6.6");
  });
  expect(quickStart.agent.output()).toContain("kubectl-edit changed");
});

test("on the embedded cluster, an upgrade in one commit rolls out Elasticsearch, Kibana, then APM Server", async () => {
  const versions = await watchVersions(quickStart.cluster.address, ELASTIC_API_PATHS);

  await upgradeElastic(quickStart);

  await eventually("the last object, ApmServer, runs 9.1.0", () =>
    versions.changes().includes("ApmServer runs 9.1.0"),
  );
  await versions.stop();
  // "wants" is the version in the spec, and "runs" the version in the status.
  const steps = ["Elasticsearch", "Kibana", "ApmServer"].flatMap((kind) => [
    `${kind} wants 9.1.0`,
    `${kind} runs 9.1.0`,
  ]);
  expect(versions.changes().filter((each) => each.endsWith("9.1.0"))).toEqual(steps);
});

test("on the embedded cluster, fields added by three other managers are removed, and nothing else changes", async () => {
  const { cluster } = quickStart;
  const before = await cluster.get(WEB);

  await cluster.patch(
    WEB,
    {
      strategic: {
        spec: {
          template: {
            spec: {
              volumes: [{ name: "extra", emptyDir: {} }],
              containers: [{ name: "web", volumeMounts: [{ name: "extra", mountPath: "/x" }] }],
            },
          },
        },
      },
    },
    { fieldManager: "somebody" },
  );
  const typeMeta = { apiVersion: "apps/v1", kind: "Deployment" };
  const metadata = { name: "web", namespace: "shop" };
  await cluster.apply(
    { ...typeMeta, metadata: { ...metadata, labels: { team: "x" } } },
    { fieldManager: "labeller" },
  );
  await kubectl(["annotate", "-n", "shop", "deployment/web", "note=1"], quickStart);

  await eventually("the three additions are removed", async () => {
    expect(withoutVolatileFields(await cluster.get(WEB))).toEqual(withoutVolatileFields(before));
    return true;
  });
  expect(generationOf(await cluster.get(WEB))).toBeGreaterThan(generationOf(before) ?? 0);
});

test("SIGINT stops the agent with exit code 0", async () => {
  quickStart.agent.signal("SIGINT");
  expect(await quickStart.agent.exited).toMatchObject({ code: 0 });
});

/** The object without the fields that change with every write. */
function withoutVolatileFields(object: JsonObject): JsonObject {
  const { status: _status, ...otherFields } = object;
  const {
    resourceVersion: _version,
    generation: _generation,
    managedFields: _fields,
    ...metadata
  } = objectAt(object, "metadata") ?? {};
  const { "deployment.kubernetes.io/revision": _revision, ...annotations } =
    objectAt(metadata, "annotations") ?? {};
  return { ...otherFields, metadata: { ...metadata, annotations } };
}

async function upgradeElastic({ repository }: QuickStart): Promise<void> {
  for (const file of ["elasticsearch", "kibana", "apm-server"]) {
    const path = join(repository, "elastic", `${file}.yaml`);
    await writeFile(path, (await readFile(path, "utf8")).replace("8.19.2", "9.1.0"));
  }
  await git(repository, ["commit", "-qam", "Elastic 9.1.0"]);
}
