import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseRepositoryUrl } from "../../src/adapters/git/remote/location.ts";
import { maskCredentials } from "../../src/adapters/http/credential-mask.ts";

/**
 * A token: no spaces or quotes, but any character that is special in a URL or a regular expression.
 */
const token = fc
  .string({
    unit: fc.constantFrom(...Array.from("abcXYZ019-_.~:/@?#[]!$&()*+,;=%^|\\")),
    minLength: 4,
    maxLength: 40,
  })
  // Excludes tokens that could occur in correctly masked text by coincidence.
  .filter((text) => !/^[*.:/@]+$/.test(text) && !"https://***@host/shop.git: fatal".includes(text));
const surroundingText = fc.string({
  unit: fc.constantFrom(...Array.from("mnopq \n\"'<>:")),
  maxLength: 30,
});

test("a URL's user and password are masked wherever the URL appears", async () => {
  await fc.assert(
    fc.property(
      fc.tuple(token, token),
      fc.tuple(surroundingText, surroundingText),
      ([user, password], [before, after]) => {
        const text = `${before} https://${user}:${password}@host/shop.git ${after}`;
        const masked = maskCredentials(text);
        expect(masked).not.toContain(password);
        expect(masked).not.toContain(user);
        expect(masked).toContain("https://***@host/shop.git");
      },
    ),
  );
});

test("a token that the caller lists is masked in plain text, URL-encoded, and in a Basic header", async () => {
  await fc.assert(
    fc.property(token, surroundingText, surroundingText, (secret, before, after) => {
      const basic = Buffer.from(secret).toString("base64");
      const text = `${before}${secret}${after} ${encodeURIComponent(secret)} Basic ${basic}`;
      const masked = maskCredentials(text, [secret]);
      expect(masked).not.toContain(secret);
      expect(masked).not.toContain(basic);
      expect(masked).not.toContain(encodeURIComponent(secret));
    }),
  );
});

test("tokens in query strings and headers are masked even if the caller does not list them", () => {
  expect(maskCredentials("GET https://host/x?a=1&access_token=abcdef&b=2")).toBe(
    "GET https://host/x?a=1&access_token=***&b=2",
  );
  expect(maskCredentials("authorization: Bearer abcdefgh.ijkl")).toBe("authorization: Bearer ***");
  expect(maskCredentials("authorization: Basic dTpwYXNzd29yZA==")).toBe("authorization: Basic ***");
});

test("text without credentials stays as it is", () => {
  for (const text of [
    "https://host/team/shop.git: no branch main",
    "mail ada@example.com",
    "a: b@c",
    "basic idea",
  ]) {
    expect(maskCredentials(text)).toBe(text);
  }
});

test("the error for an invalid URL never shows its credentials", async () => {
  await fc.assert(
    fc.property(fc.constantFrom("https", "http", "ssh", "git", "ftp"), token, (scheme, secret) => {
      const url = `${scheme}://bot:${secret}@host.example/shop.git`;
      expect(thrownMessageOf(() => parseRepositoryUrl(url, "/"))).not.toContain(secret);
    }),
  );
});

function thrownMessageOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    return String(error);
  }
  throw new Error("was not refused");
}
