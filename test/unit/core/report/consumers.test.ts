import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { describeConsumers } from "../../../../src/core/report/consumers.ts";
import type { RestartRules } from "../../../../src/core/rollout/restart/rules.ts";
import { rulesOf } from "../../../support/plan/snapshot-builder.ts";

const SOURCE = { group: "", kind: "Secret", namespace: "shop", name: "db" };
const POD_SPEC = { containers: [{ name: "web", envFrom: [{ secretRef: { name: "db" } }] }] };
const POD_SPEC_WITH_PULL_SECRET = {
  containers: [{ name: "web" }],
  imagePullSecrets: [{ name: "db" }],
};

interface Row {
  readonly what: string;
  /** `<apiVersion> <kind>`. */
  readonly kind: string;
  readonly body: JsonObject;
  readonly annotations?: JsonObject;
  /** The labels of the Secret. */
  readonly labels?: JsonObject;
  readonly restarts?: Partial<RestartRules>;
  readonly expected: string;
}

const WORKLOAD_BODY = { spec: { template: { spec: POD_SPEC } } };

// Each row is an object that uses the Secret `db`. `expected` is the effect of a change to that
// Secret, and the reason.
test.each<Row>([
  {
    what: "a Secret labelled for this agent",
    kind: "apps/v1 Deployment",
    body: WORKLOAD_BODY,
    labels: { "lockstep.dev/watched-by": "lockstep" },
    expected: "restart: it has the label lockstep.dev/watched-by: lockstep",
  },
  {
    what: "a workload that is updated OnDelete",
    kind: "apps/v1 StatefulSet",
    body: { spec: { ...WORKLOAD_BODY.spec, updateStrategy: { type: "OnDelete" } } },
    labels: { "lockstep.dev/watched-by": "lockstep" },
    expected: "none: it is paused, or its update strategy keeps its pods",
  },
  {
    what: "a Secret labelled for another agent",
    kind: "apps/v1 Deployment",
    body: WORKLOAD_BODY,
    labels: { "lockstep.dev/watched-by": "other" },
    expected: "none: it has no label lockstep.dev/watched-by: lockstep",
  },
  {
    what: "a Secret from a stack's Git",
    kind: "apps/v1 Deployment",
    body: WORKLOAD_BODY,
    labels: { "lockstep.dev/stack": "settings" },
    expected: "restart: a commit counts if it changes a key that a container reads at its start",
  },
  {
    what: "a workload with restart: on",
    kind: "apps/v1 StatefulSet",
    body: WORKLOAD_BODY,
    annotations: { "lockstep.dev/restart": "on" },
    expected: "restart: lockstep.dev/restart is on",
  },
  {
    what: "a workload with restart: off",
    kind: "apps/v1 DaemonSet",
    body: WORKLOAD_BODY,
    annotations: { "lockstep.dev/restart": "off" },
    restarts: { watch: "all" },
    expected: "none: lockstep.dev/restart is off",
  },
  {
    what: "a custom kind with a configured template path",
    kind: "machines.example/v1 Engine",
    body: { spec: { machine: { template: { spec: POD_SPEC } } } },
    restarts: {
      watch: "all",
      templates: new Map([["Engine.machines.example", ["spec", "machine", "template"]]]),
    },
    expected: "restart: secrets.watch is all",
  },
  {
    what: "secrets.watch is all",
    kind: "apps/v1 Deployment",
    body: WORKLOAD_BODY,
    restarts: { watch: "all" },
    expected: "restart: secrets.watch is all",
  },
  {
    what: "secrets.watch is off",
    kind: "apps/v1 Deployment",
    body: WORKLOAD_BODY,
    restarts: { watch: "off" },
    expected: "none: secrets.watch is off",
  },
  {
    what: "an image pull secret",
    kind: "apps/v1 Deployment",
    body: { spec: { template: { spec: POD_SPEC_WITH_PULL_SECRET } } },
    restarts: { watch: "all" },
    expected:
      "none: it is only used as an image pull secret, and secrets.imagePullSecrets is false",
  },
  {
    what: "a mode that writes nothing",
    kind: "apps/v1 Deployment",
    body: WORKLOAD_BODY,
    annotations: { "lockstep.dev/mode": "observe" },
    restarts: { watch: "all" },
    expected: "none: its mode is observe",
  },
  {
    what: "a CronJob",
    kind: "batch/v1 CronJob",
    body: { spec: { jobTemplate: { spec: { template: { spec: POD_SPEC } } } } },
    expected: "next-run: its next run reads the current content",
  },
  {
    what: "a Job",
    kind: "batch/v1 Job",
    body: WORKLOAD_BODY,
    expected: "none: a Job is immutable and reads the content when it starts",
  },
  {
    what: "a Pod",
    kind: "v1 Pod",
    body: { spec: POD_SPEC },
    expected: "none: a standalone Pod has no controller to recreate it",
  },
  {
    what: "Elastic's operator",
    kind: "kibana.k8s.elastic.co/v1 Kibana",
    body: { spec: { podTemplate: { spec: POD_SPEC } } },
    expected: "none: its operator handles restarts",
  },
  {
    what: "a custom kind without a configured template path",
    kind: "argoproj.io/v1alpha1 Rollout",
    body: WORKLOAD_BODY,
    expected: "none: secrets.templates has no pod template path for Rollout.argoproj.io",
  },
  {
    what: "an Argo Rollout with a configured template path",
    kind: "argoproj.io/v1alpha1 Rollout",
    body: WORKLOAD_BODY,
    restarts: {
      watch: "all",
      templates: new Map([["Rollout.argoproj.io", ["spec", "template"]]]),
    },
    expected: "restart: secrets.watch is all",
  },
])("$what: $expected", ({ kind, body, annotations = {}, labels = {}, restarts, expected }) => {
  const [apiVersion = "", kindName = ""] = kind.split(" ");
  const metadata = { name: "web", namespace: "shop", annotations };
  const object = { apiVersion, kind: kindName, metadata, ...body };
  const location = { file: "web.yaml", line: 1, column: 1 };
  const manifest = { id: idOf(object), apiVersion, body: object, location };
  const rules = rulesOf();
  const consumers = describeConsumers(SOURCE, [manifest], {
    agent: "lockstep",
    restarts: { ...rules.restarts, ...restarts },
    observation: { kind: "present", object: { metadata: { labels } } },
    modeOf: () => (annotations["lockstep.dev/mode"] === "observe" ? "observe" : "enforce"),
  });
  expect(consumers.map(({ effect, why }) => `${effect}: ${why}`)).toEqual([expected]);
});
