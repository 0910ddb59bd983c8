import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempDisposableSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { extractSync } from "tar";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { ENVIRONMENT } from "../../real/environment.ts";
import {
  type Description,
  descriptionFile,
  isDescriptionInstalled,
  OPERATION_IDS,
  PACKAGE,
  PRODUCTS,
  USER_OPERATION_IDS,
  WEBHOOK_IDS,
} from "./description.ts";

const DOWNLOAD_TIMEOUT_MS = 600_000;

/**
 * Puts the needed part of GitHub's API description into the cache folder, unless it is there.
 * @throws {Error} if npm fails, or the tarball is not the pinned one.
 */
export function installGitHubDescription(): void {
  if (isDescriptionInstalled()) return;
  process.stderr.write(`Installing a part of ${PACKAGE.name} into ${ENVIRONMENT.cacheDir}\n`);
  mkdirSync(ENVIRONMENT.cacheDir, { recursive: true });
  using temporary = mkdtempDisposableSync(join(ENVIRONMENT.cacheDir, "download-"));
  const folder = temporary.path;
  const members = PRODUCTS.map((product) => `package/generated/${product}.json`);
  extractSync({ file: downloadTarball(folder), cwd: folder, strip: 2 }, members);
  for (const product of PRODUCTS) {
    const file = join(folder, `${product}.json`);
    writeFileSync(file, JSON.stringify(selectNeeded(JSON.parse(readFileSync(file, "utf8")))));
    mkdirSync(dirname(descriptionFile(product)), { recursive: true });
    renameSync(file, descriptionFile(product));
  }
}

function downloadTarball(folder: string): string {
  const args = ["pack", PACKAGE.name, "--ignore-scripts", "--prefer-offline", "--loglevel=error"];
  const options = { cwd: folder, encoding: "utf8", timeout: DOWNLOAD_TIMEOUT_MS } as const;
  const file = join(folder, execFileSync("npm", args, options).trim());
  const integrity = `sha512-${createHash("sha512").update(readFileSync(file)).digest("base64")}`;
  if (integrity === PACKAGE.integrity) return file;
  throw new Error(`${PACKAGE.name} has the integrity ${integrity}, not ${PACKAGE.integrity}`);
}

function selectNeeded(document: JsonObject): Description {
  const operations = [
    ...selectOperations(objectAt(document, "paths"), [...OPERATION_IDS, ...USER_OPERATION_IDS]),
    ...selectOperations(objectAt(document, "x-webhooks"), WEBHOOK_IDS),
  ];
  const references: Record<string, JsonObject> = {};
  // A breadth-first search: the loop also visits the `$ref` targets that it appends.
  const reached = [...operations];
  for (const each of reached) {
    for (const [, ref = ""] of JSON.stringify(each).matchAll(/"\$ref":"(#[^"]+)"/g)) {
      if (ref in references || ref.startsWith("#/components/examples/")) continue;
      const target = objectAt(document, ...ref.split("/").slice(1)) ?? {};
      references[ref] = target;
      reached.push(target);
    }
  }
  return { operations, references };
}

function selectOperations(paths: JsonObject | undefined, ids: readonly string[]): JsonObject[] {
  return Object.keys(paths ?? {}).flatMap((path) =>
    Object.keys(objectAt(paths, path) ?? {})
      .filter((method) => ids.includes(textAt(paths, path, method, "operationId") ?? ""))
      .map((method) => ({ ...objectAt(paths, path, method), method: method.toUpperCase(), path })),
  );
}
