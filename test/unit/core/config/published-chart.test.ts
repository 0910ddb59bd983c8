import { expect, test } from "vitest";
import { configWithStackLines, summarizeConfig } from "../../../support/cli/config-text.ts";

function summarize(change: object): string {
  const chart = { repository: "https://charts.example", name: "web", version: "1.2.3", ...change };
  return summarizeConfig(configWithStackLines(`helm: ${JSON.stringify({ chart })}`)).join("\n");
}

test.each([
  { repository: "oci://registry.example:5000/team/charts" },
  { repository: "http://[::1]:8080/" },
  { version: "v1.2.3-rc.1+build.5" },
  { version: "*" },
  { version: ">=1.2, <2" },
  { version: "~1.2 || ^2" },
])("helm.chart accepts %j", (change) => {
  expect(summarize(change)).toBe("ok");
});

test.each([
  [{ repository: "https://robot:hunter2@charts.example" }, "not a valid chart repository"],
  [{ repository: "https://charts.example/?token=hunter2" }, "not a valid chart repository"],
  [{ repository: "file:///charts" }, "not a valid chart repository"],
  [{ repository: "@stable" }, "not a valid chart repository"],
  [{ name: "bitnami/redis" }, "not a valid chart name"],
  [{ name: "--help" }, "not a valid chart name"],
  [{ version: "latest" }, "not a valid version or range"],
  [{ version: " " }, "not a valid version or range"],
  [{ version: 1.1 }, 'a range such as "1.x"'],
  [{ version: undefined }, "version"],
])("helm.chart rejects %j, without repeating its credentials", (change, message) => {
  expect(summarize(change)).toContain(message);
  expect(summarize(change)).not.toContain("hunter2");
});
