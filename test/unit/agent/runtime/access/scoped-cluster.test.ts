import { expect, test } from "vitest";
import { ScopedCluster } from "../../../../../src/agent/runtime/access/scoped-cluster.ts";
import { hasCaughtUp } from "../../../../../src/agent/runtime/selections.ts";
import { OtherStacks } from "../../../../../src/agent/stacks/other-stacks.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import {
  AccessPolicy,
  mayOverlap,
  mayReadStack,
} from "../../../../../src/core/config/access/policy.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";
import { parseKind } from "../../../../../src/core/model/object/object-id.ts";
import { FakeCluster } from "../../../../support/agent/fake-cluster.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  CONFIG_MAPS,
  configMap,
  configMapRef,
  namesIn,
} from "../../../../support/cluster/config-maps.ts";

/** Parses a configuration of the stacks `s0`, `s1`, …. Each argument has a stack's settings. */
function configOf(...stacks: string[]) {
  const entries = stacks.map(
    (settings, index) => `{ name: s${index}, source: { url: s${index}.git }, ${settings} }`,
  );
  const parsed = parseConfig(
    `{ cluster: { name: c, connect: kubeconfig }, agent: { namespace: agents }, stacks: [${entries.join()}] }`,
    "config.yaml",
  );
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value.config;
}

/** The policy of the stack `s0` with these settings. A second stack, `s1`, has no restrictions. */
function policyOf(settings: string, parent?: object): AccessPolicy {
  const config = configOf(settings, "");
  return new AccessPolicy(config, { ...config.stacks[0], parent });
}

test("no stack reads, writes or looks up the sessions of any agent's page", () => {
  const policy = policyOf("namespace: agents");
  const id = { group: "", kind: "Secret", namespace: "other", name: "lockstep.sessions.lockstep" };
  for (const denial of [policy.denyRead(id), policy.denyWrite(id), policy.denyLookup(id, true)]) {
    expect(denial).toBe("the name is reserved for the agent");
  }
});

test.each([
  ["allow: { namespaces: [shop] }", "Secret/shop/a", true],
  ["allow: { namespaces: [shop] }", "Secret/bank/a", false],
  ["allow: { namespaces: [shop] }", "Namespace//shop", true],
  ["allow: { namespaces: [shop], kinds: [Namespace] }", "Namespace//bank", false],
  ["allow: { namespaces: [shop] }", "PersistentVolume//a", false],
  ["allow: { namespaces: [shop], kinds: [PersistentVolume] }", "PersistentVolume//a", true],
  ["allow: { kinds: [ConfigMap] }", "Secret/shop/a", false],
  ["serviceAccount: a", "Deployment.apps/agents/lockstep", false],
  ["serviceAccount: a", "Secret/agents/lockstep-digest-keys", false],
  ["allow: { namespaces: [], kinds: [] }", "Deployment.apps/agents/lockstep", true],
  ["", "ConfigMap/agents/lockstep-s1", false],
  ["", "Secret/agents/lockstep-s1-inputs", false],
  ["", "Secret/agents/lockstep-s1", true],
])("a stack with `%s` may write %s: %s", (settings, id, isAllowed) => {
  const [kind, namespace, name] = id.split("/");
  expect(policyOf(settings).denyWrite({ ...parseKind(kind), namespace, name }) === undefined).toBe(
    isAllowed,
  );
});

test.each([
  ["", "serviceAccount: a", true],
  ["serviceAccount: a", "", false],
  ["serviceAccount: shop/a", "namespace: shop, serviceAccount: a", true],
  ["serviceAccount: shop/a", "serviceAccount: bank/a", false],
  ["allow: { namespaces: [shop] }", "allow: { namespaces: [bank] }", false],
])(
  "a stack with `%s` may read the state of one with `%s`: %s",
  (viewerSettings, otherSettings, isVisible) => {
    const { stacks } = configOf(viewerSettings, otherSettings);
    expect(mayReadStack(stacks[0], stacks[1])).toBe(isVisible);
  },
);

test("a cluster-wide selection covers only the allowed namespaces", async () => {
  const fake = new FakeCluster();
  const cluster = new ScopedCluster(fake, policyOf("allow: { namespaces: [a, b] }"), []);
  const watch = cluster.watch(CONFIG_MAPS, () => {});
  for (const name of ["a", "b", "c"]) fake.put(configMap(name, name));
  expect([namesIn(watch), (await cluster.list(CONFIG_MAPS)).length]).toEqual([["a", "b"], 2]);
  fake.remove("ConfigMap/a/a");
  expect(namesIn(watch)).toEqual(["b"]);
  await expect(
    cluster.delete({ ref: configMapRef("c", "c"), uid: "", resourceVersion: "" }),
  ).rejects.toMatchObject({ code: "forbidden" });
});

test("the watch of each namespace catches up with a write independently", () => {
  const [upToDateCluster, laggingCluster] = [new FakeCluster(), new FakeCluster()];
  const fake = new FakeCluster();
  fake.watch = (selection, onChange) =>
    (selection.namespace === "a" ? upToDateCluster : laggingCluster).watch(selection, onChange);
  const watch = new ScopedCluster(fake, policyOf("allow: { namespaces: [a, b] }"), []).watch(
    CONFIG_MAPS,
    () => {},
  );
  const [inA, inB] = ["a", "b"].map((namespace) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace, name: "x", resourceVersion: "7" },
  }));
  upToDateCluster.put(inA);
  expect([hasCaughtUp(watch.state(), inA), hasCaughtUp(watch.state(), inB)]).toEqual([true, false]);
});

test("a tenant sees the object keys of a stack with other permissions, but not its manifests or rollouts", async () => {
  const bank = openFakeStack({ name: "bank" });
  bank.source.commit({ "a.yaml": configMapText("a", "1") });
  await bank.reconciler.source.fetch();
  await bank.reconciler.pass();
  await bank.reconciler.pass();
  const registry = new StackRegistry();
  registry.add("bank", bank.reconciler);
  const { setup } = openFakeStack({ sibling: { name: "bank", source: bank.source } }).reconciler;
  const visibleCounts = configOf("", "serviceAccount: a").stacks.map((config) => {
    const others = new OtherStacks(
      { ...setup, config },
      registry,
      async () => bank.reconciler.status,
    );
    const [{ keys, manifests, rollouts }] = others.describe(new Set()).all();
    return [keys?.size, manifests.length, rollouts?.size];
  });
  // The first row is for an unrestricted stack, and the second for the tenant.
  expect(visibleCounts).toEqual([
    [1, 1, 1],
    [1, 0, 0],
  ]);
});

test("only stacks with disjoint namespaces are independent", () => {
  const { stacks } = configOf(
    ...["a", "a, b", "", "b"].map((each) => `allow: { namespaces: [${each}] }`),
  );
  // The empty list allows every namespace.
  expect(stacks.map((otherStack) => mayOverlap(stacks[0], otherStack))).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test("a read that the policy forbids marks the blocker as denied, and is reported as an error", async () => {
  const fake = openFakeStack({ config: ["allow: { namespaces: [shop] }"] });
  fake.source.commit({
    "a.yaml": configMapText("a", "1", "{ lockstep.dev/after: ConfigMap/bank/b }"),
  });
  await fake.reconciler.source.fetch();
  const { status } = await fake.reconciler.pass({ isPreview: true });
  expect(status.objects[0]?.blockers).toMatchObject([{ reason: "Unreadable", denied: true }]);
  // `refusals` are the errors from the API server, Git or the forge.
  expect(status.refusals).toMatchObject([{ code: "forbidden" }]);
});
