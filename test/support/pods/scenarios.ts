import type { JsonObject } from "../../../src/core/model/object/json.ts";

/** What the recorder does to one workload. The recording ends with the last step. */
export interface Scenario {
  readonly workload: JsonObject;
  /** Arguments of kubectl, or a pause in seconds. */
  readonly steps: readonly (readonly string[] | number)[];
}

/** The image in recordings. It stands for any image with BusyBox. */
export const RECORDED_IMAGE = "registry.example/shop:1.4.0";

const SERVE = 'trap "exit 0" TERM; sleep 600 & wait';
const READINESS = { readinessProbe: { exec: { command: ["true"] }, periodSeconds: 2 } };
const UP_FILE = { readinessProbe: { exec: { command: ["test", "-e", "/up"] }, periodSeconds: 2 } };
const FILL = "head -c 4000000 /dev/zero >/scratch/data";
const SCRATCH_MOUNT = { volumeMounts: [{ name: "scratch", mountPath: "/scratch" }] };
const SCRATCH = { volumes: [{ name: "scratch", emptyDir: { sizeLimit: "1Mi" } }] };
/** A script that counts the container's starts in `$starts`. */
const COUNT_STARTS = "echo >>/scratch/starts; starts=$(wc -l </scratch/starts)";

function container(name: string, script: string, fields: JsonObject = {}): JsonObject {
  return { name, image: RECORDED_IMAGE, command: ["sh", "-c", script], ...fields };
}

/** Like many proxies, it exits with 143 when the kubelet stops it. */
function sidecar(
  script = 'trap "exit 143" TERM; sleep 600 & wait',
  fields: JsonObject = {},
): JsonObject {
  return container("proxy", script, { restartPolicy: "Always", ...fields });
}

function deployment(main: JsonObject, podSpec: JsonObject = {}): JsonObject {
  const labels = { app: "web" };
  const template = { metadata: { labels }, spec: { containers: [main], ...podSpec } };
  const spec = { replicas: 1, selector: { matchLabels: labels }, template };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" }, spec };
}

function job(main: JsonObject, podSpec: JsonObject = {}): JsonObject {
  const template = { spec: { restartPolicy: "Never", containers: [main], ...podSpec } };
  const spec = { backoffLimit: 1, template };
  return { apiVersion: "batch/v1", kind: "Job", metadata: { name: "migrate" }, spec };
}

function waitFor(object: string, condition: string): readonly string[] {
  return ["wait", object, `--for=${condition}`, "--timeout=6m"];
}

function waitForPod(path: string, value: string | number): readonly string[] {
  return [...waitFor("pod", `jsonpath={.status.${path}}=${value}`), "--all"];
}

const AVAILABLE = waitFor("deployment/web", "condition=Available");
const JOB_FAILED = waitFor("job/migrate", "condition=Failed");

function untilRestarts(count: number, thenSeconds: number): Scenario["steps"] {
  return [3, waitForPod("containerStatuses[0].restartCount", count), thenSeconds];
}

function eviction(exitCode: number, phase: string): Scenario {
  const script = `sleep 20; ${FILL}; trap "exit ${exitCode}" TERM; sleep 600 & wait`;
  return {
    workload: deployment(container("web", script, { ...READINESS, ...SCRATCH_MOUNT }), SCRATCH),
    steps: [AVAILABLE, waitForPod("phase", phase), 3, AVAILABLE, 3],
  };
}

export const SCENARIOS = {
  /** Ready, and exits with 1 after 20 seconds, every time. */
  "late-crash": {
    workload: deployment(container("web", "sleep 20; exit 1", READINESS)),
    steps: untilRestarts(4, 40),
  },
  /** Exits with 1 at once, and is never ready. */
  "crash-at-start": {
    workload: deployment(
      container("web", "exit 1", { readinessProbe: { exec: { command: ["false"] } } }),
    ),
    steps: untilRestarts(3, 20),
  },
  /** Crashes twice before it is first ready, and then stays up. */
  "slow-dependency": {
    workload: deployment(
      container(
        "web",
        `${COUNT_STARTS}; [ $starts -gt 2 ] || exit 1; touch /scratch/up; ${SERVE}`,
        {
          ...SCRATCH_MOUNT,
          readinessProbe: { exec: { command: ["test", "-e", "/scratch/up"] }, periodSeconds: 2 },
        },
      ),
      SCRATCH,
    ),
    steps: [AVAILABLE, 3],
  },
  /** The liveness probe has the wrong port. The process exits with 0 on SIGTERM. */
  "liveness-kill": {
    workload: deployment(
      container("web", SERVE, {
        ...READINESS,
        livenessProbe: { tcpSocket: { port: 8081 }, periodSeconds: 5 },
      }),
    ),
    steps: untilRestarts(4, 35),
  },
  /** Ready, and exceeds its memory limit after 15 seconds, every time. */
  "out-of-memory": {
    workload: deployment(
      container("web", "sleep 15; exec dd if=/dev/zero of=/dev/null bs=128M count=1", {
        ...READINESS,
        resources: { limits: { memory: "32Mi" } },
      }),
    ),
    steps: untilRestarts(4, 35),
  },
  /** Overfills its `emptyDir`, so the kubelet evicts it. The pod stays, as `Failed` and `Evicted`. */
  eviction: eviction(143, "Failed"),
  /** The same with a process that exits with 0. Its pod is `Succeeded`, and only an Event tells why. */
  "graceful-eviction": eviction(0, "Succeeded"),
  /** Every pod overfills its `emptyDir`, and is evicted. */
  "repeated-eviction": {
    workload: deployment(
      container("web", `sleep 5; ${FILL}; ${SERVE}`, { ...READINESS, ...SCRATCH_MOUNT }),
      SCRATCH,
    ),
    steps: [AVAILABLE, 270],
  },
  /** Ready, and fails its readiness probe for good after 25 seconds. */
  "lost-readiness": {
    workload: deployment(container("web", `touch /up; sleep 25; rm /up; ${SERVE}`, UP_FILE)),
    steps: [AVAILABLE, 45],
  },
  /** Ready and unready in turn, for 20 seconds each. */
  "flapping-readiness": {
    workload: deployment(
      container("web", "while :; do touch /up; sleep 20; rm /up; sleep 20; done", UP_FILE),
    ),
    steps: [AVAILABLE, 175],
  },
  /** A worker that exits with 0 every 15 seconds. */
  "clean-exit": {
    workload: deployment(container("web", "sleep 15", READINESS)),
    steps: untilRestarts(4, 20),
  },
  /** The only node is drained, so the replacement is unschedulable until the node is uncordoned. */
  drain: {
    workload: deployment(
      container("web", 'trap "sleep 3; exit 0" TERM; sleep 600 & wait', READINESS),
    ),
    steps: [
      AVAILABLE,
      5,
      ["drain", "--selector=kubernetes.io/os", "--pod-selector=app=web", "--timeout=2m"],
      5,
      ["uncordon", "--selector=kubernetes.io/os"],
      AVAILABLE,
      3,
    ],
  },
  /** An init container and a native sidecar, which crashes once after 15 seconds. */
  sidecar: {
    workload: deployment(container("web", SERVE, READINESS), {
      ...SCRATCH,
      initContainers: [
        container("setup", "sleep 2"),
        sidecar(`${COUNT_STARTS}; [ $starts -gt 1 ] || { sleep 15; exit 1; }; ${SERVE}`, {
          ...READINESS,
          ...SCRATCH_MOUNT,
        }),
      ],
    }),
    steps: [AVAILABLE, waitForPod("initContainerStatuses[1].restartCount", 1), 10],
  },
  /** Completes, although its sidecar exits with 143. */
  "job-sidecar": {
    workload: job(container("migrate", "sleep 5"), { initContainers: [sidecar()] }),
    steps: [waitFor("job/migrate", "condition=Complete"), 2],
  },
  /** The sidecar runs, and the main image cannot be pulled. */
  "job-sidecar-wrong-image": {
    workload: job(container("migrate", "sleep 5", { image: `${RECORDED_IMAGE}-typo` }), {
      initContainers: [sidecar()],
    }),
    steps: [3, waitForPod("containerStatuses[0].state.waiting.reason", "ImagePullBackOff"), 30],
  },
  /** The sidecar never passes its startup probe, so the main container never starts. */
  "job-sidecar-crash": {
    workload: job(container("migrate", "sleep 5"), {
      initContainers: [sidecar("exit 1", { startupProbe: { exec: { command: ["false"] } } })],
    }),
    steps: [3, waitForPod("initContainerStatuses[0].restartCount", 3), 20],
  },
  /** Both attempts exit with 3. The kubelet then stops the sidecar. */
  "job-failure": {
    workload: job(container("migrate", "sleep 3; exit 3"), { initContainers: [sidecar()] }),
    steps: [JOB_FAILED, 2],
  },
  /** With `restartPolicy: OnFailure`, the Job controller deletes the pod at the backoff limit. */
  "job-restarts": {
    workload: job(container("migrate", "sleep 3; exit 3"), { restartPolicy: "OnFailure" }),
    steps: [JOB_FAILED, 5],
  },
} as const satisfies Record<string, Scenario>;

export type RecordingName = keyof typeof SCENARIOS;

export const RECORDING_NAMES = Object.keys(SCENARIOS).filter(
  (name): name is RecordingName => name in SCENARIOS,
);
