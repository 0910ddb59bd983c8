import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import type { ClusterPort } from "../../../../src/ports/cluster-port.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment, idIn, targetIn } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  fromSecret,
  openInSync,
  passUntilRolled,
  podWithEnv,
  reader,
  SHORT_WINDOW,
  secret,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { blockersOf, passes, passUntil } from "../../../support/stack/follow-stack.ts";
import { interpose } from "../../../support/stack/interpose.ts";

const WEB = reader("web", "db");

/** Fails gets of one Secret while `isRefusing`. Lists and watches still work. */
function refusedReads(name: string): {
  readonly wrapCluster: (cluster: ClusterPort) => ClusterPort;
  isRefusing: boolean;
  asked: number;
} {
  const state = {
    isRefusing: true,
    asked: 0,
    wrapCluster: (cluster: ClusterPort) =>
      interpose(cluster, {
        async beforeRead({ id }) {
          if (!state.isRefusing || id.kind !== "Secret" || id.name !== name) return;
          state.asked += 1;
          throw new ClusterError("forbidden", "you may not get it");
        },
      }),
  };
  return state;
}

describeReal("Unreadable Secrets and removed baselines", () => {
  test("a restart is held and reported while its Secret is unreadable, and then happens once", async () => {
    const rights = refusedReads("db");
    rights.isRefusing = false;
    const stack = await openInSync([WEB], [secret("db", { a: "one" })], rights);
    rights.isRefusing = true;
    await setData(stack, "db", { a: "two" });
    const id = idIn(stack.namespace, WEB);
    await passUntil(stack, "it is held", () => stack.object(id)?.phase === "DelayingChanges");
    for (let made = 0; made < 3; made += 1) {
      await stack.pass();
      expect(blockersOf(stack, id)).toEqual([
        "Secret/db Unreadable wants readable content for the restart has you may not get it",
      ]);
    }
    expect(await countRollouts(stack, WEB)).toBe(1);
    rights.isRefusing = false;
    await passUntilRolled(stack, [WEB], 2);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
  });

  test("an unreadable optional Secret is reported, and not requested on every pass", async () => {
    const rights = refusedReads("late");
    const web = deployment("web", { pod: podWithEnv(fromSecret("late", { optional: true })) });
    const stack = await openInSync([web], [], { config: [SHORT_WINDOW], ...rights });
    await passes(stack, 2);
    const { asked } = rights;
    await passes(stack, 5);
    expect(rights.asked).toBe(asked);
    expect(stack.stack.status.lints?.map(({ what }) => what)).toEqual([
      `changes to Secret/${stack.namespace}/late do not restart pods: you may not get it; grant the agent read access, or set secrets.watch: off`,
    ]);
  });

  test("removing the baseline restarts nothing, and no change is missed", async () => {
    const stack = await openInSync([WEB], [secret("db", { a: "one" })]);
    const target = targetIn(stack.namespace, WEB);
    const marks = objectAt(await admin().get(target), "metadata", "annotations") ?? {};
    const [seen = ""] = Object.keys(marks).filter((key) => key.startsWith("lockstep.dev/seen-"));
    async function write(value: string | null): Promise<void> {
      const merge = { metadata: { annotations: { [seen]: value } } };
      await admin().patch(target, { merge }, { as: "stripper" });
    }
    for (const value of [null, "absent", "k1-00.forged", ""]) {
      await write(value);
      await passes(stack, 4);
    }
    expect(await countRollouts(stack, WEB)).toBe(1);
    await setData(stack, "db", { a: "two" });
    await write(null);
    await passUntilRolled(stack, [WEB], 2);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
  });

  test("only the first 200 of a workload's 250 Secrets are watched, with a warning", async () => {
    const names = Array.from({ length: 250 }, (_, index) => `db-${index}`);
    const web = reader("web", ...names);
    const stack = await openInSync([web], [secret("db-199", { a: "one" })]);
    expect(stack.stack.status.lints?.map(({ what }) => what)).toEqual([
      `${idIn(stack.namespace, web)} exceeds the limit of watched Secrets and ConfigMaps per workload: changes to the last 50 that it references do not restart pods`,
    ]);
    await setData(stack, "db-199", { a: "two" });
    await passUntilRolled(stack, [web], 2);
  });
});
