import { generateKeyPairSync } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { stringify } from "yaml";
import { ConfiguredCredentials } from "../../../src/adapters/files/configured-credentials.ts";
import { openTransport } from "../../../src/adapters/git/remote/clone-settings.ts";
import { DEFAULT_GIT_LIMITS } from "../../../src/adapters/git/remote/limits.ts";
import { chooseAuthorship } from "../../../src/adapters/git/signing/commit-signer.ts";
import { RemoteAccess } from "../../../src/adapters/render/remote/access.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import { KnownCredentials } from "../../../src/core/model/masking/known-credentials.ts";
import { readConfig } from "../../support/cli/config-text.ts";

function newKey(): string {
  const { privateKey } = generateKeyPairSync("ed25519");
  return privateKey.export({ type: "pkcs8", format: "pem" });
}

const FILES = { ssh: newKey(), signing: newKey(), registry: "r3g1stry-7Kq9Lm2Np4Rs6Tv8" };
const VARIABLES = { CHARTS_TOKEN: "ch4rts-x7Kq9Lm2Np4Rs6Tv8" };

async function openConfig() {
  const configFolder = await mkdtemp(join(tmpdir(), "lockstep-credentials-"));
  onTestFinished(async () => rm(configFolder, { recursive: true }));
  for (const [name, text] of Object.entries(FILES)) await writeFile(join(configFolder, name), text);
  const source = {
    url: "ssh://git@git.example/team/shop.git",
    sshKeyFile: "ssh",
    credentials: [
      { host: "registry.example", tokenFile: "registry" },
      { host: "charts.example", tokenEnv: "CHARTS_TOKEN" },
    ],
  };
  const stacks = [{ name: "shop", source, reports: { signingKeyFile: "signing" } }];
  const parsed = readConfig(
    stringify({ cluster: { name: "test", connect: "kubeconfig" }, stacks }),
  );
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const { config } = parsed.value;
  const [stack] = config.stacks;
  invariant(stack !== undefined, "the configuration has a stack");
  const credentials = new ConfiguredCredentials(new KnownCredentials(), VARIABLES);
  function listWithheld(): readonly string[] {
    return Object.entries({ ...FILES, ...VARIABLES }).flatMap(([name, text]) =>
      credentials.known.mask(text).trim() === "(secret)" ? name : [],
    );
  }
  return { config, stack, configFolder, credentials, listWithheld };
}

test("the credentials that a configuration names are known before their first use", async () => {
  const { config, configFolder, credentials, listWithheld } = await openConfig();
  credentials.addConfig(config, configFolder);
  await credentials.refresh();
  expect(listWithheld()).toEqual(["ssh", "signing", "registry", "CHARTS_TOKEN"]);
});

test("each adapter records the file that it reads", async () => {
  const { config, stack, configFolder, credentials, listWithheld } = await openConfig();
  const recordCredentials = credentials.record;

  // With an empty PATH there is no ssh, so nothing is contacted.
  const options = { configFolder, workDir: configFolder, token: undefined, searchPath: "" };
  const ssh = openTransport(stack.source, { ...options, recordCredentials }, DEFAULT_GIT_LIMITS);
  const request = { method: "GET", url: "https://git.example/info/refs?service=git-upload-pack" };
  const client = ssh.client({ responseBytesMax: 1, timeoutMs: 1_000 });
  await expect(client.request(request)).rejects.toThrow("ssh is not on the PATH");
  expect(listWithheld()).toEqual(["ssh"]);

  await chooseAuthorship(config, stack, configFolder, recordCredentials).sign?.("commit");
  expect(listWithheld()).toEqual(["ssh", "signing"]);

  const access = new RemoteAccess({ ...stack.remotes, recordCredentials }, configFolder, {});
  await access.tokenFor(new URL("https://registry.example/v2/"));
  expect(listWithheld()).toEqual(["ssh", "signing", "registry"]);
});
