import { stringify } from "yaml";
import { PROMETHEUS_IMAGE, prometheusImage } from "../images/small-images.ts";
import type { Cluster } from "./cluster.ts";

const NAME = "prometheus";
const PORT = 9090;
const RBAC_GROUP = "rbac.authorization.k8s.io";

/**
 * Starts a Prometheus that scrapes each port named `metrics` in its namespace, and labels the series
 * with the pod's `app`. Returns its address as `host:port`.
 */
export async function startPrometheus(cluster: Cluster, namespace: string): Promise<string> {
  await cluster.loadImage(await prometheusImage());
  const job = {
    job_name: "pods",
    kubernetes_sd_configs: [{ role: "pod", namespaces: { names: [namespace] } }],
    relabel_configs: [
      {
        source_labels: ["__meta_kubernetes_pod_container_port_name"],
        regex: "metrics",
        action: "keep",
      },
      { source_labels: ["__meta_kubernetes_pod_label_app"], target_label: "app" },
    ],
  };
  const config = stringify({ global: { scrape_interval: "2s" }, scrape_configs: [job] });
  const metadata = { namespace, name: NAME };
  for (const object of [
    { apiVersion: "v1", kind: "ConfigMap", data: { "prometheus.yaml": config } },
    { apiVersion: "v1", kind: "ServiceAccount" },
    {
      apiVersion: `${RBAC_GROUP}/v1`,
      kind: "Role",
      rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["list", "watch"] }],
    },
    {
      apiVersion: `${RBAC_GROUP}/v1`,
      kind: "RoleBinding",
      roleRef: { apiGroup: RBAC_GROUP, kind: "Role", name: NAME },
      subjects: [{ kind: "ServiceAccount", ...metadata }],
    },
  ]) {
    await cluster.api.create({ ...object, metadata });
  }
  const container = {
    image: PROMETHEUS_IMAGE,
    args: ["--config.file=/config/prometheus.yaml", "--storage.tsdb.path=/data"],
    resources: { requests: { cpu: "50m" } },
    readinessProbe: { httpGet: { path: "/-/ready", port: PORT }, timeoutSeconds: 10 },
    volumeMounts: ["config", "data"].map((name) => ({ name, mountPath: `/${name}` })),
  };
  const volumes = [
    { name: "config", configMap: { name: NAME } },
    { name: "data", emptyDir: {} },
  ];
  await cluster.startPod(metadata, container, { serviceAccountName: NAME, volumes });
  return `${await cluster.createService(metadata, PORT)}:${PORT}`;
}
