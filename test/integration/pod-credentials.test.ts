import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openIdentityProvider } from "../../src/adapters/oidc/provider.ts";
import { CredentialHelpers } from "../../src/adapters/render/remote/credential-helpers.ts";
import { Sops } from "../../src/adapters/render/sops/sops.ts";
import { serve } from "../support/network/chart-servers.ts";
import { folderWith } from "../support/stack/render-stack.ts";
import { SYSTEM_CLOCK } from "../support/time/system-ports.ts";

/** The variables that each cloud's webhook adds to a pod. The first names the token file. GKE adds none. */
test.for([
  ["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", "AWS_REGION", "AWS_STS_REGIONAL_ENDPOINTS"],
  ["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI"],
  ["AZURE_FEDERATED_TOKEN_FILE", "AZURE_CLIENT_ID", "AZURE_TENANT_ID", "AZURE_AUTHORITY_HOST"],
])("the identity in %s reaches sops and a credential helper", async ([file = "", ...others]) => {
  const seen = `$(/bin/cat "$${file}") ${others.map((name) => `$${name}`).join(" ")}`;
  const standIn = `#!/bin/sh\necho "{\\"Secret\\": \\"${seen}\\"}"`;
  const folder = await folderWith({
    sops: standIn,
    "docker-credential-cloud": standIn,
    token: "jwt",
  });
  const variables = {
    PATH: folder,
    [file]: join(folder, "token"),
    ...Object.fromEntries(others.map((name) => [name, name])),
  };
  const expected = ["jwt", ...others].join(" ");

  const helpers = new CredentialHelpers(variables, { clock: SYSTEM_CLOCK });
  expect(await helpers.readAuthorization("cloud", "registry.example")).toBe(
    `Basic ${btoa(`:${expected}`)}`,
  );

  const host = { variables, scratchParents: [folder], secretScratchParents: [], timeoutMs: 60_000 };
  const value = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]";
  const encrypted = JSON.stringify({ Secret: value, sops: { mac: value, version: "3.13.1" } });
  const decrypted = await new Sops({}, host).decrypt("a.json", Buffer.from(encrypted));
  expect(String(decrypted?.bytes)).toContain(expected);
});

test("a login uses a rotated client secret at once", async () => {
  const secrets: string[] = [];
  const { host } = await serve(({ method, headers }, response) => {
    const issuer = `http://${headers.host}`;
    const metadata = { issuer, authorization_endpoint: issuer, token_endpoint: issuer };
    if (method === "POST") secrets.push(atob(headers.authorization?.slice(6) ?? ""));
    response.writeHead(method === "POST" ? 401 : 200, { "content-type": "application/json" });
    response.end(JSON.stringify(method === "POST" ? { error: "invalid_client" } : metadata));
  });
  const configFolder = await folderWith({});
  const provider = openIdentityProvider(
    { issuer: `http://${host}`, clientId: "id", clientSecretFile: "secret", scopes: [] },
    { configFolder, pageUrl: "http://127.0.0.1" },
  );
  for (const text of ["old", "rotated"]) {
    await writeFile(join(configFolder, "secret"), text);
    const { url, secret } = await provider.begin();
    const query = new URLSearchParams({
      code: "a",
      state: new URL(url).searchParams.get("state") ?? "",
    });
    await expect(provider.finish(query, secret)).rejects.toMatchObject({ code: "unauthorized" });
  }
  expect(secrets).toEqual(["id:old", "id:rotated"]);
});
