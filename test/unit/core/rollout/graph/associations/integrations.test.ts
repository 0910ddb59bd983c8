import { expect, test } from "vitest";
import type { Manifest } from "../../../../../../src/core/manifests/manifest.ts";
import { objectKey } from "../../../../../../src/core/model/object/object-id.ts";
import { buildGraph } from "../../../../../../src/core/rollout/graph/graph.ts";
import { configWithStackLines, readConfig } from "../../../../../support/cli/config-text.ts";
import { graphOf, manifest } from "../../../../../support/plan/graph-builders.ts";
import { parseTable } from "../../../../../support/runner/parse-table.ts";

function edgesOf(...manifests: readonly Manifest[]): readonly string[] {
  return graphOf(manifests).edges.map(({ target, gate }) => `${objectKey(target)}@${gate.kind}`);
}

// Columns: the dependent's kind, its spec, the target, and the gate.
test.each(
  parseTable(`
  APIcast.apps.3scale.net | {customPolicies: [{name: p, secretRef: {name: t}}]} | Secret/shop/t | exists
  APIcast.apps.3scale.net | {openTelemetry: {tracingConfigSecretRef: {name: t}}} | Secret/shop/t | exists
  Kibana | {secureSettings: [{secretName: t}]} | Secret/shop/t | exists
  Certificate.cert-manager.io | {secretName: t, issuerRef: {name: t}} | Issuer.cert-manager.io/shop/t | ready
  Certificate.cert-manager.io | {issuerRef: {name: t, kind: ClusterIssuer}} | ClusterIssuer.cert-manager.io/t | ready
  Certificate.cert-manager.io | {issuerRef: {name: t, kind: Ca, group: example.org}} | Ca.example.org/shop/t | ready
  Issuer.cert-manager.io | {acme: {solvers: [{dns01: {cloudflare: {apiTokenSecretRef: {name: t}}}}]}} | Secret/shop/t | exists
  ExternalSecret.external-secrets.io | {secretStoreRef: {name: t, kind: ClusterSecretStore}} | ClusterSecretStore.external-secrets.io/t | ready
  SecretStore.external-secrets.io | {provider: {vault: {auth: {tokenSecretRef: {name: t}}}}} | Secret/shop/t | exists
  Prometheus.monitoring.coreos.com | {secrets: [t]} | Secret/shop/t | exists
  ServiceMonitor.monitoring.coreos.com | {endpoints: [{tlsConfig: {ca: {configMap: {name: t}}}}]} | ConfigMap/shop/t | exists
  ScrapeConfig.monitoring.coreos.com | {proxyConnectHeader: {Proxy-Authorization: [{name: t, key: k}]}} | Secret/shop/t | exists
  Prometheus.monitoring.coreos.com | {remoteWrite: [{oauth2: {proxyConnectHeader: {X-Key: [{name: t, key: k}]}}}]} | Secret/shop/t | exists
  Gateway.gateway.networking.k8s.io | {listeners: [{tls: {certificateRefs: [{name: t, namespace: tls}]}}]} | Secret/tls/t | exists
  HTTPRoute.gateway.networking.k8s.io | {rules: [{backendRefs: [{name: t, group: "", kind: Service}]}]} | Service/shop/t | exists
  Gateway.networking.istio.io | {servers: [{tls: {credentialName: t}}]} | Secret/shop/t | exists
  HelmRelease.helm.toolkit.fluxcd.io | {valuesFrom: [{kind: ConfigMap, name: t}], values: {secretRef: t}} | ConfigMap/shop/t | exists
  ScaledObject.keda.sh | {scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: t}} | StatefulSet.apps/shop/t | exists
  KafkaConnect.kafka.strimzi.io | {tls: {trustedCertificates: [{secretName: t}]}} | Secret/shop/t | exists
  Cluster.postgresql.cnpg.io | {bootstrap: {initdb: {secret: {name: t}}}} | Secret/shop/t | exists
  Database.postgresql.cnpg.io | {cluster: {name: t}} | Cluster.postgresql.cnpg.io/shop/t | ready
  postgresql.acid.zalan.do | {tls: {secretName: t}} | Secret/shop/t | exists
  PerconaServerMongoDB.psmdb.percona.com | {secrets: {users: t}} | Secret/shop/t | exists
  MariaDB.k8s.mariadb.com | {rootPasswordSecretKeyRef: {name: t, key: k}} | Secret/shop/t | exists
  Queue.rabbitmq.com | {rabbitmqClusterReference: {name: t}} | RabbitmqCluster.rabbitmq.com/shop/t | ready
  CephObjectStoreUser.ceph.rook.io | {store: t} | CephObjectStore.ceph.rook.io/shop/t | ready
  OpenTelemetryCollector.opentelemetry.io | {envFrom: [{secretRef: {name: t}}]} | Secret/shop/t | exists
  PackageInstall.packaging.carvel.dev | {values: [{secretRef: {name: t}}]} | Secret/shop/t | exists
  Agent | {daemonSet: {podTemplate: {spec: {imagePullSecrets: [{name: t}]}}}} | Secret/shop/t | exists
  Service.serving.knative.dev | {template: {spec: {volumes: [{secret: {secretName: t}}]}}} | Secret/shop/t | exists
  DomainMapping.serving.knative.dev | {tls: {secretName: t}} | Secret/shop/t | exists
  Broker.eventing.knative.dev | {config: {kind: ConfigMap, name: t, namespace: knative}} | ConfigMap/knative/t | exists
  SecretStore.external-secrets.io | {provider: {vault: {caProvider: {type: ConfigMap, name: t}}}} | ConfigMap/shop/t | exists
  GithubAccessToken.generators.external-secrets.io | {auth: {privateKey: {secretRef: {name: t}}}} | Secret/shop/t | exists
  Instance.rds.aws.m.upbound.io | {forProvider: {passwordSecretRef: {name: t}}} | Secret/shop/t | exists
`),
)(
  "%s with %s comes after %s, if that target is in the stack",
  (kind, spec = "", target = "", gate = "") => {
    const dependent = manifest(`${kind}/shop/d`, { spec });
    const others = [...new Set([target, "Secret/shop/t", "ConfigMap/shop/t"])].map((id) =>
      manifest(id),
    );
    expect(edgesOf(dependent, ...others)).toEqual([`${target}@${gate}`]);
    expect(edgesOf(dependent)).toEqual([]);
  },
);

test.each(
  parseTable(`
  ClusterIssuer.cert-manager.io | {ca: {secretName: t}} | Secret/cert-manager/t
  ClusterTriggerAuthentication.keda.sh | {secretTargetRef: [{name: t}]} | Secret/keda/t
  Provider.pkg.crossplane.io | {packagePullSecrets: [{name: t}]} | Secret/crossplane-system/t
  ProviderConfig.aws.upbound.io | {credentials: {secretRef: {name: t, namespace: cloud}}} | Secret/cloud/t
  Instance.rds.aws.upbound.io | {providerConfigRef: {name: t}, writeConnectionSecretToRef: {name: t, namespace: shop}} | ProviderConfig.aws.upbound.io/t
`),
)("the cluster-scoped %s with %s comes after %s", (kind, spec = "", target = "") => {
  expect(
    edgesOf(manifest(`${kind}/d`, { spec }), manifest(target), manifest("Secret/shop/t")),
  ).toEqual([`${target}@exists`]);
});

const TEMPLATE = "AnalysisTemplate.argoproj.io/shop/t";
const CLUSTER_TEMPLATE = "ClusterAnalysisTemplate.argoproj.io/t";

test.each(
  parseTable(`
  {blueGreen: {activeService: t}} | Service/shop/t
  {blueGreen: {previewService: t}} | Service/shop/t
  {blueGreen: {prePromotionAnalysis: {templates: [{templateName: t}]}}} | ${TEMPLATE}
  {blueGreen: {postPromotionAnalysis: {templates: [{templateName: t, clusterScope: true}]}}} | ${CLUSTER_TEMPLATE}
  {canary: {canaryService: t}} | Service/shop/t
  {canary: {stableService: t}} | Service/shop/t
  {canary: {pingPong: {pongService: t}}} | Service/shop/t
  {canary: {analysis: {templates: [{templateName: t, clusterScope: false}]}}} | ${TEMPLATE}
  {canary: {steps: [{pause: {}}, {analysis: {templates: [{templateName: t}]}}]}} | ${TEMPLATE}
  {canary: {steps: [{experiment: {analyses: [{name: other, templateName: t, clusterScope: true}]}}]}} | ${CLUSTER_TEMPLATE}
  {canary: {trafficRouting: {nginx: {stableIngresses: [t]}}}} | Ingress.networking.k8s.io/shop/t
  {canary: {trafficRouting: {alb: {ingress: t}}}} | Ingress.networking.k8s.io/shop/t
  {canary: {trafficRouting: {smi: {rootService: t}}}} | Service/shop/t
  {canary: {trafficRouting: {istio: {virtualService: {name: t}}}}} | VirtualService.networking.istio.io/shop/t
  {canary: {trafficRouting: {istio: {virtualServices: [{name: t.v1.mesh.cluster.local}]}}}} | VirtualService.networking.istio.io/mesh/t.v1
  {canary: {trafficRouting: {istio: {destinationRule: {name: t}}}}} | DestinationRule.networking.istio.io/shop/t
  {canary: {trafficRouting: {traefik: {weightedTraefikServiceName: t}}}} | TraefikService.traefik.io/shop/t
  {canary: {trafficRouting: {ambassador: {mappings: [t]}}}} | Mapping.getambassador.io/shop/t
  {canary: {trafficRouting: {apisix: {route: {name: t}}}}} | ApisixRoute.apisix.apache.org/shop/t
  {canary: {trafficRouting: {appMesh: {virtualNodeGroup: {stableVirtualNodeRef: {name: t}}}}}} | VirtualNode.appmesh.k8s.aws/shop/t
`),
)("a Rollout with the strategy %s comes after %s", (strategy, target = "") => {
  const rollout = manifest("Rollout.argoproj.io/shop/d", { spec: `{strategy: ${strategy}}` });
  const others = [...new Set([target, TEMPLATE, CLUSTER_TEMPLATE])].map((id) => manifest(id));
  expect(edgesOf(rollout, ...others)).toEqual([`${target}@exists`]);
  expect(edgesOf(rollout)).toEqual([]);
});

test.each([
  ["AnalysisTemplate.argoproj.io/shop/d", "{templates: [{templateName: t}]}", TEMPLATE],
  ["Experiment.argoproj.io/shop/d", "{analyses: [{name: a, templateName: t}]}", TEMPLATE],
  [
    "ClusterAnalysisTemplate.argoproj.io/d",
    "{templates: [{templateName: t, clusterScope: true}]}",
    CLUSTER_TEMPLATE,
  ],
])("%s comes after the template that it includes", (id, spec, target) => {
  expect(edgesOf(manifest(id, { spec }), manifest(TEMPLATE), manifest(CLUSTER_TEMPLATE))).toEqual([
    `${target}@exists`,
  ]);
});

test("a SealedSecret comes after a Secret that it patches, but not one that it replaces", () => {
  const sealed = manifest("SealedSecret.bitnami.com/shop/t");
  const annotations = { "sealedsecrets.bitnami.com/patch": "true" };
  expect(edgesOf(sealed, manifest("Secret/shop/t", { annotations }))).toEqual([
    "Secret/shop/t@exists",
  ]);
  expect(edgesOf(sealed, manifest("Secret/shop/t"))).toEqual([]);
});

const KAFKA = "Kafka.kafka.strimzi.io/shop/main";
const topic = manifest("KafkaTopic.kafka.strimzi.io/shop/orders", {
  labels: { "strimzi.io/cluster": "main" },
});

test("a KafkaTopic comes after the Kafka cluster that its label names", () => {
  expect(edgesOf(topic, manifest(KAFKA))).toEqual([`${KAFKA}@ready`]);
});

test("a built-in edge is dropped if it would form a cycle with the user's annotations", () => {
  const between = manifest("ConfigMap/shop/between", { after: objectKey(topic.id) });
  expect(graphOf([topic, between, manifest(KAFKA, { after: "ConfigMap/between" })]).cycles).toEqual(
    [],
  );
});

test("a malformed reference is left for the API server to reject", () => {
  const spec = "{issuerRef: [1], keystores: {jks: {passwordSecretRef: {name: 5}}}}";
  expect(graphOf([manifest("Certificate.cert-manager.io/shop/d", { spec })]).refused.size).toBe(0);
});

function configuredTargets(
  config: string,
  manifests: readonly Manifest[],
): readonly string[] | "invalid" {
  const parsed = readConfig(configWithStackLines(config));
  if (!parsed.ok) return "invalid";
  const associations = parsed.value.config.stacks.flatMap((stack) => stack.associations);
  return buildGraph({ manifests, associations }).edges.map(({ target }) => objectKey(target));
}

test.each([
  ["secrets: [spec.extra]", ["Secret/shop/a", "Secret/shop/b"]],
  ["secrets: [spec.adminPortalCredentialsRef], enabled: false", []],
  ['secrets: ["spec.**.a.**.b"]', "invalid"],
])("configured references with %s", (entry, expected) => {
  const gateway = manifest("APIcast.apps.3scale.net/shop/d", {
    spec: "{adminPortalCredentialsRef: {name: a}, extra: b}",
  });
  const config = `secrets: { references: [{ kinds: [APIcast.apps.3scale.net], ${entry} }] }`;
  expect(
    configuredTargets(config, [gateway, manifest("Secret/shop/a"), manifest("Secret/shop/b")]),
  ).toEqual(expected);
});

test.each(["{app: a}", "{matchLabels: {app: a}}"])(
  "the selector %s matches only within the namespace",
  (selector) => {
    const config =
      "associations: [{ kind: Board.example.org, field: spec.on, target: Service, selector: labels }]";
    const labels = { app: "a" };
    const manifests = [
      manifest("Board.example.org/shop/d", { spec: `{"on": ${selector}}` }),
      manifest("Service/shop/a", { labels }),
      manifest("Service/far/a", { labels }),
      manifest("Service/shop/b"),
    ];
    expect(configuredTargets(config, manifests)).toEqual(["Service/shop/a"]);
  },
);

test("a configured pattern replaces the built-in reference of a kind", () => {
  const config =
    'secrets: { references: [{ kinds: ["*.cert-manager.io"], secrets: ["spec.**.secretName"], namespace: pki }] }';
  const issuer = manifest("ClusterIssuer.cert-manager.io/d", { spec: "{ca: {secretName: t}}" });
  expect(
    configuredTargets(config, [
      issuer,
      manifest("Secret/pki/t"),
      manifest("Secret/cert-manager/t"),
    ]),
  ).toEqual(["Secret/pki/t"]);
});
