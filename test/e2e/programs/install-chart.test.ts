import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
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

const CLUSTER_WIDE_INSTALL = { ...MINIMAL_INSTALL, rules: rulesByNamespace([EVERY_PERMISSION]) };

describe.each(["helm", "helm3"])("the chart with %s", (helm) => {
  function template(values, namespace = "gitops") {
    const args = ["template", "lockstep", CHART, "--namespace", namespace, "--values", "-"];
    const { stdout, stderr } = spawnSync(programPath(helm), args, {
      input: JSON.stringify(values),
      encoding: "utf8",
    });
    return { objects: parseAllDocuments(stdout).map((each) => each.toJS()), stderr };
  }

  test.each([MINIMAL_INSTALL, FULL_INSTALL, CLUSTER_WIDE_INSTALL, LOGIN_INSTALL])(
    "renders the same objects as lockstep install",
    (install) => {
      expect(new Set(template(helmValuesOf(install)).objects)).toEqual(
        new Set(installationManifestsOf(install)),
      );
    },
  );

  test("passes pod settings to the Deployment", () => {
    const pod = { nodeSelector: { pool: "a" }, imagePullSecrets: [{ name: "b" }] };
    const env = [{ name: "NO_PROXY", value: "c" }];
    const { objects } = template({ ...helmValuesOf(MINIMAL_INSTALL), ...pod, env, replicas: 0 });
    expect(objects.at(-1).spec).toMatchObject({
      replicas: 0,
      template: { spec: { ...pod, containers: [{ env }] } },
    });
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
