import { expect, test } from "vitest";
import { maskCredentials } from "../../../../../src/core/model/base/masking.ts";
import { KnownCredentials } from "../../../../../src/core/model/masking/known-credentials.ts";
import { credentialsInSecret } from "../../../../../src/core/model/masking/secret-credentials.ts";

const TOKEN = "5f1c/9a+e7?b24d~08c3f6a1e9b7d2c4f8a0b3e6d9";
const AGE_KEY = `AGE-SECRET-KEY-1${"QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L".repeat(2).slice(0, 58)}`;
const KEY_LINE = "MC4CAQAwBQYDK2VwBCIEIHr0qGm5dLk3uXw8yTzP1aVb7NcEj2oKs9fRiD4hYxWu";

const credentials = new KnownCredentials();
credentials.add([
  `${TOKEN}\n`,
  `# created: 2030-01-01T00:00:00Z\n# public key: age1qqqqqqqqqqqqqqqqqqqq\n${AGE_KEY}\n`,
  `-----BEGIN PRIVATE KEY-----\n${KEY_LINE}\n-----END PRIVATE KEY-----\n`,
  "https://hooks.example/services/T01/B02/x7Kq9Lm2Np4Rs6Tv8Wy0",
  "https://relay.example/hooks/lockstep-production-eu1/0a1b2c3d-4e5f-6a7b-8c9d-0e1f2a3b4c5d",
  "https://ntfy.example/deployment-notifications",
  "abc",
  "admin",
  "password",
  "shop-db-2",
]);

test.each([
  ["as it is", TOKEN],
  ["inside a word", `x${TOKEN}y`],
  ["in a URL", `?t=${encodeURIComponent(TOKEN)}`],
  ["in base64", btoa(TOKEN)],
  ["in base64, after one byte", btoa(`a${TOKEN}\n`)],
  ["in base64, after two bytes", btoa(`a:${TOKEN}!`)],
  ["in URL-safe base64", Buffer.from(`${TOKEN}??>>`).toString("base64url")],
  ["from an age key file", btoa(AGE_KEY)],
  ["from a PEM file", KEY_LINE],
  ["from a webhook's URL", "x7Kq9Lm2Np4Rs6Tv8Wy0"],
  ["that is a UUID in a URL", "0a1b2c3d-4e5f-6a7b-8c9d-0e1f2a3b4c5d"],
  ["that is a URL of plain words", "https://ntfy.example/deployment-notifications"],
  ["like a name, as a whole word", 'denied for "shop-db-2"'],
])("a credential %s is found and masked", (_, text) => {
  expect(credentials.findIn(text)).not.toEqual([]);
  expect(credentials.mask(text)).toContain("(secret)");
  expect(credentials.findIn(credentials.mask(text))).toEqual([]);
});

test.each([
  ["a short password", "admin"],
  ["a short password in a line", "login: admin\n"],
  ["a short password in base64", btoa("admin\n")],
  ["a common word", "needs a password"],
  ["part of a name", "Service/shop/shop-db-2"],
  ["base64 in lines", btoa(AGE_KEY).replace(/.{76}/, "$&\n")],
])("%s is found in a live value, but other text keeps it", (_, text) => {
  expect(credentials.findIn(text)).not.toEqual([]);
  expect(credentials.mask(text)).toBe(text);
});

test.each([
  "abc",
  "administrator",
  "cluster-admin",
  "age1qqqqqqqqqqqqqqqqqqqq",
  "https://hooks.example/services/other",
  "lockstep-production-eu1",
  "Deployment/ops/deployment-notifications",
  TOKEN.slice(0, 20),
])("%s is not a credential", (text) => {
  expect(credentials.findIn(text)).toEqual([]);
  expect(credentials.mask(text)).toBe(text);
});

test("the start of a credential is masked in a truncated text", () => {
  expect(credentials.mask(`is "${TOKEN.slice(0, 20)}…"`)).toBe('is "(secret)…"');
});

test("an age key is masked by its form, even if it was never read", () => {
  expect(maskCredentials(`key ${AGE_KEY}.`)).toBe("key (credentials).");
});

test("beyond the limit, the least recently read credentials are dropped", () => {
  const rotating = new KnownCredentials();
  rotating.add(["rotated-long-ago-1"]);
  for (let count = 0; count < 140; count += 1) {
    rotating.add(["still-being-read-1", `${count}-`.padEnd(16_000, "x")]);
  }
  expect(rotating.mask("rotated-long-ago-1 still-being-read-1")).toBe(
    "rotated-long-ago-1 (secret)",
  );
});

test("tokens that are renewed every hour do not displace a key that was read once", () => {
  const rotating = new KnownCredentials();
  rotating.add([AGE_KEY]);
  const tokens = Array.from({ length: 530 }, (_, count) => `eyJ${count}.`.padEnd(4_000, "x"));
  rotating.add(tokens);
  expect(rotating.mask(`${AGE_KEY} ${tokens.at(-1)}`)).toBe("(secret) (secret)");
  expect(rotating.findIn(tokens[0] ?? "")).toEqual([]);
});

test.each(["", "x-oauth-basic"])("with the password %j, the user name is the token", (password) => {
  const data = { username: btoa(TOKEN), password: btoa(password) };
  expect(credentialsInSecret({ data })).toContain(TOKEN);
});

test("a Secret's credentials are its passwords, tokens and keys, but not its public values", () => {
  const auths = { "a.example": { auth: btoa("bot:first") }, "b.example": { password: "second" } };
  const secretKeys = ["password", "bearerToken", "identity", "tls.key", "api-key", "age.agekey"];
  const publicKeys = ["username", "url", "known_hosts", "identity.pub", "ca.crt", "tls.crt"];
  const data = {
    ...Object.fromEntries([...secretKeys, ...publicKeys].map((key) => [key, btoa(key)])),
    ".dockerconfigjson": btoa(JSON.stringify({ auths })),
  };
  expect(credentialsInSecret({ data }).filter(Boolean)).toEqual([
    ...secretKeys,
    btoa("bot:first"),
    "first",
    "second",
  ]);
});
