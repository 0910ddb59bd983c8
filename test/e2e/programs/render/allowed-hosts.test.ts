import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { openSource } from "../../../../src/adapters/git/source.ts";
import { HttpClient } from "../../../../src/adapters/http/client.ts";
import { commitFiles, makeRepository } from "../../../support/git/git-repository.ts";
import { startSshServer } from "../../../support/git/ssh-server.ts";
import { redirectTo, serve } from "../../../support/network/chart-servers.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { chart, type Files, folderWith, renderOnce } from "../../../support/stack/render-stack.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

const HOSTNAME = "charts.example.invalid";

async function resolveToLoopback(): Promise<{ address: string; family: number }[]> {
  return [{ address: "127.0.0.1", family: 4 }];
}

function dependingOn(repository: string): Files {
  return chart("app", "app", { dependencies: [{ name: "db", version: "1.0.0", repository }] });
}

function overlay(entry: string): Files {
  return { "app/kustomization.yaml": `resources: ["${entry}"]` };
}

test.each<[string, (host: string) => Files]>([
  ["a chart repository", (host) => dependingOn(`http://${host}`)],
  ["a registry", (host) => dependingOn(`oci://${host}`)],
  ["a remote file", (host) => overlay(`http://${host}/v1.0/install.yaml`)],
  ["a Git base", (host) => overlay(`https://${host}/bases.git//web?ref=v1`)],
  ["a Git base over SSH", (host) => overlay(`ssh://git@${host}/bases.git//web?ref=v1`)],
])(
  "a wildcard in allowHosts does not allow %s on loopback, by address or by name",
  async (_, filesFor) => {
    const { host, authorizations } = await serve((_request, response) => response.end());
    const options = { source: { allowHosts: ["*"] }, network: { resolveHost: resolveToLoopback } };
    expect((await renderOnce(filesFor(host), options)).errors).toEqual([
      expect.stringContaining(`downloads from ${host} are not allowed`),
    ]);
    expect(
      (await renderOnce(filesFor(host.replace("127.0.0.1", HOSTNAME)), options)).errors,
    ).toEqual([
      expect.stringContaining(
        `${HOSTNAME} has a private address, so source.allowHosts must list it`,
      ),
    ]);
    // `authorizations` has one entry per request, so the server was never contacted.
    expect(authorizations).toEqual([]);
  },
);

test.each<[string, (host: string) => Files]>([
  ["a registry", (host) => dependingOn(`oci://${host}`)],
  ["a Git base", (host) => overlay(`http://${host}/bases.git//web?ref=v1`)],
])(
  "a wildcard in allowHosts does not let %s redirect to a name on loopback",
  async (_, filesFor) => {
    const target = await serve((_request, response) => response.end());
    const { host } = await serve(redirectTo(target.host.replace("127.0.0.1", HOSTNAME)));
    const { errors } = await renderOnce(filesFor(host), {
      source: { allowHosts: [host, "*.example.invalid"] },
      network: { resolveHost: resolveToLoopback },
    });
    expect(errors).toEqual([expect.stringContaining(`${HOSTNAME} has a private address`)]);
    expect(target.authorizations).toEqual([]);
  },
);

test("a pull from a host that a wildcard allows goes through HTTPS_PROXY", async () => {
  const tunnels: unknown[] = [];
  const proxy = createServer().on("connect", ({ url }, socket: Duplex) => {
    tunnels.push(url);
    socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  const address = proxy.address();
  const httpsProxy = `127.0.0.1:${typeof address === "string" ? 0 : address?.port}`;
  const source = { allowHosts: ["*.example.invalid"] };
  const network = { httpsProxy, resolveHost: async () => [] };
  const files = dependingOn(`oci://${HOSTNAME}`);
  await expect(renderOnce(files, { source, network })).rejects.toMatchObject({
    code: "unreachable",
  });
  await expect(
    renderOnce(files, { source, network: { ...network, noProxy: HOSTNAME } }),
  ).rejects.toThrow(`cannot resolve ${HOSTNAME}`);
  expect(tunnels).toEqual([`${HOSTNAME}:443`]);
});

test("an HTTP request goes to the address that was checked", async () => {
  const { host } = await serve(({ headers }, response) => response.end(headers.host));
  const url = new URL(`http://${host.replace("127.0.0.1", HOSTNAME)}`);
  const network = { httpsProxy: undefined, noProxy: undefined, connectTimeoutMs: 10_000 };
  const client = new HttpClient({ ...network, checkAddresses: resolveToLoopback });
  onTestFinished(async () => client.close());
  const { signal } = new AbortController();
  const response = await client.send({ url, method: "GET", headers: {}, signal });
  expect(String(await response.read(100))).toBe(url.host);
});

test("ssh connects to the address that was checked, and verifies the host key by name", async () => {
  const workDir = await folderWith({});
  const repository = await makeRepository(join(workDir, "bases.git"));
  const commit = await commitFiles(repository, { files: { a: "1" } });
  const ssh = await startSshServer();
  onTestFinished(async () => ssh.close());
  const { sshKeyFile, knownHostsFile } = ssh;
  await writeFile(
    knownHostsFile,
    (await readFile(knownHostsFile, "utf8")).replaceAll("127.0.0.1", HOSTNAME),
  );
  const url = ssh.urlOf(repository).replace("127.0.0.1", HOSTNAME);
  const source = openSource(
    { url, branch: "main", path: ".", sshKeyFile, knownHostsFile },
    {
      workDir,
      configFolder: workDir,
      token: undefined,
      httpsProxy: undefined,
      noProxy: undefined,
      searchPath: pathWith(),
      clock: SYSTEM_CLOCK,
      checkAddresses: resolveToLoopback,
    },
  );
  onTestFinished(async () => source.close());
  expect(await source.findTip()).toBe(commit);
});
