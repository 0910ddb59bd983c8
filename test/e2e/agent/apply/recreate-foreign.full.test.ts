import { expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  listAgentWrites,
  RECREATE_ALLOWED,
  twoPodDeployment,
} from "../../../support/manifests/immutable-objects.ts";
import {
  addressIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

/** Labels that another field manager adds to the object. */
const FOREIGN_LABELS = { labels: { evil: "yes" } };

describeReal("Immutable objects with foreign changes", () => {
  test.each(
    sampleRows(
      // `writes` are the agent's requests and their HTTP codes. The first patch takes over the
      // foreign label, and the second removes it. `patch 201` is a create.
      [
        {
          when: "when recreation is not allowed",
          metadataOverrides: {},
          writes: ["patch 200", "patch 200"],
          inSync: false,
        },
        {
          when: "before the delete, when recreation is allowed",
          metadataOverrides: RECREATE_ALLOWED,
          writes: ["patch 200", "patch 200", "delete 200", "patch 201"],
          inSync: true,
        },
      ],
      ({ inSync }) => inSync,
    ),
  )("a foreign addition is reverted and attributed $when", async (row) => {
    const stack = await openTestStack();
    const before = withMetadata(twoPodDeployment("web", "1.0.0"), row.metadataOverrides);
    const labels = { app: "web", part: "front" };
    const after = withMetadata(twoPodDeployment("web", "1.0.0", { labels }), row.metadataOverrides);
    await stack.commit(manifestFiles(before));
    await stack.sync();
    const target = addressIn(stack.namespace, before);
    await admin().patch(target, { merge: { metadata: FOREIGN_LABELS } }, { fieldManager: "evil" });
    const mark = await auditMark();
    await stack.commit(manifestFiles(after));
    const { drift, inSync } = await stack.sync();
    expect(inSync).toBe(row.inSync);
    expect(drift).toMatchObject([
      { class: "added", path: "/metadata/labels/evil", manager: "evil", action: "reverted" },
    ]);
    expect(await listAgentWrites(stack, mark, after)).toEqual(row.writes);
  });

  test("an object that this stack never applied is not recreated until a user deletes it", async () => {
    const stack = await openTestStack();
    const existingManifest = twoPodDeployment("web", "1.0.0");
    const wanted = withMetadata(
      twoPodDeployment("web", "1.0.0", { labels: { app: "web", part: "front" } }),
      RECREATE_ALLOWED,
    );
    const target = addressIn(stack.namespace, existingManifest);
    const metadata = { name: "web", namespace: stack.namespace };
    const existing = await admin().create(
      { ...existingManifest, metadata },
      { fieldManager: "somebody" },
    );
    const mark = await auditMark();
    await stack.commit(manifestFiles(wanted));
    const [planned] = (await stack.preview()).objects;
    // `refusals` lists the errors of rejected manifests and requests.
    const { inSync, refusals, timedOut } = await stack.sync();
    expect(timedOut).toBeUndefined();
    expect([planned?.action, inSync, refusals.map(({ code }) => code)]).toEqual([
      "hold",
      false,
      ["immutable"],
    ]);
    expect(refusals[0]?.message).toContain("there is no record that this stack applied it");
    expect(await listAgentWrites(stack, mark, wanted)).toEqual([]);
    const live = await admin().get(target);
    expect([uidOf(live), live["spec"]]).toEqual([uidOf(existing), existing["spec"]]);

    await admin().delete(target, { propagationPolicy: "Foreground" });
    await passUntil(stack, "the object is recreated", (status) => status.inSync);
    expect(uidOf(await admin().get(target))).not.toBe(uidOf(existing));
  });

  test.each([{ keepsMarks: true }, { keepsMarks: false }])(
    "after kubectl replace --force with another selector, the offered command restores Git's object (keeps Lockstep's marks: $keepsMarks)",
    async ({ keepsMarks }) => {
      const stack = await openTestStack();
      const inGit = twoPodDeployment("web", "1.0.0");
      const target = addressIn(stack.namespace, inGit);
      await stack.commit(manifestFiles(inGit));
      await stack.sync();
      const { labels = {}, annotations = {} } =
        objectAt(await admin().get(target), "metadata") ?? {};
      const other = twoPodDeployment("web", "1.0.0", { labels: { app: "other" } });
      const input = JSON.stringify(withMetadata(other, keepsMarks ? { labels, annotations } : {}));
      await runKubectl(["replace", "--force", "-f", "-", "-n", stack.namespace], { input });
      if (keepsMarks) await untilWatchDelivers(stack, target);

      const { refusals } = await stack.sync();
      const command = ["delete", "deployment.apps", "web", "-n", stack.namespace];
      expect(refusals[0]?.message).toContain(
        `which may cause downtime: kubectl ${command.join(" ")}`,
      );

      await runKubectl(command);
      await passUntil(stack, "it is created again", ({ inSync }) => inSync);
      expect(objectAt(await admin().get(target), "spec", "selector")).toEqual({
        matchLabels: { app: "web" },
      });
    },
  );
});
