import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openArgoCertificates } from "../../../../src/agent/source/argo-certificates.ts";
import { commitFiles, makeRepository } from "../../../support/git/git-repository.ts";
import { startGitServer } from "../../../support/git/git-server.ts";
import {
  configMap,
  folderWith,
  packageChart,
  renderOnce,
} from "../../../support/stack/render-stack.ts";

/** Reads the certificates of an Application from a cluster whose `argocd-tls-certs-cm` has this data. */
function networkWith(data: Record<string, string>) {
  const stack = { namespace: "argocd", parent: { tool: { id: { kind: "Application" } } } };
  const findCa = openArgoCertificates(stack, async () => ({
    read: async ({ id }) =>
      id.namespace === "argocd" && id.name === "argocd-tls-certs-cm"
        ? { kind: "present", object: { data } }
        : { kind: "absent" },
  }));
  return { findCa };
}

test("trusts a chart's and a Git server by the entry for their host, and otherwise advises caFile", async () => {
  const root = await folderWith({});
  const server = await startGitServer({ root });
  onTestFinished(async () => server.close());
  const archive = await packageChart("db");
  const index = {
    apiVersion: "v1",
    entries: { db: [{ name: "db", version: "1.0.0", urls: ["db.tgz"] }] },
  };
  server.intercept = ({ url = "" }, response) => {
    if (url.startsWith("/charts/")) {
      response.end(url.endsWith(".tgz") ? archive : JSON.stringify(index));
    }
    return url.startsWith("/charts/");
  };
  const files = { "kustomization.yaml": "resources: [a.yaml]", "a.yaml": configMap("a") };
  const commit = await commitFiles(await makeRepository(join(root, "base.git")), { files });
  const tree = { "app/kustomization.yaml": `resources: ["${server.url}/base.git?ref=${commit}"]` };
  const options = {
    source: { allowHosts: [new URL(server.url).host] },
    config: {
      helm: { chart: { repository: `${server.url}/charts`, name: "db", version: "1.0.0" } },
    },
  };
  const ca = await readFile(server.caFile, "utf8");
  const { errors, objects } = await renderOnce(tree, {
    ...options,
    network: networkWith({ localhost: ca }),
  });
  expect([errors, objects.length]).toEqual([[], 2]);
  await expect(
    renderOnce(
      { "app/README.md": "" },
      { ...options, network: networkWith({ "other.example": ca }) },
    ),
  ).rejects.toThrow("set caFile to its CA certificate, in source.credentials");
});
