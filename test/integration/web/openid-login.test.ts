import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { openIdentityProvider } from "../../../src/adapters/oidc/provider.ts";
import { agentConfig } from "../../../src/core/config/schema/agent.ts";

const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const SECRET = "s3cret";

function signToken(claims: object): string {
  const content = [{ alg: "RS256" }, claims]
    .map((each) => Buffer.from(JSON.stringify(each)).toString("base64url"))
    .join(".");
  return `${content}.${sign("sha256", Buffer.from(content), privateKey).toString("base64url")}`;
}

/** A provider that offers both ways to send the secret, takes only `method`, and at first refuses userinfo. */
async function setUp(method: string, claims: object, settings = {}) {
  const tried: string[] = [];
  const userInfo = { status: 401 };
  async function answer(request: IncomingMessage): Promise<[number, object]> {
    if (request.url === "/keys") return [200, { keys: [publicKey.export({ format: "jwk" })] }];
    if (request.url === "/userinfo") return [userInfo.status, { sub: "ada" }];
    if (request.url !== "/token") return [200, metadata];
    const used = request.headers.authorization === undefined ? "post" : "basic";
    tried.push(used);
    if (used !== method) {
      return [401, { error: "invalid_client", error_description: `no ${used} for ${SECRET}` }];
    }
    const nonce = new URLSearchParams(await text(request)).get("code");
    const iat = Math.floor(Date.now() / 1000);
    const token = { iss: issuer, aud: "lockstep", sub: "ada", iat, exp: iat + 120, nonce };
    const idToken = signToken({ ...token, ...claims });
    return [200, { access_token: "access", token_type: "bearer", id_token: idToken }];
  }
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [status, body] = await answer(request);
    const challenge = status === 401 && { "www-authenticate": 'Basic realm="id"' };
    response.writeHead(status, { "content-type": "application/json", ...challenge });
    response.end(JSON.stringify(body));
  }
  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const metadata = {
    issuer,
    authorization_endpoint: issuer,
    token_endpoint: `${issuer}/token`,
    userinfo_endpoint: `${issuer}/userinfo`,
    jwks_uri: `${issuer}/keys`,
    token_endpoint_auth_methods_supported: ["client_secret_post", "client_secret_basic"],
  };
  const oidc = { issuer, clientId: "lockstep", clientSecretEnv: "SECRET", ...settings };
  const provider = openIdentityProvider(agentConfig.parse({ auth: { oidc } }).auth.oidc, {
    configFolder: ".",
    pageUrl: "http://127.0.0.1",
    read: () => SECRET,
  });
  async function finish() {
    const { url, secret } = await provider.begin();
    const { state, nonce } = Object.fromEntries(new URL(url).searchParams);
    return provider.finish(new URLSearchParams({ code: nonce, state }), secret);
  }
  return {
    issuer,
    finish,
    logIn: async () => (await finish()).identity,
    provider,
    tried,
    userInfo,
  };
}

test.each([
  ["post", ["post", "post"]],
  ["basic", ["post", "basic", "basic"]],
])("a client that is held to client_secret_%s logs in twice with %j", async (method, expected) => {
  const { logIn, tried } = await setUp(method, { groups: ["a"] });
  await logIn();
  expect((await logIn()).groups).toContain("oidc:a");
  expect(tried).toEqual(expected);
});

test("a refused client gets the provider's descriptions, without the secret", async () => {
  const { logIn } = await setUp("neither", {});
  await expect(logIn()).rejects.toThrow(/\(invalid_client\): no post for \*+;.*no basic for \*+;/);
});

test("if userinfo fails, the user logs in without groups, and a warning names the endpoint", async () => {
  const { issuer, logIn } = await setUp("post", {});
  expect(await logIn()).toEqual({
    username: "oidc:ada",
    groups: ["lockstep:authenticated"],
    warning: expect.stringContaining(`${issuer}/userinfo failed`),
  });
});

test("if userinfo fails and the ID token lacks the name, the login fails", async () => {
  const { logIn } = await setUp("post", {}, { usernameClaim: "email" });
  await expect(logIn()).rejects.toThrow(/lacks the claim email, and the userinfo endpoint/);
});

test("a token is revoked once userinfo refuses it, but not if that fails", async () => {
  const { finish, provider, userInfo } = await setUp("post", { groups: [] });
  userInfo.status = 200;
  const { token } = await finish();
  expect(await provider.isRevoked(token.text)).toBe(false);
  userInfo.status = 503;
  await expect(provider.isRevoked(token.text)).rejects.toThrow("503");
  userInfo.status = 401;
  expect(await provider.isRevoked(token.text)).toBe(true);
});

test("a token that userinfo refuses from the start is not asked about later", async () => {
  const login = await (await setUp("post", { groups: [] })).finish();
  expect(login.token).toBeUndefined();
  expect(login.identity.warning).toBeUndefined();
});
