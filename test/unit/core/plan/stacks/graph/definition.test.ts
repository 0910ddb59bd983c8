import { expect, test } from "vitest";
import { mayBeSecret } from "../../../../../../src/core/plan/stacks/graph/definition.ts";

const SENSITIVE = { generated: [], isSensitive: true };

test.for([
  ["a plain manifest", undefined, false],
  ["another secret", { ...SENSITIVE, decrypted: { secrets: ["hunter2"] } }, false],
  ["an encrypted image", { ...SENSITIVE, decrypted: { secrets: ["example/db:1.2.3"] } }, true],
  ["a secret variable", { ...SENSITIVE, secretFields: [{ secrets: ["1.2"] }] }, true],
  ["secrets that are not known", SENSITIVE, true],
] as const)("whether the version 1.2.3 may be secret with %s", ([, rendering, isSecret]) => {
  expect(mayBeSecret("1.2.3", { rendering })).toBe(isSecret);
});
