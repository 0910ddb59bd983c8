import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ContextPins } from "../../../../../src/adapters/kubernetes/credentials/credentials.ts";

const folder = await mkdtemp(join(tmpdir(), "lockstep-pins-"));
afterAll(async () => rm(folder, { recursive: true, force: true }));
const file = join(folder, "kubeconfig");
const SOURCE = { kind: "kubeconfig", files: [file], context: undefined } as const;
const DEV_SERVER = "https://127.0.0.1:1";
const PROD_SERVER = "https://127.0.0.1:2";

function kubeconfig({ current = "dev", devServer = DEV_SERVER, user = "token: old" } = {}): string {
  return `current-context: ${current}
clusters: [{name: dev, cluster: {server: "${devServer}"}}, {name: prod, cluster: {server: "${PROD_SERVER}"}}]
contexts: [{name: dev, context: {cluster: dev, user: u}}, {name: prod, context: {cluster: prod, user: u}}]
users: [{name: u, user: {${user}}}]
`;
}

/** `ContextPins` remembers the context and server of its first load. It is unrelated to revision pins. */
async function startOnDev(): Promise<ContextPins> {
  const pins = new ContextPins();
  await writeFile(file, kubeconfig());
  await pins.load(SOURCE);
  return pins;
}

test("a changed current context is ignored, but a new token is used", async () => {
  const pins = await startOnDev();
  await writeFile(file, kubeconfig({ current: "prod", user: "token: new" }));
  expect(await pins.load(SOURCE)).toMatchObject({
    server: DEV_SERVER,
    headers: { authorization: "Bearer new" },
  });
});

test("a changed server is rejected until the kubeconfig is restored", async () => {
  const pins = await startOnDev();
  await writeFile(file, kubeconfig({ devServer: PROD_SERVER }));
  await expect(pins.load(SOURCE)).rejects.toThrow(
    `now points to ${PROD_SERVER}, but Lockstep started on ${DEV_SERVER}`,
  );
  await writeFile(file, kubeconfig());
  expect(await pins.load(SOURCE)).toMatchObject({ server: DEV_SERVER });
});

test("a context named in the configuration is used", async () => {
  const pins = await startOnDev();
  expect(await pins.load({ ...SOURCE, context: "prod" })).toMatchObject({ server: PROD_SERVER });
});

test("a kubeconfig and its token file may be UTF-16", async () => {
  await writeFile(file, `\uFEFF${kubeconfig({ user: "tokenFile: token" })}`, "utf16le");
  await writeFile(join(folder, "token"), "\uFEFFabc\r\n", "utf16le");
  expect((await new ContextPins().load(SOURCE)).headers).toEqual({
    authorization: "Bearer abc",
  });
});
