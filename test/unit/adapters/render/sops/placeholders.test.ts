import { expect, test } from "vitest";
import { findSecrets } from "../../../../../src/adapters/render/sops/format.ts";
import { SOPS_PLACEHOLDERS } from "../../../../../src/adapters/render/sops/placeholders.ts";

const VALUE = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]";
const FULLY_ENCRYPTED = Buffer.from(
  `apiVersion: ${VALUE}\nkind: ${VALUE}\nmetadata:\n  name: ${VALUE}\nsops:\n  mac: ${VALUE}\n  version: 3.9.0\n`,
);

async function placeholderName(path: string): Promise<string> {
  const result = await SOPS_PLACEHOLDERS.decrypt(path, FULLY_ENCRYPTED);
  return JSON.parse(String(result?.bytes)).metadata.name;
}

test.each([
  [
    "a/services/payments/production/config/secrets.yaml",
    "b/services/payments/production/config/secrets.yaml",
  ],
  ["a_b.yaml", "a-b.yaml"],
])(
  "the fully encrypted files %s and %s get different placeholder Secrets",
  async (first, second) => {
    expect(await placeholderName(first)).not.toBe(await placeholderName(second));
  },
);

test("a document with more than 30,000 keys and values is an error", async () => {
  const text = `${String(FULLY_ENCRYPTED)}list: [${":,".repeat(10_000)}]\n`;
  await expect(SOPS_PLACEHOLDERS.decrypt("a.yaml", Buffer.from(text))).rejects.toThrow(
    "too long to read without decrypting it",
  );
});

test("a decrypted value with too many lines to parse is still a secret", async () => {
  const plaintext = Buffer.from(`a: |\n  hunter2${"\n".repeat(200_001)}  b\n`);
  expect(await findSecrets("yaml", FULLY_ENCRYPTED, plaintext)).toContain("hunter2");
});
