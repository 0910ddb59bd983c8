import { objectAt } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { defaultsScenario } from "./objects/defaults-scenario.ts";
import { container, deployment, job, namespacedObject, pod, workload } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

const HTTP_GET = { httpGet: { port: 80 } };

compareScenarios("defaults of pods and workloads", [
  defaultsScenario("a pod", pod([container("a")])),
  defaultsScenario(
    "a pod with everything",
    pod(
      [
        container("a", {
          image: "registry.example/a",
          ports: [{ containerPort: 80 }],
          env: [
            { name: "A", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
            { name: "B", valueFrom: { configMapKeyRef: { name: "x", key: "k" } } },
            { name: "C" },
          ],
          livenessProbe: HTTP_GET,
          readinessProbe: { exec: { command: ["true"] } },
          startupProbe: { tcpSocket: { port: 80 } },
          lifecycle: { preStop: { exec: { command: ["true"] } } },
          resources: { limits: { cpu: "1", memory: "1Gi" } },
          securityContext: {},
        }),
      ],
      {
        initContainers: [container("init", { image: "init:latest" })],
        securityContext: { runAsUser: 1 },
        volumes: [
          { name: "a", configMap: { name: "x" } },
          { name: "b", secret: { secretName: "x" } },
          {
            name: "c",
            projected: {
              sources: [{ serviceAccountToken: { path: "t" } }, { configMap: { name: "x" } }],
            },
          },
          {
            name: "d",
            downwardAPI: { items: [{ path: "n", fieldRef: { fieldPath: "metadata.name" } }] },
          },
          { name: "e", hostPath: { path: "/x" } },
          { name: "f", emptyDir: {} },
          { name: "g", persistentVolumeClaim: { claimName: "x" } },
          { name: "h", nfs: { server: "s", path: "/" } },
        ],
        nodeSelector: { a: "b" },
        tolerations: [{ key: "a", operator: "Exists", effect: "NoExecute" }],
        affinity: {
          podAntiAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [
              { weight: 1, podAffinityTerm: { topologyKey: "host" } },
            ],
          },
        },
      },
    ),
  ),
  defaultsScenario(
    "a pod with Guaranteed QoS",
    pod([
      container("a", {
        resources: { requests: { cpu: "1", memory: "1Gi" }, limits: { cpu: "1", memory: "1Gi" } },
      }),
    ]),
  ),
  defaultsScenario(
    "a pod on the host's network",
    pod([container("a", { ports: [{ containerPort: 80 }] })], { hostNetwork: true }),
  ),
  defaultsScenario(
    "a pod without a token",
    pod([container("a")], { automountServiceAccountToken: false }),
  ),
  defaultsScenario("a Deployment", deployment()),
  defaultsScenario(
    "a Deployment with the Recreate strategy",
    deployment([container("a")], { spec: { strategy: { type: "Recreate" } } }),
  ),
  defaultsScenario(
    "a Deployment with a partial strategy",
    deployment([container("a")], { spec: { strategy: { rollingUpdate: { maxSurge: 1 } } } }),
  ),
  defaultsScenario(
    "a StatefulSet",
    workload("StatefulSet", {
      serviceName: "x",
      volumeClaimTemplates: [
        {
          metadata: { name: "data" },
          spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
        },
      ],
    }),
  ),
  defaultsScenario(
    "a StatefulSet with the OnDelete strategy",
    workload("StatefulSet", { updateStrategy: { type: "OnDelete" } }),
  ),
  defaultsScenario("a DaemonSet", workload("DaemonSet")),
  defaultsScenario("a ReplicaSet", workload("ReplicaSet")),
  defaultsScenario(
    "a CronJob",
    namespacedObject("batch/v1", "CronJob", {
      spec: { schedule: "*/5 * * * *", jobTemplate: { spec: job()["spec"] ?? {} } },
    }),
  ),
  scenario("defaults of a Job", async (client) => {
    await client.create(
      {
        ...job(),
        spec: {
          ...objectAt(job(), "spec"),
          manualSelector: true,
          selector: { matchLabels: { job: "x" } },
          template: {
            metadata: { labels: { job: "x" } },
            spec: { restartPolicy: "Never", containers: [container("run")] },
          },
        },
      },
      { fieldManager: "alice" },
    );
    await client.create(
      {
        ...job({ completions: 3, parallelism: 2, completionMode: "Indexed" }),
        metadata: { name: "y" },
      },
      { fieldManager: "alice" },
    );
  }),
  scenario("an image's tag decides the pull policy", async (client) => {
    for (const [index, image] of [
      "a",
      "a:latest",
      "a:1",
      // An image with a digest of 64 zeros.
      "a@sha256:".padEnd(73, "0"),
      "host:5000/a",
    ].entries()) {
      await client.create({ ...pod([container("a", { image })]), metadata: { name: `x${index}` } });
    }
  }),
]);
