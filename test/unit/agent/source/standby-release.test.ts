import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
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

async function fetchAndSettle(stack) {
  await stack.reconciler.source.fetch();
  return settle(stack);
}

test("a standby that misses an upgrade and its revert follows the leader's Helm revision", async () => {
  const leader = openFakeStack({ renderers });
  async function release(version) {
    leader.source.commit({ "Chart.yaml": `version: ${version}` });
    return fetchAndSettle(leader);
  }
  await release(1);
  const standby = openFakeStack({ renderers, reuseFrom: leader });
  setLeader(standby.reconciler, false);
  expect(await fetchAndSettle(standby)).toMatchObject({ inSync: true, helmRevision: 1 });

  await release(2);
  expect(await release(1)).toMatchObject({ inSync: true, helmRevision: 3 });
  // It does not fetch, like a child whose files are the same in its parent's new commit.
  expect(await settle(standby)).toMatchObject({ inSync: true, helmRevision: 3 });
});

/**
 * A chart whose only object is named after its version, and shows whether a `lookup` found it.
 * @param beforeLookup Delays the render.
 */
function lookupChart(beforeLookup = async () => undefined) {
  async function prepare({ entry: { oid } }, { source }) {
    const name = Buffer.from(await source.readBytes(oid)).toString();
    async function run({ lookups }) {
      await beforeLookup();
      const found = await lookups.read({
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace: "shop",
        name,
      });
      const text = configMapText(name, found.length > 0 ? "found" : "new");
      const origin = { isBuilt: true, isInRelease: true, hasExternalInputs: true };
      return [{ path: "templates/a.yaml", text, ...origin }];
    }
    return { key: oid, chartKey: oid, run };
  }
  return [{ markers: ["Chart.yaml"], prepare }];
}

/** A standby whose render of a commit begins before the leader's, and makes its `lookup` after the rollout. */
async function startSlowRender(earlierVersions) {
  const leader = openFakeStack({ renderers: lookupChart() });
  let delay;
  const standby = openFakeStack({
    renderers: lookupChart(async () => delay?.()),
    reuseFrom: leader,
  });
  setLeader(standby.reconciler, false);
  leader.cluster.onRequest = (line) => {
    if (/^apply .*refused/.test(line)) throw new ClusterError("invalid", "it is refused");
  };
  for (const version of earlierVersions) {
    leader.source.commit({ "Chart.yaml": version });
    await fetchAndSettle(leader);
    await fetchAndSettle(standby);
  }
  leader.source.commit({ "Chart.yaml": "newest" });
  await standby.reconciler.source.fetch();
  let pass;
  const resume = await new Promise((onDelayed) => {
    delay = async () => new Promise(onDelayed);
    pass = standby.reconciler.pass();
  });
  delay = undefined;
  expect(await fetchAndSettle(leader)).toMatchObject({ inSync: true });
  async function finish() {
    resume();
    await pass;
    return fetchAndSettle(standby);
  }
  return { leader, standby, finish };
}

describe.each([
  ["an install", [], 1],
  ["the second attempt at an install", ["refused"], 1],
  ["an upgrade", ["first"], 2],
])("a standby whose lookup finds what the leader has created in %s", (_, earlier, helmRevision) => {
  test("follows the leader's render, and then rests", async () => {
    const { finish, standby } = await startSlowRender(earlier);
    expect(await finish()).toMatchObject({ inSync: true, helmRevision });

    standby.cluster.requests.length = 0;
    await standby.reconciler.pass();
    expect(standby.cluster.requests).toEqual([]);
  });

  test("does not apply its own render after a takeover", async () => {
    const { finish, leader, standby } = await startSlowRender(earlier);
    await leader.reconciler.close();
    setLeader(standby.reconciler, true);
    expect(await finish()).toMatchObject({ inSync: true, helmRevision, writes: 0 });
  });
});
