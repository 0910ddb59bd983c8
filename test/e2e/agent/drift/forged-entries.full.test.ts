import { expect, test } from "vitest";
import { type Json, type JsonObject, listAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

function containers(fields: JsonObject): JsonObject {
  return { "f:spec": { "f:template": { "f:spec": { "f:containers": fields } } } };
}

/** A forged entry of `managedFields`. `what` describes the `fields` that it claims to own. */
interface Forgery {
  readonly what: string;
  readonly kind: "ConfigMap" | "Deployment";
  readonly fields: JsonObject;
  readonly operation?: "Apply" | "Update";
  readonly manager?: string;
}

function configMapForgery(
  what: string,
  fields: JsonObject,
  overrides: Partial<Forgery> = {},
): Forgery {
  return { what, kind: "ConfigMap", fields, ...overrides };
}

function deploymentForgery(
  what: string,
  fields: JsonObject,
  overrides: Partial<Forgery> = {},
): Forgery {
  return { what, kind: "Deployment", fields, ...overrides };
}

/** An object in two commits. The second drops the key `two` or the label `tier`. */
function manifestsOf({ kind }: Forgery, name: string): { first: JsonObject; second: JsonObject } {
  return kind === "ConfigMap"
    ? {
        first: configMapManifest(name, { one: "1", two: "2" }),
        second: configMapManifest(name, { one: "1" }),
      }
    : {
        first: deployment(name, { metadata: { labels: { tier: "front" } } }),
        second: deployment(name),
      };
}

const FORGERIES: readonly Forgery[] = [
  configMapForgery("fields that the server never tracks", {
    "f:apiVersion": {},
    "f:kind": {},
    "f:metadata": { "f:name": {}, "f:uid": {}, "f:managedFields": {}, "f:resourceVersion": {} },
    "f:status": {},
  }),
  configMapForgery("a path element with an unknown prefix", {
    "f:data": { "f:one": {}, "x:other": { "f:a": {} } },
  }),
  configMapForgery("numbers that JavaScript cannot represent", {
    "f:data": {
      'k:{"name":12345678901234567890}': { ".": {} },
      "v:1e300": {},
      "i:99999999999": {},
    },
  }),
  configMapForgery("the whole map", { "f:data": {} }),
  configMapForgery("the object root, metadata and labels", {
    ".": {},
    "f:metadata": { ".": {}, "f:labels": { ".": {} } },
  }),
  configMapForgery("all of our fields", {
    "f:data": { ".": {}, "f:one": {}, "f:two": {} },
    "f:metadata": { "f:labels": { "f:lockstep.dev/stack": {} } },
  }),
  configMapForgery(
    "only one of our paths, in our name",
    { "f:data": { "f:one": {} } },
    {
      manager: "lockstep",
      operation: "Apply",
    },
  ),
  configMapForgery(
    "the marker of a released object",
    {
      "f:metadata": { "f:annotations": { "f:lockstep.dev/released": {} } },
    },
    { manager: "lockstep-released" },
  ),
  deploymentForgery("the whole spec", { "f:spec": {} }),
  deploymentForgery("the whole spec, by an apply", { "f:spec": {} }, { operation: "Apply" }),
  deploymentForgery("the whole container list", containers({})),
  deploymentForgery("an item without its fields", containers({ 'k:{"name":"web"}': {} })),
  deploymentForgery("an item that is not there", containers({ 'k:{"name":"none"}': { ".": {} } })),
  deploymentForgery("an item without a name", containers({ "k:{}": { ".": {}, "f:image": {} } })),
  deploymentForgery("the whole metadata", { "f:metadata": {} }),
];

async function forge(target: ObjectAddress, forgery: Forgery): Promise<void> {
  const { manager = "forger", operation = "Update", fields } = forgery;
  const live = await admin().get(target);
  const entry = {
    manager,
    operation,
    apiVersion: target.apiVersion,
    time: "2026-01-01T00:00:00Z",
    fieldsType: "FieldsV1",
    fieldsV1: fields,
  };
  const value: readonly Json[] = [...listAt(live, "metadata", "managedFields"), entry];
  const json = [{ op: "replace", path: "/metadata/managedFields", value: [...value] }];
  await admin().patch(target, { json }, { fieldManager: "forger" });
}

describeReal("Forged entries of managedFields", () => {
  test("only real additions are reported, dropped fields are removed, and the stack settles", async () => {
    const stack = await openTestStack();
    const rows = FORGERIES.map((forgery, index) => {
      const manifests = manifestsOf(forgery, `forged-${index}`);
      return { forgery, ...manifests, target: addressIn(stack.namespace, manifests.first) };
    });
    const targets = rows.map(({ target }) => target);
    await stack.commit(manifestFiles(...rows.map(({ first }) => first)));
    await stack.sync();
    for (const { target, forgery } of rows) {
      const merge = { metadata: { annotations: { "example.com/by": "keeper" } } };
      await admin().patch(target, { merge }, { fieldManager: "keeper" });
      await forge(target, forgery);
    }
    await untilWatchDelivers(stack, ...targets);

    const { drift } = await stack.pass();

    const valueDrifts = drift.filter((each) =>
      ["added", "changed", "removed"].includes(each.class),
    );
    for (const { forgery, first } of rows) {
      const lines = valueDrifts
        .filter(({ id }) => id === idIn(stack.namespace, first))
        .map((each) => `${each.class} ${each.path} ${each.manager}`);
      expect
        .soft(lines, forgery.what)
        .toEqual(["added /metadata/annotations/example.com~1by keeper"]);
    }

    await stack.commit(manifestFiles(...rows.map(({ second }) => second)));
    expect((await stack.sync()).inSync).toBe(true);
    await untilWatchDelivers(stack, ...targets);
    const mark = await auditMark();
    await runPasses(stack, 3);

    expect(await writesSince(stack, mark)).toEqual([]);
    for (const { target, forgery } of rows) {
      const live = JSON.stringify(await admin().get(target));
      expect
        .soft(live, forgery.what)
        .not.toMatch(/"two"|"tier":"front"|"example.com\/by":"keeper"/);
    }
  });
});
