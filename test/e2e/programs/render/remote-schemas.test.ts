import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startGitServer } from "../../../support/git/git-server.ts";
import { trustByDefault } from "../../../support/network/default-cas.ts";
import { makeCertificate } from "../../../support/network/make-certificate.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { chart, folderWith, renderOnce, runTool } from "../../../support/stack/render-stack.ts";

const DRAFT_7 = "http://json-schema.org/draft-07/schema";

/** Serves schemas with a certificate that only Lockstep trusts, so Helm cannot load them itself. */
async function serveSchemas() {
  const server = await startGitServer({ root: await folderWith({}) });
  onTestFinished(async () => server.close());
  const schemas: Record<string, object> = {
    "/v1/values.json": {
      $schema: DRAFT_7,
      $id: `${server.url}/moved/values.json`,
      properties: { default: { $ref: "#/definitions/text" } },
      definitions: { text: { $ref: "types.json#/text" } },
      examples: [{ $ref: "never.json" }],
    },
    "/moved/types.json": { text: { type: "string" } },
  };
  server.intercept = ({ url = "" }, response) =>
    Boolean(response.writeHead(url in schemas ? 200 : 404).end(JSON.stringify(schemas[url])));
  const { host } = new URL(server.url);
  const schema = JSON.stringify({ $schema: DRAFT_7, $ref: `${server.url}/v1/values.json` });
  const source = { allowHosts: [host], credentials: [{ host, caFile: server.caFile }] };
  return { host, schema, source, caFile: server.caFile };
}

test.each(["helm", "helm3"] as const)(
  "%s validates the values of a dependency against schemas from an allowed host",
  async (helm) => {
    const { schema, source } = await serveSchemas();
    const longPath = `db/files/${"long-".repeat(30)}.txt`;
    const folder = await folderWith({
      ...chart("db", "db"),
      "db/values.schema.json": schema,
      [longPath]: "",
    });
    await runTool("helm", "package db", folder);
    const files = {
      ...chart("app", "app"),
      "app/charts/db-1.0.0.tgz": await readFile(join(folder, "db-1.0.0.tgz")),
    };
    async function renderWith(value: unknown) {
      const config = { helm: { values: { db: { default: value } } } };
      return renderOnce(files, { source, config, variables: { PATH: pathWith(helm) } });
    }
    expect(await renderWith("text")).toMatchObject({ errors: [], objects: [{}, {}] });
    expect((await renderWith(1)).errors).toEqual([expect.stringContaining("want string")]);
  },
);

test("a host with its own caFile is also trusted through Node's default CAs", async () => {
  const { host, schema, caFile: serverCaFile } = await serveSchemas();
  const files = { ...chart("app", "app"), "app/values.schema.json": schema };
  async function renderWithOtherCa() {
    const { caFile } = await makeCertificate(await folderWith({}));
    return renderOnce(files, { source: { allowHosts: [host], credentials: [{ host, caFile }] } });
  }
  await expect(renderWithOtherCa()).rejects.toThrow("SELF_SIGNED");
  await trustByDefault(serverCaFile);
  expect((await renderWithOtherCa()).errors).toEqual([]);
});

test("a schema on a host that is not allowed is an error that names the host", async () => {
  const { host, schema } = await serveSchemas();
  const { errors } = await renderOnce({ ...chart("app", "app"), "app/values.schema.json": schema });
  expect(errors).toEqual([expect.stringContaining(`downloads from ${host} are not allowed`)]);
});
