import { expect, test } from "vitest";
import { parse } from "yaml";
import { findChangeAllowance } from "../../../../src/core/drift/allowed-changes.ts";
import { readManagerEntries } from "../../../../src/core/drift/ownership/fields/manager-entry.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { ownershipRules } from "../../../support/drift/drift-finding.ts";
import { liveObject } from "../../../support/rollout/builders.ts";
import { parseTable } from "../../../support/runner/parse-table.ts";

const WEBHOOKS = "ValidatingWebhookConfiguration.admissionregistration.k8s.io";
const KNATIVE = "webhooks [validation.webhook.serving.knative.dev]";

/** Path elements are separated by spaces. `[a]` is the list item with the name `a`. */
function pathOf(text: string) {
  return text
    .split(" ")
    .map((name) =>
      name.startsWith("[")
        ? { kind: "key", keys: new Map([["name", name.slice(1, -1)]]) }
        : { kind: "field", name },
    );
}

function isAllowed(manager: string, [kind, path, desired, live]: readonly string[]): boolean {
  const managedFields = [{ manager, operation: "Update", fieldsV1: { "f:spec": {} } }];
  const git = liveObject(`${kind}/n/x`);
  const [entry] = readManagerEntries({ metadata: { managedFields } }).entries;
  const change = { path: pathOf(path), desired: parse(desired), live: parse(live) };
  const context = { id: idOf(git), object: { live: git, git }, rules: ownershipRules() };
  return findChangeAllowance(entry, change, context) !== undefined;
}

// Columns: the controller, the kind, a path that manifests set, its value there, and what the controller makes of it.
test.each(
  parseTable(`
  webhook | ${WEBHOOKS} | ${KNATIVE} rules | [{apiVersions: ["*"], resources: [routes]}] | [{apiVersions: [v1], resources: [routes, routes/status]}, {apiVersions: [v1beta1], resources: [routes]}]
  webhook | ${WEBHOOKS} | ${KNATIVE} namespaceSelector | {matchLabels: {a: b}} | {matchExpressions: [{key: webhooks.knative.dev/exclude, operator: DoesNotExist}]}
  admissionsenforcer | ${WEBHOOKS} | webhooks [a.example.org] namespaceSelector | {matchExpressions: [{key: a, operator: Exists}]} | {matchExpressions: [{key: a, operator: Exists}, {key: control-plane, operator: DoesNotExist}]}
  admissionsenforcer | ${WEBHOOKS} | webhooks [a.example.org] namespaceSelector | {matchLabels: {a: b}} | {matchLabels: {a: b}, matchExpressions: [{key: control-plane, operator: DoesNotExist}]}
  openshift-controller-manager | ServiceAccount | imagePullSecrets | [{name: registry}] | [{name: registry}, {name: x-dockercfg-abcde}]
  pilot-discovery | ${WEBHOOKS} | webhooks [rev.validation.istio.io] failurePolicy | Ignore | Fail
  rollouts-controller | Service | spec selector | {app: a} | {app: a, rollouts-pod-template-hash: 7bf8}
  rollouts-controller | VirtualNode.appmesh.k8s.aws | spec podSelector | {matchLabels: {rollouts-pod-template-hash: tbd}} | {matchLabels: {rollouts-pod-template-hash: 7bf8}}
  rollouts-controller | VirtualRouter.appmesh.k8s.aws | spec routes | [{name: a, httpRoute: {action: {weightedTargets: [{weight: 0}, {weight: 100}]}}}] | [{name: a, httpRoute: {action: {weightedTargets: [{weight: 20}, {weight: 80}]}}}]
  rollouts-controller | TraefikService.traefik.io | spec weighted services | [{name: a, port: 80}] | [{name: a, port: 80, weight: 20}]
  rollouts-controller | ApisixRoute.apisix.apache.org | spec http | [{name: a, backends: [{serviceName: a}]}] | [{name: a, backends: [{serviceName: a, weight: 20}]}]
`),
)("%s, but no person, may change a %s at %s from %s", (manager, ...change) => {
  expect(isAllowed(manager, change)).toBe(true);
  expect(isAllowed("kubectl-edit", change)).toBe(false);
});

test("Knative's field manager may not change the rules of another project's webhook", () => {
  const change = [WEBHOOKS, "webhooks [a.example.org] rules", "[{scope: '*'}]", "[]"];
  expect(isAllowed("webhook", change)).toBe(false);
});
