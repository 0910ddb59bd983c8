import { expect, test } from "vitest";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";

function configMap(name: string, after = "", value = "old"): string {
  const annotations =
    after === "" ? {} : { "lockstep.dev/after": `ConfigMap/shop/${after}@exists` };
  const metadata = { name, namespace: "shop", annotations };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { value } });
}

async function planWithOnly(web: string): Promise<string> {
  const fake = await openSyncedStack({
    "db.yaml": configMap("db"),
    "api.yaml": configMap("api", "db"),
    "web.yaml": configMap("web", "api"),
  });
  fake.source.commit({ "web.yaml": web });
  return (await runFakeCommand(fake, "plan")).stdout;
}

test("a prune that waits for a step is a later step", async () => {
  const text = await planWithOnly(configMap("web"));
  expect(text).toMatch(/1\. change \S+web.*2\. delete \S+api.*3\. delete \S+db.*2 to delete/s);
  expect(text).not.toContain("prune:");
});

test("a prune is no step if its dependent changes, but still needs it in Git", async () => {
  const text = await planWithOnly(configMap("web", "api", "new"));
  expect(text).toContain("1. change ConfigMap/shop/web");
  expect(text).not.toContain("delete ");
});
