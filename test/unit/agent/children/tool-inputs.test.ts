// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject
import { expect, test } from "vitest";
import { shortCommit } from "../../../../src/core/model/base/text.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import {
  dataObject,
  FLUX_PARENT,
  FLUX_SOURCES,
  helmRelease,
  kustomization,
  outputsOf,
} from "../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { findLeaks, needlesOf } from "../../../support/cli/leaks.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// A HelmRelease `<name>` runs as the stack `shop-<name>-helm`, and its chart renders the ConfigMap
// `<name>`. A Kustomization runs as `shop-<name>`. A digest that starts with `secret-` marks an
// object that holds secret values.

const [SECRET, ROTATED_SECRET] = ["k7Qw2mZx9pLr4vTn", "Hs8dYc3uJe6bNa1f"];
/** The forms of both secrets that must not appear in any output. */
const SECRET_FORMS = [...needlesOf("secret", SECRET), ...needlesOf("rotated", ROTATED_SECRET)];

/** Runs a Flux parent on a cluster that has the `live` objects. `${TOKEN}` comes from a Secret. */
async function runWithInputs(
  files: Record<string, string>,
  live: readonly JsonObject[] = [],
  settings = {},
) {
  const manager = runFakeManager();
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  for (const each of [dataObject("Secret", "vars", { TOKEN: SECRET }), ...live]) {
    manager.cluster.put(each);
  }
  const agent = await runParent(
    { ...FLUX_SOURCES, ...files },
    { ...FLUX_PARENT, ...settings },
    manager,
  );
  function liveOf(name: string): JsonObject | undefined {
    return agent.cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`));
  }
  return {
    ...agent,
    liveOf,
    valueOf: (name: string) => textAt(liveOf(name), "data", "x"),
    digestOf: (name: string) =>
      textAt(liveOf(name), "metadata", "annotations", "lockstep.dev/rendered"),
    errorsOf: (stack: string) => agent.statusOf(stack)?.problems.map(({ what }) => what),
    async put(object: JsonObject): Promise<void> {
      agent.cluster.put(object);
      await agent.clock.advance(10_000);
    },
  };
}

const FILES_USING_SECRET = {
  "clusters/prod/db.yaml": helmRelease("db", { values: { x: "a-${TOKEN}" } }),
  "clusters/prod/team.yaml": kustomization("team", {
    postBuild: { substitute: { PASS: "${TOKEN}" } },
  }),
  "team/plain.yaml": configMapText("plain", "${PASS}").replace("name:", "namespace: shop, name:"),
  "team/deep.yaml": helmRelease("deep", { values: { x: "b-${PASS^^}" } }),
};

test("a secret reaches children and grandchildren, but appears in no output, even after a rotation and a restart", async () => {
  const agent = await runWithInputs(FILES_USING_SECRET);
  const names = ["db", "plain", "deep"];
  expect(names.map(agent.valueOf)).toEqual([`a-${SECRET}`, SECRET, `b-${SECRET.toUpperCase()}`]);
  expect(names.map(agent.digestOf)).toEqual(names.map(() => expect.stringMatching(/^secret-/)));
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);

  await agent.uninstall();
  agent.cluster.put(dataObject("Secret", "vars", { TOKEN: ROTATED_SECRET }));
  for (const name of names) {
    const live = agent.liveOf(name);
    agent.cluster.put({ ...live, data: { x: `edited ${textAt(live, "data", "x")}` } });
  }
  await agent.install({ prod: { ...agent.prod, mode: "observe" } });
  expect(agent.statusOf("shop-db-helm")?.inSync).toBe(false);
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);

  await agent.install({ prod: agent.prod });
  expect(agent.valueOf("db")).toBe(`a-${ROTATED_SECRET}`);
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);
});

test("a child that restarts with an invalid declaration still masks the secret of its stored inputs", async () => {
  const agent = await runWithInputs(FILES_USING_SECRET);
  const digest = agent.digestOf("db");
  await agent.restart({ "clusters/prod/db.yaml": helmRelease("db", { bogus: 1 }) });
  await agent.put({ ...agent.liveOf("db"), data: { x: "edited" } });
  expect([agent.valueOf("db"), agent.digestOf("db")]).toEqual([`a-${SECRET}`, digest]);
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);
});

test.each([
  [
    "shop-db-helm",
    "spec.releaseName of HelmRelease db",
    { "clusters/prod/db.yaml": helmRelease("db", { releaseName: "${TOKEN,,}" }) },
  ],
  [
    "shop-db",
    "spec.path of Kustomization db",
    { "clusters/prod/db.yaml": kustomization("db", { path: "apps/${TOKEN}" }) },
  ],
  [
    "shop-db-helm",
    "spec.url of HelmRepository oci",
    {
      "clusters/prod/db.yaml": helmRelease("db", {}),
      "clusters/prod/oci.yaml": FLUX_SOURCES["clusters/prod/oci.yaml"].replace(
        "charts",
        "${TOKEN}",
      ),
    },
  ],
])("%s reports an error if %s contains a secret", async (stack, field, files) => {
  const agent = await runWithInputs(files);
  expect(agent.errorsOf(stack)).toEqual([`${field} contains a secret value`]);
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);
});

test("a secret in commonMetadata gives the objects a `secret-` digest, and appears in no output", async () => {
  const commonMetadata = { annotations: { a: "${TOKEN}" } };
  const agent = await runWithInputs({
    "clusters/prod/team.yaml": kustomization("team", { commonMetadata }),
    "team/a.yaml": JSON.stringify(dataObject("ConfigMap", "a", { x: "x" })),
  });
  expect(agent.digestOf("a")).toMatch(/^secret-/);
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);
});

const VALUES_FROM = { valuesFrom: [{ kind: "ConfigMap", name: "values" }] };

function valuesFile(x: string): string {
  return JSON.stringify(dataObject("ConfigMap", "values", { "values.yaml": `x: ${x}` }));
}

test("values from a Secret in the cluster are watched and masked, and are kept when its key is removed", async () => {
  const valuesFrom = [{ kind: "Secret", name: "db", valuesKey: "password", targetPath: "x" }];
  const agent = await runWithInputs({ "clusters/prod/db.yaml": helmRelease("db", { valuesFrom }) });
  expect(agent.errorsOf("shop-db-helm")).toEqual(["this source of values does not exist"]);
  await agent.put(dataObject("Secret", "db", { password: ROTATED_SECRET }));
  expect([agent.valueOf("db"), agent.digestOf("db")]).toEqual([
    ROTATED_SECRET,
    expect.stringMatching(/^secret-/),
  ]);

  await agent.put(dataObject("Secret", "db", { other: "" }));
  await agent.restart();
  await agent.put({ ...agent.liveOf("db"), data: { x: "edited" } });
  expect(agent.errorsOf("shop-db-helm")).toEqual(["this source of values has no key password"]);
  expect(agent.valueOf("db")).toBe(ROTATED_SECRET);
  expect(findLeaks(SECRET_FORMS, outputsOf(agent))).toEqual([]);
});

test("a commit that changes a chart's version and its values in Git causes one write", async () => {
  const agent = await runWithInputs({
    "clusters/prod/db.yaml": helmRelease("db", VALUES_FROM),
    "clusters/prod/values.yaml": valuesFile("one"),
  });
  await agent.push({ "clusters/prod/values.yaml": valuesFile("two") });
  expect(agent.valueOf("db")).toBe("two");
  agent.cluster.requests.length = 0;
  await agent.push({
    "clusters/prod/db.yaml": helmRelease("db", VALUES_FROM, "2.0.0"),
    "clusters/prod/values.yaml": valuesFile("three"),
  });
  expect(agent.valueOf("db")).toBe("three");
  expect(agent.cluster.writes().filter((each) => each.endsWith("shop/db"))).toHaveLength(1);
});

test("a child in observe mode reads values and variables from Git, although the cluster lacks them", async () => {
  const postBuild = { substituteFrom: [{ kind: "ConfigMap", name: "settings" }] };
  const files = {
    "clusters/prod/settings.yaml": JSON.stringify(dataObject("ConfigMap", "settings", { A: "a" })),
    "clusters/prod/team.yaml": kustomization("team", { postBuild }),
    "team/db.yaml": helmRelease("db", VALUES_FROM),
    "team/values.yaml": valuesFile("${A}"),
  };
  const agent = await runWithInputs(files, [], { mode: "observe" });
  const [manifest] = agent.stackOf("shop-db-helm")?.source.desired?.manifests ?? [];
  expect([manifest?.body["data"], agent.liveOf("values")]).toEqual([{ x: "a" }, undefined]);
});

test("a secret that is substituted into values in Git stays masked", async () => {
  const agent = await runWithInputs({
    "clusters/prod/db.yaml": helmRelease("db", VALUES_FROM),
    "clusters/prod/values.yaml": valuesFile("${TOKEN}"),
  });
  expect([agent.valueOf("db"), agent.digestOf("db")]).toEqual([
    SECRET,
    expect.stringMatching(/^secret-/),
  ]);
});

test("a child may not read values from outside its `allow` limits", async () => {
  const files = {
    "clusters/prod/db.yaml": helmRelease("db", { valuesFrom: [{ kind: "Secret", name: "vars" }] }),
  };
  const agent = await runWithInputs(files, [], {
    allow: { namespaces: ["shop"], kinds: ["ConfigMap"] },
  });
  expect(agent.errorsOf("shop-db-helm")).toEqual([
    "spec.helm.valuesFrom may not read the Secret vars",
  ]);
});

test("a release is removed together with the ConfigMap of its values", async () => {
  const agent = await runWithInputs({
    "clusters/prod/db.yaml": helmRelease("db", VALUES_FROM),
    "clusters/prod/values.yaml": valuesFile("one"),
  });
  await agent.push({ "clusters/prod/db.yaml": null, "clusters/prod/values.yaml": null });
  expect(agent.liveOf("db")).toBeUndefined();
});

const MISSING_OPTIONAL_SOURCE = [{ kind: "ConfigMap", name: "missing", optional: true }];

test.each([
  ["${A:=default}", {}],
  ["${A:=default}", { substituteFrom: MISSING_OPTIONAL_SOURCE }],
  ["default", { substituteFrom: MISSING_OPTIONAL_SOURCE, substituteStrategy: "Always" }],
  ["default", { substitute: { B: "b" } }],
])(
  "a variable with a default becomes %s with the postBuild %j, as in Flux",
  async (expected, postBuild) => {
    const agent = await runWithInputs({
      "clusters/prod/team.yaml": kustomization("team", { postBuild }),
      "team/a.yaml": JSON.stringify(dataObject("ConfigMap", "a", { x: "${A:=default}" })),
    });
    expect(agent.valueOf("a")).toBe(expected);
  },
);

test("a tip that an input has made invalid is not named like the commit that runs", async () => {
  const agent = await runWithInputs({ "clusters/prod/a.yaml": configMapText("a", "${TOKEN}") });
  agent.cluster.remove("Secret/shop/vars");
  await agent.clock.advance(10_000);
  const tip = await agent.push({ "README.md": "unrelated" });
  expect(describeState(agent.stackOf("prod").status).text).toBe(
    `${shortCommit(tip)} is not applied because it has 1 validation error. The stack stays at ${shortCommit(agent.firstCommit)}`,
  );
});
