import { expect, test } from "vitest";
import { findConsumers } from "../../../../src/agent/operations/consumers.ts";
import { type JsonObject } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { reportReady, serveKind } from "../../../support/cluster/custom-kinds.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn, idIn } from "../../../support/manifests/kube-manifests.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import {
  commitExactly,
  commitExactlyAndSync,
  findLive,
} from "../../../support/stack/whole-commits.ts";

function portalSecret(note: string): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "portal", labels: { "lockstep.dev/watched-by": "lockstep" } },
    stringData: { note },
  };
}

describeReal("Secrets named by custom resources", () => {
  test("an APIcast is applied after its Secret, is labelled with the Secret's uid, is not restarted, and holds the Secret's prune", async () => {
    // An APIcast is 3scale's API gateway. Its operator handles changes to the Secret.
    const apicast = await serveKind("APIcast", "apps.3scale.net", { hasStatus: true });
    const gateway = apicast("edge", { adminPortalCredentialsRef: { name: "portal" } });
    const stack = await openTestStack({ config: ["secrets: { window: 0s }"] });
    const { namespace } = stack;
    const initialMark = await auditMark();
    await commitExactly(stack, gateway, portalSecret("one"));
    await stack.pass();
    expect(
      // `commitExactly` always adds the ConfigMap `kept`.
      (await writesSince(stack, initialMark))
        .map(({ name }) => name)
        .filter((name) => name !== "kept"),
    ).toEqual(["portal", "edge"]);
    await reportReady(addressIn(namespace, gateway));
    await stack.sync();
    const label = `source.lockstep.dev/${uidOf(await admin().get(addressIn(namespace, portalSecret(""))))}`;
    expect(await findLive(stack, gateway)).toMatchObject({
      metadata: { generation: 1, labels: { [label]: "true" } },
    });
    expect(
      await findConsumers(stack.reconciler, {
        group: "",
        kind: "Secret",
        namespace,
        name: "portal",
      }),
    ).toMatchObject({
      consumers: {
        consumers: [
          {
            id: idIn(namespace, gateway),
            places: ["spec.adminPortalCredentialsRef"],
            effect: "none",
          },
        ],
      },
    });

    const mark = await auditMark();
    await commitExactlyAndSync(stack, gateway, portalSecret("two"));
    expect((await writesSince(stack, mark)).map(({ name }) => name)).toEqual(["portal"]);

    await commitExactly(stack, gateway);
    expect((await stack.sync()).orphans).toMatchObject([
      { action: "hold", reason: expect.stringContaining("APIcast") },
    ]);
    await commitExactlyAndSync(stack, apicast("edge", { replicas: 1 }));
    expect(await findLive(stack, portalSecret(""))).toBeUndefined();
    expect(await findLive(stack, gateway)).not.toHaveProperty(["metadata", "labels", label]);
  });
});
