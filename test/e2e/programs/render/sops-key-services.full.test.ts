import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createSecureServer, type OutgoingHttpHeaders } from "node:http2";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Sops } from "../../../../src/adapters/render/sops/sops.ts";
import { serve } from "../../../support/network/chart-servers.ts";
import { makeCertificate } from "../../../support/network/make-certificate.ts";
import { programPath } from "../../../support/real/programs.ts";
import { folderWith } from "../../../support/stack/render-stack.ts";

/** The credential for each service, which their answers repeat. */
const TOKEN = "OpenSesame";
const ARN = "arn:aws:kms:eu-west-1:111122223333:key/shop";
const GCP_KEY = "projects/shop/locations/global/keyRings/deploy/cryptoKeys/sops";

type Answer = readonly [status: number, body: object, grpcTrailers?: OutgoingHttpHeaders];
/** The keys in a file's `sops` section. */
type Keys = object;

const KEY = { created_at: "2025-01-01T00:00:00Z", enc: "AAAA" };
const URL_OF_MOCK = "https://mock";
const AWS = { kms: [{ ...KEY, arn: ARN }] };
const AWS_ROLE = { kms: [{ ...KEY, arn: ARN, role: "arn:aws:iam::1:role/sops" }] };
const GCP = { gcp_kms: [{ ...KEY, resource_id: GCP_KEY }] };
const AZURE = { azure_kv: [{ ...KEY, vault_url: URL_OF_MOCK, name: "a", version: "1" }] };
const VAULT = {
  hc_vault: [{ ...KEY, vault_address: URL_OF_MOCK, engine_path: "transit", key_name: "a" }],
};

function awsError(type: string): Answer {
  return [400, { __type: type, message: `${TOKEN} may not` }];
}

function grpcError(status: number): Answer {
  return [200, {}, { "grpc-status": status, "grpc-message": `${TOKEN} may not` }];
}

/** Starts a key service that gives one answer, and returns why sops cannot decrypt a file with its keys. */
async function explain(
  keys: Keys,
  [status, body, trailers]: Answer,
  variables: object = {},
  settings: object = {},
) {
  const folder = await folderWith({});
  const { caFile, keyFile } = await makeCertificate(folder);
  const tls = { cert: await readFile(caFile), key: await readFile(keyFile), allowHTTP1: true };
  const server = createSecureServer(tls, (_, response) => {
    if (trailers !== undefined) response.addTrailers(trailers);
    response.writeHead(status, { "content-type": `application/${trailers ? "grpc" : "json"}` });
    response.end(trailers ? "" : JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const address = server.address();
  const host = `127.0.0.1:${typeof address === "string" ? 0 : address?.port}`;
  // Lockstep does not pass this variable. Without it, Google's library looks for a real metadata server.
  const metadata = await serve((_, response) => {
    expect.soft(settings, "only the agent's identity asks the metadata server").toEqual({});
    response.writeHead(404).end();
  });
  const script = `#!/bin/sh\nGCE_METADATA_HOST=${metadata.host} exec ${programPath("sops")} "$@"`;
  await writeFile(join(folder, "sops"), script, { mode: 0o700 });
  const environment = {
    PATH: folder,
    HOME: folder,
    SSL_CERT_FILE: caFile,
    AWS_ENDPOINT_URL: `https://${host}`,
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: TOKEN,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_MAX_ATTEMPTS: "1",
    SOPS_GCP_KMS_ENDPOINT: host,
    GOOGLE_OAUTH_ACCESS_TOKEN: TOKEN,
    AZURE_TOKEN_CREDENTIALS: "EnvironmentCredential",
    VAULT_ADDR: `https://${host}`,
    VAULT_TOKEN: TOKEN,
    VAULT_MAX_RETRIES: "0",
    ...variables,
  };
  const scratch = { scratchParents: [folder], secretScratchParents: [] };
  const sops = new Sops(settings, { variables: environment, ...scratch, timeoutMs: 60_000 });
  const value = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]";
  const section = { lastmodified: KEY.created_at, mac: value, version: "3.13.1" };
  const file = JSON.stringify({ value, sops: { ...keys, ...section } }).replaceAll(
    URL_OF_MOCK,
    `https://${host}`,
  );
  const error = await sops.decrypt("a.json", Buffer.from(file)).then(String, String);
  expect(error).not.toContain(TOKEN);
  return (
    /none of its keys is available \((.*)\)/.exec(error.replaceAll(host, "mock"))?.[1] ?? error
  );
}

const AZURE_DENIAL = { code: "Forbidden", message: TOKEN, innererror: { code: "ForbiddenByRbac" } };

test.for<[string, Keys, Answer]>([
  [`${ARN}: AccessDeniedException`, AWS, awsError("AccessDeniedException")],
  [`${ARN}: DisabledException`, AWS, awsError("DisabledException")],
  [`${GCP_KEY}: PermissionDenied`, GCP, grpcError(7)],
  [`${GCP_KEY}: FailedPrecondition`, GCP, grpcError(9)],
  ["https://mock/keys/a/1: ForbiddenByRbac", AZURE, [403, { error: AZURE_DENIAL }]],
  ["https://mock/keys/a/1: KeyNotFound", AZURE, [404, { error: { code: "KeyNotFound" } }]],
  ["https://mock/v1/transit/keys/a: HTTP 403", VAULT, [403, { errors: [`bad token ${TOKEN}`] }]],
  [
    `${ARN}: DisabledException, https://mock/v1/transit/keys/a: HTTP 400`,
    { ...AWS, ...VAULT },
    awsError("DisabledException"),
  ],
])("a key service's refusal is named: %s", async ([expected, keys, answer]) => {
  expect((await explain(keys, answer)).split(", ").toSorted()).toEqual(expected.split(", "));
});

test.for<[string, string, Keys, object]>([
  ["AWS", "no credentials", AWS, { AWS_ACCESS_KEY_ID: "", AWS_SECRET_ACCESS_KEY: "" }],
  ["GCP", "no credentials", GCP, { GOOGLE_OAUTH_ACCESS_TOKEN: "" }],
  ["GCP over REST", "HTTP 403", GCP, { SOPS_GCP_KMS_CLIENT_TYPE: "rest" }],
  ["AWS with a role", "HTTP 403", AWS_ROLE, {}],
  ["AWS at a closed port", "unreachable", AWS, { AWS_ENDPOINT_URL: "https://127.0.0.1:0" }],
  ["Vault with a private CA", "untrusted certificate", VAULT, { SSL_CERT_FILE: "" }],
])("%s fails with: %s", async ([, cause, keys, variables]) => {
  const answer: Answer = [403, { error: { code: 403, message: TOKEN } }];
  expect(await explain(keys, answer, variables)).toMatch(new RegExp(`^\\S+: ${cause}$`));
});

test.for<[string, Keys]>([
  ["AWS", AWS],
  ["GCP", GCP],
])("a stack that names a key has no identity at %s", async ([, keys]) => {
  const settings = { ageKeyFile: join(await folderWith({ key: "" }), "key") };
  expect(await explain(keys, grpcError(7), {}, settings)).not.toMatch(/Denied|HTTP/);
});
