import { expect, test } from "vitest";
import { KnownSecrets } from "../../../../../src/core/manifests/inputs/known-secrets.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { readApiError, translate } from "../../../../support/network/api-error-fixtures.ts";

const DENIED = 'admission webhook "policy.example" denied the request:';

function messageOf(body: JsonObject, { status = 403, isSecret = false } = {}): string {
  const { message } = translate({ status, retryAfter: undefined, body }, { isSecret });
  return message.replace("X/ns/a: ", "");
}

test.each([
  [
    "missing rights",
    'is attempting to grant RBAC permissions not currently held:\n{APIGroups:[""], Resources:["podtemplates"], Verbs:["get"]}\n{APIGroups:["apps"], Resources:["*"], Verbs:["list"]}',
    'is attempting to grant RBAC permissions not currently held: {APIGroups:[""], Resources:["podtemplates"], Verbs:["get"]} {APIGroups:["apps"], Resources:["*"], Verbs:["list"]}',
  ],
  [
    "rules after empty lines",
    `${DENIED} \n\nresource was blocked\n\nrequire-team:\n  has-label: 'add the label team'\n`,
    `${DENIED} resource was blocked require-team: has-label: 'add the label team'`,
  ],
  [
    "one violation on each line",
    `${DENIED} [a] no tag\n[b] no limits`,
    `${DENIED} [a] no tag [b] no limits`,
  ],
  [
    "a list",
    `${DENIED} 2 errors:\n\t* no tag\n- no limits`,
    `${DENIED} 2 errors: * no tag - no limits`,
  ],
])("a message keeps %s", (_, message, expected) => {
  expect(messageOf({ message })).toBe(expected);
});

test("a field's cause keeps its later lines", () => {
  const causes = [{ field: "spec.size", message: "Forbidden: these rules failed:\n  at most 3" }];
  expect(messageOf({ details: { causes } }, { status: 422 })).toBe(
    "spec.size: Forbidden: these rules failed: at most 3",
  );
});

test.each([
  '\n@@ -1 +1 @@\n- "Value": "hunter2"',
  '\n  core.PodSpec{\n  \tValue: "hunter2",',
  ' (-old +new): spec\n{v1.Spec}.Value: "hunter2"',
  '\nspec.value:\n\t-: "hunter2"',
  "\n-----BEGIN PRIVATE KEY-----\nhunter2",
  "\nhttps://shop:hunter2@db.example is not allowed",
])("the values in %j are left out", (rest) => {
  expect(messageOf({ message: `${DENIED} no${rest}` })).not.toContain("hunter2");
});

test("the server's diff of a claim is left out", () => {
  expect(translate(readApiError("immutable-claim"), { isSecret: false }).message).toMatch(
    /bound claims$/,
  );
});

test("the later lines about a Secret are left out", () => {
  expect(messageOf({ message: `${DENIED}\nhunter2` }, { isSecret: true })).not.toContain("hunter2");
});

test("a secret value of several lines is still masked", () => {
  const value = "first half\n  second half";
  const secrets = new KnownSecrets();
  secrets.addValues("shop", new Set([value]));
  expect(secrets.maskMessage(messageOf({ message: `${DENIED} ${value}` }))).not.toContain("half");
});

test("a long message ends after a whole word", () => {
  const message = messageOf({ message: `${DENIED}${"\nviolation".repeat(1_000)}` });
  expect(message.length).toBeLessThan(1_000);
  expect(message).toMatch(/ violation …$/);
});
