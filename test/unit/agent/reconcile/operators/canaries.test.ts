import { describe, expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../../src/core/model/object/json.ts";
import { resource } from "../../../../support/drift/operated-stack.ts";
import {
  configMapManifest,
  deployment,
  withMetadata,
} from "../../../../support/manifests/kube-manifests.ts";
import { workload } from "../../../../support/restarts/fake-restart-stack.ts";
import {
  CANARY,
  FlaggerStack,
  PRIMARY,
  TARGET,
} from "../../../../support/rollout/flagger-stack.ts";

const API = "StatefulSet.apps/shop/api";
const TARGET_REF = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
const CANARY_MANIFEST = resource("Canary.flagger.app", "web", { targetRef: TARGET_REF });
const ERROR_GRACE_MS = 11_000;

interface Release {
  readonly version?: string;
  readonly config?: string;
  readonly secret?: string;
  readonly container?: JsonObject;
  readonly pod?: JsonObject;
  readonly annotations?: JsonObject;
  readonly api?: string;
  readonly gate?: string;
  readonly canary?: readonly JsonObject[];
}

function manifestsOf(release: Release): readonly JsonObject[] {
  const { version = "1.1.0", config = "a", secret = "YQ==", api = "1.1.0", gate = "" } = release;
  const container = {
    name: "web",
    image: `web:${version}`,
    args: ["-a", "-b"],
    env: ["A", "B"].map((name) => ({ name, value: "1" })),
    envFrom: [{ configMapRef: { name: "cfg" } }, { secretRef: { name: "db" } }],
    ...release.container,
  };
  const template = {
    metadata: { labels: { app: "web" }, annotations: release.annotations ?? { sum: "1" } },
    spec: { containers: [container], ...release.pod },
  };
  const dependent = withMetadata(
    workload("api", { containers: [{ name: "api", image: `api:${api}` }] }),
    { annotations: { "lockstep.dev/after": `Deployment.apps/web${gate}` } },
  );
  return [
    configMapManifest("cfg", { x: config }),
    { ...configMapManifest("db", { x: secret }), kind: "Secret" },
    deployment("web", { spec: { template } }),
    dependent,
    ...(release.canary ?? [CANARY_MANIFEST]),
  ];
}

async function open(release: Release = {}, config?: readonly string[]): Promise<FlaggerStack> {
  const stack = new FlaggerStack(config);
  if (release.canary?.length === 0) stack.put(CANARY_MANIFEST);
  await stack.commit(...manifestsOf(release));
  await stack.initialize();
  expect(stack.status.inSync).toBe(true);
  return stack;
}

async function fail(stack: FlaggerStack, release: Release): Promise<void> {
  await stack.commit(...manifestsOf(release));
  await stack.setPhase("Progressing");
  await stack.setPhase("Failed");
  await stack.settle(ERROR_GRACE_MS);
  expect(stack.phaseOf(TARGET)).toBe("Stalled");
}

function apiImage(stack: FlaggerStack): string | undefined {
  return textAt(stack.live(API), "spec", "template", "spec", "containers", 0, "image");
}

const CHANGES: [string, Release][] = [
  ["an image", { version: "1.2.0" }],
  ["a ConfigMap", { config: "b" }],
  ["a Secret", { secret: "Yg==" }],
];

test.each<[string, Release]>([
  ...CHANGES,
  ["a removed variable", { container: { env: [{ name: "A", value: "1" }] } }],
  ["the order of arguments", { container: { args: ["-b", "-a"] } }],
  ["an annotation", { annotations: { sum: "2" } }],
  ["a removed annotation", { annotations: { "a.toolkit.fluxcd.io/b": "c" } }],
  ["a scheduling rule", { pod: { nodeSelector: { pool: "a" } } }],
  ["a ConfigMap, if the Canary is not in Git,", { config: "b", canary: [] }],
])("a change of %s holds dependents until the primary has it", async (_, change) => {
  const stack = await open(change.canary ? { canary: [] } : {});
  await stack.commit(...manifestsOf({ ...change, api: "1.1.1" }));
  expect([stack.phaseOf(TARGET), apiImage(stack)]).toEqual(["ApplyingChanges", "api:1.1.0"]);
  expect(stack.records[0]?.outcome).toBe("in-progress");
  await stack.promote("Finalising");
  expect([stack.status.inSync, apiImage(stack)]).toEqual([false, "api:1.1.0"]);
  await stack.setPhase("Succeeded");
  expect([stack.status.inSync, apiImage(stack)]).toEqual([true, "api:1.1.1"]);
});

describe("what starts no analysis holds nothing", () => {
  test("the metadata of the target and its ConfigMap", async () => {
    const stack = await open();
    const manifests = manifestsOf({ api: "1.1.1" });
    const labelled = manifests.map((each) =>
      each.kind === "Canary" ? each : withMetadata(each, { labels: { a: "b" } }),
    );
    await stack.commit(...labelled);
    expect([stack.status.inSync, apiImage(stack)]).toEqual([true, "api:1.1.1"]);
  });

  test("a ConfigMap that Flagger does not copy", async () => {
    const container = { envFrom: [{ configMapRef: { name: "untracked" } }] };
    const stack = await open({ container });
    await stack.commit(...manifestsOf({ container, config: "b" }));
    expect(stack.status.inSync).toBe(true);
  });

  test("what others add to the primary", async () => {
    const stack = await open();
    const template = { metadata: { annotations: { reloaded: "now" } } };
    await stack.editAs("reloader", PRIMARY, { spec: { template } });
    expect(stack.status.inSync).toBe(true);
  });

  test("a restart of the agent, after which an idle pass sends no request", async () => {
    const stack = await open();
    await stack.restartAgent();
    await stack.settle();
    const requestCount = stack.cluster.requests.length;
    await stack.settle();
    expect([stack.status.inSync, stack.cluster.requests.length]).toEqual([true, requestCount]);
  });
});

describe.each(CHANGES)("after the analysis of %s has failed", (_, change) => {
  test("it stays stalled across a restart, and a revert is in sync at once", async () => {
    const stack = await open();
    await fail(stack, change);
    await stack.restartAgent();
    await stack.pass();
    expect(stack.status.inSync).toBe(false);
    await stack.settle(ERROR_GRACE_MS);
    expect(stack.phaseOf(CANARY)).toBe("Stalled");
    await stack.commit(...manifestsOf({}));
    expect(stack.status.inSync).toBe(true);
  });

  test("a fix is rolling out until Flagger has looked at it", async () => {
    const stack = await open();
    await fail(stack, change);
    await stack.settle(3_600_000);
    await stack.commit(...manifestsOf({ ...change, config: "fixed" }));
    await stack.settle(60_000);
    expect([TARGET, CANARY].map((id) => stack.phaseOf(id))).toEqual([
      "ApplyingChanges",
      "ApplyingChanges",
    ]);
    await stack.setPhase("Failed");
    await stack.settle(ERROR_GRACE_MS);
    expect(stack.phaseOf(CANARY)).toBe("Stalled");
  });
});

test("the rollout of a ConfigMap is responsible for the target's pods", async () => {
  const stack = await open();
  await stack.settle(86_400_000);
  await stack.commit(...manifestsOf({ config: "b" }));
  expect(stack.records[0]?.watch?.workloads).toContainEqual(
    expect.objectContaining({ id: TARGET, rollout: 2, hasNewPods: true }),
  );
});

function withStableFor(release: Release): readonly JsonObject[] {
  const annotations = { "lockstep.dev/stable-for": "1m" };
  return manifestsOf(release).map((each) =>
    each["kind"] === "Deployment" ? withMetadata(each, { annotations }) : each,
  );
}

test("stableFor also holds the dependents of a target whose pods only a ConfigMap replaces", async () => {
  const stack = await open();
  await stack.commit(...withStableFor({}));
  await stack.settle(120_000);
  await stack.commit(...withStableFor({ config: "b", api: "1.1.1" }));
  await stack.promote("Succeeded");
  expect(apiImage(stack)).toBe("api:1.1.0");
  await stack.settle(61_000);
  expect(apiImage(stack)).toBe("api:1.1.1");
});

test("a failure stands if a copied Secret cannot be compared", async () => {
  const stack = await open();
  stack.cluster.remove("Secret/shop/db-primary");
  await fail(stack, { secret: "Yg==" });
  expect(stack.status.objects.find(({ id }) => id === CANARY)?.cause?.message).toContain(
    "Secret db cannot be compared with the primary's copy",
  );
});

test.each(["", "@lockstep", "@>=1.2.0"])(
  "a failed canary never opens the gate web%s",
  async (gate) => {
    const stack = await open({ gate: gate === "@lockstep" ? gate : "" });
    await fail(stack, { version: "1.2.0", api: "1.2.0", gate });
    expect(apiImage(stack)).toBe("api:1.1.0");
    expect(stack.status.objects.find(({ id }) => id === TARGET)?.version?.running).toEqual([
      "1.1.0",
    ]);
  },
);

test("a failed Canary can be changed, although it waits for its target", async () => {
  const stack = await open();
  await fail(stack, { version: "1.2.0" });
  const canary = withMetadata(
    { ...CANARY_MANIFEST, spec: { targetRef: TARGET_REF, provider: "fixed" } },
    { annotations: { "lockstep.dev/after": "Deployment.apps/web" } },
  );
  await stack.commit(...manifestsOf({ version: "1.2.0", canary: [canary] }));
  expect(textAt(stack.live(CANARY), "spec", "provider")).toBe("fixed");
});

test("a failed Canary can be pruned", async () => {
  const stack = await open();
  await fail(stack, { version: "1.2.0" });
  await stack.commit(...manifestsOf({ version: "1.2.0", canary: [] }));
  await stack.confirmPrune();
  expect(stack.live(CANARY)).toEqual({});
});

test("each iteration of an analysis is progress", async () => {
  const stack = await open({}, ["gates: { progressDeadline: 60s }"]);
  await stack.commit(...manifestsOf({ version: "1.2.0" }));
  for (const iterations of [1, 2, 3]) {
    await stack.setPhase("Progressing", { iterations });
    await stack.settle(50_000);
    expect(stack.status.objects.filter(({ phase }) => phase === "Stalled")).toEqual([]);
  }
  await stack.settle(10_000);
  expect(stack.phaseOf(CANARY)).toBe("Stalled");
});
