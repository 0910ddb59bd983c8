import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { applicationSet, list, matrix } from "../../../support/agent/application-sets.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const REMOTE_CHILD = `apiVersion: lockstep.dev/v1
kind: Stack
metadata: { name: db }
spec: { source: { url: https://git.example/team/db } }
`;

test("--offline skips, with a warning, a child whose Stack document names another repository", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "db.yaml": REMOTE_CHILD, "sky.yaml": configMapText("sky", "blue") });
  const config = [
    "children: { from: [lockstep], allow: { repositories: [https://git.example/team/db] } }",
  ];
  expect(await runFakeCommand(fake, "validate --offline", { config })).toEqual({
    code: 0,
    stdout: expect.stringMatching(/^warning: db.yaml: stack db was not rendered.*\n.*no errors\n$/),
    stderr: "",
  });
});

test("an ApplicationSet whose generators fail counts as an application that cannot run", async () => {
  const fake = openFakeStack();
  const elements = Array.from({ length: 50 }, (_, index) => String(index));
  const generators = ["x", "y"].map((key) => list(...elements.map((each) => ({ [key]: each }))));
  const spec = {
    generators: [matrix(...generators)],
    template: {
      metadata: { name: "{{x}}-{{y}}" },
      spec: { project: "default", destination: { server: "https://kubernetes.default.svc" } },
    },
  };
  const metadata = { name: "grid", namespace: "argocd" };
  fake.source.commit({
    "set.yaml": JSON.stringify({
      apiVersion: "argoproj.io/v1alpha1",
      kind: "ApplicationSet",
      metadata,
      spec,
    }),
  });
  const config = ["children: { from: [argocd] }"];
  expect(await runFakeCommand(fake, "validate", { config })).toEqual({
    code: 2,
    stdout: expect.stringMatching(
      /^cannot run: ApplicationSet argocd\/grid: .*yields 2500.*\n0 of 1 application/,
    ),
    stderr: expect.stringContaining("yields 2500 Applications; expected at most 2000 Applications"),
  });
});

test("a health rule whose CEL expression is invalid is an error, as it is for the agent", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "sky.yaml": configMapText("sky", "blue") });
  const config = ['health: [{ kind: Widget.example.com, cel: { current: "status.(" } }]'];
  expect(await runFakeCommand(fake, "validate", { config })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("health rule of Widget.example.com: cel.current"),
  });
});

test("a script that does not compile is an error in `health`, and a warning in argocd-cm", async () => {
  const fake = openFakeStack();
  const metadata = { name: "argocd-cm", namespace: "argocd" };
  const data = { "resource.customizations.health.example.com_Widget": "if then" };
  fake.source.commit({
    "cm.yaml": documents({ apiVersion: "v1", kind: "ConfigMap", metadata, data }),
  });
  const config = ['health: [{ kind: Widget.example.com, lua: "if then" }]'];
  expect(await runFakeCommand(fake, "validate", { config })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("Widget.example.com: lua does not compile (line 1: "),
  });
  expect(
    await runFakeCommand(fake, "validate", { config: ["children: { from: [argocd] }"] }),
  ).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/cm.yaml.* script of example.com\/Widget does not compile/),
  });
});

function documents(...objects) {
  return objects.map((each) => JSON.stringify(each)).join("\n---\n");
}

async function readConfig() {
  const value = `cluster: { name: demo, connect: kubeconfig }
stacks:
  - name: prod
    source: { url: https://git.example/team/stack, path: cluster, allowHosts: [keys.example] }
    children: { from: [flux], allow: { repositories: [https://git.example/*/*] } }`;
  return { ok: true, value };
}

/** Validates a repository whose root is `cluster/`. Any other repository fails with `error`. */
async function validateFlux(
  files,
  { flags = "", error = new SourceError("unreachable", "down") } = {},
) {
  const fake = openFakeStack();
  fake.source.commit(files);
  function openSource(_, { source }) {
    const isOwn = source.url.endsWith("/stack");
    return new Proxy(fake.source, {
      get(target, key) {
        if (key === "findTip" && !isOwn) return async () => Promise.reject(error);
        if (key !== "readTree") return Reflect.get(target, key)?.bind(target);
        return async (commit) =>
          (await target.readRepositoryTree(commit)).filter(({ path }) =>
            path.startsWith(`${source.path}/`),
          );
      },
    });
  }
  return runFakeCommand(fake, `validate${flags}`, { overrides: { readConfig, openSource } });
}

function remote(name, sourceFields = {}) {
  return [
    fluxObject("GitRepository", name, { url: `https://git.example/team/${name}`, ...sourceFields }),
    kustomization(name, { sourceRef: { kind: "GitRepository", name } }),
  ];
}

test("counts no wrapper, and separates what cannot run, what waits for it and what was not checked", async () => {
  const files = {
    "cluster/all.yaml": documents(
      kustomization("data"),
      kustomization("api", { dependsOn: [{ name: "data" }] }),
      kustomization("web", { dependsOn: [{ name: "api" }] }),
      ...remote("mail"),
    ),
    "data/all.yaml": documents(
      kustomization("db"),
      kustomization("cache", { dependsOn: [{ name: "data" }] }),
    ),
    "db/a.yaml": "kind: [",
    ...Object.fromEntries(
      ["api", "web", "cache"].map((each) => [`${each}/a.yaml`, configMapText(each, "1")]),
    ),
  };
  const { code, stdout, stderr } = await validateFlux(files);
  expect(code).toBe(2);
  expect(stdout.trim().split("\n")).toEqual([
    "not checked: Kustomization flux-system/mail, because a download failed",
    "waiting: Kustomization flux-system/api, Kustomization flux-system/web, for Kustomization flux-system/db",
    expect.stringMatching(/^cannot run: Kustomization flux-system\/db: not valid YAML/),
    "1 of 5 applications can run; 1 cannot run; 2 waiting; 1 not checked; 2 stacks could not be rendered, and may declare more applications",
  ]);
  expect(stderr).toMatch(/^error: db\/a.yaml:/m);
  const { applications } = JSON.parse(
    (await validateFlux(files, { flags: " --output json" })).stdout,
  );
  expect(applications).toMatchObject({
    total: 5,
    canRun: 1,
    cannotRun: ["Kustomization flux-system/db"],
    notRendered: ["Kustomization flux-system/mail"],
  });
});

test.each([
  [{ secretRef: { name: "login" } }, 0, "1 not checked"],
  [{}, 2, "1 cannot run"],
])(
  "a repository with %j that refuses the request gives exit code %i and %s",
  async (fields, code, figure) => {
    const files = { "cluster/all.yaml": documents(...remote("mail", fields)) };
    const result = await validateFlux(files, {
      error: new SourceError("unauthorized", "HTTP 401"),
    });
    expect(result).toMatchObject({ code, stdout: expect.stringContaining(`can run; ${figure};`) });
  },
);

test("prints one warning and one error for each cause, and the errors last", async () => {
  const names = ["a", "b", "c"];
  const annotations = { "argocd.argoproj.io/ignore-healthcheck": "true" };
  function configMap(name) {
    return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, annotations } };
  }
  const { stderr } = await validateFlux({
    "cluster/all.yaml": documents(...[...names, "x", "y"].map((each) => kustomization(each))),
    ...Object.fromEntries(
      names.map((each) => [`${each}/a.yaml`, documents(configMap(each), configMap(`${each}2`))]),
    ),
    "x/a.yaml": "kind: [",
    "y/a.yaml": "kind: [",
  });
  expect(stderr.trim().split("\n")).toEqual([
    expect.stringMatching(/^warning: a\/a.yaml.*ignore-healthcheck.*\(6 times; also in b\/a.yaml/),
    expect.stringMatching(/^error: x\/a.yaml.*\(2 times; also in y\/a.yaml/),
  ]);
});

test.each([
  ["Merge", "${STAGE}", "1 of 1 application can run\n"],
  ["IfNotPresent", "${STAGE}", "1 of 1 application can run\n"],
  ["Merge", "${ADDED_LATER}", "0 of 1 application can run; 1 not checked"],
])("with ssa: %s, the path %s gives: %s", async (policy, path, summary) => {
  const annotations = { "kustomize.toolkit.fluxcd.io/ssa": policy };
  const metadata = { name: "settings", namespace: "flux-system", annotations };
  const { stdout } = await validateFlux({
    "cluster/all.yaml": documents(
      { apiVersion: "v1", kind: "ConfigMap", metadata, data: { STAGE: "live" } },
      kustomization("teams", {
        postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "settings" }] },
      }),
    ),
    "teams/web.yaml": documents(kustomization("web", { path })),
    "live/a.yaml": configMapText("web", "1"),
  });
  expect(stdout).toContain(summary);
});

test("--offline counts a source that needs a cloud login as unable to run", async () => {
  const { stdout } = await validateFlux(
    {
      "cluster/all.yaml": documents(
        fluxObject("OCIRepository", "web", {
          url: "oci://registry.example/web",
          provider: "azure",
        }),
        kustomization("web", { sourceRef: { kind: "OCIRepository", name: "web" } }),
      ),
    },
    { flags: " --offline" },
  );
  expect(stdout).toMatch(/^cannot run: Kustomization flux-system\/web: .*registry.example/m);
});

test("warnings that differ only in the object that they name are one warning", async () => {
  const files = ["a", "b"].map((name) => [
    `${name}/a.yaml`,
    `${configMapText(name, "1")}\n---\n${documents(fluxObject("Alert", name, {}))}`,
  ]);
  const root = documents(kustomization("a"), kustomization("b"));
  const { stdout } = await validateFlux({ "cluster/all.yaml": root, ...Object.fromEntries(files) });
  expect(stdout.match(/^warning: .*/gm)).toEqual([
    expect.stringContaining("(2 times; also in b/a.yaml"),
  ]);
});

test.each([
  [undefined, "1 of 1 application can run\n"],
  [{ secretRef: { name: "keys" } }, "0 of 1 application can run; 1 not checked\n"],
])("an artifact with the signature check %j gives: %s", async (verify, summary) => {
  const { stdout } = await validateFlux({
    "cluster/all.yaml": documents(
      fluxObject("OCIRepository", "web", { url: "oci://keys.example/web", verify }),
      kustomization("web", { sourceRef: { kind: "OCIRepository", name: "web" } }),
    ),
    "web/a.yaml": configMapText("web", "1"),
  });
  expect(stdout).toContain(summary);
});

test("the last line counts a set that yields nothing", async () => {
  const fake = openFakeStack();
  const clusters = { selector: { matchLabels: { env: "prod" } } };
  fake.source.commit({ "set.yaml": applicationSet({ generators: [{ clusters }] }) });
  const config = ["children: { from: [argocd] }"];
  const { stdout } = await runFakeCommand(fake, "validate", { config });
  expect(stdout).toMatch(/^0 of 0 applications can run; 1 set yielded nothing\n$/m);
});

test.each(["validate", "plan"])("%s warns about checks that cannot run", async (command) => {
  const config = [
    "external: { allow: ['shop.example:80'] }",
    "gates:",
    "  analysis:",
    "    - { name: good, object: ConfigMap/sky, http: { url: 'http://shop.example' } }",
    "    - { name: bad, object: ConfigMap/sea, http: { url: 'https://shop.example' } }",
  ];
  const fake = openFakeStack({ config });
  fake.source.commit({ "sky.yaml": configMapText("sky", "blue") });
  const { stdout } = await runFakeCommand(fake, command, { config });
  expect(stdout.match(/the metric check .*/g)).toEqual([
    "the metric check bad cannot run, because ConfigMap/shop/sea is not in the stack",
    "the metric check bad cannot run, because shop.example:443 is not in external.allow",
  ]);
});
