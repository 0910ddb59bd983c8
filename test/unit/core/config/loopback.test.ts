import { expect, test } from "vitest";
import { createCertificate } from "../../../../simulator/src/api/credentials/certificate.ts";
import { startApiServer } from "../../../../simulator/src/api/server.ts";
import { openClusterContext } from "../../../../simulator/test/unit/requests/cluster-context.ts";
import { parseRepositoryUrl } from "../../../../src/adapters/git/remote/location.ts";
import { checkSourceUrl } from "../../../../src/core/config/values/git.ts";
import { isLoopback, LOOPBACK_HOSTS } from "../../../../src/core/config/values/network.ts";
import { STRING_CHECKS } from "../../../../src/core/config/values/text.ts";
import { isAllowedHost } from "../../../../src/web/page-server.ts";

const NON_LOOPBACK_HOSTS = [
  "192.168.0.1",
  "127.0.0.1.example",
  "localhost.example",
  "[::2]",
  "127.1",
  "0.0.0.0",
];

test.each([
  ...LOOPBACK_HOSTS.map((host) => [host.includes(":") ? `[${host}]` : host, true] as const),
  ...["LocalHost", "127.9.8.7"].map((host) => [host, true] as const),
  ...NON_LOOPBACK_HOSTS.map((host) => [host, false] as const),
])("all checks agree on whether %s is loopback: %s", (host, expected) => {
  const url = `http://${host}:3000/team/stack`;
  expect({
    isLoopback: isLoopback(host),
    isValidSourceUrl: checkSourceUrl(url).ok,
    isAllowedHost: isAllowedHost(`${host}:1`, { host: "10.0.0.1", port: 80 }),
  }).toEqual({ isLoopback: expected, isValidSourceUrl: expected, isAllowedHost: expected });
});

test("a plain HTTP repository is accepted only on loopback", () => {
  const urls = ["127.0.0.1", "[::1]", "localhost", "127.9.8.7"].map(
    (host) => `http://${host}:3000/a`,
  );
  expect(urls.map((url) => parseRepositoryUrl(url, "/").kind)).toEqual(urls.map(() => "remote"));
  expect(() => parseRepositoryUrl("http://192.168.0.1/a", "/")).toThrow("plain HTTP");
});

test("the configuration accepts exactly the hosts that the embedded cluster can listen on", async () => {
  expect(LOOPBACK_HOSTS.map((host) => STRING_CHECKS.loopbackListen(hostPort(host)).ok)).toEqual(
    LOOPBACK_HOSTS.map(() => true),
  );
  const host = "127.0.0.2";
  expect(STRING_CHECKS.loopbackListen(hostPort(host)).ok).toBe(false);
  const startup = startApiServer({
    context: openClusterContext(),
    listen: { host, port: 0 },
    token: "t",
    certificate: await createCertificate(Date.parse("2026-01-01T00:00:00Z")),
    onInternalError: () => undefined,
  });
  await expect(startup).rejects.toThrow(`${host} is not one of ${LOOPBACK_HOSTS.join(", ")};`);
});

function hostPort(host: string): string {
  return host.includes(":") ? `[${host}]:0` : `${host}:0`;
}
