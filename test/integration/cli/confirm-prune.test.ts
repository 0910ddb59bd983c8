import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runInProcess } from "../../support/cli/run-in-process.ts";

const TWO_STACKS = `cluster: { name: none, connect: embedded }
stacks:
  - { name: shop, source: { url: ./shop } }
  - { name: store, source: { url: ./store } }
`;

test("--confirm-prune needs a stack name when there are several stacks", async () => {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-confirm-"));
  onTestFinished(async () => rm(folder, { recursive: true }));
  await writeFile(join(folder, "agent.config.yaml"), TWO_STACKS);
  const { code, stderr } = await runInProcess(["sync", "--confirm-prune", "c0ffee12"], { folder });
  expect(code).toBe(2);
  expect(stderr).toContain("--confirm-prune");
  expect(stderr).toContain("applies to one stack, but 2 are configured");
  expect(stderr).toContain("--stack <name> to select the stack");
});
