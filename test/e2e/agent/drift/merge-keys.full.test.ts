import { expect, test } from "vitest";
import { listAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { addressIn, manifestFiles, service } from "../../../support/manifests/kube-manifests.ts";
import { comparableText, entriesOf } from "../../../support/ownership/managed-fields.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

describeReal("Merge keys", () => {
  test("a changed merge key is reverted without leaving a duplicate port", async () => {
    const stack = await openTestStack();
    const web = service("web");
    const target = addressIn(stack.namespace, web);
    await stack.commit(manifestFiles(web));
    await stack.pass();
    const before = await admin().get(target);
    const patch = JSON.stringify([{ op: "replace", path: "/spec/ports/0/port", value: 8080 }]);
    const serviceArgs = ["service/web", `--namespace=${stack.namespace}`];
    await runKubectl(["patch", ...serviceArgs, "--type=json", `--patch=${patch}`]);
    expect(listAt(await admin().get(target), "spec", "ports")).toMatchObject([{ port: 8080 }]);
    await untilWatchDelivers(stack, target);

    const { drift } = await stack.pass();

    const after = await admin().get(target);
    expect(listAt(after, "spec", "ports").length).toBe(1);
    expect(comparableText(after)).toBe(comparableText(before));
    expect(entriesOf(after)).toEqual(["lockstep Apply"]);
    expect(
      drift.map((each) => `${each.class} ${each.path} ${each.manager} ${each.action}`),
    ).toEqual([
      "removed /spec/ports/[port=80,protocol=TCP] kubectl-patch reverted",
      "added /spec/ports/[port=8080,protocol=TCP] kubectl-patch reverted",
    ]);
    await untilWatchDelivers(stack, target);
    const mark = await auditMark();
    await runPasses(stack, 3);
    expect(await writesSince(stack, mark)).toEqual([]);
  });
});
