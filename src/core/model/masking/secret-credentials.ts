import { isCredentialName } from "../base/credential-names.ts";
import { decodeBase64Utf8, takeFitting } from "../base/encoding.ts";
import { type JsonObject, objectAt, parseJson, textAt } from "../object/json.ts";

/** The limit for one Secret, so that it cannot displace the credentials of other stacks. */
const BYTES_MAX = 64 * 1024;

/** The keys of Flux's Secrets that hold a private key, although their names do not say so. */
const PRIVATE_KEY = /^(?:identity|keyFile|keys?\.txt)$|\.(?:agekey|asc)$/;

/**
 * The credentials in a Secret that the agent logs in or decrypts with. User names,
 * addresses and certificates are left out, because ordinary output shows them.
 */
export function credentialsInSecret(secret: JsonObject): readonly string[] {
  function read(key: string): string {
    return decodeBase64Utf8(textAt(secret, "data", key) ?? "") ?? "";
  }
  const keys = Object.keys(objectAt(secret, "data") ?? {});
  // GitHub and Gitea also accept a token as the user name, with one of these passwords.
  const isUserToken =
    keys.includes("password") && ["", "x-oauth-basic"].includes(read("password").trim());
  const credentials = keys.flatMap((key) => {
    const value = read(key);
    if (key === "username" && isUserToken) return [value];
    if (key === ".dockerconfigjson") return registryPasswordsIn(value);
    return PRIVATE_KEY.test(key) || isCredentialName(key) ? [value] : [];
  });
  return takeFitting(credentials, BYTES_MAX);
}

function registryPasswordsIn(dockerConfig: string): readonly string[] {
  return Object.values(objectAt(parseJson(dockerConfig), "auths") ?? {}).flatMap((login) => {
    const [auth = "", ...others] = ["auth", "password", "identitytoken"].map((key) =>
      textAt(login, key),
    );
    return [auth, decodeBase64Utf8(auth)?.replace(/^[^:]*:/, ""), ...others].flatMap(
      (each) => each ?? [],
    );
  });
}
