// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject
import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const ADDRESS = configMapManifest("address", { url: "https://shop.${DOMAIN}/" });
const SUBSTITUTE_CONFIG = [
  "substitute: { from: [{ kind: ConfigMap, name: vars }, { kind: Secret, name: vars, optional: true }] }",
];

async function applyConfigMap({ namespace }: TestStack, name: string, data: JsonObject) {
  await admin().apply(configMapManifest(name, data, { namespace }), {
    fieldManager: "person",
    force: true,
  });
}

async function urlOf({ namespace }: TestStack) {
  return textAt(await admin().get(addressIn(namespace, ADDRESS)), "data", "url");
}

/**
 * Syncs, and then restarts the agent with new variables. They change `address`, which waits for the
 * Deployment `db`, and give `db` a rollout that takes 500 seconds.
 */
async function openWithHeldChange() {
  const first = await openTestStack({ config: ["substitute: { vars: { DOMAIN: old.example } }"] });
  const after = { annotations: { "lockstep.dev/after": "Deployment.apps/db@rolled-out" } };
  await first.commit(
    manifestFiles(
      deployment("db", { spec: { minReadySeconds: "${WAIT:=0}", replicas: "${COUNT:=1}" } }),
      configMapManifest("address", { url: "https://shop.${DOMAIN}/" }, after),
    ),
  );
  // `refusals` is the status field that lists failed requests.
  expect(await first.sync()).toMatchObject({ inSync: true, problems: [], refusals: [] });
  return openTestStack({
    reuseFrom: first,
    config: ["substitute: { vars: { DOMAIN: new.example, WAIT: 500, COUNT: 2 } }"],
  });
}

describeReal("variables", () => {
  test("a changed variable waits for its gate across a restart, and drift is reverted to the old value meanwhile", async () => {
    const stack = await openWithHeldChange();
    expect(await stack.pass()).toMatchObject({ inSync: false, drift: [] });
    expect(stack.object(idIn(stack.namespace, ADDRESS))?.action).toBe("hold");
    await applyConfigMap(stack, "address", { url: "verbose" });
    stack.start();
    const { drift } = await stack.until(
      "the edit is reverted",
      (status) => status.drift[0]?.action === "reverted",
    );
    // `rendered`: the value comes from a variable, so it cannot be adopted into Git.
    expect(drift).toMatchObject([{ live: "verbose", unadoptable: { reason: "rendered" } }]);
    expect(await urlOf(stack)).toBe("https://shop.old.example/");
  });

  test("a changed variable still waits for its gate when the stored inputs are lost", async () => {
    const stack = await openWithHeldChange();
    await admin().delete({
      apiVersion: "v1",
      kind: "Secret",
      namespace: stack.agentNamespace,
      name: `lockstep-${stack.name}-inputs`,
    });
    expect(await stack.pass()).toMatchObject({ inSync: false, drift: [] });
    expect(await urlOf(stack)).toBe("https://shop.old.example/");
  });

  test("a ConfigMap of variables is watched, and an unset variable leaves the last good state active", async () => {
    const stack = await openTestStack({ config: SUBSTITUTE_CONFIG });
    await stack.commit(manifestFiles(ADDRESS));
    stack.start();
    await stack.until("the missing ConfigMap is reported", ({ problems }) =>
      problems[0]?.where.endsWith("/vars"),
    );
    for (const DOMAIN of ["one.example", "two.example"]) {
      await applyConfigMap(stack, "vars", { DOMAIN });
      await eventually(DOMAIN, async () => (await urlOf(stack)) === `https://shop.${DOMAIN}/`);
    }
    await applyConfigMap(stack, "vars", { OTHER: "x" });
    const rejectedStatus = {
      inSync: false,
      problems: [{ what: "variable DOMAIN is not set" }],
      orphans: [],
    };
    expect(
      await stack.until("the unset variable is reported", ({ problems }) => problems.length > 0),
    ).toMatchObject({
      ...rejectedStatus,
      drift: [],
    });
    await stack.stop();
    await applyConfigMap(stack, "address", { url: "verbose" });
    const restarted = await openTestStack({ reuseFrom: stack, config: SUBSTITUTE_CONFIG });
    expect(await restarted.sync()).toMatchObject(rejectedStatus);
    expect(await urlOf(stack)).toBe("https://shop.two.example/");
  });

  test("a variable from a Secret appears in no drift entry and no API error", async () => {
    const stack = await openTestStack({ config: SUBSTITUTE_CONFIG });
    await applyConfigMap(stack, "vars", { DOMAIN: "overridden" });
    await admin().create({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "vars", namespace: stack.namespace },
      stringData: { DOMAIN: "classified value!\n" },
    });
    await stack.commit(manifestFiles(ADDRESS, service("invalid", { type: "${DOMAIN}" })));
    await stack.sync();
    await applyConfigMap(stack, "address", { url: "verbose" });
    stack.start();
    const status = await stack.until(
      "the edit is reverted",
      ({ drift }) => drift[0]?.action === "reverted",
    );
    expect(await urlOf(stack)).toBe("https://shop.classified value!/");
    expect(status.refusals[0]?.message).toContain("(secret)");
    expect(JSON.stringify([status, stack.logLines])).not.toContain("classified");
  });

  // Digests of manifests that contain secret values use an HMAC key, which the first sync stores.
  test("an agent that rendered before the digest key was stored switches to the stored key, and rewrites nothing", async () => {
    const staleStack = await openTestStack({ config: SUBSTITUTE_CONFIG });
    await applyConfigMap(staleStack, "vars", {});
    await admin().create({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "vars", namespace: staleStack.namespace },
      stringData: { DOMAIN: "classified" },
    });
    await staleStack.commit(manifestFiles(ADDRESS));
    await staleStack.preview();
    await (await openTestStack({ reuseFrom: staleStack, config: SUBSTITUTE_CONFIG })).sync();
    const applied = await admin().get(addressIn(staleStack.namespace, ADDRESS));
    await staleStack.pass();
    expect(await staleStack.sync()).toMatchObject({ inSync: true });
    expect(await admin().get(addressIn(staleStack.namespace, ADDRESS))).toEqual(applied);
  });

  test("an object with Flux-substituted variables is taken over only once they are set, and a shell script is applied unchanged", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const labels = { "kustomize.toolkit.fluxcd.io/name": "app" };
    await admin().apply(
      configMapManifest("address", { url: "https://shop.example.org/" }, { namespace, labels }),
      { fieldManager: "kustomize-controller" },
    );
    const script = configMapManifest("script", { run: "echo ${HOME}" });
    await stack.commit(manifestFiles(ADDRESS, script));
    expect((await stack.sync()).refusals[0]?.message).toContain("Flux filled in DOMAIN");
    expect(await urlOf(stack)).toBe("https://shop.example.org/");
    expect(await admin().get(addressIn(namespace, script))).toMatchObject({
      data: { run: "echo ${HOME}" },
    });
    const stackWithVariables = await openTestStack({
      reuseFrom: stack,
      config: ["substitute: { vars: { DOMAIN: example.org, HOME: /root } }"],
    });
    const { inSync, drift } = await stackWithVariables.sync();
    expect([inSync, drift.filter(({ id }) => id.endsWith("/script"))]).toEqual([true, []]);
    expect(await urlOf(stack)).toBe("https://shop.example.org/");
  });
});
