import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { installWebhook } from "../../../support/cluster/mutating-webhook.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import {
  changeAndReconcile,
  contestedMessage,
  type FightFixture,
  objectWrites,
  openFightFixture,
} from "../../../support/drift/fight-fixture.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";

/** An allowed manager whose writes trigger the webhook. */
const TUNER = "tuner";
const CONFIG = [
  `ownership: { allow: [{ manager: ${TUNER}, paths: ['/metadata/annotations'] }] }`,
  "fights: { budget: 2 }",
];
/** The number of foreign writes: twice the revert budget. */
const FOREIGN_WRITE_COUNT = 4;

const WEBHOOK_REWRITES: readonly {
  readonly what: string;
  readonly data: JsonObject;
  /** The data after the webhook has changed it. */
  readonly stored: JsonObject;
}[] = [
  {
    what: "rewrites an applied value",
    data: { mode: "fast" },
    stored: { mode: "slow" },
  },
  {
    what: "normalises 60s to 1m on every write",
    data: { interval: "60s" },
    stored: { interval: "1m" },
  },
];

/**
 * Writes annotations as the allowed manager, and checks that the agent reports no fight and writes
 * nothing.
 */
async function writeAllowedAnnotations(fixture: FightFixture, manifest: JsonObject): Promise<void> {
  const { namespace } = fixture.stack;
  const id = idIn(namespace, manifest);
  for (let round = 0; round < FOREIGN_WRITE_COUNT; round += 1) {
    const patch = { metadata: { annotations: { tuned: String(round) } } };
    const { status, writes } = await changeAndReconcile(fixture, addressIn(namespace, manifest), {
      fieldManager: TUNER,
      patch,
    });
    expect(writes).toEqual([]);
    expect([status.fights, status.drift]).toEqual([[], []]);
    expect(contestedMessage(status, id)).toBeUndefined();
  }
  await passUntil(fixture.stack, "the stack is in sync", ({ inSync }) => inSync);
}

describeReal("Repeated changes that are not a fight", () => {
  test.each(sampleRows(WEBHOOK_REWRITES, ({ data }) => "mode" in data))(
    "a webhook that $what causes no fight or loop",
    async ({ data, stored }) => {
      const namespace = await freshNamespace();
      await installRewritingWebhook(namespace, stored);
      const manifest = configMapManifest("web", data);
      const fixture = await openFightFixture([manifest], { namespace, config: CONFIG });
      const { data: live } = await admin().get(addressIn(namespace, manifest));
      expect(live).toEqual(stored);

      await writeAllowedAnnotations(fixture, manifest);
      const mark = await auditMark();
      await runPasses(fixture.stack, 20);
      expect(await objectWrites(fixture.stack, mark)).toEqual([]);
    },
  );

  test.each(sampleRows(WEBHOOK_REWRITES, ({ data }) => "interval" in data))(
    "a webhook that is installed after the first apply and $what causes no fight or loop",
    async ({ data, stored }) => {
      const manifest = configMapManifest("web", data);
      const fixture = await openFightFixture([manifest], { config: CONFIG });
      const { namespace } = fixture.stack;
      await installRewritingWebhook(namespace, stored);
      await writeAllowedAnnotations(fixture, manifest);
      expect((await admin().get(addressIn(namespace, manifest)))["data"]).toEqual(stored);
    },
  );

  test("a real fight is reported without the field that a webhook rewrites", async () => {
    const namespace = await freshNamespace();
    await installRewritingWebhook(namespace, { interval: "1m" });
    const manifest = configMapManifest("web", { interval: "60s", mode: "fast" });
    const fixture = await openFightFixture([manifest], { namespace, config: CONFIG });
    const target = addressIn(namespace, manifest);
    for (let round = 0; round < 3; round += 1) {
      const patch = { data: { mode: `slow-${round}` } };
      await changeAndReconcile(fixture, target, { fieldManager: "rival", patch });
    }
    expect(fixture.stack.reconciler.status.fights).toMatchObject([
      // `contested` means that the revert budget is used up.
      { path: "/data/mode", managers: ["rival"], count: 2, contested: true },
    ]);
  });

  test("writes that change no value are not a fight", async () => {
    const manifest = configMapManifest("web", { mode: "fast" });
    const fixture = await openFightFixture([manifest], { config: CONFIG });
    const target = addressIn(fixture.stack.namespace, manifest);
    for (let round = 0; round < FOREIGN_WRITE_COUNT; round += 1) {
      const change = { fieldManager: `peer-${round % 3}`, patch: { data: { mode: "fast" } } };
      const { writes, status } = await changeAndReconcile(fixture, target, change);
      expect([writes, status.fights]).toEqual([[], []]);
    }
  });

  test("server defaults and a constantly changing status cause no fight or write", async () => {
    const web = deployment("web");
    const fixture = await openFightFixture([web], { config: CONFIG });
    const { namespace } = fixture.stack;
    const target = addressIn(namespace, web);
    for (let round = 0; round < FOREIGN_WRITE_COUNT; round += 1) {
      const conditions = [{ type: "Busy", status: "True", reason: `round-${round}` }];
      const { status, writes } = await changeAndReconcile(fixture, target, {
        fieldManager: "churner",
        patch: { status: { conditions } },
        subresource: "status",
      });
      expect(writes).toEqual([]);
      expect([status.fights, status.drift]).toEqual([[], []]);
    }
    await writeAllowedAnnotations(fixture, web);
    expect(textAt(await admin().get(target), "spec", "strategy", "type")).toBe("RollingUpdate");
  });
});

async function installRewritingWebhook(namespace: string, stored: JsonObject): Promise<void> {
  await installWebhook({
    namespace,
    apiGroup: "",
    resource: "configmaps",
    mutate: (object) =>
      textAt(object, "metadata", "name") === "web"
        ? Object.entries(stored).map(([key, value]) => ({
            op: "replace",
            path: `/data/${key}`,
            value,
          }))
        : [],
  });
}
