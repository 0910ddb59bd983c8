import { expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { ownersOf } from "../../../support/ownership/managed-fields.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

describeReal("Fields in Git that another manager owns", () => {
  test("a value that was changed and changed back is removed when Git drops it, and is not reported as an addition", async () => {
    const stack = await openTestStack();
    const colours = configMapManifest("colours", { sky: "blue", sea: "green" });
    const target = addressIn(stack.namespace, colours);
    await stack.commit(manifestFiles(colours));
    await stack.sync();
    for (const sky of ["dark", "blue"]) {
      await admin().patch(target, { merge: { data: { sky } } }, { fieldManager: "k9s" });
    }
    await untilWatchDelivers(stack, target);
    await stack.pass();
    expect(ownersOf(await admin().get(target), "data.sky")).toEqual(["k9s Update"]);

    await stack.commit(manifestFiles(configMapManifest("colours", { sea: "green" })));
    const { drift } = await stack.pass();

    expect(objectAt(await admin().get(target), "data")).toEqual({ sea: "green" });
    await untilWatchDelivers(stack, target);
    expect([drift, (await stack.pass()).drift]).toEqual([[], []]);
  });
});
