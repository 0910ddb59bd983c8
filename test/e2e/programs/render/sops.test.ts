import { existsSync } from "node:fs";
import { copyFile, readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { Sops } from "../../../../src/adapters/render/sops/sops.ts";
import { findUnadoptableReason } from "../../../../src/core/drift/adopt/eligibility.ts";
import { withRenderingInfo } from "../../../../src/core/manifests/inputs/rendering.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { startChartRepository } from "../../../support/network/chart-repository.ts";
import { serve } from "../../../support/network/chart-servers.ts";
import { SECRET_REF, type Secrets, secretReaderOf } from "../../../support/network/secrets.ts";
import { pathWith, programPath } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  folderWith,
  openRenderStack,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

const PASSWORD = "correct-horse-battery";

let key: { readonly file: string; readonly recipient: string };
let config: { readonly decryption: object };
beforeEach(async () => {
  key = await makeKey();
  config = { decryption: { ageKeyFile: key.file } };
});

async function makeKey(): Promise<typeof key> {
  const folder = await folderWith({});
  await runTool("age-keygen", "-o key", folder);
  return {
    file: join(folder, "key"),
    recipient: (await runTool("age-keygen", "-y key", folder)).trim(),
  };
}

async function encrypt(
  name: string,
  text: string | Buffer,
  encryptedRegex = ".",
  recipient = key.recipient,
): Promise<string> {
  return runTool(
    "sops",
    `encrypt --age ${recipient} --encrypted-regex ${encryptedRegex} ${name}`,
    await folderWith({ [name]: text }),
  );
}

test("decrypts manifests, and records as secrets only the values that were encrypted", async () => {
  const text = `${configMap("a", PASSWORD)}---\n${configMap("b", "second")}`;
  const { objects, files } = await renderOnce(
    { "app/a.yaml": await encrypt("a.yaml", text, "^data$") },
    { config },
  );
  expect(objects).toMatchObject([{ data: { value: PASSWORD } }, { data: { value: "second" } }]);
  expect(files[0]?.secrets).toEqual([PASSWORD, "second"]);
});

// Columns: file name, content, and the secret value that is recorded for it.
test.each([
  ["login.json", `{\n\t"password": "${PASSWORD}"\n}\n`, PASSWORD],
  ["login.ini", `[db]\npassword = ${PASSWORD}\n`, PASSWORD],
  ["login.txt", PASSWORD, PASSWORD],
  // A binary secret is recorded in base64.
  ["login.der", Buffer.from([0, 255, 254]), "AP/+"],
])("decrypts the generator input %s", async (name, content, secret) => {
  const { objects, files } = await renderOnce(
    {
      "app/kustomization.yaml": `secretGenerator: [{ name: a, files: [file=${name}], envs: [env.enc] }]`,
      [`app/${name}`]: await encrypt(name, content),
      "app/env.enc": await encrypt("a.env", "USER=shop\nTOKEN=a=b\n", "TOKEN"),
    },
    { config },
  );
  expect(objects).toMatchObject([
    { data: { file: Buffer.from(content).toString("base64"), TOKEN: btoa("a=b") } },
  ]);
  expect(files[0]?.secrets).toEqual([secret, "a=b"]);
});

test("decrypts the Helm values that it uses, and writes nothing to the work folder", async () => {
  const { render, workDir } = await openRenderStack({
    config: { ...config, helm: { valuesFiles: ["prod.yaml"] } },
  });
  const { objects } = await render({
    ...chart("app", "words"),
    "app/prod.yaml": await encrypt("a.yaml", `greeting: ${PASSWORD}`),
    "app/staging.yaml": await encrypt("a.yaml", "greeting: x", ".", (await makeKey()).recipient),
  });
  expect(objects).toMatchObject([{ data: { value: PASSWORD } }]);
  expect(await readdir(workDir)).toEqual([]);
});

test.each([
  [
    "fail (.Values.greeting | upper | trunc 12)",
    /^app\/templates\/map.yaml:1:3: helm failed: the message is hidden[a-z ]*$/,
  ],
  ['fail "set a host"', /set a host$/],
])("shows the error of %s only if it does not depend on plaintext", async (expression, error) => {
  const files = {
    ...chart("app", "words"),
    "app/values.yaml": await encrypt("a.yaml", `greeting: ${PASSWORD}`),
    "app/templates/map.yaml": `{{ ${expression} }}`,
  };
  expect((await renderOnce(files, { config })).errors).toEqual([expect.stringMatching(error)]);
});

test("without a key, names each encrypted input and renders none of them", async () => {
  const { errors, objects } = await renderOnce({
    "app/a.yaml": await encrypt("a.yaml", configMap("a"), "^data$"),
    "app/other-tool.yaml": await encrypt("a.yaml", "token: x"),
    "app/mail/kustomization.yaml": "secretGenerator: [{ name: a, envs: [a.env] }]",
    "app/mail/a.env": await encrypt("a.env", "A=1"),
  });
  const message = "the file is encrypted with SOPS, and the stack has no decryption key";
  expect(errors).toEqual([`app/a.yaml:6: ${message}`, `app/mail/a.env:1: ${message}`]);
  expect(objects.filter((each) => "kind" in each)).toEqual([]);
});

test("names the missing age recipient, and recovers when the key file is replaced", async () => {
  const matchingKey = await makeKey();
  const files = {
    "app/a.yaml": await encrypt("a.yaml", configMap("a"), ".", matchingKey.recipient),
  };
  const { render } = await openRenderStack({ config });
  expect((await render(files)).errors).toEqual([
    expect.stringContaining(`none of its keys is available (${matchingKey.recipient})`),
  ]);
  await copyFile(matchingKey.file, key.file);
  expect((await render(files)).objects).toMatchObject([{ kind: "ConfigMap" }]);
});

test("passes plaintext to kustomize in shared memory, and removes it afterwards", async () => {
  // The fake kustomize prints its working directory, which becomes the rendered text.
  const PATH = await folderWith({
    sops: { symlink: programPath("sops") },
    kustomize: "#!/bin/sh\npwd",
  });
  const tree = {
    "app/kustomization.yaml": "resources: [a.yaml]",
    "app/a.yaml": await encrypt("a.yaml", configMap("a")),
  };
  const folder =
    (await renderOnce(tree, { config, variables: { PATH } })).files[0]?.text.trim() ?? "/";
  expect(folder.startsWith("/dev/shm/")).toBe(existsSync("/dev/shm"));
  expect(existsSync(folder)).toBe(false);
});

test("decrypts a Helm template, and evaluates only the expressions that were not encrypted", async () => {
  const text = configMap("'{{ .Release.Name }}'", "'a{{{ .Release.Name }}'");
  const files = {
    ...chart("app", "words"),
    "app/templates/map.yaml": await encrypt("a.yaml", text, "^data$"),
  };
  expect((await renderOnce(files, { config })).objects).toMatchObject([
    { metadata: { name: "shop" }, data: { value: "a{{{ .Release.Name }}" } },
  ]);
});

test.each([
  ["app/map.yaml", {}],
  ["app/templates/map.yaml", chart("app", "words")],
])("never adopts drift into the encrypted %s", async (path, otherFiles) => {
  // The encrypted value `a` equals the ConfigMap's name, so a search for secret values cannot tell
  // that the field is encrypted.
  const { files } = await renderOnce(
    { ...otherFiles, [path]: await encrypt("a.yaml", configMap("a", "a"), "^data$") },
    { config },
  );
  const drift = { class: "changed", path: "/data/value", desired: "a", live: "b" } as const;
  const reasons = files
    .map((file) => withRenderingInfo(file, parseFile(file), []))
    .flatMap((parsed) => (parsed.ok ? parsed.value.manifests : []))
    .map((manifest) =>
      findUnadoptableReason({ ...drift, id: manifest.id }, { manifest, includesRights: false }),
    );
  expect(reasons).toEqual(["encrypted"]);
});

test("rejects a file that was edited without sops, unless decryption.ignoreMac is set", async () => {
  const text = (await encrypt("a.yaml", configMap("a"), "^data$")).replace("name: a", "name: b");
  expect((await renderOnce({ "app/a.yaml": text }, { config })).errors).toEqual([
    expect.stringContaining("MAC mismatch"),
  ]);
  const lenient = { decryption: { ...config.decryption, ignoreMac: true } };
  expect((await renderOnce({ "app/a.yaml": text }, { config: lenient })).objects).toMatchObject([
    { metadata: { name: "b" } },
  ]);
});

test("with onUnavailableKey, a file whose key is not at hand gets placeholders", async () => {
  const paths: string[] = [];
  const host = {
    variables: { PATH: pathWith("sops") },
    timeoutMs: 10_000,
    scratchParents: [tmpdir()],
  };
  const sops = new Sops({}, host, { onUnavailableKey: (path) => paths.push(path) });
  const text = await encrypt("a.yaml", configMap("a", PASSWORD), "^data$");
  expect(String((await sops.decrypt("a.yaml", Buffer.from(text)))?.bytes)).toMatch(
    /value: x[\da-f]{23}/,
  );
  expect(paths).toEqual(["a.yaml"]);
});

test("passes SOPS_AGE_KEY from the environment to sops", async () => {
  const variables = { SOPS_AGE_KEY: await readFile(key.file, "utf8") };
  const files = { "app/a.yaml": await encrypt("a.yaml", configMap("a")) };
  expect(
    (await renderOnce(files, { config: { decryption: {} }, variables })).objects,
  ).toMatchObject([{ kind: "ConfigMap" }]);
});

test("decrypts the values of a published chart, and a manifest beside them", async () => {
  const repository = await startChartRepository();
  await repository.publish(chart("chart", "words"), "1.0.0");
  const helm = {
    chart: { repository: repository.url, name: "words", version: "1.0.0" },
    valuesFiles: ["secrets.yaml"],
  };
  const { errors, objects, files } = await renderOnce(
    {
      "app/secrets.yaml": await encrypt("a.yaml", `greeting: ${PASSWORD}\n`),
      "app/a.yaml": await encrypt("a.yaml", configMap("a", "second"), "^data$"),
    },
    { config: { ...config, helm } },
  );
  expect(errors).toEqual([]);
  expect(objects).toMatchObject([{ data: { value: PASSWORD } }, { data: { value: "second" } }]);
  expect(files.flatMap(({ secrets }) => secrets)).toContain(PASSWORD);
});

test("decrypts with the age keys in a Secret, once the Secret exists and has an age key", async () => {
  const secrets: Secrets = {};
  const { render } = await openRenderStack({
    config: { decryption: { secretRef: SECRET_REF } },
    network: { readSecret: secretReaderOf(secrets) },
  });
  const files = { "app/a.yaml": await encrypt("a.yaml", configMap("a", PASSWORD), "^data$") };
  expect((await render(files)).errors).toEqual([
    "app/a.yaml: the Secret store/login (decryption.secretRef) does not exist; will retry",
  ]);
  secrets["login"] = { "sops.asc": "a PGP key", "plugin.agekey": "AGE-PLUGIN-X-1ABC" };
  expect((await render(files)).errors.join()).toContain("has no age key");
  secrets["login"] = { "a.agekey": await readFile(key.file, "utf8") };
  expect((await render(files)).objects).toMatchObject([{ data: { value: PASSWORD } }]);
});

test("without the Secret, uses the configured key, or placeholders if there is no cluster", async () => {
  const files = { "app/a.yaml": await encrypt("a.yaml", configMap("a", PASSWORD), "^data$") };
  const withKey = await renderOnce(files, {
    config: { decryption: { secretRef: SECRET_REF, ageKeyFile: key.file } },
    network: { readSecret: secretReaderOf({}) },
  });
  expect(withKey.objects).toMatchObject([{ data: { value: PASSWORD } }]);
  const offline = await renderOnce(files, { config: { decryption: { secretRef: SECRET_REF } } });
  expect(offline).toMatchObject({ errors: [], objects: [{ metadata: { name: "a" } }] });
  expect(JSON.stringify(offline.objects)).not.toContain(PASSWORD);
});

test.each(["ageKeyFile", "secretRef"])(
  "a stack with %s gets none of the agent's keys",
  async (name) => {
    const own = await makeKey();
    const agentKey = await readFile(key.file, "utf8");
    const HOME = await folderWith({ ".config/sops/age/keys.txt": agentKey });
    const { errors } = await renderOnce(
      { "app/a.yaml": await encrypt("a.yaml", configMap("a")) },
      {
        config: { decryption: { [name]: name === "secretRef" ? SECRET_REF : own.file } },
        variables: { HOME, SOPS_AGE_KEY: agentKey, SOPS_AGE_KEY_FILE: key.file },
        network: {
          readSecret: secretReaderOf({ login: { "a.agekey": await readFile(own.file, "utf8") } }),
        },
      },
    );
    expect(errors).toEqual([expect.stringContaining("none of its keys is available")]);
  },
);

/** Starts a Vault that refuses each token, and returns a file that names it. */
async function startVault() {
  const tokens: unknown[] = [];
  const vault = await serve((request, response) => {
    tokens.push(request.headers["x-vault-token"]);
    response.writeHead(403).end();
  });
  const address = `http://${vault.host}`;
  const value = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]";
  const time = "2025-01-01T00:00:00Z";
  const entry = { vault_address: address, engine_path: "transit", key_name: "a", enc: "AAAA" };
  const sops = {
    hc_vault: [{ ...entry, created_at: time }],
    lastmodified: time,
    mac: value,
    version: "3.13.1",
  };
  return { address, tokens, files: { "app/a.json": JSON.stringify({ kind: value, sops }) } };
}

test("a sops without an allowlist sends the token to VAULT_ADDR, not to the file's Vault", async () => {
  const [own, named] = [await startVault(), await startVault()];
  const sops = `#!/bin/sh\nunset SOPS_HC_VAULT_ALLOWLIST\nexec ${programPath("sops")} "$@"`;
  const PATH = await folderWith({ sops });
  const variables = { PATH, VAULT_ADDR: own.address, VAULT_TOKEN: "token" };
  await renderOnce(named.files, { config: { decryption: {} }, variables });
  expect(named.tokens).toEqual([]);
  expect(own.tokens).toEqual(["token"]);
});

test("Vault is asked only at VAULT_ADDR, and only for a stack with the agent's keys", async () => {
  const { address, tokens, files } = await startVault();
  async function errorWith(decryption: object, VAULT_ADDR: string): Promise<string> {
    const variables = { VAULT_ADDR, VAULT_TOKEN: "token" };
    return (await renderOnce(files, { config: { decryption }, variables })).errors.join();
  }
  const errors = [
    await errorWith({}, "http://127.0.0.1:0"),
    await errorWith({}, ""),
    await errorWith(config.decryption, address),
  ];
  expect(tokens).toEqual([]);
  for (const error of errors) expect(error).toContain("is not the VAULT_ADDR");
  expect(await errorWith({}, address)).toContain("HTTP 403");
  expect(tokens).toEqual(["token"]);
});
