import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Builder } from "../../src/adapters/render/build/builder.ts";
import { folderWith } from "../support/stack/render-stack.ts";

test("a program's version is read again after a failure", async () => {
  const path = join(await folderWith({ helm: "#!/bin/sh\nexit 1\n" }), "helm");
  await chmod(path, 0o755);
  const builder = new Builder({ timeoutMs: 60_000, variables: {} });
  expect(await builder.readVersion(path, "chart")).toBe("");
  await writeFile(path, "#!/bin/sh\necho v3.19.0\n");
  expect(await builder.readVersion(path, "chart")).toBe("v3.19.0");
});
