import { expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import { OperatedObject, serveKind } from "../../../support/drift/operated-object.ts";

describeReal("Integrations", () => {
  test.concurrent("a configured autoscaler outside Git may change only the fields that it scales", async ({
    onTestFinished: registerCleanup,
  }) => {
    await Promise.all(["Pool", "PoolScaler"].map(async (kind) => serveKind(kind, "pools.example")));
    const namespace = await freshNamespace();
    const apiVersion = "pools.example/v1";
    await admin().create({
      apiVersion,
      kind: "PoolScaler",
      metadata: { name: "a", namespace },
      spec: { pool: "main" },
    });
    const entry = {
      kind: "PoolScaler.pools.example",
      version: "v1",
      target: "Pool.pools.example",
      targetName: "spec.pool",
      fields: [
        { paths: ["/spec/size"] },
        { paths: ["/spec/memory"], when: "exists(spec.maxMemory)" },
      ],
    };
    const config = [`ownership: ${JSON.stringify({ autoscalers: [entry] })}`];
    const pool = {
      apiVersion,
      kind: "Pool",
      metadata: { name: "main" },
      spec: { size: 1, memory: 1 },
    };
    const object = await OperatedObject.open({ registerCleanup, namespace, config }, pool);
    await object.update("scaler", { size: 5, memory: 5 });
    await object.reconcile();
    expect(objectAt(await object.live(), "spec")).toEqual({ size: 5, memory: 1 });
    await object.commit({ ...pool, spec: { size: 1, memory: 2 } });
    expect(objectAt(await object.live(), "spec")).toEqual({ size: 5, memory: 2 });
    // "released" means that Lockstep leaves the field to the autoscaler.
    expect(await object.explainOwners("/spec/size")).toMatch(/^unmanaged: PoolScaler/);
  });

  test.concurrent("the primary that MariaDB's operator chose in a failover survives an unrelated commit", async ({
    onTestFinished: registerCleanup,
  }) => {
    await serveKind("MariaDB", "k8s.mariadb.com");
    const spec = { port: 3306, galera: { primary: { podIndex: 0 } } };
    const database = {
      apiVersion: "k8s.mariadb.com/v1",
      kind: "MariaDB",
      metadata: { name: "main" },
      spec,
    };
    const object = await OperatedObject.open({ registerCleanup }, database);
    const galera = { primary: { podIndex: 2 } };
    await object.patch("mariadb-operator", { spec: { galera } });
    await object.reconcile();
    expect(objectAt(await object.live(), "spec")).toEqual({ port: 3306, galera });
    await object.commit({ ...database, spec: { ...spec, port: 3307 } });
    expect(objectAt(await object.live(), "spec")).toEqual({ port: 3307, galera });
  });
});
