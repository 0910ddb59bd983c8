import { expect, test } from "vitest";
import { isJsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  allApiErrors,
  readApiError,
  translate,
} from "../../../../support/network/api-error-fixtures.ts";

test.each([
  { error: "secret-not-base64", means: "invalid", at: "" },
  { error: "secret-wrong-type", means: "invalid", at: " at .data.password" },
  { error: "secret-invalid-key", means: "invalid", at: " at data[pass word]" },
  { error: "secret-tls-missing-key", means: "invalid", at: " at data[tls.crt], data[tls.key]" },
  { error: "immutable-secret-type", means: "immutable", at: " at type" },
])("keeps only the path and code for a Secret: $fixture", ({ error: recorded, means, at }) => {
  const error = translate(readApiError(recorded), { isSecret: true });
  expect(error.message).toBe(
    `X/ns/a: rejected by the server${at} (${means}; message redacted because it may contain Secret values)`,
  );
});

test("no error about a Secret repeats a value that the response quotes", () => {
  const value = "hunter2-value";
  const messages = allApiErrors().map((fixture) => {
    const text = JSON.stringify(fixture.body)
      .replaceAll("12345678", value)
      .replaceAll("images come from our registry only", value)
      .replaceAll("no downgrade below 8.0", value);
    const body: unknown = JSON.parse(text);
    return translate({ ...fixture, body: isJsonObject(body) ? body : {} }, { isSecret: true })
      .message;
  });
  expect(messages.filter((message) => message.includes(value))).toEqual([]);
});

test("redacts an admission message about a Secret, whatever its status", () => {
  const denials = [400, 401, 403, 404, 409, 410, 413, 422, 429, 500, 503].map((status) => ({
    ...readApiError("webhook-denies"),
    status,
  }));
  const messages = denials.map((each) => translate(each, { isSecret: true }).message);
  expect(messages.filter((message) => message.includes("registry"))).toEqual([]);
});

test("names the webhook that rejected a Secret, without its message", () => {
  const error = translate(readApiError("webhook-denies"), { isSecret: true });
  expect(error.message).toBe(
    'X/ns/a: rejected by admission webhook "deny.example.com" (invalid; message redacted because it may contain Secret values)',
  );
});
