import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import {
  helmValuesOf,
  installationManifestsOf,
} from "../../../src/core/config/install/manifests.ts";
import { EVERY_PERMISSION, rulesByNamespace } from "../../../src/core/config/install/rbac.ts";
import { programPath } from "../../support/real/programs.ts";

const CHART = join(import.meta.dirname, "../../../charts/lockstep");
const RULES = [{ apiGroups: [""], resources: ["pods"], verbs: ["list"] }];

const MINIMAL_INSTALL = {
  name: "lockstep",
  namespace: "gitops",
  image: "registry.example/lockstep:1",
  config: {
    agent: { namespace: "gitops" },
    stacks: [{ mode: "off", helm: { values: { a: null, b: "{{ x }}" } } }],
  },
  credentials: [],
  rules: new Map([["gitops", RULES]]),
};

const FULL_INSTALL = {
  ...MINIMAL_INSTALL,
  config: { agent: { namespace: "gitops", hooks: { secretEnv: "HOOK" } } },
  credentials: [
    { kind: "env", key: "HOOK" },
    { kind: "file", key: "token" },
  ],
  // "" stands for cluster-wide rules. "123" must stay a string in YAML.
  rules: new Map(["", "gitops", "123"].map((namespace) => [namespace, RULES])),
};

const LOGIN_INSTALL = {
  ...MINIMAL_INSTALL,
  config: { agent: { namespace: "gitops", auth: {}, pageUrl: "https://lockstep.example:8443" } },
  ingress: { host: "lockstep.example", className: "nginx" },
};

const PLATFORM_INSTALL = {
  ...MINIMAL_INSTALL,
  runAsUser: "none",
  podLabels: { "azure.workload.identity/use": "true" },
  serviceAccountAnnotations: { "azure.workload.identity/client-id": "123" },
  serviceAnnotations: { "cloud.google.com/backend-config": '{"default": "lockstep"}' },
};

function listeningOn(probes, page, listen) {
  const agent = { namespace: "gitops", auth: {}, probes, page, hooks: { listen } };
  return { ...MINIMAL_INSTALL, config: { agent } };
}

const LISTENING_INSTALLS = [
  listeningOn("[::]:8081", "[::]:8080", "[::]:8082"),
  listeningOn("0.0.0.0:8081", "[::]:8080", "[::]:8082"),
  listeningOn("[::]:8081", "0.0.0.0:8080", "[::]:8082"),
  listeningOn("[::]:8081", "[::]:8080", "0.0.0.0:8082"),
];

const CLONE_LIMIT = { name: "LOCKSTEP_CLONE_DISK_MIB", value: "1536" };

const HARDENING = { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } };

const CLUSTER_WIDE_INSTALL = { ...MINIMAL_INSTALL, rules: rulesByNamespace([EVERY_PERMISSION]) };

describe.each(["helm", "helm3"])("the chart with %s", (helm) => {
  function template(values, namespace = "gitops", chart = CHART, flags = []) {
    const args = ["template", "lockstep", chart, "--namespace", namespace, "--values", "-"];
    const { stdout, stderr } = spawnSync(programPath(helm), [...args, ...flags], {
      input: JSON.stringify(values),
      encoding: "utf8",
    });
    return { objects: parseAllDocuments(stdout).map((each) => each.toJS()), stderr };
  }

  test.each([
    MINIMAL_INSTALL,
    FULL_INSTALL,
    CLUSTER_WIDE_INSTALL,
    { ...FULL_INSTALL, isNamespaceWide: true },
    LOGIN_INSTALL,
    PLATFORM_INSTALL,
    { ...MINIMAL_INSTALL, runAsUser: 1_000_680_000 },
    ...LISTENING_INSTALLS,
  ])("renders the same objects as lockstep install", (install) => {
    expect(new Set(template(helmValuesOf(install)).objects)).toEqual(
      new Set(installationManifestsOf(install)),
    );
  });

  test.each([
    [["v1beta1"], "lockstep", {}],
    [["v1", "v1beta1"], "Shop_Agent", { name: "Shop_Agent" }],
  ])("renders the policy of --record-users at the first of %j", (versions, manager, agent) => {
    const install = {
      ...MINIMAL_INSTALL,
      config: { agent: { namespace: "gitops", ...agent } },
      userPolicy: { version: versions[0], manager },
    };
    const flags = versions.map(
      (each) => `--api-versions=admissionregistration.k8s.io/${each}/MutatingAdmissionPolicy`,
    );
    expect(new Set(template(helmValuesOf(install), "gitops", CHART, flags).objects)).toEqual(
      new Set(installationManifestsOf(install)),
    );
  });

  test("passes pod settings to the Deployment", () => {
    const pod = {
      nodeSelector: { pool: "a" },
      imagePullSecrets: [{ name: "b" }],
      priorityClassName: "high",
    };
    const env = [{ name: "NO_PROXY", value: "c" }];
    const { objects } = template({ ...helmValuesOf(MINIMAL_INSTALL), ...pod, env, replicas: 0 });
    expect(objects.at(-1).spec).toMatchObject({
      replicas: 0,
      template: { spec: { ...pod, containers: [{ env: [...env, CLONE_LIMIT] }] } },
    });
  });

  function podOf(values, chart) {
    const { objects } = template({ ...helmValuesOf(FULL_INSTALL), ...values }, "gitops", chart);
    return objects.at(-1).spec.template;
  }

  test("limits clones only on its own work volume, and only unless the user does", () => {
    const env = [{ ...CLONE_LIMIT, value: "1000" }];
    const pods = [{ env }, { workVolume: { emptyDir: {} } }].map((values) => podOf(values));
    expect(pods.map(({ spec }) => spec.containers[0].env)).toEqual([env, undefined]);
  });

  test("adds volumes and mounts to its own, and turns labels into strings", () => {
    const { metadata, spec } = podOf({
      extraVolumes: [{ name: "ca", configMap: { name: "ca" } }],
      extraVolumeMounts: [{ name: "ca", mountPath: "/ca" }],
      podLabels: { use: true, cost: 12_345_678, removed: null },
    });
    const names = [spec.volumes, spec.containers[0].volumeMounts].map((list) =>
      list.map(({ name }) => name).join(" "),
    );
    expect(names).toEqual(["config work credentials ca", "config work credentials ca"]);
    expect(Object.entries(metadata.labels).slice(2)).toEqual([
      ["cost", "12345678"],
      ["use", "true"],
    ]);
  });

  test.each([
    [{ runAsUser: null, fsGroup: null }, {}],
    [null, {}],
    [
      { runAsUser: 1000, runAsGroup: 0 },
      { runAsUser: 1000, runAsGroup: 0, fsGroup: 65_532 },
    ],
  ])("podSecurityContext: %j leaves the ids %j", (podSecurityContext, ids) => {
    expect(podOf({ podSecurityContext }).spec.securityContext).toEqual({ ...HARDENING, ...ids });
  });

  test("the values of an earlier release, without today's defaults, still suit its image", () => {
    const chart = mkdtempSync(join(tmpdir(), "lockstep-chart-"));
    onTestFinished(() => rmSync(chart, { recursive: true }));
    cpSync(CHART, chart, { recursive: true });
    writeFileSync(join(chart, "values.yaml"), "");
    const earlierValues = {
      config: helmValuesOf(LOGIN_INSTALL).config,
      credentials: { secretName: "lockstep-credentials", env: ["HOOK"] },
      readinessPort: undefined,
    };
    for (const { spec } of [podOf(earlierValues, chart), podOf(earlierValues)]) {
      expect(spec.securityContext).toEqual({ ...HARDENING, runAsUser: 65_532, fsGroup: 65_532 });
      expect(spec.containers[0]).not.toHaveProperty("command");
      expect(spec.containers[0]).toMatchObject({
        env: [{ name: "HOOK", valueFrom: { secretKeyRef: { key: "HOOK" } } }, CLONE_LIMIT],
        readinessProbe: { httpGet: { port: "probes" } },
      });
    }
  });

  test.each([
    [
      { podLabels: { "app.kubernetes.io/name": "a" } },
      "podLabels cannot set app.kubernetes.io/name",
    ],
    [{ recordUsers: true }, "recordUsers needs MutatingAdmissionPolicy"],
    [{ readinessPort: "page" }, "readinessPort must be probes or, with agent.auth"],
  ])("rejects %j", (values, message) => {
    expect(template({ ...helmValuesOf(MINIMAL_INSTALL), ...values }).stderr).toContain(message);
  });

  test("exposes the page only with a login", () => {
    const config = { agent: { namespace: "gitops", pageUrl: "https://lockstep.example" } };
    expect(template(helmValuesOf({ ...LOGIN_INSTALL, config })).stderr).toContain(
      "needs agent.auth",
    );
  });

  test("rejects missing values, and a namespace other than the configuration's", () => {
    expect(template({}).stderr).toContain("lockstep install --output helm-values");
    expect(template(helmValuesOf(MINIMAL_INSTALL), "default").stderr).toContain(
      "install with --namespace gitops",
    );
  });
});
