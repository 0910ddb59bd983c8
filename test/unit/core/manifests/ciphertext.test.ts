import { expect, test } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";

const CIPHERTEXT =
  "ENC[AES256_GCM,data:kEblwXc+bQ==,iv:e5F7dFnQlMsnrKOq3b4lQSqrrb97fZ05PIeolbHsAb0=,tag:eJCGqD30uBczmpsCxHTdKw==,type:str]";

function errorsOf(fields: object): readonly string[] {
  const object = { apiVersion: "v1", kind: "Secret", metadata: { name: "login" }, ...fields };
  const parsed = parseFile({ path: "login.json", text: JSON.stringify(object) });
  return parsed.ok ? [] : parsed.problems.map(({ what }) => what);
}

test.each([
  ["stringData.password", { stringData: { password: CIPHERTEXT } }],
  ["data.password", { data: { password: CIPHERTEXT } }],
  ["kind", { kind: CIPHERTEXT }],
  ["spec.args[1]", { kind: "Pod", spec: { args: ["run", `--password=${CIPHERTEXT}`] } }],
])("rejects ciphertext in %s", (path, fields) => {
  expect(errorsOf(fields)).toEqual([`${path} is encrypted with SOPS`]);
});

test("rejects ciphertext at any offset in wrapped base64", () => {
  for (let offset = 0; offset < 60; offset += 1) {
    const file = btoa("x".repeat(offset) + CIPHERTEXT).replace(/.{70}/g, "$&\n");
    expect(errorsOf({ data: { file } })).toEqual(["data.file is encrypted with SOPS"]);
  }
});

test("accepts text that only mentions the format", () => {
  expect(errorsOf({ stringData: { check: "grep -F 'ENC[AES256_GCM,data:'" } })).toEqual([]);
});

test("accepts an object that an operator decrypts", () => {
  const fields = { apiVersion: "isindir.github.com/v1alpha3", kind: "SopsSecret" };
  expect(errorsOf({ ...fields, spec: { password: CIPHERTEXT } })).toEqual([]);
});
