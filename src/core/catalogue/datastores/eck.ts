import type { Integration } from "../schema/integration.ts";

const ELASTICSEARCH = "Elasticsearch.elasticsearch.k8s.elastic.co";
const KIBANA = "Kibana.kibana.k8s.elastic.co";
const ENTERPRISE_SEARCH = "EnterpriseSearch.enterprisesearch.k8s.elastic.co";
const PACKAGE_REGISTRY = "PackageRegistry.packageregistry.k8s.elastic.co";
const APM_SERVER = "ApmServer.apm.k8s.elastic.co";
const BEAT = "Beat.beat.k8s.elastic.co";
const AGENT = "Agent.agent.k8s.elastic.co";
const MAPS = "ElasticMapsServer.maps.k8s.elastic.co";
const LOGSTASH = "Logstash.logstash.k8s.elastic.co";
const AUTOSCALER = "ElasticsearchAutoscaler.autoscaling.k8s.elastic.co";
const STACK_CONFIG_POLICY = "StackConfigPolicy.stackconfigpolicy.k8s.elastic.co";
const AUTO_OPS_POLICY = "AutoOpsAgentPolicy.autoops.k8s.elastic.co";

const APPLICATION_KINDS = [
  KIBANA,
  ENTERPRISE_SEARCH,
  PACKAGE_REGISTRY,
  APM_SERVER,
  BEAT,
  AGENT,
  MAPS,
  LOGSTASH,
];

const VERSION_FIELDS = {
  declared: "spec.version",
  running: "status.version",
  replicas: "spec.count",
  runningReplicas: ["status.availableNodes", "status.count"],
};

const ES_REF = {
  field: "spec.elasticsearchRef",
  target: ELASTICSEARCH,
  selector: "ElasticsearchSelector",
} as const;
const KIBANA_REF = { field: "spec.kibanaRef", target: KIBANA, selector: "ObjectSelector" } as const;

/**
 * A reference to a monitoring cluster. It is displayed but gates nothing, so that an outdated
 * monitoring cluster cannot hold a production Kibana.
 */
const MONITORING_REF = {
  target: ELASTICSEARCH,
  selector: "ObjectSelector",
  informational: true,
} as const;

/**
 * The label selector of a policy. It is displayed but gates nothing: the namespaces that it covers
 * depend on where the operator runs, which Git does not show.
 */
const POLICY_SELECTOR = {
  field: "spec.resourceSelector",
  selector: "labelsInAllNamespaces",
  informational: true,
} as const;

/**
 * Where the autoscaler writes CPU and memory: on the node set in newer operators, and on its
 * container in older ones.
 */
const RESOURCE_PATHS = [
  "/resources",
  "/podTemplate/spec/containers/[name=elasticsearch]/resources",
];

/**
 * The volume claim templates of a node set: any in Git, or the default one that the operator adds.
 */
const VOLUME_CLAIM_PATTERNS = ["*", "[name=elasticsearch-data]"];

/** Where the HTTP response of an external Elasticsearch or Kibana has its version. */
const VERSION_RESPONSE_FIELDS = {
  version: "version.number",
  serverless: `version.build_flavor == "serverless"`,
};

/** A paused operator still reports the old pods as healthy. Only the message tells whether a change waits. */
const HAS_PAUSED_CHANGE = `(condition(OrchestrationPaused) && status.conditions[type=OrchestrationPaused].message != "Orchestration paused via annotation; no pending spec changes detected")`;

export const ECK: Integration = {
  name: "Elastic Cloud on Kubernetes",
  sources: [
    "https://github.com/elastic/cloud-on-k8s/tree/HEAD/pkg/apis",
    "https://github.com/elastic/cloud-on-k8s/tree/HEAD/config/crds/v1",
    "https://github.com/elastic/cloud-on-k8s/tree/HEAD/pkg/controller/association/controller",
    "https://github.com/elastic/cloud-on-k8s/blob/HEAD/pkg/controller/autoscaling/elasticsearch/reconcile.go",
    "https://github.com/elastic/cloud-on-k8s/blob/HEAD/pkg/controller/common/pause_orchestration.go",
  ],
  health: [
    ...APPLICATION_KINDS.map((kind) => ({
      kind,
      version: {
        ...VERSION_FIELDS,
        podLabel: `${kind.slice(kind.indexOf(".") + 1)}/name`,
      },
    })),
    // Elasticsearch is also ready when yellow, which is normal for a single node. For the other
    // kinds, yellow means that only some pods are ready.
    {
      kind: ELASTICSEARCH,
      version: { ...VERSION_FIELDS, podLabel: "elasticsearch.k8s.elastic.co/cluster-name" },
      ready: `status.health in ["green", "yellow"]`,
      progressing: `status.phase != "Ready" || ${HAS_PAUSED_CHANGE}`,
      failed: `status.phase in ["Invalid", "Stalled"]`,
    },
    // There is no `failed` rule, because the Active condition is also false until the referenced
    // Elasticsearch exists.
    {
      kind: AUTOSCALER,
      ready: "condition(Active) && condition(Healthy)",
    },
    {
      kind: STACK_CONFIG_POLICY,
      ready: `status.phase == "Ready"`,
      progressing: `status.phase != "Ready"`,
      failed: `status.phase in ["Invalid", "Error", "Conflict"]`,
    },
    {
      kind: AUTO_OPS_POLICY,
      ready: `status.phase in ["Ready", "NoMonitoredResources"]`,
      progressing: `status.phase == "ApplyingChanges" || ${HAS_PAUSED_CHANGE}`,
      failed: `status.phase in ["Invalid", "Error"]`,
    },
    // The remaining kinds have no phase. Those that run a Deployment stay green while old pods
    // serve, so the node count is checked too.
    {
      kind: "*.k8s.elastic.co",
      ready: `status.health == "green"`,
      progressing: `status.availableNodes < status.count || ${HAS_PAUSED_CHANGE}`,
    },
  ],
  associations: [
    ...[KIBANA, APM_SERVER, ENTERPRISE_SEARCH, BEAT, MAPS].map((kind) => ({ kind, ...ES_REF })),
    ...[AGENT, LOGSTASH].map((kind) => ({ kind, ...ES_REF, field: "spec.elasticsearchRefs[]" })),
    ...[APM_SERVER, BEAT, AGENT].map((kind) => ({ kind, ...KIBANA_REF })),
    {
      kind: KIBANA,
      field: "spec.enterpriseSearchRef",
      target: ENTERPRISE_SEARCH,
      selector: "ObjectSelector",
    },
    {
      kind: KIBANA,
      field: "spec.packageRegistryRef",
      target: PACKAGE_REGISTRY,
      selector: "LocalObjectSelector",
    },
    { kind: AGENT, field: "spec.fleetServerRef", target: AGENT, selector: "FleetServerSelector" },
    ...[KIBANA, BEAT, LOGSTASH, ELASTICSEARCH].flatMap((kind) => [
      { kind, field: "spec.monitoring.metrics.elasticsearchRefs[]", ...MONITORING_REF },
      { kind, field: "spec.monitoring.logs.elasticsearchRefs[]", ...MONITORING_REF },
    ]),
    {
      kind: ELASTICSEARCH,
      field: "spec.remoteClusters[].elasticsearchRef",
      target: ELASTICSEARCH,
      selector: "LocalObjectSelector",
      informational: true,
    },
    { kind: AUTOSCALER, ...ES_REF, selector: "name", informational: true },
    { kind: STACK_CONFIG_POLICY, ...POLICY_SELECTOR, target: ELASTICSEARCH },
    { kind: STACK_CONFIG_POLICY, ...POLICY_SELECTOR, target: KIBANA },
    { kind: AUTO_OPS_POLICY, ...POLICY_SELECTOR, target: ELASTICSEARCH },
  ],
  secrets: {
    references: [
      {
        kinds: [ELASTICSEARCH],
        secrets: [
          "spec.secureSettings[]",
          "spec.*.tls.certificate",
          "spec.auth.fileRealm[]",
          "spec.auth.roles[]",
        ],
        configMaps: ["spec.transport.tls.certificateAuthorities.configMapName"],
      },
      {
        kinds: APPLICATION_KINDS,
        secrets: ["spec.secureSettings[]", "spec.*.tls.certificate", "spec.configRef"],
      },
      {
        kinds: [LOGSTASH],
        secrets: ["spec.pipelinesRef"],
        configMaps: ["spec.pipelinesRef.configMapName"],
      },
      {
        kinds: [STACK_CONFIG_POLICY],
        secrets: [
          "spec.**.secureSettings[]",
          "spec.elasticsearch.secretMounts[]",
          "spec.variablesFrom[]",
        ],
        configMaps: ["spec.variablesFrom[]"],
      },
      { kinds: [AUTO_OPS_POLICY], secrets: ["spec.autoOpsRef", "spec.configRef"] },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: ELASTICSEARCH,
        unless: `spec.volumeClaimDeletePolicy == "DeleteOnScaledownOnly"`,
        reason:
          "its PersistentVolumeClaims would be deleted too (spec.volumeClaimDeletePolicy is not DeleteOnScaledownOnly)",
      },
    ],
  },
  external: {
    endpoints: [
      { kind: ELASTICSEARCH, path: "/", ...VERSION_RESPONSE_FIELDS },
      { kind: KIBANA, path: "/api/status", ...VERSION_RESPONSE_FIELDS },
      { kind: ENTERPRISE_SEARCH, path: "/api/ent/v1/internal/version", version: "number" },
      { kind: AGENT, path: "/api/status", version: "version.number" },
    ],
  },
  ownership: {
    autoscalers: [
      {
        kind: AUTOSCALER,
        version: "v1alpha1",
        target: ELASTICSEARCH,
        targetName: "spec.elasticsearchRef.name",
        policies: "spec.policies",
        items: "spec.nodeSets",
        // A policy scales the node sets that have the same roles.
        match: { policy: "roles", item: [`config["node.roles"]`, "config.node.roles"] },
        fields: [
          { paths: ["/count"] },
          ...["cpu", "memory"].map((name) => ({
            when: `exists(resources.${name})`,
            paths: RESOURCE_PATHS.map((path) => `${path}/*/${name}`),
          })),
          {
            when: "exists(resources.storage)",
            paths: VOLUME_CLAIM_PATTERNS.map(
              (claim) => `/volumeClaimTemplates/${claim}/spec/resources/requests/storage`,
            ),
          },
        ],
      },
    ],
    allow: [
      {
        manager: "elastic-operator",
        paths: ["/metadata/annotations/*", "/metadata/finalizers"],
        addsOnly: true,
        reason: "association and bootstrap state",
      },
    ],
  },
};
