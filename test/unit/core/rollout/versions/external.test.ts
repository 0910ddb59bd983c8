import { describe, expect, test } from "vitest";
import {
  findVersionEndpoint,
  readExternalVersion,
} from "../../../../../src/core/rollout/versions/external.ts";

const ES = "Elasticsearch.elasticsearch.k8s.elastic.co";
const KIBANA = "Kibana.kibana.k8s.elastic.co";
const ENTERPRISE_SEARCH = "EnterpriseSearch.enterprisesearch.k8s.elastic.co";
const AGENT = "Agent.agent.k8s.elastic.co";

describe("the version of an external target", () => {
  test.each([
    [ES, "/"],
    [KIBANA, "/api/status"],
    [ENTERPRISE_SEARCH, "/api/ent/v1/internal/version"],
    [AGENT, "/api/status"],
    ["PackageRegistry.packageregistry.k8s.elastic.co", undefined],
    ["Deployment.apps", undefined],
    ["constructor", undefined],
  ])("%s is polled at %s", (kind, path) => {
    expect(findVersionEndpoint(kind)?.path).toBe(path);
  });

  test.each([
    [ES, { version: { number: "9.1.0", build_flavor: "default" } }, "9.1.0"],
    [ES, { version: { number: "8.11.0", build_flavor: "serverless" } }, "serverless"],
    [KIBANA, { version: { number: "9.1.0", build_flavor: "traditional" } }, "9.1.0"],
    [KIBANA, { version: { number: "9.1.0", build_flavor: "serverless" } }, "serverless"],
    [KIBANA, { status: { overall: { level: "available" } } }, undefined],
    [ENTERPRISE_SEARCH, { number: "8.19.2" }, "8.19.2"],
    [AGENT, { name: "fleet-server", status: "HEALTHY", version: { number: "9.1.0" } }, "9.1.0"],
    [AGENT, { name: "fleet-server", status: "HEALTHY" }, undefined],
    [ES, { number: "9.1.0" }, undefined],
    [ES, [], undefined],
    [ES, null, undefined],
    ["Deployment.apps", { version: { number: "9.1.0" } }, undefined],
  ])("reads the version of a %s from %j", (kind, response, version) => {
    const endpoint = findVersionEndpoint(kind);
    expect(endpoint && readExternalVersion(endpoint, response)).toBe(version);
  });

  test.each([
    ["9.0.0-SNAPSHOT", "9.0.0-SNAPSHOT"],
    ["9.0.0-rc1", "9.0.0-rc1"],
    ["9.0.0-alpha12-SNAPSHOT", "9.0.0-alpha12-SNAPSHOT"],
    ["9.0.0+build.secret", "9.0.0"],
    ["9.0.0-s3cr3t", undefined],
    ["v9.0.0", undefined],
    ["9.0", undefined],
    ["9.0.0.1", undefined],
    ["09.0.0", undefined],
    ["9.0.123456", undefined],
    ["9.0.0\n", undefined],
    [" 9.0.0", undefined],
    [9, undefined],
  ])("only a strict version format is accepted: %j", (number, version) => {
    const endpoint = findVersionEndpoint(ES);
    expect(endpoint && readExternalVersion(endpoint, { version: { number } })).toBe(version);
  });
});

test.each([ES, "Store.example.org"])("a configured endpoint is used for %s", (kind) => {
  const entry = { kind, path: "/about", version: "builds[0].release" };
  expect(findVersionEndpoint(kind, [entry])).toBe(entry);
  expect(readExternalVersion(entry, { builds: [{ release: "1.2.3" }] })).toBe("1.2.3");
});
