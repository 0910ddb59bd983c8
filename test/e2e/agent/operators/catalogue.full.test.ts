import { expect, test } from "vitest";
import { parse } from "yaml";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  ANY_OBJECT_SCHEMA,
  applyOwnedWorkload,
  customResource,
  dependentConfigMap,
  findLive,
  installCrd,
  writeStatus,
} from "../../../support/rollout/operator-kinds.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { parseTable } from "../../../support/runner/parse-table.ts";
import { blockersOf, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { commitExactly } from "../../../support/stack/whole-commits.ts";

/**
 * Columns: dependent kind, its spec, kind of the target `main`, and the target's ready conditions
 * and status fields. A target without a status only has to exist.
 */
const REFERENCES = parseTable(`
  Certificate.cert-manager.io | {issuerRef: {name: main, kind: Issuer}} | Issuer.cert-manager.io | Ready=True
  ExternalSecret.external-secrets.io | {secretStoreRef: {name: main, kind: SecretStore}} | SecretStore.external-secrets.io | Ready=True
  KafkaTopic.kafka.strimzi.io | {partitions: 1} | Kafka.kafka.strimzi.io | Ready=True
  Queue.rabbitmq.com | {rabbitmqClusterReference: {name: main}} | RabbitmqCluster.rabbitmq.com | AllReplicasReady=True ReconcileSuccess=True
  Grant.k8s.mariadb.com | {mariaDbRef: {name: main}} | MariaDB.k8s.mariadb.com | Ready=True
  Pooler.postgresql.cnpg.io | {cluster: {name: main}} | Cluster.postgresql.cnpg.io | Ready=True | phase: Cluster in healthy state
  Kustomization.kustomize.toolkit.fluxcd.io | {sourceRef: {name: main, kind: Bucket}} | Bucket.source.toolkit.fluxcd.io | Ready=True
  HTTPRoute.gateway.networking.k8s.io | {parentRefs: [{name: main}]} | Gateway.gateway.networking.k8s.io
  GRPCRoute.gateway.networking.k8s.io | {rules: [{backendRefs: [{name: main}]}]} | Service
  Queue.sqs.aws.upbound.io | {providerConfigRef: {name: main}} | ProviderConfig.aws.upbound.io
`);

/**
 * Columns: kind, a spec for version 17.2, ready conditions, other status fields, and the container
 * name if the version is read from pods. `$V` stands for the running version.
 */
const VERSIONS = parseTable(`
  Kafka.kafka.strimzi.io | {kafka: {version: 17.2.0}} | Ready=True | kafkaVersion: $V
  Instance.rds.aws.upbound.io | {forProvider: {engineVersion: 17.2.0}} | Ready=True Synced=True | atProvider: {engineVersion: $V}
  HelmRelease.helm.toolkit.fluxcd.io | {chart: {spec: {version: 17.2.0}}} | Ready=True | history: [{chartVersion: $V}]
  Cluster.postgresql.cnpg.io | {imageName: "db:17.2.0"} | Ready=True | phase: Cluster in healthy state | postgres
  CephCluster.ceph.rook.io | {cephVersion: {image: "db:17.2.0"}} | Ready=True | phase: Ready, ceph: {health: HEALTH_OK} | mon
  PerconaXtraDBCluster.pxc.percona.com | {pxc: {image: "db:17.2.0"}} | ready=True | state: ready | pxc
  Prometheus.monitoring.coreos.com | {version: v17.2.0} | Available=True Reconciled=True | paused: false | prometheus
  RabbitmqCluster.rabbitmq.com | {image: "db:17.2.0"} | AllReplicasReady=True ReconcileSuccess=True | observedGeneration: 1 | rabbitmq
  postgresql.acid.zalan.do | {postgresql: {version: "17"}, numberOfInstances: 1} | Ready=True | PostgresClusterStatus: Running | postgres
  Rollout.argoproj.io | {template: {spec: {containers: [{name: web, image: "db:17.2.0"}]}}} | Available=True | phase: Healthy | web
`);

/**
 * Version paths for kinds that have none in the catalogue, because their running version may
 * legitimately differ from the declared one.
 */
const VERSION_RULES = [
  {
    kind: "Instance.rds.aws.upbound.io",
    version: {
      declared: "spec.forProvider.engineVersion",
      running: "status.atProvider.engineVersion",
    },
  },
  {
    kind: "HelmRelease.helm.toolkit.fluxcd.io",
    version: { declared: "spec.chart.spec.version", running: "status.history[0].chartVersion" },
  },
];

/**
 * Waits until the `expected` objects exist and the rest of `objects` do not. Then checks that
 * further passes create no more.
 */
async function expectExactlyLive(
  stack: TestStack,
  objects: readonly JsonObject[],
  expected = objects,
): Promise<void> {
  async function check(): Promise<true> {
    await runPasses(stack, 2);
    const live = await findLive(stack, objects);
    expect(live.map((each) => idIn(stack.namespace, each))).toEqual(
      expected.map((each) => idIn(stack.namespace, each)),
    );
    return true;
  }
  await eventually("the objects exist", check);
  await check();
}

describeReal("Operators' references and versions", () => {
  test.concurrent("a resource is held until the resource that it references is ready", async ({
    onTestFinished,
  }) => {
    const kinds = REFERENCES.flatMap(([kind, , target]) => [kind, target]);
    await Promise.all(
      kinds
        .filter((kind) => kind !== "Service")
        .map(async (kind) => installCrd(kind, ANY_OBJECT_SCHEMA)),
    );
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const rows = REFERENCES.map(([kind, spec, target, ...status]) => ({
      dependent: withMetadata(customResource(kind, "user", parse(spec)), {
        // A KafkaTopic names its Kafka in this label, not in its spec.
        labels: { "strimzi.io/cluster": "main" },
      }),
      target: withMetadata(
        target === "Service" ? service("main") : customResource(target, "main", {}),
        {
          // Holds every target until the test commits the ConfigMap `go`.
          annotations: { "lockstep.dev/after": "ConfigMap/go@exists" },
        },
      ),
      status: status.join("|"),
    }));
    const dependents = rows.map(({ dependent }) => dependent);
    const targets = rows.map(({ target }) => target);
    await commitExactly(stack, ...dependents, ...targets);
    await runPasses(stack, 3);
    expect(await findLive(stack, dependents)).toEqual([]);

    await commitExactly(stack, ...dependents, ...targets, configMapManifest("go", {}));
    const dependentsOfStatuslessTargets = rows
      .filter(({ status }) => status === "")
      .map(({ dependent }) => dependent);
    await expectExactlyLive(
      stack,
      [...targets, ...dependents],
      [...targets, ...dependentsOfStatuslessTargets],
    );

    for (const { target, status } of rows) {
      // `writeStatus` takes `| <conditions> | <other status fields>`.
      if (status !== "") await writeStatus(stack, target, `| ${status}`);
    }
    await expectExactlyLive(stack, dependents);
  });

  test.concurrent("a version gate opens when the declared version runs", async ({
    onTestFinished,
  }) => {
    await Promise.all(VERSIONS.map(async ([kind]) => installCrd(kind, ANY_OBJECT_SCHEMA)));
    const stack = await openTestStack({
      registerCleanup: onTestFinished,
      config: [`health: ${JSON.stringify(VERSION_RULES)}`],
    });
    const targets = VERSIONS.map(([kind, spec]) => customResource(kind, "main", parse(spec)));
    const dependents = VERSIONS.map(([kind], index) =>
      dependentConfigMap(`user-${index}`, `${kind}/main@>=17`),
    );
    async function reportRunningVersion(version: string): Promise<void> {
      for (const [index, [, , conditions, fields, containerName]] of VERSIONS.entries()) {
        if (containerName !== undefined) {
          // For Zalando's `postgresql`, Lockstep reads PGVERSION from the pods that the
          // `cluster-name` label selects.
          const env = [{ name: "PGVERSION", value: version.split(".")[0] }];
          const labels = {
            app: `db-${index}`,
            "cluster-name": targets[index].kind === "postgresql" ? "main" : "",
          };
          const template = {
            metadata: { labels },
            spec: { containers: [{ name: containerName, image: `db:${version}`, env }] },
          };
          await applyOwnedWorkload(
            await admin().get(addressIn(stack.namespace, targets[index])),
            deployment(labels.app, { spec: { template } }),
          );
        }
        await writeStatus(
          stack,
          targets[index],
          `| ${conditions} | ${fields.replace("$V", version)}`,
        );
      }
    }
    await commitExactly(stack, ...targets, ...dependents);
    await expectExactlyLive(stack, targets);
    await reportRunningVersion("16.1.0");
    await eventually("every gate names the old version", async () => {
      await stack.pass();
      const blockers = dependents.map((each) =>
        blockersOf(stack, idIn(stack.namespace, each)).join(),
      );
      expect(blockers.filter((each) => !each.includes("has 16"))).toEqual([]);
      return true;
    });
    expect(await findLive(stack, dependents)).toEqual([]);
    await reportRunningVersion("17.2.0");
    await expectExactlyLive(stack, dependents);
  });
});
