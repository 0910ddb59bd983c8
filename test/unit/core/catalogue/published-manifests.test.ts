import { expect, test } from "vitest";
import { parse } from "yaml";
import { findChangeAllowance } from "../../../../src/core/drift/allowed-changes.ts";
import { readManagerEntries } from "../../../../src/core/drift/ownership/fields/manager-entry.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { ownershipRules } from "../../../support/drift/drift-finding.ts";
import { withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { liveObject } from "../../../support/rollout/builders.ts";
import { parseTable } from "../../../support/runner/parse-table.ts";

const WEBHOOKS = "ValidatingWebhookConfiguration.admissionregistration.k8s.io";
const KNATIVE = "webhooks [validation.webhook.serving.knative.dev]";
const INGRESS = "Ingress.networking.k8s.io";
const TRIGGERS = "in Git: image.openshift.io/triggers";
const PATCH = "in Git: sealedsecrets.bitnami.com/patch";
const DOWNSCALED = "owned: downscaler/original-replicas";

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

/** `condition` is an annotation, either as `in Git: key` or as `owned: key` by the manager. */
function isAllowed(
  manager: string,
  [kind, path, desired, live]: readonly string[],
  condition = "",
): boolean {
  const [place, key] = condition.split(": ");
  const owned =
    place === "owned" ? { "f:metadata": { "f:annotations": { [`f:${key}`]: {} } } } : {};
  const managedFields = [{ manager, operation: "Update", fieldsV1: { "f:spec": {}, ...owned } }];
  const annotations = place === "in Git" ? { [key]: "true" } : {};
  const git = withMetadata(liveObject(`${kind}/n/x`), { annotations });
  const [entry] = readManagerEntries({ metadata: { managedFields } }).entries;
  const change = { path: pathOf(path), desired: parse(desired) ?? undefined, live: parse(live) };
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
  openshift.io/image-registry-pull-secrets_service-account-controller | ServiceAccount | imagePullSecrets | [] | [{name: x-dockercfg-abcde}]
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

// Columns: the annotation that the rule needs, and then as above. `null` is a field that Git omits.
test.each(
  parseTable(`
  in Git: networking.gke.io/managed-certificates | managed-certificate-controller | ${INGRESS} | metadata annotations ingress.gcp.kubernetes.io/pre-shared-cert | own | mcrt-1,own
  in Git: service.beta.openshift.io/inject-cabundle | service-ca-operator | ConfigMap | data service-ca.crt | "" | PEM
  ${TRIGGERS} | openshift-controller-manager | Deployment.apps | spec template spec containers [web] image | " " | web@sha256:7bf8
  ${TRIGGERS} | openshift-controller-manager | CronJob.batch | spec jobTemplate spec template spec initContainers [web] image | web:latest | web@sha256:7bf8
  ${PATCH} | controller | Secret | data password | dGJk | cw==
  ${PATCH} | controller | Secret | data token | null | cw==
  ${PATCH} | controller | Secret | metadata labels tier | a | b
  in Git: acme.cert-manager.io/http01-edit-in-place | cert-manager-challenges | ${INGRESS} | spec rules | [{http: {paths: [{path: /}]}}] | [{http: {paths: [{path: /.well-known/acme-challenge/a}, {path: /}]}}]
  owned: rollouts.argoproj.io/managed-alb-annotations | rollouts-controller | ${INGRESS} | spec rules | [{http: {paths: [{path: /}]}}] | [{http: {paths: [{path: /*}, {path: /}]}}]
  ${DOWNSCALED} | pykube-ng | Stack.zalando.org | spec replicas | 2 | 0
  ${DOWNSCALED} | pykube-ng | Job.batch | spec suspend | false | true
  ${DOWNSCALED} | pykube-ng | DaemonSet.apps | spec template spec nodeSelector | {os: linux} | {os: linux, kube-downscaler-non-existent: "true"}
  ${DOWNSCALED} | pykube-ng | AutoscalingRunnerSet.actions.github.com | spec minRunners | 2 | 0
  ${DOWNSCALED} | pykube-ng | ScaledObject.keda.sh | metadata annotations autoscaling.keda.sh/paused-replicas | null | "0"
  ${DOWNSCALED} | pykube-ng | ScaledObject.keda.sh | metadata annotations downscaler/original-pause-replicas | null | "2"
`),
)("only with the annotation %s may %s change a %s at %s", (condition, manager, ...change) => {
  expect(isAllowed(manager, change, condition)).toBe(true);
  expect(isAllowed(manager, change)).toBe(false);
  expect(isAllowed("kubectl-edit", change, condition)).toBe(false);
});

test("Knative's field manager may not change the rules of another project's webhook", () => {
  const change = [WEBHOOKS, "webhooks [a.example.org] rules", "[{scope: '*'}]", "[]"];
  expect(isAllowed("webhook", change)).toBe(false);
});
