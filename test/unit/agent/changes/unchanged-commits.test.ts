import { describe, expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { findWindowMessage, previewStack } from "../../../../src/agent/operations/preview.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback } from "../../../support/agent/pins.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;
type Files = Readonly<Record<string, string | null>>;

/** Denies rollouts from 00:17 for an hour. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "17 0 * * *", duration: "1h", allowOverride: true };
const LIMIT = { prune: { limit: { objects: 0, percent: 0 } } };

function app(name: string, value: string, object = "x") {
  return { [`${name}/${object}.yaml`]: configMapText(object, value) };
}

/** Both children are declared in one file. */
function declare(a: JsonObject | undefined, b: JsonObject = {}) {
  const documents = Object.entries({ a, b }).flatMap(([name, spec]) =>
    spec
      ? stackDocument(name, {
          source: { path: name },
          namespace: name,
          createNamespace: true,
          ...spec,
        })
      : [],
  );
  return { "clusters/prod/teams.yaml": documents.join("\n---\n") };
}

async function start(settings: JsonObject, a: JsonObject = {}): Promise<Agent> {
  const files = { ...declare(a), ...app("a", "1"), ...app("a", "1", "old"), ...app("b", "1") };
  const agent = await runParent(files, settings);
  agent.repository("prod").hasParents = true;
  await agent.clock.advance(30_000);
  expect(agent.statusOf("a")?.problems).toEqual([]);
  expect(agent.has("ConfigMap/a/old")).toBe(true);
  return agent;
}

async function setSuspended(agent: Agent, isSuspended: boolean): Promise<void> {
  const suspendedSince = isSuspended ? new Date(agent.clock.now()).toISOString() : "";
  await agent.editState("a", { suspendedSince });
}

interface Permission {
  readonly name: string;
  readonly settings: JsonObject;
  readonly own?: JsonObject;
  /** Commits a change of `a`, and permits it. */
  readonly give: (agent: Agent) => Promise<void>;
}

const CHANGE = { ...app("a", "2"), "a/old.yaml": null };

function byTrailer(trailer: string, isSeparate = false): Permission["give"] {
  return async (agent) => {
    await (isSeparate ? agent.push(CHANGE) : undefined);
    agent.commit(CHANGE, `Go\n\n${trailer}`);
  };
}

function byCommand(stack: string, key: string): Permission["give"] {
  return async (agent) => {
    void agent.editState(stack, { [key]: agent.commit(CHANGE) }, 0);
  };
}

const MANUAL = { apply: { manual: true } };

const PERMISSIONS: readonly Permission[] = [
  { name: "a prune trailer", settings: LIMIT, give: byTrailer("Lockstep-Confirm-Prune: a") },
  {
    name: "the parent's prune trailer",
    settings: LIMIT,
    give: byTrailer("Lockstep-Confirm-Prune: prod", true),
  },
  { name: "--confirm-prune", settings: LIMIT, give: byCommand("a", "confirmedPrune") },
  {
    name: "the parent's --confirm-prune",
    settings: LIMIT,
    give: byCommand("prod", "confirmedPrune"),
  },
  {
    name: "an override",
    settings: { windows: [FREEZE] },
    give: byTrailer("Lockstep-Override-Window: a"),
  },
  {
    name: "the parent's override",
    settings: { windows: [FREEZE] },
    give: byTrailer("Lockstep-Override-Window: prod"),
  },
  {
    name: "an override of its own window",
    settings: {},
    own: { windows: [FREEZE] },
    give: byTrailer("Lockstep-Override-Window: a", true),
  },
];

const APPROVALS: readonly Permission[] = [
  { name: "an approval", settings: MANUAL, give: byCommand("a", "requestedSync") },
  { name: "the parent's approval", settings: MANUAL, give: byCommand("prod", "requestedSync") },
];

/** A manual stack or a window would hold the installation, so the settings apply from a restart. */
async function prepare({ settings, own = {} }: Permission): Promise<Agent> {
  const agent = await start(settings === MANUAL ? {} : settings, own);
  if (settings !== MANUAL) return agent;
  Object.assign(agent.prod, settings);
  await agent.restart();
  return agent;
}

async function isPermitted(agent: Agent): Promise<boolean> {
  await agent.clock.advance(30_000);
  const isFrozen = "windows" in agent.prod;
  // A prune waits for the stacks that a window holds.
  return isFrozen ? liveValue(agent.cluster, "a/x") !== "1" : !agent.has("ConfigMap/a/old");
}

describe.each(
  sampleRows([...PERMISSIONS, ...APPROVALS], ({ name }) =>
    /^(a prune trailer|the parent's override|an approval)$/.test(name),
  ),
)("$name", (permission) => {
  const { give, own = {} } = permission;
  const redeclared = { dependsOn: ["prod"] };

  test.each<[string, boolean, readonly Files[]]>([
    ["outlasts a commit to a sibling", true, [app("b", "2")]],
    ["outlasts a change of the sibling's declaration", true, [declare(own, redeclared)]],
    ["outlasts a file of the child that changes no object", true, [{ "a/README.md": "" }]],
    ["ends with a change of the child", false, [app("a", "3"), app("b", "2")]],
    ["ends with a change of its declaration", false, [declare({ ...own, ...redeclared })]],
    [
      "ends with a change that is reverted",
      false,
      [app("a", "3"), { ...app("a", "2"), ...app("b", "2") }],
    ],
  ])("%s in the same fetch", async (_, expected, commits) => {
    const agent = await prepare(permission);
    await give(agent);
    for (const files of commits) agent.commit(files);
    expect(await isPermitted(agent)).toBe(expected);
  });

  test("outlasts a commit to a sibling while the agent is down", async () => {
    const agent = await prepare(permission);
    await agent.uninstall();
    await give(agent);
    await agent.restart(app("b", "2"));
    expect(await isPermitted(agent)).toBe(true);
  });
});

test.each(sampleRows(PERMISSIONS, ({ name }) => !name.includes("parent")))(
  "$name outlasts commits and a restart while the child is suspended",
  async (permission) => {
    const agent = await prepare(permission);
    await setSuspended(agent, true);
    await permission.give(agent);
    await agent.clock.advance(10_000);
    await agent.push(app("b", "2"));
    await agent.restart(app("b", "3"));
    expect(await isPermitted(agent)).toBe(false);
    await setSuspended(agent, false);
    expect(await isPermitted(agent)).toBe(true);
  },
);

test.each([...PERMISSIONS.slice(4, 6), ...APPROVALS])(
  "$name does not cover the sibling's later commit",
  async (permission) => {
    const agent = await prepare(permission);
    await permission.give(agent);
    await agent.push(app("b", "2"));
    await agent.clock.advance(30_000);
    expect(liveValue(agent.cluster, "b/x")).toBe("1");
  },
);

test.each(APPROVALS)("$name lasts while the child is slow, and then ends", async (permission) => {
  const agent = await prepare(permission);
  agent.cluster.onRequest = async (line) => {
    if (line === "apply ConfigMap/a/x") {
      await new Promise<void>((end) => agent.clock.after(25_000, end));
    }
  };
  await permission.give(agent);
  await agent.clock.advance(2_000);
  await agent.push(declare({}, { dependsOn: ["prod"] }));
  expect(await isPermitted(agent)).toBe(true);
  agent.cluster.remove("ConfigMap/a/x");
  await agent.clock.advance(60_000);
  expect(agent.has("ConfigMap/a/x")).toBe(false);
});

test.each([
  ["covers a removal in its own commit", true],
  ["does not cover a later removal", false],
])("a prune trailer %s", async (_, isRemovedFirst) => {
  const agent = await start(LIMIT);
  agent.commit(
    isRemovedFirst ? declare(undefined) : app("b", "2"),
    "Go\n\nLockstep-Confirm-Prune: prod",
  );
  agent.commit(isRemovedFirst ? app("b", "2") : declare(undefined));
  expect(await isPermitted(agent)).toBe(isRemovedFirst);
});

test.each([
  [99, true],
  [100, false],
])("a trailer that is followed by %i commits counts: %s", async (count, expected) => {
  const agent = await start(LIMIT);
  agent.commit(CHANGE, "Go\n\nLockstep-Confirm-Prune: a");
  for (let index = 0; index < count; index += 1) agent.commit(app("b", `v${index}`));
  expect(await isPermitted(agent)).toBe(expected);
});

test("an earlier trailer does not cover what a change of the configuration removes", async () => {
  const agent = await runParent({ "apps/a/old.yaml": configMapText("old", "1") }, LIMIT);
  await agent.push({ "NOTES.md": "1" }, "Go\n\nLockstep-Confirm-Prune: prod");
  await agent.push({ "NOTES.md": "2" });
  Object.assign(agent.prod, { children: { from: ["lockstep"] } });
  await agent.restart();
  await agent.push({ "NOTES.md": "3" });
  expect(await isPermitted(agent)).toBe(false);
});

test("a trailer that had lapsed before a restart stays so", async () => {
  const agent = await start(LIMIT);
  const source = agent.repository("prod");
  const readHistory = source.readHistory.bind(source);
  // An earlier version of the agent read only the newest commit.
  source.readHistory = async (tip) => ({ ...(await readHistory(tip)), commits: [] });
  agent.commit(CHANGE, "Go\n\nLockstep-Confirm-Prune: a");
  await agent.push(app("b", "2"));
  source.readHistory = readHistory;
  await agent.restart(app("b", "3"));
  expect(await isPermitted(agent)).toBe(false);
});

test("a prune within the limit reads no history", async () => {
  const agent = await start({});
  agent.repository("prod").requests.splice(0);
  await agent.push(CHANGE);
  expect(agent.repository("prod").requests).not.toContain("history");
});

test.each([
  ["a sibling", app("b", "2"), true],
  ["the child", app("a", "3"), false],
])("--confirm-prune with the commit before a change of %s", async (_, files, expected) => {
  const agent = await start(LIMIT);
  const shown = await agent.push(CHANGE);
  await agent.push(files);
  const { config, stacks } = agent.stackOf("a").setup;
  const managed = { config, stacks, sourceOf: () => agent.repository("prod") };
  const { reconciler } = openFakeStack({ reuseFrom: agent.world.ports, managed, term: undefined });
  expect(await confirmPrune(reconciler, shown.slice(0, 10))).toBe(expected);
  expect(await isPermitted(agent)).toBe(expected);
});

test.each([
  ["stays invalid", []],
  ["is repaired", [{ "clusters/prod/bad.yaml": null, ...app("b", "2") }]],
])("the parent's trailer outlasts a commit after which the parent %s", async (_, later) => {
  const agent = await start(LIMIT);
  agent.commit(CHANGE, "Go\n\nLockstep-Confirm-Prune: prod");
  for (const files of [{ "clusters/prod/bad.yaml": "kind: ConfigMap" }, ...later]) {
    agent.commit(files);
  }
  await agent.clock.advance(30_000);
  expect(agent.statusOf("a")?.revision).toBe(agent.repository("prod").tip);
  expect(agent.statusOf("a")?.orphans.filter(({ confirm }) => confirm)).toEqual([]);
});

test.each([
  ["prod", false],
  ["a", true],
])(
  "an earlier override for %s covers a release that the child has rolled back: %s",
  async (name, expected) => {
    const agent = await start({}, { windows: [FREEZE] });
    await agent.push(app("a", "2"), "Go\n\nLockstep-Override-Window: a");
    await agent.push(app("b", "2"), `Earlier\n\nLockstep-Override-Window: ${name}`);
    await agent.push(app("b", "3"));
    requestRollback(agent.cluster, "a", agent.clock.now());
    await agent.restart();
    await agent.clock.advance(10_000);
    expect(liveValue(agent.cluster, "a/x")).toBe("1");
    const { config, stacks } = agent.stackOf("a").setup;
    const managed = { config, stacks, sourceOf: () => agent.repository("prod") };
    const { reconciler } = openFakeStack({
      reuseFrom: agent.world.ports,
      managed,
      term: undefined,
    });
    await previewStack(reconciler);
    expect((await findWindowMessage(reconciler)).startsWith("Earlier")).toBe(expected);
    await agent.editState("a", { rollback: "" });
    await agent.clock.advance(30_000);
    expect(liveValue(agent.cluster, "a/x") === "2").toBe(expected);
  },
);

test("a trailer outlasts commits to a sibling while the child waits for a dependency", async () => {
  const agent = await start({}, { dependsOn: ["b"], windows: [FREEZE] });
  const suspendedSince = new Date(agent.clock.now()).toISOString();
  await agent.editState("b", { suspendedSince });
  await agent.push({ ...CHANGE, ...app("b", "2") }, "Go\n\nLockstep-Override-Window: a");
  await agent.restart(app("b", "3"));
  expect(await isPermitted(agent)).toBe(false);
  await agent.editState("b", { suspendedSince: "" });
  expect(await isPermitted(agent)).toBe(true);
});
