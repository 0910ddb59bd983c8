import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { stackDocument } from "./child-stacks.ts";
import { runFailingParent } from "./failing-parent.ts";
import { FakeExternal } from "./fake-external.ts";
import { FakeNode, tagOf } from "./fake-node.ts";
import { workload } from "./workload-parent.ts";

const AFTER_DB = { "lockstep.dev/after": "StatefulSet.apps/shop/db" };
const WITH_DB = { "lockstep.dev/after": "StatefulSet.apps/shop/db@lockstep" };

/** The files that set the tags of `db` and `api` in the child `shop`, and of `web` in the child `front`. */
export function release(tags: { db?: string; api?: string; web?: string }, db: JsonObject = {}) {
  return {
    ...(tags.db && { "shop/db.yaml": workload("db", tags.db, db) }),
    ...(tags.api && { "shop/api.yaml": workload("api", tags.api, AFTER_DB) }),
    ...(tags.web && { "front/web.yaml": workload("web", tags.web, WITH_DB) }),
  };
}

/**
 * Runs the parent `prod` on a fake node, with automatic rollbacks after 30 seconds. `api` and `web` wait for `db`.
 * @param shop More settings of the child `shop`.
 */
export async function runReleasingParent(shop: JsonObject = {}, settings: JsonObject = {}) {
  const external = new FakeExternal();
  const agent = await runFailingParent(
    {
      "clusters/prod/shop.yaml": stackDocument("shop", {
        source: { path: "shop" },
        namespace: "shop",
        ...shop,
      }),
      "clusters/prod/front.yaml": stackDocument("front", {
        source: { path: "front" },
        namespace: "shop",
      }),
      ...release({ db: "1.0.0", api: "1.0.0", web: "1.0.0" }),
    },
    { children: { from: ["lockstep"], allow: { analysis: true } }, ...settings },
    undefined,
    { external },
  );
  const { clock, cluster } = agent;
  const node = new FakeNode(cluster);
  async function wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      node.tick(clock.now());
      await clock.advance(1_000);
    }
  }
  return {
    ...agent,
    external,
    node,
    wait,
    /** Commits, and lets some seconds pass. */
    async deploy(changes: Parameters<typeof agent.commit>[0], seconds = 20): Promise<string> {
      const commit = agent.commit(changes);
      await wait(seconds);
      return commit;
    },
    /** Stops the agent for some seconds, while the node goes on. */
    async interrupt(seconds: number): Promise<void> {
      await agent.uninstall();
      await wait(seconds);
      await agent.install({ prod: agent.prod });
    },
    tags: () =>
      ["db", "api", "web"]
        .map((name) => tagOf(cluster.objects.get(keyFrom(`StatefulSet.apps/shop/${name}`))))
        .join(" "),
    records: (stack = "shop") => agent.stackOf(stack)?.rollouts.records ?? [],
  };
}
