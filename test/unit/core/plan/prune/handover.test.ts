import { expect, test } from "vitest";
import { listAt, objectAt } from "../../../../../src/core/model/object/json.ts";
import { needsPodResourceOf } from "../../../../../src/core/plan/prune/contention.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  keyOf,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { workload as rolloutOf } from "../../../../support/rollout/builders.ts";

// A dropped object is one that Git no longer has, and its successor is the new object that takes over
// its traffic. `query <type> <id>` is a query that the planner sends.

function workload(name: string, labels: object, pod: object = {}, kind = "Deployment") {
  const template = { metadata: { labels }, spec: pod };
  const spec = JSON.stringify({ replicas: 1, selector: { matchLabels: labels }, template });
  return manifest(`${kind}.apps/shop/${name}`, { spec });
}

function service(name: string, selector: object, extraSpec: object = {}) {
  return manifest(`Service/shop/${name}`, { spec: JSON.stringify({ selector, ...extraSpec }) });
}

function ingress(name: string, host: string) {
  const rules = [{ host, http: { paths: [{ backend: { service: { name } } }] } }];
  return manifest(`Ingress.networking.k8s.io/shop/${name}`, { spec: JSON.stringify({ rules }) });
}

const SERVING = { observedGeneration: 1, readyReplicas: 1 };

/**
 * A snapshot in which the manifests of `git` are applied but have no ready pod, and those of
 * `dropped` are still live.
 */
function snapshotDuringRollout(git, dropped, { status = SERVING, before = dropped } = {}) {
  const live = [
    ...git.map((each) => withStatus(appliedAt(each, NEW_COMMIT), { observedGeneration: 1 })),
    ...dropped.map((each) =>
      withStatus(appliedAt(each, OLD_COMMIT), each.id.group === "apps" ? status : {}),
    ),
  ];
  return snapshotOf({ git, before, live });
}

function orphanActions(snapshot): readonly string[] {
  return planWithQueryResults(snapshot).plan.orphans.map(({ action }) => action);
}

const web = service("web", { app: "web" });
const oldWorkload = workload("old", { app: "web", track: "old" });

test.each([
  ["behind the same Service", "hold", [web, workload("new", { app: "web" })]],
  ["of another kind", "hold", [web, workload("new", { app: "web" }, {}, "StatefulSet")]],
  ["with the same labels", "hold", [workload("new", { app: "web", track: "old" })]],
  ["that is unrelated", "prune", [web, workload("new", { app: "cart" })]],
])("with an unready new workload %s, the action for the dropped one is %s", (_, action, git) => {
  expect(orphanActions(snapshotDuringRollout(git, [oldWorkload]))).toEqual([action]);
});

function createdInYear(source, commit, { year, status = { observedGeneration: 1 } }) {
  const object = withStatus(appliedAt(source, commit), source.id.group === "apps" ? status : {});
  const creationTimestamp = `${year}-01-01T00:00:00Z`;
  return { ...object, metadata: { ...objectAt(object, "metadata"), creationTimestamp } };
}

function application(namespace, image) {
  const labels = { app: namespace };
  const template = { metadata: { labels }, spec: { containers: [{ name: "main", image }] } };
  const spec = JSON.stringify({ replicas: 1, selector: { matchLabels: labels }, template });
  return [
    manifest(`Deployment.apps/${namespace}/${namespace}`, { spec }),
    manifest(`Service/${namespace}/web`, { spec: JSON.stringify({ selector: labels }) }),
  ];
}

test.each([
  // Columns: title, the new application's image and live state, and the actions for the old
  // Deployment, Ingress and Service. The old application runs `web:1` and was created in 2025.
  ["is not created yet", "web:1", undefined, ["hold", "hold", "hold"]],
  ["is not ready", "web:2", { year: 2026 }, ["hold", "hold", "hold"]],
  ["has a ready pod", "web:2", { year: 2026, status: SERVING }, ["prune", "prune", "hold"]],
  ["is older", "web:1", { year: 2024 }, ["prune", "prune", "hold"]],
  ["runs another image", "cart:1", undefined, ["prune", "prune", "hold"]],
])(
  "the actions for a dropped application, if its possible successor in another namespace %s",
  (_, image, state, actions) => {
    const before = [...application("shop", "web:1"), ingress("web", "shop.example")];
    const git = application("store", image);
    const live = [
      ...before.map((each) => createdInYear(each, OLD_COMMIT, { year: 2025, status: SERVING })),
      ...(state === undefined ? [] : git.map((each) => createdInYear(each, NEW_COMMIT, state))),
    ];
    expect(orphanActions(snapshotOf({ git, before, live }))).toEqual(actions);
  },
);

test("a dropped workload without a ready pod waits for no successor", () => {
  const git = [web, workload("new", { app: "web" })];
  expect(
    orphanActions(snapshotDuringRollout(git, [oldWorkload], { status: { observedGeneration: 1 } })),
  ).toEqual(["prune"]);
});

test("a dropped workload waits for the new one if the same commit moved the Service's selector to it", () => {
  const git = [service("web", { app: "shop" }), workload("new", { app: "shop" })];
  expect(
    orphanActions(snapshotDuringRollout(git, [oldWorkload], { before: [web, oldWorkload] })),
  ).toEqual(["hold"]);
  expect(
    orphanActions(snapshotDuringRollout(git, [oldWorkload], { before: [git[0], oldWorkload] })),
  ).toEqual(["prune"]);
});

test.each([
  // The actions are for the old Deployment, Ingress and Service.
  ["shop.example", ["hold", "hold", "hold"]],
  ["other.example", ["prune", "prune", "hold"]],
])(
  "renaming an Ingress, its Service and its workload with the host %s gives the actions %j",
  (host, actions) => {
    const git = [
      ingress("shop", host),
      service("shop", { app: "shop" }),
      workload("new", { app: "shop" }),
    ];
    expect(
      orphanActions(snapshotDuringRollout(git, [oldWorkload, ingress("web", "shop.example"), web])),
    ).toEqual(actions);
  },
);

// A successor that requests the old address cannot get it until the old Service is deleted.
test.each([
  [undefined, "hold"],
  ["192.0.2.1", "prune"],
])(
  "with a pending LoadBalancer that requests the address %s, the action for the old one is %s",
  (address, action) => {
    const [before, after] = ["old", "new"].map((name) =>
      service(name, { app: "web" }, { type: "LoadBalancer", loadBalancerIP: address }),
    );
    const liveLoadBalancer = withStatus(appliedAt(before, OLD_COMMIT), {
      loadBalancer: { ingress: [{ ip: "192.0.2.1" }] },
    });
    const snapshot = snapshotOf({
      git: [after],
      before: [before],
      live: [liveLoadBalancer, appliedAt(after, NEW_COMMIT)],
    });
    expect(orphanActions(snapshot)).toEqual([action]);
  },
);

function actionsWithSameClaim(claimsInGit, podStatus: object): readonly string[] {
  return orphanActions(snapshotWithSameClaim(claimsInGit, podStatus));
}

/** A dropped workload whose successor mounts the same claim and has one pod. */
function snapshotWithSameClaim(claimsInGit, podStatus: object) {
  const mount = { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] };
  const successor = workload("new", { app: "web" }, mount, "ReplicaSet");
  const snapshot = snapshotDuringRollout(
    [...claimsInGit, successor],
    [workload("old", { app: "web" }, mount)],
  );
  const rollouts = new Map(snapshot.rollouts);
  const rollout = rollouts.get(keyOf(successor.body));
  const ownerReferences = [{ controller: true, uid: rollout.object.metadata.uid }];
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "new-1", labels: { app: "web" }, ownerReferences },
    status: { phase: "Pending", ...podStatus },
  };
  rollouts.set(keyOf(successor.body), { ...rollout, pods: [pod], freshness: "fresh" });
  return { ...snapshot, rollouts };
}

// A scheduled pod that needs the old pod's exclusive volume cannot start until that pod is deleted.
test.each([
  ["ReadWriteOnce", "True", "prune"],
  ["ReadWriteOnce", "False", "hold"],
  ["ReadWriteMany", "True", "hold"],
])(
  "if the successor shares a %s claim and PodScheduled is %s, the action is %s",
  (mode, status, action) => {
    const claim = manifest("PersistentVolumeClaim/shop/data", { spec: `accessModes: [${mode}]` });
    const conditions = [{ type: "PodScheduled", status }];
    expect(actionsWithSameClaim([claim], { conditions })).toEqual([action]);
  },
);

function waitingFor(reason: string) {
  return [{ name: "main", state: { waiting: { reason } } }];
}

const CREATING = { containerStatuses: waitingFor("ContainerCreating") };
const RUNNING = [{ name: "main", state: { running: {} } }];
const SANDBOX_READY = { type: "PodReadyToStartContainers", status: "True" };

test.each([
  // Columns: title, the seconds since the pod was scheduled, the action, and the pod's status.
  ["is being created", 299, "hold", CREATING],
  ["is being created", 300, "prune", CREATING],
  ["awaits its init", 300, "prune", { initContainerStatuses: waitingFor("PodInitializing") }],
  ["has a sandbox", 300, "hold", { ...CREATING, conditions: [SANDBOX_READY] }],
  ["runs its init", 300, "hold", { initContainerStatuses: RUNNING }],
  ["runs", 300, "hold", { containerStatuses: RUNNING }],
  ["crashes", 300, "hold", { containerStatuses: waitingFor("CrashLoopBackOff") }],
])(
  "if the successor shares a claim outside the stack and its pod %s after %i s, the action is %s",
  (_, seconds, action, status) => {
    const lastTransitionTime = new Date(NOW_MS - seconds * 1000).toISOString();
    const scheduled = { type: "PodScheduled", status: "True", lastTransitionTime };
    const conditions = [scheduled, ...listAt(status, "conditions")];
    expect(actionsWithSameClaim([], { ...status, conditions })).toEqual([action]);
  },
);

test("the hold of a workload with a claim outside the stack is checked again without an event", () => {
  const { plan } = planWithQueryResults(snapshotWithSameClaim([], CREATING));
  expect(plan.orphans).toMatchObject([{ action: "hold", requeueAtMs: NOW_MS + 30_000 }]);
});

test("a dropped workload is pruned at once if the scheduler reports that its claim is ReadWriteOncePod", () => {
  const message = "node has pod using PersistentVolumeClaim with ReadWriteOncePod access mode";
  const conditions = [{ type: "PodScheduled", status: "False", message }];
  expect(actionsWithSameClaim([], { conditions })).toEqual(["prune"]);
});

test.each([
  ["successor", { app: "web" }],
  ["unrelated workload", { app: "cart" }],
])(
  "before a prune, the missing rollout status of the %s is queried, although it is in mode observe",
  (_, labels) => {
    const git = [web, workload("new", labels)];
    const snapshot = snapshotDuringRollout(git, [oldWorkload]);
    const key = "Deployment.apps/shop/new";
    const rollouts = new Map([...snapshot.rollouts].filter(([each]) => each !== key));
    // `ownMode` is the orphan's last mode annotation. It overrides the kind's mode, so the orphan
    // can be pruned.
    const history = historyOf({ [keyOf(oldWorkload.body)]: { ownMode: "enforce" } });
    const rules = { ...snapshot.rules, modes: new Map([["Deployment.apps", "observe"]]) };
    expect(planWithQueryResults({ ...snapshot, rollouts, history, rules }).queries).toContain(
      `query rollout ${key}`,
    );
  },
);

test.each([
  ["a container", true, "containers", {}],
  ["a native sidecar", true, "initContainers", { restartPolicy: "Always" }],
  ["an init container", false, "initContainers", {}],
])(
  "a host port of %s keeps the successor from being scheduled: %s",
  (_, isNeeded, list, fields) => {
    const template = {
      spec: { [list]: [{ name: "proxy", ports: [{ hostPort: 9471 }], ...fields }] },
    };
    const condition = {
      type: "PodScheduled",
      status: "False",
      message: "1 node(s) didn't have free ports",
    };
    const rollout = rolloutOf("StatefulSet", "1.0.0", {
      spec: JSON.stringify({ template }),
      pods: [{ version: "1.0.0", status: JSON.stringify({ conditions: [condition] }) }],
    });
    const facts = { findClaim: () => undefined, overdueIfScheduledByMs: 0 };
    expect(needsPodResourceOf(rollout, rollout.object, facts)).toBe(isNeeded);
  },
);
