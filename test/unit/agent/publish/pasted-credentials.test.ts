import { expect, test } from "vitest";
import { KnownCredentials } from "../../../../src/core/model/masking/known-credentials.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Notification } from "../../../../src/core/report/documents/notification.ts";
import { FakePullRequests } from "../../../support/agent/fake-pull-requests.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const TOKEN = "5f1c9ae7b24d08c3f6a1e9b7d2c4f8a0b3e6d9aa";
const MANIFEST = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: admin\ndata:\n  x: git\n";

/** Edits a ConfigMap of a running stack, and returns the text of each output. */
async function publishEdit(patch: JsonObject, manager = "kubectl-edit", valueInGit = "git") {
  const known = new KnownCredentials();
  const pulls = new FakePullRequests({ url: "https://git.example/team/stack", branch: "main" });
  const notifications: Notification[] = [];
  const receiver = {
    send: async (each: Notification) => notifications.push(each) > 0,
    close: async () => undefined,
  };
  const fake = openFakeStack({
    config: ["reports: { values: true, pullRequest: { forge: gitea, tokenFile: token } }"],
    ports: { pullRequests: pulls, receivers: [receiver] },
    // Nothing uses the credentials before the edit, so they are read only on demand.
    credentials: { known, refresh: async () => known.add([TOKEN, "admin"]) },
  });
  const { clock, cluster, forge, reconciler, reportBranch, source } = fake;
  source.commit({ "a.yaml": `${MANIFEST}  y: ${valueInGit}\n` });
  runFakeStack(fake);
  await clock.advance(5_000);
  const live = cluster.objects.get(keyFrom("ConfigMap/shop/admin")) ?? {};
  cluster.put(editObject(live, manager, patch));
  await clock.advance(600_000);
  const forges = [forge, ...pulls.branches.values()];
  const outputs = {
    status: reconciler.status,
    state: cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-shop")),
    report: [...reportBranch.files.values()],
    pullRequests: forges.map((each) => [each.pulls, each.statuses, each.branchTip?.message]),
    commits: forges.map(({ branchTip }) => [...(branchTip?.files.values() ?? [])]),
    events: cluster.events,
    notifications,
  };
  return Object.fromEntries(
    Object.entries(outputs).map(([name, output]) => [name, JSON.stringify(output)]),
  );
}

function namesWith(text: string, outputs: Record<string, string>): readonly string[] {
  return Object.keys(outputs).filter((name) => outputs[name]?.includes(text));
}

function hotfix(annotation: string, data: JsonObject): JsonObject {
  return { metadata: { annotations: { "lockstep.dev/hotfix": annotation } }, data };
}

test.each<[string, JsonObject, string?]>([
  ["a value", { data: { x: TOKEN } }],
  ["a longer value", { data: { x: `curl -u bot:${TOKEN} ${"-".repeat(2_000)}` } }],
  ["a value in base64", { data: { x: btoa(TOKEN) } }],
  ["a key", { data: { [TOKEN]: "1" } }],
  ["a key of a new map", { binaryData: { [TOKEN]: "MQ==" } }],
  ["a field manager", { data: { x: "live" } }, TOKEN],
  ["the value of a hot-fix", hotfix("1h", { x: TOKEN })],
  ["the key of a hot-fix", hotfix("1h", { [TOKEN]: "1" })],
  ["the reason of a hot-fix", hotfix(`1h see ${TOKEN}`, { x: "live" })],
  ["an annotation that a message truncates", hotfix(`not a time ${TOKEN}`, { x: "live" })],
])("a token that is pasted as %s is in no output", async (_, patch, manager) => {
  const outputs = await publishEdit(patch, manager);
  expect(namesWith(TOKEN.slice(0, 12), outputs)).toEqual([]);
  expect(namesWith(btoa(TOKEN).slice(0, 12), outputs)).toEqual([]);
  expect(namesWith("(secret)", outputs)).toContain("status");
});

test("an edit beside a token that Git already shows is not proposed, because it is stored masked", async () => {
  const outputs = await publishEdit({ data: { y: `${TOKEN} edited` } }, "kubectl-edit", TOKEN);
  expect(outputs["commits"]).not.toContain("edited");
  expect(namesWith(TOKEN, outputs)).toEqual([]);
});

test("a password that is a common word is withheld as a value, and changes no name", async () => {
  const outputs = await publishEdit({ data: { x: "admin", admin: "administrator" } });
  expect(JSON.parse(outputs["status"] ?? "").drift).toMatchObject([
    { id: "ConfigMap/shop/admin", path: "/data/admin", live: "administrator" },
    { id: "ConfigMap/shop/admin", path: "/data/x", live: "(secret)" },
  ]);
  expect(outputs["pullRequests"]).toContain(String.raw`data.admin:\n+   administrator`);
  expect(outputs["pullRequests"]).toContain(String.raw`data.x:\n-   (secret)\n+   (secret)`);
});
