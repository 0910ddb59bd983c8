import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import {
  admin,
  describeReal,
  reserveUser,
  type TestUser,
} from "../../../support/cluster/real-cluster.ts";
import type { Files } from "../../../support/git/git-repository.ts";
import {
  addressIn,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import { NEW, OLD } from "../../../support/rollout/elastic-stack.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

function targetFiles(version: string): Files {
  return manifestFiles(elasticObject("Elasticsearch", { name: "logs" }, { version }));
}

function dependentObject(version: string): JsonObject {
  const spec = { version, elasticsearchRef: { name: "logs" } };
  return elasticObject("Kibana", { name: "ui" }, spec);
}

/** A stack with the target at the higher version, rolled out. */
async function openStackWithTarget(user?: TestUser): Promise<TestStack> {
  const stack = await openTestStack(user === undefined ? {} : { user });
  await stack.commit(targetFiles(NEW));
  await rollOutAll(stack, [elasticTarget("Elasticsearch", stack.namespace, "logs")]);
  return stack;
}

/** Opens an unrelated agent's stack in the same namespace. */
async function openOtherStack({ namespace }: TestStack): Promise<TestStack> {
  return openTestStack({ namespace });
}

function hasNoBlockers({ objects }: TestStack["reconciler"]["status"]): boolean {
  return objects.every(({ blockers }) => blockers.length === 0);
}

async function liveVersion({ namespace }: TestStack): Promise<string | undefined> {
  const live = await admin().get(elasticTarget("Elasticsearch", namespace, "logs"));
  return textAt(live, "spec", "version");
}

/** The agent's gets and lists since the mark. */
async function readsSince({ user }: TestStack, mark: number): Promise<readonly string[]> {
  const entries = await auditSince(mark, { user: user.name });
  return entries.filter(({ verb }) => verb === "list" || verb === "get").map(summarizeEntry);
}

/** A user with full access to `READABLE_GROUPS`, but none to Kibanas. `widen` grants all groups. */
async function createRestrictedUser(): Promise<{ user: TestUser; widen: () => Promise<unknown> }> {
  const user = await reserveUser({ isAdmin: false });
  const apiGroup = "rbac.authorization.k8s.io";
  const metadata = { name: user.name };
  function roleFor(apiGroups: readonly string[]): JsonObject {
    const rules = [{ apiGroups, resources: ["*"], verbs: ["*"] }];
    return { apiVersion: `${apiGroup}/v1`, kind: "ClusterRole", metadata, rules };
  }
  await admin().create(roleFor(READABLE_GROUPS));
  await admin().create({
    apiVersion: `${apiGroup}/v1`,
    kind: "ClusterRoleBinding",
    metadata,
    roleRef: { apiGroup, kind: "ClusterRole", name: user.name },
    subjects: [{ kind: "User", apiGroup, name: user.name }],
  });
  return {
    user,
    widen: async () => admin().apply(roleFor(["*"]), { fieldManager: "admin", force: true }),
  };
}

/** The API groups that the restricted user may access. Kibana's group is left out. */
const READABLE_GROUPS = [
  "",
  "agent.k8s.elastic.co",
  "apiextensions.k8s.io",
  "apiregistration.k8s.io",
  "apm.k8s.elastic.co",
  "apps",
  "autoscaling",
  "batch",
  "beat.k8s.elastic.co",
  "coordination.k8s.io",
  "elasticsearch.k8s.elastic.co",
  "enterprisesearch.k8s.elastic.co",
  "events.k8s.io",
  "keda.sh",
  "logstash.k8s.elastic.co",
  "maps.k8s.elastic.co",
];

describeReal("Downgrades with dependents that the agent does not manage", () => {
  test("a target is not downgraded below a dependent in another agent's stack", async () => {
    const first = await openStackWithTarget();
    const second = await openOtherStack(first);
    const ui = elasticTarget("Kibana", first.namespace, "ui");
    await second.commit(manifestFiles(dependentObject(NEW)));
    await rollOutAll(second, [ui]);

    const mark = await auditMark();
    await first.commit(targetFiles(OLD));
    const id = elasticId("Elasticsearch", first.namespace, "logs");
    // A blocker reads `<target> <reason> wants <required> has <observed>`.
    const expectedBlockers = [`Kibana/ui VersionAhead wants ${OLD} has ${NEW}`];
    const planned = (await first.preview()).objects.find((each) => each.id === id);
    expect(planned).toMatchObject({ action: "hold", blockers: [{ reason: "VersionAhead" }] });
    await runPasses(first, 3);
    expect(blockersOf(first, id)).toEqual(expectedBlockers);

    // From now on, a watch tracks the dependent.
    const watchingMark = await auditMark();
    await runPasses(first, 3);
    expect(blockersOf(first, id)).toEqual(expectedBlockers);
    expect(await readsSince(first, watchingMark)).toEqual([]);
    expect(await writesSince(first, mark)).toEqual([]);

    await second.commit(manifestFiles(dependentObject(OLD)));
    await passUntil(second, "the dependent is downgraded", ({ objects }) =>
      objects.every(({ phase }) => phase === "ApplyingChanges"),
    );
    await runPasses(first, 2);
    expect(await writesSince(first, mark)).toEqual([]);
    await rollOut(ui);
    await passUntil(first, "the target is downgraded", hasNoBlockers);
    expect(await liveVersion(first)).toBe(OLD);
  });

  test("a manually created dependent holds its target until it is deleted", async () => {
    const stack = await openStackWithTarget();
    const { namespace } = stack;
    const ui = elasticTarget("Kibana", namespace, "ui");
    const object = dependentObject(NEW);
    await admin().create({ ...object, metadata: { name: "ui", namespace } });
    await rollOut(ui);
    stack.start();
    await stack.commit(targetFiles(OLD));
    const id = elasticId("Elasticsearch", namespace, "logs");
    await stack.until("the downgrade is held", () => blockersOf(stack, id).length > 0);
    expect(blockersOf(stack, id)).toEqual([`Kibana/ui VersionAhead wants ${OLD} has ${NEW}`]);
    await admin().delete(ui);
    await stack.until("the target is downgraded", hasNoBlockers);
    expect(await liveVersion(stack)).toBe(OLD);
  });

  test("an ordering annotation is honoured on another stack's object, but not on an unmanaged object", async () => {
    const first = await openTestStack();
    const { namespace } = first;
    await first.commit(manifestFiles(deploymentAt("db", "2.0.0")));
    await first.sync();
    const second = await openOtherStack(first);
    // `@lockstep` waits until the target runs at least the dependent's version.
    const ordering = { annotations: { "lockstep.dev/after": "Deployment.apps/db@lockstep" } };
    const api = withMetadata(deploymentAt("api", "2.0.0"), ordering);
    await second.commit(manifestFiles(api));
    expect(await second.sync()).toMatchObject({ inSync: true });
    const unmanaged = withMetadata(deploymentAt("other", "2.0.0"), ordering);
    await admin().create({ ...unmanaged, metadata: { name: "other", namespace, ...ordering } });

    await first.commit(manifestFiles(deploymentAt("db", "1.0.0")));
    await runPasses(first, 3);
    const id = idIn(namespace, deploymentAt("db", "1.0.0"));
    expect(blockersOf(first, id)).toEqual(["Deployment/api VersionAhead wants 1.0.0 has 2.0.0"]);
    await admin().delete(addressIn(namespace, api));
    await passUntil(first, "the target is downgraded", hasNoBlockers);
    expect(await first.sync()).toMatchObject({ inSync: true });
  });

  test("a target is not downgraded while a dependent kind cannot be listed, and the status gives advice", async () => {
    const { user, widen } = await createRestrictedUser();
    const stack = await openStackWithTarget(user);
    const id = elasticId("Elasticsearch", stack.namespace, "logs");
    const mark = await auditMark();
    await stack.commit(targetFiles(OLD));
    await runPasses(stack, 3);
    // Other tests may have added kinds that this user cannot list either.
    expect(blockersOf(stack, id)).toContainEqual(
      expect.stringMatching(
        /^Kibana\/\* Unreadable wants 8.19.2 has its objects cannot be listed \(.+\), so a dependent may still run .+; grant the agent get, list and watch on this kind/,
      ),
    );
    expect(await writesSince(stack, mark)).toEqual([]);
    await widen();
    await passUntil(stack, "the target is downgraded", hasNoBlockers);
    expect(await liveVersion(stack)).toBe(OLD);
  });
});

function deploymentAt(name: string, tag: string): JsonObject {
  return deployment(name, { pod: { containers: [{ name: "web", image: `web:${tag}` }] } });
}
