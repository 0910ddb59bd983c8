import { expect, test } from "vitest";
import { isSshUrl, parseSshAddress } from "../../../../../src/core/config/git/address.ts";

test.each([
  ["git@git.example:team/shop.git", { user: "git", host: "git.example", path: "team/shop.git" }],
  ["alias:/srv/a%20b", { host: "alias", path: "/srv/a%20b" }],
  ["git@host:2222/shop", { user: "git", host: "host", path: "2222/shop" }],
  ["ssh://git@host:65535/a%20b", { user: "git", host: "host", port: 65_535, path: "/a b" }],
  ["git+ssh://[::1]/~git/shop", { host: "::1", path: "~git/shop" }],
  ["ssh://ci@mail.example@host/shop", { user: "ci@mail.example", host: "host", path: "/shop" }],
])("parses %s", (url, address) => {
  expect(parseSshAddress(url)).toEqual(address);
});

test.each([
  "ssh://-v/shop",
  "-v@host:shop",
  "git@host:--help",
  "git@host:",
  "ssh://host",
  "ssh://host:65536/shop",
  "ssh://host:team/shop",
  "ssh://host/a%0Ab",
  "ssh://host/%",
  "ext::helper",
])("rejects %s", (url) => {
  expect([isSshUrl(url), parseSshAddress(url)]).toEqual([true, undefined]);
});

test.each(["https://host/shop", "./a:b", "/srv/a:b", "shop.git"])("%s is not an SSH URL", (url) => {
  expect([isSshUrl(url), parseSshAddress(url)]).toEqual([false, undefined]);
});
