import { once } from "node:events";
import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import type { ClusterPort } from "../../../../src/ports/cluster-port.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../../support/cluster/real-cluster.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { configMap, folderWith, runTool } from "../../../support/stack/render-stack.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const CHART = {
  "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "values.yaml": "level: info\n",
  // Renders as `<revision> <IsInstall> <IsUpgrade> <level>`, such as `1 true false info`.
  "templates/release.yaml": configMap(
    "release",
    "{{ cat .Release.Revision .Release.IsInstall .Release.IsUpgrade .Values.level | quote }}",
  ),
  "templates/other.yaml": configMap("other"),
};

/** Copies the password of the Secret `db`, which the chart does not own. */
const URL_TEMPLATE = configMap(
  "url",
  'pg://web:{{ lookup "v1" "Secret" .Release.Namespace "db" | dig "data" "password" "" | b64dec }}@db',
);

/** Keeps its password by lookup, and renders differently once it exists. */
const LOGIN_TEMPLATE = `{{- $old := lookup "v1" "Secret" .Release.Namespace "login" }}
apiVersion: v1
kind: Secret
metadata: { name: login }
data:
  password: {{ dig "data" "password" (randAlphaNum 20 | b64enc) $old }}
  found: {{ empty $old | ternary "no" "yes" | b64enc }}
`;

const ENDLESS_HOOK = `apiVersion: batch/v1
kind: Job
metadata: { name: migrate, annotations: { helm.sh/hook: pre-upgrade } }
spec:
  template:
    metadata: { annotations: { test.lockstep.dev/completes-after: 1h } }
    spec: { restartPolicy: Never, containers: [{ name: main, image: "tools:1.0.0" }] }
`;

async function configMapValue({ namespace }: TestStack, name: string) {
  const object = await admin().find({ apiVersion: "v1", kind: "ConfigMap", namespace, name });
  return textAt(object, "data", "value");
}

async function loginOf({ namespace }: TestStack) {
  const secret = await admin().get({ apiVersion: "v1", kind: "Secret", namespace, name: "login" });
  const [password, found] = ["password", "found"].map((key) =>
    atob(textAt(secret, "data", key) ?? ""),
  );
  return { password, found };
}

async function setPassword({ namespace }: TestStack, name: string, password: string) {
  await admin().apply(
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name, namespace },
      data: { password: btoa(password) },
    },
    { fieldManager: "kubectl-edit", force: true },
  );
}

async function editValue({ namespace }: TestStack, name: string) {
  const live = await admin().get({ apiVersion: "v1", kind: "ConfigMap", namespace, name });
  await admin().update({ ...live, data: { value: "edited" } });
}

/** Restarts the agent, and returns what its sync writes to the stack's namespace. */
async function writesAfterRestart(stack: TestStack) {
  const mark = await auditMark();
  expect(await (await openTestStack({ reuseFrom: stack })).sync()).toMatchObject({ inSync: true });
  const { user, namespace } = stack;
  return (await auditSince(mark, { user: user.name, namespace, isWrite: true })).map(
    summarizeEntry,
  );
}

async function install(files = {}) {
  const stack = await openTestStack();
  await setPassword(stack, "db", "first-password");
  await stack.commit({ ...CHART, ...files });
  expect(await stack.sync()).toMatchObject({ inSync: true, problems: [] });
  return stack;
}

describeReal("the revision number of a Helm release", () => {
  test("advances when the chart's values change, but not after a restart, an unrelated commit or an edit of its own Secret", async () => {
    const stack = await install({ "templates/login.yaml": LOGIN_TEMPLATE, ".helmignore": "*.md" });
    const { password } = await loginOf(stack);
    await stack.commit({ "README.md": "unrelated" });
    expect(await writesAfterRestart(stack)).toEqual([]);
    expect(await configMapValue(stack, "release")).toBe("1 true false info");

    await stack.commit({ "values.yaml": "level: debug\n" });
    expect(await stack.sync()).toMatchObject({ helmRevision: 2 });
    expect(await configMapValue(stack, "release")).toBe("2 false true debug");
    expect(await loginOf(stack)).toEqual({ password, found: "yes" });
    expect(await writesAfterRestart(stack)).toEqual([]);

    await setPassword(stack, "login", "rotated-by-hand");
    expect(await (await openTestStack({ reuseFrom: stack })).sync()).toMatchObject({
      inSync: true,
    });
    expect(await loginOf(stack)).toMatchObject({ password: "rotated-by-hand" });
    expect(await configMapValue(stack, "release")).toBe("2 false true debug");
  });

  test("while a hook holds the next revision, a password that is rotated twice is never reverted to an older one", async () => {
    const stack = await install({ "templates/login.yaml": LOGIN_TEMPLATE });
    await stack.commit({ "values.yaml": "level: debug\n" });
    await stack.sync();
    await stack.commit({ "templates/hook.yaml": ENDLESS_HOOK });
    await stack.pass();
    for (const password of ["first-rotation", "second-rotation"]) {
      await setPassword(stack, "login", password);
      for (let count = 0; count < 3; count += 1) {
        await stack.pass();
        expect(await loginOf(stack)).toMatchObject({ password });
      }
    }
  });

  test("starts at 1 when helm.releaseName changes", async () => {
    const releaseNameConfigMap = configMap(
      "{{ .Release.Name }}",
      "{{ .Release.IsInstall | quote }}",
    );
    const stack = await openTestStack();
    await stack.commit({
      "Chart.yaml": CHART["Chart.yaml"],
      "templates/own.yaml": releaseNameConfigMap,
    });
    await stack.sync();
    const renamed = await openTestStack({
      reuseFrom: stack,
      config: ["helm: { releaseName: next }"],
    });
    expect(await renamed.sync()).toMatchObject({ helmRevision: 1 });
    expect(await configMapValue(stack, "next")).toBe("true");
  });

  test("survives the loss of the inputs Secret, and starts at 1 once all of the release's objects are deleted", async () => {
    const stack = await install();
    for (const level of ["debug", "warn"]) {
      await stack.commit({ "values.yaml": `level: ${level}\n` });
      await stack.sync();
    }
    // The Secret in which the agent stores the inputs of earlier renders.
    const name = `lockstep-${stack.name}-inputs`;
    await admin().delete({
      apiVersion: "v1",
      kind: "Secret",
      namespace: stack.agentNamespace,
      name,
    });
    expect(await writesAfterRestart(stack)).toEqual([]);

    for (const each of ["release", "other"]) {
      await admin().delete({
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace: stack.namespace,
        name: each,
      });
    }
    await (await openTestStack({ reuseFrom: stack })).sync();
    expect(await configMapValue(stack, "release")).toBe("1 true false warn");
  });

  test.each(
    sampleRows(
      [
        { helm: "helm", runs: 2, level: "info", expected: "2 false true info" },
        { helm: "helm3", runs: 1, level: "debug", expected: "2 false true debug" },
        { helm: "helm", runs: 3, level: "debug", expected: "4 false true debug" },
        { helm: "helm", runs: 1, level: "info", expected: "1 true false info" },
      ] as const,
      ({ runs, level }) => runs === 2 || (runs === 1 && level === "debug"),
    ),
  )(
    "renders as $expected (revision, IsInstall, IsUpgrade, level) after taking over revision $runs from $helm",
    async ({ helm, runs, level, expected }) => {
      const stack = await openTestStack();
      await setPassword(stack, "db", "first-password");
      const files = { ...CHART, "templates/url.yaml": URL_TEMPLATE };
      const folder = await folderWith(files);
      const target = `-n ${stack.namespace} --kubeconfig ${realCluster().kubeconfig}`;
      for (let run = 0; run < runs; run += 1) {
        await runTool(helm, `upgrade --install ${stack.name} . ${target}`, folder);
      }
      await stack.commit({
        ...files,
        "values.yaml": `level: ${level}\n`,
        "templates/other.yaml": "",
      });
      // A warning names the object that Helm installed and that the chart no longer renders.
      expect((await stack.preview()).lints).toEqual([
        { where: "take-over", what: expect.stringMatching(/: ConfigMap\/other$/) },
      ]);
      expect(await stack.sync()).toMatchObject({ inSync: true });
      expect(await configMapValue(stack, "release")).toBe(expected);
      expect(await configMapValue(stack, "url")).toBe("pg://web:first-password@db");
    },
  );
});

describeReal("Helm's lookup function", () => {
  test("follows changes to a Secret outside the chart, keeps the last value while the Secret is missing, and never shows the value", async () => {
    const stack = await install({ "templates/url.yaml": URL_TEMPLATE });
    await setPassword(stack, "db", "second-password");
    const plan = await stack.preview();
    await stack.sync();
    expect(await configMapValue(stack, "url")).toBe("pg://web:second-password@db");
    expect(await configMapValue(stack, "release")).toBe("2 false true info");

    await admin().delete({
      apiVersion: "v1",
      kind: "Secret",
      namespace: stack.namespace,
      name: "db",
    });
    await editValue(stack, "url");
    const status = await (await openTestStack({ reuseFrom: stack })).sync();
    expect(status.drift).toHaveLength(1);
    expect(await configMapValue(stack, "url")).toBe("pg://web:second-password@db");
    expect(JSON.stringify([plan, status, stack.logLines])).not.toMatch(/(first|second)-password/);
  });

  test("fails if the read is forbidden, or if it names one of the agent's own Secrets", async () => {
    let isDenied = true;
    function wrapCluster(cluster: ClusterPort) {
      const read = cluster.read.bind(cluster);
      cluster.read = async (ref) =>
        isDenied && ref.id.name === "db"
          ? Promise.reject(new ClusterError("forbidden", "forbidden"))
          : read(ref);
      return cluster;
    }
    const stack = await openTestStack({ wrapCluster });
    await stack.commit({ ...CHART, "templates/url.yaml": URL_TEMPLATE });
    expect((await stack.sync()).problems[0]?.what).toContain(
      `{apiGroups: [""], resources: [secrets], resourceNames: [db], verbs: [get]} to a Role in namespace ${stack.namespace}`,
    );
    isDenied = false;
    const lookup = `lookup "v1" "Secret" "${stack.agentNamespace}" "lockstep-digest-keys"`;
    await stack.commit({
      "templates/url.yaml": configMap("url", `{{ ${lookup} | toJson | quote }}`),
    });
    expect((await stack.sync()).problems[0]?.what).toBe(
      `${lookup} is denied: the Secret belongs to the agent`,
    );
    expect(await configMapValue(stack, "release")).toBeUndefined();
  });

  test("delays the new commit while its request hangs, but drift is still reverted", async () => {
    const hang = new AbortController();
    const hangEnded = once(hang.signal, "abort");
    let isHanging = false;
    function wrapCluster(cluster: ClusterPort) {
      const read = cluster.read.bind(cluster);
      cluster.read = async (ref) => {
        isHanging ||= ref.id.name === "db";
        if (ref.id.name === "db") await hangEnded;
        return read(ref);
      };
      return cluster;
    }
    const stack = await openTestStack({ wrapCluster });
    await setPassword(stack, "db", "first-password");
    await stack.commit(CHART);
    stack.start();
    await stack.until("in sync", ({ inSync }) => inSync);
    await stack.commit({ "templates/url.yaml": URL_TEMPLATE });
    await stack.reconciler.source.fetch();
    await eventually("the lookup is sent", () => isHanging);
    await editValue(stack, "other");
    await eventually(
      "the edit is reverted",
      // `x` is the value in Git.
      async () => (await configMapValue(stack, "other")) === "x",
    );
    expect(stack.reconciler.status.inSync).toBe(false);
    hang.abort();
    await stack.until("in sync", ({ inSync }) => inSync);
    expect(await configMapValue(stack, "url")).toBe("pg://web:first-password@db");
  });
});
