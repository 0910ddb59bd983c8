import { CLOUDNATIVE_PG } from "./datastores/cloudnative-pg.ts";
import { ECK } from "./datastores/eck.ts";
import { MARIADB } from "./datastores/mariadb.ts";
import { PERCONA } from "./datastores/percona.ts";
import { RABBITMQ } from "./datastores/rabbitmq.ts";
import { ROOK } from "./datastores/rook.ts";
import { STRIMZI } from "./datastores/strimzi.ts";
import { VOLUME_SNAPSHOTS } from "./datastores/volume-snapshots.ts";
import { ZALANDO_POSTGRES } from "./datastores/zalando-postgres.ts";
import { ARGO_CD } from "./delivery/argo-cd.ts";
import { ARGO_ROLLOUTS } from "./delivery/argo-rollouts.ts";
import { ARGO_WORKFLOWS } from "./delivery/argo-workflows.ts";
import { FLAGGER } from "./delivery/flagger.ts";
import { FLUX } from "./delivery/flux.ts";
import { KAPP_CONTROLLER } from "./delivery/kapp-controller.ts";
import { KNATIVE } from "./delivery/knative.ts";
import { OLM } from "./delivery/olm.ts";
import { APICAST } from "./network/apicast.ts";
import { GATEWAY_API } from "./network/gateway-api.ts";
import { ISTIO } from "./network/istio.ts";
import { CLUSTER_API } from "./operations/cluster-api.ts";
import { CROSSPLANE } from "./operations/crossplane.ts";
import { KEDA } from "./operations/keda.ts";
import { KUBE_DOWNSCALER } from "./operations/kube-downscaler.ts";
import { OPENTELEMETRY } from "./operations/opentelemetry.ts";
import { PROMETHEUS } from "./operations/prometheus.ts";
import { AKS } from "./platforms/aks.ts";
import { EKS } from "./platforms/eks.ts";
import { GKE } from "./platforms/gke.ts";
import { K3S } from "./platforms/k3s.ts";
import { KUBERNETES } from "./platforms/kubernetes.ts";
import { OPENSHIFT } from "./platforms/openshift.ts";
import { RANCHER } from "./platforms/rancher.ts";
import type { Integration } from "./schema/integration.ts";
import { CERT_MANAGER } from "./security/cert-manager.ts";
import { EXTERNAL_SECRETS } from "./security/external-secrets.ts";
import { SEALED_SECRETS } from "./security/sealed-secrets.ts";

/**
 * The built-in integrations. Each has one section per feature (health, ownership and so on). A
 * stack's configuration can override these rules.
 */
export const CATALOGUE: readonly Integration[] = [
  APICAST,
  ARGO_CD,
  ARGO_ROLLOUTS,
  ARGO_WORKFLOWS,
  CERT_MANAGER,
  CLOUDNATIVE_PG,
  CLUSTER_API,
  CROSSPLANE,
  ECK,
  EXTERNAL_SECRETS,
  FLAGGER,
  FLUX,
  GATEWAY_API,
  ISTIO,
  KAPP_CONTROLLER,
  KEDA,
  KNATIVE,
  KUBE_DOWNSCALER,
  MARIADB,
  OLM,
  OPENTELEMETRY,
  PERCONA,
  PROMETHEUS,
  RABBITMQ,
  ROOK,
  SEALED_SECRETS,
  STRIMZI,
  VOLUME_SNAPSHOTS,
  ZALANDO_POSTGRES,
  AKS,
  EKS,
  GKE,
  K3S,
  KUBERNETES,
  OPENSHIFT,
  RANCHER,
];
