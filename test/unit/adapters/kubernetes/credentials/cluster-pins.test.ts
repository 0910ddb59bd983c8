import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ClusterPins } from "../../../../../src/adapters/kubernetes/credentials/credentials.ts";

const folder = await mkdtemp(join(tmpdir(), "lockstep-pins-"));
afterAll(async () => rm(folder, { recursive: true, force: true }));
const file = join(folder, "kubeconfig");
const SOURCE = { kind: "kubeconfig", files: [file], context: undefined } as const;
const DEV = "https://127.0.0.1:1";
const PROD = "https://127.0.0.1:2";

function kubeconfig({ current = "dev", dev = DEV, user = "token: old" } = {}): string {
  return `current-context: ${current}
clusters: [{name: dev, cluster: {server: "${dev}"}}, {name: prod, cluster: {server: "${PROD}"}}]
contexts: [{name: dev, context: {cluster: dev, user: u}}, {name: prod, context: {cluster: prod, user: u}}]
users: [{name: u, user: {${user}}}]
`;
}

async function startOnDev(): Promise<ClusterPins> {
  const pins = new ClusterPins();
  await writeFile(file, kubeconfig());
  await pins.load(SOURCE);
  return pins;
}

test("a changed current context is ignored, but a new token is used", async () => {
  const pins = await startOnDev();
  await writeFile(file, kubeconfig({ current: "prod", user: "token: new" }));
  expect(await pins.load(SOURCE)).toMatchObject({
    server: DEV,
    headers: { authorization: "Bearer new" },
  });
});

test("a changed server is rejected until the kubeconfig is restored", async () => {
  const pins = await startOnDev();
  await writeFile(file, kubeconfig({ dev: PROD }));
  await expect(pins.load(SOURCE)).rejects.toThrow(
    `now points to ${PROD}, but Lockstep started on ${DEV}`,
  );
  await writeFile(file, kubeconfig());
  expect(await pins.load(SOURCE)).toMatchObject({ server: DEV });
});

test("a context named in the configuration is used", async () => {
  const pins = await startOnDev();
  expect(await pins.load({ ...SOURCE, context: "prod" })).toMatchObject({ server: PROD });
});

test("a kubeconfig and its token file may be UTF-16", async () => {
  await writeFile(file, `\uFEFF${kubeconfig({ user: "tokenFile: token" })}`, "utf16le");
  await writeFile(join(folder, "token"), "\uFEFFabc\r\n", "utf16le");
  expect((await new ClusterPins().load(SOURCE)).headers).toEqual({ authorization: "Bearer abc" });
});
