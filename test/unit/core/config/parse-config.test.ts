import { describe, expect, test } from "vitest";
import {
  configWithStackLines,
  MINIMAL_CONFIG,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

type Stack = Extract<
  ReturnType<typeof readConfig>,
  { ok: true }
>["value"]["config"]["stacks"][number];

/** A configuration that spells out most keys, mainly with their defaults. */
const FULL_CONFIG = `cluster:
  name: demo
  connect: kubeconfig
  kubeconfig: ./kubeconfig
  context: staging
  embedded: { listen: "127.0.0.1:0", podStart: 1600ms }
agent:
  name: lockstep
  renamedFrom: []
  namespace: lockstep-system
  workDir: .lockstep
  page: 127.0.0.1:8080
  probes: 0.0.0.0:8081
  concurrency: 16
stacks:
  - name: shop
    source:
      url: .lockstep/repository
      branch: main
      path: .
      username: bot
      tokenFile: /var/run/secrets/git/token
      caFile: ca.pem
    namespace: shop
    allow: { namespaces: [], kinds: [] }
    schedule: "*/1 * * * *"
    mode: enforce
    modes: []
    apply: { preflight: true }
    gates: { progressDeadline: 10m, unknownVersion: hold }
    associations: []
    health: []
    external: { allow: [], poll: 30s }
    prune: { enabled: true, limit: { objects: 10, percent: 20 }, protected: [] }
    ownership:
      allow: []
      revert: []
    ignore: []
    fights: { budget: 5, window: 10m, onBudget: slow }
    skipLabels: []
    secrets: { watch: commits, window: 5s, imagePullSecrets: false, rollAtOnce: 3, budget: 10, duringRollout: restart }
    reports:
      { path: drift-reports, branch: "lockstep/{cluster}/{stack}", every: 5m, offer: 168h, people: ["kubectl*"] }
`;

const DEFAULT_RESTART_SETTINGS = {
  watch: "commits",
  windowMs: 5_000,
  rollAtOnce: 3,
  budget: 10,
  duringRollout: "restart",
  imagePullSecrets: false,
  templates: [],
};

/** Matches only two report keys; the others have their own tests. */
const DEFAULT_REPORTS_MATCHER: unknown = expect.objectContaining({
  path: "drift-reports",
  everyMs: 300_000,
});

describe("a valid configuration", () => {
  test("a minimal one gets the documented defaults", () => {
    expect(readConfig(MINIMAL_CONFIG)).toEqual({
      ok: true,
      value: {
        config: {
          cluster: {
            name: "demo",
            connect: "kubeconfig",
            kubeconfig: undefined,
            context: undefined,
            embedded: { listen: { host: "127.0.0.1", port: 0 }, podStartMs: 1_600 },
          },
          agent: {
            name: "lockstep",
            renamedFrom: [],
            namespace: "lockstep-system",
            workDir: ".lockstep",
            page: { host: "127.0.0.1", port: 8080 },
            probes: { host: "::", port: 8081 },
            hooks: undefined,
            concurrency: 16,
          },
          stacks: [
            {
              name: "shop",
              renamedFrom: [],
              source: {
                url: "https://git.example/team/stack",
                branch: "main",
                path: ".",
                username: undefined,
                tokenFile: undefined,
                tokenEnv: undefined,
                caFile: undefined,
              },
              namespace: "default",
              mode: "enforce",
              modes: [],
              allowSkip: true,
              helm: { releaseName: "shop", values: {}, valuesFiles: [] },
              history: { revisions: 3 },
              remotes: { allowHosts: [], credentials: [] },
              skipLabels: [],
              apply: { preflight: true },
              gates: { progressDeadlineMs: 600_000, unknownVersion: "hold" },
              associations: [],
              health: [],
              external: { allow: [], pollMs: 30_000 },
              prune: { isEnabled: true, objectsMax: 10, percentMax: 20, kinds: [] },
              ownership: { allow: [], revert: [] },
              ignore: [],
              fights: { budget: 5, windowMs: 600_000, onBudget: "slow" },
              secrets: DEFAULT_RESTART_SETTINGS,
              reports: DEFAULT_REPORTS_MATCHER,
            },
          ],
        },
        warnings: [],
      },
    });
  });

  test("the whole example is accepted", () => {
    expect(summarizeConfig(FULL_CONFIG)).toEqual(["ok"]);
  });

  interface Row {
    readonly title: string;
    readonly line: string;
    readonly select: (stack: Stack) => unknown;
    readonly expected: unknown;
  }

  test.each<Row>([
    {
      title: "mode: off is read as a string, not as the YAML boolean false",
      line: "mode: off",
      select: (stack) => stack.mode,
      expected: "off",
    },
    {
      title: "the fight budget",
      line: "fights: { budget: 3, window: 10s, onBudget: stop }",
      select: (stack) => stack.fights,
      expected: { budget: 3, windowMs: 10_000, onBudget: "stop" },
    },
    {
      title: "a folder path is normalized",
      line: "reports: { path: ./a/b/ }",
      select: (stack) => stack.reports.path,
      expected: "a/b",
    },
    {
      title: "the branch's placeholders are filled in",
      line: 'reports: { branch: "r/{stack}-{cluster}" }',
      select: (stack) => stack.reports.branch,
      expected: "r/shop-demo",
    },
    {
      title: "an interval is converted to milliseconds",
      line: "reports: { every: 1h30m }",
      select: (stack) => stack.reports.everyMs,
      expected: 5_400_000,
    },
    {
      title: "an allow rule",
      line: "ownership: { allow: [{ manager: /^kube-.*$/, operation: Update, kinds: [Deployment.apps], paths: [/spec/replicas] }] }",
      select: (stack) => stack.ownership.allow,
      expected: [
        {
          manager: "/^kube-.*$/",
          operation: "Update",
          kinds: ["Deployment.apps"],
          paths: ["/spec/replicas"],
        },
      ],
    },
    {
      title: "an ignore rule",
      line: "ignore: [{ path: /spec/replicas, kinds: [Deployment.apps], manager: tool*, until: 2030-01-31T18:00:00+02:00 }]",
      select: (stack) => stack.ignore,
      expected: [
        {
          kinds: ["Deployment.apps"],
          names: [],
          path: "/spec/replicas",
          manager: "tool*",
          until: "2030-01-31T18:00:00+02:00",
        },
      ],
    },
    {
      title: "an association has defaults",
      line: "associations: [{ kind: App.example.org, field: spec.db, target: Deployment.apps }]",
      select: (stack) => stack.associations,
      expected: [
        {
          kind: "App.example.org",
          field: "spec.db",
          target: "Deployment.apps",
          gate: "lockstep",
          compare: "full",
          informational: false,
          unknownVersion: "hold",
          trust: "status",
          enabled: true,
        },
      ],
    },
  ])("$title", ({ line, select, expected }) => {
    const parsed = readConfig(configWithStackLines(line));
    expect(
      parsed.ok
        ? parsed.value.config.stacks.map(select)
        : summarizeConfig(configWithStackLines(line)),
    ).toEqual([expected]);
  });
});

describe("a file that is not a YAML mapping of unique keys is rejected", () => {
  test.each([
    ["", "1:1 the file contains no keys -> a YAML mapping"],
    ["- a", "1:1 the file contains no keys -> a YAML mapping"],
    ["a: 1\na: 2", "2:1 duplicate key -> unique keys"],
    ["a:\n\tb: 1", "2:1 the line is indented with a tab -> spaces"],
    ["a: 1\n---\nb: 1", "2:1 a second document begins here -> one document in the file"],
    [
      "a: !secret x",
      "1:4 the value has a YAML tag -> a plain value, in quotes if it begins with !",
    ],
    [
      "a: */5 * * * *",
      "1:4 the value begins with *, which YAML reads as an alias -> quotes around it, or the value written out",
    ],
    [
      "a: &x 1\nb: *x",
      "2:4 the value begins with *, which YAML reads as an alias -> quotes around it, or the value written out",
    ],
    ["? [a]\n: 1", "1:3 the key is not a string -> a string, quoted if necessary"],
    ["a: .inf", "1:4 the value has an unsupported type -> a string, a number, true or false"],
    [
      "a: 'b",
      "1:6 invalid YAML syntax -> consistent indentation, closed quotes and brackets, and quotes around values with special characters",
    ],
    ["[".repeat(5000), "1:1 the file is nested too deeply -> at most 64 levels"],
    ["a: b\n".repeat(300_000), "1:1 the file is too large -> at most 1 MiB"],
  ])("invalid file %#", (text, problem) => {
    expect(summarizeConfig(text)).toEqual([problem]);
  });
});
