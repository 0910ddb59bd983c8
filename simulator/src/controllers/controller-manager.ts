import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { NODES } from "../kinds/model/collections.ts";
import type { ClusterContext } from "../kinds/model/resource.ts";
import { handleCall } from "../requests/dispatch.ts";
import { autoscalerController } from "./apps/autoscaler-controller.ts";
import { daemonSetController } from "./apps/daemon-set-controller.ts";
import { deploymentController } from "./apps/deployment-controller.ts";
import { disruptionController } from "./apps/disruption-controller.ts";
import { replicaSetController, replicationController } from "./apps/replica-set-controller.ts";
import { statefulSetController } from "./apps/stateful-set-controller.ts";
import { cronJobController } from "./batch/cron-job-controller.ts";
import { jobController } from "./batch/job-controller.ts";
import { crdController } from "./cluster/crd-controller.ts";
import { garbageCollector } from "./cluster/garbage-collector.ts";
import { namespaceController } from "./cluster/namespace-controller.ts";
import { nodeController, nodeStatusController } from "./cluster/node-controller.ts";
import { elasticOperator } from "./elastic/elastic-operator.ts";
import { ELASTIC_CRDS } from "./elastic/elastic-products.ts";
import { kubelet } from "./kubelet/kubelet.ts";
import { endpointSliceController, endpointsController } from "./network/endpoints-controller.ts";
import { serviceController } from "./network/service-controller.ts";
import { scheduler } from "./pods/scheduler.ts";
import type { Controller } from "./runtime/controller.ts";
import { runControllers } from "./runtime/controller-loop.ts";
import type { Timers } from "./runtime/timers.ts";
import type { Timings } from "./runtime/timings.ts";
import { executeWrite } from "./runtime/write-executor.ts";
import { claimController } from "./storage/claim-controller.ts";
import { volumeController } from "./storage/volume-controller.ts";

export interface ControllerOptions {
  readonly context: ClusterContext;
  readonly timers: Timers;
  readonly timings: Timings;
  /** Called when a controller throws. The failed reconcile is retried later. */
  readonly onInternalError?: (error: unknown) => void;
  /** The API server's CA certificate as PEM, for `kube-root-ca.crt`. */
  readonly rootCa?: string;
  /**
   * `api-server` runs only the CRD controller, which is part of kube-apiserver. The default is all
   * controllers.
   */
  readonly scope?: "api-server" | "cluster";
}

/**
 * Starts the simulated controller manager, scheduler, kubelet and Elastic operator. They first reconcile
 * every stored object, which resumes any work interrupted by a restart.
 */
export function startControllers(options: ControllerOptions): { stop(): void } {
  const { context, timers, onInternalError } = options;
  if (options.scope !== "api-server") seedObjects(context);
  return runControllers({
    api: { context, handleCall },
    timers,
    controllers: allControllers(options),
    onInternalError: onInternalError ?? (() => {}),
  });
}

/** Creates the initial objects, unless the cluster already has a node. */
function seedObjects(context: ClusterContext): void {
  if (context.store.list(NODES).items.length > 0) return;
  const api = { context, handleCall };
  for (const object of SEED_OBJECTS) {
    executeWrite({ kind: "create", object }, "kube-controller-manager", api);
  }
  for (const object of ELASTIC_CRDS) {
    executeWrite({ kind: "create", object }, "elastic-operator", api);
  }
}

function allControllers({
  context,
  scope,
  timings,
  rootCa,
}: ControllerOptions): readonly Controller[] {
  if (scope === "api-server") return [crdController()];
  return [
    crdController(),
    namespaceController(rootCa ?? ""),
    nodeStatusController(),
    nodeController(),
    garbageCollector(),
    deploymentController(context.now()),
    replicaSetController(),
    replicationController(),
    statefulSetController(),
    daemonSetController(),
    jobController(timings),
    cronJobController(),
    scheduler(),
    kubelet(timings),
    claimController(timings),
    volumeController(),
    serviceController(timings),
    endpointsController(),
    endpointSliceController(),
    autoscalerController(),
    disruptionController(),
    ...elasticOperator(),
  ];
}

const NODE_NAME = "embedded";

/** The initial objects of a new cluster: one node and a default storage class. */
const SEED_OBJECTS: readonly JsonObject[] = [
  {
    apiVersion: "v1",
    kind: "Node",
    metadata: {
      name: NODE_NAME,
      labels: {
        "kubernetes.io/arch": "amd64",
        "kubernetes.io/hostname": NODE_NAME,
        "kubernetes.io/os": "linux",
      },
    },
    spec: {},
  },
  {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: {
      name: "standard",
      annotations: { "storageclass.kubernetes.io/is-default-class": "true" },
    },
    provisioner: "lockstep.dev/embedded",
    reclaimPolicy: "Delete",
    volumeBindingMode: "Immediate",
  },
];
