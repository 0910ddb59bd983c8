import { expect, test } from "vitest";
import { bypassesProxy, parseProxy } from "../../../../src/adapters/http/proxy.ts";

test.each([
  ["10.96.0.1", "10.0.0.0/8", true],
  ["11.0.0.1", "10.0.0.0/8", false],
  ["10.96.0.1", "10.0.0.0/99, junk/8,0.1", false],
  ["[fd00::1]", "fd00::/8", true],
  ["[fd00::1]:6443", "[fd00:0::1]:6443", true],
  ["[fd00::1]", "10.0.0.0/8,fd00::2", false],
  ["git.corp.example", "CORP.example", true],
  ["git.corp.example", "a.example, *.corp.example", true],
  ["notcorp.example", "corp.example", false],
  ["corp.example", "corp.example:443", true],
  ["corp.example:8443", "corp.example:443", false],
  ["corp.example", "a.example,*", true],
  ["corp.example", "", false],
])("%s with NO_PROXY=%s bypasses the proxy: %s", (host, noProxy, isDirect) => {
  expect(bypassesProxy(new URL(`https://${host}`), noProxy)).toBe(isDirect);
});

test.each([
  ["proxy:3128", "http://proxy:3128/"],
  ["user:word@proxy:3128", "http://user:word@proxy:3128/"],
  ["socks5h://proxy:1080", "socks5://proxy:1080"],
  ["", undefined],
  ["ftp://proxy", undefined],
])("the proxy setting %j means %s", (value, url) => {
  expect(parseProxy(value)?.href).toBe(url);
});
