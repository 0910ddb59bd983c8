import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { setLeader } from "../../../support/agent/leadership.ts";

/** A chart whose only object shows the Helm revision. */
const renderers = [
  {
    markers: ["Chart.yaml"],
    prepare: async ({ entry: { oid } }) => ({
      key: oid,
      chartKey: oid,
      run: async ({ revision }) => [
        {
          path: "templates/a.yaml",
          text: configMapText("a", `revision ${revision}`),
          isBuilt: true,
          hasExternalInputs: true,
        },
      ],
    }),
  },
];

async function settle({ reconciler, clock }) {
  for (let pass = 0; pass < 3; pass += 1) {
    await clock.advance(1_000);
    await reconciler.pass();
  }
  return reconciler.status;
}

test("a standby that misses an upgrade and its revert follows the leader's Helm revision", async () => {
  const leader = openFakeStack({ renderers });
  async function release(version) {
    leader.source.commit({ "Chart.yaml": `version: ${version}` });
    await leader.reconciler.source.fetch();
    return settle(leader);
  }
  await release(1);
  const standby = openFakeStack({ renderers, reuseFrom: leader });
  setLeader(standby.reconciler, false);
  await standby.reconciler.source.fetch();
  expect(await settle(standby)).toMatchObject({ inSync: true, helmRevision: 1 });

  await release(2);
  expect(await release(1)).toMatchObject({ inSync: true, helmRevision: 3 });
  // It does not fetch, like a child whose files are the same in its parent's new commit.
  expect(await settle(standby)).toMatchObject({ inSync: true, helmRevision: 3 });
});
