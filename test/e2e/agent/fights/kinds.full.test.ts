import { expect, onTestFinished, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  changeAndReconcile,
  contestedMessage,
  formatFights,
  MINUTE_MS,
  openFightFixture,
  reconcile,
} from "../../../support/drift/fight-fixture.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

const BUDGET = ["fights: { budget: 3 }"];

const ROLE: JsonObject = {
  apiVersion: "rbac.authorization.k8s.io/v1",
  kind: "Role",
  metadata: { name: "reader" },
  rules: [{ apiGroups: [""], resources: ["configmaps"], verbs: ["get"] }],
};

/** Changes outside an object's spec. */
const NON_SPEC_CHANGES: readonly {
  readonly what: string;
  readonly manifest: JsonObject;
  readonly patch: (round: number) => JsonObject;
  readonly path: string;
}[] = [
  {
    what: "data of a ConfigMap",
    manifest: configMapManifest("colours", { sky: "blue" }),
    patch: (round) => ({ data: { sky: `green-${round}` } }),
    path: "/data/sky",
  },
  {
    what: "an added ConfigMap key",
    manifest: configMapManifest("colours", { sky: "blue" }),
    patch: (round) => ({ data: { sea: `green-${round}` } }),
    path: "/data/sea",
  },
  {
    what: "the rules of a Role",
    manifest: ROLE,
    patch: (round) => ({
      rules: [{ apiGroups: [""], resources: ["secrets"], verbs: ["get", `v${round}`] }],
    }),
    path: "/rules",
  },
  {
    what: "a label alone",
    manifest: service("web", {}, { labels: { team: "blue" } }),
    patch: (round) => ({ metadata: { labels: { team: `green-${round}` } } }),
    path: "/metadata/labels/team",
  },
  {
    what: "an added annotation",
    manifest: service("web"),
    patch: (round) => ({ metadata: { annotations: { note: `green-${round}` } } }),
    path: "/metadata/annotations/note",
  },
  {
    what: "a removed label",
    manifest: service("web", {}, { labels: { team: "blue" } }),
    patch: () => ({ metadata: { labels: { team: null } } }),
    path: "/metadata/labels/team",
  },
];

describeReal("Fights over any kind", () => {
  test.each(
    sampleRows(
      NON_SPEC_CHANGES,
      ({ what }) => what === "an added ConfigMap key" || what === "a removed label",
    ),
  )(
    "$what: reverts use up the budget, are then rate-limited and reported, and the fight expires",
    async (row) => {
      const fixture = await openFightFixture([row.manifest], { config: BUDGET });
      const target = addressIn(fixture.stack.namespace, row.manifest);
      const id = idIn(fixture.stack.namespace, row.manifest);
      const writeCounts: number[] = [];
      for (let round = 0; round < 5; round += 1) {
        const change = { fieldManager: "rival", patch: row.patch(round) };
        writeCounts.push((await changeAndReconcile(fixture, target, change)).writes.length);
      }
      expect(writeCounts.map((count) => count > 0)).toEqual([true, true, true, false, false]);
      // A removal leaves no entry in `managedFields`, so its manager is unknown.
      const isRemoval = row.what === "a removed label";
      // Each fight reads `<path> by <managers>: <reverts>`. `contested` means over the revert
      // budget.
      expect(formatFights(fixture.stack.reconciler.status.fights)).toEqual([
        `${row.path} by ${isRemoval ? "" : "rival"}: 3, contested`,
      ]);
      expect(contestedMessage(fixture.stack.reconciler.status, id)).toMatch(
        isRemoval ? /^an unknown field manager changed / : /^rival changed /,
      );

      fixture.clock.move(MINUTE_MS);
      expect((await reconcile(fixture, target)).writes.length).toBeGreaterThan(0);
      fixture.clock.move(10 * MINUTE_MS);
      const afterExpiry = await reconcile(fixture, target);
      expect([
        afterExpiry.writes,
        afterExpiry.status.inSync,
        contestedMessage(afterExpiry.status, id),
      ]).toEqual([[], true, undefined]);
    },
  );

  test("fights over same-named kinds of different groups are counted separately", async () => {
    const group = `fight-${Date.now().toString(36)}.test.lockstep.dev`;
    const crd = serviceCrd(group);
    onTestFinished(async () => admin().delete(objectAddressOf(crd)));
    const customService: JsonObject = {
      apiVersion: `${group}/v1`,
      kind: "Service",
      metadata: { name: "web", labels: { team: "blue" } },
    };
    const coreService = service("web", {}, { labels: { team: "blue" } });
    await admin().create(crd);
    const fixture = await openFightFixture([coreService, customService], { config: BUDGET });
    const { namespace, reconciler } = fixture.stack;
    const [coreId, customId] = [idIn(namespace, coreService), idIn(namespace, customService)];
    const patch = { metadata: { labels: { team: "red" } } };
    for (let round = 0; round < 4; round += 1) {
      await changeAndReconcile(fixture, addressIn(namespace, coreService), {
        fieldManager: "rival",
        patch,
      });
    }
    expect(contestedMessage(reconciler.status, coreId)).toMatch(/^rival changed /);
    expect(contestedMessage(reconciler.status, customId)).toBeUndefined();

    const { status, writes } = await changeAndReconcile(
      fixture,
      addressIn(namespace, customService),
      {
        fieldManager: "visitor",
        patch,
      },
    );
    expect(writes).toEqual(["patch services/web 200"]);
    expect(status.fights).toMatchObject([{ id: coreId, managers: ["rival"], count: 3 }]);
    expect(status.drift.map(({ id, action }) => `${id} ${action}`)).toEqual([
      `${coreId} contested`,
      `${customId} reverted`,
    ]);
  });
});

/** A CRD whose kind is also named `Service`. */
function serviceCrd(group: string): JsonObject {
  const names = {
    kind: "Service",
    plural: "services",
    singular: "service",
    listKind: "ServiceList",
  };
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `services.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names,
      versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  };
}
