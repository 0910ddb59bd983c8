import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findPodProblems, podConfigOf } from "../../../../../src/core/config/install/pod-config.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";

function textAndConfigOf(stacks, connect = "kubeconfig") {
  const text = JSON.stringify({ cluster: { name: "prod", connect }, stacks });
  return [text, parseConfig(text, "config").value.config];
}

const url = "https://git.example/shop.git";

test("each credential file and variable gets its own Secret key, and chart values are unchanged", () => {
  const helm = { values: { logFile: "a.log", nodeEnv: "production" } };
  const { config, credentials } = podConfigOf(
    ...textAndConfigOf([
      { name: "a", source: { url, tokenFile: "a/token", caFile: "ca.pem" }, helm },
      { name: "b", source: { url, tokenFile: "a-token", caFile: "ca.pem" } },
      { name: "c", source: { url, tokenEnv: "GIT_TOKEN" } },
    ]),
  );
  expect(credentials.map(({ key, from }) => `${key}=${from}`)).toEqual([
    "a-token=a/token",
    "ca-pem=ca.pem",
    "a-token.2=a-token",
    "GIT_TOKEN=GIT_TOKEN",
  ]);
  expect(config.stacks[0]).toMatchObject({
    helm,
    source: { tokenFile: "/var/run/secrets/lockstep/a-token" },
  });
  expect(parseConfig(JSON.stringify(config), "pod").value.config.cluster.connect).toBe(
    "in-cluster",
  );
});

/** A sample of each `…Env` setting of a JSON Schema, nested as in the file, and whether it has a `…File` twin. */
function variableSamples(schema) {
  if (schema.items) {
    return variableSamples(schema.items).map((each) => ({ ...each, sample: [each.sample] }));
  }
  return Object.entries(schema.properties ?? {}).flatMap(([key, child]) =>
    key.endsWith("Env")
      ? [
          {
            key,
            sample: { [key]: "A_B" },
            hasTwin: key.replace(/Env$/, "File") in schema.properties,
          },
        ]
      : variableSamples(child).map((each) => ({ ...each, sample: { [key]: each.sample } })),
  );
}

test("every variable becomes a file, which can be rotated, and keeps its key in the Secret", () => {
  const schema = JSON.parse(readFileSync("docs/reference/configuration.schema.json", "utf8"));
  const samples = variableSamples(schema);
  const [, validConfig] = textAndConfigOf([{ name: "a", source: { url } }]);
  expect(samples.length).toBeGreaterThan(7);
  for (const { key, sample, hasTwin } of samples) {
    const { config, credentials } = podConfigOf(JSON.stringify(sample), validConfig);
    const text = JSON.stringify(config);
    expect(text).toContain(`"${key.replace(/Env$/, "File")}":"/var/run/secrets/lockstep/A_B"`);
    expect([key, hasTwin, text.includes(key), credentials[0].key]).toEqual([
      key,
      true,
      false,
      "A_B",
    ]);
  }
});

test.each([
  [{}, "127.0.0.1:8080 [::]:8081 [::]:8082"],
  [{ auth: {} }, "[::]:8080 [::]:8081 [::]:8082"],
  [{ auth: {}, page: "[::]:80", probes: "127.0.0.1:81" }, "[::]:8080 [::]:8081 [::]:8082"],
  [{ auth: {}, page: "0.0.0.0:80", probes: "0.0.0.0:81" }, "0.0.0.0:8080 0.0.0.0:8081 [::]:8082"],
  [{ hooks: { secretEnv: "A", listen: "0.0.0.0:82" } }, "127.0.0.1:8080 [::]:8081 0.0.0.0:8082"],
  [{ page: "[::]:8080" }, "127.0.0.1:8080 [::]:8081 [::]:8082"],
])("with agent: %j, the pod listens on %s", (settings, addresses) => {
  const text = JSON.stringify({
    cluster: { name: "prod", connect: "kubeconfig" },
    agent: { hooks: { secretEnv: "A" }, ...settings },
    stacks: [{ name: "a", source: { url } }],
  });
  const { agent } = podConfigOf(text, parseConfig(text, "config").value.config).config;
  expect(`${agent.page} ${agent.probes} ${agent.hooks.listen}`).toBe(addresses);
});

test("the cluster's labels, annotations and Argo CD's keys reach the pod, but its kubeconfig does not", () => {
  const argocd = { name: "east", servers: ["https://east.example"], projects: { shop: {} } };
  const metadata = { labels: { env: "prod" }, annotations: { region: "eu" }, argocd };
  const cluster = { name: "prod", connect: "kubeconfig", context: "laptop", ...metadata };
  const text = JSON.stringify({ cluster, stacks: [{ name: "a", source: { url } }] });
  const { config } = podConfigOf(text, parseConfig(text, "config").value.config);
  expect(config.cluster).toEqual({ name: "prod", connect: "in-cluster", ...metadata });
});

/** A sample of each section of a JSON Schema whose keys are user-defined, nested as in the file. */
function freeFormSamples(schema) {
  if (schema.additionalProperties) return [{ logFile: "a.log", nodeEnv: "production" }];
  if (schema.items) return freeFormSamples(schema.items).map((each) => [each]);
  return Object.entries(schema.properties ?? {}).flatMap(([key, child]) =>
    freeFormSamples(child).map((each) => ({ [key]: each })),
  );
}

test("no user-defined key that ends in File or Env is taken for a credential", () => {
  const schema = JSON.parse(readFileSync("docs/reference/configuration.schema.json", "utf8"));
  const samples = freeFormSamples(schema);
  const [, validConfig] = textAndConfigOf([{ name: "a", source: { url } }]);
  expect(samples.length).toBeGreaterThan(10);
  expect(
    samples.filter((each) => podConfigOf(JSON.stringify(each), validConfig).credentials.length > 0),
  ).toEqual([]);
});

test.each([
  [{ url }, "embedded", ["the embedded cluster cannot run the agent"]],
  [{ url: "../shop" }, "kubeconfig", ["a pod cannot read a local repository"]],
  [
    { url: "git@git.example:shop", sshKeyFile: "key" },
    "kubeconfig",
    ["a pod cannot use your SSH setup"],
  ],
  [{ url: "git@git.example:shop", sshKeyFile: "key", knownHostsFile: "hosts" }, "in-cluster", []],
])("%j with connect: %s has the errors %j", (source, connect, problems) => {
  const [, config] = textAndConfigOf([{ name: "a", source }], connect);
  expect(findPodProblems(config).map(({ what }) => what)).toEqual(problems);
});
