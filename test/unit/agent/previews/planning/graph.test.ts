import { expect, test } from "vitest";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";
import { workload } from "../../../../support/agent/workload-parent.ts";

const DB = "StatefulSet.apps/db/db";

function after(target: string) {
  return { "lockstep.dev/after": target };
}

function api(tag: string, target = `${DB}@lockstep`) {
  return { "apps/api/api.yaml": workload("api", tag, after(target)) };
}

const FILES = { "apps/db/db.yaml": workload("db", "1.0.0"), ...api("1.0.0") };
const COPY = workload("db", "1.0.0").replace('"name": "db"', '"name": "db", "namespace": "db"');

test.for([
  ["raises a dependent", api("2.0.0"), "Git declares 1.0.0 for it, but 2.0.0 is required"],
  ["lowers a target", { "apps/db/db.yaml": workload("db", "0.5.0") }, "Git declares"],
  [
    "closes a cycle",
    { "apps/db/db.yaml": workload("db", "1.0.0", after("StatefulSet.apps/api/api")) },
    "is in a dependency cycle",
  ],
  ["copies an object", { "apps/api/db.yaml": COPY }, "is already defined at"],
  ["misspells a target", api("1.0.0", `${DB}b`), `did you mean ${DB}?`],
] as const)("a pull request that %s of another child fails", async ([, changes, message]) => {
  const agent = await runPreviewedParent(FILES);
  const comment = await agent.preview(changes);
  expect(comment.split(message)).toHaveLength(2);
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure/)]);
});

test.for([
  ["raises both", FILES, { ...api("2.0.0"), "apps/db/db.yaml": workload("db", "2.0.0") }],
  ["adds both", { "apps/web/README.md": "" }, FILES],
  [
    "leaves an existing mistake alone",
    { ...FILES, ...api("2.0.0") },
    { "apps/db/db.yaml": `\n${workload("db", "1.0.0", { note: "new" })}` },
  ],
] as const)("a pull request that %s passes", async ([, files, changes]) => {
  const agent = await runPreviewedParent(files);
  await agent.preview(changes);
  expect(agent.statuses).toEqual([expect.stringMatching(/^success/)]);
});

test.for([
  ["2.0.0", []],
  ["3.0.0", ["Git declares 2.0.0"]],
] as const)(
  "a dependent at %s is compared with the target's version in Git, which a window holds back",
  async ([tag, expected]) => {
    // The fake clock starts at 00:16:40.
    const windows = [{ kind: "deny", schedule: "18 0 * * *", duration: "1h" }];
    const agent = await runPreviewedParent(FILES, {}, { settings: { windows } });
    await agent.clock.advance(18 * 60_000 - agent.clock.now());
    await agent.push({ "apps/db/db.yaml": workload("db", "2.0.0") });
    expect((await agent.preview(api(tag))).match(/Git declares \S+/g) ?? []).toEqual(expected);
  },
);

test("renaming a child's folder names the dependents in other children", async () => {
  const agent = await runPreviewedParent(FILES);
  const renamed = { "apps/db/db.yaml": null, "apps/pg/db.yaml": FILES["apps/db/db.yaml"] };
  expect(await agent.preview(renamed)).toContain(
    `\`StatefulSet.apps/api/api\` of stack \`api\` depends on \`${DB}\`, which this stack no longer has`,
  );
});

test("the Git of a child in another repository stays private", async () => {
  const source = { url: "https://git.example/team/other", path: "." };
  const agent = await runPreviewedParent(
    { ...api("1.0.0"), "clusters/prod/db.yaml": stackDocument("db", { namespace: "db", source }) },
    { "db.yaml": workload("db", "1.2.3") },
  );
  const comment = await agent.preview(api("2.0.0"));
  expect(comment).toContain("2.0.0");
  expect(comment).not.toMatch(/1\.2\.3|Git declares/);
});
