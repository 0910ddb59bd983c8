import { expect, test } from "vitest";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import type { ApplyRequest } from "../../../../src/ports/cluster-port.ts";
import { makeStackPair, openFirst } from "../../../support/agent/stack-pair.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

function taggedDeployment(name: string, tag: string, metadata: JsonObject = {}): JsonObject {
  return deployment(name, {
    metadata,
    pod: { containers: [{ name: "web", image: `web:${tag}` }] },
  });
}

async function sync(stack: TestStack, ...objects: readonly JsonObject[]): Promise<void> {
  await stack.commit(manifestFiles(...objects));
  const status = await stack.sync();
  expect(status.objects.flatMap(({ blockers }) => blockers)).toEqual([]);
  // `refusals` lists the errors of rejected manifests and requests.
  expect(status).toMatchObject({ inSync: true, refusals: [] });
}

async function remove(stack: TestStack, object: JsonObject): Promise<void> {
  const [file = ""] = Object.keys(manifestFiles(object));
  await stack.commit({ [file]: null });
}

function stateConfigMapOf({ agentNamespace: namespace, name }: TestStack) {
  return { apiVersion: "v1", kind: "ConfigMap", namespace, name: `lockstep-${name}` };
}

// A test stack runs as a ServiceAccount with the RBAC roles that Lockstep generates for it. These
// tests check that the roles permit each operation.
describeReal("the generated roles", () => {
  test.concurrent.for([
    { what: "without a ConfigMap", hasSettings: false },
    { what: "with a ConfigMap in another namespace", hasSettings: true },
  ])("a stack $what rolls back", async ({ hasSettings }, { onTestFinished }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const configMaps = hasSettings
      ? [configMapManifest("a", {}, { namespace: await freshNamespace() })]
      : [];
    await sync(stack, taggedDeployment("web", "1.0.0"), ...configMaps);
    await sync(stack, taggedDeployment("web", "2.0.0"));
    await sync(stack, taggedDeployment("web", "1.0.0"));
    const live = await admin().get(addressIn(stack.namespace, deployment("web")));
    expect(JSON.stringify(live["spec"])).toContain("web:1.0.0");
    expect(stack.user.name).toMatch(/^system:serviceaccount:/);
  });

  test("a rollback waits for a dependent in a stack that another replica leads", async () => {
    const stackPair = await makeStackPair();
    const first = await openFirst(stackPair);
    const second = await openTestStack({
      name: stackPair.names[1],
      agentNamespace: first.agentNamespace,
      repository: stackPair.repositories.get(stackPair.names[1]),
      // A separate registry stands for another replica.
      agentStacks: { names: [], registry: new StackRegistry() },
    });
    const annotations = { "lockstep.dev/after": `Deployment.apps/${first.namespace}/db@lockstep` };
    await sync(first, taggedDeployment("db", "2.0.0"));
    await sync(
      second,
      withMetadata(taggedDeployment("api", "2.0.0"), { annotations }),
      service("api"),
    );

    await first.commit(manifestFiles(taggedDeployment("db", "1.0.0")));
    await runPasses(first, 2);
    // A blocker reads `<target> <reason> wants <required state> has <current state>`.
    expect(blockersOf(first, idIn(first.namespace, deployment("db")))).toEqual([
      "Deployment/api VersionAhead wants 1.0.0 has 2.0.0",
    ]);
    await sync(second, withMetadata(taggedDeployment("api", "1.0.0"), { annotations }));
    await passUntil(first, "db is downgraded", ({ inSync }) => inSync);
  });

  test("a rollback waits for a raise that another replica is about to send", async () => {
    const stackPair = await makeStackPair();
    const first = await openFirst(stackPair);
    let blockers: readonly string[] = [];
    async function beforeApply({ ref, body }: ApplyRequest): Promise<void> {
      if (ref.id.name !== "api" || !JSON.stringify(body).includes("web:2.0.0")) return;
      await first.commit(manifestFiles(taggedDeployment("db", "1.0.0")));
      await first.pass();
      blockers = blockersOf(first, idIn(first.namespace, deployment("db")));
    }
    const second = await openTestStack({
      name: stackPair.names[1],
      agentNamespace: first.agentNamespace,
      repository: stackPair.repositories.get(stackPair.names[1]),
      agentStacks: { names: [], registry: new StackRegistry() },
      wrapCluster: (cluster) => interpose(cluster, { beforeApply }),
    });
    const annotations = { "lockstep.dev/after": `Deployment.apps/${first.namespace}/db@lockstep` };
    await sync(first, taggedDeployment("db", "2.0.0"));
    await sync(second, taggedDeployment("api", "2.0.0", { annotations }));
    expect(blockers).toEqual([
      "Deployment/api RollingOut wants 1.0.0 has its stack is raising it to 2.0.0",
    ]);
  });

  test("a new stack's search for its objects is denied only a few lists", async () => {
    const stack = await openTestStack();
    const mark = await auditMark();
    await sync(stack, configMapManifest("a", {}));
    const entries = await auditSince(mark, { user: stack.user.name });
    expect(entries.filter(({ code }) => code === 403).length).toBeLessThan(10);
  });

  test("a kind is removed from the ApplySet's kinds when its last object is pruned", async () => {
    const stack = await openTestStack();
    const namespace = await freshNamespace();
    await sync(stack, service("web"), configMapManifest("a", {}, { namespace }));
    await remove(stack, service("web"));
    await passUntil(
      stack,
      "the Service is pruned",
      ({ inSync, orphans }) => inSync && orphans.length === 0,
    );
    await sync(stack, configMapManifest("b", {}, { namespace }));
    const state = await admin().get(stateConfigMapOf(stack));
    expect(annotationOf(state, "applyset.kubernetes.io/contains-group-kinds")).toBe("ConfigMap");
    expect(stack.reconciler.status.lints).toEqual([]);
  });

  test("an orphan is pruned if its kind is in enforce mode, even after the stored status is lost", async () => {
    const stack = await openTestStack({
      config: [
        "mode: observe",
        "modes: [{ kind: Service, mode: enforce }, { kind: ConfigMap, mode: enforce }]",
      ],
    });
    await sync(stack, service("web"), configMapManifest("a", {}));
    await admin().patch(stateConfigMapOf(stack), { merge: { data: { "status.json": null } } });
    await remove(stack, service("web"));
    expect(await stack.sync()).toMatchObject({ inSync: true, orphans: [] });
    expect(await admin().find(addressIn(stack.namespace, service("web")))).toBeUndefined();
  });

  test("an admission policy with parameters is applied", async () => {
    requireFeature("ValidatingAdmissionPolicy");
    const stack = await openTestStack();
    const { name, namespace } = stack;
    const apiVersion = "admissionregistration.k8s.io/v1";
    const rule = { apiGroups: [`${name}.test`], apiVersions: ["v1"], operations: ["CREATE"] };
    const policy = {
      apiVersion,
      kind: "ValidatingAdmissionPolicy",
      metadata: { name },
      spec: {
        paramKind: { apiVersion: "v1", kind: "LimitRange" },
        matchConstraints: { resourceRules: [{ ...rule, resources: ["things"] }] },
        validations: [{ expression: "true" }],
      },
    };
    await sync(stack, policy, {
      apiVersion,
      kind: "ValidatingAdmissionPolicyBinding",
      metadata: { name },
      spec: {
        policyName: name,
        validationActions: ["Audit"],
        paramRef: { name: "limits", namespace, parameterNotFoundAction: "Allow" },
      },
    });
    expect(textAt(await admin().get(objectAddressOf(policy)), "spec", "paramKind", "kind")).toBe(
      "LimitRange",
    );
  });
});
