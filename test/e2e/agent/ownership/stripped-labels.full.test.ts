import { expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { installWebhook } from "../../../support/cluster/mutating-webhook.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const SKY = configMapManifest("sky", { day: "blue" });

describeReal("A webhook that removes Lockstep's labels", () => {
  test.each(
    sampleRows(
      [
        { what: "all labels", path: "/metadata/labels" },
        { what: "the ApplySet label", path: "/metadata/labels/applyset.kubernetes.io~1part-of" },
      ],
      ({ what }) => what === "the ApplySet label",
    ),
  )(
    "$what: the object is applied once, with a warning that it will not be pruned",
    async ({ path }) => {
      const stack = await openTestStack();
      await installWebhook({
        namespace: stack.namespace,
        apiGroup: "",
        resource: "configmaps",
        mutate: (object) =>
          objectAt(object, "metadata", "labels") === undefined ? [] : [{ op: "remove", path }],
      });
      await stack.commit(manifestFiles(SKY));
      await stack.sync();
      const mark = await auditMark();
      await runPasses(stack, 4);
      const conditions = stack.object(idIn(stack.namespace, SKY))?.conditions ?? [];
      expect(conditions.map(({ type, message }) => `${type}: ${message}`)).toEqual([
        "Unmarked: its Lockstep labels are stripped on apply, probably by a mutating admission webhook, so it will not be pruned when removed from Git; exempt these labels in the admission webhook",
      ]);
      expect(await writesSince(stack, mark)).toEqual([]);

      const restartedStack = await openTestStack({ reuseFrom: stack });
      await runPasses(restartedStack, 3);
      expect(
        restartedStack.object(idIn(stack.namespace, SKY))?.conditions.map(({ type }) => type),
      ).toEqual(["Unmarked"]);
      expect(await writesSince(stack, mark)).toEqual([]);
      // A revision without any objects would prune nothing, whatever the labels.
      const replacement = manifestFiles(configMapManifest("sea", {}));
      await stack.commit({ "configmap-sky.yaml": null, ...replacement });
      await runPasses(restartedStack, 3);
      expect(await admin().find(addressIn(stack.namespace, SKY))).toBeDefined();
    },
  );
});
