import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { createCertificate } from "../../../src/api/credentials/certificate.ts";
import { loadOrCreateCredentials } from "../../../src/api/credentials/credentials.ts";

const NOW = Date.parse("2026-03-01T12:00:00Z");
const DAY_MS = 24 * 60 * 60 * 1000;

const root = mkdtempSync(join(tmpdir(), "lockstep-credentials-"));
afterAll(() => {
  rmSync(root, { recursive: true });
});

function newFolder(): string {
  return mkdtempSync(join(root, "c-"));
}

test("a second start reuses the certificate and the token", async () => {
  const folder = newFolder();
  const first = await loadOrCreateCredentials(folder, NOW);
  expect(await loadOrCreateCredentials(folder, NOW + DAY_MS)).toEqual(first);
  expect(first.token).toMatch(/^[0-9a-f]{64}$/);
});

test("the files have mode 0600, and temporary files are removed", async () => {
  const folder = newFolder();
  // Temporary files left by a killed process.
  for (const temporaryFile of ["token.new", "tls.key.123.new"]) {
    writeFileSync(join(folder, temporaryFile), "partial", { mode: 0o644 });
  }
  await loadOrCreateCredentials(folder, NOW);
  // They are also removed when nothing needs to be written.
  for (const temporaryFile of ["tls.crt.99.new", "tls.key.new"]) {
    writeFileSync(join(folder, temporaryFile), "partial");
  }
  await loadOrCreateCredentials(folder, NOW);
  const modes = readdirSync(folder).map(
    (name) => `${name} ${(statSync(join(folder, name)).mode & 0o777).toString(8)}`,
  );
  expect(modes).toEqual(["tls.crt 600", "tls.key 600", "token 600"]);
});

test.each<[string, (folder: string) => unknown]>([
  [
    "truncated",
    (folder) =>
      writeFileSync(
        join(folder, "tls.crt"),
        readFileSync(join(folder, "tls.crt")).subarray(0, 100),
      ),
  ],
  ["missing its key", (folder) => rmSync(join(folder, "tls.key"))],
  [
    "paired with another key",
    async (folder) => writeFileSync(join(folder, "tls.key"), (await createCertificate(NOW)).key),
  ],
  ["paired with an unparsable key", (folder) => writeFileSync(join(folder, "tls.key"), "secret")],
])("a certificate that is %s is replaced, and the token is kept", async (_, damage) => {
  const folder = newFolder();
  const first = await loadOrCreateCredentials(folder, NOW);
  await damage(folder);
  const second = await loadOrCreateCredentials(folder, NOW);
  expect(second.certificate).not.toEqual(first.certificate);
  expect(second.token).toBe(first.token);
  expect(await loadOrCreateCredentials(folder, NOW)).toEqual(second);
});

// Columns: the title, the days since the certificate was created, the outcome.
test.each([
  ["valid for months is kept", 4 * 365, "kept"],
  ["about to expire is replaced", 5 * 365 - 29, "replaced"],
  ["not yet valid is replaced", -2, "replaced"],
])("a certificate that is %s", async (_, days, expected) => {
  const folder = newFolder();
  const first = await loadOrCreateCredentials(folder, NOW);
  const second = await loadOrCreateCredentials(folder, NOW + days * DAY_MS);
  expect(second.certificate.cert === first.certificate.cert ? "kept" : "replaced").toBe(expected);
});

test("a damaged token is replaced", async () => {
  const folder = newFolder();
  await loadOrCreateCredentials(folder, NOW);
  writeFileSync(join(folder, "token"), "short");
  expect((await loadOrCreateCredentials(folder, NOW)).token).toMatch(/^[0-9a-f]{64}$/);
});

test("other files with names like temporary files are kept", async () => {
  const folder = newFolder();
  const similarNames = ["token.1x.new", "token.news", "xtoken.1.new"];
  for (const name of similarNames) writeFileSync(join(folder, name), "");
  await loadOrCreateCredentials(folder, NOW);
  expect(readdirSync(folder)).toEqual([...similarNames, "tls.crt", "tls.key", "token"].toSorted());
});

test("without a folder nothing is stored", async () => {
  expect((await loadOrCreateCredentials(undefined, NOW)).token).not.toBe(
    (await loadOrCreateCredentials(undefined, NOW)).token,
  );
});

test.each(["token.new", "tls.key.12.new"])(
  "a folder named like the temporary file %s is reported as not writable",
  async (name) => {
    const folder = newFolder();
    mkdirSync(join(folder, name));
    await expect(loadOrCreateCredentials(folder, NOW)).rejects.toThrow(
      expect.objectContaining({ code: "folder-not-writable" }),
    );
  },
);
