import { expect, test } from "vitest";
import { findHashInputs } from "../../../../src/adapters/render/build/hash-inputs.ts";

const FILES = new Map([
  ["chart/values.yaml", Buffer.from("user: ann")],
  ["chart/templates/a.yaml", Buffer.from('{{ printf "%s=%s" .Values.user $key | sha1sum }}')],
]);
const HASH = "0123456789".repeat(4);

test.each([
  [`hash: ${HASH}`, ["ann", "%s=%s"]],
  [`hash: ${btoa(HASH)}`, ["ann", "%s=%s"]],
  [`checksum/secret: ${HASH}`, undefined],
  [`fixed: ${HASH}`, undefined],
])("the possible parts of a generated hash in %s are %j", async (output, texts) => {
  const inputs = await findHashInputs(FILES, [], output, `fixed: ${HASH}`);
  expect(inputs?.map(([, text]) => text)).toEqual(texts);
});
