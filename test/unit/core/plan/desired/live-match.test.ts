import { expect, test } from "vitest";
import { matchesManifest } from "../../../../../src/core/plan/desired/live-match.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const LIVE_DEPLOYMENT = `
kind: Deployment
metadata: { name: web, uid: u, labels: { app: web, extra: x }, annotations: { a: "1" } }
spec: { replicas: 1, template: { spec: { containers: [{ name: web, image: web:1, ports: [] }] } } }
status: { ready: 1 }
`;

test.each([
  ["metadata: { name: web }\nspec: { replicas: 1 }", true],
  ["metadata: { labels: { app: web } }", true],
  ["metadata: { labels: { app: other } }", false],
  ["metadata: { labels: { missing: x } }", false],
  ["metadata: { annotations: { lockstep.dev/mode: observe, a: '1' } }", true],
  ["spec: { replicas: 2 }", false],
  ["spec: { paused: true }", false],
  ["spec: { template: { spec: { containers: [{ name: web, image: web:1 }] } } }", true],
  ["spec: { template: { spec: { containers: [{ name: web, image: web:2 }] } } }", false],
  ["spec: { template: { spec: { containers: [] } } }", false],
])("the manifest %j matches the live object: %s", (manifest, isMatch) => {
  expect(matchesManifest(yaml(LIVE_DEPLOYMENT), yaml(manifest))).toBe(isMatch);
});

const NORMALIZED_POD = `
apiVersion: v1
kind: Pod
spec: { priority: 5, containers: [{ name: web, resources: { requests: { cpu: 100m } }, env: [{ name: A }] }] }
`;

test.each([
  ["containers: [{ resources: { requests: { cpu: 0.1 } } }]", true],
  ["containers: [{ resources: { requests: { cpu: 0.2 } } }]", false],
  ["containers: [{ env: [{ name: A, value: '' }] }]", true],
  ["containers: [{ name: '' }]", false],
  ["hostNetwork: false, tolerations: [], affinity: null", true],
  ["automountServiceAccountToken: false", false],
  ["terminationGracePeriodSeconds: 0", false],
  ["nodeSelector: { edge: '' }", false],
  ["priority: null", false],
  ["containers: []", false],
])("the spec { %s } matches what the API server stores: %s", (spec, isMatch) => {
  // `true` accepts values that the API server has normalised.
  expect(matchesManifest(yaml(NORMALIZED_POD), yaml(`spec: { ${spec} }`), true)).toBe(isMatch);
});
