import { expect, test } from "vitest";
import { fluxController, kustomization } from "../../../support/agent/other-agents.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";

const FILES = { "sky.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: sky }\n" };
const CONFIG = ["replaces: Kustomization/flux-system/shop", "mode: observe"];

test.each([
  ["switch --dry-run", undefined, 0, "Nothing was written"],
  ["switch", "", 1, "Nothing was written"],
  ["switch", undefined, 2, "--yes or --dry-run"],
])(
  "`%s` with the answer %j shows the screen, and writes nothing",
  async (line, answer, code, text) => {
    const fake = await openSyncedStack(FILES);
    storeLease(fake);
    fake.cluster.put(kustomization("shop", {}));
    fake.cluster.put(kustomization("legacy", { path: "legacy" }));
    fake.cluster.put(fluxController("kustomize-controller", 1));
    const overrides = answer === undefined ? {} : { ask: async () => answer };
    const result = await runFakeCommand(fake, line, { config: CONFIG, overrides });
    expect(result.stdout).toContain("stay with the tool:\n  Kustomization flux-system/legacy\n");
    expect(result.stdout).toContain("Pauses:\n  Kustomization flux-system/shop\n");
    expect(result.stdout + result.stderr).toContain(text);
    expect(result.code).toBe(code);
    expect(fake.cluster.writes()).toEqual([]);
  },
);

test("stops at a pause that someone sets while it asks", async () => {
  const fake = await openSyncedStack(FILES);
  storeLease(fake);
  fake.cluster.put(kustomization("shop", {}));
  async function ask(): Promise<string> {
    fake.cluster.put(kustomization("shop", { suspend: true }));
    return "y";
  }
  const result = await runFakeCommand(fake, "switch", { config: CONFIG, overrides: { ask } });
  expect(result.stderr).toContain("Kustomization flux-system/shop is paused");
  expect(fake.cluster.writes()).toEqual([]);
});
