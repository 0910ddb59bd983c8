import { chmod, readFile, writeFile } from "node:fs/promises";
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

test("all stacks share one question for a program's version", async () => {
  const script = '#!/bin/sh\necho started >> "$0.log"\necho v4.2.0\n';
  const path = join(await folderWith({ helm: script }), "helm");
  await chmod(path, 0o755);
  const host = { timeoutMs: 60_000, variables: {} };
  const versions = ["a", "b"].map(async (where) => new Builder(host).readVersion(path, where));
  expect(await Promise.all(versions)).toEqual(["v4.2.0", "v4.2.0"]);
  expect(await readFile(`${path}.log`, "utf8")).toBe("started\n");
});
