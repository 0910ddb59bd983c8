import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { podWarnings } from "../../../src/kinds/admission/pod-warnings.ts";
import { buildObject, prepareCreate, warningsOfWrite } from "./kind-fixture.ts";

const DUPLICATE_ENV = { name: "a", image: "a", env: [{ name: "A" }, { name: "B" }, { name: "A" }] };
const DUPLICATE_ENV_WARNING =
  'containers[0].env[2]: hides previous definition of "A", which may be dropped when using apply';

test.each<[JsonObject, string]>([
  [{ containers: [DUPLICATE_ENV] }, `spec.${DUPLICATE_ENV_WARNING}`],
  [
    { containers: [{ name: "a", resources: { limits: { memory: "1500m", cpu: "100m" } } }] },
    'spec.containers[0].resources.limits[memory]: fractional byte value "1500m" is invalid, must be an integer',
  ],
  [
    { nodeSelector: { "beta.kubernetes.io/os": "linux", a: "b" } },
    'spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead',
  ],
  [
    { topologySpreadConstraints: [{ topologyKey: "z" }] },
    "spec.topologySpreadConstraints[0].labelSelector: a null labelSelector results in matching no pod",
  ],
  [
    { hostAliases: [{ ip: "1.1.1.1" }, { ip: "1.1.1.1" }] },
    'spec.hostAliases[1].ip: duplicate ip "1.1.1.1"',
  ],
  [
    { imagePullSecrets: [{ name: "a" }, {}] },
    'spec.imagePullSecrets[1].name: invalid empty name ""',
  ],
])("a pod with the spec %j gets the warning: %s", (spec, warning) => {
  expect(podWarnings(spec, "spec")).toEqual([warning]);
});

test("each pair of duplicate ports gets a warning", () => {
  const ports = [{ containerPort: 80 }];
  const containers = ["a", "b", "c"].map((name) => ({ name, ports }));
  const udpContainer = { name: "d", ports: [{ containerPort: 80, protocol: "UDP" }] };
  expect(podWarnings({ containers: [...containers, udpContainer] }, "spec")).toEqual([
    "spec.containers[1].ports[0]: duplicate port definition with spec.containers[0].ports[0]",
    "spec.containers[2].ports[0]: duplicate port definition with spec.containers[0].ports[0]",
    "spec.containers[2].ports[0]: duplicate port definition with spec.containers[1].ports[0]",
  ]);
});

test("a Deployment gets template warnings on create and when its annotations change, but not when only its labels change", () => {
  const selector = { matchLabels: { app: "x" } };
  const template = { metadata: { labels: { app: "x" } }, spec: { containers: [DUPLICATE_ENV] } };
  const live = prepareCreate(buildObject("apps/v1 Deployment", { spec: { selector, template } }));
  const expected = [`spec.template.spec.${DUPLICATE_ENV_WARNING}`];
  expect(warningsOfWrite(live, undefined)).toEqual(expected);
  expect(warningsOfWrite(live, live)).toEqual([]);
  const metadata = objectAt(live, "metadata");
  expect(warningsOfWrite({ ...live, metadata: { ...metadata, labels: { a: "1" } } }, live)).toEqual(
    [],
  );
  expect(
    warningsOfWrite({ ...live, metadata: { ...metadata, annotations: { a: "1" } } }, live),
  ).toEqual(expected);
});

test.each<[string, JsonObject, string]>([
  [
    "apps/v1 StatefulSet",
    { spec: { revisionHistoryLimit: -1 } },
    "spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is recommended",
  ],
  [
    "networking.k8s.io/v1 Ingress",
    { metadata: { annotations: { "kubernetes.io/ingress.class": "x" } } },
    `annotation "kubernetes.io/ingress.class" is deprecated, please use 'spec.ingressClassName' instead`,
  ],
  [
    "v1 Service",
    { spec: { clusterIP: "None", sessionAffinity: "ClientIP" } },
    "spec.SessionAffinity is ignored for headless services",
  ],
  [
    "v1 Service",
    { spec: { externalName: "a.b" } },
    'spec.externalName is ignored when spec.type is not "ExternalName"',
  ],
  [
    "v1 Pod",
    { metadata: { name: "a.b" } },
    "metadata.name: this is used in the Pod's hostname, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]",
  ],
])("%s %j warns: %s", (kind, fields, warning) => {
  expect(warningsOfWrite(buildObject(kind, fields), undefined)).toEqual([warning]);
});
