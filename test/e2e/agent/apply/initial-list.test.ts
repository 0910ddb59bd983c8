import { expect, test } from "vitest";
import type { ClusterPort, ResourceWatch } from "../../../../src/ports/cluster-port.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles, settings, targetIn } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

/** A yearly schedule, so that only events trigger a pass. */
const YEARLY_SCHEDULE = 'schedule: "0 0 1 1 *"';

/** Keeps the initial lists pending until the gate opens. */
function holdLists(gate: {
  isOpen: boolean;
  handlers: (() => void)[];
}): (to: ClusterPort) => ClusterPort {
  return (cluster) => ({
    ...interpose(cluster, {}),
    watch(selection, onChange): ResourceWatch {
      gate.handlers.push(() => onChange(undefined));
      const following = cluster.watch(selection, onChange);
      return {
        selection,
        state: () =>
          gate.isOpen ? following.state() : { ...following.state(), kind: "syncing", reason: "" },
        relist: () => following.relist(),
        stop: () => {
          following.stop();
        },
      };
    },
  });
}

describeReal("The initial list", () => {
  test("a commit made during the initial list is applied without another event", async () => {
    const gate = { isOpen: false, handlers: [] as (() => void)[] };
    const before = await openTestStack();
    await before.commit(manifestFiles(settings("colours", { sky: "blue" })));
    expect((await before.sync()).inSync).toBe(true);
    const stack = await openTestStack({
      like: before,
      wrapCluster: holdLists(gate),
      config: [YEARLY_SCHEDULE],
    });
    stack.start();
    await eventually("the agent lists", () => stack.stack.cache.watches.all.length > 0);

    const commit = await stack.commit(manifestFiles(settings("colours", { sky: "grey" })));
    await eventually("the new commit is seen", () => stack.stack.source.tip === commit);
    gate.isOpen = true;
    for (const handler of gate.handlers) handler();

    await stack.until("it is in force", ({ revision, inSync }) => revision === commit && inSync);
    const live = await admin().get(targetIn(stack.namespace, settings("colours", {})));
    expect(live["data"]).toEqual({ sky: "grey" });
  });
});
