import { expect, test } from "vitest";
import { installationManifestsOf } from "../../../../../src/core/config/install/manifests.ts";

function objectsOf(settings) {
  const base = {
    name: "a",
    namespace: "b",
    image: "c",
    config: {},
    credentials: [],
    rules: new Map(),
  };
  const manifests = installationManifestsOf({ ...base, ...settings });
  return Object.fromEntries(manifests.map((each) => [each.kind, each]));
}

test.each([
  [undefined, [65_532, 65_532]],
  [1234, [1234, 1234]],
  ["none", [undefined, undefined]],
])("with --run-as-user %s, the user and fsGroup are %j", (runAsUser, ids) => {
  const context = objectsOf({ runAsUser }).Deployment.spec.template.spec.securityContext;
  expect([context.runAsUser, context.fsGroup, context.runAsNonRoot]).toEqual([...ids, true]);
});

test("a workload identity marks the ServiceAccount and the pod, but not the selector", () => {
  const { Deployment, Service, ServiceAccount } = objectsOf({
    podLabels: { use: "true" },
    serviceAccountAnnotations: { role: "r" },
    serviceAnnotations: { backend: "b" },
  });
  expect(Deployment.spec.template.metadata.labels).toMatchObject({ use: "true" });
  expect(Deployment.spec.selector.matchLabels).toEqual({ "app.kubernetes.io/name": "a" });
  expect(ServiceAccount.metadata.annotations).toEqual({ role: "r" });
  expect(Service.metadata.annotations).toEqual({ backend: "b" });
});

test.each([
  [{ probes: "[::]:8081", page: "127.0.0.1:8080" }, "PreferDualStack", "probes"],
  [{ probes: "0.0.0.0:8081" }, undefined, "probes"],
  [{ probes: "[::]:8081", hooks: { listen: "0.0.0.0:8082" } }, undefined, "probes"],
  [{ probes: "[::]:8081", page: "[::]:8080", auth: {} }, "PreferDualStack", "page"],
])(
  "agent: %j has the ipFamilyPolicy %s, and is probed for readiness at %s",
  (agent, ...expected) => {
    const { Deployment, Service } = objectsOf({ config: { agent } });
    const [{ readinessProbe }] = Deployment.spec.template.spec.containers;
    expect([Service.spec.ipFamilyPolicy, readinessProbe.httpGet.port]).toEqual(expected);
  },
);
