import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { commitAndRunPasses, runPasses } from "../../../support/manifests/dropped-kinds.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const KEY = keyFrom("ConfigMap/shop/app");

function filesWith(data: Readonly<Record<string, string>>): Record<string, string> {
  return { "app.yaml": JSON.stringify(configMapManifest("app", data)) };
}

test.each<[string, Record<string, string>, JsonObject]>([
  ["adds a key", { a: "1", b: "1", c: "1" }, { a: "edit", b: "1", c: "1", own: "edit" }],
  ["changes another key", { a: "1", b: "2" }, { a: "edit", b: "2", own: "edit" }],
  ["removes another key", { a: "1" }, { a: "edit", own: "edit" }],
  ["changes an edited key", { a: "2", b: "1" }, { a: "2", b: "1", own: "edit" }],
  ["removes an edited key", { b: "1" }, { b: "1", own: "edit" }],
])("with driftOnly on /data, a commit that %s keeps the other edits", async (_, data, result) => {
  const fake = openFakeStack({ config: ["ignore: [{ path: /data, driftOnly: true }]"] });
  await commitAndRunPasses(fake, filesWith({ a: "1", b: "1" }));
  const edits = { data: { a: "edit", own: "edit" } };
  fake.cluster.put(editObject(fake.cluster.objects.get(KEY) ?? {}, "kubectl-edit", edits));
  await runPasses(fake, 1);
  await commitAndRunPasses(fake, filesWith(data));
  expect(fake.cluster.objects.get(KEY)?.["data"]).toEqual(result);
  expect(fake.reconciler.status.inSync).toBe(true);
});
