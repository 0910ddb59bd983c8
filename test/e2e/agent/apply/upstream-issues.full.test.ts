import { expect, test } from "vitest";
import { type JsonObject } from "../../../../src/core/model/object/json.ts";
import { freshGroup } from "../../../support/cluster/custom-kinds.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { configMapManifest, deployment } from "../../../support/manifests/kube-manifests.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import {
  commitExactly,
  commitExactlyAndSync,
  findLive,
} from "../../../support/stack/whole-commits.ts";

function withEnv(variable: JsonObject, metadata: JsonObject = {}): JsonObject {
  const containers = [{ name: "web", image: "web:1.0.0", env: [{ name: "MODE", ...variable }] }];
  return deployment("web", { metadata, pod: { containers } });
}

/** A CRD with these spec fields for each version. The last version is stored. */
function serverCrd(group: string, fields: Readonly<Record<string, JsonObject>>): JsonObject {
  const versions = Object.entries(fields).map(([name, properties], index, all) => ({
    name,
    served: true,
    storage: index === all.length - 1,
    schema: {
      openAPIV3Schema: { type: "object", properties: { spec: { type: "object", properties } } },
    },
  }));
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `servers.${group}` },
    spec: { group, scope: "Namespaced", names: { kind: "Server", plural: "servers" }, versions },
  };
}

function server(apiVersion: string, spec: JsonObject): JsonObject {
  return { apiVersion, kind: "Server", metadata: { name: "main" }, spec };
}

const STRING_SCHEMA = { type: "string" };

/** An annotation that holds an object until the ConfigMap `go` exists. */
const HELD = { annotations: { "lockstep.dev/after": "ConfigMap/go@exists" } };

describeReal("Problems reported against other tools", () => {
  // https://github.com/kubernetes/kubernetes/issues/46861
  test.concurrent("an environment variable can change from value to valueFrom after a takeover from Helm", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    await admin().create(withEnv({ value: "a" }, { namespace: stack.namespace }), {
      fieldManager: "helm",
    });
    await commitExactlyAndSync(stack, withEnv({ value: "a" }));
    // `commitExactlyAndSync` adds the ConfigMap `kept` to every commit.
    const changed = withEnv({ valueFrom: { configMapKeyRef: { name: "kept", key: "mode" } } });
    await commitExactlyAndSync(stack, changed);
    expect(await findLive(stack, changed)).toMatchObject(changed);
  });

  // https://github.com/devantler-tech/platform/issues/3271
  test.concurrent("pods start after the LimitRange of their namespace", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const limitRange = {
      apiVersion: "v1",
      kind: "LimitRange",
      metadata: { name: "limits", ...HELD },
      spec: { limits: [{ type: "Container", default: { cpu: "1m" } }] },
    };
    await commitExactly(stack, limitRange, deployment("web"));
    await stack.pass();
    expect(await findLive(stack, deployment("web"))).toBeUndefined();
    await commitExactlyAndSync(stack, limitRange, deployment("web"), configMapManifest("go", {}));
    await commitExactlyAndSync(stack, deployment("web"));
  });

  // https://github.com/fluxcd/flux/issues/2157
  test.concurrent("pods start after the bindings of their ServiceAccount", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const binding = {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "RoleBinding",
      metadata: { name: "view", ...HELD },
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "view" },
      subjects: [{ kind: "ServiceAccount", name: "default" }],
    };
    await commitExactly(stack, binding, deployment("web"));
    await stack.pass();
    expect(await findLive(stack, deployment("web"))).toBeUndefined();
    await commitExactlyAndSync(stack, binding, deployment("web"), configMapManifest("go", {}));
    await commitExactlyAndSync(stack, deployment("web"));
  });

  // https://github.com/fluxcd/flux2/issues/5715
  test.concurrent("a resource moves to an API version with a new default", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const group = freshGroup();
    const crd = serverCrd(group, {
      v1: { port: STRING_SCHEMA },
      v2: { port: STRING_SCHEMA, policy: { ...STRING_SCHEMA, default: "deny" } },
    });
    await commitExactlyAndSync(stack, crd, server(`${group}/v1`, { port: "a" }));
    await commitExactlyAndSync(stack, crd, server(`${group}/v2`, { port: "a" }));
    await commitExactlyAndSync(stack, crd, server(`${group}/v2`, { port: "b" }));
    expect(await findLive(stack, server(`${group}/v2`, {}))).toMatchObject({
      spec: { port: "b", policy: "deny" },
    });
  });

  // https://github.com/fluxcd/kustomize-controller/issues/1194
  test.concurrent("one commit adds a field to a CRD and uses it", async ({ onTestFinished }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const group = freshGroup();
    await commitExactlyAndSync(
      stack,
      serverCrd(group, { v1: { port: STRING_SCHEMA } }),
      server(`${group}/v1`, { port: "a" }),
    );
    const changed = server(`${group}/v1`, { port: "a", host: "b" });
    await commitExactlyAndSync(
      stack,
      serverCrd(group, { v1: { port: STRING_SCHEMA, host: STRING_SCHEMA } }),
      changed,
    );
    expect(await findLive(stack, changed)).toMatchObject(changed);
  });
});
