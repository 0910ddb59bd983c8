import { expect, test } from "vitest";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import {
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  runWithCreationTimes,
} from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

/** Renders each file as it is, as part of the Helm release. */
const RENDERER: Renderer = {
  markers: [],
  prepare: async ({ path, entry }, { source }) => ({
    key: entry.oid,
    async run() {
      const text = Buffer.from(await source.readBytes(entry.oid)).toString();
      return [{ path, text, hasExternalInputs: true, isInRelease: true }];
    },
  }),
};

function database(name: string, release: string, namespace = "shop") {
  const metadata = { name, namespace, labels: { "app.kubernetes.io/instance": release } };
  const cluster = { apiVersion: "postgresql.cnpg.io/v1", kind: "Cluster", metadata, spec: {} };
  return { "clusters/prod/db.yaml": JSON.stringify(cluster) };
}

const FIXED_NAME = { "clusters/prod/map.yaml": configMapText("settings", "1") };

async function runTopLevel(files: Record<string, string>) {
  const manager = runWithCreationTimes();
  manager.hooks.renderers = [RENDERER];
  manager.cluster.namespaces.add("store");
  return runParent({ ...database("shop-db", "shop"), ...files }, { children: undefined }, manager);
}

test.each([
  ["another namespace", {}, database("shop-db", "shop", "store")],
  ["another Helm release name", FIXED_NAME, database("store-db", "store")],
])(
  "a top-level stack's database is pruned only once confirmed after %s",
  async (_, files, next) => {
    const agent = await runTopLevel(files);
    await agent.push(next);
    expect(agent.deletes()).toEqual([]);
    expect(codesOf(agent.statusOf("prod")?.orphans[0]?.why)).toContain("AbandonedData");
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(codesOf(agent.statusOf("prod")?.orphans[0]?.why)).not.toContain("AbandonedData");
  },
);

test("a database that leaves a Helm release which stays is no replacement", async () => {
  const agent = await runTopLevel(FIXED_NAME);
  await agent.push(database("shop-other", "shop"));
  expect(codesOf(agent.statusOf("prod")?.orphans[0]?.why)).not.toContain("AbandonedData");
});
