import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { TokenFile } from "../../src/adapters/files/secrets.ts";
import { connectKubernetes } from "../../src/adapters/kubernetes/connection.ts";
import { folderWith } from "../support/stack/render-stack.ts";
import { SILENT_LOG, SYSTEM_CLOCK } from "../support/time/system-ports.ts";

test("a token file that grows too large is an error, and the old token is no longer used", async () => {
  const path = join(await folderWith({ token: "first\n" }), "token");
  const file = new TokenFile(path);
  expect(await file.read()).toBe("first");
  await writeFile(path, "x".repeat(64 * 1024 + 1));
  await expect(file.read()).rejects.toThrow("is empty or too large");
});

test("the server address that commands print has no password from the kubeconfig", async () => {
  const kubeconfig = JSON.stringify({
    "current-context": "a",
    contexts: [{ name: "a", context: { cluster: "a" } }],
    clusters: [{ name: "a", cluster: { server: "https://admin:hunter2@127.0.0.1:1" } }],
  });
  const files = [join(await folderWith({ kubeconfig }), "kubeconfig")];
  const { cluster, inspector } = connectKubernetes({
    credentials: { kind: "kubeconfig", files },
    manager: "lockstep",
    namespace: "lockstep-system",
    holder: "test",
    userAgent: "lockstep/test",
    concurrency: 1,
    log: SILENT_LOG,
    clock: SYSTEM_CLOCK,
  });
  const { server } = await inspector.findServerAndContext();
  await cluster.close();
  expect(server).toContain("127.0.0.1:1");
  expect(server).not.toContain("hunter2");
});
