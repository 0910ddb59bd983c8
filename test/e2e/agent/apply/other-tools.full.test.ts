import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { freshGroup, serveKind } from "../../../support/cluster/custom-kinds.ts";
import { type ObjectAddress, objectAddressOf } from "../../../support/cluster/kube-client.ts";
import {
  admin,
  describeReal,
  freshNamespace,
  realCluster,
} from "../../../support/cluster/real-cluster.ts";
import {
  BUILT_IN_COMMITS,
  customCommits,
  PLUGIN_SCHEMA,
} from "../../../support/manifests/everyday-commits.ts";
import { withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { programPath } from "../../../support/real/programs.ts";
import { run } from "../../../support/real/run.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { commitExactly } from "../../../support/stack/whole-commits.ts";

const GROUP = freshGroup();
const COMMITS = [...BUILT_IN_COMMITS, ...customCommits(`${GROUP}/v1alpha1`)].map((each, index) => ({
  ...each,
  index,
}));
const CLIENT_SIDE_TOOLS = ["kubectl", "helm3"] as const;
const TOOLS = [...CLIENT_SIDE_TOOLS, "helm"] as const;
const STEP_KEY = "example.org/step";
const PASSES_MAX = 6;
const MANUAL = new URL("../../../../docs/guides/manifests.md", import.meta.url);

type Commit = (typeof COMMITS)[number];
type Tool = (typeof TOOLS)[number];
type Step = "before" | "after";

/** The object, marked with its step. Its name is unique in the cluster, as cluster-scoped kinds need. */
function manifestOf(commit: Commit, step: Step, prefix: string): JsonObject {
  const metadata = { ...objectAt(commit[step], "metadata"), name: `${prefix}-${commit.index}` };
  return withMetadata({ ...commit[step], metadata }, { annotations: { [STEP_KEY]: step } });
}

function addressOf(namespace: string, manifest: JsonObject): ObjectAddress {
  const { namespace: _, ...address } = objectAddressOf(manifest);
  return address.kind.startsWith("Cluster") ? address : { ...address, namespace };
}

/** The live object, if this manifest was written to it. */
async function findWritten(
  namespace: string,
  manifest: JsonObject,
): Promise<JsonObject | undefined> {
  const live = await admin().find(addressOf(namespace, manifest));
  const [has, wants] = [live, manifest].map((each) =>
    textAt(each, "metadata", "annotations", STEP_KEY),
  );
  return has === wants ? live : undefined;
}

/** Plays all commits at once, since each tool goes on after an object that fails. Returns the objects that got through. */
async function playUnder(tool: Tool): Promise<ReadonlyMap<number, JsonObject>> {
  const namespace = await freshNamespace(tool);
  const folder = await mkdtemp(join(tmpdir(), "lockstep-chart-"));
  const file = join(folder, "templates", "all.yaml");
  await mkdir(join(folder, "templates"));
  await writeFile(join(folder, "Chart.yaml"), "{ apiVersion: v2, name: all, version: 1.0.0 }");
  const args = tool === "kubectl" ? ["apply", "-f", file] : ["upgrade", "--install", "all", folder];
  const written = new Map<number, JsonObject>();
  let commits = COMMITS;
  for (const step of ["before", "after"] as const) {
    const documents = commits.map((each) =>
      JSON.stringify(manifestOf(each, step, namespace), null, 1),
    );
    await writeFile(file, documents.map((each) => `---\n# object\n${each}\n`).join(""));
    // The tool fails if any object does, so the cluster tells which ones got through.
    await run([
      programPath(tool),
      ...args,
      "-n",
      namespace,
      "--kubeconfig",
      realCluster().kubeconfig,
    ]).catch(() => undefined);
    written.clear();
    for (const commit of commits) {
      const live = await findWritten(namespace, manifestOf(commit, step, namespace));
      if (live !== undefined) written.set(commit.index, live);
    }
    commits = commits.filter(({ index }) => written.has(index));
  }
  await rm(folder, { recursive: true });
  return written;
}

/** Commits the objects. Returns what keeps them from being applied and left alone. */
async function deploy(
  stack: TestStack,
  manifests: readonly JsonObject[],
): Promise<readonly string[]> {
  await commitExactly(stack, ...manifests);
  let faults: readonly string[] = [];
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    const before = await readContents(stack, manifests);
    const { problems, refusals } = await stack.pass();
    const after = await readContents(stack, manifests);
    faults = [
      ...problems.map(({ what }) => what),
      ...refusals.map(({ message }) => message),
      ...(after.includes(undefined) ? ["not applied"] : []),
      ...(before.join() === after.join() ? [] : ["still written"]),
    ];
    if (problems.length > 0 || faults.length === 0) break;
  }
  return faults;
}

async function readContents(
  stack: TestStack,
  manifests: readonly JsonObject[],
): Promise<readonly (string | undefined)[]> {
  const objects = await Promise.all(
    manifests.map(async (each) => findWritten(stack.namespace, each)),
  );
  return objects.map((each) => each && JSON.stringify(contentOf(each)));
}

const ALLOCATED_FIELDS = new Set(["clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort"]);

/** The object without metadata, status and what the server allocates. */
function contentOf({ metadata: _metadata, status: _status, ...content }: JsonObject): unknown {
  return JSON.parse(
    JSON.stringify(content, (key, value: unknown) =>
      ALLOCATED_FIELDS.has(key) ? undefined : value,
    ),
  );
}

describeReal("Everyday commits under Lockstep, kubectl and Helm", () => {
  const results = new Map<Tool, ReadonlyMap<number, JsonObject>>();

  beforeAll(async () => {
    await serveKind("Plugin", GROUP, { spec: PLUGIN_SCHEMA });
    await Promise.all(TOOLS.map(async (tool) => results.set(tool, await playUnder(tool))));
  });

  test.for(TOOLS)("%s deploys most of them", (tool, { expect }) => {
    expect(results.get(tool)?.size).toBeGreaterThan(COMMITS.length / 2);
  });

  test.concurrent.for(COMMITS)("$what", async (commit, { expect, onTestFinished }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const { namespace } = stack;
    // Lockstep creates one object, and takes over another whose defaults belong to Helm 3.
    const prefixes = [`new-${namespace}`, `old-${namespace}`] as const;
    const old = manifestOf(commit, "before", prefixes[1]);
    const path = await admin().pathOf({ ...addressOf(namespace, old), name: "" });
    const created = await admin().request({
      method: "POST",
      path: `${path}?fieldManager=helm`,
      body: old,
    });
    expect(created.status).toBe(201);
    const faults: string[] = [];
    for (const step of ["before", "after"] as const) {
      faults.push(
        ...(await deploy(
          stack,
          prefixes.map((each) => manifestOf(commit, step, each)),
        )),
      );
    }
    if (commit.difference !== undefined) {
      expect(faults).not.toEqual([]);
      expect(await readFile(MANUAL, "utf8")).toContain(`| ${commit.difference} `);
      return;
    }
    expect(faults).toEqual([]);
    const drift = stack.reconciler.status.drift.filter(({ action }) => action !== "ignored");
    expect(drift.filter(({ id }) => !(commit.hasRepeats && id.includes(prefixes[1])))).toEqual([]);
    const theirs = CLIENT_SIDE_TOOLS.flatMap(
      (tool) => results.get(tool)?.get(commit.index) ?? [],
    ).map(contentOf);
    if (theirs.length === 0 || commit.endsOtherwise || commit.hasRepeats) return;
    for (const prefix of prefixes) {
      const ours = await findWritten(namespace, manifestOf(commit, "after", prefix));
      expect(theirs).toContainEqual(contentOf(ours ?? {}));
    }
  });
});
