import { expect, test } from "vitest";
import {
  readVersions,
  type VersionStatus,
} from "../../../../../src/core/rollout/versions/running.ts";
import { liveObject, rolloutStatusOf } from "../../../../support/rollout/builders.ts";

/** The versions of a custom resource. Each pod is given as `<container name>=<image>`. */
function versionsOf(kind: string, fields: string, pods: readonly string[]): VersionStatus {
  const related = pods.map((text, index) => {
    const [name, image] = text.split("=");
    return liveObject(
      `Pod/shop/p${index}`,
      JSON.stringify({ spec: { containers: [{ name, image }] } }),
    );
  });
  return readVersions(rolloutStatusOf(liveObject(`${kind}/shop/main`, fields), { related }), {
    paths: new Map(),
    trust: "status",
  });
}

test.each([
  [
    "Cluster.postgresql.cnpg.io",
    "{spec: {imageName: 'r:5000/pg:2.0@sha256:aa'}}",
    ["postgres=pg:1.0", "other=x:9.0"],
    ["1.0"],
  ],
  [
    "CephCluster.ceph.rook.io",
    "{spec: {cephVersion: {image: 'ceph:2.0'}}}",
    ["mon=mirror/ceph:2.0", "mon=old:1.0", "csi=csi:9.0"],
    ["1.0", "2.0"],
  ],
  [
    "OpenTelemetryCollector.opentelemetry.io",
    "{spec: {image: 'otel:2.0'}, status: {version: '9.0'}}",
    ["otc-container=otel:1.0"],
    ["1.0"],
  ],
  [
    "Kafka.kafka.strimzi.io",
    "{spec: {kafka: {version: '2.0'}}, status: {kafkaVersion: '1.0'}}",
    [],
    ["1.0"],
  ],
  [
    "Kafka.kafka.strimzi.io",
    "{spec: {kafka: {version: '2.0'}}}",
    ["topic-operator=operator:9.0"],
    [],
  ],
  ["Store.example.org", "{spec: {version: '2.0'}, status: {version: '1.0'}}", ["a=a:2.0"], ["1.0"]],
])("%s %s with the pods %j runs %j", (kind, fields, pods, running) => {
  expect(versionsOf(kind, fields, pods)).toMatchObject({ declared: "2.0", running });
});

test("a pod without a version is listed as unknown", () => {
  expect(
    versionsOf("Store.example.org", "{spec: {version: '2.0'}}", ["a=a:2.0", "a=a"]).unknown,
  ).toEqual(["p1"]);
});

// With a maintenance window, PGVERSION changes before the data is upgraded, so no version is read.
test.each([
  ["[]", { declared: "17", running: ["16", "17"], unknown: [] }],
  ["['01:00-02:00']", { declared: undefined, running: [] }],
])(
  "Zalando's Postgres with the maintenance windows %s has the versions %j",
  (windows, expected) => {
    const pods = [
      ["postgres", "16"],
      ["postgres", "17"],
      ["logical-backup", "15"],
    ].map(([name, value], index) =>
      liveObject(
        `Pod/shop/p${index}`,
        JSON.stringify({
          metadata: { labels: { "cluster-name": "main" } },
          spec: {
            containers: [{ name, image: "spilo-17:4.0-p2", env: [{ name: "PGVERSION", value }] }],
          },
        }),
      ),
    );
    const object = liveObject(
      "postgresql.acid.zalan.do/shop/main",
      `{spec: {postgresql: {version: '17'}, maintenanceWindows: ${windows}}}`,
    );
    expect(
      readVersions(rolloutStatusOf(object, { pods }), { paths: new Map(), trust: "status" }),
    ).toMatchObject(expected);
  },
);
