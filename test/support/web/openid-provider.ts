import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { Provider } from "oidc-provider";
import { freePorts } from "../real/free-ports.ts";

const LOGIN_FORM =
  '<!doctype html><form method="post"><input name="account"><button>Sign in</button></form>';

/**
 * A real OpenID provider on loopback, with the client `lockstep`. It asks only for an account's name.
 * @param groups The groups of each account.
 */
export async function startOpenIdProvider(
  pageUrl: string,
  groups: Readonly<Record<string, readonly string[]>>,
) {
  const [port] = await freePorts(1);
  const issuer = `http://127.0.0.1:${port}`;
  const clientSecret = "secret-of-the-test-client";
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: "lockstep",
        client_secret: clientSecret,
        redirect_uris: [`${pageUrl}/login/callback`],
      },
    ],
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    pkce: { required: () => true },
    claims: { openid: ["sub"], groups: ["groups"] },
    features: { devInteractions: { enabled: false } },
    findAccount: (_: unknown, sub: string) => ({
      accountId: sub,
      claims: () => ({ sub, groups: groups[sub] }),
    }),
  });
  const callback = provider.callback();
  async function respond(request: IncomingMessage, response: ServerResponse) {
    if (request.url?.startsWith("/interaction/") !== true) return callback(request, response);
    if (request.method === "GET") {
      return response.writeHead(200, { "content-type": "text/html" }).end(LOGIN_FORM);
    }
    const accountId = new URLSearchParams(await text(request)).get("account");
    const grant = new provider.Grant({ accountId, clientId: "lockstep" });
    grant.addOIDCScope("openid groups");
    const result = { login: { accountId }, consent: { grantId: await grant.save() } };
    return provider.interactionFinished(request, response, result);
  }
  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(port, "127.0.0.1"), "listening");
  return {
    issuer,
    clientSecret,
    close: (): void => {
      server.close();
      server.closeAllConnections();
    },
  };
}
