import { expect, test } from "vitest";
import { isJsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  allApiErrors,
  readApiError,
  translate,
} from "../../../../support/network/api-error-fixtures.ts";

test.each([
  { fixture: "secret-not-base64", expectedCode: "invalid", location: "" },
  { fixture: "secret-wrong-type", expectedCode: "invalid", location: " at .data.password" },
  { fixture: "secret-invalid-key", expectedCode: "invalid", location: " at data[pass word]" },
  {
    fixture: "secret-tls-missing-key",
    expectedCode: "invalid",
    location: " at data[tls.crt], data[tls.key]",
  },
  { fixture: "immutable-secret-type", expectedCode: "immutable", location: " at type" },
])("keeps only the path and code for a Secret: $fixture", ({ fixture, expectedCode, location }) => {
  const error = translate(readApiError(fixture), { isSecret: true });
  expect(error.message).toBe(
    // `X/ns/a` is the id of the object in the request.
    `X/ns/a: rejected by the server${location} (${expectedCode}; message redacted because it may contain Secret values)`,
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
