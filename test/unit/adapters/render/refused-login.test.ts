import { expect, test } from "vitest";
import { checkStatus } from "../../../../src/adapters/render/remote/downloader.ts";
import { translateError } from "../../../../src/adapters/render/remote/repositories.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";

// `validate` reads this code, because a repository Secret of Argo CD may have the login.

test.each([
  [401, "LoginRefused"],
  [403, "LoginRefused"],
  [404, undefined],
])("a download that gets HTTP %i has the code %s", (status, code) => {
  const response = {
    url: new URL("https://charts.example"),
    status,
    headers: {},
    body: Buffer.of(),
  };
  expect(() => checkStatus(response, "Chart.yaml")).toThrow(
    expect.toSatisfy((error) => error.problem.code === code),
  );
});

test.each([
  ["unauthorized", "LoginRefused"],
  ["not-found", undefined],
] as const)("a remote base that is %s has the code %s", (cause, code) => {
  expect(translateError(new SourceError(cause, "no"), "kustomization.yaml").problem.code).toBe(
    code,
  );
});
