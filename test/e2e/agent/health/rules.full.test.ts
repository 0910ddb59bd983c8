import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

describeReal("configured health rules", () => {
  test("a health rule's `failed` expression stalls the object and holds its dependents until it recovers", async () => {
    const clock = movableClock();
    const { stack, database, manifestWith } = await openDatabaseStack(
      [`ready: status.phase == "Ready"`, `failed: status.phase == "Broken"`],
      clock,
    );
    const app = withMetadata(configMapManifest("app", { a: "1" }), {
      annotations: { "lockstep.dev/after": `Database.${groupOf(database)}/db` },
    });
    await stack.commit(manifestFiles(manifestWith({}), app));
    // `writes` counts the stack's writes over all passes so far.
    await passUntil(stack, "the database exists", ({ writes }) => writes === 1);
    await writeStatus(database, { phase: "Broken" });
    const id = idIn(stack.namespace, manifestWith({}));
    await untilWatchDelivers(stack, database);
    await stack.pass();
    // A reported failure stalls the object only after ten seconds.
    clock.move(10_000);
    await passUntil(stack, "the database is stalled", () => stack.object(id)?.phase === "Stalled");
    expect(stack.object(id)?.cause).toEqual({
      pod: "",
      reason: "Failed",
      message: `the health rule reports a failure: status.phase is "Broken"`,
    });
    await runPasses(stack, 2);
    // A blocker reads `<target> <reason> wants <required state> has <current state>`.
    expect(blockersOf(stack, idIn(stack.namespace, app))).toEqual([
      `Database/db Stalled wants ready has the health rule reports a failure: status.phase is "Broken"`,
    ]);
    expect(await admin().find(addressIn(stack.namespace, app))).toBeUndefined();

    await writeStatus(database, { phase: "Ready" });
    await passUntil(stack, "the app exists", ({ writes }) => writes === 2);
  });

  test("an object without a health rule or a status holds its dependents, and its health is unknown after a minute", async () => {
    const clock = movableClock();
    const { stack, database, manifestWith } = await openDatabaseStack([], clock);
    const app = withMetadata(configMapManifest("app", { a: "1" }), {
      annotations: { "lockstep.dev/after": `Database.${groupOf(database)}/db` },
    });
    const id = idIn(stack.namespace, manifestWith({}));
    await stack.commit(manifestFiles(manifestWith({}), app));
    await passUntil(stack, "the database exists", ({ writes }) => writes === 1);
    await runPasses(stack, 3);
    // The required state is "ready", and the current state is "it has no status yet".
    const expectedBlocker = "Database/db NotReady wants ready has it has no status yet";
    expect(blockersOf(stack, idIn(stack.namespace, app))).toEqual([expectedBlocker]);
    expect(stack.object(id)?.phase).toBe("ApplyingChanges");

    // After a minute the object counts as Ready, but the gate stays closed.
    clock.move(61_000);
    await runPasses(stack, 2);
    expect(stack.object(id)?.phase).toBe("Ready");
    expect(stack.object(id)?.conditions.map(({ type }) => type)).toEqual(["HealthUnknown"]);
    expect(blockersOf(stack, idIn(stack.namespace, app))).toEqual([expectedBlocker]);
    expect(await admin().find(addressIn(stack.namespace, app))).toBeUndefined();

    await writeStatus(database, { conditions: [{ type: "Ready", status: "True" }] });
    await passUntil(stack, "the app exists", ({ writes }) => writes === 2);
    expect(stack.object(id)?.conditions).toEqual([]);
  });

  test("gates read the versions from the paths that a health rule configures", async () => {
    const { stack, database, manifestWith } = await openDatabaseStack([
      `ready: status.phase == "Ready"`,
      "version: { declared: spec.image.tag, running: status.image }",
    ]);
    const after = `Database.${groupOf(database)}/db`;
    function app(version: string): JsonObject {
      return withMetadata(configMapManifest("app", { version }), {
        annotations: { "lockstep.dev/after": after },
      });
    }
    await stack.commit(manifestFiles(manifestWith({ image: { tag: "1.4.0" } }), app("1.4.0")));
    await passUntil(stack, "the database exists", ({ writes }) => writes === 1);
    await writeStatus(database, { phase: "Ready", image: "1.4.0" });
    await passUntil(stack, "in sync", (status) => status.inSync);

    await stack.commit(manifestFiles(manifestWith({ image: { tag: "1.5.0" } }), app("1.5.0")));
    await passUntil(stack, "the database is changed", ({ writes }) => writes === 3);
    await runPasses(stack, 5);
    expect(blockersOf(stack, idIn(stack.namespace, app("1.5.0")))).toEqual([
      "Database/db VersionBehind wants 1.5.0 has 1.4.0",
    ]);
    const target = addressIn(stack.namespace, app("1.5.0"));
    expect(textAt(await admin().get(target), "data", "version")).toBe("1.4.0");
    await writeStatus(database, { phase: "Ready", image: "1.5.0" });
    await eventually("the app is updated to 1.5.0", async () => {
      await stack.pass();
      return textAt(await admin().get(target), "data", "version") === "1.5.0";
    });
  });
});

/**
 * Opens a stack with its own custom kind, for which the test acts as the controller. `ruleLines`
 * are the YAML lines of the kind's health rule, if it has one.
 */
async function openDatabaseStack(
  ruleLines: readonly string[],
  clock: ClockPort = SYSTEM_CLOCK,
): Promise<{
  readonly stack: TestStack;
  readonly database: ObjectAddress;
  readonly manifestWith: (spec: JsonObject) => JsonObject;
}> {
  const group = `h${randomBytes(4).toString("hex")}.test.lockstep.dev`;
  const crd = databaseCrd(group);
  await admin().create(crd);
  onTestFinished(async () => {
    await admin().delete({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      name: `databases.${group}`,
    });
  });
  const stack = await openTestStack({
    clock,
    config:
      ruleLines.length === 0
        ? []
        : ["health:", `  - kind: Database.${group}`, ...ruleLines.map((line) => `    ${line}`)],
  });
  const apiVersion = `${group}/v1`;
  await eventually("the kind is served", async () =>
    admin().list({ apiVersion, kind: "Database", namespace: stack.namespace }),
  );
  return {
    stack,
    database: { apiVersion, kind: "Database", namespace: stack.namespace, name: "db" },
    manifestWith: (spec) => ({ apiVersion, kind: "Database", metadata: { name: "db" }, spec }),
  };
}

function databaseCrd(group: string): JsonObject {
  const anyObject = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const openAPIV3Schema = { type: "object", properties: { spec: anyObject, status: anyObject } };
  const versionFlags = { served: true, storage: true, subresources: { status: {} } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `databases.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind: "Database", plural: "databases" },
      versions: [{ name: "v1", ...versionFlags, schema: { openAPIV3Schema } }],
    },
  };
}

function groupOf({ apiVersion }: ObjectAddress): string {
  return apiVersion.split("/")[0] ?? "";
}

async function writeStatus(target: ObjectAddress, status: JsonObject): Promise<void> {
  await admin().patch(
    target,
    { merge: { status } },
    { fieldManager: "database-operator", subresource: "status" },
  );
}
