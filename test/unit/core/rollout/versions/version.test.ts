import { describe, expect, test } from "vitest";
import {
  compareVersions,
  hasNoUpperBound,
  isInRange,
  isSameVersion,
  parseVersion,
} from "../../../../../src/core/rollout/versions/version.ts";
import { parseTable } from "../../../../support/runner/parse-table.ts";

describe("parseVersion", () => {
  test.each(
    parseTable(`
    9.1.0                 | 9.1.0
    v9.1.0                | 9.1.0
    8.1                   | 8.1.0
    v8.1                  | 8.1.0
    3.12-management       | 3.12.0
    8.1.0-SNAPSHOT        | 8.1.0-SNAPSHOT
    9.1.0-alpine          | 9.1.0
    16.4-alpine3.20       | 16.4.0
    7.4.1-debian-12-r2    | 7.4.1
    8.0.36-28.1           | 8.0.36
    21.0.4_7-jre          | 21.0.4
    4.1.0-rc.1-management | 4.1.0-rc.1
    4.1.0-alpine-rc-2     | 4.1.0-rc.2
    18beta1-bookworm      | 18.0.0-beta.1
    3.13.0rc10            | 3.13.0-rc.10
    11.0.0-M20            | 11.0.0-M.20
    8-alpine              | 8.0.0
    24-01-15              | none
    1234567               | none
    123b12                | none
    117-af1e9b0           | none
    9.1.0+build.5         | 9.1.0
    9                     | 9.0.0
    v9                    | 9.0.0
    9.1.0.4               | 9.1.0
    9.1.0.4.2             | none
    latest                | none
    main-1a2b3c4          | none
    2024-01-15            | none
    20240115              | none
    2024.01.15            | 2024.1.15
    sha256:3f1e9b         | none
    3f1e9b0               | none
    9.x                   | none
    24.04                 | 24.4.0
    007                   | none
    99999999999999999.1.0 | none
    `),
  )("parses %s as %s", (text = "", expected = "") => {
    expect(parseVersion(text)?.canonical ?? "none").toBe(expected);
  });

  test("an empty or missing string is not a version", () => {
    expect([parseVersion(""), parseVersion(undefined)]).toEqual([undefined, undefined]);
  });
});

describe("the order of versions", () => {
  test.each(
    parseTable(`
    8.1.0-SNAPSHOT | < | 8.1.0  | full
    8.19.9         | < | 9.0.0  | full
    9.1.0          | < | 9.1.1  | full
    9.1.1          | > | 9.1.0  | full
    v9.1           | = | 9.1.0  | full
    9.1.0+a        | = | 9.1.0  | full
    9.1.0-alpine   | = | 9.1.0  | full
    9.2.0          | < | 9.10.0 | full
    2024.12.1      | < | 2025.01.0 | full
    3.0.0-dev.e4b860b | = | 3.0.0-dev.af4dc09 | full
    3.0.0-dev.1234567 | = | 3.0.0-dev.af4dc09 | full
    3.0.0-dev.9.ge4b860b | < | 3.0.0-dev.10.gaf4dc09 | full
    3.0.0-dev.20241101 | < | 3.0.0-dev.20241202 | full
    1.4.0.9        | < | 1.4.0.10 | full
    1.4.0.99       | < | 1.4.1.1 | full
    1.4.0.41       | = | 1.4.0  | full
    9.1.0          | = | 9.1.7  | minor
    8.1.0-SNAPSHOT | = | 8.1.0  | minor
    8.19.9         | < | 9.0.0  | minor
    9.2.0          | > | 9.1.9  | minor
    `),
  )("%s %s %s when compared by %s version", (left, ...[sign, right, precision]) => {
    const [a, b] = [parseVersion(left), parseVersion(right)];
    const order = a && b && compareVersions(a, b, precision === "minor" ? "minor" : "full");
    const signs = new Map([
      [-1, "<"],
      [0, "="],
      [1, ">"],
    ]);
    expect(signs.get(Math.sign(order ?? Number.NaN))).toBe(sign);
  });
});

describe("isInRange", () => {
  test.each(
    parseTable(`
    3.13.2        | >=3.13 <5 | yes
    3.13.2-alpine | >=3.13 <5 | yes
    5.0.0         | >=3.13 <5 | no
    5.0.0-rc.1    | >=3.13 <5 | no
    3.12.9        | >=3.13 <5 | no
    `),
  )("%s is in the range %s: %s", (text, range = "", expected = "") => {
    const version = parseVersion(text);
    expect(version !== undefined && isInRange(version, range)).toBe(expected === "yes");
  });
});

describe("hasNoUpperBound", () => {
  test.each(
    parseTable(`
    >=3.13    | yes
    *         | yes
    >=3 >=4   | yes
    <2 || >=3 | no
    >=3.13 <5 | no
    ^9.1.0    | no
    9.x       | no
    <=9.3.0   | no
    `),
  )("%s has no upper bound: %s", (range = "", expected = "") => {
    expect(hasNoUpperBound(range)).toBe(expected === "yes");
  });
});

describe("isSameVersion", () => {
  test.each(
    parseTable(`
    9.1           | v9.1.0        | yes
    latest        | latest        | yes
    sha256:aa     | sha256:aa     | yes
    latest        | stable        | no
    9.1.0         | 9.1.1         | no
    9.1.0         | 9.1.0-alpine  | yes
    9.1.0-trixie  | 9.1.0-alpine  | no
    9.1.0-rc.1    | 9.1.0         | no
    16.4          | 16            | yes
    16            | 16.4          | no
    v1.30.1+k3s1  | 1.30.1+k3s1   | yes
    v1.30.1+k3s1  | v1.30.1       | yes
    v1.30.1+k3s1  | v1.30.1+k3s2  | no
    `),
  )(
    "the running version %s matches the declared version %s: %s",
    (a = "", b = "", expected = "") => {
      expect(isSameVersion(a, b)).toBe(expected === "yes");
    },
  );
});
